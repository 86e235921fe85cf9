import Primitives

/// One item of a ledger that may differ between two books.
package enum LedgerItem: Hashable, Sendable {
  case listing(Listing)
  /// The record is nil if its memory is damaged.
  case transfer(number: UInt64, TransferRecord?)
  case balance(Balance)
  case deadline(Deadline)
  /// Deposits less withdrawals.
  case supply(Asset, Amount)
}

/// A frozen copy of a book's ledger, its terms and its other items, for comparison with another copy.
package struct LedgerImage: Sendable {
  /// A section of the ledger. A section is listed before those that it affects. The raw value is part of the wire
  /// format.
  package enum Part: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
    case listings = 0
    case transfers = 1
    case balances = 2
    case deadlines = 3
    case supplies = 4
  }

  /// An item's key and digest, 64 bits each. Neither is cryptographic: they locate corruption, but prove nothing.
  package struct Mark: Hashable, Sendable {
    /// The same for the same item in any copy. Transfers' keys ascend; the others' are spread evenly.
    package let key: UInt64
    /// A mix of the key and the item's content.
    package let digest: UInt64
  }

  var listings: [Listing] = []
  var balances: [Balance] = []
  var deadlines: [Deadline] = []
  var supplies: [(asset: Asset, amount: Amount)] = []
  /// The number of the first record.
  package var firstTransfer = 0
  /// They share the book's memory.
  var transferBlocks: [TransferLog.Block] = []
  /// The positions of the records, counted from the start of the first block.
  var transferPositions = 0..<0
  /// They are no `Part`, because that enum cannot grow.
  package var accounts: [(account: AccountID, terms: AccountTerms)] = []
  /// By `ItemGroup`, as far as it has them.
  private var items: [ItemList] = []
  /// False leaves out orders, balances, transfers and accounts, of which there may be millions.
  private(set) var isWhole = true

  package var groups: ArraySlice<ItemGroup> { ItemGroup.allCases.prefix(items.count) }
  /// The items of which there may be many.
  var count: Int { items.reduce(balances.count + transferPositions.count) { $0 + $1.count } }
  var hasNames: Bool { items.count > ItemGroup.clientIDs.rawValue }

  /// - Parameter namesMax: if client ids and waiting cancels are more, it leaves them out.
  init(emptyFor engine: borrowing MatchingEngine, isWhole: Bool, namesMax: Int) {
    self.isWhole = isWhole
    let groups = engine.rememberedNames <= namesMax ? ItemGroup.allCases.count : ItemGroup.clientIDs.rawValue
    items = Array(repeating: ItemList(), count: groups)
  }

  @inline(__always) mutating func add(_ kind: ItemKind, key: UInt64 = 0, _ fields: (inout ItemList) -> Void) {
    items[kind.group.rawValue].begin(kind, key: key)
    fields(&items[kind.group.rawValue])
  }

  package func marks(of group: ItemGroup) -> [Mark] { group.rawValue < items.count ? items[group.rawValue].marks : [] }
  package func item(of group: ItemGroup, at index: Int) -> StateItem { items[group.rawValue].item(at: index) }

  /// A ledger as tables have it.
  /// - Parameter transfers: in the order of their entries.
  package init(listings: [Listing], balances: [Balance], transfers: [TransferRecord]) {
    (self.listings, self.balances) = (listings, balances)
    var blocks: [TransferLog.Block] = []
    for (index, record) in transfers.enumerated() {
      var writer = ByteWriter()
      record.write(to: &writer)
      if index % TransferLog.blockRecords == 0 { blocks.append(TransferLog.Block()) }
      blocks[blocks.count - 1].append(writer.bytes, at: TransferLog.Place(end: 0, key: 0, earlier: (0, 0)))
    }
    (transferBlocks, transferPositions) = (blocks, transfers.indices)
  }

  package func count(of part: Part) -> Int {
    switch part {
    case .listings: listings.count
    case .transfers: transferPositions.count
    case .balances: balances.count
    case .deadlines: deadlines.count
    case .supplies: supplies.count
    }
  }

  /// - Precondition: `place < count(of: part)`.
  package func item(of part: Part, at index: Int) -> LedgerItem {
    switch part {
    case .listings: return .listing(listings[index])
    case .transfers:
      let record = try? Array(bytes(ofTransfer: index)).withReader(TransferRecord.init(from:))
      return .transfer(number: UInt64(firstTransfer + index), record)
    case .balances: return .balance(balances[index])
    case .deadlines: return .deadline(deadlines[index])
    case .supplies: return .supply(supplies[index].asset, supplies[index].amount)
    }
  }

  /// The marks of a part's items, by place.
  /// - Complexity: O(items).
  package func marks(of part: Part) -> [Mark] {
    switch part {
    case .listings: listings.map { Self.mark(key: $0.dot.mix, record: $0) }
    // The low 24 bits of their numbers tell `Limits.transfersForWithdrawalsMax` transfers apart.
    case .transfers:
      (0..<transferPositions.count).map {
        Self.mark(key: UInt64(firstTransfer + $0) &<< 40, bytes: bytes(ofTransfer: $0))
      }
    case .balances:
      balances.map { balance in
        let key = mixed(balance.asset.mix &+ balance.account.value)
        return Mark(key: key, digest: balance.locked.mix(after: balance.free.mix(after: key)))
      }
    case .deadlines: deadlines.map { Self.mark(key: mixed($0.account.value), record: $0) }
    case .supplies: supplies.map { Mark(key: $0.asset.mix, digest: $0.amount.mix(after: $0.asset.mix)) }
    }
  }

  package var accountMarks: [Mark] { accounts.map { Self.mark(key: mixed($0.account.value), record: $0.terms) } }

  /// Damaged positions and offsets stay inside the blocks.
  private func bytes(ofTransfer index: Int) -> ArraySlice<UInt8> {
    let position = transferPositions.lowerBound + index
    let (number, place) = position.quotientAndRemainder(dividingBy: TransferLog.blockRecords)
    guard transferBlocks.indices.contains(number), transferBlocks[number].places.indices.contains(place) else {
      return []
    }
    let block = transferBlocks[number]
    let end = min(Int(block.places[place].end), block.bytes.count)
    return block.bytes[min(end, place == 0 ? 0 : Int(block.places[place - 1].end))..<end]
  }

  private static func mark(key: UInt64, record: some ByteRecord) -> Mark {
    var writer = ByteWriter()
    record.write(to: &writer)
    return mark(key: key, bytes: writer.bytes[...])
  }

  static func mark(key: UInt64, bytes: ArraySlice<UInt8>) -> Mark {
    var (digest, word, count) = (mixed(key &+ UInt64(bytes.count)), UInt64(0), 0)
    for byte in bytes {
      (word, count) = (word &<< 8 | UInt64(byte), count &+ 1)
      if count & 7 == 0 { digest = mixed(digest ^ word) }
    }
    return Mark(key: key, digest: mixed(digest &+ word))
  }
}

extension Asset {
  fileprivate var mix: UInt64 { mixed(mixed(name.low) ^ name.high) }
}

extension Amount {
  fileprivate func mix(after value: UInt64) -> UInt64 { mixed(mixed(value ^ low) ^ high) }
}

extension MatchingEngine {
  /// At least the number of balances, transfers and accounts with terms: the work of a whole `LedgerImage`.
  public var ledgerSize: Int { Int(ledger.end) + transferCount + accountTable.changed.count }

  /// A balance of a book that may be damaged; nil if it is empty or names no asset.
  func soundBalance(_ slot: UInt32) -> Balance? {
    guard slot < ledger.end, !ledger[slot].isEmpty, ledger[slot].asset < ledger.assets.count else { return nil }
    return ledger.balance(slot)
  }
}
