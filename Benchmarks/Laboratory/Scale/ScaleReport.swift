import CommandSupport
import Experiments
import Formats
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

  /// The settings that a list of values can sweep.
  private static let swept = ["members", "rate", "delay_us"]
  private static let delayUnit = DisplayUnit(name: "ms", divisor: 1e3, decimals: 2)

  static func name(of plan: ScalePlan) -> String {
    "\(plan.members) members, \(plan.ordersPerSecond.grouped) orders/s, \(plan.delayMicroseconds.grouped) µs"
  }

  /// A setting, unless the runs differ in it.
  private func common<Value: Equatable>(_ setting: (ScalePlan) -> Value) -> Value? {
    outcomes.allSatisfy { setting($0.plan) == setting(plan) } ? setting(plan) : nil
  }

  var workload: Workload {
    Workload("limit orders at simulated replicas", accounts: ScalePlan.accounts, hasClientOrderIDs: true, route: .none)
  }

  var failures: [String] {
    let ofRuns = outcomes.flatMap { outcome in
      let healthy = outcome.healthyDropped
      let drops = healthy.isEmpty ? nil : "healthy writers were dropped: " + healthy.joined(separator: " ")
      return [outcome.failure, drops].compactMap(\.self).map { "\(Self.name(of: outcome.plan)): \($0)" }
    }
    let growth = outcomes.map(\.plan).filter { $0.members == plan.members }.flatMap { smallest -> [String] in
      let alike = outcomes.filter {
        $0.plan.ordersPerSecond == smallest.ordersPerSecond && $0.plan.delayMicroseconds == smallest.delayMicroseconds
      }
      let frames = alike.compactMap { outcome in outcome.mean(\.total.frames).map { (outcome.plan.members, $0) } }
      return Self.growthFailures(frames)
    }
    return ofRuns + growth
  }

  /// One row for each run, which joins the run's objects of all lists.
  var measurements: JSONLine {
    let fields = Fields<ScaleOutcome>(Table("") { [$0] }) { fields in
      Self.describeSize(&fields)
      for kind in PeerMessage.Kind.allCases {
        fields.detail("frames_" + kind.name) { outcome in outcome.mean { $0[kind].frames } }
        fields.detail("bytes_" + kind.name) { outcome in outcome.mean { $0[kind].bytes } }
      }
      if plan.outage != nil { Self.describeFault(&fields) }
    }
    return JSONLine(["sizes": outcomes.map(fields.json)])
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
    fields.add("rate", "orders per second") { report in report.common { $0.ordersPerSecond } }
    fields.add("seconds", "virtual seconds measured") { $0.plan.measuredMicroseconds / 1_000_000 }
    fields.add("delay_us", "one-way delay", .us) { report in report.common { $0.delayMicroseconds } }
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
    fields.parts.append(corrections)
    fields.addVerdict()
  }

  private static var corrections: Table {
    var table = Table("Tentative answers, and their corrections") { $0["sizes"].items }
    table.show("members", "members")
    table.show("rate", "orders/s")
    table.show("delay_us", "delay", delayUnit)
    table.show("tentative_answers", "tentative answers")
    table.show("corrected_per_million", "corrected", DisplayUnit(name: "%", divisor: 1e4, decimals: 1))
    table.show("correction_p50_us", "after p50", .usAsMs)
    table.show("correction_p99_us", "after p99", .usAsMs)
    table.note =
      "corrected: the share of tentative answers that a rollback changed. after: the time until the correction."
    let (share, times) = (["corrected_per_million"], ["correction_p50_us", "correction_p99_us"])
    let axes: [(key: String, name: String, kind: Chart.Kind)] = [
      ("delay_us", "network delay", .curves), ("rate", "order rate", .logCurves), ("members", "size", .logCurves),
    ]
    for axis in axes {
      table.charts += [
        Chart(
          picture: "corrections", title: "Corrected answers, by \(axis.name)", kind: axis.kind, x: [axis.key], y: share,
          quantity: "share of tentative answers", isSweep: true, by: swept),
        Chart(
          picture: "corrections", title: "Time until the correction, by \(axis.name)", kind: axis.kind, x: [axis.key],
          y: times, quantity: "virtual time", isSweep: true, by: swept),
      ]
    }
    table.charts += [
      Chart(
        picture: "point", title: "Corrected answers", x: swept, y: share, quantity: "share of tentative answers",
        isForOneRow: true),
      Chart(
        picture: "point", title: "Time until the correction", x: swept, y: times, quantity: "virtual time",
        isForOneRow: true),
    ]
    return table
  }

  private static func describeSettings(_ fields: inout Fields<ScaleOutcome>) {
    fields.table.isTransposed = true
    fields.add("members", "members") { $0.plan.members }
    fields.add("rate", "orders per second") { $0.plan.ordersPerSecond }
    fields.add("delay_us", "one-way delay", delayUnit) { $0.plan.delayMicroseconds }
  }

  private static func describeAnswers(_ fields: inout Fields<ScaleOutcome>) {
    fields.detail("orders", help: "orders that were sent during the measurement") { $0.steady?.finalMicroseconds.count }
    fields.detail("tentative_answers", help: "order updates that were not final") { $0.steady?.answers?.tentative }
    fields.detail("corrected_answers", help: "those that were corrected") { $0.correctionTimes?.count }
    fields.detail("corrected_per_million", help: "their share") { outcome -> Int? in
      guard let answers = outcome.steady?.answers, answers.tentative > 0 else { return nil }
      return answers.correctedAfterMicroseconds.count * 1_000_000 / answers.tentative
    }
    for (name, permille) in [("p50", 500), ("p99", 990)] {
      fields.detail("correction_\(name)_us", help: "from an answer to its correction, \(name)") {
        $0.correctionTimes?.percentile(permille: permille)
      }
    }
  }

  private static func describeSize(_ fields: inout Fields<ScaleOutcome>) {
    describeSettings(&fields)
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
    describeAnswers(&fields)
    fields.table.charts = [
      Chart(
        picture: "scale", title: "Frames that a node sends", kind: .logCurves, x: ["members"],
        y: ["frames", "frames_max"], quantity: "frames per second", isSweep: true, by: swept),
      Chart(
        picture: "scale", title: "Time to finality", kind: .logCurves, x: ["members"],
        y: ["final_p50_us", "final_p99_us"], quantity: "virtual time", isSweep: true, by: swept),
      Chart(
        picture: "point", title: "Time to finality", x: swept, y: ["final_p50_us", "final_p99_us"],
        quantity: "virtual time", isForOneRow: true),
    ]
  }

  private static func describeKinds(_ fields: inout Fields<ScaleOutcome>, _ unit: @escaping (SentFrames.Count) -> Int) {
    describeSettings(&fields)
    for kind in PeerMessage.Kind.allCases {
      fields.add(kind.name, kind.name, isOptional: true) { outcome in
        outcome.steady?.sent[kind].frames == 0 ? nil : outcome.mean { unit($0[kind]) }
      }
    }
  }

  private static func describeFault(_ fields: inout Fields<ScaleOutcome>) {
    describeSettings(&fields)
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

  fileprivate var correctionTimes: [UInt64]? { steady?.answers?.correctedAfterMicroseconds }

  /// For one node and one second.
  fileprivate func mean(_ count: (SentFrames) -> Int) -> Int? {
    steady.map { count($0.sent) * 1_000_000 / $0.span.count / plan.members }
  }

  fileprivate func busiest(_ unit: (SentFrames.Count) -> Int) -> Int? {
    steady.map { ($0.sent.bySender.map(unit).max() ?? 0) * 1_000_000 / $0.span.count }
  }
}
