// SPDX-License-Identifier: Apache-2.0
/** Code that the other adapters and the starter share. Internal API. */
@NullMarked
package io.monolock.reactor.internal;

import org.jspecify.annotations.NullMarked;
