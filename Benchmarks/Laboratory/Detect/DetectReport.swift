import Experiments
import Measuring
import RialtoClient
import Workloads

/// The result of `bench detect`.
struct DetectReport: BenchReport, Sendable {
  struct Round: Sendable {
    var victim: String
    /// From the fault until the first node suspected it, or gave it up.
    var noticedMicroseconds: UInt64?
    var givenUpMicroseconds: UInt64?
    /// Until the last of the others was in a view in which it does not write; nil if not all are.
    var knownMicroseconds: UInt64?
    /// The first such view.
    var view: UInt64 = 0
    /// Origins besides it that a view left out.
    var alsoRemoved: Set<UInt32> = []
    /// Other members that a view dropped as writers.
    var alsoDropped: Set<String> = []

    /// Takes what all others have seen of the victim since the fault.
    /// - Parameter nodes: how many others there are.
    mutating func take(_ statuses: [NodeStatus], of origin: UInt32, since start: UInt64, nodes: Int) {
      var known = 0
      var last: UInt64 = 0
      for status in statuses {
        let events = status.events.filter { $0.at >= start }
        for event in events {
          let after = event.at - start
          switch event.kind {
          case .removed where event.origin != origin: event.origin.map { _ = alsoRemoved.insert($0) }
          case .suspected where event.origin == origin: noticedMicroseconds = min(noticedMicroseconds ?? after, after)
          case .gaveUp where event.origin == origin:
            noticedMicroseconds = min(noticedMicroseconds ?? after, after)
            givenUpMicroseconds = min(givenUpMicroseconds ?? after, after)
          default: break
          }
        }
        let drops = (status.writerChanges ?? []).filter { !$0.writes && $0.at >= start }
        alsoDropped.formUnion(drops.map(\.member).filter { $0 != victim })
        guard let drop = drops.first(where: { $0.member == victim }) else { continue }
        let at = drop.at
        known += 1
        last = max(last, at - start)
        view = drop.view
        // A closed link leads to a drop without any suspicion.
        noticedMicroseconds = min(noticedMicroseconds ?? .max, at - start)
        givenUpMicroseconds = min(givenUpMicroseconds ?? .max, at - start)
      }
      if known == nodes { knownMicroseconds = last }
    }

    var text: String {
      func time(_ value: UInt64?) -> String { value.map { "\($0 / 1_000) ms" } ?? "never" }
      return
        "\(victim) was suspected after \(time(noticedMicroseconds)), unreachable after \(time(givenUpMicroseconds)), "
        + "dropped by all after \(time(knownMicroseconds))"
    }
  }

  let plan: BenchCommand.Detect
  var rounds: [Round] = []
  var roundsSealed = 0
  var overloadThreads = 0
  var overloadSealed: Int?
  var overloadSuspicions = 0
  /// Nodes that did not answer after the overload.
  var unanswered = 0

  var workload: Workload { .idle }

  private func milliseconds(_ part: (Round) -> UInt64?) -> [UInt64] { rounds.compactMap(part).map { $0 / 1_000 } }
  private var noticed: [UInt64] { milliseconds(\.noticedMicroseconds) }
  private var givenUp: [UInt64] { milliseconds(\.givenUpMicroseconds) }
  private var known: [UInt64] { milliseconds(\.knownMicroseconds) }

  var goals: [Goal.Verdict] {
    if rounds.isEmpty { return [] }
    return Goal.noticed.judge(noticed.median) + Goal.known.judge(known.median)
  }

  var failures: [String] {
    var found: [String] = []
    for (index, round) in rounds.enumerated() where round.knownMicroseconds == nil {
      found.append(
        "round \(index + 1): not every node had dropped \(round.victim) after "
          + "\(BenchCluster.patienceSeconds) s")
    }
    if roundsSealed > 0 { found.append("dropped or sealed in the rounds: \(roundsSealed.counted("living member"))") }
    if let overloadSealed, overloadSealed > 0 {
      found.append("dropped or sealed under overload: \(overloadSealed.counted("living member"))")
    }
    if unanswered > 0 { found.append("no answer after the overload: \(unanswered.counted("node"))") }
    return found
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.add("fault", "fault", .text) { $0.plan.fault.rawValue }
    fields.add("seed", "seed", .text) { $0.plan.seed }
    fields.list("rounds", "Time since the fault", of: \.rounds) { fields in
      fields.table.show("#", "round")
      fields.add("victim", "victim", .text) { $0.victim }
      fields.add(
        "noticed_ms", "suspected", .ms, help: "the first node suspects the victim, declares it unreachable or drops it"
      ) {
        $0.noticedMicroseconds.map { $0 / 1_000 }
      }
      fields.add("given_up_ms", "unreachable", .ms, help: "the first node declares the victim unreachable or drops it")
      {
        $0.givenUpMicroseconds.map { $0 / 1_000 }
      }
      fields.add("known_ms", "dropped by all", .ms, help: "the last node enters a view in which it is no writer") {
        $0.knownMicroseconds.map { $0 / 1_000 }
      }
      fields.detail("view") { $0.view }
      fields.table.charts = [
        Chart(
          picture: "members",
          title: "Time until a failed member is suspected, declared unreachable, and dropped by all nodes",
          x: ["#", "victim"], y: ["noticed_ms", "given_up_ms", "known_ms"], quantity: "time")
      ]
    }
    func summary(_ key: String, _ label: String, value: @escaping (Self) -> UInt64) {
      fields.add(key, label, .ms, isOptional: true) { $0.rounds.isEmpty ? nil : value($0) }
    }
    summary("noticed_ms_median", "suspected, median") { $0.noticed.median }
    summary("noticed_ms_max", "suspected, max") { $0.noticed.max() ?? 0 }
    summary("given_up_ms_median", "unreachable, median") { $0.givenUp.median }
    summary("known_ms_median", "dropped by all, median") { $0.known.median }
    summary("known_ms_max", "dropped by all, max") { $0.known.max() ?? 0 }
    fields.add("rounds_sealed", "healthy members dropped or sealed in the rounds") { $0.roundsSealed }
    fields.add("overload_seconds", "seconds of overload") { $0.plan.overload }
    fields.add("overload_threads", "busy threads") { $0.overloadThreads }
    fields.add("overload_sealed", "healthy members dropped or sealed under overload") { $0.overloadSealed }
    fields.add("overload_suspicions", "suspicions under overload (harmless)") { $0.overloadSuspicions }
    fields.addVerdict()
  }
}
