import OrderBook
import Primitives

/// The entries of a batch, packed: one cache line each, where an `Entry` takes two and a half.
///
/// The most common entries are applied and written in packed form, and become an `Entry` only on request. Payloads that
/// do not fit are stored in a second array.
public struct EntryList: RandomAccessCollection, Sendable {
  @usableFromInline var packed: ContiguousArray<PackedEntry>
  @usableFromInline var others: ContiguousArray<Payload> = []
  /// Entries that are no commands.
  public private(set) var attestations = 0

  public init(reserving count: Int = 0) {
    packed = []
    packed.reserveCapacity(count)
  }

  /// Entries as they stand in a log, the first at this sequence.
  public init(_ entries: some Sequence<Entry>, of origin: OriginIndex, from first: UInt64) {
    self.init()
    for (place, entry) in entries.enumerated() {
      append(entry.payload, at: Dot(origin: origin, sequence: first + UInt64(place)), entry.stamp)
    }
  }

  /// Whether version 0.1.0 knows every command.
  /// - Complexity: O(entries that are not packed).
  package var isOfFirstRules: Bool {
    others.allSatisfy { if case .command(let command) = $0 { command.isOfFirstRules } else { true } }
  }

  @inlinable public var startIndex: Int { 0 }
  @inlinable public var endIndex: Int { packed.count }

  public subscript(index: Int) -> Entry { Entry(stamp: packed[index].entryStamp, payload: payload(of: packed[index])) }

  @inline(__always) @inlinable public func stamp(at index: Int) -> Stamp { packed[index].entryStamp }

  /// All of them where they lie, the first one's place and how many they are, for use within `body`. Those that are
  /// kept elsewhere `subscript` has.
  @inline(__always) @inlinable public func withPacked<Value>(
    _ body: (UnsafePointer<PackedEntry>, Int) -> Value
  ) -> Value {
    packed.withUnsafeBufferPointer { entries in
      guard let first = entries.baseAddress else { preconditionFailure("an array lies somewhere") }
      return body(first, entries.count)
    }
  }

  private func payload(of entry: PackedEntry) -> Payload {
    if let place = entry.otherPlace { return others[place] }
    if let command = entry.command { return .command(command) }
    return .fill(withUnsafePointer(to: entry) { FillAttestation($0) })
  }

  mutating func reserve(_ count: Int) { packed.reserveCapacity(count) }

  /// - Precondition: all that it says is in it.
  @inline(__always) mutating func append(_ entry: PackedEntry) {
    if entry.isFill { attestations += 1 }
    packed.append(entry)
  }

  mutating func append(_ payload: Payload, at dot: Dot, _ stamp: Stamp) {
    switch payload {
    case .command(let command):
      if let entry = PackedEntry(whole: command, at: dot, stamp: stamp) { return append(entry) }
    case .fill(let fill):
      return append(PackedEntry(fill, at: dot, stamp: stamp))
    case .checkpoint: attestations += 1
    }
    packed.append(PackedEntry(otherAt: dot, stamp: stamp, place: others.count))
    others.append(payload)
  }

  func writeLast(to writer: inout ByteWriter, _ context: inout PayloadContext) {
    let last = packed[packed.count - 1]
    if last.otherPlace != nil || last.isFill {
      writer.write(payload: payload(of: last), &context)
    } else {
      withUnsafePointer(to: last) { writer.write(packed: $0, &context.command) }
    }
  }
}

extension EntryList: Equatable {
  /// The same stamps and payloads; where they stand in a log is not looked at.
  public static func == (left: EntryList, right: EntryList) -> Bool { left.elementsEqual(right) }
}

extension FillAttestation {
  /// - Precondition: it is a fill.
  @inlinable @inline(__always) public init(_ packed: UnsafePointer<PackedEntry>) {
    let fill = packed.pointee.fill
    self.init(maker: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots)
  }
}

extension PackedEntry {
  @inline(__always) init(_ fill: FillAttestation, at dot: Dot, stamp: Stamp) {
    self.init(
      fillOf: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, at: dot,
      stamp: stamp)
  }
}
