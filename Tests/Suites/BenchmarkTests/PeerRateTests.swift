import Foundation
import PeerSystems
import Synchronization
import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory
@testable import Load

@Suite("Other systems beside rialto bench replicate", .takesTurns)
struct PeerRateTests {
  /// Takes fewer values a second with any window but one, by a clock of its own.
  private final class Fake: PeerSystem {
    struct Call: Hashable {
      var bytes: Int
      var window: Int
    }
    let title = "fake"
    let clientTitle = "none"
    let best: Int
    let calls = Mutex<[Call]>([])
    let microseconds = Atomic<Int64>(0)
    init(best: Int) { self.best = best }
    var pids: [Int32] { [getpid()] }
    func start() {}
    func write(_ value: [UInt8]) {}
    func write(_ value: [UInt8], window: Int, while shouldContinue: () -> Bool) -> Int {
      calls.withLock { $0.append(Call(bytes: value.count, window: window)) }
      var count = 0
      while shouldContinue() {
        count += 8_192
        microseconds.add(window == best ? 1_000 : 50_000, ordering: .relaxed)
      }
      return count
    }
    func ping() {}
    func stop() {}
  }

  @Test("at a steady rate, a value counts from when it was due, also if it is refused or never sent")
  func steady() {
    var load = OpenLoop(
      schedule: ReplicateSchedule(start: 0, perSecond: 100_000), window: 20..<70, result: PeerSteadyRate(rate: 100_000))
    (load.sent, load.unanswered) = (6, Set(0..<6))
    load.record(0..<3, isStored: true, now: 45)
    #expect(load.stored == 3 && load.result.latency.count == 1 && load.result.latency.longest == 25)
    load.record(3..<4, isStored: false, now: 50)
    load.record(5..<6, isStored: true, now: 90)
    #expect(load.stored == 3 && load.result.latency.longest == 40 && load.result.failed == 1 && !load.isDone)
    load.giveUp()
    #expect(load.result.failed == 3 && load.result.latency.count == 4)
    #expect(load.result.latency.longest == OpenLoop.patienceMicroseconds + 30)
    load.result.writesPerSecond = 100_000
    #expect(!load.result.reachesRate)
    #expect(PeerSteadyRate.reaches(3_000, perSecond: 2_950) && !PeerSteadyRate.reaches(3_000, perSecond: 2_900))
    #expect([200, 6_000, 6_001, 30_000].map(ReplicateSchedule.perFrame) == [1, 1, 2, 5])
  }

  @Test("synced peers that reach the rate set the goals for latency")
  func goals() throws {
    var report = ReplicateReport(plan: try .parse(["--rate", "100"]), runs: [.init(rate: 100)])
    report.runs[0].load.finals = 100
    report.runs[0].load.finality.record(20)
    func verdicts(_ name: String, _ latency: UInt64, stored: Int = 100) -> [Bool] {
      var steady = PeerSteadyRate(rate: 100, writesPerSecond: stored)
      steady.latency.record(latency)
      report.peers = [PeerRate(name: name, title: "", steady: steady)]
      return report.goals.map(\.isMet)
    }
    #expect(verdicts("etcd", 21) == [true, true] && verdicts("etcd", 20) == [false, true])
    #expect(verdicts("nats-synced", 14) == [false, true] && verdicts("nats-synced", 13) == [false, false])
    #expect(verdicts("nats", 9).isEmpty && verdicts("etcd", 9, stored: 50).isEmpty)
  }

  @Test("another system is measured with the window that serves it best", arguments: [("nats", 2_048), ("etcd", 512)])
  func peers(_ name: String, _ window: Int) async throws {
    let system = Fake(best: window)
    let rate = try await PeerRate.measure(name, system, seconds: 0.2, roundSeconds: 0.1, encodedBytes: 3) {
      system.microseconds.load(ordering: .relaxed)
    }
    let calls = system.calls.withLock { $0 }
    #expect(Set(calls.map(\.window)) == [512, 2_048, 8_192, 32_768])
    #expect(calls.last == Fake.Call(bytes: PeerRate.encodedBytesMin, window: window))
    #expect(rate.title.contains("\(window) in flight") && rate.encodedBytes == PeerRate.encodedBytesMin)
    #expect(rate.writesPerSecond == 8_192_000 && rate.encodedWritesPerSecond == 8_192_000)
    var report = ReplicateReport(plan: try ReplicateTests.plan(), peers: [rate])
    report.runs = [ReplicateReport.Run(rate: 0, microseconds: 1_000_000)]
    report.runs[0].load.finals = rate.writesPerSecond * 3
    #expect(JSONTree(report.json.text)?["peers"].items.first?["per_rialto"].integer == 300)
  }
}
