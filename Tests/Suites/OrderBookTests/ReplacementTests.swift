import TestSupport
import Testing

/// Replacements under protocol version 6, by example.
@Suite(.takesTurns) struct ReplacementTests {
  @Test func theOldOrderEndsOnlyIfTheNewOneIsAccepted() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 1000 USD id=1
        done 1-2
      alice buy 9 @ 100
        accepted 1-3
        rested 1-3 with 9
      alice replace 1-3 | buy 11 @ 100 id=a
        rejected 1-4: insufficientFunds
        rejected 1-5: insufficientFunds
      # The id is still free, and the new order may use the old one's money.
      alice replace 1-3 | buy 10 @ 99 id=a
        done 1-6
        cancelled 1-3 with 9: requested
        accepted 1-7
        rested 1-7 with 10
      alice replace 1-3 | buy 10 @ 99 id=a
        rejected 1-9: repeated (1-7)
        rejected 1-8: repeated (1-7)
      alice replace 1-3 | buy 1 @ 5
        rejected 1-10: notOpen (1-3)
        rejected 1-11: notOpen
      balances
        alice USD 10 + 990
      """)
  }

  @Test func aStopThatWouldEndUnfilledReplacesNothing() {
    check(
      """
      define BTC-USD
        defined 1-1
      bob buy 3 @ 100
        accepted 1-2
        rested 1-2 with 3
      bob sell 1 @ 100
        accepted 1-3
        filled 1 @ 100: maker 1-2 keeps 2, taker 1-3 keeps 0
      alice sell 5 stop=90
        accepted 1-4
        waiting 1-4 with 5
      alice replace 1-4 | sell 5 stop=100
        rejected 1-5: wouldTrigger
        rejected 1-6: wouldTrigger
      alice replace 1-4 | sell 2 stop=100
        done 1-7
        cancelled 1-4 with 5: requested
        accepted 1-8
        triggered 1-8
        filled 2 @ 100: maker 1-2 keeps 0, taker 1-8 keeps 0
      """)
  }

  @Test func aListOutlivesACancelledAndAnIncompleteReplacement() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice oco | sell 5 @ 110 post-only | sell 5 stop=90
        done 1-4
        accepted 1-2
        accepted 1-3
        rested 1-2 with 5
        waiting 1-3 with 5
      alice cancel id=a
        (silent)
      alice replace 1-4 | sell 5 stop=95 id=a
        rejected 1-6: alreadyCancelled
        rejected 1-7: alreadyCancelled
      alice replace 1-4 cut=1 | sell 5 stop=95
        (silent)
      tick
        rejected 1-8: invalidList
      alice replace 1-4 | sell 5 stop=95
        done 1-10
        cancelled 1-2 with 5: requested
        cancelled 1-3 with 5: requested
        accepted 1-11
        waiting 1-11 with 5
      # The tombstone is still there.
      alice sell 1 @ 120 id=a
        accepted 1-12
        cancelled 1-12 with 1: tombstone
      """)
  }

  @Test func aVoidReplacementCancelsAPlainOrderButNoStop() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice buy 1 @ 90
        accepted 1-2
        rested 1-2 with 1
      alice sell 1 stop=80
        accepted 1-3
        waiting 1-3 with 1
      alice replace 1-2 void=2-1 | buy 1 @ 91 void=2-2
        rejected 1-5: sealed
        rejected 1-4: sealed
        cancelled 1-2 with 1: requested
      alice replace 1-3 void=2-3 | sell 1 stop=85 void=2-4
        rejected 1-7: sealed
        rejected 1-6: sealed
      # The old order is void too, and is resubmitted after its replacement.
      alice replace 2-5 void=2-6 | buy 1 @ 91 void=2-7
        rejected 1-9: sealed
        rejected 1-8: sealed
      alice buy 1 @ 90 void=2-5 taken=1s
        accepted 1-10
        cancelled 1-10 with 1: tombstone
      """)
  }
}
