import Primitives

/// The book's events, in order, as packed words in raw memory.
///
/// An engine writes two or three events an entry, millions a second: an `EngineEvent` takes 88 bytes and its tape 16 to
/// 80. Positions count from the tape's beginning and stay valid while earlier events are let go.
///
/// Checkpoints hash these words, so their layout is part of the rules.
@usableFromInline package struct EventTape: ~Copyable {
  @usableFromInline var words: UnsafeMutablePointer<UInt64>
  private(set) var capacity: Int
  @usableFromInline var used = 0
  /// Position of the oldest event that is kept.
  public internal(set) var start: UInt64 = 0

  /// Words of the longest that is written at once: a fill, or an order's amending and resting.
  @inline(__always) fileprivate static var longest: Int { 10 }

  /// A larger tape shrinks to this many words, 16 MiB, once it is nearly empty.
  static var keptMax: Int { 1 << 21 }

  public init() {
    capacity = 4096
    words = .allocate(capacity: capacity)
  }

  deinit { words.deallocate() }

  @inlinable public var end: UInt64 { start &+ UInt64(used) }
  @inlinable public var isEmpty: Bool { used == 0 }

  /// - Complexity: O(1); O(kept events) when the memory doubles.
  @inline(__always) mutating func append(_ event: EngineEvent) {
    if !hasRoom { resize(to: 2 &* capacity) }
    put(event)
  }

  /// An entry has no effect.
  @inline(never) mutating func refuse(_ entry: Dot, _ reason: RejectCause, _ order: Dot = noDot) {
    append(.rejected(entry: entry, reason: reason, order: order))
  }

  /// Is there room for any event, and for two that are written at once?
  @inline(__always) var hasRoom: Bool { used <= capacity &- Self.longest }

  /// - Precondition: `hasRoom`, before this event or the one ahead of it.
  @inline(__always) mutating func put(_ event: EngineEvent) {
    used &+= Self.put(event, at: words + used)
  }

  /// - Returns: the number of words.
  @inline(__always) fileprivate static func put(_ event: EngineEvent, at: UnsafeMutablePointer<UInt64>) -> Int {
    switch event {
    case .accepted(let order): return put(at, .accepted, order)
    case .waiting(let order, let open): return put(at, .waiting, order, open)
    case .triggered(let order): return put(at, .triggered, order)
    case .tracking(let order): return put(at, .tracking, order)
    case .held(let order): return put(at, .held, order, UInt8(1))
    case .released(let order): return put(at, .held, order)
    case .rested(let order, let open): return put(at, .rested, order, open)
    case .refreshed(let order, let visible): return put(at, .refreshed, order, visible)
    case .cancelled(let order, let reason, let open): return put(at, .cancelled, order, open, reason.rawValue)
    case .expired(let order, let open): return put(at, .expired, order, open)
    case .instrumentDefined(let entry, let isExact): return put(at, .instrumentDefined, entry, UInt8(isExact ? 1 : 0))
    case .sized(let order, let lots): return put(at, .sized, order, lots)
    case .done(let entry): return put(at, .done, entry)
    case .reduced(let order, let lots, let open):
      at[3] = UInt64(bitPattern: open)
      return put(at, .reduced, order, lots) &+ 1
    case .rejected(let entry, let reason, let order):
      at[2] = order.sequence
      at[3] = UInt64(order.origin.value)
      return put(at, .rejected, entry, reason.rawValue) &+ 2
    case .amended(let order, let by, let price, let open, let reduced):
      at[2] = by.sequence
      at[3] = UInt64(by.origin.value)
      at[4] = UInt64(bitPattern: price)
      at[5] = UInt64(bitPattern: open)
      at[6] = UInt64(bitPattern: reduced)
      return put(at, .amended, order) &+ 5
    case .adjusted(let order, let price, let open, let reduced):
      (at[2], at[3]) = (0, 0)
      at[4] = UInt64(bitPattern: price)
      at[5] = UInt64(bitPattern: open)
      at[6] = UInt64(bitPattern: reduced)
      return put(at, .amended, order, UInt8(1)) &+ 5
    case .filled(let fill):
      at[2] = fill.taker.sequence
      at[3] = UInt64(fill.taker.origin.value) | UInt64(fill.instrument.origin.value) &<< 32
      at[4] = fill.instrument.sequence
      at[5] = UInt64(bitPattern: fill.priceTicks)
      at[6] = UInt64(bitPattern: fill.quantityLots)
      at[7] = UInt64(bitPattern: fill.makerOpenLots)
      at[8] = UInt64(bitPattern: fill.takerOpenLots)
      at[9] = UInt64(fill.fees.maker.word) | UInt64(fill.fees.taker.word) &<< 32
      return put(at, .filled, fill.maker, fill.takerSide.rawValue) &+ 8
    }
  }

  /// The first word has the kind in its low byte, a detail above it, the origin in its high half.
  @inline(__always) private static func put(
    _ at: UnsafeMutablePointer<UInt64>, _ kind: EventKind, _ dot: Dot, _ detail: UInt8 = 0
  ) -> Int {
    at[0] = UInt64(kind.rawValue) | UInt64(detail) &<< 8 | UInt64(dot.origin.value) &<< 32
    at[1] = dot.sequence
    return 2
  }

  @inline(__always) private static func put(
    _ at: UnsafeMutablePointer<UInt64>, _ kind: EventKind, _ dot: Dot, _ lots: Int64, _ detail: UInt8 = 0
  ) -> Int {
    at[2] = UInt64(bitPattern: lots)
    return put(at, kind, dot, detail) &+ 1
  }

  @inline(never) private mutating func resize(to capacity: Int) {
    let other = UnsafeMutablePointer<UInt64>.allocate(capacity: capacity)
    other.update(from: words, count: used)
    words.deallocate()
    words = other
    self.capacity = capacity
  }

  /// The events from one position to another; positions between two events are no positions.
  ///
  /// The result must not be used after the tape has changed.
  @inlinable package func run(from first: UInt64, to last: UInt64) -> EngineEvents {
    precondition(first >= start && first <= last && last <= end, "no such position on the tape")
    return EngineEvents(words + Int(first - start), count: Int(last - first))
  }

  var all: [EngineEvent] { Array(run(from: start, to: end)) }

  public mutating func truncate(to position: UInt64) {
    precondition(position >= start && position <= end, "no such position on the tape")
    used = Int(position - start)
  }

  /// Lets go of what lies before a position, once that is most of what is kept.
  /// - Complexity: amortised O(1) an event.
  public mutating func trim(to position: UInt64) {
    precondition(position >= start && position <= end, "no such position on the tape")
    let dead = Int(position - start)
    guard dead == used || dead > max(1 << 15, used / 2) else { return }
    words.update(from: words + dead, count: used - dead)
    used -= dead
    start = position
    if capacity > Self.keptMax, used < Self.keptMax / 16 { resize(to: Self.keptMax) }
  }

  /// Drops all events. Positions keep counting.
  public mutating func removeAll() {
    start &+= UInt64(truncatingIfNeeded: used)
    used = 0
  }

  /// The outcome of an entry, derived from its events, which begin at `start`.
  func outcome(since start: UInt64) -> EntryOutcome {
    let at = words + Int(start - self.start)
    func kind(_ word: Int) -> UInt8 { UInt8(truncatingIfNeeded: at[word]) }
    switch end - start {
    case 3: return kind(0) == EventKind.cancelled.rawValue ? .plain : .more
    case 4: return kind(0) == EventKind.rejected.rawValue ? .rejected : .more
    case 5: return kind(2) == EventKind.rested.rawValue ? .plain : .more
    case 10: return kind(0) == EventKind.amended.rawValue && kind(7) == EventKind.rested.rawValue ? .plain : .more
    default: return .more
    }
  }
}

