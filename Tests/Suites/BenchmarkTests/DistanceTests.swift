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
    let (relay, listener) = (try DelayRelay(members: 1, delayMilliseconds: 20), try Sockets.listening())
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
