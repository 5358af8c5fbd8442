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

/** Tests the live page of three shop processes in a real browser. */
@Tag("thorough")
class LivePageTest {

  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Path SCREENSHOT = Path.of("../../docs/ticket-shop.png");

  private static ThreeShops shops;
  private static Browser browser;

  @BeforeAll
  static void open() throws IOException {
    browser = Browser.start();
    shops = ThreeShops.open(0, List.of());
    // No retry: the page must respond as soon as the shops are reported ready.
    browser.open(shops.address());
    waitFor("the first state", () -> count(".shop:not(.away)") == 3 && count(".show") == 3);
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
    return browser.evaluate("document.querySelectorAll('" + selector + "').length").asInt();
  }

  private static String text(String selector) throws IOException {
    return browser.evaluate("document.querySelector('" + selector + "').textContent").asString();
  }

  private static int number(String selector) throws IOException {
    return Integer.parseInt(text(selector));
  }

  private static int tickets(String mode, String cssClass) throws IOException {
    return number("[data-mode=" + mode + "] ." + cssClass);
  }

  private static void waitFor(String description, Condition condition) {
    await(description).atMost(TIMEOUT).until(condition::holds);
  }

  private interface Condition {
    boolean holds() throws IOException;
  }

  private static void switchTo(boolean locked) throws IOException {
    waitFor("an enabled switch", () -> count("#locking:enabled") == 1);
    if (browser.evaluate("document.querySelector('#locking').ariaChecked === 'true'").asBoolean()
        != locked) {
      browser.click("#locking");
    }
    waitFor("the switch", () -> count("#locking[aria-checked=" + locked + "]") == 1);
  }

  @Test
  void showsShopsLockHoldersAndWaitTimes() throws IOException {
    switchTo(true);

    waitFor("three shops", () -> count(".shop:not(.away)") == 3);
    for (String shop : List.of("A", "B", "C")) {
      waitFor("a seat of shop " + shop, () -> count(".seats [data-shop=" + shop + "]") > 0);
    }
    waitFor("a holder", () -> text(".lock").matches("[ABC] holds the lock, \\d waiting"));
    waitFor("the buyer being served", () -> text(".buyers .served").matches("[ABC] \\d+\\.\\d s"));
    waitFor(
        "a waiting buyer",
        () -> text(".buyers [data-shop]:not(.served)").matches("[ABC] \\d+\\.\\d s"));
    waitFor("no problem", () -> text("#problem").isEmpty());
  }

  @Test
  void showsAllShopsThatShareLock() throws IOException {
    switchTo(true);

    waitFor(
        "several shops, and their buyers",
        () ->
            browser
                .evaluate(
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

    waitFor("hundreds of sales", () -> tickets("locked", "sold") > before + 300);

    assertThat(tickets("locked", "twice")).isZero();
    assertThat(count(".seats .twice")).isZero();
  }

  @Test
  void seatsAreSoldTwiceOnlyWhileLockingIsOff() throws IOException {
    switchTo(true);

    browser.evaluate("document.querySelector('#locking').focus()");
    browser.type(" ");

    waitFor("locking switched off", () -> count("#locking[aria-checked=false]") == 1);
    waitFor("seats that were sold twice", () -> count(".seats .twice") > 5);
    waitFor("double sales in the totals", () -> tickets("unlocked", "twice") > 5);
    switchTo(true);
    waitFor("new seats", () -> count(".seats .twice") == 0 && count(".seats [data-shop]") > 5);
    assertThat(tickets("locked", "twice")).isZero();
  }

  /** Crashes the shop that served the page. */
  @Test
  void crashedShopIsShownOfflineAndRecovers() throws IOException {
    switchTo(true);
    waitFor("three shops", () -> count(".shop:not(.away)") == 3);

    browser.click(".shop[data-shop=A] .crash");

    waitFor("shop A offline", () -> count(".shop.away[data-shop=A]") == 1);
    waitFor("the offline message", () -> text("#problem").contains("Shop A: offline"));
    int before = tickets("locked", "sold");
    waitFor("sales by the other shops", () -> tickets("locked", "sold") > before + 30);
    waitFor("shop A online again", () -> count(".shop:not(.away)") == 3);
    waitFor("no problem", () -> text("#problem").isEmpty());
    assertThat(tickets("locked", "twice")).isZero();
  }

  @Test
  void unresponsiveRedisIsReportedUntilItResumes() {
    shops.redis().pause();

    waitFor("the problem", () -> text("#problem").contains("Redis is not responding"));
    shops.redis().resume();
    waitFor("no problem", () -> text("#problem").isEmpty());
  }

  @Test
  void togglingLockingCausesNoLayoutShift() throws IOException {
    browser.evaluate(
        """
        (window.shifts = [], new PerformanceObserver(list => window.shifts.push(...list.getEntries()
            .map(entry => entry.value))).observe({ type: 'layout-shift' }))""");
    switchTo(false);
    waitFor("seats that were sold twice", () -> count(".seats .twice") > 5);
    switchTo(true);
    waitFor("new seats", () -> count(".seats .twice") == 0 && count(".seats [data-shop]") > 5);

    assertThat(browser.evaluate("window.shifts.reduce((a, b) => a + b, 0)").asDouble())
        .isLessThan(0.01);
  }

  @Test
  void pageFitsNarrowScreen() throws IOException {
    // The longest label, measured in the same task so that no update replaces it.
    String overflow =
        """
        (document.querySelector('.lock span').textContent = 'A, B, C share the lock, 5 waiting',
            document.documentElement.scrollWidth - document.documentElement.clientWidth)""";
    browser.emulateWidth(320);
    try {
      waitFor("a narrow page", () -> browser.evaluate("innerWidth").asInt() == 320);

      assertThat(browser.evaluate(overflow).asInt()).isZero();
    } finally {
      browser.emulateWidth(0);
    }
  }

  @Test
  void openPadlockIsNotClipped() throws IOException {
    switchTo(false);
    waitFor("an open padlock", () -> count(".lock.open") > 0);
    String roomAboveShackle =
        """
        (shackle => (shackle.getAnimations().forEach(animation => animation.finish()),
            shackle.getBoundingClientRect().top - shackle.parentNode.getBoundingClientRect().top))
          (document.querySelector('.open .shackle'))""";

    // The box leaves out the outer half of the stroke, which is 1.26 pixels wide.
    assertThat(browser.evaluate(roomAboveShackle).asDouble()).isGreaterThan(1.26);
  }

  /** Regenerates the screenshot in the README. */
  @Test
  @EnabledIfSystemProperty(named = "monolock.picture", matches = "true")
  void writesReadmeScreenshot() throws IOException {
    switchTo(false);
    waitFor("seats that were sold twice", () -> count(".seats .twice") > 30);
    switchTo(true);
    // Stops redrawing at a busy moment, which would otherwise pass before the screenshot.
    String freezeIfBusy =
        """
        document.querySelectorAll('.seats [data-shop]').length > 70
          && document.querySelectorAll('.lock[data-shop]').length === 3
          && document.querySelector('#problem').textContent === ''
          && !!(window.requestAnimationFrame = () => {})""";
    waitFor("three busy shows", () -> browser.evaluate(freezeIfBusy).asBoolean());
    waitFor("no animation", () -> browser.evaluate("document.getAnimations().length").asInt() == 0);

    Files.write(SCREENSHOT, browser.screenshot("body"));
  }
}
