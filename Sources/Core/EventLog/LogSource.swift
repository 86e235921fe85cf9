import Primitives

/// The index entry of a stored batch.
public struct BatchLocation: Equatable, Sendable {
  /// The key by which the source finds the row.
  public var row: Int64
  public var firstSequence: UInt64
  public var firstStamp: Stamp
  public init(row: Int64, firstSequence: UInt64, firstStamp: Stamp) {
    self.row = row
    self.firstSequence = firstSequence
    self.firstStamp = firstStamp
  }
}

/// One stored batch as it was read from disk: its bytes, and the other columns of its row.
///
/// A row is not validated until `verdict` is called, so it may hold values that are impossible for a batch.
public struct LogRow: Equatable, Sendable {
  public var origin: Int64
  public var firstSequence, lastSequence: UInt64
  public var firstStamp, lastStamp: Stamp
  public var view: UInt64
  /// The chain hash up to and including this batch; nil if the stored value is invalid.
  public var hash: Hash256?
  /// Nil if the stored value is invalid.
  public var signature: Signature?
  public var bytes: [UInt8]

  public init(
    origin: Int64, firstSequence: UInt64, lastSequence: UInt64, firstStamp: Stamp, lastStamp: Stamp, view: UInt64,
    hash: Hash256?, signature: Signature?, bytes: [UInt8]
  ) {
    self.origin = origin
    self.firstSequence = firstSequence
    self.lastSequence = lastSequence
    self.firstStamp = firstStamp
    self.lastStamp = lastStamp
    self.view = view
    self.hash = hash
    self.signature = signature
    self.bytes = bytes
  }

  public init(_ batch: Batch) {
    self.init(
      origin: Int64(batch.origin.value), firstSequence: batch.firstSequence, lastSequence: batch.lastSequence,
      firstStamp: batch.firstStamp, lastStamp: batch.lastStamp, view: batch.view, hash: batch.hash,
      signature: batch.signature, bytes: batch.bytes)
  }

  package var originIndex: OriginIndex { OriginIndex(UInt32(clamping: origin)) }
  package var head: Head { Head(sequence: lastSequence, hash: hash ?? .zero) }
  /// Nil if the row has no signature.
  package var sealed: SealedBatch? { signature.map { SealedBatch(bytes: bytes, view: view, signature: $0) } }
}

/// A stored log that `LogRecovery` can read. It has one row per batch, keyed by origin and first sequence number.
///
/// It returns rows without validating them. The rows MUST NOT change during a recovery.
public protocol LogSource {
  /// Why a read failed; that is never damage to a batch.
  associatedtype Failure: Error

  /// All origins of which there is a row, each once.
  func origins() throws(Failure) -> [OriginIndex]

  /// The first `max` places of an origin whose first sequence is above `sequence`, in ascending order of it.
  func places(of origin: OriginIndex, after sequence: UInt64, max: Int) throws(Failure) -> [BatchLocation]

  /// The row at a place; nil if the index names one that is not there.
  func row(_ place: BatchLocation) throws(Failure) -> LogRow?

  /// Counts an origin's rows that start at `sequence` or later, and the sequences from there through the last one that
  /// they claim. Both are zero if there is no such row.
  func extent(of origin: OriginIndex, from sequence: UInt64) throws(Failure) -> (batches: Int, entries: UInt64)
}
