/// The hashes of a checkpoint, which covers one second of the final log.
///
/// Nodes with the same `hash` have the same history up to the end of that second.
///
/// `number varint · fills varint · hash · book hash · log hash · fills hash`. Each hash has 32 bytes.
public struct CheckpointHashes: Hashable, Sendable, ByteRecord {
  /// The maximum number of checkpoints in one answer.
  public static let countMax = 4

  /// The end of the checkpoint's second, in seconds since 1970. A second without entries has no checkpoint.
  public var number: UInt64
  /// The number of fills since the log began.
  public var fills: UInt64
  /// Covers this checkpoint and all before it.
  public var hash: Hash256
  /// Covers the book at the end of the second.
  public var bookHash: Hash256
  /// Covers the entries of the second.
  public var logHash: Hash256
  /// Covers the fills of the second.
  public var fillsHash: Hash256

  public init(number: UInt64, fills: UInt64, hash: Hash256, bookHash: Hash256, logHash: Hash256, fillsHash: Hash256) {
    self.number = number
    self.fills = fills
    self.hash = hash
    self.bookHash = bookHash
    self.logHash = logHash
    self.fillsHash = fillsHash
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      number: field(\.number), fills: field(\.fills), hash: field(\.hash), bookHash: field(\.bookHash),
      logHash: field(\.logHash), fillsHash: field(\.fillsHash))
  }
}
