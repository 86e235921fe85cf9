import ClusterCommands
import CommandSupport
import Experiments
import Foundation
import Measuring
import RialtoClient

/// The faults of `bench diff --live` that make a node wrong.
extension LiveDiffRun {
  private static var nowMilliseconds: UInt64 { Timing.wallMicroseconds() / 1_000 }

  /// Corrupts each victim, and asks before and after the repairs.
  func corrupt(_ victims: [(name: String, kind: CorruptionKind)], _ market: LiveDiffMarket) async throws {
    let others = cluster.names.filter { name in !victims.contains { $0.name == name } }
    // A node cannot delay the repair of these two.
    let isHeld = !victims.contains { [.one(.equivocate), .neighbours(.lostPage)].contains($0.kind) }
    let origin = try await cluster.status(victims[0].name)?.origin
    var incidents: [LiveDiffTruth.Incident] = []
    for (name, kind) in victims {
      if isHeld { try await delayRepairs(at: name, milliseconds: 600_000) }
      let began = Self.nowMilliseconds
      let place = try await inject(kind, into: name, others[0], market)
      var incident = LiveDiffTruth.Incident(kind, of: name, at: place, during: began...Self.nowMilliseconds)
      if isHeld { incident.wrongOrders = try await ordersWithOtherFills(at: name, than: others[0], market) }
      incidents.append(incident)
    }
    let truth = LiveDiffTruth.wrong(incidents)
    // Further orders go to a new instrument, so that they neither spread the damage nor remove it.
    try await trading(nil, through: others) {
      if isHeld {
        try await waitAMoment()
        try await ask(truth.mistakes)
        for victim in victims { try await delayRepairs(at: victim.name, milliseconds: 0) }
      }
      for incident in incidents {
        try await wait(for: "the repair", seconds: Self.patienceSeconds) {
          let isOver =
            incident.reason == "equivocation"
            ? try await cluster.status(incident.node)?.origin != origin : await hasRepaired(incident)
          return isOver ? try await cluster.areMembers() : false
        }
      }
      try await finalize(.order(market.order(.buy, -3_000)), at: others + victims.map(\.name))
      try await ask(truth.repaired.mistakes)
    }
  }

  /// A majority leaves out the same fill, and so outvotes the right nodes.
  func corruptMajority(_ names: [String], _ market: LiveDiffMarket) async throws {
    let (victims, others) = (Array(names[...(names.count / 2)]), Array(names[(names.count / 2 + 1)...]))
    let began = Self.nowMilliseconds
    for name in victims {
      _ = try await cluster.ask(name) { try await CorruptionKind.one(.skipFill).inject(into: $0, run: nil, seed: 1) }
    }
    let sweep = try await finalize(.order(market.sweep(reaching: "")), at: victims)
    let during = began...Self.nowMilliseconds
    let health = random.chance(1, of: 2) ? ["unreconciled"] : ["rebuilding", "unreconciled"]
    result.done.append("\(victims.joined(separator: ", ")) leave out a fill, until the others are \(health[0])")
    try await wait(for: "the right nodes to stop", seconds: Self.patienceSeconds) {
      try await cluster.all(others, isBrief: true) { status, _ in health.contains(status.health) }
    }
    let incidents = victims.map { name in
      var incident = LiveDiffTruth.Incident(.one(.skipFill), of: name, at: LiveDiffTruth.Place(), during: during)
      incident.wrongOrders = [sweep.dot.description]
      incident.step = "restore"
      return incident
    }
    try await ask(LiveDiffTruth.wrong(incidents).mistakes)
  }

