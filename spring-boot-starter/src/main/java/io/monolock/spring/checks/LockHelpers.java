// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.aop.signature.LockedAnnotations;
import io.monolock.spring.checks.CallReader.Call;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.asm.Type;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Recognizes the calls with which a bean may take a lock in code, or have a helper take it. */
final class LockHelpers {

  /** The types through which code can take a distributed lock. Most are optional. */
  private static final Pattern LOCK_TYPE =
      Pattern.compile(
          "(io/monolock/(\\w+/)?\\w*(Lock|Locker|Mutex|Leadership)|concurrent/locks/Lock|LockRegistry"
              + "|net/javacrumbs/shedlock)\\b");

  /** A signature with a function or a publisher among its parameters. */
  private static final Pattern TAKES_WORK =
      Pattern.compile(
          "[^)]*(Runnable|Callable|Supplier|Consumer|Callback|Function\\d*|Mono|Flux);");

  /** Their own locks and fields say nothing about the application's keys. */
  private static final Pattern LIBRARY =
      Pattern.compile("(java|jakarta|kotlinx?|reactor|org\\.(springframework|slf4j))\\..*");

  private final Class<?> caller;
  private final ConfigurableListableBeanFactory beans;

  LockHelpers(Class<?> caller, ConfigurableListableBeanFactory beans) {
    this.caller = caller;
    this.beans = beans;
  }

  /** An application's own helper, as in guard.run(key, work), may take the needed lock. */
  boolean mayLock(Call call, Supplier<Class<?>> owner) {
    return LOCK_TYPE.matcher(call.owner() + " " + call.signature()).find()
        || (TAKES_WORK.matcher(call.signature()).lookingAt()
            && !owner.get().isAssignableFrom(caller)
            && takesLocks(owner.get(), new HashSet<>(Set.of(caller))));
  }

  private boolean takesLocks(Class<?> helper, Set<Class<?>> seen) {
    if (!seen.add(helper)) {
      return false;
    }
    List<Field> fields = new ArrayList<>();
    ReflectionUtils.doWithFields(
        helper, fields::add, field -> !isLibrarys(field.getDeclaringClass()));
    return LockedAnnotations.annotationsIn(helper).keySet().stream()
            .anyMatch(locked -> TAKES_WORK.matcher(Type.getMethodDescriptor(locked)).lookingAt())
        || fields.stream()
            .map(field -> field.getGenericType().getTypeName().replace('.', '/'))
            .anyMatch(type -> LOCK_TYPE.matcher(type).find())
        || fields.stream()
            .map(Field::getType)
            .anyMatch(type -> !isLibrarys(type) && takesLocks(type, seen))
        || (helper.isInterface()
            && Stream.of(beans.getBeanNamesForType(helper, true, false))
                .anyMatch(bean -> mayTakeLocks(bean, helper, seen)));
  }

  /** A helper is doubtful if its class is not known yet, or if a test has replaced it. */
  private boolean mayTakeLocks(String bean, Class<?> helper, Set<Class<?>> seen) {
    Class<?> type = AutoProxyUtils.determineTargetClass(beans, bean);
    if (type == null || type.isInterface()) {
      return !isLibrarys(helper);
    }
    // The mock of an interface has a generated class.
    Object generated = type.getName().contains("$") ? beans.getSingleton(bean) : null;
    return takesLocks(ClassUtils.getUserClass(type), seen)
        || (generated != null && TestDoubles.isMock(generated));
  }

  private static boolean isLibrarys(Class<?> type) {
    return type.isPrimitive() || type.isArray() || LIBRARY.matcher(type.getName()).matches();
  }
}
