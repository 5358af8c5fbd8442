// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.Locked;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.env.PropertyResolver;
import org.springframework.expression.ParseException;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.InlineList;
import org.springframework.expression.spel.ast.IntLiteral;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.standard.SpelExpressionParser;

/**
 * What the text of an annotation tells about one key.
 *
 * @param prefix the whole key if it is constant
 */
record KeyPattern(String prefix, String suffix, boolean isConstant) {

  private static final KeyPattern ANY = new KeyPattern("", "", false);
  private static final String BEAN_EXPRESSION = "#{";

  static List<KeyPattern> of(MergedAnnotation<Locked> locked, PropertyResolver properties) {
    String[] expressions = locked.getStringArray("keys");
    return expressions.length == 0
        ? List.of(ofText(properties.resolvePlaceholders(locked.getString("key"))))
        : Stream.of(expressions)
            .map(properties::resolvePlaceholders)
            .flatMap(KeyPattern::parse)
            .toList();
  }

  /** Returns false only if no arguments can make the two keys equal. */
  boolean mayEqual(KeyPattern other) {
    if (isConstant) {
      return other.isConstant
          ? prefix.equals(other.prefix)
          : prefix.startsWith(other.prefix) && prefix.endsWith(other.suffix);
    }
    return other.isConstant
        ? other.mayEqual(this)
        : (prefix.startsWith(other.prefix) || other.prefix.startsWith(prefix))
            && (suffix.endsWith(other.suffix) || other.suffix.endsWith(suffix));
  }

  private static Stream<KeyPattern> parse(String expression) {
    try {
      SpelNode root = new SpelExpressionParser().parseRaw(expression).getAST();
      return root instanceof InlineList
          ? IntStream.range(0, root.getChildCount()).mapToObj(i -> ofNode(root.getChild(i)))
          : Stream.of(ofNode(root));
    } catch (ParseException | IllegalArgumentException needsBeanExpression) {
      return Stream.of(ANY);
    }
  }

  private static KeyPattern ofNode(SpelNode node) {
    if (node instanceof StringLiteral text) {
      return ofText(String.valueOf(text.getLiteralValue().getValue()));
    }
    if (!(node instanceof OpPlus) || node.getChildCount() != 2) {
      return ANY;
    }
    // A plus is a concatenation if either side is a string, and only strings have a pattern.
    KeyPattern left = ofNode(node.getChild(0));
    KeyPattern right =
        left.isConstant && node.getChild(1) instanceof IntLiteral number
            ? ofText(String.valueOf(number.getLiteralValue().getValue()))
            : ofNode(node.getChild(1));
    return new KeyPattern(
        left.isConstant ? left.prefix + right.prefix : left.prefix,
        right.isConstant ? left.suffix + right.suffix : right.suffix,
        left.isConstant && right.isConstant);
  }

  private static KeyPattern ofText(String text) {
    int expression = text.indexOf(BEAN_EXPRESSION);
    return expression < 0
        ? new KeyPattern(text, text, true)
        : new KeyPattern(text.substring(0, expression), "", false);
  }
}
