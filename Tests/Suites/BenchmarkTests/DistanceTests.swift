import Foundation
import Measuring
import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory
@testable import Load

@Suite("Distance between members", .takesTurns, .endsIfItHangs)
struct DistanceTests {
  @Test("the relay holds bytes in both directions, and passes a close on after them")
  func relay() throws {
    let (relay, listener) = (try DelayRelay(members: 1, delayMicroseconds: 20_000), try Sockets.listening())
    defer { relay.stop() }
    let caller = try Sockets.connected(port: relay.start(to: [listener.port])[0])
    let member = try Sockets.accepted(from: listener.descriptor)
    defer { for socket in [caller, listener.descriptor] { close(socket) } }
    var bytes: [UInt8] = [0, 0, 0]
    for (sender, receiver) in [(caller, member), (member, caller)] {
      let start = Timing.microseconds()
      for byte: UInt8 in 1...3 { try Sockets.write([byte], to: sender) }
      if sender == member { close(member) }
      let count = recv(receiver, &bytes, 3, Int32(MSG_WAITALL))
      #expect(count == 3 && bytes == [1, 2, 3] && Timing.microseconds() - start >= 20_000)
    }
    let count = recv(caller, &bytes, 3, 0)
    #expect(count == 0)
  }

  @Test("a member that does not read holds up no other link, and loses no bytes")
  func pausedMember() throws {
    let relay = try DelayRelay(members: 1, delayMicroseconds: 0)
    let listener = try Sockets.listening()
    defer { relay.stop() }
    let port = try relay.start(to: [listener.port])[0]
    let flooding = try Sockets.connected(port: port)
    let paused = try Sockets.accepted(from: listener.descriptor)
    let other = try Sockets.connected(port: port)
    let awake = try Sockets.accepted(from: listener.descriptor)
    defer { for socket in [flooding, paused, other, awake, listener.descriptor] { close(socket) } }
    // More than the buffers of two sockets hold.
    let size = 32 << 20
    var bytes = [UInt8](repeating: 7, count: size)
    try Sockets.write(bytes, to: flooding)
    try Sockets.write([1], to: other)
    let one = recv(awake, &bytes, 1, 0)
    #expect(one == 1 && bytes[0] == 1)
    let all = recv(paused, &bytes, size, Int32(MSG_WAITALL))
    #expect(all == size && bytes[0] == 7)
  }

  @Test("links that no relay carries are found")
  func directLinks() async throws {
    try await Experiment(nodes: 2, seed: 1).run { cluster in
      try await cluster.waitForMembers()
      let pids = cluster.names.compactMap { cluster.nodes.process($0)?.pid }
      try DirectLinks.requireNone(among: [pids[0]])
      #expect(throws: BenchError.self) { try DirectLinks.requireNone(among: pids) }
    }
  }

  @Test("no order is final before a round trip")
  func nodes() async throws {
    let words = "bench replicate --rate 100 --delay-ms 20 --seconds 1 --warm-up 0 --workload paired --json"
    let outcome = try await rialto(words.split(separator: " ").map(String.init))
    let run = try #require(JSONTree(outcome.output)?["runs"].items.first, "\(outcome.errors)")
    #expect(try #require(run["final_us_p50"].integer) >= 40_000)
  }
}
