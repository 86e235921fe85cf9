import CMemory
import Primitives

/// An array of plain values in raw memory, with bounds checks. Memory that has not been written is all zero bits.
///
/// `ContiguousArray` checks uniqueness and counts references on each write; a slab makes one comparison. A large slab
/// grows without copying, and memory that is never touched never becomes resident. Where indices serve as links,
/// callers use slot 0 to mean "none".
struct Slab<Element>: ~Copyable {
  private var base: UnsafeMutablePointer<Element>
  private(set) var capacity: Int

  /// - Precondition: `Element` holds no reference, and zero bits are a value of it.
  init(capacity: Int) {
    precondition(_isPOD(Element.self), "a slab never runs destructors")
    self.capacity = max(capacity, 1)
    base = rialto_memory_allocate(Self.bytes(self.capacity)).bindMemory(to: Element.self, capacity: self.capacity)
  }

  deinit { rialto_memory_release(base, Self.bytes(capacity)) }

  private static func bytes(_ capacity: Int) -> Int { capacity * MemoryLayout<Element>.stride }

  @inline(__always) subscript(index: Int) -> Element {
    unsafeAddress { UnsafePointer(address(index)) }
    unsafeMutableAddress { address(index) }
  }

  @inline(__always) subscript(index: UInt32) -> Element {
    unsafeAddress { UnsafePointer(address(Int(index))) }
    unsafeMutableAddress { address(Int(index)) }
  }

  /// Where the element is: for several accesses at the price of one check. Good until the slab grows.
  @inline(__always) func address(_ index: Int) -> UnsafeMutablePointer<Element> {
    precondition(UInt(bitPattern: index) < UInt(bitPattern: capacity), "index outside its slab")
    return base + index
  }

  @inline(__always) func address(_ index: UInt32) -> UnsafeMutablePointer<Element> { address(Int(index)) }

  /// As `address`, of an index that another check has covered.
  @inline(__always) func address(covered index: Int) -> UnsafeMutablePointer<Element> { base + index }
  @inline(__always) func address(covered index: UInt32) -> UnsafeMutablePointer<Element> { base + Int(index) }

  /// Asks for the element's cache line. Any index will do: what lies outside is not read.
  @inline(__always) func prefetch(_ index: Int) {
    rialto_prefetch(UnsafeRawPointer(bitPattern: Int(bitPattern: base) &+ index &* MemoryLayout<Element>.stride))
  }

  /// Makes room for `count` elements; at least doubles when it has to grow.
  @inline(never) mutating func reserve(_ count: Int) {
    guard count > capacity else { return }
    let wider = max(count, capacity * 2)
    base = rialto_memory_grow(base, Self.bytes(capacity), Self.bytes(wider))
      .bindMemory(to: Element.self, capacity: wider)
    capacity = wider
  }
}

/// A growable list of plain values, stored in a `Slab`.
struct SlabList<Element>: ~Copyable {
  private var slab: Slab<Element>
  private(set) var count = 0

  init(capacity: Int) { slab = Slab(capacity: capacity) }

  @inline(__always) mutating func append(_ element: Element) {
    if count == slab.capacity { slab.reserve(count + 1) }
    slab[count] = element
    count += 1
  }

  mutating func reserve(_ count: Int) { slab.reserve(count) }

  /// Appends the element, or does not, without a branch: for what nobody can predict.
  /// - Parameter counting: 1, or 0 to leave it out.
  /// - Precondition: `reserve` has made room for one more; that is not checked.
  @inline(__always) mutating func put(_ element: Element, counting: UInt32) {
    slab.address(covered: count).pointee = element
    count &+= Int(truncatingIfNeeded: counting)
  }

  /// Where the next elements go: who writes many says with `extend` where they end.
  @inline(__always) var end: UnsafeMutablePointer<Element> { slab.address(covered: count) }

