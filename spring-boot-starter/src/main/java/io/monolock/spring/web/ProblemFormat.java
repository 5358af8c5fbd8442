// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.web;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.http.InvalidMediaTypeException;
import org.springframework.http.MediaType;
import org.springframework.util.InvalidMimeTypeException;
import org.springframework.util.MimeTypeUtils;

/** Content negotiation for problem details. */
final class ProblemFormat {

  private ProblemFormat() {}

  /**
   * Chooses the writable format that the client prefers. If it accepts none, the first is used
   * anyway, because a 406 would hide the real status.
   */
  static Optional<MediaType> choose(List<String> acceptHeaders, Predicate<MediaType> writable) {
    List<MediaType> formats =
        Stream.of(MediaType.APPLICATION_PROBLEM_JSON, MediaType.APPLICATION_PROBLEM_XML)
            .filter(writable)
            .toList();
    for (MediaType accepted : parse(acceptHeaders)) {
      for (MediaType format : formats) {
        if (accepted.isCompatibleWith(format) || accepted.isCompatibleWith(plain(format))) {
          return Optional.of(format);
        }
      }
    }
    return formats.stream().findFirst();
  }

  private static List<MediaType> parse(List<String> acceptHeaders) {
    try {
      List<MediaType> accepted = new ArrayList<>(MediaType.parseMediaTypes(acceptHeaders));
      MimeTypeUtils.sortBySpecificity(accepted);
      return List.copyOf(accepted);
    } catch (InvalidMediaTypeException | InvalidMimeTypeException e) {
      return List.of();
    }
  }

  private static MediaType plain(MediaType format) {
    return format.equals(MediaType.APPLICATION_PROBLEM_JSON)
        ? MediaType.APPLICATION_JSON
        : MediaType.APPLICATION_XML;
  }
}
