// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.CallReader.Call;
import io.monolock.spring.aop.signature.SourceSignature;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.springframework.asm.ClassReader;
import org.springframework.asm.Type;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Warns about locked methods that their own bean calls on {@code this}. It follows the calls from
 * each method that can be called from outside, and stays silent if those may run under a lock.
 */
final class SelfCalls {

  private static final Logger LOG = UnsafeDeclarations.logger("self-call");

  /** The types through which code can take a distributed lock. Most are optional. */
  private static final Pattern LOCK_TYPE =
      Pattern.compile(
          "(io/monolock/(\\w+/)?\\w*(Lock|Locker|Mutex|Leadership)|concurrent/locks/Lock|LockRegistry"
              + "|net/javacrumbs/shedlock)\\b");

  private static final String CALLBACK = ".*\\.(PostConstruct|PreDestroy)";
  private static final String CALLED_BY_SPRING = CALLBACK + "|.*(Async|Scheduled|Listener|Mapping)";

  /** A method, with the local variables in which it receives the bean. */
  private record Code(Executable method, BitSet beanSlots) {}

  private final Class<?> type;
  private final Map<Method, LockedMethod> locked;
  private final Map<Class<?>, Map<String, Executable>> members = new HashMap<>();
  private final Map<Class<?>, ClassReader> classFiles = new HashMap<>();
  private final Map<Code, List<Call>> calls = new HashMap<>();

  private SelfCalls(Class<?> type, Map<Method, LockedMethod> locked) {
    this.type = type;
    this.locked = locked;
  }

  static void warnAbout(Class<?> type, Map<Method, LockedMethod> locked) {
    try {
      if (!ProxyCheck.needsInterfaceProxy(type)) {
        new SelfCalls(type, locked).callersByLockedMethod().forEach(SelfCalls::warn);
      }
    } catch (RuntimeException | LinkageError e) {
      LOG.debug("Cannot read the bytecode of {}", type, e);
    }
  }

  private static void warn(String method, Set<String> callers) {
    LOG.warn(
        "{}: it runs without the lock when called from {}, because a call on this bypasses Spring's"
            + " proxy. Move the locked method to another bean, or use withLock in the caller.",
        method,
        String.join(" or ", callers));
  }

  private Map<String, Set<String>> callersByLockedMethod() {
    Set<Executable> guarded = new HashSet<>(locked.keySet());
    locked.values().forEach(one -> one.fallbacks().forEach(it -> guarded.add(it.method())));
    Set<Executable> reachedUnderLock = new HashSet<>();
    Map<Executable, Walk> unlocked = new HashMap<>();
    for (Executable entry : membersOf(type).values()) {
      boolean isGuarded = guarded.contains(withoutBridge(entry));
      if (isGuarded || isEntryPoint(entry)) {
        Walk walk = new Walk();
        walk.visit(new Code(entry, BitSet.valueOf(new byte[] {1})), "");
        if (isGuarded || walk.usesLock) {
          walk.visited.forEach(code -> reachedUnderLock.add(code.method));
        } else {
          unlocked.put(entry, walk);
        }
      }
    }
    Map<String, Set<String>> callers = new TreeMap<>();
    unlocked.forEach(
        (entry, walk) -> {
          if (!reachedUnderLock.contains(withoutBridge(entry)) || has(entry, CALLED_BY_SPRING)) {
            walk.found.forEach(
                it ->
                    callers
                        .computeIfAbsent(it.getKey(), any -> new TreeSet<>())
                        .add(it.getValue()));
          }
        });
    return callers;
  }

  private Executable withoutBridge(Executable member) {
    return member instanceof Method method ? LockedMethods.ofClass(method, type) : member;
  }

  private static boolean has(Executable method, String annotation) {
    return MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY).stream()
        .anyMatch(one -> one.getType().getName().matches(annotation));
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
      return has(method, CALLBACK);
    }
    // A superclass may offer a protected helper that this subclass does not use.
    return owner == type
        || !Modifier.isProtected(method.getModifiers())
        || has(method, CALLED_BY_SPRING)
        || membersOf(owner.getSuperclass()).containsKey(signatureOf(method));
  }

  /** The code that one method reaches, and its calls of locked methods, each with the caller. */
  private final class Walk {
    private final Set<Code> visited = new HashSet<>();
    private final Set<Map.Entry<String, String>> found = new HashSet<>();
    private boolean usesLock;

    void visit(Code code, String previousCaller) {
      if (visited.add(code)) {
        String caller = describe(code.method, previousCaller);
        for (Call call : calls.computeIfAbsent(code, SelfCalls.this::read)) {
          usesLock |= LOCK_TYPE.matcher(call.owner() + " " + call.signature()).find();
          if (call.beanSlots().get(0) || (!call.isVirtual() && !call.beanSlots().isEmpty())) {
            follow(call, caller);
          }
        }
      }
    }

    private void follow(Call call, String caller) {
      Class<?> owner =
          ClassUtils.resolveClassName(call.owner().replace('/', '.'), type.getClassLoader());
      if (owner.isAnonymousClass() && call.signature().startsWith("<init>")) {
        Stream.of(owner.getDeclaredMethods())
            .filter(method -> !Modifier.isStatic(method.getModifiers()))
            .forEach(method -> visit(new Code(method, new BitSet()), caller));
      } else if (owner.isAssignableFrom(type)
          || (owner.isAnonymousClass() && !call.isVirtual())
          || call.owner().endsWith("$DefaultImpls")) {
        Executable called = resolve(owner, call);
        LockedMethod target =
            call.beanSlots().get(0)
                    && called instanceof Method method
                    // A method that is called with super may be locked only in its override.
                    && (call.isVirtual() || LockedMethods.annotationOf(method) != null)
                ? locked.get(LockedMethods.ofClass(method, type))
                : null;
        if (target == null) {
          visit(new Code(called, call.beanSlots()), caller);
        } else if (!caller.isEmpty()) {
          found.add(Map.entry(target.name(), caller));
        }
      }
    }
  }

  private Executable resolve(Class<?> owner, Call call) {
    Executable declared = membersOf(owner).get(call.signature());
    boolean isPrivate = declared != null && Modifier.isPrivate(declared.getModifiers());
    return Objects.requireNonNull(
        call.isVirtual() && !isPrivate ? membersOf(type).get(call.signature()) : declared);
  }

  /**
   * Names a method as the caller of others, or returns an empty string if its calls are locked.
   * Generated code counts as part of its caller.
   */
  private static String describe(Executable method, String caller) {
    Class<?> owner = method.getDeclaringClass();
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
        && !has(method, CALLBACK)) {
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
