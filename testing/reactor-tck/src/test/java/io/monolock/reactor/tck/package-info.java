// SPDX-License-Identifier: Apache-2.0
/**
 * Runs the Reactive Streams TCK on the Reactor adapter's operators. {@link
 * io.monolock.reactor.tck.LockVerification} sets it up, and each test class verifies one publisher.
 */
package io.monolock.reactor.tck;
