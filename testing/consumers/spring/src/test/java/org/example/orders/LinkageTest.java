// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.FieldVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

/**
 * Monolock is compiled against the newest libraries, where a call can bind to a method that older
 * versions lack. This checks every call against the versions that this Spring Boot manages.
 */
class LinkageTest {

  /** Other classes may be absent, because they belong to optional libraries or one Boot version. */
  private static final String REQUIRED_CLASS =
      "(io/(lettuce|netty|micrometer/(core|observation))|reactor/(core|util)|org/springframework/(core|beans|context|aop))/.*";

  private final Set<Reference> references = new HashSet<>();
  private final Map<String, Set<String>> members = new HashMap<>();

  private record Reference(String source, String owner, String member) {}

  @Test
  void everyReferencedMethodAndFieldExists() throws IOException {
    for (Resource type :
        new PathMatchingResourcePatternResolver()
            .getResources("classpath*:io/monolock/**/*.class")) {
      collectReferences(new ClassReader(type.getContentAsByteArray()));
    }

    Set<String> missing = new TreeSet<>();
    references.stream().filter(this::isMissing).forEach(each -> missing.add(each.toString()));

    assertThat(references)
        .anyMatch(each -> each.owner().startsWith("io/lettuce/"))
        .anyMatch(each -> each.source().startsWith("io/monolock/quorum/"));
    assertThat(missing).isEmpty();
  }

  private boolean isMissing(Reference reference) {
    if (reference.owner().matches("(java|io/monolock)/.*")) {
      return false; // The compiler has checked these.
    }
    Set<String> available = membersOf(reference.owner());
    return available.isEmpty()
        ? reference.owner().matches(REQUIRED_CLASS)
        : !available.contains(reference.member());
  }

  private void collectReferences(ClassReader type) {
    String source = type.getClassName();
    MethodVisitor code =
        new MethodVisitor(SpringAsmInfo.ASM_VERSION) {
          @Override
          public void visitMethodInsn(
              int opcode, String owner, String name, String descriptor, boolean isInterface) {
            references.add(new Reference(source, owner, name + descriptor));
          }

          @Override
          public void visitFieldInsn(int opcode, String owner, String name, String descriptor) {
            references.add(new Reference(source, owner, name + descriptor));
          }

          @Override
          public void visitInvokeDynamicInsn(
              String name, String descriptor, Handle bootstrap, Object... arguments) {
            for (Object argument : arguments) {
              if (argument instanceof Handle target) {
                references.add(
                    new Reference(source, target.getOwner(), target.getName() + target.getDesc()));
              }
            }
          }
        };
    type.accept(
        new ClassVisitor(SpringAsmInfo.ASM_VERSION) {
          @Override
          public MethodVisitor visitMethod(
              int access, String name, String descriptor, String signature, String[] exceptions) {
            return code;
          }
        },
        ClassReader.SKIP_DEBUG);
  }

  /** Returns a class's own and inherited members, or none if the class is absent. */
  private Set<String> membersOf(String name) {
    Set<String> known = members.get(name);
    if (known == null) {
      known = readMembers(name);
      members.put(name, known);
    }
    return known;
  }

  /** Reads the class file, because reflection fails if any signature names an absent library. */
  private Set<String> readMembers(String className) {
    Set<String> found = new HashSet<>();
    try (InputStream file = getClass().getResourceAsStream("/" + className + ".class")) {
      if (file == null) {
        return found;
      }
      ClassReader type = new ClassReader(file);
      type.accept(
          new ClassVisitor(SpringAsmInfo.ASM_VERSION) {
            @Override
            public MethodVisitor visitMethod(
                int access, String name, String descriptor, String signature, String[] thrown) {
              found.add(name + descriptor);
              return null;
            }

            @Override
            public FieldVisitor visitField(
                int access, String name, String descriptor, String signature, Object value) {
              found.add(name + descriptor);
              return null;
            }
          },
          ClassReader.SKIP_CODE);
      Set<String> supertypes = new HashSet<>(Arrays.asList(type.getInterfaces()));
      if (type.getSuperName() != null) {
        supertypes.add(type.getSuperName());
      }
      supertypes.stream()
          .flatMap(supertype -> membersOf(supertype).stream())
          .filter(member -> !member.startsWith("<init>"))
          .forEach(found::add);
      return found;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
