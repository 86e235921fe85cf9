import TestSupport
import Testing

@testable import FIX

/// Input after a Logon that never brings the next message.
@Suite(.takesTurns) struct StalledSessionTests {
  private func repeated(_ piece: [UInt8], beyond count: Int) -> [UInt8] {
    Array(repeatElement(piece, count: count / piece.count + 2).joined())
  }

  @Test(arguments: [
    Initiator.bytes("x"), Initiator.bytes("8=FIX.4.4|9=x|"),
    Initiator.frame(Initiator.body("0", 2), checksumError: 1),
  ])
  func junkEndsTheSession(piece: [UInt8]) {
    var client = Initiator.loggedOn()
    #expect(client.send(repeated(piece, beyond: FIXLimits.garbledBytesMax)) == ["35=5|34=2"])
    #expect(client.hasEnded && client.text.contains("garbled"))
  }

  @Test func aMessageInSequenceRestartsTheCount() {
    var client = Initiator.loggedOn()
    for number in 2...4 {
      #expect(client.send([UInt8](repeating: 0, count: FIXLimits.garbledBytesMax)) == [])
      #expect(client.order(number) == ["35=8|34=\(number)|11=o\(number)"])
    }
  }

  @Test func endlessDuplicatesEndTheSession() {
    var client = Initiator.loggedOn()
    let duplicate = Initiator.frame(Initiator.body("0", 1, Initiator.duplicate))
    #expect(client.send(repeated(duplicate, beyond: 2 * FIXLimits.earlyBytesMax)) == [])
    #expect(client.order(2) == ["35=8|34=2|11=o2"])
    #expect(client.send(repeated(duplicate, beyond: FIXLimits.outOfSequenceBytesMax)) == ["35=5|34=3"])
    #expect(client.hasEnded && client.text.contains("message 3"))
  }
}
