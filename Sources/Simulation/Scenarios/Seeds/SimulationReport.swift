import Simulator

/// The report of a failed run.
extension Simulation {
  /// Steps of all nodes that a report shows.
  static let reportedStepsMax = 60
  private static let earlierStepsMax = 30
  /// Faults that ended at most this long before a failure are reported together with the active ones.
  private static let aftermathMicroseconds: UInt64 = 1_000_000

  /// The last steps of all nodes, for debugging.
  var report: String { timeline().joined(separator: "\n") }

  /// Describes the failure and its circumstances; empty if nothing failed.
  /// - Parameters:
  ///   - recipe: the inputs from which the run was generated.
  ///   - withProfile: whether the simulated world is described too.
  ///   - withTimeline: whether the last steps are listed too.
  package func failureReport(_ recipe: SimulationRecipe, withProfile: Bool, withTimeline: Bool) -> [String] {
    guard let violation else { return [] }
    let place = violation.node.map { " at n\($0 + 1)" } ?? ""
    var lines = [
      "VIOLATION of \(violation.checker) in seed \(seed), after \(VirtualTime(violation.atMicroseconds))\(place):",
      "  \(violation.message)",
    ]
    if withProfile { lines += ["profile \(recipe.name.rawValue)"] + profile.lines.map { "  " + $0 } }
    lines += ["faults then"] + faultLines(at: violation.atMicroseconds).map { "  " + $0 }
    lines += ["nodes then"] + nodes.map { "  " + standing(of: $0) }
    if withTimeline {
      let events = earlierEvents()
      if !events.isEmpty { lines.append("earlier events, without frames, syncs and orders") }
      lines += events.map { "  " + $0 }
      lines.append("the last steps of all nodes")
      lines += timeline().map { "  " + $0 }
      if let node = violation.node {
        let earlier = earlierSteps(of: nodes[node])
        if !earlier.isEmpty { lines.append("earlier steps of \(nodes[node].name)") }
        lines += earlier.map { "  " + $0 }
      }
    }
    lines += ["see it again", "  \(recipe.command)"]
    return lines
  }

  // MARK: Timeline

  private struct ReportedStep {
    var at: UInt64
    /// Orders steps of equal time; faults come first.
    var place: Int
    var text: String
  }

  /// The last steps of all nodes in order of time, a line each, the times aligned and the node in a column.
  package func timeline(steps: Int = reportedStepsMax) -> [String] {
    var reported = lastSteps(steps)
    guard let first = reported.first else { return [] }
    reported = sorted(reported + faultSteps(in: first.at...max(now, first.at)))
    var lines = aligned(reported)
    if let violation {
      let node = violation.node.map { "n\($0 + 1)" } ?? "--"
      lines.append("\(VirtualTime(violation.atMicroseconds))  \(node)  VIOLATION of \(violation.checker)")
    }
    return lines
  }

  private func lastSteps(_ count: Int) -> [ReportedStep] {
    // Each node keeps at least as many steps as are shown of all together, so none of the last is missing.
    sorted(nodes.flatMap { steps(of: $0).suffix(count) }).suffix(count)
  }

  private func steps(of node: SimulatedNode) -> [ReportedStep] {
    node.timeline.ordered.map { ReportedStep(at: $0.at, place: node.index, text: "\(node.name)  \($0.what.text)") }
  }

  /// The steps of one node that the timeline of all does not show any more.
  private func earlierSteps(of node: SimulatedNode) -> [String] {
    let shown = lastSteps(Self.reportedStepsMax).count { $0.place == node.index }
    return aligned(steps(of: node).dropLast(shown).suffix(Self.earlierStepsMax))
  }

  /// Events that the timeline of all does not show any more: of a cluster that stands still, the last that moved it.
  func earlierEvents(_ count: Int = reportedStepsMax) -> [String] {
    let first = lastSteps(Self.reportedStepsMax).first?.at ?? 0
    let reported = nodes.flatMap { node in
      node.timeline.events.filter { $0.at < first }.map {
        ReportedStep(at: $0.at, place: node.index, text: "\(node.name)  \($0.what.text)")
      }
    }
    return aligned(sorted(reported).suffix(count))
  }

