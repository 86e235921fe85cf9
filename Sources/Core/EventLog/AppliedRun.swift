import OrderBook
import Primitives

/// A sequence of applied entries in sort-key order, each with the events that it caused in the book.
///
/// Millions of final entries pass through this type, so it uses two flat arrays instead of one array per entry. Entries
/// and events keep the packed form of their batch and of the `EventTape`, and are unpacked only when they are read.
public struct AppliedRun: Sendable {
  /// A payload that does not fit a `PackedEntry`.
  @usableFromInline final class Other: Sendable {
    let payload: Payload
    let author: Author?
    init(_ payload: Payload, _ author: Author?) { (self.payload, self.author) = (payload, author) }
  }

  public struct Item: Hashable, Sendable {
    @usableFromInline package let packed: PackedEntry
    let other: Other?
    /// End of the words of this entry's events; they start where the item before ends.
    public var eventsEnd: Int

    /// - Parameter entry: in canonical form, as every entry of a log is.
    public init(dot: Dot, entry: Entry, eventsEnd: Int) {
      let whole = PackedEntry(entry.payload, at: dot, stamp: entry.stamp)
      packed = whole ?? PackedEntry(otherAt: dot, stamp: entry.stamp, place: 0)
      other = whole == nil ? Other(entry.payload, entry.author) : nil
      self.eventsEnd = eventsEnd
    }

    @inline(__always) fileprivate init(_ packed: PackedEntry, _ other: Other?, eventsEnd: Int) {
      (self.packed, self.other, self.eventsEnd) = (packed, other, eventsEnd)
    }

    @inlinable public var dot: Dot { packed.entryDot }
    @inlinable public var key: OrderKey { packed.key }
    public var entry: Entry {
      Entry(stamp: packed.entryStamp, payload: other?.payload ?? Payload(packed), author: other?.author)
    }

    /// The order that it places. Most other entries are not unpacked for this.
    package var order: Order? {
      guard packed.isOrder || other != nil, case .command(.order(let order)) = entry.payload else { return nil }
      return order
    }

    /// Its amend, if that gives the order a new client order id. Every other amend of a log is packed.
    @usableFromInline package var renaming: Amend? {
      if case .command(.amend(let amend))? = other?.payload, amend.renames { amend } else { nil }
    }

    @inlinable package var cause: OrderState.Cause {
      let givesQuantity = packed.otherPlace == nil ? packed.amendsQuantity : renaming?.quantityLots != nil
      return OrderState.Cause(entry: dot, stamp: packed.entryStamp, givesQuantity: givesQuantity)
    }

    public static func == (left: Item, right: Item) -> Bool {
      left.dot == right.dot && left.entry == right.entry && left.eventsEnd == right.eventsEnd
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(dot) }
  }

  /// Marks the first `AppliedRun` after a book has been repaired, and says from where the log is replayed.
  public struct Rewind: Hashable, Sendable {
    /// The number of the snapshot from which the book was rebuilt; 0 for the start of the log.
    public var snapshot: UInt64
    /// The final entries before this run.
    public var entries: UInt64
    public init(snapshot: UInt64, entries: UInt64) { (self.snapshot, self.entries) = (snapshot, entries) }
  }

  /// If set, earlier runs may have been wrong or incomplete. The host MUST derive everything after the snapshot again
  /// from the log, and then call `Replica.noteHistoryDerived`.
  public var rewind: Rewind?
  public private(set) var items: ContiguousArray<Item> = []
  @usableFromInline var words: ContiguousArray<UInt64> = []

  public init() {}

  public var isEmpty: Bool { items.isEmpty }
  public var lastKey: OrderKey? { items.last?.key }

  /// The events of all items.
  var events: ContiguousArray<EngineEvent> { withEvents(of: items.indices) { ContiguousArray($0) } }

  package mutating func append(dot: Dot, entry: Entry, events more: some Sequence<EngineEvent>) {
    for event in more { event.append(to: &words) }
    items.append(Item(dot: dot, entry: entry, eventsEnd: words.count))
  }

  /// Appends a replica's final entries, copied directly from their batch.
  /// - Parameters:
  ///   - tape: the events of all these entries.
  ///   - ends: for each entry, the index of the word in `tape` before which its events end.
  package mutating func append(
    _ entries: EntryList, at places: Range<Int>, tape: EngineEvents, ends: UnsafeBufferPointer<Int>
  ) {
    let start = words.count
    words.append(contentsOf: tape.words)
    items.append(addingCapacity: places.count) { room in
      for index in places {
        let other = entries.packed[index].otherPlace.map { Other(entries.others[$0], entries.author) }
        room.append(Item(entries.packed[index], other, eventsEnd: start &+ ends[index &- places.lowerBound]))
      }
    }
  }

  /// Copies the entries of the run that follows.
  package mutating func append(contentsOf run: AppliedRun) {
    let (first, offset) = (items.count, words.count)
    words.append(contentsOf: run.words)
    items.append(contentsOf: run.items)
    for index in first..<items.count { items[index].eventsEnd += offset }
  }

  package mutating func reserve(items count: Int) { items.reserveCapacity(count) }

  /// The events of the item at `index`, in the order in which they happened.
  package func events(at index: Int) -> ArraySlice<EngineEvent> { withEvents(of: index..<index + 1) { Array($0)[...] } }

  /// The events of some items where they lie, for use within `body`.
  @inlinable @inline(__always) package func withEvents<Value, Failure>(
    of places: Range<Int>, _ body: (EngineEvents) throws(Failure) -> Value
  ) throws(Failure) -> Value {
    let (start, end) = (eventsStart(places.lowerBound), eventsStart(places.upperBound))
    return try words.withUnsafeBufferPointer { (words) throws(Failure) in
      try body(EngineEvents(UnsafeBufferPointer(rebasing: words[start..<end])))
    }
  }

  @inlinable @inline(__always) func eventsStart(_ index: Int) -> Int { index == 0 ? 0 : items[index - 1].eventsEnd }

  /// Visits the fills with the timestamps of their entries.
  package func forEachFill(_ visit: (Fill, Stamp) -> Void) {
    withEvents(of: items.indices) { all in
      var (events, place) = (all, 0)
      while let fill = events.nextFill() {
        while items[place].eventsEnd < words.count - events.words.count { place += 1 }
        visit(fill, items[place].packed.entryStamp)
      }
    }
  }

  /// Leaves out the first event of an item that is like this, if there is one.
  /// - Complexity: O(events after it).
  package mutating func removeEvent(at index: Int, where isMeant: (EngineEvent) -> Bool) {
    var events = events(at: index)
    guard let position = events.firstIndex(where: isMeant) else { return }
    events.remove(at: position)
    var kept: ContiguousArray<UInt64> = []
    for event in events { event.append(to: &kept) }
    let replaced = eventsStart(index)..<items[index].eventsEnd
    words.replaceSubrange(replaced, with: kept)
    for later in index..<items.count { items[later].eventsEnd -= replaced.count - kept.count }
  }

  public mutating func removeAll() {
    rewind = nil
    items.removeAll(keepingCapacity: true)
    words.removeAll(keepingCapacity: true)
  }
}
