/// A fault that corrupts adjacent batches or pages in the file of a demo cluster's node.
///
/// `0 u8 · what u8 (LogCorruption) · run varint, 1 to LogCorruption.runMax · seed varint`.
public struct LogFault: Hashable, Sendable, ByteRecord, ByteMessage {
  static let mark: UInt8 = 0

  public var kind: LogCorruption
  /// So many batches or pages.
  public var run: Int
  /// Says where.
  public var seed: UInt64

  public init(_ kind: LogCorruption, run: Int, seed: UInt64) {
    self.kind = kind
    self.run = run
    self.seed = seed
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    _ = try field { _ in Self.mark }
    kind = try field(\.kind)
    run = try field.varint({ max(1, $0.run) }, "run", in: 1...LogCorruption.runMax)
    seed = try field(\.seed)
  }
}

/// A kind of corruption of adjacent data in a node's file. Real disks lose sectors and pages, not single batches.
public enum LogCorruption: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  /// A bit of each of some batches flips that follow each other in one log.
  case bitflipLog = 1
  /// Their rows are deleted.
  case dropEntry = 2
  /// An order in each gets another price or quantity, and the batch its new hash, but no signature.
  case alterEntry = 3
  /// Rows that lie side by side in the file, of whatever log, are altered or deleted.
  case badSector = 4
  /// Pages of the file that lie side by side are overwritten with zeros.
  case lostPage = 5

  public static let runMax = 1_000_000

  /// As a person writes it: `bitflip-log`.
  public var name: String { spelled }
}
