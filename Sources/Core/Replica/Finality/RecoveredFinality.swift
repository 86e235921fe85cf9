import EventLog
import Primitives

/// Determines how much of the stored log a starting node may treat as final immediately.
///
/// The history tables hold only final entries, so the log is final up to their position. But they may contain
/// entries that the log has lost. In that case the log must be read a second time, with a lower final timestamp, so
/// that no lost entry sorts before a final one. Otherwise the node would refuse the lost entry when peers send it
/// again. The history tables keep their rows, which were derived from the complete log.
///
/// ```swift
/// var finality = RecoveredFinality(origins: register.count, historyPosition: position, auditedEntries: entries)
/// configuration.finalStamp = finality.finalStamp       // for the first pass, which gives `read` every batch
/// if let lowered = finality.loweredFinalStamp { … }    // for a second pass, with a new replica
/// ```
public struct RecoveredFinality: Sendable {
  /// Everything at or before it is final, if the log has lost nothing of that: `ReplicaConfiguration.finalStamp`.
  public let finalStamp: Stamp
  private let historyPosition: OrderKey
  private let auditedEntries: UInt64
  /// The number of entries in the log at or before the position of the history tables.
  private var foundEntries: UInt64 = 0
  /// For each origin, the newest timestamp that remains in its log.
  private var newest: [Stamp]

  /// - Parameters:
  ///   - origins: how many origins the register has.
  ///   - historyPosition: the sort key of the last entry passed to the history tables; zero if there was none.
  ///   - auditedEntries: how many entries were passed to them.
  ///   - base: by origin index, the prefix that a snapshot covers, at or before that position. The log is read from
  ///     there on.
  public init(origins: Int, historyPosition: OrderKey, auditedEntries: UInt64, base: [LogBase] = []) {
    self.historyPosition = historyPosition
    self.auditedEntries = auditedEntries
    // Entries of other origins with the same timestamp as the position may or may not be final.
    finalStamp = historyPosition.stamp > .zero ? Stamp(historyPosition.stamp.value - 1) : .zero
    newest = Array(repeating: .zero, count: origins)
    for (index, base) in base.enumerated() where index < origins {
      newest[index] = base.stamp
      foundEntries += base.head.sequence
    }
  }

  /// Takes note of a batch that the log still has.
  /// - Precondition: its origin is in the register; batches of one origin come in order.
  public mutating func read(_ batch: Batch) {
    newest[batch.origin.int] = batch.lastStamp
    let isWhole = batch.lastKey <= historyPosition
    foundEntries += UInt64(
      isWhole
        ? batch.entries.count
        : batch.entries.prefix { OrderKey(stamp: $0.stamp, origin: batch.origin) <= historyPosition }.count)
  }

  /// Valid once the whole log is read. Nil if the log has every entry of the history tables. Otherwise, the timestamp
  /// that may count as final when the log is read again: an origin's lost entries are all later than its remaining
  /// ones.
  public var loweredFinalStamp: Stamp? {
    foundEntries < auditedEntries ? min(finalStamp, newest.min() ?? .zero) : nil
  }
}
