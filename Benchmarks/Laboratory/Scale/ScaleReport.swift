import CommandSupport
import Experiments
import Foundation
import Gossip
import Measuring
import Membership
import Primitives
import Scenarios
import Simulator
import Workloads

/// The result of `bench scale`.
struct ScaleReport: BenchReport {
  /// At least one, ascending by members.
  let outcomes: [ScaleOutcome]

  private var plan: ScalePlan { outcomes[0].plan }

  var workload: Workload {
    Workload("limit orders at simulated replicas", accounts: ScalePlan.accounts, hasClientOrderIDs: true, route: .none)
  }

  var failures: [String] {
    let ofRuns = outcomes.flatMap { outcome in
      let healthy = outcome.healthyDropped
      let drops = healthy.isEmpty ? nil : "healthy writers were dropped: " + healthy.joined(separator: " ")
      return [outcome.failure, drops].compactMap(\.self).map { "\(outcome.plan.members) members: \($0)" }
    }
    let frames = outcomes.compactMap { outcome in outcome.mean(\.total.frames).map { (outcome.plan.members, $0) } }
    return ofRuns + Self.growthFailures(frames)
  }

  /// Compares each size with the next smaller one.
  static func growthFailures(_ sizes: [(members: Int, frames: Int)]) -> [String] {
    zip(sizes, sizes.dropFirst()).compactMap { small, large in
      let allowed = Int(Double(small.frames) * log2(Double(large.members)) / log2(Double(small.members)))
      guard large.frames > allowed else { return nil }
      return "from \(small.members) to \(large.members) members, a node's frames grow from \(small.frames.grouped) to "
        + "\(large.frames.grouped) a second; the logarithm allows \(allowed.grouped)"
    }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("rate", "orders per second") { $0.plan.ordersPerSecond }
    fields.add("seconds", "virtual seconds measured") { $0.plan.measuredMicroseconds / 1_000_000 }
    fields.add("delay_us", "one-way delay", .us) { $0.plan.delayMicroseconds }
    fields.add("rules", "protocol version") { _ in Rules.newest.rawValue }
    fields.add("seed", "seed", .text) { $0.plan.seed }
    fields.list("sizes", "Clusters", of: \.outcomes, describeSize)
    fields.list("frames", "Frames that a node sends per second, by kind", of: \.outcomes) {
      describeKinds(&$0, \.frames)
    }
    fields.list("bytes", "Bytes that a node sends per second, by kind of frame", of: \.outcomes) {
      describeKinds(&$0, \.bytes)
    }
    fields.list("faults", "One member fails", of: { $0.outcomes.filter { $0.outage != nil } }, describeFault)
    fields.addVerdict()
  }

  private static func describeSize(_ fields: inout Fields<ScaleOutcome>) {
    fields.table.isTransposed = true
    fields.add("members", "members") { $0.plan.members }
    fields.add("frames", "frames sent per second, mean node") { $0.mean(\.total.frames) }
    fields.add("frames_max", "frames sent per second, busiest node") { $0.busiest(\.frames) }
    fields.add("bytes", "bytes sent per second, mean node") { $0.mean(\.total.bytes) }
    fields.add("bytes_max", "bytes sent per second, busiest node") { $0.busiest(\.bytes) }
    fields.add("final_p50_us", "latency until final, p50", .usAsMs) {
      $0.steady?.finalMicroseconds.percentile(permille: 500)
    }
    fields.add("final_p99_us", "latency until final, p99", .usAsMs) {
      $0.steady?.finalMicroseconds.percentile(permille: 990)
    }
    fields.add("start_us", "startup, until all members accept orders", .usAsMs) { $0.start?.span.count }
    fields.add("start_bytes", "bytes that a node sends during startup") { outcome in
      outcome.start.map { $0.sent.total.bytes / outcome.plan.members }
    }
    fields.add("writers_dropped", "healthy writers dropped") { $0.healthyDropped.count }
    fields.add("books_equal", "books equal", .yesOrNo) { $0.bookHash != nil }
    fields.detail("book_hash") { $0.bookHash?.description }
    fields.table.charts = [
      Chart(
        picture: "scale", title: "Frames that a node sends", kind: .logCurves, x: ["members"],
        y: ["frames", "frames_max"], quantity: "frames per second"),
      Chart(
        picture: "scale", title: "Time to finality", kind: .logCurves, x: ["members"],
        y: ["final_p50_us", "final_p99_us"], quantity: "virtual time"),
    ]
  }

  private static func describeKinds(_ fields: inout Fields<ScaleOutcome>, _ unit: @escaping (SentFrames.Count) -> Int) {
    fields.table.isTransposed = true
    fields.add("members", "members") { $0.plan.members }
    for kind in PeerMessage.Kind.allCases {
      fields.add(kind.name, kind.name, isOptional: true) { outcome in
        outcome.steady?.sent[kind].frames == 0 ? nil : outcome.mean { unit($0[kind]) }
      }
    }
  }

  private static func describeFault(_ fields: inout Fields<ScaleOutcome>) {
    fields.table.isTransposed = true
    fields.add("members", "members") { $0.plan.members }
    fields.add("fault", "fault", .text) { $0.plan.outage?.rawValue }
    fields.add("victim", "victim", .text) { $0.victim }
    fields.add("dropped", "dropped", .text) { $0.dropped.joined(separator: " ") }
    fields.add("stall_us", "longest wait for finality", .usAsMs) { $0.outage?.finalMicroseconds.max() }
    fields.add("return_us", "until it writes again", .usAsMs) { $0.outage?.span.count }
    fields.add("view_changes", "view changes") { $0.outage?.viewChanges }
    fields.add("view_frames", "their frames, all nodes") { $0.outage?.sent[.view].frames }
    fields.add("view_bytes", "their bytes, all nodes") { $0.outage?.sent[.view].bytes }
  }
}

extension ScaleOutcome {
  /// All drops but the one that the fault explains.
  fileprivate var healthyDropped: [String] {
    var names = dropped
    if let index = names.firstIndex(where: { $0 == victim }) { names.remove(at: index) }
    return names
  }

  /// For one node and one second.
  fileprivate func mean(_ count: (SentFrames) -> Int) -> Int? {
    steady.map { count($0.sent) * 1_000_000 / $0.span.count / plan.members }
  }

  fileprivate func busiest(_ unit: (SentFrames.Count) -> Int) -> Int? {
    steady.map { ($0.sent.bySender.map(unit).max() ?? 0) * 1_000_000 / $0.span.count }
  }
}
