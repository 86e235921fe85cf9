import TestSupport
import Testing

/// The release of held orders under protocol version 5, by example.
@Suite(.takesTurns) struct ReleaseTranscripts {
  @Test func exitsShrinkToWhatTheFeeLeavesWhateverTheTermsAreNow() {
    check(
      """
      define BTC-USD funded maker=0.05
        defined 1-1
      alice deposit 1000 USD id=1
        done 1-2
      bob deposit 10 BTC id=2
        done 1-3
      alice otoco | buy 10 @ 100 | sell 10 @ 111 post-only | sell 10 stop=91
        done 1-7
        accepted 1-4
        accepted 1-5
        accepted 1-6
        held 1-5
        held 1-6
        rested 1-4 with 10
      set band=0.05 min=1000 price-step=5 quantity-step=10
        done 1-8
      bob sell 10 @ 100
        accepted 1-9
        filled 10 @ 100: maker 1-4 keeps 0, taker 1-9 keeps 0
        adjusted 1-5: 9 @ 111, reduced by 1
        adjusted 1-6: 9 @ 0, reduced by 1
        released 1-5
        released 1-6
        rested 1-5 with 9
        waiting 1-6 with 9
      balances
        alice BTC 0.5 + 9
        bob USD 1000
        fees BTC 0.5
      """)
  }

  @Test func buyingExitsShrinkToTheDearerLegAndEndOnlyAtZero() {
    check(
      """
      define BTC-USD funded
        defined 1-1
      alice deposit 11 BTC id=1
        done 1-2
      bob deposit 1100 USD id=2
        done 1-3
      bob buy 11 @ 100
        accepted 1-4
        rested 1-4 with 11
      alice otoco | sell 10 @ 100 | buy 10 @ 90 post-only | buy 10 @ 125 stop=120
        done 1-8
        accepted 1-5
        accepted 1-6
        accepted 1-7
        held 1-6
        held 1-7
        filled 10 @ 100: maker 1-4 keeps 1, taker 1-5 keeps 0
        adjusted 1-6: 8 @ 90, reduced by 2
        adjusted 1-7: 8 @ 125, reduced by 2
        released 1-6
        released 1-7
        rested 1-6 with 8
        waiting 1-7 with 8
      alice oto | sell 1 @ 100 | buy 1 @ 125 stop=120
        done 1-11
        accepted 1-9
        accepted 1-10
        held 1-10
        filled 1 @ 100: maker 1-4 keeps 0, taker 1-9 keeps 0
        cancelled 1-10 with 1: releaseUnfunded
      balances
        alice USD 100 + 1000
        bob BTC 11
      """)
  }

  @Test func exitsKeepTheirShareOfAReducedEntry() {
    check(
      """
      define BTC-USD
        defined 1-1
      alice oto | buy 10 @ 100 | sell 5 stop=90
        done 1-4
        accepted 1-2
        accepted 1-3
        held 1-3
        rested 1-2 with 10
      alice oto | buy 10 @ 100 | sell 10 stop=90
        done 1-7
        accepted 1-5
        accepted 1-6
        held 1-6
        rested 1-5 with 10
      alice oto | buy 10 @ 100 | buy 10 stop=120
        done 1-10
        accepted 1-8
        accepted 1-9
        held 1-9
        rested 1-8 with 10
      # Rounding does not add up over several reductions.
      alice amend 1-2 total=9
        amended 1-2 by 1-11: 9 @ 100, reduced by 1
      alice sell 1 @ 100 stp=decrement
        accepted 1-12
        reduced 1-2 by 1, keeps 8
        reduced 1-12 by 1, keeps 0
        cancelled 1-12 with 0: selfTrade
      # An exit that its owner has reduced does not shrink again.
      alice amend 1-6 total=5
        amended 1-6 by 1-13: 5 @ 0, reduced by 5
      alice amend 1-5 total=5
        amended 1-5 by 1-14: 5 @ 100, reduced by 5
      # An order on the entry's side is no exit.
      alice amend 1-8 total=5
        amended 1-8 by 1-15: 5 @ 100, reduced by 5
      bob sell 18 @ 100
        accepted 1-16
        filled 8 @ 100: maker 1-2 keeps 0, taker 1-16 keeps 10
        filled 5 @ 100: maker 1-5 keeps 0, taker 1-16 keeps 5
        filled 5 @ 100: maker 1-8 keeps 0, taker 1-16 keeps 0
        adjusted 1-3: 4 @ 0, reduced by 1
        released 1-3
        waiting 1-3 with 4
        released 1-6
        waiting 1-6 with 5
        released 1-9
        waiting 1-9 with 10
      """)
  }

  @Test func aStopStandsWithoutItsTarget() {
    check(
      """
      define BTC-USD
        defined 1-1
      bob sell 1 @ 80
        accepted 1-2
        rested 1-2 with 1
      bob buy 1 @ 70
        accepted 1-3
        rested 1-3 with 1
      alice otoco | buy 1 @ 80 | sell 1 @ 70 post-only | sell 1 stop=60
        done 1-7
        accepted 1-4
        accepted 1-5
        accepted 1-6
        held 1-5
        held 1-6
        filled 1 @ 80: maker 1-2 keeps 0, taker 1-4 keeps 0
        cancelled 1-5 with 1: releaseRefused
        released 1-6
        waiting 1-6 with 1
      book
        BTC-USD
          buy 1 @ 70: 1-3×1
          waiting for 60: sell 1-6×1
      """)
  }
}
