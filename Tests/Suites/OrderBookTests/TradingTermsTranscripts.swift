import TestSupport
import Testing

/// An instrument's bands, steps and the status post-only, by example.
@Suite(.takesTurns) struct TradingTermsTranscripts {
  @Test func aMarketSellStopsAtTheBand() {
    check(
      """
      define BTC-USD tick=0.01 lot=0.01
        defined 1-1
      set band=0.05
        done 1-2
      # Before the first trade there is no band.
      alice buy 2 @ 6000000
        accepted 1-3
        rested 1-3 with 2
      mallory buy 199 @ 1
        accepted 1-4
        rested 1-4 with 199
      bob sell 1 market
        accepted 1-5
        filled 1 @ 6000000: maker 1-3 keeps 1, taker 1-5 keeps 0
      # Of 2 BTC, 0.01 trade at 60,000. The other 1.99 would trade at 0.01.
      bob sell 200 market
        accepted 1-6
        filled 1 @ 6000000: maker 1-3 keeps 0, taker 1-6 keeps 199
        cancelled 1-6 with 199: priceBand
      set band=none
        done 1-7
      bob sell 199 market
        accepted 1-8
        filled 199 @ 1: maker 1-4 keeps 0, taker 1-8 keeps 0
      """)
  }

  @Test func limitBoundsAreInclusiveAndRoundInwards() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice sell 1 @ 1000
        accepted 1-2
        rested 1-2 with 1
      bob buy 1 @ 1000
        accepted 1-3
        filled 1 @ 1000: maker 1-2 keeps 0, taker 1-3 keeps 0
      # Bids from 950 to 1,050; asks from 899.5 to 1,100.5.
      set limit-bid-down=0.95 limit-bid-up=1.05 limit-ask-down=0.8995 limit-ask-up=1.1005
        done 1-4
      bob sell 1 @ 899
        rejected 1-5: outsidePriceBand
      bob sell 1 @ 900 ioc
        accepted 1-6
        cancelled 1-6 with 1: immediateOrCancel
      bob sell 1 @ 1100
        accepted 1-7
        rested 1-7 with 1
      bob sell 1 @ 1101
        rejected 1-8: outsidePriceBand
      alice buy 1 @ 949
        rejected 1-9: outsidePriceBand
      alice buy 5 @ 950
        accepted 1-10
        rested 1-10 with 5
      alice buy 1 @ 1051
        rejected 1-11: outsidePriceBand
      # The band binds the limit of a stop, but not its stop price.
      alice buy 1 @ 1051 stop=1010
        rejected 1-12: outsidePriceBand
      alice buy 1 @ 1050 stop=2000
        accepted 1-13
        waiting 1-13 with 1
      # An order outside a new band stays and can shrink, but cannot enter again.
      set band=0.01
        done 1-14
      alice amend 1-10 open=4
        amended 1-10 by 1-15: 4 @ 950, reduced by 1
      alice amend 1-10 open=5
        rejected 1-16: outsidePriceBand (1-10)
      alice amend 1-10 price=990
        amended 1-10 by 1-17: 4 @ 990, reduced by 0
        rested 1-10 with 4
      """)
  }

  @Test func noOrderRestsWhereItWouldBlockTheOtherSide() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice sell 1 @ 100
        accepted 1-2
        rested 1-2 with 1
      bob buy 1 @ 100
        accepted 1-3
        filled 1 @ 100: maker 1-2 keeps 0, taker 1-3 keeps 0
      set band=0.05
        done 1-4
      mallory buy 1 @ 105
        accepted 1-5
        rested 1-5 with 1
      # After this trade, buys may fill from 99.75 on.
      mallory sell 2 @ 95
        accepted 1-6
        filled 1 @ 105: maker 1-5 keeps 0, taker 1-6 keeps 1
        cancelled 1-6 with 1: priceBand
      set limit-ask-down=0.1 limit-bid-up=10
        done 1-7
      mallory buy 1 @ 111
        accepted 1-8
        cancelled 1-8 with 1: priceBand
      alice sell 2 @ 100
        accepted 1-9
        rested 1-9 with 2
      bob buy 1 market
        accepted 1-10
        filled 1 @ 100: maker 1-9 keeps 1, taker 1-10 keeps 0
      alice amend 1-9 price=94 open=1
        amended 1-9 by 1-11: 1 @ 94, reduced by 0
        cancelled 1-9 with 1: priceBand
      """)
  }

  @Test func eachTakerKeepsTheBandOfItsStart() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice sell 1 @ 100
        accepted 1-2
        rested 1-2 with 1
      bob buy 1 @ 100
        accepted 1-3
        filled 1 @ 100: maker 1-2 keeps 0, taker 1-3 keeps 0
      set fill-bid-up=1.1
        done 1-4
      alice sell 2 @ 110 show=1
        accepted 1-5
        rested 1-5 with 2
      alice sell 1 @ 111
        accepted 1-6
        rested 1-6 with 1
      alice sell 1 @ 122
        accepted 1-7
        rested 1-7 with 1
      carol buy 5 stop=110
        accepted 1-8
        waiting 1-8 with 5
      bob buy 3 @ 130 fok
        accepted 1-9
        cancelled 1-9 with 3: priceBand
      bob buy 5 @ 130 fok
        accepted 1-10
        cancelled 1-10 with 5: fillOrKill
      # Bob's band ends at 110, and his rest does not cross the book. The stop's band ends at 121.
      bob buy 3 @ 130
        accepted 1-11
        filled 1 @ 110: maker 1-5 keeps 1, taker 1-11 keeps 2
        refreshed 1-5, shows 1
        filled 1 @ 110: maker 1-5 keeps 0, taker 1-11 keeps 1
        cancelled 1-11 with 1: priceBand
        triggered 1-8
        filled 1 @ 111: maker 1-6 keeps 0, taker 1-8 keeps 4
        adjusted 1-8: 4 @ 121, reduced by 0
        rested 1-8 with 4
      # Now it ends at 122.1.
      bob buy 1 @ 130 fok
        accepted 1-12
        filled 1 @ 122: maker 1-7 keeps 0, taker 1-12 keeps 0
      """)
  }

  @Test func theFillBandEndsEveryKindOfTaker() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice sell 1 @ 100
        accepted 1-2
        rested 1-2 with 1
      bob buy 1 @ 100
        accepted 1-3
        filled 1 @ 100: maker 1-2 keeps 0, taker 1-3 keeps 0
      set fill-ask-down=0.9
        done 1-4
      alice buy 1 @ 90
        accepted 1-5
        rested 1-5 with 1
      alice buy 9 @ 50
        accepted 1-6
        rested 1-6 with 9
      # 190 is the value of one lot at 90 and two at 50.
      bob sell 0 market value=190
        sized 1-7 to 3
        accepted 1-7
        filled 1 @ 90: maker 1-5 keeps 0, taker 1-7 keeps 2
        cancelled 1-7 with 2: priceBand
      bob sell 2 @ 60
        accepted 1-8
        rested 1-8 with 2
      bob amend 1-8 price=50
        amended 1-8 by 1-9: 2 @ 50, reduced by 0
        cancelled 1-8 with 2: priceBand
      # Self-trade prevention does not reach an order beyond the band.
      alice sell 1 market stp=cancel-oldest
        accepted 1-10
        cancelled 1-10 with 1: priceBand
      """)
  }

  @Test func aBandAroundTheGreatestPriceDoesNotOverflow() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice sell 1 @ 4611686018427387904
        accepted 1-2
        rested 1-2 with 1
      bob buy 1 @ 4611686018427387904
        accepted 1-3
        filled 1 @ 4611686018427387904: maker 1-2 keeps 0, taker 1-3 keeps 0
      set limit-bid-up=1000 limit-bid-down=0.5
        done 1-4
      bob buy 1 @ 4611686018427387904
        accepted 1-5
        rested 1-5 with 1
      bob buy 1 @ 2305843009213693952
        accepted 1-6
        rested 1-6 with 1
      bob buy 1 @ 2305843009213693951
        rejected 1-7: outsidePriceBand
      """)
  }

  @Test func stepsBindOnlyWhatACommandNames() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice sell 7 @ 101
        accepted 1-2
        rested 1-2 with 7
      set price-step=5 quantity-step=2
        done 1-3
      bob buy 2 @ 101
        rejected 1-4: offPriceStep
      bob buy 2 stop=101
        rejected 1-5: offPriceStep
      bob buy 3 market
        rejected 1-6: offQuantityStep
      bob buy 4 @ 100 show=1
        rejected 1-7: offQuantityStep
      alice amend 1-2 price=102
        rejected 1-8: offPriceStep (1-2)
      alice amend 1-2 open=5
        rejected 1-9: offQuantityStep (1-2)
      alice amend 1-2 open=6
        amended 1-2 by 1-10: 6 @ 101, reduced by 1
      bob buy 0 market value=303
        sized 1-11 to 3
        accepted 1-11
        filled 3 @ 101: maker 1-2 keeps 3, taker 1-11 keeps 0
      alice buy 4 @ 105 stp=decrement
        accepted 1-12
        reduced 1-2 by 3, keeps 0
        reduced 1-12 by 3, keeps 1
        cancelled 1-2 with 0: selfTrade
        rested 1-12 with 1
      alice amend 1-12 price=100
        amended 1-12 by 1-13: 1 @ 100, reduced by 0
        rested 1-12 with 1
      """)
  }

  @Test func aPostOnlyBookFillsUpWithoutTrading() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice sell 1 @ 100
        accepted 1-2
        rested 1-2 with 1
      bob buy 1 @ 100
        accepted 1-3
        filled 1 @ 100: maker 1-2 keeps 0, taker 1-3 keeps 0
      set post-only
        done 1-4
      alice sell 5 @ 101 show=2
        accepted 1-5
        rested 1-5 with 5
      bob buy 1 @ 100
        accepted 1-6
        rested 1-6 with 1
      bob buy 1 @ 101
        rejected 1-7: wouldTrade
      bob buy 9 @ 101 fok
        rejected 1-8: wouldTrade
      bob buy 0 market value=500
        rejected 1-9: wouldTrade
      bob amend 1-6 price=101
        rejected 1-10: wouldTrade (1-6)
      alice buy 1 @ 101 stp=cancel-oldest
        rejected 1-11: wouldTrade
      # A stop may wait, unless the last trade has reached it.
      bob buy 1 stop=100
        rejected 1-12: wouldTrade
      bob buy 1 @ 110 stop=105
        accepted 1-13
        waiting 1-13 with 1
      bob amend 1-13 price=120
        amended 1-13 by 1-14: 1 @ 120, reduced by 0
        waiting 1-13 with 1
      set trading
        done 1-15
      bob amend 1-6 price=101
        amended 1-6 by 1-16: 1 @ 101, reduced by 0
        filled 1 @ 101: maker 1-5 keeps 4, taker 1-6 keeps 0
      """)
  }

  @Test func badTermsChangeNothing() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      define ETH-USD funded maker=-0.001
        rejected 1-2: invalidInstrument
      set delisted price-step=0
        rejected 1-3: invalidTerms
      set price-step=5 quantity-step=4611686018427387905
        rejected 1-4: invalidTerms
      set post-only band=1
        rejected 1-5: invalidTerms
      set taker=0.5 fill-bid-up=0.999999
        rejected 1-6: invalidTerms
      set min=1000 limit-ask-down=1.000001
        rejected 1-7: invalidTerms
      set quantity-step=2 maker=-0.001
        rejected 1-8: invalidTerms
      alice terms frozen=yes cap=0 maker=0.5 taker=-0.001
        rejected 1-9: invalidTerms
      alice deposit 1 BTC id=1
        done 1-10
      bob deposit 7 USD id=2
        done 1-11
      alice sell 1 @ 7
        accepted 1-12
        rested 1-12 with 1
      bob buy 1 @ 7
        accepted 1-13
        filled 1 @ 7: maker 1-12 keeps 0, taker 1-13 keeps 0
      balances
        alice USD 7
        bob BTC 1
      """)
  }
}
