// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** The page of three shops, each a process, in a real browser. */
@Tag("thorough")
class LivePageTest {

  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Path PICTURE = Path.of("../../docs/ticket-shop.png");

  private static ThreeShops shops;
  private static Browser browser;

  @BeforeAll
  static void open() throws IOException {
    browser = Browser.start();
    shops = ThreeShops.open(0, List.of());
    // No retry: the page must respond as soon as the shops are reported ready.
    browser.open(shops.address());
    see("the first state", () -> count(".shop:not(.away)") == 3 && count(".show") == 3);
  }

  @AfterAll
  static void close() throws IOException {
    if (shops != null) {
      shops.close();
    }
    if (browser != null) {
      browser.close();
    }
  }

  private static int count(String selector) throws IOException {
    return browser.see("document.querySelectorAll('" + selector + "').length").asInt();
  }

  private static String text(String selector) throws IOException {
    return browser.see("document.querySelector('" + selector + "').textContent").asString();
  }

  private static int number(String selector) throws IOException {
    return Integer.parseInt(text(selector));
  }

  private static int tickets(String mode, String which) throws IOException {
    return number("[data-mode=" + mode + "] ." + which);
  }

  private static void see(String what, Condition condition) {
    await(what).atMost(LIMIT).until(condition::holds);
  }

  private interface Condition {
    boolean holds() throws IOException;
  }

  private static void switchTo(boolean locked) throws IOException {
    see("an enabled switch", () -> count("#locking:enabled") == 1);
    if (browser.see("document.querySelector('#locking').ariaChecked === 'true'").asBoolean()
        != locked) {
      browser.click("#locking");
    }
    see("the switch", () -> count("#locking[aria-checked=" + locked + "]") == 1);
  }

  @Test
  void showsAllShopsWhoHasEachLockAndWhoWaitsForHowLong() throws IOException {
    switchTo(true);

    see("three shops", () -> count(".shop:not(.away)") == 3);
    for (String shop : List.of("A", "B", "C")) {
      see("a seat of shop " + shop, () -> count(".seats [data-shop=" + shop + "]") > 0);
    }
    see("a holder", () -> text(".lock").matches("[ABC] holds the lock, \\d waiting"));
    see("its buyer", () -> text(".buyers .served").matches("[ABC] \\d+\\.\\d s"));
    see("who waits", () -> text(".buyers [data-shop]:not(.served)").matches("[ABC] \\d+\\.\\d s"));
    see("no problem", () -> text("#problem").isEmpty());
  }

  @Test
  void showsAllShopsThatShareALock() throws IOException {
    switchTo(true);

    see(
        "several shops, and their buyers",
        () ->
            browser
                .see(
                    """
                    [...document.querySelectorAll('.show')].some(show =>
                        /[ABC], [ABC].* share the lock, \\d waiting/.test(show.textContent)
                        && show.querySelectorAll('.served.shares').length > 1)""")
                .asBoolean());
  }

  @Test
  void noSeatIsSoldTwiceUnderTheLock() throws IOException {
    switchTo(true);
    int before = tickets("locked", "sold");

    see("hundreds of sales", () -> tickets("locked", "sold") > before + 300);

    assertThat(tickets("locked", "twice")).isZero();
    assertThat(count(".seats .twice")).isZero();
  }

  @Test
  void withoutTheLockSeatsAreSoldTwiceUntilItIsOnAgain() throws IOException {
    switchTo(true);

    browser.see("document.querySelector('#locking').focus()");
    browser.type(" ");

    see("off", () -> count("#locking[aria-checked=false]") == 1);
    see("seats that were sold twice", () -> count(".seats .twice") > 5);
    see("as many in all", () -> tickets("unlocked", "twice") > 5);
    switchTo(true);
    see("new seats", () -> count(".seats .twice") == 0 && count(".seats [data-shop]") > 5);
    assertThat(tickets("locked", "twice")).isZero();
  }

  /** Even the one that the page came from. */
  @Test
  void aShopThatCrashesIsAwayAndComesBack() throws IOException {
    switchTo(true);
    see("three shops", () -> count(".shop:not(.away)") == 3);

    browser.click(".shop[data-shop=A] .crash");

    see("it is away", () -> count(".shop.away[data-shop=A]") == 1);
    see("that is told", () -> text("#problem").contains("Shop A: offline"));
    int before = tickets("locked", "sold");
    see("the others sell", () -> tickets("locked", "sold") > before + 30);
    see("it is back", () -> count(".shop:not(.away)") == 3);
    see("no problem", () -> text("#problem").isEmpty());
    assertThat(tickets("locked", "twice")).isZero();
  }

  @Test
  void aRedisThatDoesNotAnswerIsTold() {
    shops.redis().pause();

    see("the problem", () -> text("#problem").contains("Redis is not responding"));
    shops.redis().resume();
    see("no problem", () -> text("#problem").isEmpty());
  }

  @Test
  void nothingJumps() throws IOException {
    browser.see(
        """
        (window.shifts = [], new PerformanceObserver(list => window.shifts.push(...list.getEntries()
            .map(entry => entry.value))).observe({ type: 'layout-shift' }))""");
    switchTo(false);
    see("seats that were sold twice", () -> count(".seats .twice") > 5);
    switchTo(true);
    see("new seats", () -> count(".seats .twice") == 0 && count(".seats [data-shop]") > 5);

    assertThat(browser.see("window.shifts.reduce((a, b) => a + b, 0)").asDouble()).isLessThan(0.01);
  }

  /** The picture of the README. */
  @Test
  @EnabledIfSystemProperty(named = "monolock.picture", matches = "true")
  void picture() throws IOException {
    switchTo(false);
    see("seats that were sold twice", () -> count(".seats .twice") > 30);
    switchTo(true);
    // Stops redrawing at a busy moment, which would otherwise pass before the screenshot.
    String freezeIfBusy =
        """
        document.querySelectorAll('.seats [data-shop]').length > 70
          && document.querySelectorAll('.lock[data-shop]').length === 3
          && document.querySelector('#problem').textContent === ''
          && !!(window.requestAnimationFrame = () => {})""";
    see("three busy shows", () -> browser.see(freezeIfBusy).asBoolean());
    see("no animation", () -> browser.see("document.getAnimations().length").asInt() == 0);

    Files.write(PICTURE, browser.picture("body"));
  }
}
