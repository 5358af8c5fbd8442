// SPDX-License-Identifier: Apache-2.0
/** What the engine offers only to the Reactor adapter. Internal API. */
@NullMarked
package io.monolock.internal.adapter;

import org.jspecify.annotations.NullMarked;
