import TestSupport
import Testing

@testable import FIX

@Suite(.takesTurns) struct MalformedMessageTests {
  private static let order = "11=a|\(Initiator.terms)"

  @Test(
    "2d, 2m, 2t, 3b, 3c: a garbled message is ignored, and the next one shows the gap",
    arguments: [
      Initiator.frame(Initiator.body("0", 2, "4x9=y")), Initiator.frame(Initiator.body("0", 2, "=y")),
      Initiator.frame(Initiator.body("0", 2), length: 30), Initiator.frame(Initiator.body("0", 2), length: 111),
      Initiator.frame(Initiator.body("0", 2), checksumError: 1), Initiator.bytes("35=0|8=FIX.4.4|9=5|34=2|10=121|"),
      Initiator.frame(Initiator.bytes("34=2|35=0|\(Initiator.header)|")),
      Initiator.frame(Initiator.body("5", 2, "354=99|355=x")), Initiator.frame([]),
    ])
  func garbled(bytes: [UInt8]) {
    var client = Initiator.loggedOn()
    #expect(client.send(bytes) == [])
    #expect(client.order(3) == ["35=2|34=2|7=2|16=0"])
    #expect(client.send("0", 2) == ["35=8|34=3|11=o3"])
  }

  @Test(
    "2q, 14a to 14i: a malformed message is rejected, and uses its number",
    arguments: [
      ("0", "999=x", 999, 0), ("0", "0=x", 0, 0), ("0", "-1=x", -1, 0), ("0", "5000=x", 5_000, 0),
      ("D", Initiator.terms, 11, 1), ("0", "55=BTC-USD", 55, 2), ("D", "\(order)|44=", 44, 4),
      ("D", "\(order)|59=9", 59, 5), ("D", "\(order)|44=+200", 44, 6), ("D", "\(order)|44=1e3", 44, 6),
      ("D", "\(order)|44=1.2.3", 44, 6), ("*", "", 35, 11), ("D", "\(order)|40=2", 40, 13),
      ("D", "\(order)|50=desk", 50, 14), ("D", "\(order)|453=3|448=a|448=b", 453, 16),
      ("V", "262=a|263=0|264=0|267=1|269=0|146=1|55=A|55=B", 146, 16),
    ])
  func malformed(type: String, fields: String, tag: Int, reason: Int) {
    var client = Initiator.loggedOn()
    #expect(client.send(type, 2, fields) == ["35=3|34=2|45=2|371=\(tag)|372=\(type)|373=\(reason)"])
    #expect(client.order(3) == ["35=8|34=3|11=o3"])
  }

  @Test("14b, 14d: a missing or empty CompID does not end the session") func header() {
    var client = Initiator.loggedOn()
    #expect(client.send("0", 2, header: "49=BOT|52=20261229-12:00:00") == ["35=3|34=2|45=2|371=56|372=0|373=1"])
    #expect(client.send("0", 3, header: "49=BOT|56=|52=20261229-12:00:00") == ["35=3|34=3|45=3|371=56|372=0|373=4"])
  }

  @Test(
    "2k, 2o: a wrong CompID or time does",
    arguments: [
      ("49=X|56=RIALTO|52=20261229-12:00:00", 49, 9), ("49=BOT|56=X|52=20261229-12:00:00", 56, 9),
      ("49=BOT|56=RIALTO|52=20261229-12:02:01", 52, 10), ("49=BOT|56=RIALTO|52=20261229-11:57:59", 52, 10),
    ])
  func wrongHeader(header: String, tag: Int, reason: Int) {
    var client = Initiator.loggedOn()
    let answers = client.send("D", 2, Self.order, header: header)
    #expect(answers == ["35=3|34=2|45=2|371=\(tag)|372=D|373=\(reason)", "35=5|34=3"] && client.hasEnded)
  }

  @Test(
    "2i: so do another version, a missing number, and a length beyond the limit",
    arguments: [
      Initiator.frame(Initiator.body("0", 2), version: "FIX.4.1"),
      Initiator.frame(Initiator.bytes("35=0|\(Initiator.header)|")),
      Initiator.bytes("8=FIX.4.4|9=\(FIXLimits.bodyBytesMax + 1)|"),
    ])
  func unreadable(bytes: [UInt8]) {
    var client = Initiator.loggedOn()
    #expect(client.send(bytes) == ["35=5|34=2"] && client.hasEnded)
  }

  @Test("2r: an unsupported type gets a BusinessMessageReject", arguments: ["8", "E", "XCN"])
  func unsupported(type: String) {
    var client = Initiator.loggedOn()
    #expect(client.send(type, 2, "11=a|11=b") == ["35=j|34=2|45=2|372=\(type)|380=3"])
  }

  @Test("7: a reject is never answered") func rejects() {
    var client = Initiator.loggedOn()
    #expect(client.send("3", 2, "45=1") + client.send("j", 3, "372=8|380=3") + client.order(4) == ["35=8|34=2|11=o4"])
  }

  @Test("15, 21: fields may come in any order, a group may be empty, and data may hold any byte") func unusual() {
    var client = Initiator.loggedOn()
    let fields = "\(Initiator.terms)|453=0|354=6|355=x|11=b|44=.5|11=a"
    #expect(client.send("D", 2, fields, header: "52=20261229-12:02:00|56=RIALTO|49=BOT") == ["35=8|34=2|11=a"])
  }

  @Test("ReverseRoute, with empty tags too: a Reject goes back the way that its message came") func route() {
    var client = Initiator.loggedOn()
    #expect(client.send("1", 2, "115=a|116=b|144=c") == ["35=3|34=2|128=a|129=b|145=c|45=2|371=112|372=1|373=1"])
    #expect(client.send("0", 3, "128=a|129=b|145=") == ["35=3|34=3|115=a|116=b|45=3|371=145|372=0|373=4"])
  }

  @Test func anIDMustBeUTF8() {
    var client = Initiator.loggedOn()
    let bytes = Initiator.body("D", 2, Initiator.terms) + Array("11=".utf8) + [0xff, 1]
    #expect(client.send(Initiator.frame(bytes)) == ["35=3|34=2|45=2|371=11|372=D|373=6"])
  }
}
