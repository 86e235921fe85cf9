import FIX
import TestSupport
import Testing

/// TestMessageIndicator (464). The session's owner decides about a first Logon that has it.
@Suite(.takesTurns) struct TestSessionTests {
  @Test func theValueMustBeYOrN() {
    var client = Initiator()
    #expect(client.send("A", 1, "98=0|108=30|464=y") == ["35=5|34=1"])
    #expect(client.text.contains("(464)"))
  }

  @Test(arguments: [("N", "Y", true), ("Y", "Y", false), ("N", "N", false)])
  func aSecondLogonCannotBeginATest(first: String, second: String, isRefused: Bool) {
    var client = Initiator()
    _ = client.send("A", 1, "98=0|108=30|464=\(first)")
    _ = client.send("A", 1, "98=0|108=30|141=Y|464=\(second)")
    #expect(client.hasEnded == isRefused)
    #expect(client.text.contains("(464)") == isRefused)
  }
}
