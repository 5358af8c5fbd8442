// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import io.monolock.spring.aop.signature.ValueParameter;
import java.net.InetAddress;
import java.util.Date;
import java.util.TimeZone;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanUtils;
import org.springframework.core.KotlinDetector;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.expression.TypeConverter;
import org.springframework.expression.spel.support.StandardTypeConverter;

/**
 * Converts values to key text, so that equal values give the same key in every process. Expressions
 * also use it for concatenation, as in {@code 'order:' + #id}.
 */
final class KeyTexts implements TypeConverter {

  private static final TypeConverter STANDARD = new StandardTypeConverter();

  /**
   * Returns the text of a simple value. Other values are rejected with an IllegalArgumentException,
   * because their text or order can differ between calls, which would then not exclude each other.
   */
  static String of(Object value) {
    if (!BeanUtils.isSimpleValueType(value.getClass())) {
      Object underlying =
          KotlinDetector.isInlineClass(value.getClass())
              ? ValueParameter.underlyingValue(value)
              : null;
      if (underlying != null) {
        return of(underlying);
      }
      throw new UnsupportedTypeException(value.getClass());
    }
    if (value instanceof Enum<?> constant) {
      return constant.name();
    }
    if (value instanceof Date date) {
      return of(date);
    }
    if (value instanceof TimeZone zone) {
      return zone.getID();
    }
    // InetAddress.toString includes the host name only if it has been resolved.
    return value instanceof InetAddress address ? address.getHostAddress() : value.toString();
  }

  /**
   * Avoids {@code toString}, which uses the process's time zone, except for SQL dates and times.
   */
  private static String of(Date date) {
    try {
      return date.toInstant().toString();
    } catch (UnsupportedOperationException e) {
      return String.valueOf(date);
    }
  }

  @Override
  public boolean canConvert(@Nullable TypeDescriptor from, TypeDescriptor to) {
    return to.getType() == String.class || STANDARD.canConvert(from, to);
  }

  @Override
  public @Nullable Object convertValue(
      @Nullable Object value, @Nullable TypeDescriptor from, TypeDescriptor to) {
    return value != null && to.getType() == String.class
        ? of(value)
        : STANDARD.convertValue(value, from, to);
  }

  static final class UnsupportedTypeException extends IllegalArgumentException {
    private static final long serialVersionUID = 1L;

    UnsupportedTypeException(Class<?> type) {
      super(
          "expected a string, number or other simple value, got "
              + type.getTypeName()
              + ". Use a property such as #order.id.");
    }
  }
}
