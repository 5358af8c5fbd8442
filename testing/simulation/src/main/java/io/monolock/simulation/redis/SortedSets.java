// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.redis;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.DoublePredicate;
import org.jspecify.annotations.Nullable;

/** The commands for sorted sets. Their arguments are those after the key. */
final class SortedSets {
  private SortedSets() {}

  /** {@code ZADD [XX] [GT] [INCR]}; calls the writer only if a score changes. */
  static @Nullable Object add(
      Map<String, Double> scores, List<String> args, Consumer<Map<String, Double>> writer) {
    List<String> flags = args.stream().takeWhile(List.of("XX", "GT", "INCR")::contains).toList();
    Map<String, Double> next = scores;
    long added = 0;
    String incremented = null;
    for (int i = flags.size(); i < args.size(); i += 2) {
      String member = args.get(i + 1);
      Double before = next.get(member);
      double score = parse(args.get(i)) + (flags.contains("INCR") && before != null ? before : 0);
      if (before == null ? flags.contains("XX") : flags.contains("GT") && score <= before) {
        continue;
      }
      incremented = format(score);
      if (before == null || before != score) {
        added += before == null ? 1 : 0;
        next = new HashMap<>(next);
        next.put(member, score);
      }
    }
    if (!next.equals(scores)) {
      writer.accept(next);
    }
    return flags.contains("INCR") ? incremented : (Object) added;
  }

  static long count(Map<String, Double> scores, List<String> args) {
    DoublePredicate matches = between(args.get(0), args.get(1));
    return scores.values().stream().filter(matches::test).count();
  }

  /** {@code ZRANGE start stop [BYSCORE] [REV] [LIMIT offset count] [WITHSCORES]}. */
  static List<String> range(Map<String, Double> scores, List<String> args) {
    List<Map.Entry<String, Double>> members = new ArrayList<>(scores.entrySet());
    boolean isReversed = args.contains("REV");
    if (args.contains("BYSCORE")) {
      DoublePredicate matches = between(args.get(isReversed ? 1 : 0), args.get(isReversed ? 0 : 1));
      members.removeIf(member -> !matches.test(member.getValue()));
    }
    members.sort(
        Map.Entry.<String, Double>comparingByValue().thenComparing(Map.Entry.comparingByKey()));
    if (isReversed) {
      Collections.reverse(members);
    }
    int size = members.size();
    long from = 0;
    long to = size;
    int limit = args.indexOf("LIMIT");
    if (!args.contains("BYSCORE")) {
      from = Math.max(0, index(args.get(0), size));
      to = index(args.get(1), size) + 1;
    } else if (limit >= 0) {
      from = Long.parseLong(args.get(limit + 1));
      to = from + Long.parseLong(args.get(limit + 2));
    }
    List<String> reply = new ArrayList<>();
    for (int i = (int) from; i < Math.min(to, size); i++) {
      reply.add(members.get(i).getKey());
      if (args.contains("WITHSCORES")) {
        reply.add(format(members.get(i).getValue()));
      }
    }
    return reply;
  }

  private static long index(String text, int size) {
    long index = Long.parseLong(text);
    return index < 0 ? size + index : index;
  }

  private static DoublePredicate between(String min, String max) {
    double low = min.startsWith("(") ? Math.nextUp(parse(min.substring(1))) : parse(min);
    double high = max.startsWith("(") ? Math.nextDown(parse(max.substring(1))) : parse(max);
    return score -> score >= low && score <= high;
  }

  private static double parse(String score) {
    return Double.parseDouble(score.replace("inf", "Infinity"));
  }

  private static String format(double score) {
    return score == (double) (long) score ? Long.toString((long) score) : Double.toString(score);
  }
}
