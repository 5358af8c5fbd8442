// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Sometimes.State;
import io.monolock.simulation.check.Violation;
import io.monolock.simulation.redis.LuaInterpreter;
import java.io.PrintWriter;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Hooks;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** The command line: runs seeds, or tells the story of one. */
@Command(
    name = "simulation",
    description = {
      "Runs deployments of lockers, servers and callers in virtual time, lets go wrong what can, and "
          + "checks after every event that no promise is broken. A seed decides everything.",
      ""
    },
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:no promise was broken, but those that are known to be",
      "1:a promise was broken, or a rare state was never reached",
      "2:an option is wrong",
      "3:the native Lua library is not available on this platform"
    },
    sortOptions = false,
    sortSynopsis = false)
@SuppressWarnings({"NullAway.Init", "UnusedVariable"}) // picocli sets the fields
public final class Simulation implements Callable<Integer> {

  static final int BROKEN = 1;
  private static final int UNSUPPORTED = 3;

  private static final int PROGRESS_EACH = 1_000;
  private static final int SEEDS_AHEAD_PER_THREAD = 16;
  private static final long A_DAY = 100_000;

  @Option(
      names = "--seeds",
      defaultValue = "1000",
      description =
          "How many seeds from 1, or FROM..TO, or today, for 100000 that no other day has;"
              + " default: ${DEFAULT-VALUE}.")
  private String seeds;

  @Option(names = "--quorums", description = "Only seeds whose run has a quorum: every third.")
  private boolean quorums;

  @Option(names = "--load", description = "Only seeds with a load scenario: every eighth.")
  private boolean load;

  @Option(names = "--threads", description = "How many seeds run at a time; default: one per core.")
  private int threads = Runtime.getRuntime().availableProcessors();

  @Option(names = "--replay", description = "Tells the story of this seed.")
  private @Nullable Long replay;

  @Option(names = "--about", description = "Only lines of the story that name this word.")
  private @Nullable String about;

  @Option(names = "--whole", description = "Tells the whole story, and not one that was cut down.")
  private boolean whole;

  @Option(
      names = "--plant",
      defaultValue = "NONE",
      description = "Plants a fault that has to be found: ${COMPLETION-CANDIDATES}.")
  private Plant plant;

  @Option(
      names = "--tolerate",
      split = ",",
      description = "Signatures that are not to be reported, beside those that are known.")
  private List<String> tolerated = List.of();

  @Option(names = "--strict", description = "Reports what is known, too.")
  private boolean strict;

  @Option(names = "--help", usageHelp = true, description = "Shows this help.")
  private boolean help;

  @Spec private CommandSpec spec;

  /**
   * Runs the program.
   *
   * @param args the options; {@code --help} lists them
   */
  public static void main(String[] args) {
    Hooks.onErrorDropped(e -> {}); // of bodies that fail after they were cancelled
    int exitCode = commandLine().execute(args);
    if (exitCode != 0) {
      System.exit(exitCode);
    }
  }

  static CommandLine commandLine() {
    return new CommandLine(new Simulation()).setCaseInsensitiveEnumValuesAllowed(true);
  }

  @Override
  public Integer call() {
    Optional<String> obstacle = LuaInterpreter.whyUnavailable();
    if (obstacle.isPresent()) {
      say("%s", obstacle.get());
      return UNSUPPORTED;
    }
    Set<String> ignored = new LinkedHashSet<>(tolerated);
    if (!strict) {
      ignored.addAll(KnownFailures.load());
    }
    Long seed = replay;
    return seed != null ? replay(seed, ignored) : runAll(ignored);
  }

  private PrintWriter out() {
    return spec.commandLine().getOut();
  }

  private int replay(long seed, Set<String> ignored) {
    Plan plan = Plan.of(seed);
    SimulationRun.Outcome outcome = SimulationRun.run(plan, true, ignored::contains, plant);
    Violation violation = outcome.violation();
    if (violation != null && !whole) {
      plan = new Shrinker(plan, violation, ignored, plant).shrink();
      outcome = SimulationRun.run(plan, true, ignored::contains, plant);
      violation = outcome.violation();
    }
    String word = about != null ? about : violation == null ? "" : violation.subject();
    out().println(plan.swarm());
    plan.troubles().forEach(out()::println);
    plan.work().forEach(out()::println);
    outcome.world().story(word).forEach(out()::println);
    out().println(violation == null ? "No promise was broken." : violation);
    out().flush();
    return violation == null ? 0 : BROKEN;
  }

  private int runAll(Set<String> ignored) {
    if (threads < 1) {
      throw new ParameterException(
          spec.commandLine(), "--threads must be at least 1, was " + threads);
    }
    long[] range = range();
    Batch batch = new Batch(ignored, plant);
    Scheduler workers = Schedulers.fromExecutorService(Executors.newFixedThreadPool(threads));
    Iterable<Batch.Result> results =
        Flux.fromStream(LongStream.rangeClosed(range[0], range[1]).filter(this::isChosen).boxed())
            .flatMapSequential(
                seed -> Mono.fromCallable(() -> batch.run(seed)).subscribeOn(workers),
                SEEDS_AHEAD_PER_THREAD * threads)
            .toIterable(1);
    try {
      for (Batch.Result result : results) {
        batch.add(result).ifPresent(found -> say("found by %d: %s", found.seed(), found.text()));
        if (result.seed() % PROGRESS_EACH == 0) {
          say(
              "seed %d, %.1f a second, findings %d",
              result.seed(), batch.seedsPerSecond(), batch.findings().size());
        }
      }
    } finally {
      workers.dispose();
    }
    batch.known().forEach((signature, known) -> report("KNOWN", known));
    batch.findings().forEach((signature, found) -> report("BROKEN", found));
    say("%s", batch.summary());
    List<State> missed = quorums || load ? List.of() : batch.missed();
    if (!missed.isEmpty()) {
      say("NEVER REACHED %s", missed);
    }
    return batch.findings().isEmpty() && missed.isEmpty() ? 0 : BROKEN;
  }

  private boolean isChosen(long seed) {
    return (!quorums || Plan.of(seed).swarm().servers() > 1)
        && (!load || Plan.of(seed).load() != null);
  }

  private void report(String how, Batch.Finding found) {
    say("%s in %d seeds, first in %d: %s", how, found.times(), found.seed(), found.text());
  }

  private void say(String format, Object... values) {
    out().printf(Locale.ROOT, format + "%n", values);
    out().flush();
  }

  private long[] range() {
    if (seeds.equals("today")) {
      long first = LocalDate.now(ZoneOffset.UTC).toEpochDay() * A_DAY;
      return new long[] {first, first + A_DAY - 1};
    }
    String[] ends = seeds.split("\\.\\.", 2);
    try {
      long last = Long.parseLong(ends[ends.length - 1]);
      long first = ends.length == 1 ? 1 : Long.parseLong(ends[0]);
      if (first <= last) {
        return new long[] {first, last};
      }
    } catch (NumberFormatException e) {
      // refused below, like a range that is empty
    }
    throw new ParameterException(
        spec.commandLine(), "--seeds must be a number, FROM..TO or today, was " + seeds);
  }
}
