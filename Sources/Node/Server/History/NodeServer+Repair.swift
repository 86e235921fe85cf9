import EventLog
import Logging
import NIOCore
import Present
import Replica

/// Derives the tables and the present again after a repair or a reload.
extension NodeServer {
  func tendRepair() {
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

  func takeForRepair(_ run: AppliedRun) -> Bool {
    if let rewind = run.rewind { tableRepair.begin(at: rewind.snapshot) }
    guard tableRepair.isUnderWay else { return false }
    _ = tables.append(run)
    tableRepair.keep(run)
    return true
  }

  func fetchPresent() {
    peerQueries.fetchPresent(from: links.reachablePeers) { [self] fetched in
      present.endAsking(with: fetched, at: .now())
      driver.scheduleTurn()
    }
  }

  package func willReadLog() {
    tableRepair.reset(isRepairing: replica.findings.openOfBook != nil)
    pruner.reset()
    fetcher.reset()
    adminFetcher.reset()
    if tableRepair.isUnderWay { return present.reset(to: PresentState(), needsSaving: false) }
    reads.admitOwn { [self] in
      if present.load(restoredEntries: replica.restoredEntries, $0, logger: logger) { return }
      present.reset(to: PresentState(finalBookOf: &replica), needsSaving: false)
    }
  }
}
