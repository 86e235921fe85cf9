import TestSupport
import Testing

/// The rules, by example: in protocol version 7, the balance must cover what a new market buy would fill.
@Suite(.takesTurns) struct MarketBuyTranscripts {
  @Test func theUpgradeEndsBuysThatRunOutOfFunds() {
    check(
      """
      version6 100 100
        done 1-1
      define BTC-USD funded taker=0.5
        defined 1-2
      alice deposit 20 BTC id=1
        done 1-3
      bob deposit 150 USD id=2
        done 1-4
      alice sell 2 @ 100
        accepted 1-5
        rested 1-5 with 2
      bob buy 2 market
        accepted 1-6
        filled 1 @ 100: maker 1-5 keeps 1, taker 1-6 keeps 1
        cancelled 1-6 with 1: insufficientFunds
      budget 100 100
        done 1-7
      bob deposit 269 USD id=3
        done 1-8
      alice sell 5 @ 110 show=1
        accepted 1-9
        rested 1-9 with 5
      # Bob has 319. Three lots cost 320, hidden ones included.
      bob buy 3 market
        rejected 1-10: insufficientFunds
      bob buy 3 market fok
        rejected 1-11: insufficientFunds
      # This one would fill nothing.
      bob buy 7 market fok
        accepted 1-12
        cancelled 1-12 with 7: fillOrKill
      # The fee needs no quote asset.
      bob deposit 1 USD id=4
        done 1-13
      bob buy 3 market
        accepted 1-14
        filled 1 @ 100: maker 1-5 keeps 0, taker 1-14 keeps 2
        filled 1 @ 110: maker 1-9 keeps 4, taker 1-14 keeps 1
        refreshed 1-9, shows 1
        filled 1 @ 110: maker 1-9 keeps 3, taker 1-14 keeps 0
        refreshed 1-9, shows 1
      """)
  }

  @Test func onlyTheFillsThatItWouldMakeCount() {
    check(
      """
      budget 2 2
        done 1-1
      define BTC-USD funded
        defined 1-2
      alice deposit 20 BTC id=1
        done 1-3
      bob deposit 250 USD id=2
        done 1-4
      alice sell 1 @ 100
        accepted 1-5
        rested 1-5 with 1
      # The asks run out.
      bob buy 9 market
        accepted 1-6
        filled 1 @ 100: maker 1-5 keeps 0, taker 1-6 keeps 8
        cancelled 1-6 with 8: market
      set fill-bid-up=1.05
        done 1-7
      alice sell 1 @ 100
        accepted 1-8
        rested 1-8 with 1
      alice sell 1 @ 110
        accepted 1-9
        rested 1-9 with 1
      # The band ends it.
      bob buy 9 market
        accepted 1-10
        filled 1 @ 100: maker 1-8 keeps 0, taker 1-10 keeps 8
        cancelled 1-10 with 8: priceBand
      set band=none
        done 1-11
      alice sell 9 @ 20 show=1
        accepted 1-12
        rested 1-12 with 9
      # Its two steps end it.
      bob buy 9 market
        accepted 1-13
        filled 1 @ 20: maker 1-12 keeps 8, taker 1-13 keeps 8
        refreshed 1-12, shows 1
        filled 1 @ 20: maker 1-12 keeps 7, taker 1-13 keeps 7
        refreshed 1-12, shows 1
        cancelled 1-13 with 7: tooManySteps
      """)
  }

  @Test func itsOwnAsksCountOnlyIfItWouldTradeWithThem() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 9 BTC id=1
        done 1-2
      bob deposit 9 BTC id=2
        done 1-3
      bob deposit 150 USD id=3
        done 1-4
      bob sell 2 @ 100
        accepted 1-5
        rested 1-5 with 2
      alice sell 2 @ 110
        accepted 1-6
        rested 1-6 with 2
      bob buy 2 market
        rejected 1-7: insufficientFunds
      bob buy 2 market stp=cancel-oldest
        rejected 1-8: insufficientFunds
      bob buy 4 market stp=decrement
        rejected 1-9: insufficientFunds
      bob buy 4 market stp=cancel-newest
        accepted 1-10
        cancelled 1-10 with 4: selfTrade
      bob buy 3 market stp=decrement
        accepted 1-11
        reduced 1-5 by 2, keeps 0
        reduced 1-11 by 2, keeps 1
        cancelled 1-5 with 0: selfTrade
        filled 1 @ 110: maker 1-6 keeps 1, taker 1-11 keeps 0
      """)
  }

  @Test func aReplacementKeepsItsOldOrderAndAStopBuysWhatItCan() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 9 BTC id=1
        done 1-2
      bob deposit 350 USD id=2
        done 1-3
      alice sell 9 @ 100
        accepted 1-4
        rested 1-4 with 9
      bob buy 3 @ 90
        accepted 1-5
        rested 1-5 with 3
      bob buy 5 stop=100
        accepted 1-6
        waiting 1-6 with 5
      bob replace 1-5 | buy 4 market
        rejected 1-7: insufficientFunds
        rejected 1-8: insufficientFunds
      # The old order's lock pays for the new one, whose trade triggers the stop.
      bob replace 1-5 | buy 2 market
        done 1-9
        cancelled 1-5 with 3: requested
        accepted 1-10
        filled 2 @ 100: maker 1-4 keeps 7, taker 1-10 keeps 0
        triggered 1-6
        filled 1 @ 100: maker 1-4 keeps 6, taker 1-6 keeps 4
        cancelled 1-6 with 4: insufficientFunds
      """)
  }
}
