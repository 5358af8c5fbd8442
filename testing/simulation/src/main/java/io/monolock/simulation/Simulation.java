// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Coverage.State;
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

/** The command line: runs a range of seeds, or prints the trace of one seed. */
@Command(
    name = "simulation",
    description = {
      "Runs lockers, servers and callers in virtual time, injects faults, and "
          + "checks the invariants after every event. The seed determines the whole run.",
      ""
    },
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:no invariant was violated, except by known failures",
      "1:an invariant was violated, or a rare state was never reached",
      "2:an option is invalid",
      "3:the native Lua library is not available on this platform"
    },
    sortOptions = false,
    sortSynopsis = false)
@SuppressWarnings({"NullAway.Init", "UnusedVariable"}) // picocli sets the fields
public final class Simulation implements Callable<Integer> {

  static final int VIOLATED = 1;
  private static final int UNSUPPORTED = 3;

  private static final int PROGRESS_INTERVAL = 1_000;
  private static final int SEEDS_AHEAD_PER_THREAD = 16;
  private static final long SEEDS_PER_DAY = 100_000;

  @Option(
      names = "--seeds",
      defaultValue = "1000",
      description =
          "A number of seeds from 1, FROM..TO, or today for 100000 seeds unique to the date;"
              + " default: ${DEFAULT-VALUE}.")
  private String seeds;

  @Option(names = "--quorums", description = "Runs only quorum scenarios (every third seed).")
  private boolean quorums;

  @Option(names = "--load", description = "Runs only load scenarios (every eighth seed).")
  private boolean load;

  @Option(names = "--threads", description = "How many seeds run at a time; default: one per core.")
  private int threads = Runtime.getRuntime().availableProcessors();

  @Option(names = "--replay", description = "Prints the trace of this seed.")
  private @Nullable Long replay;

  @Option(names = "--about", description = "Prints only trace lines that contain this word.")
  private @Nullable String about;

  @Option(names = "--whole", description = "Prints the full trace, without minimizing it.")
  private boolean whole;

  @Option(
      names = "--plant",
      defaultValue = "NONE",
      description = "Injects a bug that an invariant must detect: ${COMPLETION-CANDIDATES}.")
  private InjectedBug bug;

  @Option(
      names = "--tolerate",
      split = ",",
      description = "Violation signatures to ignore, in addition to the known failures.")
  private List<String> tolerated = List.of();

  @Option(names = "--strict", description = "Also reports known failures.")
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
    Hooks.onErrorDropped(e -> {}); // from bodies that fail after cancellation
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
    Optional<String> unavailableReason = LuaInterpreter.whyUnavailable();
    if (unavailableReason.isPresent()) {
      print("%s", unavailableReason.get());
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
    SimulationRun.Outcome outcome = SimulationRun.run(plan, true, ignored::contains, bug);
    Violation violation = outcome.violation();
    if (violation != null && !whole) {
      plan = new Shrinker(plan, violation, ignored, bug).shrink();
      outcome = SimulationRun.run(plan, true, ignored::contains, bug);
      violation = outcome.violation();
    }
    String filter = about != null ? about : violation == null ? "" : violation.subject();
    out().println(plan.swarm());
    plan.faults().forEach(out()::println);
    plan.work().forEach(out()::println);
    outcome.world().trace(filter).forEach(out()::println);
    out().println(violation == null ? "No invariant was violated." : violation);
    out().flush();
    return violation == null ? 0 : VIOLATED;
  }

  private int runAll(Set<String> ignored) {
    if (threads < 1) {
      throw new ParameterException(
          spec.commandLine(), "--threads must be at least 1, was " + threads);
    }
    long[] range = range();
    Batch batch = new Batch(ignored, bug);
    Scheduler workers = Schedulers.fromExecutorService(Executors.newFixedThreadPool(threads));
    Iterable<Batch.Result> results =
        Flux.fromStream(LongStream.rangeClosed(range[0], range[1]).filter(this::isChosen).boxed())
            .flatMapSequential(
                seed -> Mono.fromCallable(() -> batch.run(seed)).subscribeOn(workers),
                SEEDS_AHEAD_PER_THREAD * threads)
            .toIterable(1);
    try {
      for (Batch.Result result : results) {
        batch.add(result).ifPresent(found -> print("found by %d: %s", found.seed(), found.text()));
        if (result.seed() % PROGRESS_INTERVAL == 0) {
          print(
              "seed %d, %.1f per second, findings %d",
              result.seed(), batch.seedsPerSecond(), batch.findings().size());
        }
      }
    } finally {
      workers.dispose();
    }
    batch.known().forEach((signature, known) -> report("KNOWN", known));
    batch.findings().forEach((signature, found) -> report("VIOLATED", found));
    print("%s", batch.summary());
    List<State> missed = quorums || load ? List.of() : batch.missed();
    if (!missed.isEmpty()) {
      print("NEVER REACHED %s", missed);
    }
    return batch.findings().isEmpty() && missed.isEmpty() ? 0 : VIOLATED;
  }

  private boolean isChosen(long seed) {
    return (!quorums || Plan.of(seed).swarm().servers() > 1)
        && (!load || Plan.of(seed).load() != null);
  }

  private void report(String label, Batch.Finding found) {
    print("%s in %d seeds, first in %d: %s", label, found.times(), found.seed(), found.text());
  }

  private void print(String format, Object... values) {
    out().printf(Locale.ROOT, format + "%n", values);
    out().flush();
  }

  private long[] range() {
    if (seeds.equals("today")) {
      long first = LocalDate.now(ZoneOffset.UTC).toEpochDay() * SEEDS_PER_DAY;
      return new long[] {first, first + SEEDS_PER_DAY - 1};
    }
    String[] ends = seeds.split("\\.\\.", 2);
    try {
      long last = Long.parseLong(ends[ends.length - 1]);
      long first = ends.length == 1 ? 1 : Long.parseLong(ends[0]);
      if (first <= last) {
        return new long[] {first, last};
      }
    } catch (NumberFormatException e) {
      // Rejected below, like an empty range.
    }
    throw new ParameterException(
        spec.commandLine(), "--seeds must be a number, FROM..TO or today, was " + seeds);
  }
}
