// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import java.beans.Introspector;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.Indexer;
import org.springframework.expression.spel.ast.InlineMap;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.Projection;
import org.springframework.expression.spel.ast.PropertyOrFieldReference;
import org.springframework.expression.spel.ast.Selection;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.standard.SpelExpression;

/**
 * Finds expressions that would fail for every call. They use an unknown variable, or a name that
 * the root object lacks, as unquoted text does.
 */
final class ExpressionCheck {

  private static final Set<String> METHODS_OF_ROOT =
      Arrays.stream(KeyRoot.class.getMethods())
          .map(Method::getName)
          .collect(Collectors.toCollection(TreeSet::new));

  private static final Set<String> PROPERTIES_OF_ROOT =
      Arrays.stream(KeyRoot.class.getMethods())
          .map(Method::getName)
          .filter(name -> name.startsWith("get"))
          .map(name -> Introspector.decapitalize(name.substring(3)))
          .collect(Collectors.toCollection(TreeSet::new));

  private final SpelExpression whole;
  private final Collection<String> variables;

  private ExpressionCheck(SpelExpression whole, Collection<String> variables) {
    this.whole = whole;
    this.variables = variables;
  }

  /** Fails with an IllegalArgumentException that says what to write instead. */
  static void check(SpelExpression expression, Collection<String> variables) {
    new ExpressionCheck(expression, variables).check(expression.getAST());
  }

  /** Checks a node that is evaluated on the root. */
  private void check(SpelNode node) {
    if (node instanceof VariableReference) {
      checkVariable(node.toStringAST().substring(1));
    } else if (node instanceof PropertyOrFieldReference property) {
      checkName(property.getName(), PROPERTIES_OF_ROOT);
    } else if (node instanceof MethodReference method) {
      checkName(method.getName(), METHODS_OF_ROOT);
    }
    childrenOnRoot(node).forEach(this::check);
  }

  /** A node after a dot is evaluated on the preceding value, whose class is unknown at startup. */
  private void checkBehindDot(SpelNode node) {
    if (node instanceof MethodReference) {
      childrenOnRoot(node).forEach(this::check);
    } else {
      checkVariables(node);
    }
  }

  private Stream<SpelNode> childrenOnRoot(SpelNode node) {
    if (node instanceof CompoundExpression) {
      children(node).skip(1).forEach(this::checkBehindDot);
      return children(node).limit(1);
    }
    if (node instanceof Indexer
        || node instanceof InlineMap
        || node instanceof Projection
        || node instanceof Selection) {
      children(node).forEach(this::checkVariables);
      return Stream.empty();
    }
    return children(node);
  }

  private void checkVariables(SpelNode node) {
    if (node instanceof VariableReference) {
      checkVariable(node.toStringAST().substring(1));
    }
    children(node).forEach(this::checkVariables);
  }

  private static Stream<SpelNode> children(SpelNode node) {
    return Stream.iterate(0, i -> i < node.getChildCount(), i -> i + 1).map(node::getChild);
  }

  /**
   * An unknown variable would be null at run time, and all calls would share the key "order:null".
   */
  private void checkVariable(String name) {
    if (!variables.contains(name)) {
      throw new IllegalArgumentException(
          "the expression \""
              + whole.getExpressionString()
              + "\" uses the unknown variable #"
              + name
              + "; available variables are "
              + variables
              + ". Parameter names require the compiler option -parameters.");
    }
  }

  private void checkName(String name, Set<String> names) {
    if (!names.contains(name)) {
      String text = whole.getExpressionString();
      // In order-#id, the first word is text even if a parameter has that name.
      boolean isTemplate = text.contains("#") && text.matches("[^\\s,+]*");
      throw new IllegalArgumentException(
          "the expression \""
              + text
              + "\" refers to "
              + name
              + ", which is neither a variable nor a quoted string; "
              + (variables.contains(name) && !isTemplate
                  ? "the parameter is #" + name
                  : KeyAdvice.of(text, variables)));
    }
  }
}
