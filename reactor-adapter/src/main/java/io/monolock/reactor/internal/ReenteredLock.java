// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;

/** Marks a handle that reenters some keys of enclosing scopes, instead of acquiring them. */
public interface ReenteredLock extends Lock {}
