import Primitives

/// Encodes an engine's state incrementally, while the engine applies further entries.
///
/// At the start it holds the books and the small fields in encoded form, but notes only the extent of each large table.
/// Order names never change, so the engine only has to retain them, and it shares the blocks of its transfers. For
/// lists and balances, the engine saves the old values in `FormerValues`.
///
/// Matching pauses while the open orders are encoded. Copy-on-write would avoid that pause, but slow down every
/// command.
package struct StateWriter {
  /// A section of the output that has not been written yet.
  enum Stretch {
    case bytes([UInt8])
    case terms(ArraySlice<AccountID>, AccountMap<AccountTerms>)
    /// `second` is that of the record before.
    case names(Range<UInt64>, second: UInt64)
    /// Likewise `number`, which is nil before protocol version 5.
    case list(slot: UInt32, second: UInt64, number: UInt64?)
    /// Writes nothing, but gives these slots to the sorter.
    case slots(Range<UInt32>)
    case asset(Int, name: Asset)
    case balances(asset: Int, after: UInt64)
    /// Bytes that the engine shares with the writer. A frozen writer's output shares them too.
    case blocks(ArraySlice<[UInt8]>)
  }

  /// Copying this many bytes counts as one record.
  private static var bytesPerRecord: Int { 256 }
  private static var runMax: Int { 65_536 }

  private var stretches: ArraySlice<Stretch> = []
  /// The books as far as they were encoded ahead, until their part takes them.
  var books: BooksWriter?
  private var sorter = BalanceSorter()
  /// By asset, its rows in the sorter.
  private var balanceCounts: [Int]
  /// Whether the engine keeps former values for this writer. If not, the engine MUST NOT change.
  private let isFrozen: Bool

  init(_ engine: borrowing MatchingEngine, books: BooksWriter = BooksWriter(), isFrozen: Bool) {
    self.isFrozen = isFrozen
    balanceCounts = Array(repeating: 0, count: engine.ledger.assets.count)
    self.books = books
    append(.bytes(SavedLayout(of: engine).bytes))
    for part in StateParts.saved { part.save(engine, to: &self) }
  }

  package var isDone: Bool { stretches.isEmpty }

  /// Adds bytes, also those that follow the state.
  package mutating func append(_ more: PieceWriter) { stretches += more.finish().map(Stretch.bytes) }

  mutating func append(_ stretch: Stretch) { stretches.append(stretch) }

  mutating func append(numbers: UInt64...) {
    var writer = ByteWriter()
    for number in numbers { writer.writeVarint(number) }
    stretches.append(.bytes(writer.bytes))
  }

  /// Writes about `recordsMax` more records.
  mutating func write(_ engine: borrowing MatchingEngine, recordsMax: Int, to out: inout PieceWriter) {
    var left = recordsMax
    while left > 0, let stretch = stretches.first {
      if let rest = write(stretch, engine, &left, &out) {
        stretches[stretches.startIndex] = rest
      } else {
        stretches.removeFirst()
      }
      out.cut()
    }
  }

  /// The first name that is still to be written; nil if there is none.
  fileprivate var nextName: UInt64? {
    for case .names(let ordinals, _) in stretches { return ordinals.lowerBound }
    return nil
  }

  fileprivate var needsLists: Bool { stretches.contains { if case .list = $0 { true } else { false } } }
  fileprivate var needsLedger: Bool { stretches.contains { if case .slots = $0 { true } else { false } } }

  /// - Returns: the rest of the stretch; nil if it is done.
  private mutating func write(
    _ stretch: Stretch, _ engine: borrowing MatchingEngine, _ left: inout Int, _ out: inout PieceWriter
  ) -> Stretch? {
    switch stretch {
    case .bytes(let bytes):
      out.open.write(bytes)
      left -= bytes.count / Self.bytesPerRecord
      return nil
    case .terms(var accounts, let terms):
      while left > 0, let account = accounts.popFirst() {
        out.open.writeFields(account, terms[account] ?? AccountTerms())
        out.cut()
        left -= 1
      }
      return accounts.isEmpty ? nil : .terms(accounts, terms)
    case .names(var ordinals, var second):
      engine.writeNames(ordinals.takeFirst(.max, of: &left), after: &second, &out)
      return ordinals.isEmpty ? nil : .names(ordinals, second: second)
    case .list(var slot, var second, var number):
      while left > 0, slot != noSlot {
        let record = engine.lists[slot]
        if let before = number {
          out.open.writeVarint(record.number &- before)
          number = record.number
        }
        record.write(after: second, to: &out.open)
        out.cut()
        (slot, second, left) = (isFrozen ? engine.lists.frozenNext(slot) : record.next, record.second, left - 1)
      }
      return slot == noSlot ? nil : .list(slot: slot, second: second, number: number)
    case .slots(var slots):
      sort(slots.takeFirst(Self.runMax, of: &left), of: engine.ledger)
      return slots.isEmpty ? nil : .slots(slots)
    case .asset(let index, let name):
      out.open.writeFields(name, balanceCounts[index])
      return .balances(asset: index, after: 0)
    case .balances(let asset, var account):
      while left > 0 {
        guard let row = sorter.take(asset: asset) else { return nil }
        out.open.writeVarint(row.account - account)
        out.open.writeQuantity(row.units)
        out.cut()
        (account, left) = (row.account, left - 1)
      }
      return .balances(asset: asset, after: account)
    case .blocks(var blocks):
      while left > 0, let block = blocks.popFirst() {
        if isFrozen { out.share(block) } else { out.open.write(block) }
        out.cut()
        left -= 1 + block.count / Self.bytesPerRecord
      }
      return blocks.isEmpty ? nil : .blocks(blocks)
    }
  }

  private mutating func sort(_ slots: Range<UInt32>, of ledger: borrowing Ledger) {
    var rows: [BalanceSorter.Row] = []
    rows.reserveCapacity(slots.count)
    for slot in slots {
      ledger.check(slot)
      let balance = ledger[slot]
      let units = isFrozen ? ledger.frozenTotal(slot) : balance.total
      guard units != 0, Int(balance.asset) < balanceCounts.count else { continue }
      rows.append(BalanceSorter.Row(units: units, account: balance.account, asset: balance.asset))
      balanceCounts[Int(balance.asset)] += 1
    }
    sorter.add(rows)
  }
}

