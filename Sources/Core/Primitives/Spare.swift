/// Keeps an array's storage between uses, so that a short-lived list needs no allocation.
@usableFromInline package struct Spare<Element> {
  @usableFromInline var array: [Element] = []
  @usableFromInline let capacityMax: Int

  /// - Parameter capacityMax: larger storage is freed.
  @inlinable package init(capacityMax: Int = 256) { self.capacityMax = capacityMax }

  /// An empty array.
  @inlinable package mutating func take() -> [Element] {
    var taken: [Element] = []
    swap(&taken, &array)
    return taken
  }

  /// Empties an array that is no longer needed, and keeps its storage for `take`.
  @inlinable package mutating func keep(_ used: inout [Element]) {
    guard (1...capacityMax).contains(used.capacity) else { return used = [] }
    if !used.isEmpty { used.removeAll(keepingCapacity: true) }
    swap(&used, &array)
  }
}

extension Spare: Sendable where Element: Sendable {}
