import TestSupport
import Testing

/// Triggered stops that a price band holds back under protocol versions 5 and 6, by example.
@Suite(.takesTurns) struct BandEdgeTranscripts {
  @Test func aStopRestsAtTheEdgeThatHeldWhenItEntered() {
    check(
      """
      define BTC-USD
        defined 1-1
      bob buy 1 @ 100
        accepted 1-2
        rested 1-2 with 1
      bob buy 1 @ 96
        accepted 1-3
        rested 1-3 with 1
      bob buy 9 @ 80
        accepted 1-4
        rested 1-4 with 9
      alice sell 3 stop=100
        accepted 1-5
        waiting 1-5 with 3
      carol sell 1 stop=100 ioc
        accepted 1-6
        waiting 1-6 with 1
      # No bid is within this limit, and an ask there would block the buyers.
      dave sell 1 @ 85 stop=100
        accepted 1-7
        waiting 1-7 with 1
      set band=0.05
        done 1-8
      bob sell 1 @ 100
        accepted 1-9
        filled 1 @ 100: maker 1-2 keeps 0, taker 1-9 keeps 0
        triggered 1-5
        filled 1 @ 96: maker 1-3 keeps 0, taker 1-5 keeps 2
        adjusted 1-5: 2 @ 95, reduced by 0
        rested 1-5 with 2
        triggered 1-6
        cancelled 1-6 with 1: priceBand
        triggered 1-7
        adjusted 1-7: 1 @ 92, reduced by 0
        rested 1-7 with 1
      book
        BTC-USD
          sell 2 @ 95: 1-5×2
          sell 1 @ 92: 1-7×1
          buy 9 @ 80: 1-4×9
      """)
  }

  @Test func aBuyLocksItsCostAtTheEdge() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 400 USD id=1
        done 1-2
      bob deposit 10 BTC id=2
        done 1-3
      bob sell 1 @ 100
        accepted 1-4
        rested 1-4 with 1
      bob sell 9 @ 120
        accepted 1-5
        rested 1-5 with 9
      set band=0.05
        done 1-6
      alice buy 5 stop=100
        accepted 1-7
        waiting 1-7 with 5
      alice buy 1 stop=100
        accepted 1-8
        waiting 1-8 with 1
      alice buy 1 @ 100
        accepted 1-9
        filled 1 @ 100: maker 1-4 keeps 0, taker 1-9 keeps 0
        triggered 1-7
        adjusted 1-7: 2 @ 105, reduced by 3
        rested 1-7 with 2
        triggered 1-8
        cancelled 1-8 with 1: insufficientFunds
      balances
        alice BTC 1
        alice USD 90 + 210
        bob BTC 0 + 9
        bob USD 100
      """)
  }

  @Test func aStopThatWouldBlockTakersWaitsForTheNextTrade() {
    check(
      """
      # One entry wakes a tenth of its steps.
      version5 10 10
        done 1-1
      define BTC-USD
        defined 1-2
      bob buy 1 @ 100
        accepted 1-3
        rested 1-3 with 1
      bob buy 9 @ 88
        accepted 1-4
        rested 1-4 with 9
      set fill-ask-down=0.9 fill-bid-down=0.95
        done 1-5
      alice sell 2 stop=100
        accepted 1-6
        waiting 1-6 with 2
      carol sell 2 stop=100
        accepted 1-7
        waiting 1-7 with 2
      bob sell 1 @ 100
        accepted 1-8
        filled 1 @ 100: maker 1-3 keeps 0, taker 1-8 keeps 0
        triggered 1-6
        triggered 1-7
      bob sell 1 @ 96
        accepted 1-9
        rested 1-9 with 1
      bob buy 1 @ 96
        accepted 1-10
        filled 1 @ 96: maker 1-9 keeps 0, taker 1-10 keeps 0
        filled 2 @ 88: maker 1-4 keeps 7, taker 1-6 keeps 0
      book
        BTC-USD
          buy 7 @ 88: 1-4×7
          queued: sell 1-7×2
      """)
  }

  // MARK: Protocol version 6

  @Test func aStopRestsWhereBuyersCanTakeIt() {
    check(
      """
      define BTC-USD
        defined 1-1
      bob buy 20 @ 8000
        accepted 1-2
        rested 1-2 with 20
      bob buy 1 @ 9600
        accepted 1-3
        rested 1-3 with 1
      carol sell 1 @ 9600
        accepted 1-4
        filled 1 @ 9600: maker 1-3 keeps 0, taker 1-4 keeps 0
      set band=0.05
        done 1-5
      bob buy 1 @ 9610
        accepted 1-6
        rested 1-6 with 1
      # Its own fill raises the buyers' band above its edge of 9120.
      alice sell 10 stop=9700
        accepted 1-7
        triggered 1-7
        filled 1 @ 9610: maker 1-6 keeps 0, taker 1-7 keeps 9
        adjusted 1-7: 9 @ 9130, reduced by 0
        rested 1-7 with 9
      bob buy 9 @ 9600
        accepted 1-8
        filled 9 @ 9130: maker 1-7 keeps 0, taker 1-8 keeps 0
      """)
  }

  @Test func aBlockedStopWakesWhenItsBlockerEndsOrTheBandChanges() {
    check(
      """
      define BTC-USD
        defined 1-1
      bob buy 2 @ 100
        accepted 1-2
        rested 1-2 with 2
      bob sell 1 @ 100
        accepted 1-3
        filled 1 @ 100: maker 1-2 keeps 1, taker 1-3 keeps 0
      carol buy 1 @ 110
        accepted 1-4
        rested 1-4 with 1
      set band=0.05
        done 1-5
      alice sell 1 stop=100
        accepted 1-6
        triggered 1-6
      tick
        (silent)
      carol cancel 1-4
        cancelled 1-4 with 1: requested
        filled 1 @ 100: maker 1-2 keeps 0, taker 1-6 keeps 0
      set band=none
        done 1-9
      carol buy 1 @ 110
        accepted 1-10
        rested 1-10 with 1
      set band=0.05
        done 1-11
      alice sell 1 stop=100
        accepted 1-12
        triggered 1-12
      set band=none
        done 1-13
        filled 1 @ 110: maker 1-10 keeps 0, taker 1-12 keeps 0
      """)
  }

  @Test func theUpgradeWakesAStopThatNoOrderBlocks() {
    check(
      """
      version5 10 10
        done 1-1
      define BTC-USD
        defined 1-2
      bob buy 1 @ 100
        accepted 1-3
        rested 1-3 with 1
      bob buy 9 @ 88
        accepted 1-4
        rested 1-4 with 9
      set fill-ask-down=0.9 fill-bid-down=0.95
        done 1-5
      alice sell 2 stop=100
        accepted 1-6
        waiting 1-6 with 2
      bob sell 1 @ 100
        accepted 1-7
        filled 1 @ 100: maker 1-3 keeps 0, taker 1-7 keeps 0
        triggered 1-6
      version6 100 100
        done 1-8
        adjusted 1-6: 2 @ 95, reduced by 0
        rested 1-6 with 2
      """)
  }
}
