import Formats
import Gossip
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Wire

/// Stores the evidence of lost final entries, and spreads it to all nodes.
/// - Source: `docs/internals/views.md`, rule 41.
extension NodeServer {
  private static let incidentsInStatusMax = 64

  /// An observer's word locks nothing, even if it was a member once.
  var mayTestify: Bool { configuration.wantsMembership || replica.member != nil }

  func lockPayouts(for incident: Incident) {
    guard !incidents.setBacks.contains(where: { $0.covers(incident) }), incidents.add(incident) else {
      return
    }
    tendIncidents()
    for (peer, _) in links.all { sendIncidents(to: peer) }
  }

  /// Reaches the writers if this node is none, and all upgraded nodes before rules 5.
  func sendIncidents(to peer: PeerIndex) {
    // Earlier versions end a link at a frame that they do not know.
    guard mayTestify, let link = links[peer], replica.rules(of: peer) ?? .first >= .budgets else { return }
    for incident in incidents.setBacks where !isInBook(incident) {
      link.write(type: KnownIncidents.frameType, body: incident.bytes)
      link.flush()
    }
  }

  func receiveIncident(_ frame: Frame, from peer: PeerIndex) throws(CodecError) {
    let incident = try frame.decode(Incident.init(from:))
    if replica.origin(of: peer) != nil, incidents.add(incident) { tendIncidents() }
  }

  /// Called every second, because a write may fail and an entry may become void.
  func tendIncidents() {
    do {
      try incidents.saveIfNeeded()
    } catch {
      logger.error("cannot store the lock of payouts: \(error)")
    }
    let open = openSetBacks
    if exchange(&incidents.announced, with: open.last) != open.last, let text = advice(on: open) {
      logger.critical("\(text)")
    }
    guard logsIncidents, replica.isReady, let incident = open.first(where: { !isInBook($0) }) else { return }
    // No client has session 0.
    driver.input(
      .submit(
        Submission(session: SessionID(0), firstRequest: 0, commands: [.lockPayouts(incident)], wantsReports: false)))
  }

  /// Called every second. A peer ignores the word of a member whose admission it has not seen yet.
  func repeatIncidents() {
    guard !openSetBacks.isEmpty else { return }
    for (peer, _) in links.all { sendIncidents(to: peer) }
  }

  private func isInBook(_ incident: Incident) -> Bool {
    replica.withBook { $0.incidentRecords.contains { $0.incident.covers(incident) } }
  }

  func addIncidents(to status: inout NodeStatus) {
    let open = openIncidents
    status.awaitsReconciliation =
      !open.isEmpty || !replica.healthState.serves && !configuration.genesis.restores.isEmpty
    status.incidents = open.prefix(Self.incidentsInStatusMax).map(\.bytes)
    status.payoutLock = advice(on: openSetBacks)
    guard open.contains(where: \.isRestore) else { return }
    status.payoutLock? += ". The cluster was also restored: book the withdrawals since its backup too"
  }

  private func advice(on setBacks: [Incident]) -> String? {
    guard let since = setBacks.map(\.since).min(), let through = setBacks.map(\.through).max() else { return nil }
    let survivor = setBacks.last?.survivor.flatMap { replica.registered($0)?.name } ?? "a member"
    let start = since == .zero ? "its start" : UTCTime.text(seconds: since.second)
    return """
      withdrawals are locked: disks were set back, and the cluster lacks final entries between \(start) and \
      \(UTCTime.text(seconds: through.second + 1)) that \(survivor) has. Repeat the lost deposits, book the lost \
      withdrawals with --paid-out, and run `rialto funds reconcile`. Or stop all nodes, and run `rialto restore` on \
      the directory of \(survivor)
      """
  }
}
