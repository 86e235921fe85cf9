import EventLog
import Gossip
import Membership
import Primitives

/// Keeps the cost of sealed origins constant: fetches and serves their archive, and retires their logs.
///
/// A log is *retired* once the entered view has archived its origin, and it is final and on disk here to its end. Its
/// batches leave memory, and views, vectors, digests and ticks skip it.
/// - Source: `docs/internals/formats.md`.
extension Replica {
  /// A recovery retires logs once in this many origins.
  static let recoveredOriginsPerRetirement = 256

  // MARK: The archive

  mutating func receive(_ signed: SignedViewMessage, from peer: PeerIndex) {
    guard case .decided(let decision) = signed.message, !decision.value.isWhole else { return change(.message(signed)) }
    guard decision.value.rules <= configuration.rulesMax else { return }
    let (known, micros) = (views.newestKnown.value, now.monotonicMicroseconds)
    performArchiveStep(archiveFetch.receive(decision, from: peer, known: known, nowMicroseconds: micros), peer)
  }

  mutating func receive(_ message: ArchiveMessage, from peer: PeerIndex) {
    let (known, micros) = (views.newestKnown.value, now.monotonicMicroseconds)
    switch message {
    case .request(let first): send(.archive(ArchiveMessage(answering: first, from: known)), to: peer)
    case .pages(let first, let pages):
      performArchiveStep(
        archiveFetch.receive(pages, first: first, from: peer, known: known, nowMicroseconds: micros), peer)
    }
  }

  private mutating func performArchiveStep(_ step: ArchiveFetch<PeerIndex>.Step, _ peer: PeerIndex) {
    switch step {
    case .wait: break
    case .ask(let request): send(.archive(request), to: peer)
    case .done(let decision): change(.decision(decision))
    }
  }

  // MARK: Retiring

  /// The logs that are not retired, and that a value knows.
  func activeOrigins(of value: ViewValue) -> [OriginIndex] {
    let count = value.base.count
    return orderedLog.active.prefix { $0 < count }.map { OriginIndex(UInt32($0)) }
  }

  mutating func retireLogs() {
    guard views.value.archivePages > 0 else { return }
    let retired = orderedLog.retire(where: views.value.isArchived)
    guard !retired.isEmpty else { return }
    gossip.forgetLogs { [logs = orderedLog.logs] in $0.int < logs.count && logs[$0.int].isRetired }
    for origin in retired {
      audit.fills.release(origin)
      addresses.forget(origin)
    }
  }

  // MARK: Vectors

  var hasRetiredLogs: Bool { orderedLog.active.count < orderedLog.logs.count }

  /// Sends a peer how far this node has acked each log.
  mutating func announceVector(to peer: PeerIndex) {
    guard hasRetiredLogs else { return send(.vector(orderedLog.ackedVector), to: peer) }
    let ends = orderedLog.active.map {
      Dot(origin: OriginIndex(UInt32($0)), sequence: orderedLog.logs[$0].acked.sequence)
    }
    send(.logs(ActiveLogs(originCount: orderedLog.logs.count, ends: ends)), to: peer)
  }

  mutating func receive(_ logs: ActiveLogs, from peer: PeerIndex) {
    let base = views.newestKnown.value.base
    var vector = VersionVector()
    for index in orderedLog.active {
      let origin = OriginIndex(UInt32(index))
      // A retired log reaches its base in every view.
      vector[origin] = logs[origin] ?? (index < base.count ? base[index].sequence : 0)
    }
    // A peer that has retired this node's own log does not say where it ends.
    if let me, logs[me] == nil { return gossip.receiveVector(vector, from: peer) }
    receive(vector, from: peer)
  }
}
