// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the attributes of an annotation and the arguments of a call into lock keys. This package is
 * internal.
 *
 * <p>At startup, {@code AttributeResolver} fills in placeholders, and {@code KeyExpressions} parses
 * and checks the expressions. For each call, {@code KeyArguments} evaluates them.
 */
@NullMarked
package io.monolock.spring.aop.keys;

import org.jspecify.annotations.NullMarked;
