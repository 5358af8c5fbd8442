// SPDX-License-Identifier: Apache-2.0
/** Code that the engine and the stores share. Internal API. */
@NullMarked
package io.monolock.internal;

import org.jspecify.annotations.NullMarked;
