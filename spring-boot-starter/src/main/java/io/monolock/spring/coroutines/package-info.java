// SPDX-License-Identifier: Apache-2.0
/**
 * A locker bean for Kotlin coroutines. See {@link
 * io.monolock.spring.coroutines.CoroutinesAutoConfiguration}.
 */
@NullMarked
package io.monolock.spring.coroutines;

import org.jspecify.annotations.NullMarked;
