import Primitives
import TestSupport
import Testing

@testable import FIX

/// Gaps, duplicates and resends.
@Suite(.takesTurns) struct SequenceTests {
  private static let resent = "43=Y|122=20261229-12:00:00.000"
  private var client = Initiator.loggedOn()

  @Test("2a, 2b: a gap is requested once, and later messages wait for it") mutating func gap() {
    #expect(client.order(2) == ["35=8|34=2|11=o2"])
    #expect(client.order(5) + client.order(6) == ["35=2|34=3|7=3|16=0"])
    #expect(client.order(3, isDuplicate: true) == ["35=8|34=4|11=o3"])
    #expect(client.order(4, isDuplicate: true) == ["35=8|34=5|11=o4", "35=8|34=6|11=o5", "35=8|34=7|11=o6"])
    #expect(client.order(5, isDuplicate: true) + client.order(6, isDuplicate: true) == [])
  }

  @Test mutating func aGapThatStaysOpenEndsTheSession() {
    for number in 3...5 { _ = client.send("0", number) + client.wait(milliseconds: 24_000) }
    #expect(client.hasEnded && client.text.hasPrefix("Message 2 was not resent"))
  }

  @Test mutating func onlySoMuchWaitsBehindAGap() {
    let padding = "112=" + String(repeating: "x", count: 16_000)
    #expect((3...18).flatMap { client.send("0", $0, padding) } == ["35=2|34=2|7=2|16=0"])
    #expect(client.send("0", 19, padding) == ["35=5|34=3"])
  }

  @Test("2c: a low number ends the session") mutating func low() {
    #expect(client.send("0", 2) + client.order(2) == ["35=5|34=2"])
    #expect(client.hasEnded && client.text == "MsgSeqNum too low, expecting 3 but received 2")
  }

  @Test("2e: a possible duplicate is served once") mutating func duplicate() {
    #expect(client.order(2, isDuplicate: true) + client.order(2, isDuplicate: true) == ["35=8|34=2|11=o2"])
  }

  @Test("2f, 2g: a possible duplicate needs an earlier OrigSendingTime") mutating func firstSent() {
    #expect(client.send("0", 1, "43=Y") == ["35=3|34=2|45=1|371=122|372=0|373=1"])
    #expect(client.order(2) == ["35=8|34=3|11=o2"])
    #expect(client.send("0", 2, "43=Y|122=20261229-12:00:10") == ["35=3|34=4|45=2|371=122|372=0|373=10", "35=5|34=5"])
  }

  @Test("19a, 19b: a possible resend goes to the book, which knows the ClOrdID") mutating func possibleResend() {
    #expect(client.send("D", 2, "97=Y|11=a|\(Initiator.terms)") == ["35=8|34=2|11=a"])
  }

  @Test("10: a gap fill counts only in its turn") mutating func gapFill() {
    #expect(client.send("4", 2, "123=Y|36=20") + client.order(20) == ["35=8|34=2|11=o20"])
    #expect(client.send("4", 2, "43=Y|123=Y|36=50") + client.order(21) == ["35=8|34=3|11=o21"])
    #expect(client.send("4", 23, "123=Y|36=30") + client.order(30) == ["35=2|34=4|7=22|16=0"])
    #expect(client.send("0", 22) == ["35=8|34=5|11=o30"])
    #expect(client.send("4", 31, "123=Y|36=31") == ["35=3|34=6|45=31|371=36|372=4|373=5"])
    #expect(client.send("4", 2, "123=Y|36=50") == ["35=5|34=7"])
  }

  @Test("11a, 11b, 11c: a reset has no turn, and never lowers the number") mutating func reset() {
    #expect(client.send("4", 0, "36=25") + client.order(25) == ["35=8|34=2|11=o25"])
    #expect(client.send("4", 0, "123=N|36=26") + client.order(26) == ["35=8|34=3|11=o26"])
    #expect(client.send("4", 0, "36=1") == ["35=3|34=4|45=0|371=36|372=4|373=5"])
    #expect(client.order(27) == ["35=8|34=5|11=o27"])
  }

