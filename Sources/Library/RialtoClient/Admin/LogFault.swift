/// A fault that corrupts adjacent batches or pages in the file of a demo cluster's node.
///
/// `0 u8 · what u8 (LogCorruption) · run varint, 1 to LogCorruption.runMax · seed varint`.
public struct LogFault: Hashable, Sendable, ByteRecord, ByteMessage {
  static let mark: UInt8 = 0

  public var kind: LogCorruption
  /// The number of adjacent batches or pages to corrupt.
  public var run: Int
  /// Selects where the corruption starts.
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
  /// Flips a bit in each of several consecutive batches of one log.
  case bitflipLog = 1
  /// Deletes the rows of several consecutive batches of one log.
  case dropEntry = 2
  /// Changes the price or quantity of an order in each batch. The batch's hash is updated, but not signed.
  case alterEntry = 3
  /// Alters or deletes rows that are adjacent in the file, whichever logs they belong to.
  case badSector = 4
  /// Overwrites adjacent pages of the file with zeros.
  case lostPage = 5

  public static let runMax = 1_000_000

  /// The name as users type it, such as `bitflip-log`.
  public var name: String { spelled }
}
