import TestSupport
import Testing

/// An account's freeze, cap, own fees and rebates, by example.
@Suite(.takesTurns) struct AccountTermsTranscripts {
  @Test func aFreezeEndsOrdersAndHoldsMoney() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 1000 USD id=1
        done 1-2
      bob deposit 10 USD id=2
        done 1-3
      alice buy 1 @ 120 stop=110
        accepted 1-4
        waiting 1-4 with 1
      alice buy 5 @ 100 show=1
        accepted 1-5
        rested 1-5 with 5
      alice terms frozen=yes
        done 1-6
        cancelled 1-4 with 1: frozen
        cancelled 1-5 with 5: frozen
      alice buy 1 @ 100 id=7
        rejected 1-7: frozen
      alice withdraw 1 USD id=3
        rejected 1-8: frozen
      alice pay 1 USD to=bob id=4
        rejected 1-9: frozen
      alice deposit 5 USD id=5
        done 1-10
      bob pay 10 USD to=alice id=6
        done 1-11
      alice terms frozen=no
        done 1-12
      # Late copies of the refused commands have no effect.
      alice buy 1 @ 100 id=7
        rejected 1-13: repeated (1-7)
      alice pay 1 USD to=bob id=4
        rejected 1-14: repeated (1-9)
      alice buy 1 @ 100
        accepted 1-15
        rested 1-15 with 1
      balances
        alice USD 915 + 100
      """)
  }

  @Test func noVoidOrderSurvivesAFreeze() {
    check(
      """
      define BTC-USD
        defined 1-1
      # Without a freeze before it, this ends nothing.
      alice terms frozen=no
        done 1-2
      alice buy 1 @ 100 void=2-1 taken=3s
        accepted 1-3
        rested 1-3 with 1
      alice terms frozen=yes
        done 1-4
        cancelled 1-3 with 1: frozen
      alice buy 2 @ 100 void=2-2 taken=3s
        accepted 1-5
        cancelled 1-5 with 2: frozen
      alice terms frozen=no
        done 1-6
      # These were first taken before the freeze, during it, at its end, and after it.
      alice buy 3 @ 100 void=2-3 taken=3s
        accepted 1-7
        cancelled 1-7 with 3: cancelAll
      alice buy 4 @ 100 void=2-4 taken=3ms
        accepted 1-8
        cancelled 1-8 with 4: cancelAll
      alice buy 5 @ 100 void=2-5 taken=3ms
        accepted 1-9
        cancelled 1-9 with 5: cancelAll
      alice buy 6 @ 100 void=2-6 taken=3ms
        accepted 1-10
        rested 1-10 with 6
      """)
  }

  @Test func aCapCountsRestingAndWaitingOrdersOfAllInstruments() {
    check(
      """
      define BTC-USD
        defined 1-1
      define ETH-USD
        defined 1-2
      alice buy 2 @ 90 show=1
        accepted 1-3
        rested 1-3 with 2
      alice buy 1 stop=200 of=1-2
        accepted 1-4
        waiting 1-4 with 1
      bob sell 9 @ 100
        accepted 1-5
        rested 1-5 with 9
      alice terms cap=2
        done 1-6
      alice buy 1 @ 100
        rejected 1-7: tooManyOrders
      alice buy 1 @ 80 until=60s
        rejected 1-8: tooManyOrders
      alice buy 1 @ 200 stop=200 ioc
        rejected 1-9: tooManyOrders
      alice buy 1 @ 80 void=2-1 taken=1s
        rejected 1-10: tooManyOrders
      # Orders that cannot stay open need no room, and neither do amends.
      alice buy 1 @ 100 fok
        accepted 1-11
        filled 1 @ 100: maker 1-5 keeps 8, taker 1-11 keeps 0
      alice buy 0 market value=100
        sized 1-12 to 1
        accepted 1-12
        filled 1 @ 100: maker 1-5 keeps 7, taker 1-12 keeps 0
      alice terms cap=1
        done 1-13
      alice amend 1-3 price=91
        amended 1-3 by 1-14: 2 @ 91, reduced by 0
        rested 1-3 with 2
      alice cancel 1-4
        cancelled 1-4 with 1: requested
      bob sell 1 @ 91
        accepted 1-16
        filled 1 @ 91: maker 1-3 keeps 1, taker 1-16 keeps 0
        refreshed 1-3, shows 1
      alice buy 1 @ 80
        rejected 1-17: tooManyOrders
      alice sell 1 @ 91 ioc stp=cancel-both
        accepted 1-18
        cancelled 1-3 with 1: selfTrade
        cancelled 1-18 with 1: selfTrade
      alice buy 1 @ 80
        accepted 1-19
        rested 1-19 with 1
      alice terms cap=none
        done 1-20
      alice buy 1 @ 80
        accepted 1-21
        rested 1-21 with 1
      """)
  }

  @Test func aRebateComesFromTheTakersFee() {
    check(
      """
      define BTC-USD funded maker=0.001 taker=0.002
        defined 1-1
      alice deposit 10 BTC id=1
        done 1-2
      bob deposit 1000 USD id=2
        done 1-3
      alice sell 10 @ 100
        accepted 1-4
        rested 1-4 with 10
      alice terms maker=-0.0005
        done 1-5
      # Bob pays 0.02 BTC, and Alice gets 0.005 of it.
      bob buy 10 @ 100
        accepted 1-6
        filled 10 @ 100: maker 1-4 keeps 0, taker 1-6 keeps 0
      balances
        alice BTC 0.005
        alice USD 1000
        bob BTC 9.98
        fees BTC 0.015
      alice buy 3 @ 100
        accepted 1-7
        rested 1-7 with 3
      # Bob pays only 0.01 USD, so Alice gets that instead of 0.05.
      bob terms taker=0.0001
        done 1-8
      bob sell 1 @ 100
        accepted 1-9
        filled 1 @ 100: maker 1-7 keeps 2, taker 1-9 keeps 0
      # Without a taker's fee there is no rebate, and still no maker's fee.
      bob terms taker=0
        done 1-10
      bob sell 1 @ 100
        accepted 1-11
        filled 1 @ 100: maker 1-7 keeps 1, taker 1-11 keeps 0
      # The instrument's rate holds again: 0.001 BTC.
      alice terms maker=none
        done 1-12
      bob sell 1 @ 100
        accepted 1-13
        filled 1 @ 100: maker 1-7 keeps 0, taker 1-13 keeps 0
      balances
        alice BTC 3.004
        alice USD 700.01
        bob BTC 6.98
        bob USD 299.99
        fees BTC 0.016
      """)
  }

  @Test func aSelfTradeEarnsNothing() {
    check(
      """
      alice terms maker=-1
        done 1-1
      define BTC-USD funded taker=0.002
        defined 1-2
      alice deposit 10 BTC id=1
        done 1-3
      alice deposit 1000 USD id=2
        done 1-4
      alice sell 10 @ 100
        accepted 1-5
        rested 1-5 with 10
      alice buy 10 @ 100
        accepted 1-6
        filled 10 @ 100: maker 1-5 keeps 0, taker 1-6 keeps 0
      balances
        alice BTC 10
        alice USD 1000
      """)
  }

  @Test func account0TradesLikeAnyOther() {
    check(
      """
      alice terms maker=-0.01
        done 1-1
      fees terms maker=-0.05
        done 1-2
      define BTC-USD funded taker=0.1
        defined 1-3
      alice deposit 10 BTC id=1
        done 1-4
      fees deposit 1000 USD id=2
        done 1-5
      alice sell 10 @ 100
        accepted 1-6
        rested 1-6 with 10
      # It pays its fee to itself, and 0.1 BTC to Alice.
      fees buy 10 @ 100
        accepted 1-7
        filled 10 @ 100: maker 1-6 keeps 0, taker 1-7 keeps 0
      fees sell 5 @ 100
        accepted 1-8
        rested 1-8 with 5
      # It keeps all of Alice's fee, 0.5 BTC.
      alice buy 5 @ 100
        accepted 1-9
        filled 5 @ 100: maker 1-8 keeps 0, taker 1-9 keeps 0
      balances
        alice BTC 4.6
        alice USD 500
        fees BTC 5.4
        fees USD 500
      """)
  }

  @Test func anOlderInstrumentRoundsAnOwnFeeButNoRebate() {
    check(
      """
      version2
      define BTC-USD funded
        defined 1-1
      alice terms maker=-0.001
        done 1-2
      bob terms taker=0.002
        done 1-3
      alice deposit 10 BTC id=1
        done 1-4
      bob deposit 70 USD id=2
        done 1-5
      alice sell 10 @ 7
        accepted 1-6
        rested 1-6 with 10
      bob buy 10 @ 7
        accepted 1-7
        filled 10 @ 7: maker 1-6 keeps 0, taker 1-7 keeps 0
      balances
        alice BTC 0.01
        alice USD 70
        bob BTC 9
        fees BTC 0.99
      """)
  }

  @Test func aHugeRebateIsExactAndAFractionOfAUnitRoundsDown() {
    check(
      """
      alice terms maker=-0.999999998
        done 1-1
      define BTC-USD funded tick=0.000000000000000001 lot=1000000000000000000 taker=0.999999999
        defined 1-2
      alice deposit 100000000000000000000 BTC id=1
        done 1-3
      bob deposit 100 USD id=2
        done 1-4
      alice sell 100 @ 1
        accepted 1-5
        rested 1-5 with 100
      bob buy 100 @ 1
        accepted 1-6
        filled 100 @ 1: maker 1-5 keeps 0, taker 1-6 keeps 0
      define ETH-USD funded tick=0.000000000000000001 taker=0.5
        defined 1-7
      bob deposit 1 ETH id=3
        done 1-8
      alice buy 1 @ 3 of=1-7
        accepted 1-9
        rested 1-9 with 1
      # Half of 3 units is a fee of 2 and a rebate of 1.
      bob sell 1 @ 3 of=1-7
        accepted 1-10
        filled 1 @ 3: maker 1-9 keeps 0, taker 1-10 keeps 0
      balances
        alice BTC 99999999800000000000
        alice ETH 1
        alice USD 99.999999999999999998
        bob BTC 100000000000
        bob USD 0.000000000000000001
        fees BTC 100000000000
        fees USD 0.000000000000000001
      """)
  }
}
