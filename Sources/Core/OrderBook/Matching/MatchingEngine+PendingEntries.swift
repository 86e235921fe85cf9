import Primitives

/// An entry of a group whose last entry has not been applied yet. It has no effect until then.
struct PendingEntry: Hashable {
  /// How long it waits. A group's entries are logged together, so only a faulty node leaves a group incomplete.
  static var lifetimeMilliseconds: UInt64 { 1_000 }

  /// An order of a list, or a `Replacement`.
  var command: EngineCommand
  var dot: Dot
  var stamp: Stamp
  /// A cancel has targeted its order id.
  var isCancelled = false

  var order: Order? { if case .order(let order) = command { order } else { nil } }

  /// Whether a command can be the next entry of its group.
  fileprivate func isContinued(by next: EngineCommand?) -> Bool {
    switch (command, next) {
    case (.replace(let replacement), .order(let order)): replacement.fits(order)
    case (.order(let order), .order(let next)):
      next.protection.role.map { !$0.isFirst && $0.rawValue - 1 == order.protection.role?.rawValue } ?? false
    case (.order, .list): true
    default: false
    }
  }

  fileprivate var beginsGroup: Bool { command.isReplacement || order?.protection.role?.isFirst == true }
}

/// Collects the entries of lists and replacements. Entries of other origins may come between them, so they are part of
/// the state.
extension MatchingEngine {
  /// The orders that await their list's entry. They are not open yet.
  package var pendingOrders: [OrderState] {
    pendingEntries.compactMap { entry in entry.order.map { OrderState($0, entry.dot, entry.stamp) } }
  }

  private func newestPending(of origin: OriginIndex) -> PendingEntry? {
    pendingEntries.last { $0.dot.origin == origin }
  }

  /// - Precondition: `dropStrayEntries` has run, so the origin's pending entries are those that this one continues.
  @inline(never) mutating func collect(_ entry: PendingEntry, _ tape: inout EventTape) {
    guard entry.beginsGroup || newestPending(of: entry.dot.origin) != nil else {
      return tape.refuse(entry.dot, .invalidList)
    }
    pendingEntries.append(entry)
    undoLog.push(UndoRecord(.pending, slot: noSlot, old: UInt64(pendingEntries.count - 1), payload: 1))
  }

  /// Rejects the entries whose group cannot be completed any more, before an entry is applied.
  @inline(never) mutating func dropStrayEntries(before command: EngineCommand?, at dot: Dot, _ tape: inout EventTape) {
    let continues = newestPending(of: dot.origin)?.isContinued(by: command) ?? false
    var index = 0
    while index < pendingEntries.count {
      let entry = pendingEntries[index]
      let isLate = lastKey.stamp.milliseconds &- entry.stamp.milliseconds >= PendingEntry.lifetimeMilliseconds
      guard entry.dot.origin == dot.origin ? !continues : isLate else {
        index += 1
        continue
      }
      for stray in takePending(of: entry.dot.origin) { tape.refuse(stray.dot, .invalidList) }
    }
  }

  mutating func takePending(of origin: OriginIndex) -> [PendingEntry] {
    var taken: [PendingEntry] = []
    while let index = pendingEntries.firstIndex(where: { $0.dot.origin == origin }) {
      undoLog.push(UndoRecord(.pending, slot: formerPending.insert(pendingEntries[index]), old: UInt64(index)))
      taken.append(pendingEntries.remove(at: index))
    }
    return taken
  }

  /// Lets a cancel wait for the list of the order that it names, as a tombstone would.
  /// - Returns: false if it names no such order of its account.
  @inline(never) mutating func cancelPending(_ cancel: Cancel) -> Bool {
    let index = pendingEntries.firstIndex { cancel.target == .dot($0.dot) && $0.order?.account == cancel.account }
    guard let index else { return false }
    let former = formerPending.insert(pendingEntries[index])
    undoLog.push(UndoRecord(.pending, slot: former, old: UInt64(index), payload: 1))
    pendingEntries[index].isCancelled = true
    return true
  }

  @inline(never) mutating func undoPending(_ record: UndoRecord) {
    if record.payload != 0 { pendingEntries.remove(at: Int(record.old)) }
    guard record.slot != noSlot else { return }
    pendingEntries.insert(formerPending[record.slot], at: Int(record.old))
    formerPending.remove(record.slot)
  }

  // MARK: Hash and snapshot

  var pendingEntryBytes: [UInt8] {
    var out = ByteWriter()
    out.writeVarint(UInt64(pendingEntries.count))
    for entry in pendingEntries {
      var context = CommandContext()
      out.write(entry.dot)
      out.writeVarint(entry.stamp.value)
      out.write(UInt8(entry.isCancelled ? 1 : 0))
      out.write(command: entry.command, &context)
    }
    return out.bytes
  }

  mutating func readPendingEntries(_ reader: inout ByteReader) throws(CodecError) {
    for _ in 0..<(try reader.readCount("list parts", max: 3 * Limits.originsMax)) {
      let dot = try readAppliedDot(&reader)
      let stamp = Stamp(try reader.readVarint("stamp of a list part", max: lastKey.stamp.value))
      let isCancelled = try reader.readVarint("list part", max: 1) == 1
      var context = CommandContext()
      guard let command = try reader.readCommand(head: try reader.readByte("list part"), &context),
        dot.sequence &+ UInt64(command.followers) > index.applied(dot.origin), !(command.isReplacement && isCancelled)
      else { throw .invalid(field: "list part") }
      let entry = PendingEntry(command: command, dot: dot, stamp: stamp, isCancelled: isCancelled)
      let isInOrder =
        newestPending(of: dot.origin).map { $0.isContinued(by: command) && $0.dot.sequence == dot.sequence - 1 }
        ?? entry.beginsGroup
      guard isInOrder, index.slot(of: dot) == noSlot else { throw .invalid(field: "list part") }
      pendingEntries.append(entry)
    }
    // Any other entry of its origin would have ended a pending one.
    for entry in pendingEntries
    where newestPending(of: entry.dot.origin)?.dot.sequence != index.applied(entry.dot.origin) {
      throw .invalid(field: "list part")
    }
  }
}

extension ListRole {
  fileprivate var isFirst: Bool { self == .ocoFirst || isWorking }
}
