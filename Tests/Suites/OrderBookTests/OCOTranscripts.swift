import TestSupport
import Testing

/// Lists in which one order cancels the other, by example.
@Suite(.takesTurns) struct OCOTranscripts {
  @Test func aFillOrATriggerEndsTheOtherLeg() {
    check(
      """
      define BTC-USD
        defined 1-1
      # The orders are entries 1-2 and 1-3. They do nothing until the list's own entry places both.
      alice oco | sell 5 @ 110 post-only | sell 5 stop=90
        done 1-4
        accepted 1-2
        accepted 1-3
        rested 1-2 with 5
        waiting 1-3 with 5
      # The first fill ends the other leg, even a partial one.
      bob buy 1 @ 110
        accepted 1-5
        cancelled 1-3 with 5: otherLeg
        filled 1 @ 110: maker 1-2 keeps 4, taker 1-5 keeps 0
      # The last trade must lie strictly between the legs.
      alice oco | sell 5 @ 110 post-only | sell 5 stop=90
        rejected 1-6: legPrices
        rejected 1-7: legPrices
        rejected 1-8: legPrices
      alice oco | sell 5 stop=90 | sell 5 stop=120 take-profit
        done 1-11
        accepted 1-9
        accepted 1-10
        waiting 1-9 with 5
        waiting 1-10 with 5
      bob buy 6 @ 90
        accepted 1-12
        rested 1-12 with 6
      carol sell 1 market
        accepted 1-13
        filled 1 @ 90: maker 1-12 keeps 5, taker 1-13 keeps 0
        cancelled 1-10 with 5: otherLeg
        triggered 1-9
        filled 5 @ 90: maker 1-12 keeps 0, taker 1-9 keeps 0
      """)
  }

  @Test func oneOrderReachesBothLegs() {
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
      dave oco | sell 2 stop=110 take-profit | sell 2 stop=90
        done 1-7
        accepted 1-5
        accepted 1-6
        waiting 1-5 with 2
        waiting 1-6 with 2
      bob sell 1 @ 89
        accepted 1-8
        rested 1-8 with 1
      # The trade at 89 triggers both stop-losses. A fill wins over a trigger, and of two triggers the first wins.
      carol buy 2 market
        accepted 1-9
        filled 1 @ 89: maker 1-8 keeps 0, taker 1-9 keeps 1
        cancelled 1-3 with 5: otherLeg
        filled 1 @ 110: maker 1-2 keeps 4, taker 1-9 keeps 0
        cancelled 1-5 with 2: otherLeg
        triggered 1-6
        cancelled 1-6 with 2: market
      """)
  }

  @Test func bothLegsChangeTogether() {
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
      alice amend 1-3 open=4
        amended 1-3 by 1-5: 4 @ 0, reduced by 1
        amended 1-2 by 1-5: 4 @ 110, reduced by 1
      alice amend 1-2 open=5
        rejected 1-6: onlyReducible (1-2)
      alice buy 1 @ 110 stp=decrement
        accepted 1-7
        reduced 1-2 by 1, keeps 3
        reduced 1-7 by 1, keeps 0
        reduced 1-3 by 1, keeps 3
        cancelled 1-7 with 0: selfTrade
      alice buy 1 @ 110 ioc stp=cancel-oldest
        accepted 1-8
        cancelled 1-2 with 3: selfTrade
        cancelled 1-3 with 3: otherLeg
        cancelled 1-8 with 1: immediateOrCancel
      # A cancel of either order, or of the list, takes both.
      alice oco | sell 5 @ 110 post-only | sell 5 stop=90
        done 1-11
        accepted 1-9
        accepted 1-10
        rested 1-9 with 5
        waiting 1-10 with 5
      bob cancel 1-11
        rejected 1-12: notOwner (1-11)
      alice cancel 1-10
        cancelled 1-9 with 5: requested
        cancelled 1-10 with 5: requested
      alice cancel 1-11
        rejected 1-14: notOpen (1-11)
      """)
  }

  @Test func twoLegsNeedOneLock() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 600 USD id=1
        done 1-2
      bob deposit 1 BTC id=2
        done 1-3
      alice oco | buy 5 @ 90 post-only | buy 5 @ 121 stop=110
        rejected 1-4: insufficientFunds
        rejected 1-5: insufficientFunds
        rejected 1-6: insufficientFunds
      # The list locks the larger of its legs' needs, and later the survivor's.
      alice oco | buy 5 @ 90 post-only | buy 5 @ 120 stop=110
        done 1-9
        accepted 1-7
        accepted 1-8
        rested 1-7 with 5
        waiting 1-8 with 5
      balances
        alice USD 0 + 600
        bob BTC 1
      bob sell 1 market
        accepted 1-10
        cancelled 1-8 with 5: otherLeg
        filled 1 @ 90: maker 1-7 keeps 4, taker 1-10 keeps 0
      balances
        alice BTC 1
        alice USD 150 + 360
        bob USD 90
      """)
  }

  @Test func aMalformedListIsRefusedWhole() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice oco | sell 5 @ 110 | sell 5 stop=90
        rejected 1-2: invalidList
        rejected 1-3: invalidList
        rejected 1-4: invalidList
      alice oco | sell 5 @ 110 post-only | sell 4 stop=90
        rejected 1-5: invalidList
        rejected 1-6: invalidList
        rejected 1-7: invalidList
      alice oco | sell 5 @ 90 post-only | sell 5 stop=110
        rejected 1-8: legPrices
        rejected 1-9: legPrices
        rejected 1-10: legPrices
      alice oco | sell 5 @ 110 post-only | sell 5 trail=5
        rejected 1-11: invalidTrail
        rejected 1-12: invalidTrail
        rejected 1-13: invalidTrail
      # Orders whose list does not follow are rejected by their origin's next entry.
      alice oco cut=2 | sell 5 @ 110 post-only | sell 5 stop=90
        (silent)
      tick
        rejected 1-14: invalidList
        rejected 1-15: invalidList
      """)
  }

  @Test func aListTakesEffectOnce() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice oco id=7 | sell 5 @ 110 post-only id=8 | sell 5 stop=90
        done 1-4
        accepted 1-2
        accepted 1-3
        rested 1-2 with 5
        waiting 1-3 with 5
      # The list keeps its id while it is open. The ids of its orders are no part of its content.
      wait 700s
      alice oco id=7 | sell 5 @ 110 post-only id=9 | sell 5 stop=90
        rejected 1-5: repeated (1-2)
        rejected 1-6: repeated (1-3)
        rejected 1-7: repeated (1-4)
      alice oco id=7 | sell 5 @ 111 post-only | sell 5 stop=90
        rejected 1-8: duplicateID
        rejected 1-9: duplicateID
        rejected 1-10: duplicateID
      alice buy 1 @ 100 id=7
        rejected 1-11: duplicateID (1-4)
      alice cancel id=7
        cancelled 1-2 with 5: requested
        cancelled 1-3 with 5: requested
      # A void list is never placed, and leaves its id free.
      alice oco id=20 void=2-3 | sell 5 @ 110 post-only | sell 5 stop=90
        rejected 1-13: sealed
        rejected 1-14: sealed
        rejected 1-15: sealed
      # A cancel that comes first takes the whole list.
      alice cancel id=21
        (silent)
      alice oco id=20 | sell 5 @ 110 post-only | sell 5 stop=90 id=21
        done 1-19
        accepted 1-17
        accepted 1-18
        cancelled 1-17 with 5: tombstone
        cancelled 1-18 with 5: tombstone
      """)
  }
}
