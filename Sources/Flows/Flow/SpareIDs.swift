import Primitives

/// Generates ids for orders that have no id in their file, or whose id the file has already used for another order.
///
/// The ids are consecutive, and the first id is derived from the file's content. So the same file gives the same trades
/// anywhere, however it was saved, and the ids of two different files almost never collide on one cluster. If even the
/// same file may be sent twice, a fresh value is also mixed into the first id.
public struct SpareIDs: Sendable {
  /// No order of an exchange has such an id. A file may have it: it is below `FlowFile.integerMax`.
  public static let first: UInt64 = 1_000_000_000_000_000_000
  /// The number of possible first ids. Two files of a million orders overlap about once in 10^12 times.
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
