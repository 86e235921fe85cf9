import TestSupport
import Testing

/// Take-profits and trailing stops, by example.
@Suite(.takesTurns) struct TrailingTranscripts {
  @Test func takeProfits() {
    check(
      """
      define BTC-USD
        defined 1-1
      # A take-profit waits for the opposite move of a stop: a seller for a higher price, a buyer for a lower one.
      alice sell 1 stop=105 take-profit
        accepted 1-2
        waiting 1-2 with 1
      alice buy 1 @ 96 stop=95 take-profit
        accepted 1-3
        waiting 1-3 with 1
      # Stops and take-profits that one trade reaches enter by their time.
      dave buy 1 stop=104
        accepted 1-4
        waiting 1-4 with 1
      bob buy 1 @ 100
        accepted 1-5
        rested 1-5 with 1
      bob sell 2 @ 105
        accepted 1-6
        rested 1-6 with 2
      carol buy 1 market
        accepted 1-7
        filled 1 @ 105: maker 1-6 keeps 1, taker 1-7 keeps 0
        triggered 1-2
        filled 1 @ 100: maker 1-5 keeps 0, taker 1-2 keeps 0
        triggered 1-4
        filled 1 @ 105: maker 1-6 keeps 0, taker 1-4 keeps 0
      # One whose price is reached already enters at once.
      alice sell 1 @ 110 stop=105 take-profit
        accepted 1-8
        triggered 1-8
        rested 1-8 with 1
      alice sell 1 @ 110 take-profit
        rejected 1-9: invalidCombination
      book
        BTC-USD
          sell 1 @ 110: 1-8×1
          waiting for 95: buy 1-3×1 @ 96
      """)
  }

  @Test func eachStopHasItsOwnExtreme() {
    check(
      """
      define BTC-USD
        defined 1-1
      # Without a stop price it tracks at once. Before the first trade it has no extreme.
      alice sell 1 trail=100
        accepted 1-2
        waiting 1-2 with 1
        tracking 1-2
      bob buy 1 @ 1001
        accepted 1-3
        rested 1-3 with 1
      bob buy 1 @ 991
        accepted 1-4
        rested 1-4 with 1
      bob buy 9 @ 990
        accepted 1-5
        rested 1-5 with 9
      # Every fill counts. 1 % below 1001 is 990.99, which is not rounded: 991 does not trigger.
      carol sell 2 market
        accepted 1-6
        filled 1 @ 1001: maker 1-3 keeps 0, taker 1-6 keeps 1
        filled 1 @ 991: maker 1-4 keeps 0, taker 1-6 keeps 0
      # A later one begins at the last trade.
      dave sell 1 trail=100
        accepted 1-7
        waiting 1-7 with 1
        tracking 1-7
      book
        BTC-USD
          buy 9 @ 990: 1-5×9
          tracking from 1001: sell 1-2×1
          tracking from 991: sell 1-7×1
      carol sell 1 market
        accepted 1-8
        filled 1 @ 990: maker 1-5 keeps 8, taker 1-8 keeps 0
        triggered 1-2
        filled 1 @ 990: maker 1-5 keeps 7, taker 1-2 keeps 0
      """)
  }

  @Test func aStopPriceBeginsTracking() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice buy 3 @ 1020 stop=1000 take-profit trail=100
        accepted 1-2
        waiting 1-2 with 3
      bob sell 1 @ 995
        accepted 1-3
        rested 1-3 with 1
      # The trade that would have triggered the plain order is the first extreme.
      carol buy 1 market
        accepted 1-4
        filled 1 @ 995: maker 1-3 keeps 0, taker 1-4 keeps 0
        tracking 1-2
      # An amend may only reduce it, so it keeps its extreme.
      alice amend 1-2 price=1021
        rejected 1-5: onlyReducible (1-2)
      alice amend 1-2 open=2
        amended 1-2 by 1-6: 2 @ 1020, reduced by 1
      book
        BTC-USD
          tracking from 995: buy 1-2×2 @ 1020
      bob sell 1 @ 1005
        accepted 1-7
        rested 1-7 with 1
      carol buy 1 market
        accepted 1-8
        filled 1 @ 1005: maker 1-7 keeps 0, taker 1-8 keeps 0
        triggered 1-2
        rested 1-2 with 2
      # Once it rests it is a limit order like any other.
      alice amend 1-2 price=1019
        amended 1-2 by 1-9: 2 @ 1019, reduced by 0
        rested 1-2 with 2
      alice sell 1 trail=9
        rejected 1-10: invalidTrail
      alice sell 1 trail=2001
        rejected 1-11: invalidTrail
      """)
  }
}
