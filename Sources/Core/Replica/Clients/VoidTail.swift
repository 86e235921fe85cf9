import EventLog
import Membership
import OrderBook
import Primitives

/// The commands in one void tail of this node's logs, and which of them have been logged again.
///
/// Cancels, cancel-alls and replacements are resubmitted first, so that no order can trade before its own cancel.
/// Orders and lists follow in log order.
struct VoidTail: Sendable {
  struct Item: Sendable {
    /// The id of the void entry; for a group, that of its first entry.
    let dot: Dot
    let copy: VoidCommands.Item
    /// If `copy` ends a group, the copies of the group's other entries.
    fileprivate var others: [VoidCommands.Item] = []
    fileprivate var isDone = false

    /// They MUST be logged one after the other, in one batch.
    var copies: [VoidCommands.Item] { others + [copy] }
    fileprivate var goesFirst: Bool { copy.command.firstDot.isNone || others.first?.command.isReplacement == true }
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
      case .replace(let replacement) where !replacement.firstDot.isNone: self = .order(replacement.firstDot)
      case .cancel(let cancel): self = .cancel(cancel.account, cancel.target)
      case .cancelAll(let all): self = .cancelAll(all)
      case .order, .instrument, .amend, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers,
        .lockPayouts, .reconcile,
        .adoptRules, .account, .list, .replace:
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
  private(set) var reported: UInt64 = 0

  /// In log order.
  private(set) var items: [Item] = []
  /// Places in `items`. Looked up only, like the two below.
  private var placesByKey: [Key: [Int]] = [:]
  /// By sequence, for orders and lists that are copies themselves.
  private var firstDots: [UInt64: Dot] = [:]
  private var clientOrderIDs: Set<Key> = []
  /// The ids of its orders that may take effect again. None of them is a stop.
  private var resubmittableIDs: Set<Key> = []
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
    // The entries of the group at hand. A group never spans two batches.
    var others: [VoidCommands.Item] = []
    for (index, entry) in batch.entries.enumerated() {
      let dot = Dot(origin: batch.origin, sequence: batch.firstSequence + UInt64(index))
      let isLeft = dot.sequence >= record.next
      if isLeft { missing -= 1 }
      // Fills, attestations and ticks are written again anyway.
      guard case .command(let command) = entry.payload, command != .tick else { continue }
      // Another node's order is that node's to send again: only it knows whether a copy is final already.
      if !command.firstDot.isNone, !isOwn(command.firstDot.origin) { continue }
      let copy = copy(of: command, dot, entry.stamp)
      guard isLeft else { continue }
      if command.isResubmittable, others.isEmpty { again += 1 } else { reported += 1 }
      guard let copy, let key = Key(copy.command) else { continue }
      guard command.followers == 0 else {
        others.append(copy)
        continue
      }
      placesByKey[key, default: []].append(items.count)
      let first = Dot(origin: dot.origin, sequence: dot.sequence - UInt64(others.count))
      items.append(Item(dot: first, copy: copy, others: exchange(&others, with: [])))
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
      if order.isResubmittable {
        resubmittableIDs.formUnion(
          [OrderReference.dot(dot), .dot(order.firstDot), .client(order.clientOrderID)].map {
            .cancel(order.account, $0)
          })
      }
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
    case .replace(var replacement):
      guard replacement.firstDot.isNone else { return VoidCommands.Item(stamp: stamp, command: command) }
      // It waits only for a plain order of this tail. Any other order that the book lacks may be a stop.
      let waits = resubmittableIDs.contains(.cancel(replacement.cancel.account, replacement.cancel.target))
      replacement.cancel.targetStamp = waits ? .zero : max(replacement.cancel.targetStamp, Stamp(1))
      if case .dot(let target) = replacement.cancel.target, target.origin == dot.origin {
        replacement.cancel.target = .dot(firstDots[target.sequence] ?? target)
      }
      replacement.firstDot = dot
      return VoidCommands.Item(stamp: stamp, command: .replace(replacement))
    case .cancelAll(var all):
      if all.firstStamp == .zero { all.firstStamp = stamp }
      return VoidCommands.Item(stamp: all.firstStamp, command: .cancelAll(all))
    case .instrument, .amend, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers, .lockPayouts,
      .reconcile,
      .adoptRules, .account:
      return nil
    }
  }

  // MARK: Progress

  /// The places in `items` of the next commands to send, in order.
  /// - Parameter count: of entries. Only a group that comes first may exceed it.
  func pending(atMost count: Int) -> [Int] {
    var (found, room): ([Int], Int) = ([], count)
    for (start, isOrder) in [(nextCancel, false), (nextOrder, true)] {
      var index = start
      while index < items.count, room > 0 {
        if isLeft(index, isOrder: isOrder) {
          room -= 1 + items[index].others.count
          if room >= 0 || found.isEmpty { found.append(index) }
        }
        index += 1
      }
    }
    return found
  }

  func isDone(_ index: Int) -> Bool { items[index].isDone }

  mutating func finish(_ index: Int) {
    items[index].isDone = true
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

  private func isLeft(_ index: Int, isOrder: Bool) -> Bool {
    !items[index].isDone && items[index].goesFirst != isOrder
  }

  private mutating func skipDone() {
    while nextCancel < items.count, !isLeft(nextCancel, isOrder: false) { nextCancel += 1 }
    while nextOrder < items.count, !isLeft(nextOrder, isOrder: true) { nextOrder += 1 }
  }

  /// Moves `record.next` up to the first command that is left.
  /// - Precondition: all batches were added.
  /// - Returns: whether it has moved.
  mutating func updateRecord() -> Bool {
    let index = min(nextCancel, nextOrder)
    guard index < items.count, items[index].dot.sequence > record.next else { return false }
    record.next = items[index].dot.sequence
    return true
  }
}

extension EngineCommand {
  /// The void order, list or replacement that it is a copy of; otherwise none.
  var firstDot: Dot {
    switch self {
    case .order(let order): order.firstDot
    case .list(let list): list.firstDot
    case .replace(let replacement): replacement.firstDot
    default: .none
    }
  }

  /// Whether it can still take effect after its entry became void.
  var isResubmittable: Bool {
    switch self {
    case .order(let order): order.isResubmittable
    case .cancel: true
    case .instrument, .amend, .cancelAll, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers,
      .lockPayouts,
      .reconcile, .adoptRules, .account, .list, .replace:
      false
    }
  }
}