extension Range where Bound: FixedWidthInteger {
  /// Removes up to `count` numbers, as far as the budget allows, and charges it for them.
  fileprivate mutating func takeFirst(_ count: Int, of budget: inout Int) -> Range {
    let (start, taken) = (lowerBound, Swift.min(count, budget, Int(upperBound - lowerBound)))
    self = start + Bound(taken)..<upperBound
    budget -= taken
    return start..<lowerBound
  }
}

extension MatchingEngine {
  /// The records in the large tables, apart from balances. Like the state's bytes, it depends only on the entries.
  package var savedRecords: Int { rememberedNames + transferCount }
  var rememberedNames: Int { Int(ids.total - ids.windowStart(at: second)) + lists.count }

  /// Starts to write the current state. An earlier writer MUST NOT be used any more.
  ///
  /// A state that can still be rolled back is written at once.
  /// - Complexity: O(open orders that `books` has not encoded yet + cancel-afters).
  package mutating func beginWriting(_ books: BooksWriter = BooksWriter(), to out: inout PieceWriter) -> StateWriter {
    // Only a clean balance reports its next change.
    refreshBalances()
    ledger.freeze()
    lists.freeze()
    var writer = StateWriter(self, books: books, isFrozen: true)
    continueWriting(&writer, recordsMax: undoLog.start == undoLog.end ? 0 : .max, to: &out)
    return writer
  }

  /// Writes a slice of the state as it was at `beginWriting`.
  package mutating func continueWriting(_ writer: inout StateWriter, recordsMax: Int, to out: inout PieceWriter) {
    writer.write(self, recordsMax: recordsMax, to: &out)
    ids.pinnedFrom = writer.nextName ?? .max
    if !writer.needsLists { lists.thaw() }
    if !writer.needsLedger { ledger.thaw() }
  }

  /// Frees everything that is kept for a writer.
  package mutating func abandonWriting() {
    ids.pinnedFrom = .max
    lists.thaw()
    ledger.thaw()
  }
}
