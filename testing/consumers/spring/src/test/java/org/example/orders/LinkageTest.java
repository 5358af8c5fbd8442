// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.FieldVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.boot.SpringBootVersion;
import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

/**
 * Monolock is compiled against the newest libraries, where a call can bind to a method that older
 * versions lack. This checks every call against the versions that this Spring Boot manages.
 */
class LinkageTest {

  /**
   * Classes that only some Spring Boot versions have, and the optional libraries of monolock-test.
   */
  private static final String OPTIONAL_CLASS =
      "(org/springframework/boot|reactor/blockhound|picocli)/.*";

  private final Set<Reference> references = new HashSet<>();

  /** For each class, whether each of its members is implemented. */
  private final Map<String, Map<String, Boolean>> members = new HashMap<>();

  private record Reference(String source, String owner, String member) {}

  @Test
  void everyReferencedMethodAndFieldExists() throws IOException {
    monolockClasses().forEach(this::collectReferences);

    Set<String> missing = new TreeSet<>();
    references.stream().filter(this::isMissing).forEach(each -> missing.add(each.toString()));

    assertThat(references)
        .anyMatch(each -> each.owner().startsWith("io/lettuce/"))
        .anyMatch(each -> each.source().startsWith("io/monolock/quorum/"));
    assertThat(missing).isEmpty();
  }

  /** A method that has a default today may be abstract in an older version. */
  @Test
  void everyAbstractMethodIsImplemented() throws IOException {
    Set<String> missing = new TreeSet<>();
    for (ClassReader type : monolockClasses()) {
      if (isConcrete(type.getAccess())) {
        membersOf(type.getClassName()).entrySet().stream()
            .filter(member -> !member.getValue())
            .forEach(member -> missing.add(type.getClassName() + "." + member.getKey()));
      }
    }

    assertThat(members).containsKey("net/javacrumbs/shedlock/core/LockProvider");
    assertThat(missing).isEmpty();
  }

  private static boolean isConcrete(int access) {
    return (access & Opcodes.ACC_ABSTRACT) == 0;
  }

  private static List<ClassReader> monolockClasses() throws IOException {
    List<ClassReader> types = new ArrayList<>();
    for (Resource type :
        new PathMatchingResourcePatternResolver()
            .getResources("classpath*:io/monolock/**/*.class")) {
      types.add(new ClassReader(type.getContentAsByteArray()));
    }
    return types;
  }

  private boolean isMissing(Reference reference) {
    if (reference.owner().matches("(javax?/|io/monolock/|\\[).*")) {
      return false; // The compiler has checked these.
    }
    if (reference.source().endsWith("/Jedis6Settings")
        && membersOf("redis/clients/jedis/SslOptions").isEmpty()) {
      return false; // It handles the linkage error on Jedis 5, which ConnectionTest checks.
    }
    if (reference.source().contains("/ImmediateWrites$Of")
        && SpringBootVersion.getVersion().startsWith("3.")) {
      return false; // These beans are conditional on a class of Spring Data Redis 4.
    }
    Set<String> available = membersOf(reference.owner()).keySet();
    return available.isEmpty()
        ? !reference.owner().matches(OPTIONAL_CLASS)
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
  private Map<String, Boolean> membersOf(String name) {
    Map<String, Boolean> known = members.get(name);
    if (known == null) {
      known = readMembers(name);
      members.put(name, known);
    }
    return known;
  }

  /** Reads the class file, because reflection fails if any signature names an absent library. */
  private Map<String, Boolean> readMembers(String className) {
    Map<String, Boolean> found = new HashMap<>();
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
              found.put(name + descriptor, isConcrete(access));
              return null;
            }

            @Override
            public FieldVisitor visitField(
                int access, String name, String descriptor, String signature, Object value) {
              found.put(name + descriptor, true);
              return null;
            }
          },
          ClassReader.SKIP_CODE);
      Set<String> supertypes = new HashSet<>(Arrays.asList(type.getInterfaces()));
      if (type.getSuperName() != null) {
        supertypes.add(type.getSuperName());
      }
      supertypes.stream()
          .flatMap(supertype -> membersOf(supertype).entrySet().stream())
          .filter(member -> !member.getKey().startsWith("<init>"))
          .forEach(member -> found.merge(member.getKey(), member.getValue(), Boolean::logicalOr));
      return found;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
