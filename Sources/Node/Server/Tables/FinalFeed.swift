import EventLog
import Logging
import NIOCore
import Present
import Replica
import RialtoClient
import Storage

/// Passes final entries to the read model, the subscribers and the history tables. After a repair or a reload, it
/// rebuilds the read model and the history tables.
final class FinalFeed: NodePart {
  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let tables: TableKeeper
  private let present: NodePresent
  private let links: PeerLinks
  private let market: MarketSubscriptions
  private let followers: FinalSubscriptions
  private let reads: Gatekeeper
  private let peerQueries: PeerQueries
  private let tableRepair: TableRepair

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ tables: TableKeeper, _ present: NodePresent, _ links: PeerLinks,
    _ market: MarketSubscriptions, _ followers: FinalSubscriptions, _ reads: Gatekeeper, _ peerQueries: PeerQueries,
    _ tableRepair: TableRepair
  ) {
    (self.driver, self.disk, self.tables, self.present, self.links) = (driver, disk, tables, present, links)
    (self.market, self.followers, self.reads, self.peerQueries) = (market, followers, reads, peerQueries)
    self.tableRepair = tableRepair
  }

  func collectFinal() {
    guard replica.finalRunCount > 0 else { return }
    let run = replica.takeFinalRun()
    if takeForRepair(run) { return }
    present.bounds.areTablesNear = tables.backlog.isKeeping
    present.bounds.stored = (disk.tables.counts.entries, disk.tables.counts.fills)
    let encoded = present.apply(run, room: followers.room)
    market.collect(run)
    if encoded.news.changesListings { market.requestRound() }
    if !tables.append(run) { replica.reuse(consume run) }
    followers.publish(encoded)
  }

  /// The book has failed verification: drops everything that was derived from it.
  func distrustBook() {
    market.dropTrades()
    disk.forgetPresent()
    for session in market.removeAll() + followers.removeAll() { session.drop(ClientError.wrongBookGoodbye) }
  }

  /// Saves the read model, and fetches a complete one from a peer if this one began with a snapshot.
  func tendPresent() {
    collectFinal()
    if replica.isBookProven, phase.isActive { tendRepair() }
    guard replica.healthState.serves, phase.isActive else { return }
    if present.beginAsking(at: .now()) { fetchPresent() }
    if let before = present.adopt() {
      logger.info("fetched balances, candles and the times of open orders from another member")
      followers.resubscribe(after: before)
    }
    present.saveIfNeeded(to: disk)
  }

  // MARK: Repairs

  private func tendRepair() {
    let peers = replica.isOnlyMember ? nil : links.reachablePeers
    let isLogSound = !replica.findings.findings.contains { $0.cause == .logDamage && $0.state.isOpen }
    switch tableRepair.tend(finalEntries: replica.finalEntries, peers: peers, isLogSound: isLogSound) {
    case nil: break
    case .lostSnapshot?: driver.input(.rewindFailed)
    case .corrected(let rows)?: driver.input(.rowsCorrected(rows))
    case .finished(let state)?:
      present.reset(to: state ?? PresentState(finalBookOf: &replica), needsSaving: true)
      replica.noteTablesDerived()
    }
  }

  /// - Returns: whether the history tables are under repair. The read model and subscribers then do not get the run.
  private func takeForRepair(_ run: AppliedRun) -> Bool {
    if let rewind = run.rewind { tableRepair.begin(at: rewind.snapshot) }
    guard tableRepair.isUnderWay else { return false }
    _ = tables.append(run)
    tableRepair.keep(run)
    return true
  }

  private func fetchPresent() {
    peerQueries.fetchPresent(from: links.reachablePeers) { [self] fetched in
      present.endAsking(with: fetched, at: .now())
      driver.scheduleTurn()
    }
  }

  func willReadLog() {
    tableRepair.reset(isRepairing: replica.findings.openOfBook != nil)
    if tableRepair.isUnderWay { return present.reset(to: PresentState(), needsSaving: false) }
    reads.admitOwn { [self] in
      if present.load(restoredEntries: replica.restoredEntries, $0, logger: logger) { return }
      present.reset(to: PresentState(finalBookOf: &replica), needsSaving: false)
    }
  }
}
