import TestSupport
import Testing

/// The rules, by example: transfers, the life of an instrument, and cancel-after.
@Suite(.takesTurns) struct LedgerTranscripts {
  @Test func transfersMoveFreeMoney() {
    check(
      """
      alice deposit 100 USD id=1
        done 1-1
      alice pay 30.5 USD to=bob id=1
        done 1-2
      bob withdraw 30.500000000000000001 USD id=2
        rejected 1-3: insufficientFunds
      bob withdraw 0.5 USD id=3
        done 1-4
      bob withdraw 1 EUR id=4
        rejected 1-5: insufficientFunds
      balances
        alice USD 69.5
        bob USD 30
      """)
  }

  @Test func anIDCountsOnceForEver() {
    check(
      """
      alice deposit 100 USD id=d1
        done 1-1
      wait 86400s
      alice deposit 100 USD id=d1
        rejected 1-2: repeated (1-1)
      # Deposits and withdrawals of all accounts share their ids.
      bob withdraw 1 USD id=d1
        rejected 1-3: duplicateID (1-1)
      # A refusal stands too, even when the money has come.
      bob pay 5 USD to=alice id=p1
        rejected 1-4: insufficientFunds
      # Each account has its own ids for payments.
      alice pay 50 USD to=bob id=p1
        done 1-5
      bob pay 5 USD to=alice id=p1
        rejected 1-6: repeated (1-4)
      balances
        alice USD 50
        bob USD 50
      """)
  }

  @Test func amountsAtAndBeyondTheLimit() {
    check(
      """
      alice deposit 1 USD
        rejected 1-1: invalidTransfer
      alice pay 1 USD to=alice id=1
        rejected 1-2: invalidTransfer
      alice deposit 0 USD id=1
        rejected 1-3: invalidAmount
      alice deposit 100000000000000000000.000000000000000001 USD id=2
        rejected 1-4: invalidAmount
      alice deposit 340282366920938463463.374607431768211455 USD id=3
        rejected 1-5: invalidAmount
      alice deposit 100000000000000000000 USD id=4
        done 1-6
      # The limit holds for all accounts together.
      bob deposit 0.000000000000000001 USD id=5
        rejected 1-7: invalidAmount
      alice withdraw 0.000000000000000001 USD id=6
        done 1-8
      bob deposit 0.000000000000000001 USD id=7
        done 1-9
      balances
        alice USD 99999999999999999999.999999999999999999
        bob USD 0.000000000000000001
      """)
  }

  @Test func instrumentsWhoseAccountsCannotBeKept() {
    check(
      """
      define USD-USD funded
        rejected 1-1: invalidInstrument
      # One tick times one lot must be a whole number of 10^-18, and at most 10^20.
      define A-B funded tick=0.0000000001 lot=0.000000001
        rejected 1-2: invalidInstrument
      define A-B funded tick=101 lot=1000000000000000000
        rejected 1-3: invalidInstrument
      define A-B funded min=100000000000000000001
        rejected 1-4: invalidInstrument
      define A-B funded tick=0.0000000005 lot=0.000000002
        defined 1-5
      set of=1-5 min=100000000000000000001
        rejected 1-6: invalidAmount
      define C-D tick=0.0000000001 lot=0.000000001
        defined 1-7
      set of=1-7 maker=0
        rejected 1-8: notFunded
      set of=1-1 trading
        rejected 1-9: unknownInstrument
      """)
  }

  @Test func cancelOnly() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice buy 5 @ 100
        accepted 1-2
        rested 1-2 with 5
      set cancel-only
        done 1-3
      bob sell 1 @ 100
        rejected 1-4: notTrading
      alice amend 1-2 price=101
        rejected 1-5: notTrading (1-2)
      alice amend 1-2 total=3
        amended 1-2 by 1-6: 3 @ 100, reduced by 2
      set trading
        done 1-7
      bob sell 1 @ 100
        accepted 1-8
        filled 1 @ 100: maker 1-2 keeps 2, taker 1-8 keeps 0
      """)
  }

  @Test func delistingFreesMoneyAndSymbol() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 1000 USD id=1
        done 1-2
      alice buy 2 @ 120 stop=110
        accepted 1-3
        waiting 1-3 with 2
      alice buy 5 @ 100
        accepted 1-4
        rested 1-4 with 5
      set delisted
        done 1-5
        cancelled 1-3 with 2: delisted
        cancelled 1-4 with 5: delisted
      balances
        alice USD 1000
      set trading
        rejected 1-6: notTrading
      define BTC-USD funded tick=0.5
        defined 1-7
      alice buy 5 @ 100
        rejected 1-8: notTrading
      alice buy 5 @ 100 of=1-7
        accepted 1-9
        rested 1-9 with 5
      balances
        alice USD 750 + 250
      """)
  }

  @Test func cancelAfter() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice buy 5 @ 100
        accepted 1-2
        rested 1-2 with 5
      alice cancel-after 86401s
        rejected 1-3: invalidExpiry
      alice cancel-after 30s
        done 1-4
      wait 29s
      alice cancel-after 30s
        done 1-5
      wait 29998ms
      tick
        (silent)
      # At the deadline, before the entry that shows the time.
      bob sell 1 @ 100
        cancelled 1-2 with 5: cancelAfter
        accepted 1-7
        rested 1-7 with 1
      # It fires once, and 0 turns it off.
      alice buy 5 @ 99
        accepted 1-8
        rested 1-8 with 5
      bob cancel-after 1s
        done 1-9
      bob cancel-after 0s
        done 1-10
      wait 60s
      tick
        (silent)
      """)
  }

  @Test func noVoidOrderComesAgainAfterADeadline() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice cancel-after 1s
        done 1-2
      wait 1s
      nothing
      wait 10s
      # A node that was cut off took it after the deadline.
      alice buy 5 @ 100 void=2-1 taken=3s
        accepted 1-4
        cancelled 1-4 with 5: cancelAll
      bob buy 5 @ 100 void=2-2 taken=3s
        accepted 1-5
        rested 1-5 with 5
      """)
  }
}
