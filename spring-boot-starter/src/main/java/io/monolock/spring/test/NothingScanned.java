// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.test;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.TypeExcludeFilter;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.type.classreading.MetadataReader;
import org.springframework.core.type.classreading.MetadataReaderFactory;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/** Excludes every component from scanning. Instances are equal so that tests share a context. */
final class NothingScanned extends TypeExcludeFilter implements ContextCustomizer {

  /** Replaces {@code @TypeExcludeFilters}, whose package differs between Spring Boot 3.5 and 4. */
  static final class Factory implements ContextCustomizerFactory {
    @Override
    public ContextCustomizer createContextCustomizer(
        Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
      return new NothingScanned();
    }
  }

  @Override
  public void customizeContext(
      ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
    context.getBeanFactory().registerSingleton(NothingScanned.class.getName(), this);
  }

  @Override
  public boolean match(MetadataReader type, MetadataReaderFactory types) {
    return true;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof NothingScanned;
  }

  @Override
  public int hashCode() {
    return NothingScanned.class.hashCode();
  }
}
