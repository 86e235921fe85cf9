import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// The verdict on whether nodes agree, and its wording.
@Suite(.takesTurns) struct AgreementTests {
  /// A node under load: no other has its entries or its book.
  private func busy(_ number: UInt64, newest: UInt64?, history: UInt8 = 0) -> NodeReading {
    var reading = ClusterReportTests.node("n\(number)", newest, history: history).reading!
    (reading.status.vector, reading.status.tentative, reading.status.bookHash) = ([number], 1, "book \(number)")
    return reading
  }

  private func idle(_ number: UInt64, newest: UInt64?, book: String = "same") -> NodeReading {
    var reading = ClusterReportTests.node("n\(number)", newest).reading!
    reading.status.bookHash = book
    return reading
  }

  @Test func busyNodesAreComparedAtACheckpoint() {
    let two = [busy(1, newest: 21), busy(2, newest: 20)]
    #expect(Agreement(two).sentence() == "all agree at checkpoint 20")
    #expect(Agreement(two, unreached: 1).sentence() == "2 of 3 agree at checkpoint 20; 1 not reached")
    #expect(Agreement(two).sentence(isAllWell: false) == "2 of 2 agree at checkpoint 20")
    let wrong = Agreement(two + [busy(3, newest: 21, history: 1)])
    #expect(!wrong.holds && wrong.sentence() == "DISAGREEMENT: n3 differs at checkpoint 20; see `rialto diff`")
  }

  @Test func withoutAComparisonThereIsNoAgreement() {
    let fresh = Agreement([busy(1, newest: nil), busy(2, newest: nil)])
    #expect(!fresh.holds && !fresh.hasFault && fresh.compared == 0 && fresh.sentence().hasPrefix("not compared"))
    #expect(!Agreement([busy(1, newest: 30), busy(2, newest: 9)]).holds)
    #expect(!Agreement([]).holds)
    let alone = Agreement([busy(1, newest: 20)])
    #expect(alone.holds && alone.compared == 0 && alone.sentence() == "one node, nothing to compare")
    let silent = NodeReading(status: busy(3, newest: nil).status)
    let some = Agreement([busy(1, newest: 20), busy(2, newest: 20), silent])
    #expect(some.sentence() == "2 of 3 agree at checkpoint 20; n3 was not compared")
  }

  @Test func idleNodesMustHaveTheSameBookNow() {
    #expect(Agreement([idle(1, newest: nil), idle(2, newest: nil)]).sentence() == "all agree on the present book")
    let wrong = Agreement([idle(1, newest: 20), idle(2, newest: 20, book: "other"), idle(3, newest: 20)])
    #expect(wrong.sentence() == "DISAGREEMENT: n2 differs on the present book; see `rialto diff`")
  }

  @Test func aWrongNodeDoesNotMakeItsTwinDiffer() {
    var wrong = ClusterReportTests.node("n2", 20, history: 1).reading!
    wrong.status.bookHash = "other"
    let agreement = Agreement([busy(1, newest: 20), wrong, idle(3, newest: 20)])
    #expect(agreement.sentence() == "DISAGREEMENT: n2 differs at checkpoint 20; see `rialto diff`")
  }

  @Test(arguments: [0, 1] as [UInt8]) func aNodeThatIsFarBehindIsComparedWhereItEnds(_ history: UInt8) async {
    var readings = [busy(3, newest: 9, history: history)]
    for number: UInt64 in [1, 2] {
      let ahead = await busy(number, newest: 30).reachingBack(to: readings) { [ClusterReportTests.checkpoint($0)] }
      readings.append(ahead)
    }
    let expected = ["2 of 3 agree at checkpoint 30; n3 is behind", "DISAGREEMENT: n3 differs at checkpoint 9"]
    #expect(Agreement(readings).sentence().hasPrefix(expected[Int(history)]))
    #expect(Agreement(readings).compared == 3)
  }
}
