// SPDX-License-Identifier: Apache-2.0
/** What our own store decorators share. Internal API. */
@NullMarked
package io.monolock.internal.store;

import org.jspecify.annotations.NullMarked;
