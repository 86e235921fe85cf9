import OrderBook
import Primitives
import Replica

/// The incidents (losses of final entries) that a node knows in addition to those in its book: the restore that created
/// its cluster, and the set-backs in its file `incidents`. In a set-back, a majority of the members has restarted from
/// older copies of their data.
///
/// The file keeps a payout lock in force until the entry that records the lock is final. Before protocol version 5
/// there is no such entry.
final class KnownIncidents {
  /// An `Incident`.
  static let frameType: UInt8 = 0x3b

  private let file: IncidentFile
  private let restore: Incident?
  /// Reconciled ones too, so that their evidence never locks again.
  private(set) var setBacks: [Incident]
  private var isSaved = true
  /// The newest open set-back that the node's log has named.
  var announced: Incident?
  /// The book's records when `open` last found no incident. A reconciliation counts only when it is final, so that
  /// result holds until the records or `setBacks` change.
  private var settled: (count: Int, newest: Stamp?)?

  init(_ configuration: NodeConfiguration) throws(StartError) {
    file = IncidentFile(in: configuration.dataDirectory)
    restore = configuration.genesis.restores.last?.incident
    setBacks = try file.load()
  }

  /// - Returns: whether it is news.
  func add(_ incident: Incident) -> Bool {
    guard !incident.isRestore, !setBacks.contains(incident) else { return false }
    (setBacks, isSaved) = (setBacks.suffix(IncidentRecord.countMax - 1) + [incident], false)
    settled = nil
    return true
  }

  func saveIfNeeded() throws(StartError) {
    if !isSaved { try file.save(setBacks) }
    isSaved = true
  }

  /// One incident for each loss that awaits its reconciliation. A lock counts at once, a reconciliation when final.
  func open(in book: borrowing MatchingEngine, finalThrough final: Stamp, of cluster: Hash256) -> [Incident] {
    let records = book.incidentRecords
    if let settled, settled == (records.count, records.last?.stamp) { return [] }
    let all = (restore.map { [$0] } ?? []) + records.filter { !$0.isReconciliation }.map(\.incident) + setBacks
    var covering = records.filter { $0.isReconciliation && $0.stamp <= final }.map(\.incident)
    for incident in all where book.hasTransfer(reconciling: incident, of: cluster, through: final) {
      covering.append(incident)
    }
    let reconciled = covering.count
    for incident in all where !covering.contains(where: { $0.covers(incident) }) { covering.append(incident) }
    settled = covering.count == reconciled ? (records.count, records.last?.stamp) : nil
    return Array(covering[reconciled...])
  }
}

extension Incident {
  func reconcilingTransfer(in cluster: Hash256) -> Transfer {
    isRestore ? Transfer(reconciling: cluster) : Transfer(reconcilingLossAt: evidence)
  }
}

extension MatchingEngine {
  fileprivate func hasTransfer(reconciling incident: Incident, of cluster: Hash256, through final: Stamp) -> Bool {
    let id = incident.reconcilingTransfer(in: cluster).id
    return hasForgotten(reconciliation: id) || transfer(id, owner: nil).map { $0.stamp <= final } ?? false
  }
}
