import EventLog
import Inspect
import Membership
import OrderBook
import Primitives
import Replica
import Storage

/// Injects faults into the directory of a stopped node, at a position that a seed chooses. Tests of diagnosis use it.
package struct FileFaults {
  private let store: Store
  private let file: NodeFile
  private var generator: SeededGenerator
  private let sha = SHA256()

  /// - Parameters:
  ///   - directory: of a node that does not run, or a copy.
  ///   - key: of an author whose log is forked; only for `equivocate`.
  ///   - genesis: the member list, for a file of view 0 that does not know its view.
  /// - Throws: `Inconclusive` if the file is in use, or has nothing of what is to be damaged.
  package static func put(
    _ kind: FileFault.Kind, in directory: String, seed: UInt64, key: Ed25519? = nil, genesis: Genesis? = nil
  ) throws(Inconclusive) -> FileFault {
    do {
      let file = try NodeFile(directory, genesis: genesis, holdingStill: false)
      let store = try Store.open(directory: directory, identity: file.store.identity)
      defer { store.close(checkpointingWAL: true) }
      store.reader.setChainStarts(file.chainStarts())
      var faults = FileFaults(store: store, file: file, generator: SeededGenerator(seed: seed))
      return try faults.put(kind, key)
    } catch {
      throw Inconclusive(error)
    }
  }

  private mutating func put(_ kind: FileFault.Kind, _ key: Ed25519?) throws -> FileFault {
    switch kind {
    case .bitflipBook: try flipBook()
    case .bitflipOrders: try flipOrders()
    case .bitflipLog: try flipLog()
    case .dropEntry: try drop()
    case .bitflipRun, .dropRun, .mixedRun: try damageRun(kind)
    case .alterEntry: try alter(kind, key: nil)
    case .equivocate: try equivocate(key)
    case .bitflipColumn: try flipColumn()
    case .skipFill: try skip()
    case .extraFill: try add()
    case .swapFills: try swap()
    }
  }

  // MARK: The log

  /// A random batch, and the row that holds it.
  /// - Parameter accepts: which ones may be chosen, and whether they are the last of their origin.
  private mutating func choose(
    _ accepts: (OriginIndex, _ isLast: Bool) -> Bool = { _, _ in true }
  ) throws -> LogRow {
    // A batch that is not final may exist in two versions for a while, and no file can tell which is right.
    let final = Checkpoint.lastStamp(max(1, try store.reader.checkpoints().last?.number ?? 1))
    let places = try store.reader.batchPositions()
    let fitting = places.indices.filter { index in
      places[index].place.firstStamp <= final
        && accepts(places[index].origin, index + 1 == places.count || places[index + 1].origin != places[index].origin)
    }
    guard !fitting.isEmpty else { throw Inconclusive("there is no batch to damage") }
    let place = places[fitting[Int(generator.below(UInt64(fitting.count)))]].place
    guard let row = try store.reader.row(place) else { throw Inconclusive("the log has changed meanwhile") }
    return row
  }

  private func fault(_ kind: FileFault.Kind, _ row: LogRow, _ text: String) -> FileFault {
    FileFault(
      kind: kind, origin: row.originIndex, first: row.firstSequence, last: row.lastSequence,
      stamp: row.firstStamp, text: text)
  }

  /// - Returns: which bit.
  private mutating func flipBit(of bytes: inout [UInt8]) -> String {
    let byte = Int(generator.below(UInt64(bytes.count)))
    let bit = UInt8(generator.below(8))
    bytes[byte] ^= 1 << bit
    return "bit \(bit) of byte \(byte)"
  }

  private mutating func flipLog() throws -> FileFault {
    var row = try choose()
    let bit = flipBit(of: &row.bytes)
    try store.faults.replaceRows([row])
    return fault(.bitflipLog, row, "\(bit) of origin \(row.origin)'s batch \(row.firstSequence)–\(row.lastSequence)")
  }

  private mutating func flipColumn() throws -> FileFault {
    let original = try choose()
    var row = original
    let column = ["hash", "signature", "first_stamp", "last_sequence"][Int(generator.below(4))]
    switch column {
    case "hash": row.hash?.word1 ^= 1 << generator.below(64)
    case "signature":
      var bytes = row.signature?.bytes ?? []
      _ = flipBit(of: &bytes)
      row.signature = Signature(bytes: bytes)
    case "first_stamp": row.firstStamp = Stamp(row.firstStamp.value ^ 1 << generator.below(48))
    default: row.lastSequence ^= 1 << generator.below(40)
    }
    try store.faults.replaceRows([row])
    return fault(.bitflipColumn, original, "a bit of \(column) of origin \(row.origin)'s batch at \(row.firstSequence)")
  }

  /// Not the last batch of an origin: that it is missing, no file alone can say.
  private mutating func drop() throws -> FileFault {
    let row = try choose { _, isLast in !isLast }
    try store.faults.removeRow(row)
    return fault(
      .dropEntry, row, "origin \(row.origin)'s batch \(row.firstSequence)–\(row.lastSequence) is gone")
  }

  /// 2 to 12 neighbours of one log, but not its last batch.
  private mutating func damageRun(_ kind: FileFault.Kind) throws -> FileFault {
    for _ in 0..<1_000 {
      let first = try choose { _, isLast in !isLast }
      let origin = first.originIndex
      let count = 2 + Int(generator.below(11))
      let rows = try store.reader.logRows(of: origin, after: first.firstSequence - 1, max: count + 1).dropLast()
      guard rows.count > 1, let last = rows.last else { continue }
      var gone = 0
      for (index, row) in rows.enumerated() {
        if kind == .dropRun || kind == .mixedRun && index > 0 && generator.chance(1, of: 2) {
          try store.faults.removeRow(row)
          gone += 1
        } else {
          var row = row
          _ = flipBit(of: &row.bytes)
          try store.faults.replaceRows([row])
        }
      }
      var fault = fault(
        kind, first,
        "origin \(origin)'s \(rows.count) batches \(first.firstSequence)–\(last.lastSequence) are damaged, "
          + "\(gone) of them gone")
      fault.last = last.lastSequence
      return fault
    }
    throw Inconclusive("there are no neighbours to damage")
  }

  private mutating func equivocate(_ key: Ed25519?) throws -> FileFault {
    guard let key else { throw Inconclusive("equivocate needs the key of a member") }
    guard file.decision?.value.register.index(of: key.publicKey) != nil else {
      throw Inconclusive("this key is no member's")
    }
    return try alter(.equivocate, key: key)
  }

  /// Alters an order, and relinks the chain from there to the end of its log.
  private mutating func alter(_ kind: FileFault.Kind, key: Ed25519?) throws -> FileFault {
    let owner = key.flatMap { file.decision?.value.register.index(of: $0.publicKey) }
    for _ in 0..<1_000 {
      let row = try choose { origin, _ in owner.map { $0 == origin } ?? true }
      let origin = row.originIndex
      guard let before = try store.reader.storedBatch(of: origin, at: row.firstSequence)?.previous, before != .zero
      else {
        throw Inconclusive("the log before \(row.firstSequence) is missing")
      }
      guard let sealed = row.sealed, let batch = try? Batch.decode(sealed, previous: before, sha),
        let (altered, place, was, now) = batch.withAlteredOrder({ Int(generator.below(UInt64($0))) })
      else { continue }
      var rows = [row] + (try store.reader.logRows(of: origin, after: row.firstSequence, max: .max))
      rows[0].bytes = altered
      var previous = before
      for index in rows.indices {
        previous = HashChain.link(previous: previous, bytes: rows[index].bytes, sha)
        rows[index].hash = previous
        guard let key else { continue }
        rows[index].signature = key.sign(
          HashChain.signedHead(
            cluster: file.cluster, origin: file.origins[origin.int].origin, view: rows[index].view,
            head: rows[index].head))
      }
      try store.faults.replaceRows(rows)
      let dot = Dot(origin: origin, sequence: batch.firstSequence + UInt64(place))
      var fault = fault(
        kind, row,
        "entry \(dot) was \(was) and is \(now); \(rows.count) batches were relinked"
          + (key == nil ? "" : " and signed by their author"))
      (fault.entry, fault.order, fault.stamp) = (dot, dot, batch.entries[place].stamp)
      return fault
    }
    throw Inconclusive("there is no order to alter")
  }

  // MARK: Derived data

  private mutating func flipBook() throws -> FileFault {
    guard let info = store.reader.snapshots.last else { throw Inconclusive("there is no snapshot to damage") }
    let snapshot = try store.reader.snapshot(info)
    let bytes = snapshot.bytes
    guard let orders = SnapshotComparison.orders(bytes), !orders.isEmpty else {
      throw Inconclusive("the newest snapshot has no order to damage")
    }
    for _ in 0..<1_000 {
      let order = orders[Int(generator.below(UInt64(orders.count)))]
      guard let offset = Self.offset(ofOpenLotsOf: order, in: bytes) else { continue }
      var flipped = bytes
      // Seven bits of the first byte belong to the number, so its length does not change.
      flipped[offset] ^= 1 << UInt8(generator.below(6))
      guard let now = SnapshotComparison.orders(flipped), now.count == orders.count,
        let after = now.first(where: { $0.dot == order.dot }), after.openLots != order.openLots
      else { continue }
      let place = offset / Limits.snapshotPieceBytes
      let start = place * Limits.snapshotPieceBytes
      let end = min(flipped.count, start + Limits.snapshotPieceBytes)
      let piece = Array(flipped[start..<end]).hex
      try store.faults.edit(
        "UPDATE snapshot_pieces SET bytes = x'\(piece)' WHERE number = \(info.number) AND place = \(place)")
      return FileFault(
        kind: .bitflipBook, order: order.dot, number: info.number, before: "\(order.openLots)",
        after: "\(after.openLots)",
        text:
          "order \(order.dot) in snapshot \(info.number) has \(after.openLots) open lots instead of \(order.openLots)")
    }
    throw Inconclusive("no order of the newest snapshot could be damaged and stay readable")
  }

  /// Where a snapshot has the open lots of an order; see `EngineFormat`.
  private static func offset(ofOpenLotsOf order: RestingOrder, in bytes: [UInt8]) -> Int? {
    var head = ByteWriter(reserving: 32)
    head.writeVarint(UInt64(order.dot.origin.value))
    head.writeVarint(order.dot.sequence)
    head.writeVarint(order.account.value)
    var rest = ByteWriter(reserving: 32)
    rest.writeVarint(UInt64(order.openLots))
    rest.writeVarint(UInt64(order.filledLots))
    let (wanted, lots) = (head.bytes, rest.bytes)
    var found: Int?
    var index = 0
    while index + wanted.count < bytes.count {
      guard bytes[index] == wanted[0], bytes[index..<index + wanted.count].elementsEqual(wanted) else {
        index += 1
        continue
      }
      // The flags are between, a number of their own.
      var next = index + wanted.count
      while next < bytes.count, bytes[next] & 0x80 != 0 { next += 1 }
      next += 1
      if next + lots.count <= bytes.count, bytes[next..<next + lots.count].elementsEqual(lots) {
        if found != nil { return nil }
        found = next
      }
      index += 1
    }
    return found
  }

  private mutating func flipOrders() throws -> FileFault {
    let open = try store.reader.openOrders().filter { $0.status != .pending }.sorted { $0.dot < $1.dot }
    guard !open.isEmpty else { throw Inconclusive("no open order is in the derived tables") }
    let state = open[Int(generator.below(UInt64(open.count)))]
    let columns = [
      ("open", state.openLots), ("price", state.order.priceTicks), ("quantity", state.order.quantityLots),
      ("filled", state.filledLots),
    ]
    let (column, before) = columns[Int(generator.below(UInt64(columns.count)))]
    let (dot, after) = (state.dot, before ^ Int64(1) << generator.below(20))
    try store.faults.edit(
      "UPDATE orders SET \(column) = \(after) WHERE origin = \(dot.origin.value) AND sequence = \(dot.sequence)")
    return FileFault(
      kind: .bitflipOrders, order: dot, before: "\(column)=\(before)", after: "\(column)=\(after)",
      text: "\(column) of order \(dot) in the derived tables is \(after) instead of \(before)")
  }

  /// The added entry's timestamp is before or after that of the newest entry in the history tables.
  private mutating func add() throws -> FileFault {
    let count = store.reader.counts().fills
    guard var fill = try store.reader.fill(count) else { throw Inconclusive("there is no fill to repeat") }
    fill.number = count + 1
    fill.quantityLots += 1 + Int64(generator.below(9))
    if generator.chance(1, of: 2) {
      fill.stamp = Stamp(store.reader.historyPosition.stamp.value + generator.below(1_000))
    }
    try store.faults.edit(
      """
      INSERT INTO fills (number, instrument, maker, taker, taker_side, price, quantity, stamp)
      SELECT number + 1, instrument, maker, taker, taker_side, price, \(fill.quantityLots), \(fill.stamp.value)
      FROM fills WHERE number = \(count)
      """)
    return FileFault(
      kind: .extraFill, stamp: fill.stamp, fill: fill.number,
      text: "fill \(fill.number) (\(fill.quantityLots) at \(fill.priceTicks)) does not follow from anything")
  }

  private mutating func swap() throws -> FileFault {
    let first = try firstDerivedFill()
    let count = store.reader.counts().fills
    guard first < count else { throw Inconclusive("no two fills lie in the retained history") }
    for _ in 0..<1_000 {
      let number = first + generator.below(count - first)
      guard let one = try store.reader.fill(number), var other = try store.reader.fill(number + 1) else { continue }
      other.number = number
      // Where they are alike nothing would be different.
      if one == other { continue }
      try store.faults.edit(
        """
        UPDATE fills SET number = number - \(2 * number + 1) WHERE number IN (\(number), \(number + 1));
        UPDATE fills SET number = -number WHERE number < 0;
        """)
      return FileFault(
        kind: .swapFills, stamp: min(one.stamp, other.stamp), fill: number,
        text: "the fills \(number) and \(number + 1) are swapped")
    }
    throw Inconclusive("all fills are alike")
  }

  /// The first that follows from what is kept of the log.
  private func firstDerivedFill() throws -> UInt64 {
    guard !store.reader.logBase.isEmpty, let oldest = store.reader.snapshots.first else { return 1 }
    return try store.reader.contents(of: store.reader.snapshot(oldest)).finalFills + 1
  }

  private mutating func skip() throws -> FileFault {
    let count = store.reader.counts().fills
    guard count > 0 else { throw Inconclusive("there is no fill to skip") }
    let first = try firstDerivedFill()
    guard first <= count else { throw Inconclusive("no fill lies in the retained history") }
    let number = first + generator.below(count - first + 1)
    guard let fill = try store.reader.fill(number) else {
      throw Inconclusive("fill \(number) is not in the derived tables")
    }
    let checkpoints = try checkpoints(omitting: number)
    // Renumber the later fills, as if this one had never been derived.
    try store.faults.edit(
      """
      DELETE FROM fills WHERE number = \(number);
      UPDATE fills SET number = 1 - number WHERE number > \(number);
      UPDATE fills SET number = -number WHERE number < 0;
      UPDATE audit_state SET fills = fills - 1;
      """)
    try store.log.rewrite(checkpoints)
    return FileFault(
      kind: .skipFill, stamp: fill.stamp, fill: number,
      before: fill.summary,
      text: "fill \(number) (\(fill.summary)) is gone")
  }

  /// The checkpoints that a replica would have that has left out a fill.
  private func checkpoints(omitting fill: UInt64) throws -> CheckpointList {
    let newest = try store.reader.checkpoints().last?.number ?? 0
    guard newest > 0 else { return CheckpointList() }
    let final = Checkpoint.lastStamp(newest)
    var replay = try file.replay(
      from: try file.start(), finalThrough: final, until: OrderKey(stamp: final, origin: OriginIndex(.max)))
    replay.omitFill(fill)
    var nobody = NoObserver()
    _ = try replay.read(file, &nobody)
    return replay.checkpoints
  }
}
