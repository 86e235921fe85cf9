import EventLog
import Oracle
import OrderBook
import Primitives
import Replica

/// Checks that the reports that a client receives about its commands are consistent.
///
/// - Each report follows from the previous report. It revokes a fill only if it is marked as a correction.
/// - No report revokes a fill that was reported as final, and no report follows a final, terminal report.
/// - Once everything is final, the last report is marked as final, and matches the state that `LotTracker` derives from
///   the final events.
///
/// Reports from a node whose book is corrupted are exempt. A restart of the node discards its earlier reports.
struct ReportsChecker: Checker {
  let name = "reports"

  private struct Reported {
    var fills: [OrderFill] = []
    var last: OrderReport?
    /// How many of the fills were reported as final.
    var finalFills = 0
  }

  private var tracker = LotTracker()
  /// For each node's present process: the entries that it follows, and its reports. The dictionary is looked up only.
  private var followed: [[Dot]]
  private var clientReports: [[Dot: Reported]]
  /// Orders that were tracked through a damaged book. Their reports may be arbitrarily wrong.
  private var ignored: [Set<Dot>]
  /// Maps a void order to its first resubmission that became final. Used only for lookups.
  private var again: [Dot: Dot] = [:]
  /// The rejection of each final transfer, change, cancel-after, list and replacement, or nil if it took effect.
  /// Looked up only.
  private var outcomeByEntry: [Dot: RejectCause?] = [:]

  init(nodes: Int) {
    followed = Array(repeating: [], count: nodes)
    clientReports = Array(repeating: [:], count: nodes)
    ignored = Array(repeating: [], count: nodes)
  }

  mutating func started(_ node: SimulatedNode, _ world: Simulation) {
    // Clients of the old process have lost their connections.
    followed[node.index].removeAll()
    clientReports[node.index].removeAll()
    ignored[node.index].removeAll()
  }

  mutating func faultBegan(_ fault: Fault, _ world: Simulation) {
    // A node that only lies in attestations still sends its clients correct reports.
    guard fault.kind.isDamage, fault.kind != .falseAttestation else { return }
    ignored[fault.node].formUnion(followed[fault.node])
    followed[fault.node].removeAll()
    clientReports[fault.node].removeAll()
  }

  mutating func followed(_ entries: [Acknowledged], _ node: SimulatedNode, _ world: Simulation) {
    for entry in entries {
      switch entry.command {
      case .order, .transfer, .change, .cancelAfter, .rememberIDs, .rememberTransfers, .lockPayouts, .reconcile,
        .account, .list,
        .replace:
        break
      case .instrument, .cancel, .amend, .cancelAll, .tick, .adoptRules: continue
      }
      if node.damage == nil, !node.forkedOrigins.contains(entry.dot.origin) {
        followed[node.index].append(entry.dot)
      } else {
        ignored[node.index].insert(entry.dot)
      }
    }
  }

  mutating func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String? {
    for report in reports where !ignored[node.index].contains(report.entry) {
      var entry = clientReports[node.index][report.entry] ?? Reported()
      guard report.fillsStanding <= entry.fills.count else {
        return "\(report) lets \(report.fillsStanding) fills stand, but only \(entry.fills.count) were reported"
      }
      if report.fillsStanding < entry.fills.count, !report.isCorrection {
        return "\(report) revokes fills but is not a correction"
      }
      if report.fillsStanding < entry.finalFills { return "\(report) revokes fills that were reported as final" }
      if let last = entry.last, last.isFinal, last.state.isTerminal {
        return "\(report) follows \(last), which was final and terminal"
      }
      entry.fills = entry.fills.prefix(report.fillsStanding) + report.newFills
      let filled = entry.fills.reduce(0) { $0 + $1.quantityLots }
      if filled != report.filledLots { return "\(report) does not match its fills, which add up to \(filled)" }
      if report.isFinal { entry.finalFills = entry.fills.count }
      entry.last = report
      clientReports[node.index][report.entry] = entry
    }
    return nil
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard item.entry.command != nil || !item.events.isEmpty else { return nil }
    if let first = item.entry.command?.copiedDot, again[first] == nil { again[first] = item.dot }
    if item.entry.command?.isLoggedOnce == true || !item.listed.isEmpty {
      outcomeByEntry.updateValue(item.rejection, forKey: item.dot)
    }
    if let first = item.replacing?.dot { outcomeByEntry.updateValue(item.rejection(of: first), forKey: first) }
    // `ConservationChecker` reports mistakes in the events themselves.
    try? tracker.follow(item.entry.command, at: item.dot, stamp: item.entry.stamp, item.events)
    return nil
  }

  mutating func end(_ world: Simulation) -> String? {
    guard world.isEverybodyRunning else { return nil }
    for node in world.nodes {
      for dot in followed[node.index] {
        let isVoid = world.views.isVoid(dot)
        let last = clientReports[node.index][dot]?.last
        if isVoid, again[dot] == nil {
          // It could not be sent again, or its node cannot any more.
          // `OutcomesChecker` judges the reason.
          if last?.state == .rejected && last?.isFinal == true || last?.state == .expired || node.hasLostData {
            continue
          }
          return "\(dot) is void and was last reported as \(last.map { "\($0.state)" } ?? "nothing")"
        }
        if let rejection = outcomeByEntry[again[dot] ?? dot] {
          let (state, reason): (EntryState, UInt8) = rejection.map { (.rejected, $0.rawValue) } ?? (.done, 0)
          if let last, last.isFinal, last.state == state, last.reason == reason { continue }
          return
            "\(dot) is \(state) with reason \(reason), and was last reported as \(last.map { "\($0)" } ?? "nothing")"
        }
        guard let account = tracker[again[dot] ?? dot] else { return "\(dot) is final nowhere" }
        guard let last else { return "\(dot) is \(account.status) but was never reported" }
        // An order past its expiry is reported as expired before an entry removes it from the book.
        if last.state == .expired, !account.status.isTerminal, account.order.expiry > .zero { continue }
        if last.state != EntryState(account.status) || Int128(last.filledLots) != account.lots.filled {
          return "\(dot) was last reported as \(last.state), \(last.filledLots) filled; it is \(account.status), "
            + "\(account.lots.filled) filled"
        }
        if !last.isFinal { return "\(dot) is \(account.status) for good, but was not reported to its client as final" }
      }
    }
    return nil
  }
}
