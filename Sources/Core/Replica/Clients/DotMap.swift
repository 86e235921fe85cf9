import OrderBook
import Primitives

/// A map keyed by entry id. A failed lookup is cheap, and resizing never moves all values at once.
struct DotMap<Value>: ~Copyable {
  private static var pageSize: Int { 1_024 }

  private var index = SlotIndex()
  private var pages: [ContiguousArray<Value?>] = [[]]
  private var free: [Int] = []

  var count: Int { index.count }
  var isEmpty: Bool { index.count == 0 }

  @inline(__always) func contains(_ dot: Dot) -> Bool { index.slot(of: dot) != nil }

  @inline(__always) subscript(dot: Dot) -> Value? {
    guard let slot = index.slot(of: dot) else { return nil }
    return pages[slot / Self.pageSize][slot % Self.pageSize]
  }

  mutating func set(_ dot: Dot, to value: Value) {
    remove(dot)
    let slot = makeSlot()
    index.set(dot.slotKey, to: slot)
    pages[slot / Self.pageSize][slot % Self.pageSize] = value
  }

  /// Changes a value, if there is one, without copying its arrays.
  @inline(__always) mutating func update(_ dot: Dot, _ change: (inout Value) -> Void) {
    if let slot = index.slot(of: dot) { change(&pages[slot / Self.pageSize][slot % Self.pageSize]!) }
  }

  @discardableResult mutating func remove(_ dot: Dot) -> Value? {
    guard let slot = index.slot(of: dot) else { return nil }
    index.remove(dot.slotKey)
    free.append(slot)
    return take(slot)
  }

  /// Visits the values in the order of their slots, which is the same in every process.
  func forEach(_ visit: (Value) -> Void) {
    for case let value? in pages.joined() { visit(value) }
  }

  private mutating func take(_ slot: Int) -> Value? { pages[slot / Self.pageSize][slot % Self.pageSize].take() }

  private mutating func makeSlot() -> Int {
    if let slot = free.popLast() { return slot }
    if pages[pages.count - 1].count == Self.pageSize { pages.append([]) }
    pages[pages.count - 1].append(nil)
    return index.count
  }
}