  private func aligned(_ steps: some Collection<ReportedStep>) -> [String] {
    let times = steps.map { VirtualTime($0.at).description }
    let width = times.map(\.count).max() ?? 0
    return zip(times, steps).map { time, step in
      String(repeating: " ", count: width - time.count) + time + "  " + step.text
    }
  }

  private func sorted(_ steps: [ReportedStep]) -> [ReportedStep] {
    steps.enumerated().sorted {
      ($0.element.at, $0.element.place, $0.offset) < ($1.element.at, $1.element.place, $1.offset)
    }.map(\.element)
  }

  /// Faults that begin or end in a span of time.
  private func faultSteps(in span: ClosedRange<UInt64>) -> [ReportedStep] {
    var reported: [ReportedStep] = []
    for (index, fault) in profile.faults.enumerated() where !profile.without.contains(index) {
      if span.contains(fault.at), fault.at < lastMicrosecond {
        reported.append(ReportedStep(at: fault.at, place: -1, text: "--  fault \(index) begins: \(fault.what)"))
      }
      let end = fault.at + fault.microseconds
      if fault.lasts, span.contains(end), end < lastMicrosecond {
        reported.append(ReportedStep(at: end, place: -1, text: "--  fault \(index) ends: \(fault.what)"))
      }
    }
    if span.contains(lastMicrosecond), now > lastMicrosecond {
      reported.append(ReportedStep(at: lastMicrosecond, place: -1, text: "--  everything is healed, clients stop"))
    }
    return reported
  }

  // MARK: Faults and nodes at the failure

  /// Faults in force at a time, and those that have just ended.
  private func faultLines(at time: UInt64) -> [String] {
    if time > lastMicrosecond {
      return ["none: everything was healed at \(VirtualTime(lastMicrosecond))"]
    }
    var lines: [String] = []
    for (index, fault) in profile.faults.enumerated() where !profile.without.contains(index) && fault.at <= time {
      let end = fault.at + (fault.lasts ? fault.microseconds : 0)
      guard end + Self.aftermathMicroseconds >= time else { continue }
      let state = end > time ? "" : fault.lasts ? ", which has ended" : ", which has happened"
      lines.append("\(index): \(fault)\(state)")
    }
    return lines.isEmpty ? ["none in force, and none in the last second"] : lines
  }

  private func standing(of node: SimulatedNode) -> String {
    var words = [node.name]
    switch node.condition {
    case .running: words.append("runs")
    case .down: words.append("is down")
    case .out(let reason): words.append("is out (\(reason))")
    }
    if node.boots != 1 { words.append("started \(node.boots) times") }
    if node.pauses > 0 { words.append("paused") }
    if node.hasLostData { words.append("has lost data") }
    if let process = node.process {
      let status = process.replica.status
      let role = status.me.map { "\(process.replica.isWriter ? "writer" : "member") \($0)" } ?? "no member"
      words.append("\(role) in view \(status.view)\(status.isWedged ? " (wedged)" : "")")
      words.append("holds \(status.vector.sequences), applied \(status.applied), tentative \(status.tentative)")
      let peers = nodes.indices.filter { process.isLinked(to: $0) }.map { "n\($0 + 1)" }
      words.append("linked to \(peers.isEmpty ? "nobody" : peers.joined(separator: " "))")
    }
    return words[0] + " " + words.dropFirst().joined(separator: ", ")
  }
}

extension SimulationProfile {
  /// The plan, a fault a line, each with the index by which it can be left out.
  package var planLines: [String] {
    faults.enumerated().map { index, fault in "\(index): \(fault)\(without.contains(index) ? ", left out" : "")" }
  }
}

extension Fault {
  /// Whether a report shows it as in force for its duration; a crashed node is down that long.
  fileprivate var lasts: Bool { kind.lasts || [.crash, .powerLoss, .restore].contains(kind) }
}
