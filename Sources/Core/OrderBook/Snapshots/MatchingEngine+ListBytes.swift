import Primitives

/// The tombstones in a snapshot, and in protocol version 4 the accounts' own lists.
extension MatchingEngine {
  var savedLists: [NameList] { hasQuotas ? NameList.allCases : [.tombstones] }

  mutating func read(_ list: NameList, _ reader: inout ByteReader) throws(CodecError) {
    let count = try reader.readVarint(
      "tombstones", max: list == .tombstones ? ids.limit.recordsMax : UInt64(ownLimits.inAll))
    var at: UInt64 = 0
    let latest = latestSecond(in: list)
    for _ in 0..<count {
      let stepMax = EngineFormat.sequenceMax - lists[lists[list].newest].number
      let step = try hasBudgets ? reader.readVarint("number of a record", max: stepMax) : 1
      guard step > 0 else { throw .invalid(field: "number of a record") }
      at += try reader.readVarint("second of a tombstone", max: latest - at)
      guard list == .ownNames || at + ClientIDIndex.windowSeconds >= second else {
        throw .invalid(field: "second of a tombstone")
      }
      var record = ListRecord(list: list, account: try reader.readVarint("account"), second: at)
      let held = lists.share(of: record.account, in: list).count
      guard list == .tombstones || held < (list == .losses ? 1 : ownLimits.perAccount) else {
        throw .invalid(field: "share of an account")
      }
      switch list {
      case .tombstones, .ownTombstones: try readTarget(of: &record, &reader)
      case .ownNames: try readName(of: &record, &reader)
      case .losses: record.value = try reader.readFixed("second of a loss")
      }
      _ = lists.lay(record, step: step)
    }
  }

  /// An own list is no newer than the records that may still move to it.
  private func latestSecond(in list: NameList) -> UInt64 {
    if list == .ownTombstones, tombstones.count != 0 { return lists[tombstones.oldest].second }
    return list == .ownNames && ids.first < ids.total ? ids[ids.record(at: ids.first)].second : second
  }

  /// A tombstone waits for an order by one name, and no other of its account waits for that.
  private func readTarget(of stone: inout ListRecord, _ reader: inout ByteReader) throws(CodecError) {
    stone.origin = UInt32(try reader.readVarint("origin", max: UInt64(UInt32.max)))
    stone.sequence = try reader.readVarint("sequence")
    stone.id = try reader.readClientOrderID(try reader.readByte("client order id kind"))
    let isValid =
      stone.id.isNone
      ? stone.sequence > index.applied(stone.dot.origin) && lists.tombstone(stone.dot, account: stone.account) == noSlot
      : stone.origin == 0 && stone.sequence == 0 && lists.tombstone(stone.account, stone.id) == noSlot
    guard isValid else { throw .invalid(field: "tombstone") }
  }

  private func readName(of record: inout ListRecord, _ reader: inout ByteReader) throws(CodecError) {
    record.value = try reader.readFixed("fingerprint")
    let dot = try readAppliedDot(&reader)
    (record.sequence, record.origin, record.id) = (dot.sequence, dot.origin.value, try reader.readName())
    let isCancelAll = record.id.holdsDot && record.id.heldKind == HashTag.cancelAllIDKind
    guard !record.id.isNone, isCancelAll || lists.name(record.account, record.id, at: second) == noSlot else {
      throw .invalid(field: "name")
    }
  }

  /// Checks that an own name of an open order is one that the order itself lists.
  func checkOwnNames() throws(CodecError) {
    for slot in 1..<lists.end where lists[slot].list == .ownNames && index.slot(of: lists[slot].dot) != noSlot {
      if mayBeReplacedID(lists[slot].id, of: index.slot(of: lists[slot].dot)) { continue }
      let record = ids.find(lists[slot].account, lists[slot].id).record
      guard ids[record].dot == lists[slot].dot else { throw .invalid(field: "name") }
    }
  }
}

extension ListRecord {
  /// - Parameter earlier: the second of the record before.
  func write(after earlier: UInt64, to out: inout ByteWriter) {
    out.write(atMost: EngineFormat.recordBytesMax) { out in
      out.writeVarint(second &- earlier)
      out.writeVarint(account)
      if !list.holdsTombstones { out.writeFixed(value) }
      guard list != .losses else { return }
      out.writeNumbers(of: dot)
      out.write(name: id)
    }
  }
}