  @Test("8: reports are resent, and the rest is gap-filled") mutating func resend() {
    _ = client.order(2) + client.order(3) + client.send("1", 4, "112=x")
    client.session.send(FIXBody(.marketDataIncrement), client.now)
    _ = client.read()
    let reports = ["35=8|34=2|\(Self.resent)|11=o2", "35=8|34=3|\(Self.resent)|11=o3"]
    let fills = ["35=4|34=1|\(Self.resent)|123=Y|36=2", "35=4|34=4|\(Self.resent)|123=Y|36=6"]
    #expect(client.send("2", 5, "7=1|16=0") == [fills[0]] + reports + [fills[1]])
    #expect(client.send("2", 5, "7=4|16=999999") == [fills[1]])
    #expect(client.wait(milliseconds: 1_000) + client.send("2", 6, "7=2|16=3") == reports)
    #expect(client.send("2", 7, "7=6|16=0") == ["35=3|34=6|45=7|371=7|372=2|373=5"])
  }

  @Test mutating func aForgottenReportIsNeverGapFilled() {
    let report = FIXBody(.executionReport) { $0.add(.text, String(repeating: "x", count: FIXLimits.keptBytesMax / 2)) }
    for _ in 2...3 { client.session.send(report, client.now) }
    _ = client.session.takeOutput()
    #expect(client.send("2", 2, "7=3|16=0") == ["35=8|34=3|\(Self.resent)"])
    #expect(client.send("2", 3, "7=2|16=0") == ["35=5|34=4"] && client.hasEnded)
  }

  @Test mutating func onlyTenResendRequestsAreServedInAMinute() {
    for number in 2...11 { _ = client.send("2", number, "7=1|16=1") }
    _ = client.wait(milliseconds: 60_000)
    for number in 12...21 { #expect(client.send("2", number, "7=1|16=1").map { $0.prefix(4) } == ["35=4"]) }
    #expect(client.send("2", 22, "7=1|16=1").map { $0.prefix(4) } == ["35=5"] && client.hasEnded)
  }

  @Test("20: a ResendRequest is served at once and once, during a gap") mutating func simultaneous() {
    #expect(client.order(2) + client.send("0", 4) == ["35=8|34=2|11=o2", "35=2|34=3|7=3|16=0"])
    #expect(client.send("2", 5, "7=2|16=2") == ["35=8|34=2|\(Self.resent)|11=o2"])
    #expect(client.send("0", 3, Initiator.duplicate) + client.order(6) == ["35=8|34=4|11=o6"])
  }

  @Test("RejectResentMessage: a rejected message closes its gap") mutating func rejectedResend() {
    #expect(client.order(3) == ["35=2|34=2|7=2|16=0"])
    let answers = client.send("D", 2, "\(Initiator.duplicate)|11=a|\(Initiator.terms)|126=20261230")
    #expect(answers == ["35=3|34=3|45=2|371=126|372=D|373=6", "35=8|34=4|11=o3"])
  }

  @Test(arguments: 1...20 as ClosedRange<UInt64>)
  func everyOrderIsServedOnceAndInOrderOverALinkThatDamagesSome(seed: UInt64) {
    var (client, random) = (client, SeededGenerator(seed: seed))
    var (served, requested): ([String], Int?) = ([], nil)
    func note(_ answers: [String]) {
      for fields in answers.map({ $0.split(separator: "|") }) {
        if fields[0] == "35=2" { requested = Int(fields[2].dropFirst(2)) } else { served.append(String(fields.last!)) }
      }
    }
    for number in 2...120 {
      var bytes = Initiator.frame(Initiator.body("D", number, "11=o\(number)|\(Initiator.terms)"))
      if number < 100, random.chance(1, of: 6) { bytes[random.pick(0...bytes.count - 1)] ^= 1 << random.pick(0...7) }
      let cut = random.pick(0...bytes.count)
      note(client.send(Array(bytes[..<cut])) + client.send(Array(bytes[cut...])))
      guard number >= 100 || random.chance(1, of: 3), let first = requested.take() else { continue }
      for again in first...number { note(client.order(again, isDuplicate: true)) }
    }
    #expect(served == (2...120).map { "11=o\($0)" })
  }
}
