import EventLog
import Logging
import NIOCore
import ReadModel
import Replica
import RialtoClient
import Storage

/// Passes final entries to the read model, the subscribers and the history tables. After a repair or a reload, it
/// rebuilds the read model and the history tables.
final class FinalFeed: NodePart {
  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let history: HistoryKeeper
  private let readModel: NodeReadModel
  private let links: PeerLinks
  private let market: MarketSubscriptions
  private let followers: FinalSubscriptions
  private let reads: Gatekeeper
  private let peerQueries: PeerQueries
  private let historyRepair: HistoryRepair

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ history: HistoryKeeper, _ readModel: NodeReadModel, _ links: PeerLinks,
    _ market: MarketSubscriptions, _ followers: FinalSubscriptions, _ reads: Gatekeeper, _ peerQueries: PeerQueries,
    _ historyRepair: HistoryRepair
  ) {
    (self.driver, self.disk, self.history, self.readModel, self.links) = (driver, disk, history, readModel, links)
    (self.market, self.followers, self.reads, self.peerQueries) = (market, followers, reads, peerQueries)
    self.historyRepair = historyRepair
  }

  /// Only `Runtime.publishFinal` leads here: in each turn, and before the `Gatekeeper` lets a client read. So a reader
  /// finds the read model level with the final book, and never has to ask for that.
  func publish() {
    let run = replica.takeFinalRun()
    if takeForRepair(run) { return }
    readModel.bounds.isHistoryNear = history.backlog.isKeeping
    readModel.bounds.stored = (disk.history.counts.entries, disk.history.counts.fills)
    let encoded = readModel.apply(run, room: followers.room)
    market.collect(run)
    if encoded.news.changesListings { market.requestRound() }
    if !history.append(run) { replica.reuse(consume run) }
    followers.publish(encoded)
  }

  /// The book has failed verification: drops everything that was derived from it.
  func distrustBook() {
    market.dropTrades()
    disk.forgetReadModel()
    for session in market.removeAll() + followers.removeAll() { session.drop(ClientError.wrongBookGoodbye) }
  }

  /// Saves the read model, and fetches a complete one from a peer if this one began with a snapshot.
  /// - Precondition: a turn has just ended, so every final entry is published.
  func tendReadModel() {
    if replica.isBookProven, phase.isActive { tendRepair() }
    guard replica.healthState.serves, phase.isActive else { return }
    if readModel.beginAsking(at: .now()) { fetchReadModel() }
    if let before = readModel.adopt() {
      logger.info("fetched balances, candles and the times of open orders from another member")
      followers.resubscribe(after: before)
    }
    readModel.saveIfNeeded(to: disk)
  }

  // MARK: Repairs

  private func tendRepair() {
    let peers = replica.isOnlyMember ? nil : links.reachablePeers
    let isLogSound = !replica.findings.findings.contains { $0.cause == .logDamage && $0.state.isOpen }
    switch historyRepair.tend(finalEntries: replica.finalEntries, peers: peers, isLogSound: isLogSound) {
    case nil: break
    case .lostSnapshot?: driver.input(.rewindFailed)
    case .corrected(let rows)?: driver.input(.rowsCorrected(rows))
    case .finished(let state)?:
      readModel.reset(to: state ?? ReadModelState(finalBookOf: &replica), needsSaving: true)
      replica.noteHistoryDerived()
    }
  }

  /// - Returns: whether the history tables are under repair. The read model and subscribers then do not get the run.
  private func takeForRepair(_ run: AppliedRun) -> Bool {
    if let rewind = run.rewind {
      historyRepair.begin(at: rewind.snapshot)
      // Its replacement needs the memory.
      readModel.reset(to: ReadModelState(), needsSaving: false)
    }
    guard historyRepair.isInFlight else { return false }
    _ = history.append(run)
    historyRepair.keep(run)
    return true
  }

  private func fetchReadModel() {
    peerQueries.fetchReadModel(from: links.reachablePeers) { [self] fetched in
      readModel.endAsking(with: fetched, at: .now())
      driver.scheduleTurn()
    }
  }

  func willReadLog() {
    historyRepair.reset(isRepairing: replica.findings.openOfBook != nil)
    if historyRepair.isInFlight { return readModel.reset(to: ReadModelState(), needsSaving: false) }
    reads.admitOwn { [self] in
      if readModel.load(restoredEntries: replica.restoredEntries, $0, logger: logger) { return }
      readModel.reset(to: ReadModelState(finalBookOf: &replica), needsSaving: false)
    }
  }
}
