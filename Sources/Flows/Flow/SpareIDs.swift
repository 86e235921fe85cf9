import Primitives

/// Ids for orders that a file does not name, or names as it has named another one before.
///
/// They follow each other from a start that comes from what the file says: the same file gives the same trades
/// anywhere, however it was saved, and two files on one cluster do not meet. Where even the same file may come twice,
/// something that is new goes into the start as well.
public struct SpareIDs: Sendable {
  /// No order of an exchange has such an id. A file may have it: it is below `FlowFile.integerMax`.
  public static let first: UInt64 = 1_000_000_000_000_000_000
  /// The start is one of so many: files of a million orders meet once in a million million times.
  private static let starts: UInt64 = 1 << 61

  private var state: UInt64 = 0

  public init() {}

  public mutating func add(_ value: UInt64) {
    // Each bit of the value reaches every bit of the state.
    var mixer = SeededGenerator(seed: state ^ value)
    state = mixer.next()
  }

  public mutating func add(_ operation: FlowOperation) {
    add(UInt64(operation.kind.rawValue) << 8 | UInt64(operation.side.rawValue))
    add(operation.id)
    add(UInt64(bitPattern: operation.priceTicks))
    add(UInt64(bitPattern: operation.quantityLots))
  }

  /// The first of the ids that go with all that was added.
  public var start: UInt64 { Self.first + state % Self.starts }
}
