// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop.live;

import java.time.Duration;
import java.util.Map;
import org.springframework.context.annotation.Profile;
import org.springframework.http.HttpStatus;
import org.springframework.http.MediaType;
import org.springframework.web.bind.annotation.CrossOrigin;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The dashboard's API. It allows CORS because the page calls all three instances. */
@RestController
@Profile("live")
@RequestMapping("/live")
@CrossOrigin(originPatterns = {"http://localhost:[*]", "http://127.0.0.1:[*]"})
class LiveController {

  private static final Duration TO_ANSWER = Duration.ofMillis(200);

  private final LiveSettings settings;
  private final LiveStates states;
  private final House house;

  LiveController(LiveSettings settings, LiveStates states, House house) {
    this.settings = settings;
    this.states = states;
    this.house = house;
  }

  @GetMapping("/ports")
  Map<String, Integer> ports() {
    return settings.ports();
  }

  @GetMapping(path = "/states", produces = MediaType.TEXT_EVENT_STREAM_VALUE)
  Flux<LiveState> states() {
    return states.latest();
  }

  @PostMapping("/locking")
  Mono<Evening> lock(@RequestParam boolean on) {
    return house.begin(on);
  }

  /** Simulates a crash: the JVM halts without releasing its locks, which then expire. */
  @PostMapping("/crash")
  @ResponseStatus(HttpStatus.ACCEPTED)
  void crash() {
    Mono.delay(TO_ANSWER).subscribe(now -> Runtime.getRuntime().halt(1));
  }
}
