import Primitives

/// A hash over one second of final history: its entries, its fills, the book at its end, and the previous checkpoint.
///
/// Checkpoint `n` has its boundary at `n` seconds since 1970. Its interval is the second before the boundary: the
/// entries with timestamps from `n - 1` s up to, but excluding, `n` s. A `Batch` lies within one such interval. The
/// checkpoint is closed once all those entries are final.
///
/// A second without a final entry has no checkpoint, so the final log alone determines which checkpoints exist. The
/// chain skips empty seconds: `previous` is the checkpoint of the last second that had entries, however long ago, and
/// the two numbers show the size of the gap. An order that expires in an empty second is missing from the book of the
/// next checkpoint. So all replicas have the same checkpoints, and two equal checkpoints imply equal histories.
///
/// ```
/// hash  = SHA-256("rialto.checkpoint.1" ‖ previous ‖ number u64 ‖ book hash ‖ log hash ‖ fills hash)
/// ```
/// For the first checkpoint, `previous` is the cluster id. Numbers are little-endian. The book hash covers the book
/// with exactly the entries below the boundary applied, and without the good-till-date orders that are due at the
/// boundary. `CheckpointInterval` computes the log hash and the fills hash.
///
/// - Source: `docs/internals/protocol.md#checkpoints`.
public struct Checkpoint: Hashable, Sendable {
  /// Boundary in seconds since 1970; from 1.
  public let number: UInt64
  public let previous: Hash256
  public let bookHash: Hash256
  public let logHash: Hash256
  public let fillsHash: Hash256
  /// Fills since the beginning of the log. The fills hashes of the chain commit to it.
  public let fills: UInt64
  public let hash: Hash256

  /// - Precondition: `number` is not 0.
  public init(
    number: UInt64, previous: Hash256, bookHash: Hash256, logHash: Hash256, fillsHash: Hash256, fills: UInt64,
    _ sha: SHA256
  ) {
    precondition(number > 0, "no second ends at 0")
    self.number = number
    self.previous = previous
    self.bookHash = bookHash
    self.logHash = logHash
    self.fillsHash = fillsHash
    self.fills = fills
    var writer = ByteWriter(reserving: 160)
    writer.write(Self.tag)
    writer.write(previous)
    writer.writeFixed(number)
    writer.write(bookHash)
    writer.write(logHash)
    writer.write(fillsHash)
    hash = sha.hash(writer.bytes)
  }

  private static let tag = Array("rialto.checkpoint.1".utf8)

  /// The attestation that a member publishes after deriving this checkpoint.
  public var attestation: CheckpointAttestation {
    CheckpointAttestation(number: number, fills: fills, bookHash: bookHash, checkpointHash: hash)
  }

  // MARK: Boundaries

  /// The number of the checkpoint whose interval contains a timestamp.
  @inlinable public static func number(closing stamp: Stamp) -> UInt64 { stamp.second + 1 }

  /// The first timestamp after the interval of checkpoint `number`, capped at the largest timestamp.
  public static func boundary(_ number: UInt64) -> Stamp {
    let (value, overflow) = number.multipliedReportingOverflow(by: 1_000 << 16)
    return Stamp(overflow ? .max : value)
  }

  /// The last timestamp in the interval of checkpoint `number`. The interval can close once this timestamp is final.
  /// - Precondition: `number` is not 0.
  public static func lastStamp(_ number: UInt64) -> Stamp { Stamp(boundary(number).value - 1) }

  // MARK: Bytes

  /// ```
  /// number varint, fills varint, previous 32, book hash 32, log hash 32, fills hash 32
  /// ```
  public func write(to writer: inout ByteWriter) {
    writer.writeVarint(number)
    writer.writeVarint(fills)
    for hash in [previous, bookHash, logHash, fillsHash] { writer.write(hash) }
  }

  package var bytes: [UInt8] {
    var writer = ByteWriter(reserving: 160)
    write(to: &writer)
    return writer.bytes
  }

  /// - Throws: `CodecError`; the hash is computed, not read.
  public init(from reader: inout ByteReader, _ sha: SHA256) throws(CodecError) {
    let number = try reader.readVarint("checkpoint number")
    guard number > 0 else { throw .invalid(field: "checkpoint number") }
    let fills = try reader.readVarint("checkpoint fills")
    self.init(
      number: number, previous: try reader.readHash("previous checkpoint"), bookHash: try reader.readHash("book hash"),
      logHash: try reader.readHash("log hash"), fillsHash: try reader.readHash("fills hash"), fills: fills, sha)
  }
}
