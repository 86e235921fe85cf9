import Primitives

/// An order that belongs to an order list whose `ListEntry` has not been applied yet. It has no effect until then.
struct ListPart: Hashable {
  /// How long it waits. A list's entries are logged together, so only a faulty node leaves one without its list.
  static var lifetimeMilliseconds: UInt64 { 1_000 }

  var order: Order
  var dot: Dot
  var stamp: Stamp
  /// A cancel has targeted its order id.
  var isCancelled: Bool
}

/// Collects the orders of lists. Entries of other origins may come between them, so they are part of the state.
extension MatchingEngine {
  /// The orders that await their list's entry. They are not open yet.
  package var pendingOrders: [OrderState] { listParts.map { OrderState($0.order, $0.dot, $0.stamp) } }

  @inline(never) mutating func collect(_ part: ListPart, _ tape: inout EventTape) {
    guard follows(part.order, at: part.dot) || part.order.protection.role?.isFirst == true else {
      return tape.refuse(part.dot, .invalidList)
    }
    listParts.append(part)
    undoLog.push(UndoRecord(.listPart, slot: noSlot, old: UInt64(listParts.count - 1), payload: 1))
  }

  /// Whether an order is the next one of the list that its origin has begun.
  private func follows(_ order: Order, at dot: Dot) -> Bool {
    guard let role = order.protection.role, !role.isFirst,
      let before = listParts.last(where: { $0.dot.origin == dot.origin })?.order.protection.role
    else { return false }
    return before.rawValue + 1 == role.rawValue
  }

  /// Rejects the orders whose list cannot come any more, before an entry is applied.
  @inline(never) mutating func dropStrayParts(before command: EngineCommand?, at dot: Dot, _ tape: inout EventTape) {
    let continues =
      switch command {
      case .order(let order): follows(order, at: dot)
      case .list: true
      default: false
      }
    var place = 0
    while place < listParts.count {
      let part = listParts[place]
      let isLate = lastKey.stamp.milliseconds &- part.stamp.milliseconds >= ListPart.lifetimeMilliseconds
      guard part.dot.origin == dot.origin ? !continues : isLate else {
        place += 1
        continue
      }
      for stray in takeParts(of: part.dot.origin) { tape.refuse(stray.dot, .invalidList) }
    }
  }

  mutating func takeParts(of origin: OriginIndex) -> [ListPart] {
    var taken: [ListPart] = []
    while let place = listParts.firstIndex(where: { $0.dot.origin == origin }) {
      undoLog.push(UndoRecord(.listPart, slot: formerParts.insert(listParts[place]), old: UInt64(place)))
      taken.append(listParts.remove(at: place))
    }
    return taken
  }

  /// Lets a cancel wait for the list of the order that it names, as a tombstone would.
  /// - Returns: false if it names no such order of its account.
  @inline(never) mutating func cancelPart(_ cancel: Cancel) -> Bool {
    let place = listParts.firstIndex { cancel.target == .dot($0.dot) && $0.order.account == cancel.account }
    guard let place else { return false }
    undoLog.push(UndoRecord(.listPart, slot: formerParts.insert(listParts[place]), old: UInt64(place), payload: 1))
    listParts[place].isCancelled = true
    return true
  }

  @inline(never) mutating func undoPart(_ record: UndoRecord) {
    if record.payload != 0 { listParts.remove(at: Int(record.old)) }
    guard record.slot != noSlot else { return }
    listParts.insert(formerParts[record.slot], at: Int(record.old))
    formerParts.remove(record.slot)
  }

  // MARK: Hash and snapshot

  var listPartBytes: [UInt8] {
    var out = ByteWriter()
    out.writeVarint(UInt64(listParts.count))
    for part in listParts {
      var context = CommandContext()
      out.write(part.dot)
      out.writeVarint(part.stamp.value)
      out.write(UInt8(part.isCancelled ? 1 : 0))
      out.write(command: .order(part.order), &context)
    }
    return out.bytes
  }

  mutating func readListParts(_ reader: inout ByteReader) throws(CodecError) {
    for _ in 0..<(try reader.readCount("list parts", max: 3 * Limits.originsMax)) {
      let dot = try readAppliedDot(&reader)
      let stamp = Stamp(try reader.readVarint("stamp of a list part", max: lastKey.stamp.value))
      let isCancelled = try reader.readVarint("list part", max: 1) == 1
      var context = CommandContext()
      guard case .order(let order) = try reader.readCommand(head: try reader.readByte("list part"), &context),
        let role = order.protection.role, role.list(of: dot).sequence > index.applied(dot.origin)
      else { throw .invalid(field: "list part") }
      let before = listParts.last { $0.dot.origin == dot.origin }
      let isInOrder = role.isFirst ? before == nil : follows(order, at: dot) && before?.dot.sequence == dot.sequence - 1
      guard isInOrder, index.slot(of: dot) == noSlot else { throw .invalid(field: "list part") }
      listParts.append(ListPart(order: order, dot: dot, stamp: stamp, isCancelled: isCancelled))
    }
    // Any other entry of its origin would have ended a part.
    for part in listParts {
      let newest = listParts.last { $0.dot.origin == part.dot.origin }
      guard newest?.dot.sequence == index.applied(part.dot.origin) else { throw .invalid(field: "list part") }
    }
  }
}

extension ListRole {
  fileprivate var isFirst: Bool { self == .ocoFirst || isWorking }
}
