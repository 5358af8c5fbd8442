// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.examples.shop.live.LiveState.Theatre;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Subscription;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import reactor.core.publisher.BaseSubscriber;

/** Tests the states that are sent to viewers, without a browser. */
@Tag("thorough")
@SpringBootTest(
    properties = {
      "spring.profiles.active=live",
      "live.name=A",
      "live.ports.A=8080",
      "live.pause=20ms",
      "shop.payment=5ms"
    })
class LiveStatesTest {

  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  @Autowired private LiveStates states;
  @Autowired private House house;

  /** A viewer whose demand the test controls. */
  private static final class Viewer extends BaseSubscriber<LiveState> {

    final List<LiveState> received = new CopyOnWriteArrayList<>();
    private final long demand;

    Viewer(long demand) {
      this.demand = demand;
    }

    @Override
    protected void hookOnSubscribe(Subscription subscription) {
      subscription.request(demand);
    }

    @Override
    protected void hookOnNext(LiveState state) {
      received.add(state);
    }
  }

  @Test
  void slowViewerSkipsToLatestState() {
    Viewer slow = states.latest().subscribeWith(new Viewer(1));
    Viewer fast = states.latest().subscribeWith(new Viewer(Long.MAX_VALUE));
    await().atMost(TIMEOUT).until(() -> fast.received.size() > 10);

    LiveState latest = fast.received.get(fast.received.size() - 1);
    slow.request(1);

    await().atMost(TIMEOUT).until(() -> slow.received.size() == 2);
    assertThat(slow.received.get(1).at()).isGreaterThanOrEqualTo(latest.at());
    slow.cancel();
    fast.cancel();
  }

  @Test
  void stateShowsHolderWaitersAndSoldSeats() {
    house.begin(true).block(TIMEOUT);

    LiveState state =
        states
            .latest()
            .filter(now -> now.theatre() != null && now.theatre().shows().get(0).holder() != null)
            .filter(now -> now.buyers().stream().anyMatch(buyer -> !buyer.served()))
            .filter(now -> now.theatre().shows().get(0).seats().contains("A"))
            .blockFirst(TIMEOUT);

    Theatre theatre = Objects.requireNonNull(state.theatre());
    assertThat(theatre.shows().get(0).holder().name()).isEqualTo("A");
    assertThat(theatre.shows().get(0).seats()).hasSize(60).containsOnly("A", "");
    assertThat(theatre.totals().locked().twice()).isZero();
  }

  @Test
  void togglingLockingStartsNewEvening() {
    Evening before = house.begin(true).block(TIMEOUT);

    Evening unlocked = house.begin(false).block(TIMEOUT);

    assertThat(unlocked).isEqualTo(new Evening(before.number() + 1, false));
    assertThat(house.begin(false).block(TIMEOUT)).isEqualTo(unlocked);
    assertThat(Evening.parse(unlocked.asText())).isEqualTo(unlocked);
  }
}
