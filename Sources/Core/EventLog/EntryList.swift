import OrderBook
import Primitives

/// The entries of a batch, in packed form.
///
/// The most common entries are applied and encoded in packed form, and are converted to an `Entry` only on request.
/// Payloads that do not fit the packed form are stored in a second array.
public struct EntryList: RandomAccessCollection, Sendable {
  @usableFromInline var packed: ContiguousArray<PackedEntry>
  @usableFromInline var others: ContiguousArray<Payload> = []
  /// Entries that are no commands.
  public private(set) var attestations = 0
  package internal(set) var author: Author?

  public init(reserving count: Int = 0) {
    packed = []
    packed.reserveCapacity(count)
  }

  init(packed: ContiguousArray<PackedEntry>, others: ContiguousArray<Payload>, attestations: Int) {
    (self.packed, self.others, self.attestations) = (packed, others, attestations)
  }

  /// Entries as they stand in a log, the first at this sequence.
  public init(_ entries: some Sequence<Entry>, of origin: OriginIndex, from first: UInt64) {
    self.init()
    for (index, entry) in entries.enumerated() {
      append(entry.payload, at: Dot(origin: origin, sequence: first + UInt64(index)), entry.stamp)
      author = entry.author
    }
  }

  /// The highest `EngineCommand.neededVersion` of its entries.
  /// - Complexity: O(entries that are not packed).
  package var neededVersion: UInt8 {
    others.reduce(6) { if case .command(let command) = $1 { Swift.max($0, command.neededVersion) } else { $0 } }
  }

  @inlinable public var startIndex: Int { 0 }
  @inlinable public var endIndex: Int { packed.count }

  public subscript(index: Int) -> Entry {
    Entry(stamp: packed[index].entryStamp, payload: payload(of: packed[index]), author: author)
  }

  @inline(__always) @inlinable public func stamp(at index: Int) -> Stamp { packed[index].entryStamp }

  /// Passes `body` a pointer to the packed entries and their count, valid only within `body`. Use `subscript` for the
  /// entries whose data is stored elsewhere.
  @inline(__always) @inlinable package func withPacked<Value>(
    _ body: (UnsafePointer<PackedEntry>, Int) -> Value
  ) -> Value {
    packed.withUnsafeBufferPointer { entries in
      guard let first = entries.baseAddress else { preconditionFailure("an array lies somewhere") }
      return body(first, entries.count)
    }
  }

  private func payload(of entry: PackedEntry) -> Payload { entry.otherPlace.map { others[$0] } ?? Payload(entry) }

  mutating func reserve(_ count: Int) { packed.reserveCapacity(count) }

  /// - Precondition: all that it says is in it.
  @inline(__always) mutating func append(_ entry: PackedEntry) {
    if entry.isFill { attestations += 1 }
    packed.append(entry)
  }

  mutating func append(_ payload: Payload, at dot: Dot, _ stamp: Stamp) {
    if let entry = PackedEntry(payload, at: dot, stamp: stamp) { return append(entry) }
    if case .checkpoint = payload { attestations += 1 }
    packed.append(PackedEntry(otherAt: dot, stamp: stamp, place: others.count))
    others.append(payload)
  }
}

extension EntryList: Equatable {
  /// Compares timestamps and payloads, but not the entries' positions in a log.
  public static func == (left: EntryList, right: EntryList) -> Bool { left.elementsEqual(right) }
}

extension Payload {
  /// - Precondition: the entry is packed whole.
  init(_ packed: PackedEntry) {
    self = packed.unpacked.map { .command($0) } ?? .fill(withUnsafePointer(to: packed) { FillAttestation($0) })
  }
}

extension FillAttestation {
  /// - Precondition: it is a fill.
  @inlinable @inline(__always) package init(_ packed: UnsafePointer<PackedEntry>) {
    let fill = packed.pointee.fill
    self.init(maker: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots)
  }
}

extension PackedEntry {
  /// Nil for a payload that does not fit.
  init?(_ payload: Payload, at dot: Dot, stamp: Stamp) {
    switch payload {
    case .command(let command): self.init(whole: command, at: dot, stamp: stamp)
    case .fill(let fill): self.init(fill, at: dot, stamp: stamp)
    case .checkpoint: return nil
    }
  }

  @inline(__always) init(_ fill: FillAttestation, at dot: Dot, stamp: Stamp) {
    self.init(
      fillOf: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, at: dot,
      stamp: stamp)
  }
}
