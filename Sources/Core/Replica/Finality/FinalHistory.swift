import EventLog
import OrderBook
import Primitives

/// Derives checkpoints and fills from final entries, and checks the members' attestations against them.
///
/// `HistoryReplay` and `Rebuild` both use it. A running replica performs the same steps on packed entries, in
/// `Replica.auditFinal`.
struct FinalHistory: ~Copyable {
  var keeper: CheckpointKeeper
  var ledger = FillLedger()
  /// Final fills since the beginning of the log.
  private(set) var fills: UInt64 = 0
  /// The number of a fill to leave out, as a faulty replica would; 0 for none.
  var omittedFill: UInt64 = 0

  init(cluster: Hash256) { keeper = CheckpointKeeper(cluster: cluster) }

  mutating func restore(_ state: borrowing SnapshotContents) {
    keeper.restore(state)
    ledger.restore(state.homes)
    fills = state.finalFills
  }

  /// Appends the next final entry and its events.
  /// - Returns: the difference, if the entry attests something that the log does not lead to.
  mutating func append(
    _ dot: Dot, _ entry: Entry, _ events: EngineEvents, of engine: borrowing MatchingEngine
  ) -> HistoryDifference? {
    keeper.addEntry(dot, entry)
    keeper.addEvents(events, budgetsSince: engine.budgetsSince)
    for case .filled(let fill) in events {
      fills += 1
      if fills == omittedFill { continue }
      let attestation = FillAttestation(fill)
      keeper.addFill(attestation)
      ledger.derive(attestation, at: entry.stamp, quotasSince: engine.quotasSince)
    }
    switch entry.payload {
    case .command: return nil
    case .fill(let fill): return ledger.compare(fill, isOwn: false) == .wrong ? .fill(entry: dot, fill) : nil
    case .checkpoint(let attestation): return keeper.compare(attestation, by: dot.origin).map { .attestation($0) }
    }
  }

  /// Closes the open second, `number`. The engine has applied exactly the entries up to its end.
  mutating func close(
    _ number: UInt64, _ engine: inout MatchingEngine, _ sha: SHA256
  ) -> (checkpoint: Checkpoint, isAttested: Bool, differences: [CheckpointKeeper.Difference]) {
    keeper.close(bookHash: Replica.bookHash(at: Checkpoint.boundary(number), of: &engine), sha)
  }
}

/// A mismatch between an attestation and the result of replaying the log.
package enum HistoryDifference: Equatable, Sendable {
  /// A member published a fill that did not happen.
  case fill(entry: Dot, FillAttestation)
  /// A member attests a different checkpoint.
  case attestation(CheckpointKeeper.Difference)
}
