// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import io.monolock.test.CommandRecorder;
import io.monolock.test.RecordedCommand;
import io.monolock.test.RedisServer;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;

/** The scripts that Redis has received for single-key locks since recording started. */
final class RecordedScripts implements AutoCloseable {

  private final CommandRecorder recorder;

  RecordedScripts(RedisServer server) {
    this.recorder = CommandRecorder.of(server);
  }

  /** Returns the number of script calls of any kind. */
  long scripts() {
    return evals().count();
  }

  /** Returns the number of extensions of this key. */
  long extensions(String key) {
    return extensionsOf(key).count();
  }

  /** Returns the TTL in milliseconds that the last extension of this key requested. */
  String lastExtension(String key) {
    return extensionsOf(key).reduce((first, second) -> second).orElseThrow().ttl();
  }

  /** Returns the number of releases of this key. */
  long releases(String key) {
    return calls().filter(call -> call.key().equals(key) && !call.isExtension()).count();
  }

  /** Returns the keys for which an extension was sent after their release. */
  Set<String> extendedAfterRelease() {
    Set<String> released = new HashSet<>();
    Set<String> extended = new HashSet<>();
    calls()
        .forEachOrdered(
            call -> {
              if (!call.isExtension()) {
                released.add(call.key());
              } else if (released.contains(call.key())) {
                extended.add(call.key());
              }
            });
    return extended;
  }

  private Stream<Call> extensionsOf(String key) {
    return calls().filter(call -> call.key().equals(key) && call.isExtension());
  }

  private Stream<RecordedCommand> evals() {
    return recorder.commands().stream().filter(command -> command.name().startsWith("eval"));
  }

  /** An extension of one key, or its release, which has no TTL argument. */
  private record Call(String key, String ttl) {
    boolean isExtension() {
      return !ttl.isEmpty();
    }
  }

  private Stream<Call> calls() {
    return evals()
        .map(RecordedCommand::words)
        .filter(words -> words.get(2).equals("1") && (words.size() == 5 || words.size() == 6))
        .map(words -> new Call(words.get(3), words.size() == 6 ? words.get(5) : ""));
  }

  @Override
  public void close() {
    recorder.close();
  }
}
