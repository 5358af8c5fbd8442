// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.test.FaultProxy;
import java.time.Duration;
import java.util.List;

/** The network faults, which are injected through proxies. */
final class NetworkFaults {

  private static final int ACCEPT_ATTEMPTS = 20;

  private final List<NamedProxy> proxies;

  private NetworkFaults(List<NamedProxy> proxies) {
    this.proxies = proxies;
  }

  /** Returns all faults of these proxies. */
  static List<Fault> of(List<NamedProxy> proxies) {
    NetworkFaults faults = new NetworkFaults(proxies);
    return List.of(
        faults::cut,
        faults::cutAll,
        faults::refuse,
        faults::delayRequests,
        faults::delayReplies,
        faults::dropReplies,
        faults::dropRequests,
        faults::dropAllTraffic);
  }

  private void cut(FaultInjector injector, int number, Duration time) {
    injector.report("cut a link", "cut the link" + targetText(number));
    proxy(number).cut();
  }

  private void cutAll(FaultInjector injector, int number, Duration time) {
    injector.report("cut all links");
    proxies.forEach(named -> named.proxy().cut());
  }

  private void refuse(FaultInjector injector, int number, Duration time) {
    injector.reportStart("cut a link, refuse connections", targetText(number), time);
    FaultProxy proxy = proxy(number);
    proxy.refuse();
    proxy.cut();
    injector.healAfter(time, () -> accept(injector, proxy, ACCEPT_ATTEMPTS));
  }

  /** Retries, because another process may have taken the port briefly. */
  private static void accept(FaultInjector injector, FaultProxy proxy, int attempts) {
    try {
      proxy.accept();
    } catch (IllegalStateException e) {
      if (attempts == 1) {
        throw e;
      }
      injector.healAfter(Duration.ofMillis(100), () -> accept(injector, proxy, attempts - 1));
    }
  }

  private void delayRequests(FaultInjector injector, int number, Duration time) {
    Duration delay = injector.randomMillis(10, 400);
    injector.reportStart("delay requests", delayText(number, delay), time);
    proxy(number).delayRequests(delay);
    injector.healAfter(time, () -> proxy(number).delayRequests(Duration.ZERO));
  }

  private void delayReplies(FaultInjector injector, int number, Duration time) {
    Duration delay = injector.randomMillis(10, 400);
    injector.reportStart("delay replies", delayText(number, delay), time);
    proxy(number).delayReplies(delay);
    injector.healAfter(time, () -> proxy(number).delayReplies(Duration.ZERO));
  }

  private void dropReplies(FaultInjector injector, int number, Duration time) {
    injector.reportStart("drop replies", targetText(number), time);
    proxy(number).dropReplies(true);
    injector.healAfter(time, () -> proxy(number).dropReplies(false));
  }

  private void dropRequests(FaultInjector injector, int number, Duration time) {
    injector.reportStart("drop requests", targetText(number), time);
    proxy(number).dropRequests(true);
    injector.healAfter(time, () -> proxy(number).dropRequests(false));
  }

  private void dropAllTraffic(FaultInjector injector, int number, Duration time) {
    injector.reportStart("drop all traffic", targetText(number), time);
    proxy(number).blackHole(true);
    injector.healAfter(time, () -> proxy(number).blackHole(false));
  }

  private FaultProxy proxy(int number) {
    return proxies.get(number).proxy();
  }

  private String targetText(int number) {
    return " of " + proxies.get(number).name();
  }

  private String delayText(int number, Duration delay) {
    return targetText(number) + " by " + delay.toMillis() + " ms";
  }
}