extension EngineEvent {
  /// Appends its words, as a tape has them.
  package func append(to words: inout ContiguousArray<UInt64>) {
    withUnsafeTemporaryAllocation(of: UInt64.self, capacity: EventTape.longest) { room in
      guard let start = room.baseAddress else { return }
      words.append(contentsOf: room[..<EventTape.put(self, at: start)])
    }
  }
}

@usableFromInline package enum EntryOutcome: UInt8, Sendable {
  /// The order rests, or is cancelled: what the entry asked for.
  case plain = 0
  case rejected = 1
  /// Any other outcome: the tape has the details.
  case more = 2
}

@usableFromInline enum EventKind: UInt8 {
  case accepted = 0
  case waiting = 1
  case triggered = 2
  case rested = 3
  case refreshed = 4
  case filled = 5
  case cancelled = 6
  case expired = 7
  case reduced = 8
  /// Its detail is 0 for `amended`, and 1 for `adjusted`.
  case amended = 9
  case rejected = 10
  case instrumentDefined = 11
  case sized = 12
  case done = 13
  case tracking = 14
  /// Its detail is 1 for `held`, and 0 for `released`.
  case held = 15
}

/// A slice of an `EventTape`, which must be consumed immediately.
@usableFromInline package struct EngineEvents: Sequence, IteratorProtocol {
  @usableFromInline var next_: UnsafePointer<UInt64>
  @usableFromInline let end: UnsafePointer<UInt64>

  @inlinable init(_ words: UnsafePointer<UInt64>, count: Int) {
    next_ = words
    end = words + count
  }

  /// - Parameter words: those of whole events.
  @inlinable package init(_ words: UnsafeBufferPointer<UInt64>) {
    guard let start = words.baseAddress else { preconditionFailure("an array lies somewhere") }
    self.init(start, count: words.count)
  }

  /// The events that are left, as they are packed.
  @inlinable package var words: UnsafeBufferPointer<UInt64> { UnsafeBufferPointer(start: next_, count: end - next_) }

  /// The order or entry of the event that begins at a word; none at the end. For look-ahead.
  @inlinable @inline(__always) package func subject(atWord word: Int) -> Dot {
    word >= 0 && word &+ 1 < end - next_ ? Self.subject(next_ + word) : .none
  }

  /// Takes the next events, which have this many words.
  @inlinable @inline(__always) package mutating func take(words count: Int) -> EngineEvents {
    precondition(count >= 0 && count <= end - next_, "no such events")
    defer { next_ += count }
    return EngineEvents(next_, count: count)
  }

  /// Takes the next event if it is `accepted`. Like the next two, it spares the caller an `EngineEvent` in memory.
  @inlinable @inline(__always) package mutating func nextAccepted() -> Dot? { next(.accepted).map(Self.subject) }

  @inlinable @inline(__always) package mutating func nextRested() -> (order: Dot, openLots: Int64)? {
    next(.rested).map { (Self.subject($0), Int64(bitPattern: $0[2])) }
  }

  @inlinable @inline(__always) package mutating func nextCancelled() -> (
    order: Dot, reason: CancelCause, openLots: Int64
  )? {
    guard let at = next(.cancelled) else { return nil }
    let reason = CancelCause(rawValue: UInt8(truncatingIfNeeded: at[0] &>> 8))
    return (Self.subject(at), reason, Int64(bitPattern: at[2]))
  }

  @inlinable @inline(__always) mutating func next(_ kind: EventKind) -> UnsafePointer<UInt64>? {
    guard next_ < end, UInt8(truncatingIfNeeded: next_[0]) == kind.rawValue else { return nil }
    defer { next_ += Self.length(of: kind.rawValue) }
    return next_
  }

  @inlinable @inline(__always) static func subject(_ at: UnsafePointer<UInt64>) -> Dot { dot(at[1], at[0] &>> 32) }

  @inlinable package mutating func next() -> EngineEvent? {
    guard next_ < end else { return nil }
    let at = next_
    guard let kind = EventKind(rawValue: UInt8(truncatingIfNeeded: at[0])) else {
      preconditionFailure("the tape is damaged")
    }
    next_ = at + Self.length(of: kind.rawValue)
    let detail = UInt8(truncatingIfNeeded: at[0] &>> 8)
    let dot = Self.subject(at)
    func lots(_ word: Int) -> Int64 { Int64(bitPattern: at[word]) }
    return switch kind {
    case .accepted: .accepted(order: dot)
    case .waiting: .waiting(order: dot, openLots: lots(2))
    case .triggered: .triggered(order: dot)
    case .rested: .rested(order: dot, openLots: lots(2))
    case .refreshed: .refreshed(order: dot, visibleLots: lots(2))
    case .filled: .filled(Self.fill(at, maker: dot, detail))
    case .cancelled: .cancelled(order: dot, reason: CancelCause(rawValue: detail), openLots: lots(2))
    case .expired: .expired(order: dot, openLots: lots(2))
    case .reduced: .reduced(order: dot, lots: lots(2), openLots: lots(3))
    case .amended where detail != 0: .adjusted(order: dot, priceTicks: lots(4), openLots: lots(5), reducedLots: lots(6))
    case .amended:
      .amended(
        order: dot, by: Self.dot(at[2], at[3]), priceTicks: lots(4), openLots: lots(5), reducedLots: lots(6))
    case .rejected:
      .rejected(
        entry: dot, reason: RejectCause(rawValue: detail), order: Self.dot(at[2], at[3]))
    case .instrumentDefined: .instrumentDefined(entry: dot, hasExactFees: detail != 0)
    case .sized: .sized(order: dot, quantityLots: lots(2))
    case .done: .done(entry: dot)
    case .tracking: .tracking(order: dot)
    case .held: detail != 0 ? .held(order: dot) : .released(order: dot)
    }
  }

  /// Words of each kind, four bits apiece.
  @inlinable static func length(of kind: UInt8) -> Int {
    Int(truncatingIfNeeded: 0x2223_2474_33A3_3232 &>> (4 &* UInt64(kind)) & 15 as UInt64)
  }

  /// The next fill; what comes before it is passed over.
  @inlinable package mutating func nextFill() -> Fill? {
    while next_ < end {
      let at = next_
      let kind = UInt8(truncatingIfNeeded: at[0])
      precondition(kind <= 15, "the tape is damaged")
      next_ = at + Self.length(of: kind)
      guard kind == EventKind.filled.rawValue else { continue }
      let dot = Self.subject(at)
      return Self.fill(at, maker: dot, UInt8(truncatingIfNeeded: at[0] &>> 8))
    }
    return nil
  }

  @inlinable static func dot(_ sequence: UInt64, _ origin: UInt64) -> Dot {
    Dot(origin: OriginIndex(UInt32(truncatingIfNeeded: origin)), sequence: sequence)
  }

  @inlinable static func fill(_ at: UnsafePointer<UInt64>, maker: Dot, _ side: UInt8) -> Fill {
    var fill = Fill(
      instrument: dot(at[4], at[3] &>> 32), maker: maker, taker: dot(at[2], at[3]),
      takerSide: known(Side(rawValue: side)), priceTicks: Int64(bitPattern: at[5]),
      quantityLots: Int64(bitPattern: at[6]), makerOpenLots: Int64(bitPattern: at[7]),
      takerOpenLots: Int64(bitPattern: at[8]))
    fill.fees = FillFees(
      maker: FeeRate(unchecked: UInt32(truncatingIfNeeded: at[9])),
      taker: FeeRate(unchecked: UInt32(truncatingIfNeeded: at[9] &>> 32)))
    return fill
  }

  @inlinable static func known<T>(_ value: T?) -> T {
    guard let value else { preconditionFailure("the tape is damaged") }
    return value
  }
}
