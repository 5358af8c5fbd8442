// SPDX-License-Identifier: Apache-2.0
/**
 * A Spring WebFlux ticket shop, started by {@link io.monolock.examples.shop.TicketShop}. Three
 * endpoints lock the same sale in different styles: {@code AnnotatedBoxOffice} with
 * {@code @Locked}, {@code FunctionalBoxOffice} with {@code withLock}, and {@code SuspendBoxOffice}
 * with Kotlin coroutines.
 */
@NullMarked
package io.monolock.examples.shop;

import org.jspecify.annotations.NullMarked;
