// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import static io.monolock.spring.checks.ByName.hasAnnotation;

import io.monolock.spring.aop.signature.LockedAnnotations;
import io.monolock.spring.aop.signature.SourceSignature;
import io.monolock.spring.checks.CallReader.Call;
import io.monolock.spring.checks.refusal.Refusal;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.asm.ClassReader;
import org.springframework.asm.Type;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.env.PropertyResolver;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Refuses locked methods that their own bean calls on {@code this}. It follows the calls from each
 * method that can be called from outside, and accepts them if they may run under the needed lock.
 */
final class SelfCalls {

  private static final Logger LOG = LoggerFactory.getLogger(SelfCalls.class);

  private static final String SHEDLOCK = ".*\\.SchedulerLock";
  private static final String CALLBACK = ".*\\.(PostConstruct|PreDestroy)";
  private static final String CALLED_BY_SPRING = CALLBACK + "|.*(Async|Scheduled|Listener|Mapping)";

  /** A method, with the local variables in which it receives the bean. */
  private record Code(Executable method, BitSet beanSlots) {}

  private record SelfCall(LockedDeclaration target, String caller) {
    void addTo(Map<String, Set<String>> callers, String remark) {
      callers.computeIfAbsent(target.name(), any -> new TreeSet<>()).add(caller + remark);
    }
  }

  private final Class<?> type;
  private final Map<Method, LockedDeclaration> locked;
  private final PropertyResolver properties;
  private final LockHelpers helpers;
  private final Map<Class<?>, Map<String, Executable>> members = new HashMap<>();
  private final Map<Class<?>, ClassReader> classFiles = new HashMap<>();
  private final Map<Code, List<Call>> calls = new HashMap<>();

  private SelfCalls(
      LockedClass locked, PropertyResolver properties, ConfigurableListableBeanFactory beans) {
    this.type = locked.type();
    this.locked = locked.methods();
    this.properties = properties;
    this.helpers = new LockHelpers(type, beans);
  }

  static List<Refusal> check(
      LockedClass locked, PropertyResolver properties, ConfigurableListableBeanFactory beans) {
    // A generated proxy or a lambda is described by its interface, and has no bytecode to read.
    if (locked.methods().values().stream().noneMatch(it -> it.beanClass() == locked.type())) {
      return List.of();
    }
    try {
      return new SelfCalls(locked, properties, beans)
          .callersByLockedMethod().entrySet().stream()
              .map(found -> refusal(found.getKey(), found.getValue()))
              .toList();
    } catch (RuntimeException | LinkageError e) {
      LOG.debug("Cannot read the bytecode of {}", locked.type(), e);
      return List.of();
    }
  }

  private static Refusal refusal(String method, Set<String> callers) {
    return new Refusal(
        "%s: it would run without the lock when called from %s, because a call on this bypasses Spring's proxy."
            .formatted(method, String.join(" or ", callers)),
        "Move the locked method to another bean. If the caller does not need that lock, move the"
            + " method's body to a helper without @Locked, and call the helper from both.");
  }

  private Map<String, Set<String>> callersByLockedMethod() {
    Set<Executable> fallbacks = new HashSet<>();
    locked.values().forEach(method -> fallbacks.addAll(method.fallbacks()));
    Set<Executable> reachedUnderLock = new HashSet<>();
    Set<String> calledUnderLock = new HashSet<>();
    for (Executable method : membersOf(type).values()) {
      if (!locked.containsKey(withoutBridge(method))) {
        continue;
      }
      Walk walk = new Walk(method, inner -> true);
      walk.visited.forEach(code -> reachedUnderLock.add(code.method));
      calledUnderLock.addAll(walk.signatures);
    }
    Map<Executable, Walk> unlocked = new HashMap<>();
    Map<String, Set<String>> callers = new TreeMap<>();
    for (Executable entry : membersOf(type).values()) {
      LockedDeclaration held = locked.get(withoutBridge(entry));
      boolean isFallback = fallbacks.contains(withoutBridge(entry));
      if (held == null && !isFallback && !isEntryPoint(entry)) {
        continue;
      }
      // An instance from the bean's setup is its helper, which may be used only under the lock.
      boolean isSetup = entry instanceof Constructor || hasAnnotation(entry, CALLBACK);
      Walk walk =
          new Walk(entry, inner -> !isSetup && !calledUnderLock.contains(signatureOf(inner)));
      boolean isDoubtful = isFallback || walk.usesLock || hasAnnotation(entry, SHEDLOCK);
      if (held == null && !isDoubtful) {
        unlocked.put(entry, walk);
        continue;
      }
      walk.visited.forEach(code -> reachedUnderLock.add(code.method));
      if (held != null && !isDoubtful) {
        String holder = SourceSignature.declaredName(held.method());
        for (SelfCall call : walk.found) {
          LockCoverage.gap(held.annotation(), call.target.annotation(), properties)
              .ifPresent(gap -> call.addTo(callers, " (" + holder + " " + gap + ")"));
        }
      }
    }
    unlocked.forEach(
        (entry, walk) -> {
          if (!reachedUnderLock.contains(withoutBridge(entry))
              || hasAnnotation(entry, CALLED_BY_SPRING)) {
            walk.found.forEach(call -> call.addTo(callers, ""));
          }
        });
    return callers;
  }

