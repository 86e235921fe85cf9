import Primitives

/// A damaged or missing part of a stored log, between two known ends. It may be one batch or the whole log.
public struct LogHole: Equatable, Sendable {
  public var origin: OriginIndex
  /// The end of the last batch before the hole.
  public var before: Head
  public var through: UInt64
  /// The intact batch after the hole; nil if the hole is at the end of the log.
  public var next: LogRow?
  /// The chain hash at the end of the log, if the hole is there and the hash is known.
  public var end: Hash256?

  public init(origin: OriginIndex, before: Head, through: UInt64, next: LogRow?, end: Hash256?) {
    self.origin = origin
    self.before = before
    self.through = through
    self.next = next
    self.end = end
  }

  /// The part of a log that recovery cut off.
  public init(cutOffBy damage: LogDamage) {
    self.init(
      origin: damage.origin, before: Head(sequence: damage.sequence - 1, hash: .zero),
      through: damage.sequence - 1 + max(1, damage.entriesLost), next: nil, end: nil)
  }

  /// The first part of the hole, which these batches fill.
  /// - Precondition: there is a batch.
  public func beginning(filledBy batches: [Batch]) -> LogHole {
    let last = batches[batches.count - 1]
    return LogHole(origin: origin, before: before, through: last.lastSequence, next: nil, end: last.hash)
  }

  /// Whether the batches begin and end where the hole does, and link to the chain on both sides.
  public func isFilled(by batches: [Batch], _ sha: SHA256) -> Bool {
    var head = before
    for batch in batches {
      guard batch.origin == origin, batch.firstSequence == head.sequence + 1,
        HashChain.link(previous: head.hash, bytes: batch.bytes, sha) == batch.hash
      else { return false }
      head = batch.head
    }
    return head.sequence == through && next?.isLinked(to: head.hash, sha) ?? (end == nil || head.hash == end)
  }
}

/// Collects batches from peers, in order, to fill a `LogHole`. A running node and `rialto verify --repair` both use it.
package struct HoleFiller: Sendable {
  package let hole: LogHole
  /// The caller adds what `next` returned, and checks signatures.
  package var batches: [Batch] = []

  package init(_ hole: LogHole) { self.hole = hole }

  /// The missing part starts after this.
  package var head: Head { batches.last?.head ?? hole.before }
  package var isComplete: Bool { head.sequence == hole.through }

  /// Whether this is the next missing batch, and ends inside the hole.
  package func needs(_ batch: BatchHeader) -> Bool {
    batch.origin == hole.origin && batch.firstSequence == head.sequence + 1 && batch.lastSequence <= hole.through
  }

  /// Decodes a batch that it `needs`, linked to those before it.
  package func next(_ sealed: SealedBatch, _ sha: SHA256) -> Batch? {
    try? Batch.decode(sealed, previous: head.hash, sha)
  }

  /// The part of the hole that the batches fill; nil if they reach its end but do not link to the log after it.
  /// - Precondition: there is a batch, or the hole is empty.
  package func filledPart(_ sha: SHA256) -> LogHole? {
    guard isComplete else { return hole.beginning(filledBy: batches) }
    return hole.isFilled(by: batches, sha) ? hole : nil
  }
}
