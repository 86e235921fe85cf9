import ClusterCommands
import CommandSupport
import Experiments
import Foundation

/// A fault that `bench diff --live` injects.
enum LiveFault: Hashable, Sendable, CaseIterable {
  case partition, paused, dead, behind
  case corruption(CorruptionKind)
  case twoFaults, sharedFault, oldCopy, lostDatabase

  static let allCases: [LiveFault] =
    [.partition, .paused, .dead, .behind] + CorruptionKind.allCases.map(corruption)
    + [.twoFaults, .sharedFault, .oldCopy, .lostDatabase]

  var name: String {
    switch self {
    case .partition, .paused, .dead, .behind: "\(self)"
    case .corruption(let kind): kind.name
    case .twoFaults: "two-faults"
    case .sharedFault: "shared-fault"
    case .oldCopy: "old-copy"
    case .lostDatabase: "lost-database"
    }
  }
}

/// The runs of `bench diff --live`. Each seed gives one run with a fault, and one healthy run.
struct LiveDiffPlan: Hashable, Sendable {
  struct Trial: Hashable, Sendable {
    let seed: UInt64
    let nodes: Int
    /// Nil in a healthy run.
    let fault: LiveFault?

    var name: String { fault?.name ?? "healthy" }
    var title: String { "\(name), \(nodes) nodes, seed \(seed)" }
  }

  /// A run waits most of the time. The nodes of a debug build need the processor for much longer.
  private static let clustersAtOnce = min(
    16, ProcessInfo.processInfo.activeProcessorCount * (Machine.here().isOptimised ? 2 : 1))

  /// Nil for three and five in turn.
  var nodes: Int?
  var runs: Int
  var seed: UInt64

  /// The number of faults is odd, so each meets both sizes of cluster.
  var trials: [Trial] {
    (0..<UInt64(runs)).flatMap { offset in
      let seed = seed &+ offset
      let fault = LiveFault.allCases[Int((seed &- 1) % UInt64(LiveFault.allCases.count))]
      return [fault, nil].map { Trial(seed: seed, nodes: nodes ?? (seed % 2 == 1 ? 3 : 5), fault: $0) }
    }
  }

  func run() async throws -> LiveDiffReport {
    try await Scratch.using { scratch in
      LiveDiffReport(plan: self, runs: try await Experiment.cleaningUp { try await run(in: scratch) })
    }
  }

  private func run(in scratch: String) async throws -> [LiveDiffReport.Run] {
    let trials = trials
    Output.note("\(trials.count) runs, \(Self.clustersAtOnce) at a time")
    return try await withThrowingTaskGroup(of: LiveDiffReport.Run.self) { group in
      var (waiting, done) = (trials[...], [LiveDiffReport.Run]())
      while true {
        while trials.count - waiting.count - done.count < Self.clustersAtOnce, let trial = waiting.popFirst() {
          group.addTask { try await LiveDiffRun.perform(trial, in: scratch) }
        }
        guard let run = try await group.next() else { return done.sorted { $0.trial.seed < $1.trial.seed } }
        done.append(run)
        Output.note("\(done.count) of \(trials.count): \(run.text)")
        for line in run.mistakes.isEmpty ? [] : run.done + run.verdicts { Output.note("  " + line) }
      }
    }
  }
}
