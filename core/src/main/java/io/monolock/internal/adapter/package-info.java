// SPDX-License-Identifier: Apache-2.0
/** What the engine shares only with the adapters and the starter. Internal API. */
@NullMarked
package io.monolock.internal.adapter;

import org.jspecify.annotations.NullMarked;
