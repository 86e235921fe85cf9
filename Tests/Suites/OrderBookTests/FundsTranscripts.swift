import TestSupport
import Testing

/// The rules, by example: what orders lock, pay and receive in a funded instrument.
@Suite(.takesTurns) struct FundsTranscripts {
  @Test func anOrderLocksWhatItMayCost() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 1000 USD id=1
        done 1-2
      alice buy 6 @ 100 until=60s
        accepted 1-3
        rested 1-3 with 6
      alice buy 1 @ 401 id=7
        rejected 1-4: insufficientFunds
      alice withdraw 401 USD id=2
        rejected 1-5: insufficientFunds
      alice sell 1 @ 500
        rejected 1-6: insufficientFunds
      alice buy 1 @ 400
        accepted 1-7
        rested 1-7 with 1
      balances
        alice USD 0 + 1000
      alice cancel 1-7
        cancelled 1-7 with 1: requested
      # The refused order has taken its id.
      wait 60s
      alice buy 1 @ 401 id=7
        expired 1-3 with 6
        rejected 1-9: repeated (1-4)
      balances
        alice USD 1000
      """)
  }

  @Test func feesComeFromWhatIsReceived() {
    check(
      """
      define BTC-USD funded tick=0.01 lot=0.001 maker=0.001 taker=0.002
        defined 1-1
      alice deposit 2 BTC id=1
        done 1-2
      bob deposit 1000 USD id=2
        done 1-3
      alice sell 2000 @ 10001
        accepted 1-4
        rested 1-4 with 2000
      # Bob pays the maker's price. His fee is 2.002 lots, and hers 0.10011001 USD.
      bob buy 1001 @ 20000
        accepted 1-5
        filled 1001 @ 10001: maker 1-4 keeps 999, taker 1-5 keeps 0
      balances
        alice BTC 0 + 0.999
        alice USD 100.00989999
        bob BTC 0.998998
        bob USD 899.88999
        fees BTC 0.002002
        fees USD 0.10011001
      # The rates at the fill count, not those when the order came.
      set maker=0 taker=1
        done 1-6
      bob buy 999 @ 10001
        accepted 1-7
        filled 999 @ 10001: maker 1-4 keeps 0, taker 1-7 keeps 0
      balances
        alice USD 199.91988999
        bob BTC 0.998998
        bob USD 799.98
        fees BTC 1.001002
        fees USD 0.10011001
      """)
  }

  @Test func theMinimum() {
    check(
      """
      define BTC-USD funded min=200
        defined 1-1
      alice deposit 10 BTC id=1
        done 1-2
      alice sell 1 @ 199
        rejected 1-3: belowMinimum
      alice sell 1 stop=199
        rejected 1-4: belowMinimum
      # Without a price to judge by, a market order passes.
      alice sell 1 market
        accepted 1-5
        cancelled 1-5 with 1: market
      alice sell 2 @ 100
        accepted 1-6
        rested 1-6 with 2
      # It comes before the check of funds.
      bob buy 1 market
        rejected 1-7: belowMinimum
      alice amend 1-6 price=99
        rejected 1-8: belowMinimum (1-6)
      alice amend 1-6 total=1
        rejected 1-9: belowMinimum (1-6)
      """)
  }

  @Test func anAmendLocksAgain() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 1000 USD id=1
        done 1-2
      alice buy 8 @ 100
        accepted 1-3
        rested 1-3 with 8
      alice amend 1-3 price=126
        rejected 1-4: insufficientFunds (1-3)
      alice amend 1-3 price=125
        amended 1-3 by 1-5: 8 @ 125, reduced by 0
        rested 1-3 with 8
      alice amend 1-3 total=2
        amended 1-3 by 1-6: 2 @ 125, reduced by 6
      balances
        alice USD 750 + 250
      """)
  }

  @Test func beforeVersion7AMarketBuySpendsWhatIsFree() {
    check(
      """
      version2
      define BTC-USD funded
        defined 1-1
      alice deposit 10 BTC id=1
        done 1-2
      bob deposit 499 USD id=2
        done 1-3
      alice sell 2 @ 100
        accepted 1-4
        rested 1-4 with 2
      alice sell 8 @ 110
        accepted 1-5
        rested 1-5 with 8
      bob buy 11 market fok
        accepted 1-6
        cancelled 1-6 with 11: fillOrKill
      bob buy 5 market fok
        accepted 1-7
        cancelled 1-7 with 5: insufficientFunds
      bob buy 5 market
        accepted 1-8
        filled 2 @ 100: maker 1-4 keeps 0, taker 1-8 keeps 3
        filled 2 @ 110: maker 1-5 keeps 6, taker 1-8 keeps 1
        cancelled 1-8 with 1: insufficientFunds
      bob buy 5 market
        rejected 1-9: insufficientFunds
      """)
  }

  @Test func beforeVersion7AMarketBuyDoesNotSpendItsOwnProceedsLotByLot() {
    check(
      """
      version2
      define BTC-USD funded
        defined 1-1
      alice deposit 1000 BTC id=1
        done 1-2
      alice deposit 100 USD id=2
        done 1-3
      alice sell 1000 @ 100
        accepted 1-4
        rested 1-4 with 1000
      alice buy 1000 market
        accepted 1-5
        filled 1 @ 100: maker 1-4 keeps 999, taker 1-5 keeps 999
        cancelled 1-5 with 999: insufficientFunds
      """)
  }

  @Test func aTriggeredStopKeepsItsMoney() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 10 BTC id=1
        done 1-2
      bob deposit 500 USD id=2
        done 1-3
      alice sell 10 @ 100
        accepted 1-4
        rested 1-4 with 10
      # A stop-market buy locks nothing: it is judged when it triggers.
      bob buy 9 stop=100
        accepted 1-5
        waiting 1-5 with 9
      bob buy 2 @ 100 stop=100
        accepted 1-6
        waiting 1-6 with 2
      bob buy 1 @ 100
        accepted 1-7
        filled 1 @ 100: maker 1-4 keeps 9, taker 1-7 keeps 0
        triggered 1-5
        filled 2 @ 100: maker 1-4 keeps 7, taker 1-5 keeps 7
        cancelled 1-5 with 7: insufficientFunds
        triggered 1-6
        filled 2 @ 100: maker 1-4 keeps 5, taker 1-6 keeps 0
      balances
        alice BTC 0 + 5
        alice USD 500
        bob BTC 5
      """)
  }

  @Test func aQuoteValueBecomesAQuantity() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 10 BTC id=1
        done 1-2
      bob deposit 1000 USD id=2
        done 1-3
      bob buy 0 market value=500
        sized 1-4 to 0
        accepted 1-4
        cancelled 1-4 with 0: market
      alice sell 2 @ 100 show=1
        accepted 1-5
        rested 1-5 with 2
      alice sell 2 @ 110
        accepted 1-6
        rested 1-6 with 2
      bob buy 0 market value=99
        rejected 1-7: belowMinimum
      bob buy 0 market value=1001
        rejected 1-8: insufficientFunds
      # Hidden lots count.
      bob buy 0 market value=419
        sized 1-9 to 3
        accepted 1-9
        filled 1 @ 100: maker 1-5 keeps 1, taker 1-9 keeps 2
        refreshed 1-5, shows 1
        filled 1 @ 100: maker 1-5 keeps 0, taker 1-9 keeps 1
        filled 1 @ 110: maker 1-6 keeps 1, taker 1-9 keeps 0
      # If the book runs out, the rest counts at the last price and stays unfilled.
      bob buy 0 market value=400
        sized 1-10 to 3
        accepted 1-10
        filled 1 @ 110: maker 1-6 keeps 0, taker 1-10 keeps 2
        cancelled 1-10 with 2: market
      bob buy 1 market value=400
        rejected 1-11: invalidCombination
      bob buy 0 @ 100 value=400
        rejected 1-12: invalidCombination
      bob buy 0 market value=-1
        rejected 1-13: invalidQuantity
      bob buy 0 market value=4611686018427387905
        rejected 1-14: invalidQuantity
      """)
  }

  @Test func nothingOverflows() {
    check(
      """
      define BTC-USD funded maker=1 taker=0.999999999
        defined 1-1
      alice deposit 100000000000000000000 USD id=1
        done 1-2
      bob deposit 100000000000000000000 BTC id=2
        done 1-3
      # This cost needs 150 bits.
      alice buy 268435456 @ 4611686018427387904
        rejected 1-4: insufficientFunds
      alice buy 1000000000000000000 @ 100
        accepted 1-5
        rested 1-5 with 1000000000000000000
      alice amend 1-5 price=4294967296
        rejected 1-6: insufficientFunds (1-5)
      bob sell 4611686018427387904 market
        accepted 1-7
        filled 1000000000000000000 @ 100: maker 1-5 keeps 0, taker 1-7 keeps 3611686018427387904
        cancelled 1-7 with 3611686018427387904: market
      balances
        bob BTC 99000000000000000000
        bob USD 100000000000
        fees BTC 1000000000000000000
        fees USD 99999999900000000000
      # Here the cost is exactly 2^128 × 5^38, which 128 bits would read as 0.
      define A-USD funded tick=100 lot=1000000000000000000
        defined 1-8
      alice buy 268435456 @ 4611686018427387904 of=1-8
        rejected 1-9: insufficientFunds
      """)
  }
}
