import TestSupport
import Testing

/// Lists in which one order releases the others, by example.
@Suite(.takesTurns) struct BracketTranscripts {
  @Test func aCompleteFillReleases() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice otoco | buy 2 @ 100 | sell 2 @ 110 post-only | sell 2 trail=500
        done 1-5
        accepted 1-2
        accepted 1-3
        accepted 1-4
        held 1-3
        held 1-4
        rested 1-2 with 2
      bob sell 1 market
        accepted 1-6
        filled 1 @ 100: maker 1-2 keeps 1, taker 1-6 keeps 0
      book
        BTC-USD
          buy 1 @ 100: 1-2×1
          held: sell 1-3×2 @ 110
          held: sell 1-4×2
      # They enter after the order that released them is done.
      bob sell 2 @ 100
        accepted 1-7
        filled 1 @ 100: maker 1-2 keeps 0, taker 1-7 keeps 1
        rested 1-7 with 1
        released 1-3
        released 1-4
        rested 1-3 with 2
        waiting 1-4 with 2
        tracking 1-4
      # A working order may be filled as a taker, and the order that it releases may trade at once.
      dave oto | buy 1 @ 100 | buy 1 market
        done 1-10
        accepted 1-8
        accepted 1-9
        held 1-9
        filled 1 @ 100: maker 1-7 keeps 0, taker 1-8 keeps 0
        released 1-9
        cancelled 1-4 with 2: otherLeg
        filled 1 @ 110: maker 1-3 keeps 1, taker 1-9 keeps 0
      """)
  }

  @Test func heldOrdersEndWithTheirWorkingOrder() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice oto | buy 2 @ 100 ioc | sell 2 @ 110
        done 1-4
        accepted 1-2
        accepted 1-3
        held 1-3
        cancelled 1-2 with 2: immediateOrCancel
        cancelled 1-3 with 2: workingOrderEnded
      alice oto | buy 2 @ 100 | sell 2 @ 110
        done 1-7
        accepted 1-5
        accepted 1-6
        held 1-6
        rested 1-5 with 2
      alice cancel 1-6
        cancelled 1-5 with 2: requested
        cancelled 1-6 with 2: requested
      alice oto | buy 2 @ 100 | sell 2 @ 110
        done 1-11
        accepted 1-9
        accepted 1-10
        held 1-10
        rested 1-9 with 2
      alice terms frozen=yes
        done 1-12
        cancelled 1-9 with 2: frozen
        cancelled 1-10 with 2: frozen
      """)
  }

  @Test func aReleasedPairIsNotComparedWithTheLastTrade() {
    check(
      """
      define BTC-USD
        defined 1-1
      bob sell 2 @ 80
        accepted 1-2
        rested 1-2 with 2
      bob buy 1 @ 70
        accepted 1-3
        rested 1-3 with 1
      # The stop-loss is reached already, and enters at once.
      alice otoco | buy 1 @ 100 | sell 1 @ 110 post-only | sell 1 @ 85 stop=90
        done 1-7
        accepted 1-4
        accepted 1-5
        accepted 1-6
        held 1-5
        held 1-6
        filled 1 @ 80: maker 1-2 keeps 1, taker 1-4 keeps 0
        released 1-5
        released 1-6
        cancelled 1-5 with 1: otherLeg
        triggered 1-6
        rested 1-6 with 1
      # If the book refuses the target, the stop stands alone.
      alice otoco | buy 1 @ 80 | sell 1 @ 70 post-only | sell 1 stop=60
        done 1-11
        accepted 1-8
        accepted 1-9
        accepted 1-10
        held 1-9
        held 1-10
        filled 1 @ 80: maker 1-2 keeps 0, taker 1-8 keeps 0
        cancelled 1-9 with 1: releaseRefused
        released 1-10
        waiting 1-10 with 1
      """)
  }

  @Test func heldOrdersLockOnlyWhenTheyAreReleased() {
    check(
      """
      define BTC-USD funded maker=0.1
        defined 1-1
      alice deposit 1000 USD id=1
        done 1-2
      bob deposit 10 BTC id=2
        done 1-3
      alice oto | buy 10 @ 100 | sell 10 @ 110
        done 1-6
        accepted 1-4
        accepted 1-5
        held 1-5
        rested 1-4 with 10
      # The fee leaves too little to sell, so the exit shrinks.
      bob sell 10 market
        accepted 1-7
        filled 10 @ 100: maker 1-4 keeps 0, taker 1-7 keeps 0
        adjusted 1-5: 9 @ 110, reduced by 1
        released 1-5
        rested 1-5 with 9
      balances
        alice BTC 0 + 9
        bob USD 1000
        fees BTC 1
      """)
  }
}
