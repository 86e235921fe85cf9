import OrderBook
import Primitives
import RialtoClient
import Server
import Synchronization
import TestSupport
import Testing

/// A node keeps working if its clock is set while it runs, or is permanently wrong.
@Suite(.takesTurns) struct ClockStepTests {
  private static let hour: Int64 = 3_600_000

  /// The system clock, plus an adjustable offset in milliseconds.
  private final class Clock: Sendable {
    private let offset = Atomic<Int64>(0)
    func step(by milliseconds: Int64) { offset.add(milliseconds, ordering: .relaxed) }
    func now() -> UInt64 {
      UInt64(Int64(NodeConfiguration.systemMilliseconds()) + offset.load(ordering: .relaxed))
    }
  }

  @Test func whoseClockIsSetAnswersAllTheSame() async throws {
    try await withCluster(3) { cluster in
      let clock = Clock()
      try await cluster.start("n1", wallClock: clock.now)
      for name in ["n2", "n3"] { try await cluster.start(name, peers: ["n1"]) }
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      for step in [-Self.hour, 2 * Self.hour, -30 * 24 * Self.hour] {
        clock.step(by: step)
        let accepted = try await client.accepted(.limit(instrument, .buy, 5, 1))
        try await client.waitUntilFinal(accepted, timeoutMilliseconds: 60_000)
        let status = try await client.status()
        #expect(status.uptimeSeconds < UInt64(Self.hour / 1_000), "it has not run for an hour")
        #expect(status.lagMilliseconds < Self.hour / 2)
        _ = try await client.findings()
      }
    }
  }

  /// How old the oldest entry is that is not final, not how wrong a clock is.
  @Test func theLagOfFinalityIsThatOfNoClock() async throws {
    try await withCluster(3) { cluster in
      let clocks = cluster.names.map { _ in Clock() }
      for (name, clock) in zip(cluster.names, clocks) {
        try await cluster.start(name, peers: name == "n1" ? [] : ["n1"], wallClock: clock.now)
      }
      let instrument = try await cluster.defineInstrument()
      // Each has heard what time it is for the others.
      try await expectMembers(cluster, cluster.names)
      clocks[0].step(by: Self.hour)
      clocks[1].step(by: -Self.hour)
      // With everybody on their own nothing becomes final.
      try await cluster.partition(cluster.names.map { [$0] })
      for name in cluster.names {
        let client = try await cluster.connect(name)
        try await client.accepted(.limit(instrument, .buy, 5, 1))
        let lag = try await eventually("\(name) says that finality stands still") {
          let lag = try await client.status().lagMilliseconds
          return lag >= 500 ? lag : nil
        }
        #expect(lag < Self.hour / 2, "\(name)")
      }
    }
  }
}
