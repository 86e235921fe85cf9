import Primitives
import TestSupport
import Testing

/// Parsing IP addresses, and the scope within which an address is reachable.
@Suite(.takesTurns) struct IPAddressTests {
  @Test(arguments: [
    ("10.0.0.1", "10.0.0.1"), ("127.1", "127.0.0.1"), ("0", "0.0.0.0"), ("0x7f.1", "127.0.0.1"),
    ("010.0.0.1", "8.0.0.1"),
    ("1.2.3", "1.2.0.3"), ("::", "::"), ("::1", "::1"), ("0:0:0:0:0:0:0:1", "::1"), ("FD00::0:1", "fd00::1"),
    ("fe80::1%eth0", "fe80::1"), ("::ffff:10.0.0.1", "10.0.0.1"), ("::ffff:a00:1", "10.0.0.1"),
    ("2001:db8:0:0:1:0:0:1", "2001:db8::1:0:0:1"), ("2001:db8:0:1:1:1:1:1", "2001:db8:0:1:1:1:1:1"),
    ("64:ff9b::192.0.2.1", "64:ff9b::c000:201"), ("1::", "1::"),
  ])
  func reads(_ text: String, _ canonical: String) {
    #expect(IPAddress(text)?.description == canonical)
  }

  @Test(arguments: [
    "", "n1", "localhost", "1.2.3.4.5", "256.1.1.1", "1.2.3.", "+1.2.3.4", "1.2.3.x", ":", ":::", "1:2", "::12345",
    "::g",
    "1:2:3:4:5:6:7:8:9", "1::2::3", "::1.2.3", "::+1",
  ])
  func takesForNames(_ text: String) { #expect(IPAddress(text) == nil) }

  @Test(arguments: [
    ("0.0.0.0:7001", HostReach.nowhere), ("[::]:7001", .nowhere), ("0:7001", .nowhere),
    ("[::ffff:0.0.0.0]:1", .nowhere),
    ("[fe80::1]:7001", .nowhere), ("127.0.0.1:7001", .sameHost), ("127.0.1.1:7001", .sameHost),
    ("[::1]:7001", .sameHost),
    ("[::ffff:127.0.0.1]:1", .sameHost), ("localhost:7001", .sameHost), ("LocalHost:1", .sameHost),
    ("a.localhost:1", .sameHost), ("10.0.0.1:7001", .network), ("[fd00::1]:7001", .network),
    ("n1.example:7001", .network),
    ("n1:7001", .network),
  ])
  func leadsAsFar(_ address: String, _ reach: HostReach) { #expect(HostReach(address: address) == reach) }
}
