// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.programs

import kotlin.random.Random

/** Creates a program that cannot deadlock if the locks behave as documented. */
class Generator(
  seed: Int,
) {
  private val random = Random(seed)
  private val losesLocks = oneIn(5)
  private var nextOwnKey = Key.CONTENDED

  /** @property held the highest contended key around this place */
  private data class Place(
    val depth: Int,
    val held: Key?,
  )

  fun program(): Program {
    val requests = List(random.nextInt(1, 3)) { request() }
    return Program(requests, closeAfter = millis(100).takeIf { oneIn(12) })
  }

  private fun request(): Step =
    TimeLimit(millis(100), listOf(dispatch(listOf(scope(Place(depth = 5, held = null))))))

  private fun oneIn(n: Int) = random.nextInt(n) == 0

  private fun millis(limit: Long) = random.nextLong(1, limit)

  private fun steps(around: Place): List<Step> {
    val place = around.copy(depth = around.depth - 1)
    return List(random.nextInt(1, 3)) { if (place.depth > 0) step(place) else work() }
  }

  private fun step(place: Place): Step {
    val held = checkNotNull(place.held)
    return when (random.nextInt(20)) {
      in 0..2 -> scope(place)
      in 3..4 -> Proxied(steps(place))
      in 5..6 -> Proxied(listOf(Finally(steps(place), listOf(Reenter(held, steps(place))))))
      7 -> Proxied(listOf(followUp(place, held), Finally(steps(place), listOf(SLOW_CLEANUP))))
      in 8..9 -> Fork(steps(place), steps(place))
      in 10..11 -> TimeLimit(millis(30), steps(place))
      12 -> dispatch(steps(place))
      13 -> Finally(steps(place), steps(place.copy(depth = place.depth / 2)))
      14 -> Reenter(held, steps(place))
      15 -> if (oneIn(2)) Throw else Catch(steps(place))
      in 16..17 -> if (losesLocks) Lose(held, isNoticed = random.nextBoolean()) else work()
      else -> work()
    }
  }

  /** Some work outlasts the 100 ms for which a result waits for a cancelled function. */
  private fun work() = Work(if (oneIn(12)) 130 else millis(30), blocks = random.nextBoolean())

  private fun dispatch(body: List<Step>) =
    Dispatch(Dispatch.Dispatcher.entries.random(random), body)

  private fun scope(place: Place): Step {
    val next = Key(place.held?.let { it.number + 1 } ?: 0)
    if (next.isContended && (place.held == null || !oneIn(3))) {
      return scopeOn(next, place)
    }
    // A function that outlives the outer scopes could not rely on their keys.
    val kinds = Scope.Kind.entries - Scope.Kind.LOCKED_FINISH
    return Scope(kinds.random(random), Key(nextOwnKey++), steps(place))
  }

  private fun scopeOn(
    key: Key,
    place: Place,
  ) = Scope(Scope.Kind.entries.random(random), key, steps(place.copy(held = key)))

  private fun followUp(
    place: Place,
    key: Key,
  ): Step {
    val request =
      if (oneIn(3)) Call(Call.Kind.entries.random(random), key) else scopeOn(key, place)
    return FollowUp(millis(100), request)
  }

  private companion object {
    val SLOW_CLEANUP = Work(60, blocks = true)
  }
}
