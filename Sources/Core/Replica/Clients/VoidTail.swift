import EventLog
import Membership
import OrderBook
import Primitives

/// The commands in one void tail of this node's logs, and which of them have been logged again.
///
/// Cancels and cancel-alls are resubmitted first, so that no order can trade before its own cancel. Orders and lists
/// follow in log order.
struct VoidTail: Sendable {
  struct Item: Sendable {
    /// The id of the void entry; for a list, that of its first order.
    let dot: Dot
    let copy: VoidCommands.Item
    /// If `copy` is a list's entry, the copies of its orders.
    fileprivate var orders: [VoidCommands.Item] = []
    fileprivate var isDone = false

    /// They MUST be logged one after the other, in one batch.
    var copies: [VoidCommands.Item] { orders + [copy] }
  }

  /// Identifies a command by the fields that all its copies share.
  private enum Key: Hashable, Sendable {
    case order(Dot)
    case cancel(AccountID, OrderReference)
    case cancelAll(CancelAll)

    init?(_ command: EngineCommand) {
      switch command {
      case .order(let order) where !order.firstDot.isNone: self = .order(order.firstDot)
      case .list(let list) where !list.firstDot.isNone: self = .order(list.firstDot)
      case .cancel(let cancel): self = .cancel(cancel.account, cancel.target)
      case .cancelAll(let all): self = .cancelAll(all)
      case .order, .instrument, .amend, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .lockPayouts, .reconcile,
        .adoptRules, .account,
        .list:
        return nil
      }
    }
  }

  /// Its `next` is the first command that is left. A restart may repeat later cancels, which does no harm.
  private(set) var record: ResubmissionRecord.Tail
  /// No copy of any entry is older.
  private(set) var firstStamp = Stamp.zero
  /// Commands that can take effect again, and those that cannot.
  private(set) var again: UInt64 = 0
  private(set) var told: UInt64 = 0

  /// In log order.
  private(set) var items: [Item] = []
  /// Places in `items`. Looked up only, like the two below.
  private var placesByKey: [Key: [Int]] = [:]
  /// By sequence, for orders and lists that are copies themselves.
  private var firstDots: [UInt64: Dot] = [:]
  private var clientOrderIDs: Set<Key> = []
  /// No cancel, and no order, before these places is left.
  private var nextCancel = 0
  private var nextOrder = 0
  /// The last sequence that was added, and how many entries from `record.next` on were not: the disk has lost them.
  private var added: UInt64
  private(set) var missing: UInt64

  init(_ record: ResubmissionRecord.Tail) {
    self.record = record
    added = record.first - 1
    missing = record.last + 1 - record.next
  }

  var isDone: Bool { nextCancel == items.count && nextOrder == items.count }

  // MARK: Reading the tail

  /// Takes the next batch; one that does not belong here is ignored.
  /// - Parameter isOwn: whether this node has written an origin's log.
  mutating func add(_ batch: Batch, isOwn: (OriginIndex) -> Bool) {
    guard batch.origin == record.origin, batch.firstSequence > added, batch.lastSequence <= record.last else { return }
    added = batch.lastSequence
    if firstStamp == .zero { firstStamp = batch.firstStamp }
    // The orders of the list at hand. A list never spans two batches.
    var orders: [VoidCommands.Item] = []
    for (place, entry) in batch.entries.enumerated() {
      let dot = Dot(origin: batch.origin, sequence: batch.firstSequence + UInt64(place))
      let isLeft = dot.sequence >= record.next
      if isLeft { missing -= 1 }
      // Fills, attestations and ticks are written again anyway.
      guard case .command(let command) = entry.payload, command != .tick else { continue }
      // Another node's order is that node's to send again: only it knows whether a copy is final already.
      if !command.firstDot.isNone, !isOwn(command.firstDot.origin) { continue }
      let copy = copy(of: command, dot, entry.stamp)
      guard isLeft else { continue }
      if command.isResubmittable { again += 1 } else { told += 1 }
      guard let copy, let key = Key(copy.command) else { continue }
      guard command.followers == 0 else {
        orders.append(copy)
        continue
      }
      placesByKey[key, default: []].append(items.count)
      let first = Dot(origin: dot.origin, sequence: dot.sequence - UInt64(orders.count))
      items.append(Item(dot: first, copy: copy, orders: exchange(&orders, with: [])))
    }
    skipDone()
  }

