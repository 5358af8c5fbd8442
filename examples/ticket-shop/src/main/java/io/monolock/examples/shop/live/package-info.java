// SPDX-License-Identifier: Apache-2.0
/**
 * The live dashboard. {@link io.monolock.examples.shop.live.ThreeShops} starts three shop
 * processes. In each, {@code Audience} simulates buyers and {@code LiveStates} streams snapshots to
 * the page.
 */
@NullMarked
package io.monolock.examples.shop.live;

import org.jspecify.annotations.NullMarked;
