// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.signature.DeclaredResult;
import io.monolock.spring.aop.signature.KotlinBridge;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import org.springframework.aop.config.AopConfigUtils;
import org.springframework.aop.framework.ProxyConfig;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.KotlinDetector;
import org.springframework.util.ClassUtils;

/** Rejects methods that Spring cannot proxy, which would silently run without the lock. */
record ProxyCheck(BeanFactory beans) {

  /**
   * Returns whether Spring always proxies the class through its interfaces, as for a generated
   * client, a repository or a lambda.
   */
  static boolean needsInterfaceProxy(Class<?> type) {
    return type.isInterface() || Proxy.isProxyClass(type) || ClassUtils.isLambdaClass(type);
  }

  /** Throws an IllegalArgumentException that says what to change. */
  void check(Method method, Class<?> type) {
    checkModifiers(method);
    checkPackage(method, type);
    if (!needsInterfaceProxy(type)) {
      checkClass(type);
      checkGenericResult(method, type);
    }
  }

  /** Returns whether the bean's proxy has the method, which an interface proxy may not. */
  boolean exposes(Method method, Class<?> type) {
    Class<?>[] interfaces = ClassUtils.getAllInterfacesForClass(type);
    return proxiesTargetClass()
        || Arrays.stream(interfaces).allMatch(any -> any.getMethods().length == 0)
        || Arrays.stream(interfaces).anyMatch(any -> ClassUtils.hasMethod(any, method));
  }

  private static void checkModifiers(Method method) {
    int modifiers = method.getModifiers();
    if (Modifier.isPrivate(modifiers)
        || Modifier.isFinal(modifiers)
        || Modifier.isStatic(modifiers)) {
      throw new IllegalArgumentException(
          "Spring cannot proxy a private, final or static method. Make it an overridable instance"
              + " method (in Kotlin, mark it `open` or use the kotlin-spring compiler plugin). If"
              + " its own bean calls it, also move it to another bean, because such calls bypass"
              + " the lock.");
    }
  }

  /** Packages of the same name differ if their class loaders do. */
  private static void checkPackage(Method method, Class<?> type) {
    Class<?> declaring = method.getDeclaringClass();
    boolean hasModifier = (method.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) != 0;
    if (!hasModifier && !declaring.getPackage().equals(type.getPackage())) {
      throw new IllegalArgumentException(
          "Spring cannot proxy a package-private method from outside the package of "
              + declaring.getName()
              + ". Make it public or protected.");
    }
  }

  /** Spring's own error would only say that CGLIB failed. */
  private void checkClass(Class<?> type) {
    boolean canBeExtended =
        !Modifier.isFinal(type.getModifiers())
            && !type.isSealed()
            && Arrays.stream(type.getDeclaredConstructors())
                .anyMatch(any -> !Modifier.isPrivate(any.getModifiers()));
    if (!canBeExtended && (type.getInterfaces().length == 0 || proxiesTargetClass())) {
      throw new IllegalArgumentException(
          "Spring cannot proxy the method because its class is final or sealed, or has only private"
              + " constructors. Make the class extensible, or implement an interface and set"
              + " spring.aop.proxy-target-class=false.");
    }
  }

  /** Such an override returns its value class boxed, and the reflective call boxes it again. */
  private void checkGenericResult(Method method, Class<?> type) {
    if (returnsValueClassFromCoroutine(method)
        && exposes(method, type)
        && KotlinBridge.leadingTo(method, type)
            .anyMatch(bridge -> !returnsValueClassFromCoroutine(bridge.declaration()))) {
      throw new IllegalArgumentException(
          "Spring cannot proxy a suspend function that overrides a generic result with a value class."
              + " Return a regular class, or name the value class in the generic function, as in"
              + " Result<T>.");
    }
  }

  private static boolean returnsValueClassFromCoroutine(Method method) {
    return KotlinDetector.isSuspendingFunction(method)
        && KotlinDetector.isInlineClass(new DeclaredResult(method).rawType());
  }

  private boolean proxiesTargetClass() {
    String proxies = AopConfigUtils.AUTO_PROXY_CREATOR_BEAN_NAME;
    return beans.containsBean(proxies)
        && beans.getBean(proxies) instanceof ProxyConfig proxy
        && proxy.isProxyTargetClass();
  }
}
