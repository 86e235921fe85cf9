import FIX
import TestSupport
import Testing

/// The beginning and the end of a FIX session.
///
/// In this suite and the other FIX suites, a test's title begins with the standard FIX session test cases that it
/// covers. The cases are named as in QuickFIX's scripts for FIX 4.4.
@Suite(.takesTurns) struct LogonTests {
  private static func opening(header: String) -> [UInt8] {
    Initiator.frame(Initiator.body("A", 1, "98=0|108=30", header: header))
  }

  @Test("1a: a Logon is answered, without its secret") func answer() {
    var (client, other) = (Initiator(), Initiator())
    #expect(client.send("A", 1, "98=0|108=45|141=Y|553=key|554=secret") == ["35=A|34=1|98=0|108=45|141=Y"])
    #expect(other.send("A", 1, "98=0|108=45") == ["35=A|34=1|98=0|108=45"])
  }

  @Test(
    "1a: a Logon that cannot be served gets the reason",
    arguments: [
      (5, "98=0|108=30", "(34)"), (1, "98=1|108=30", "(98)"), (1, "98=0|108=0", "(108)"), (1, "98=0", "(108)"),
      (1, "98=0|108=30|7001=Y", "7001"),
    ])
  func refusedLogon(number: Int, fields: String, named: String) {
    var client = Initiator()
    #expect(client.send("A", number, fields) == ["35=5|34=1"])
    #expect(client.hasEnded && client.text.contains(named) && client.session.refusal == client.text)
  }

  @Test("1d: so does one from a wrong clock") func wrongClock() {
    var client = Initiator()
    #expect(client.send(Self.opening(header: "49=BOT|56=RIALTO|52=20261229-11:57:59")) == ["35=5|34=1"])
    #expect(client.hasEnded && client.text.contains("clock"))
  }

  @Test(
    "1c, 1d, 1e: any other bad first message closes the connection",
    arguments: [
      opening(header: "49=BOT|56=OTHER|52=20261229-12:00:00"), opening(header: "56=RIALTO|52=20261229-12:00:00"),
      opening(header: "49=\(String(repeating: "B", count: 129))|56=RIALTO|52=20261229-12:00:00"),
      Initiator.frame(Initiator.body("A", 1, "98=0|108=30"), length: 40),
      Initiator.frame(Initiator.body("A", 1, "98=0|108=30"), version: "FIX.4.2"),
      Initiator.frame(Initiator.body("0", 1)),
      // A web page can send this to a port on loopback.
      Array("POST / HTTP/1.1\r\n\r\n".utf8) + opening(header: Initiator.header),
    ])
  func badFirstMessage(bytes: [UInt8]) {
    var client = Initiator()
    #expect(client.send(bytes) == [])
    #expect(client.hasEnded && client.session.refusal != nil)
  }

  @Test("1b, AlreadyLoggedOn: nothing behind a Logon is served until that is accepted", arguments: [false, true])
  func pipelined(isAccepted: Bool) throws {
    var client = Initiator()
    client.session.receive(Self.opening(header: Initiator.header))
    guard case .logon(let logon) = client.session.step(client.now) else { throw CancellationError() }
    #expect(client.order(2) == [])
    if !isAccepted { client.session.close() }
    client.session.accept(logon, client.now)
    #expect(client.send([]) == (isAccepted ? ["35=A|34=1|98=0|108=30", "35=8|34=2|11=o2"] : []))
  }

  @Test func aLogonThatTricklesHasNoMoreTime() {
    var client = Initiator()
    #expect(client.wait(milliseconds: 4_000) + client.send(Initiator.bytes("8=FIX.4.4|")) == [] && !client.hasEnded)
    #expect(client.wait(milliseconds: 1_000) == [] && client.hasEnded)
  }

  @Test("SessionReset: only a second Logon with 141=Y restarts the numbers") func reset() {
    var client = Initiator.loggedOn()
    #expect(client.order(2) == ["35=8|34=2|11=o2"])
    #expect(client.send("A", 1, "98=0|108=30|141=Y") == ["35=A|34=1|98=0|108=30|141=Y"])
    #expect(client.send("1", 2, "112=x") == ["35=0|34=2|112=x"])
    #expect(client.send("A", 3, "98=0|108=30") == ["35=5|34=3"] && client.hasEnded)
  }

  @Test("13b: a Logout is answered, whatever its number", arguments: [1, 2, 9]) func logout(number: Int) {
    var client = Initiator.loggedOn()
    #expect(client.send("5", number) == ["35=5|34=2"] && client.hasEnded)
    #expect(client.order(number + 1) == [])
  }

  @Test("4a, 4b: an idle session sends heartbeats, and echoes a TestRequest") func heartbeats() {
    var client = Initiator.loggedOn()
    #expect(client.wait(milliseconds: 20_000) + client.send("1", 2, "112=hello") == ["35=0|34=2|112=hello"])
    #expect(client.wait(milliseconds: 29_999) + client.send("0", 3) == [])
    #expect(client.wait(milliseconds: 1) == ["35=0|34=3"])
  }

  @Test("6: silence gets a TestRequest after 1.2 intervals, and ends the session after 2.4") func silence() {
    var client = Initiator.loggedOn()
    #expect(client.wait(milliseconds: 35_999) == ["35=0|34=2"])
    #expect(client.wait(milliseconds: 1) == ["35=1|34=3|112=TEST"])
    #expect(client.send("0", 2, "112=TEST") == [])
    #expect(client.wait(milliseconds: 71_999) == ["35=0|34=4", "35=1|34=5|112=TEST", "35=0|34=6"])
    #expect(client.wait(milliseconds: 1) == ["35=5|34=7"] && client.hasEnded)
  }
}
