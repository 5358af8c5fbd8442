// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import io.monolock.internal.Text;
import io.monolock.spring.checks.refusal.Refusal;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/**
 * Refuses a key prefix that is evidently not what its author meant. Any text is a valid prefix, but
 * the locks would not exclude those of a service that has the intended one.
 */
public final class KeyPrefixCheck {

  private static final String KEY_PREFIX = "monolock.key-prefix";

  /** A placeholder of Spring or of Kubernetes. */
  private static final Pattern UNRESOLVED = Pattern.compile("\\$(\\{[^}]+}|\\(\\w+\\))");

  private static final Pattern PADDING = Pattern.compile("^[\\h\\v\"'`´]|[\\h\\v\"'`´]\\z");

  /**
   * Read with the wrong encoding, a typographic quote yields a control or replacement character.
   */
  private static final Pattern STRAY_CHARACTER =
      Pattern.compile("[\\p{Pi}\\p{Pf}„‚＂＇\\p{Cc}\\p{Cf}\\uFFFD]|\\h#");

  private KeyPrefixCheck() {}

  public static void run(Environment environment) {
    String prefix = Binder.get(environment).bind(KEY_PREFIX, String.class).orElseGet(() -> "");
    List<Refusal> refusals = new ArrayList<>();
    if (UNRESOLVED.matcher(prefix).find()) {
      refusals.add(
          refusal(
              prefix,
              "has an unresolved placeholder.",
              "Define the variable, or write ${NAME:default} to give it a default."));
    }
    if (PADDING.matcher(prefix).find() || STRAY_CHARACTER.matcher(prefix).find()) {
      refusals.add(
          refusal(
              prefix,
              "starts or ends with whitespace or a quote, or contains a typographic quote, an"
                  + " invisible character or a # comment.",
              "Remove those characters."));
    }
    StartupRefusedException.throwIfAny(refusals);
  }

  private static Refusal refusal(String prefix, String problem, String fix) {
    return new Refusal(
        KEY_PREFIX + " '" + Text.escaped(prefix) + "' " + problem,
        fix
            + " If instances run with this prefix, stop all instances first, because old and new"
            + " ones would not exclude each other. To keep it, set it on your own LockStore bean"
            + " instead.");
  }
}