  /// Restarts a node without its database, or with an older copy of its directory.
  func loseData(of victim: String, keepsOldCopy: Bool, _ market: LiveDiffMarket) async throws {
    let (files, path) = (FileManager.default, cluster.nodes.directory.node(victim).path)
    let others = cluster.names.filter { $0 != victim }
    if keepsOldCopy { try await restart(victim) { try files.copyItem(atPath: path, toPath: path + ".old") } }
    try await finalize(.order(market.order(.buy, -1_000)), at: [victim] + others)
    let began = Self.nowMilliseconds
    result.done.append("\(victim) " + (keepsOldCopy ? "gets an older copy of its directory" : "loses its database"))
    try await trading(market.instrument.dot, through: others) {
      var during = began...began
      try await restart(victim) {
        for name in try files.contentsOfDirectory(atPath: path) where name.hasPrefix("node.sqlite") || name == "journal"
        {
          try files.removeItem(atPath: path + "/" + name)
        }
        if keepsOldCopy {
          try files.removeItem(atPath: path)
          try files.moveItem(atPath: path + ".old", toPath: path)
        }
        during = began...Self.nowMilliseconds
      }
      let incident = LiveDiffTruth.Incident(node: victim, reason: "lost_data", during: during)
      try await wait(for: "the repair", seconds: Self.patienceSeconds) { await hasRepaired(incident) }
      try await finalize(.order(market.order(.buy, -3_000)), at: others + [victim])
      try await ask(LiveDiffTruth.wrong([incident]).repaired.mistakes)
    }
  }

  private func restart(_ name: String, after change: () throws -> Void) async throws {
    cluster.nodes.signal(name, random.chance(1, of: 2) ? SIGKILL : SIGTERM)
    try await cluster.waitForEnd(of: name)
    try change()
    try await cluster.nodes.restart(name, further: Self.nodeOptions)
    try await cluster.waitForMembers()
  }

  /// Injects the corruption, and sends the order that it needs to take effect, if any.
  private func inject(
    _ kind: CorruptionKind, into victim: String, _ healthy: String, _ market: LiveDiffMarket
  )
    async throws -> LiveDiffTruth.Place
  {
    let (seed, isWorse) = (random.below(1_000_000), random.chance(1, of: 2))
    let run = isWorse && kind.ofNeighbours != nil && kind != .neighbours(.lostPage) ? 8 : nil
    var done = try await cluster.ask(victim) { try await kind.inject(into: $0, run: run, seed: seed) }
    let isOfOrder = kind == .one(.bitflipBook) && done.contains("quantity of order")
    if kind == .one(.equivocate) {
      _ = try? await cluster.ask(victim) { try await $0.submitAll([.order(market.order(.buy, -1_000))]) }
      let log = cluster.nodes.directory.node(victim)
      let sent = try await poll(seconds: Self.patienceSeconds) {
        log.logTail(lines: 100).first { $0.contains("sent two versions") }
      }
      done = sent ?? done
    } else if kind == .one(.skipFill) || isWorse && (kind == .state(.instrument) || done.contains("open quantity")) {
      let sweep = try await finalize(.order(market.sweep(reaching: done)), at: [healthy])
      // The victim stops if the order touches its damage.
      try await wait(for: "the sweep at \(victim)", seconds: Self.patienceSeconds, everyMilliseconds: 50) {
        try await cluster.all(isBrief: true) { status, _ in
          !status.serves || status.finalStamp >= sweep.stamp.value && status.auditLag + status.tentative == 0
        }
      }
      done += "; then a sweep"
    }
    result.done.append("\(victim): \(done)")
    // The description of a lost page names only one of its rows.
    guard kind != .neighbours(.lostPage) else { return LiveDiffTruth.Place() }
    var place = LiveDiffTruth.Place(done)
    place.isRequired = isOfOrder || !place.batches.isEmpty
    return place
  }

  /// The orders of which a node shows other final fills than a healthy one. A node that has stopped shows none.
  private func ordersWithOtherFills(
    at name: String, than healthy: String, _ market: LiveDiffMarket
  ) async throws
    -> [String]
  {
    guard try await cluster.status(name)?.serves == true else { return [] }
    let fills = try await Set(market.fills(at: name)).symmetricDifference(market.fills(at: healthy))
    return fills.flatMap { [$0.maker.description, $0.taker.description] }
  }

  private func delayRepairs(at name: String, milliseconds: UInt64) async throws {
    _ = try await cluster.ask(name) { try await $0.inject(.pause(milliseconds: milliseconds)) }
  }

  /// Findings decide only when to ask. Each damaged log gets one, perhaps after another has been repaired.
  private func hasRepaired(_ incident: LiveDiffTruth.Incident) async -> Bool {
    let findings = (try? await cluster.ask(incident.node) { try await $0.findings() }) ?? []
    return findings.contains { $0.state != "accused" && $0.member == nil } && !findings.contains(where: \.isOpen)
      && incident.place.batches.allSatisfy { batch in findings.contains { Dot($0.entry)?.origin == batch.first.origin }
      }
  }
}