  private Executable withoutBridge(Executable member) {
    return member instanceof Method method ? LockedAnnotations.ofClass(method, type) : member;
  }

  /** Returns whether other code is likely to call the method on the bean itself. */
  private boolean isEntryPoint(Executable method) {
    Class<?> owner = method.getDeclaringClass();
    // Most methods of the JDK and of a library's interface, such as andThen, are never called.
    if (owner.isInterface()
        ? !owner.getProtectionDomain().equals(type.getProtectionDomain())
        : owner.getClassLoader() == null) {
      return false;
    }
    if ((method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC)) != 0) {
      return hasAnnotation(method, CALLBACK);
    }
    // A superclass may offer a protected helper that this subclass does not use.
    return owner == type
        || !Modifier.isProtected(method.getModifiers())
        || hasAnnotation(method, CALLED_BY_SPRING)
        || membersOf(owner.getSuperclass()).containsKey(signatureOf(method));
  }

  /** The code that one method reaches, and its calls of locked methods, each with the caller. */
  private final class Walk {
    private final Set<Code> visited = new HashSet<>();
    private final List<SelfCall> found = new ArrayList<>();
    private final Set<String> signatures = new HashSet<>();
    private final Predicate<Method> isCalledByOthers;
    private boolean usesLock;

    /** Takes the public methods of a new inner instance that count as called. */
    Walk(Executable entry, Predicate<Method> isCalledByOthers) {
      this.isCalledByOthers = isCalledByOthers;
      visit(new Code(entry, BitSet.valueOf(new byte[] {1})), "");
    }

    void visit(Code code, String previousCaller) {
      if (visited.add(code)) {
        String caller = describe(code.method, previousCaller);
        for (Call call : calls.computeIfAbsent(code, SelfCalls.this::read)) {
          usesLock |= helpers.mayLock(call, () -> classOf(call));
          signatures.add(call.signature());
          if (isToInnerClass(call)) {
            followIntoInnerClass(call, caller);
          } else if (call.beanSlots().get(0)
              || (!call.isVirtual() && !call.beanSlots().isEmpty())) {
            follow(call, caller);
          }
        }
      }
    }

    private void followIntoInnerClass(Call call, String caller) {
      Class<?> inner = classOf(call);
      Executable called = membersOf(inner).get(call.signature());
      if (called instanceof Method method && isInnerClass(method.getDeclaringClass())) {
        boolean isStatic = Modifier.isStatic(method.getModifiers());
        visit(new Code(method, isStatic ? call.beanSlots() : new BitSet()), caller);
      } else if (called instanceof Constructor && call.beanSlots().get(1)) {
        visit(new Code(called, call.beanSlots()), caller);
        if (isCallableFromOutside(inner)) {
          Stream.of(inner.getDeclaredMethods())
              .filter(
                  method ->
                      (method.getModifiers() & (Modifier.PUBLIC | Modifier.STATIC))
                          == Modifier.PUBLIC)
              .filter(isCalledByOthers)
              .forEach(method -> visit(new Code(method, new BitSet()), caller));
        }
      }
    }

    private void follow(Call call, String caller) {
      Class<?> owner = classOf(call);
      if (owner.isAnonymousClass() && call.signature().startsWith("<init>")) {
        Stream.of(owner.getDeclaredMethods())
            .filter(method -> !Modifier.isStatic(method.getModifiers()))
            .forEach(method -> visit(new Code(method, new BitSet()), caller));
      } else if (owner.isAssignableFrom(type)
          || (owner.isAnonymousClass() && !call.isVirtual())
          || call.owner().endsWith("$DefaultImpls")) {
        Executable called = resolve(owner, call);
        LockedDeclaration target =
            call.beanSlots().get(0)
                    && called instanceof Method method
                    // A method that is called with super may be locked only in its override.
                    && (call.isVirtual() || LockedAnnotations.annotationOf(method) != null)
                ? locked.get(LockedAnnotations.ofClass(method, type))
                : null;
        if (target == null) {
          visit(new Code(called, call.beanSlots()), caller);
        } else if (!caller.isEmpty()) {
          found.add(new SelfCall(target, caller));
        }
      }
    }
  }

  private boolean isToInnerClass(Call call) {
    String name = call.owner().replace('/', '.');
    return Stream.<Class<?>>iterate(type, Objects::nonNull, Class::getSuperclass)
            .anyMatch(outer -> name.startsWith(outer.getName() + "$"))
        && isInnerClass(classOf(call));
  }

  /** Returns whether this is a named class whose enclosing instance is the bean. */
  private boolean isInnerClass(Class<?> nested) {
    Class<?> outer = nested.getEnclosingClass();
    return outer != null
        && outer.isAssignableFrom(type)
        && !nested.isAnonymousClass()
        && !Modifier.isStatic(nested.getModifiers());
  }

  private static boolean isCallableFromOutside(Class<?> inner) {
    return Modifier.isPublic(inner.getModifiers())
        || inner.getInterfaces().length > 0
        || inner.getSuperclass() != Object.class;
  }

  private Class<?> classOf(Call call) {
    return ClassUtils.resolveClassName(call.owner().replace('/', '.'), type.getClassLoader());
  }

  private Executable resolve(Class<?> owner, Call call) {
    Executable declared = membersOf(owner).get(call.signature());
    boolean isPrivate = declared != null && Modifier.isPrivate(declared.getModifiers());
    return Objects.requireNonNull(
        call.isVirtual() && !isPrivate ? membersOf(type).get(call.signature()) : declared);
  }

  /**
   * Names a method as the caller of others, or returns an empty string if its calls are locked.
   * Generated code and inner classes count as part of their caller.
   */
  private String describe(Executable method, String caller) {
    Class<?> owner = method.getDeclaringClass();
    if (isInnerClass(owner)) {
      return caller;
    }
    if (!(method instanceof Method named)) {
      return "the constructor of " + owner.getSimpleName();
    }
    int modifiers = method.getModifiers();
    if (named.isSynthetic()
        || named.isBridge()
        || Modifier.isStatic(modifiers)
        || owner.isAnonymousClass()) {
      return caller;
    }
    if (caller.isEmpty()
        && (modifiers & (Modifier.PRIVATE | Modifier.FINAL)) != 0
        && !hasAnnotation(method, CALLBACK)) {
      return ""; // The proxy does not forward such a method, so this is still the proxy.
    }
    String name = owner.getSimpleName() + "." + SourceSignature.declaredName(named) + "()";
    return Modifier.isPrivate(modifiers) && !caller.isEmpty() ? caller + " via " + name : name;
  }

  /** Returns the constructors and the methods that are not overridden, by signature. */
  private Map<String, Executable> membersOf(Class<?> owner) {
    return members.computeIfAbsent(
        owner,
        any -> {
          Map<String, Executable> all = new HashMap<>();
          Stream.of(
                  owner.getDeclaredConstructors(),
                  owner.getMethods(),
                  ReflectionUtils.getAllDeclaredMethods(owner))
              .<Executable>flatMap(Stream::of)
              .forEach(member -> all.putIfAbsent(signatureOf(member), member));
          return all;
        });
  }

  private static String signatureOf(Executable member) {
    return member instanceof Method method
        ? method.getName() + Type.getMethodDescriptor(method)
        : "<init>" + Type.getConstructorDescriptor((Constructor<?>) member);
  }

  private List<Call> read(Code code) {
    ClassReader classFile =
        classFiles.computeIfAbsent(code.method.getDeclaringClass(), SelfCalls::classFileOf);
    return CallReader.read(classFile, signatureOf(code.method), code.beanSlots);
  }

  private static ClassReader classFileOf(Class<?> owner) {
    try (InputStream bytes = owner.getResourceAsStream(ClassUtils.getClassFileName(owner))) {
      return new ClassReader(bytes); // Throws an IOException if there is no such resource.
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
