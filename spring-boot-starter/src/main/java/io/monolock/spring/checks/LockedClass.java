// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.checks.refusal.Refusal;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;

/**
 * The locked methods of a bean class.
 *
 * @param methods the declarations, by the class's implementation of each method
 * @param invalidOverrides overrides of generic Kotlin functions that cannot be locked
 */
public record LockedClass(
    Class<?> type, Map<Method, LockedDeclaration> methods, List<Refusal> invalidOverrides) {}
