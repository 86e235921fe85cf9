/// The values that slots had when a snapshot began, saved for the slots that have changed since.
///
/// Each slot stores the index of its saved value. That index is valid only if the saved value points back to the slot,
/// so indices never need clearing.
struct FormerValues<Value>: ~Copyable {
  private var kept = SlabList<(slot: UInt32, value: Value)>(capacity: 1)
  private(set) var isKeeping = false

  /// Forgets all values.
  mutating func reset(keeping: Bool) {
    kept.removeAll()
    isKeeping = keeping
  }

  /// Nil if the slot has not changed.
  @inline(__always) func value(of slot: UInt32, at index: UInt32) -> Value? {
    Int(index) < kept.count && kept[Int(index)].slot == slot ? kept[Int(index)].value : nil
  }

  /// Call it before a slot changes. Only the first call for a slot counts.
  @inline(__always) mutating func keep(_ value: Value, of slot: UInt32, at place: inout UInt32) {
    guard isKeeping, self.value(of: slot, at: place) == nil else { return }
    place = UInt32(kept.count)
    kept.append((slot, value))
  }
}
