// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the signatures of methods as their authors wrote them, although generics and the Kotlin
 * compiler change them in the bytecode. This package is internal.
 *
 * <p>{@code SourceSignature} and {@code DeclaredResult} describe one method. {@code KotlinBridge}
 * pairs a generated bridge method with its target.
 */
@NullMarked
package io.monolock.spring.aop.signature;

import org.jspecify.annotations.NullMarked;