  /// - Returns: nil for a command that leaves no trace in the log.
  private mutating func copy(of command: EngineCommand, _ dot: Dot, _ stamp: Stamp) -> VoidCommands.Item? {
    switch command {
    case .order(var order):
      let first = order.voidAge == Order.voidAgeMax ? .zero : order.firstStamp(at: stamp)
      if order.firstDot.isNone { order.firstDot = dot } else { firstDots[dot.sequence] = order.firstDot }
      if !order.clientOrderID.isNone { clientOrderIDs.insert(.cancel(order.account, .client(order.clientOrderID))) }
      order.voidAge = 0
      return VoidCommands.Item(stamp: first, command: .order(order))
    case .list(var list):
      if list.firstDot.isNone { list.firstDot = dot } else { firstDots[dot.sequence] = list.firstDot }
      if !list.clientID.isNone { clientOrderIDs.insert(.cancel(list.account, .client(list.clientID))) }
      return VoidCommands.Item(stamp: stamp, command: .list(list))
    case .cancel(var cancel):
      // A cancel of an order of this tail now comes before that order, and has to wait for it.
      if case .dot(let target) = cancel.target, target.origin == dot.origin, target.sequence >= record.first {
        cancel.target = .dot(firstDots[target.sequence] ?? target)
        cancel.targetStamp = .zero
      } else if clientOrderIDs.contains(.cancel(cancel.account, cancel.target)) {
        cancel.targetStamp = .zero
      }
      return VoidCommands.Item(stamp: stamp, command: .cancel(cancel))
    case .cancelAll(var all):
      if all.firstStamp == .zero { all.firstStamp = stamp }
      return VoidCommands.Item(stamp: all.firstStamp, command: .cancelAll(all))
    case .instrument, .amend, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .lockPayouts, .reconcile,
      .adoptRules, .account:
      return nil
    }
  }

  // MARK: Progress

  /// The places in `items` of the next commands to send, in order.
  /// - Parameter count: of entries. Only a list that comes first may exceed it.
  func pending(atMost count: Int) -> [Int] {
    var (found, room): ([Int], Int) = ([], count)
    for (start, isOrder) in [(nextCancel, false), (nextOrder, true)] {
      var place = start
      while place < items.count, room > 0 {
        if isLeft(place, isOrder: isOrder) {
          room -= 1 + items[place].orders.count
          if room >= 0 || found.isEmpty { found.append(place) }
        }
        place += 1
      }
    }
    return found
  }

  func isDone(_ place: Int) -> Bool { items[place].isDone }

  mutating func finish(_ place: Int) {
    items[place].isDone = true
    skipDone()
  }

  /// Finishes the commands that a final entry is a copy of.
  /// - Parameter wasSent: whether a writer was asked for copies since the start.
  /// - Returns: the void entry, if there was one.
  mutating func finish(copiedAs command: EngineCommand, at stamp: Stamp, wasSent: Bool) -> Dot? {
    guard let key = Key(command), let left = placesByKey[key]?.filter({ !items[$0].isDone }), let first = left.first
    else {
      return nil
    }
    guard case .cancel = command else {
      for place in left { finish(place) }
      return items[first].dot
    }
    // Any later cancel of the same id suffices. A copy is later, unless the void timestamp was too far ahead to follow.
    let void = items[first].copy.stamp
    guard stamp > void || wasSent && void.milliseconds > stamp.milliseconds + Limits.stampAheadMillisecondsMax else {
      return nil
    }
    finish(first)
    return items[first].dot
  }

  private func isLeft(_ place: Int, isOrder: Bool) -> Bool {
    !items[place].isDone && items[place].copy.command.firstDot.isNone != isOrder
  }

  private mutating func skipDone() {
    while nextCancel < items.count, !isLeft(nextCancel, isOrder: false) { nextCancel += 1 }
    while nextOrder < items.count, !isLeft(nextOrder, isOrder: true) { nextOrder += 1 }
  }

  /// Moves `record.next` up to the first command that is left.
  /// - Precondition: all batches were added.
  /// - Returns: whether it has moved.
  mutating func updateRecord() -> Bool {
    let place = min(nextCancel, nextOrder)
    guard place < items.count, items[place].dot.sequence > record.next else { return false }
    record.next = items[place].dot.sequence
    return true
  }
}

extension EngineCommand {
  /// The void order or list that it is a copy of; otherwise none.
  var firstDot: Dot {
    switch self {
    case .order(let order): order.firstDot
    case .list(let list): list.firstDot
    default: .none
    }
  }

  /// Whether it can still take effect after its entry became void.
  var isResubmittable: Bool {
    switch self {
    case .order(let order): order.isResubmittable
    case .cancel: true
    case .instrument, .amend, .cancelAll, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .lockPayouts,
      .reconcile, .adoptRules, .account,
      .list:
      false
    }
  }
}
