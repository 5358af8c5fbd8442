// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import org.springframework.core.Ordered;

/** The advisor that takes the locks, as the checks see it. Its order is that of the lock. */
public interface DeclarationSource extends Ordered {

  String BEAN_NAME = "monolockLockedAdvisor";

  /** Creates no bean. Throws an IllegalStateException if an annotation is invalid. */
  LockedClass describe(Class<?> type);
}
