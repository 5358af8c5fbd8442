// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.net.InetAddress;
import java.util.Date;
import java.util.TimeZone;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanUtils;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.expression.TypeConverter;
import org.springframework.expression.spel.support.StandardTypeConverter;

/**
 * The texts of values in keys: the same one for equal values in each process. Expressions ask for
 * them, too, when they put a text together, as {@code 'order:' + #id} does.
 */
final class KeyTexts implements TypeConverter {

  private static final TypeConverter OTHERS = new StandardTypeConverter();

  /**
   * Fails with an IllegalArgumentException for what has no such text: an object may have another
   * one in each call, and a collection another order, which would lock nothing.
   */
  static String of(Object value) {
    if (!BeanUtils.isSimpleValueType(value.getClass())) {
      throw new IllegalArgumentException(
          "expected a string, number or other simple value, got "
              + value.getClass().getTypeName()
              + ". Use a property such as #order.id.");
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
    // with the name of the host only if that has been looked up
    return value instanceof InetAddress address ? address.getHostAddress() : value.toString();
  }

  /** Its own text is in the time zone of the process, unless it is one of SQL without a zone. */
  private static String of(Date date) {
    try {
      return date.toInstant().toString();
    } catch (UnsupportedOperationException e) {
      return String.valueOf(date);
    }
  }

  @Override
  public boolean canConvert(@Nullable TypeDescriptor from, TypeDescriptor to) {
    return to.getType() == String.class || OTHERS.canConvert(from, to);
  }

  @Override
  public @Nullable Object convertValue(
      @Nullable Object value, @Nullable TypeDescriptor from, TypeDescriptor to) {
    return value != null && to.getType() == String.class
        ? of(value)
        : OTHERS.convertValue(value, from, to);
  }
}
