// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import java.io.IOException;
import java.util.BitSet;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

class CallReaderTest {

  /** A wrong stack effect shows as an underflow, or as branches that join with different depths. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "classpath*:kotlinx/coroutines",
        "jrt:/java.base/java/lang",
        "jrt:/java.base/java/util"
      })
  void readsEveryMethodOfLibrary(String folder) throws IOException {
    Resource[] classes =
        new PathMatchingResourcePatternResolver().getResources(folder + "/**/*.class");
    assertThat(classes).hasSizeGreaterThan(50);
    for (Resource resource : classes) {
      ClassReader classFile = new ClassReader(resource.getContentAsByteArray());
      classFile.accept(
          new ClassVisitor(SpringAsmInfo.ASM_VERSION) {
            @Override
            public MethodVisitor visitMethod(
                int access, String name, String descriptor, String generics, String[] exceptions) {
              assertThatCode(() -> CallReader.read(classFile, name + descriptor, new BitSet()))
                  .as("%s.%s%s", classFile.getClassName(), name, descriptor)
                  .doesNotThrowAnyException();
              return null;
            }
          },
          ClassReader.SKIP_CODE);
    }
  }
}