  /// - Precondition: nothing was written past `capacity`; that is seen after the fact.
  @inline(__always) mutating func extend(to end: UnsafeMutablePointer<Element>) {
    count = end - slab.address(covered: 0)
    precondition(count >= 0 && count <= slab.capacity, "written past the end of a list")
  }

  /// All elements. Good until the list changes.
  var elements: UnsafeMutableBufferPointer<Element> {
    UnsafeMutableBufferPointer(start: slab.address(0), count: count)
  }

  /// - Precondition: not empty.
  @inline(__always) mutating func removeLast() -> Element {
    precondition(count > 0, "the list is empty")
    count -= 1
    return slab[count]
  }

  /// The last element, or one before it.
  /// - Parameter place: 1 for the last.
  /// - Precondition: the list is that long, which another check has covered.
  @inline(__always) func newest(covered index: Int) -> Element { slab.address(covered: count &- index).pointee }

  /// - Precondition: as above.
  @inline(__always) mutating func dropLast(covered elements: Int) { count &-= elements }

  @inline(__always) mutating func removeAll() { count = 0 }

  mutating func removeAll(after kept: Int) {
    precondition(kept >= 0 && kept <= count, "the list is shorter")
    count = kept
  }

  @inline(__always) subscript(index: Int) -> Element {
    get {
      precondition(index < count, "index outside its list")
      return slab[index]
    }
    set {
      precondition(index < count, "index outside its list")
      slab[index] = newValue
    }
  }

  @inline(__always) mutating func swapAt(_ left: Int, _ right: Int) {
    let value = self[left]
    self[left] = self[right]
    self[right] = value
  }
}

/// A pool of plain values, which reuses the slots of removed values. Slot 0 means "none".
struct Pool<Element>: ~Copyable {
  private var places: Slab<Element>
  private var free = SlabList<UInt32>(capacity: 16)
  /// Places from here on have never been used: what names them is damaged.
  private(set) var end: UInt32 = 1

  init(capacity: Int) { places = Slab(capacity: capacity) }

  var count: Int { Int(end) - 1 - free.count }

  @inline(__always) subscript(place: UInt32) -> Element {
    unsafeAddress { UnsafePointer(places.address(place)) }
    unsafeMutableAddress { places.address(place) }
  }

  /// Good until the next `insert`.
  @inline(__always) func address(_ index: UInt32) -> UnsafeMutablePointer<Element> { places.address(index) }

  /// Asks for all of an element's memory, if it spans at most three cache lines. Any place will do.
  @inline(__always) func prefetch(_ index: UInt32) {
    let start = UnsafeRawPointer(places.address(covered: index))
    rialto_prefetch(start)
    rialto_prefetch(start + MemoryLayout<Element>.size / 2)
    rialto_prefetch(start + MemoryLayout<Element>.size - 1)
  }

  /// A place that will probably be used soon.
  @inline(__always) var upcoming: UInt32 { free.count >= 4 ? free.newest(covered: 4) : end &+ 4 }

  /// A place, with whatever it held.
  @inline(__always) mutating func allocate() -> UInt32 {
    if free.count > 0 { return free.removeLast() }
    end += 1
    if Int(end) > places.capacity { places.reserve(Int(end)) }
    return end - 1
  }

  mutating func insert(_ value: Element) -> UInt32 {
    let index = allocate()
    places[index] = value
    return index
  }

  mutating func remove(_ index: UInt32) { free.append(index) }
}

extension Dot {
  /// A mix of both numbers. Part of format 1.
  @inline(__always) var mix: UInt64 { mixed(sequence &+ UInt64(origin.value) &* 0x9E37_79B9_7F4A_7C15) }
}

/// The 64-bit mix of SplitMix64: every bit of the result depends on every bit of `value`. Part of format 1.
@inline(__always) func mixed(_ value: UInt64) -> UInt64 {
  var bits = value
  bits = (bits ^ (bits &>> 30)) &* 0xBF58_476D_1CE4_E5B9
  bits = (bits ^ (bits &>> 27)) &* 0x94D0_49BB_1331_11EB
  return bits ^ (bits &>> 31)
}
