// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.signature;

import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.core.KotlinDetector;
import org.springframework.core.MethodParameter;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * The signature of a locked method or a fallback as its author sees it: with the bean's type
 * arguments, and without the continuation of a suspend function.
 */
public record SourceSignature(Method method, Class<?> beanClass) {

  /** Kotlin appends a hash for value classes, and the module's name for internal visibility. */
  private static final Pattern KOTLIN_SUFFIX = Pattern.compile("(-[\\w-]{7})?(\\$\\w+)?$");

  /** Unlike {@link KotlinBridge#sourceName}, keeps a name such as {@code `clean-up`} whole. */
  public static String declaredName(Method method) {
    return KotlinDetector.isKotlinType(method.getDeclaringClass())
        ? KOTLIN_SUFFIX.matcher(method.getName()).replaceFirst("")
        : method.getName();
  }

  public boolean suspends() {
    return KotlinDetector.isSuspendingFunction(method);
  }

  public List<ResolvableType> parameters() {
    return IntStream.range(0, method.getParameterCount() - (suspends() ? 1 : 0))
        .mapToObj(this::typeAt)
        .toList();
  }

  /** Returns void if there is no parameter. */
  public Class<?> lastParameter() {
    List<ResolvableType> all = parameters();
    return all.isEmpty() ? void.class : all.get(all.size() - 1).toClass();
  }

  /** Returns whether this has the other's parameters, and one more. */
  public boolean extendsParametersOf(SourceSignature other) {
    return parameterForms()
        .anyMatch(own -> other.parameterForms().anyMatch(given -> isExtension(own, given)));
  }

  /** A Kotlin override unboxes parameters that its generic declaration has boxed. */
  private Stream<List<ResolvableType>> parameterForms() {
    return Stream.concat(
            Stream.of(method),
            KotlinBridge.leadingTo(method, beanClass).map(KotlinBridge::declaration))
        .map(form -> new SourceSignature(form, beanClass))
        .filter(form -> form.suspends() == suspends())
        .map(SourceSignature::parameters);
  }

  private static boolean isExtension(List<ResolvableType> own, List<ResolvableType> given) {
    return own.size() == given.size() + 1
        && IntStream.range(0, given.size())
            .allMatch(
                i ->
                    own.get(i).toClass() == given.get(i).toClass()
                        && accepts(own.get(i), given.get(i)));
  }

  /** Returns whether this method's callers can take what the other returns. */
  public boolean acceptsResultOf(SourceSignature other) {
    if (other.suspends() && !suspends()) {
      return false;
    }
    boolean bothKotlin = isKotlin() && other.isKotlin();
    if (bothKotlin
        && KotlinDetector.isKotlinReflectPresent()
        && other.declared().isOptional()
        && !declared().isOptional()) {
      return false;
    }
    return other.declared().isNothing()
        || ((isVoid() || !other.isVoid()) && accepts(result(), other.result()));
  }

  /** Returns the other's checked exceptions that a proxy of this method would wrap. */
  public List<String> undeclaredExceptionsOf(SourceSignature other) {
    return Stream.of(other.method.getExceptionTypes())
        .filter(
            type ->
                !RuntimeException.class.isAssignableFrom(type)
                    && !Error.class.isAssignableFrom(type))
        .filter(type -> !isKotlin() && !ReflectionUtils.declaresException(method, type))
        .map(Class::getSimpleName)
        .toList();
  }

  /** Treats type arguments as covariant, as they are in a result, and accepts unknown types. */
  private static boolean accepts(ResolvableType expected, ResolvableType actual) {
    if (actual.resolve() == null) {
      return true;
    }
    if (!ClassUtils.isAssignable(expected.toClass(), actual.toClass())) {
      return false;
    }
    ResolvableType same = actual.as(expected.toClass());
    return !(expected.getType() instanceof ParameterizedType)
        || IntStream.range(0, expected.getGenerics().length)
            .allMatch(i -> accepts(expected.getGeneric(i), same.getGeneric(i)));
  }

  private boolean isKotlin() {
    return KotlinDetector.isKotlinType(method.getDeclaringClass());
  }

  private boolean isVoid() {
    return result().toClass() == void.class;
  }

  private DeclaredResult declared() {
    return new DeclaredResult(method);
  }

  private ResolvableType result() {
    ResolvableType type = declared().typeIn(beanClass);
    return type.toClass().getName().equals("kotlin.Unit")
        ? ResolvableType.forClass(void.class)
        : type;
  }

  private ResolvableType typeAt(int index) {
    return ResolvableType.forMethodParameter(
        new MethodParameter(method, index).withContainingClass(beanClass));
  }

  /** Formats the signature with another name and further parameters. */
  public String format(String name, String... further) {
    return (suspends() ? "suspend " : "")
        + withoutPackages(result())
        + " "
        + name
        + Stream.concat(
                parameters().stream().map(SourceSignature::withoutPackages), Stream.of(further))
            .collect(Collectors.joining(", ", "(", ")"));
  }

  private static String withoutPackages(ResolvableType type) {
    return type.toString().replaceAll("\\w+[.$]", "");
  }

  @Override
  public String toString() {
    return format(declaredName(method));
  }
}
