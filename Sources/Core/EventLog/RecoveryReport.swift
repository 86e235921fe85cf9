import Primitives

/// A damaged part of an origin's log.
public struct LogDamage: Error, Equatable, Sendable, CustomStringConvertible {
  public enum Kind: Equatable, Sendable, CustomStringConvertible {
    /// The bytes do not have the stored chain hash: a flipped bit in bytes, hash, or an earlier batch's hash.
    case hashMismatch
    case undecodable(CodecError)
    /// The row does not start where the log before it ends; `found` is where it starts.
    case outOfChain(found: UInt64)
    /// A column disagrees with the batch's own bytes.
    case column(StaticName)

    public var description: String {
      switch self {
      case .hashMismatch: "the batch does not match its stored hash"
      case .undecodable(let error): "the batch cannot be read (\(error))"
      case .outOfChain(let found): "the next batch starts at \(found)"
      case .column(let name): "column \(name) disagrees with the batch"
      }
    }
  }

  public var origin: OriginIndex
  /// The first sequence that this log cannot supply.
  public var sequence: UInt64
  public var kind: Kind
  /// Rows from the damage on, and the entries they claim.
  public var batchesLost: Int
  public var entriesLost: UInt64

  public init(origin: OriginIndex, sequence: UInt64, kind: Kind, batchesLost: Int = 0, entriesLost: UInt64 = 0) {
    self.origin = origin
    self.sequence = sequence
    self.kind = kind
    self.batchesLost = batchesLost
    self.entriesLost = entriesLost
  }

  public var description: String {
    "origin \(origin) from sequence \(sequence): \(kind); \(batchesLost.counted("batch")) lost"
  }

  /// Whether recovery fails this way on an origin whose chain start it does not know.
  package var isAtChainStart: Bool { sequence == 1 && kind == .hashMismatch }
}

public struct RecoveryReport: Equatable, Sendable {
  /// Batches and entries that were intact and delivered.
  public var batches = 0
  public var entries: UInt64 = 0
  /// One item for each damaged origin, by origin. Peers have what is missing.
  public var damages: [LogDamage] = []
  /// Whether the damaged rows were deleted, so that the log can continue. `LogRecovery` leaves that to its caller, and
  /// a read-only store does not do it.
  public var areDamagedRowsDeleted = false
  public init() {}
}
