import OrderBook
import Primitives
import TestSupport
import Testing

/// Fees and the minimum order value under protocol version 4, by example.
@Suite(.takesTurns) struct ExactFeeTranscripts {
  @Test func theSlicesOfAnIcebergDoNotChangeTheFee() {
    check(
      """
      define BTC-USD funded maker=0.001 taker=0.002
        defined 1-1
      alice deposit 2 BTC id=1
        done 1-2
      bob deposit 14 USD id=2
        done 1-3
      alice sell 2 @ 7 show=1
        accepted 1-4
        rested 1-4 with 2
      bob buy 2 @ 7
        accepted 1-5
        filled 1 @ 7: maker 1-4 keeps 1, taker 1-5 keeps 1
        refreshed 1-4, shows 1
        filled 1 @ 7: maker 1-4 keeps 0, taker 1-5 keeps 0
      balances
        alice USD 13.986
        bob BTC 1.996
        fees BTC 0.004
        fees USD 0.014
      """)
  }

  @Test func anOlderInstrumentRoundsUntilItIsChanged() {
    check(
      """
      define BTC-USD funded taker=0.002
        defined 1-1
      version4
        done 1-2
      alice deposit 2 BTC id=1
        done 1-3
      bob deposit 14 USD id=2
        done 1-4
      alice sell 2 @ 7
        accepted 1-5
        rested 1-5 with 2
      bob buy 1 @ 7
        accepted 1-6
        filled 1 @ 7: maker 1-5 keeps 1, taker 1-6 keeps 0
      set exact
        done 1-7
      # Later rates are exact, too.
      set maker=0 taker=0.25
        done 1-8
      bob buy 1 @ 7
        accepted 1-9
        filled 1 @ 7: maker 1-5 keeps 0, taker 1-9 keeps 0
      balances
        alice USD 14
        bob BTC 0.75
        fees BTC 1.25
      """)
  }

  @Test func aHugeFeeIsExactAndAFractionOfAUnitRoundsUp() {
    check(
      """
      define BTC-USD funded tick=0.000000000000000001 lot=999999999999999999 maker=0.000000001 taker=0.999999999
        defined 1-1
      alice deposit 98999999999999999901 BTC id=1
        done 1-2
      bob deposit 98.999999999999999901 USD id=2
        done 1-3
      alice sell 99 @ 1
        accepted 1-4
        rested 1-4 with 99
      bob buy 99 @ 1
        accepted 1-5
        filled 99 @ 1: maker 1-4 keeps 0, taker 1-5 keeps 0
      balances
        alice USD 98.999999900999999901
        bob BTC 98999999999.999999901
        fees BTC 98999999900999999901.000000099
        fees USD 0.000000099
      """)
  }

  @Test func noOrderIsReducedBelowTheMinimum() {
    check(
      """
      define BTC-USD funded min=300
        defined 1-1
      alice deposit 100 BTC id=1
        done 1-2
      alice deposit 9000 USD id=2
        done 1-3
      version4
        done 1-4
      alice sell 9 @ 100
        accepted 1-5
        rested 1-5 with 9
      alice amend 1-5 total=2
        rejected 1-6: belowMinimum (1-5)
      alice sell 9 stop=50
        accepted 1-7
        waiting 1-7 with 9
      alice amend 1-7 total=5 requeue
        rejected 1-8: belowMinimum (1-7)
      # Self-trade prevention ends the resting order, and then the incoming one.
      alice buy 7 @ 100 stp=decrement
        accepted 1-9
        reduced 1-5 by 7, keeps 2
        reduced 1-9 by 7, keeps 0
        cancelled 1-5 with 2: selfTrade
        cancelled 1-9 with 0: selfTrade
      alice sell 3 @ 100
        accepted 1-10
        rested 1-10 with 3
      alice buy 4 @ 100 stp=decrement
        accepted 1-11
        reduced 1-10 by 3, keeps 0
        reduced 1-11 by 3, keeps 1
        cancelled 1-10 with 0: selfTrade
        cancelled 1-11 with 1: selfTrade
      """)
  }

  /// A program may copy the terms of a listing into a command, and send that to a node of 0.3.0.
  @Test func aCommandNeverCarriesTheRoundingOfARate() throws {
    func bytes(_ rate: FeeRate) throws -> [UInt8] {
      let funding = try Funding(base: #require(Asset("B")), quote: #require(Asset("Q")), takerFee: rate)
      let instrument = try Instrument(symbol: #require(Symbol("B-Q")), tick: .one, lot: .one, funding: funding)
      var (writer, context) = (ByteWriter(), CommandContext())
      writer.write(command: .instrument(instrument), &context)
      writer.write(command: .change(InstrumentChange(instrument: .none, makerFee: rate, takerFee: rate)), &context)
      return writer.bytes
    }
    let rate = try FeeRate(decimal: "0.002")
    #expect(try bytes(rate.exact(true)) == bytes(rate))
    #expect(Set([rate, rate.exact(true)]).count == 1)
  }
}
