import TestSupport
import Testing

/// Budgets of matching steps, by example.
@Suite(.takesTurns) struct BudgetTranscripts {
  @Test func anOrderHasItsSteps() {
    check(
      """
      define BTC-USD
        defined 1-1
      budget 2 4
        done 1-2
      alice sell 100 @ 100 show=1
        accepted 1-3
        rested 1-3 with 100
      alice sell 1 @ 101
        accepted 1-4
        rested 1-4 with 1
      alice sell 1 @ 102
        accepted 1-5
        rested 1-5 with 1
      # Two slices, the hidden rest and one more order are four steps. A fill-or-kill knows that beforehand.
      bob buy 102 @ 102 fok
        accepted 1-6
        cancelled 1-6 with 102: tooManySteps
      bob buy 102 @ 102
        accepted 1-7
        filled 1 @ 100: maker 1-3 keeps 99, taker 1-7 keeps 101
        refreshed 1-3, shows 1
        filled 1 @ 100: maker 1-3 keeps 98, taker 1-7 keeps 100
        refreshed 1-3, shows 1
        filled 98 @ 100: maker 1-3 keeps 0, taker 1-7 keeps 2
        filled 1 @ 101: maker 1-4 keeps 0, taker 1-7 keeps 1
        cancelled 1-7 with 1: tooManySteps
      """)
  }

  @Test func accountsTakeTurns() {
    check(
      """
      define BTC-USD
        defined 1-1
      budget 3 3
        done 1-2
      maker buy 100 @ 100
        accepted 1-3
        rested 1-3 with 100
      alice sell 1 stop=100
        accepted 1-4
        waiting 1-4 with 1
      alice sell 1 stop=100
        accepted 1-5
        waiting 1-5 with 1
      alice sell 1 stop=100
        accepted 1-6
        waiting 1-6 with 1
      alice sell 1 stop=100
        accepted 1-7
        waiting 1-7 with 1
      bob sell 5 stop=100
        accepted 1-8
        waiting 1-8 with 5
      alice sell 1 @ 100
        accepted 1-9
        filled 1 @ 100: maker 1-3 keeps 99, taker 1-9 keeps 0
        triggered 1-4
        filled 1 @ 100: maker 1-3 keeps 98, taker 1-4 keeps 0
      # Bob's stop enters before Alice's later order, and before most of her stops.
      alice sell 20 @ 100
        triggered 1-5
        filled 1 @ 100: maker 1-3 keeps 97, taker 1-5 keeps 0
        triggered 1-8
        filled 5 @ 100: maker 1-3 keeps 92, taker 1-8 keeps 0
        accepted 1-10
        filled 20 @ 100: maker 1-3 keeps 72, taker 1-10 keeps 0
      # The queue pauses during a halt, and its orders can be cancelled.
      set cancel-only
        done 1-11
      tick
        (silent)
      alice cancel 1-6
        cancelled 1-6 with 1: requested
      set trading
        done 1-14
      tick
        triggered 1-7
        filled 1 @ 100: maker 1-3 keeps 71, taker 1-7 keeps 0
      """)
  }

  @Test func aStopKeepsItsRestAndItsTurn() {
    check(
      """
      define BTC-USD
        defined 1-1
      budget 1 1
        done 1-2
      maker buy 1 @ 100
        accepted 1-3
        rested 1-3 with 1
      maker buy 1 @ 99
        accepted 1-4
        rested 1-4 with 1
      maker buy 1 @ 98
        accepted 1-5
        rested 1-5 with 1
      maker buy 9 @ 97
        accepted 1-6
        rested 1-6 with 9
      alice sell 2 stop=100
        accepted 1-7
        waiting 1-7 with 2
      bob sell 1 stop=100
        accepted 1-8
        waiting 1-8 with 1
      alice sell 1 @ 100
        accepted 1-9
        filled 1 @ 100: maker 1-3 keeps 0, taker 1-9 keeps 0
      tick
        triggered 1-7
        filled 1 @ 99: maker 1-4 keeps 0, taker 1-7 keeps 1
      book
        BTC-USD
          buy 1 @ 98: 1-5×1
          buy 9 @ 97: 1-6×9
          queued: sell 1-7×1
          queued: sell 1-8×1
      # Her stop uses this budget too. Bob's still waits, so she may not sell.
      alice sell 5 @ 97
        filled 1 @ 98: maker 1-5 keeps 0, taker 1-7 keeps 0
        accepted 1-11
        cancelled 1-11 with 5: stopsWaiting
      alice sell 5 @ 97
        triggered 1-8
        filled 1 @ 97: maker 1-6 keeps 8, taker 1-8 keeps 0
        accepted 1-12
        filled 5 @ 97: maker 1-6 keeps 3, taker 1-12 keeps 0
      """)
  }
}
