/// A cache, in raw memory, of the account terms that every order or fill reads. It has one row per account with terms.
///
/// The rows are derived from the terms and the open orders, so they are in neither the book hash nor a snapshot. All
/// other accounts share the row at `noSlot`, which imposes no limits.
struct AccountControls: ~Copyable {
  struct Row: Equatable {
    var account: UInt64 = 0
    var openOrders: Int32 = 0
    /// 0 while the account is frozen, so one comparison lets a usual order pass.
    var openOrdersMax = Int32.max
    var makerFee: FeeRate?
    var isFrozen = false
    var takerFee: FeeRate?

    @inline(__always) var hasRoom: Bool { openOrders < openOrdersMax }

    mutating func follow(_ terms: AccountTerms) {
      isFrozen = terms.isFrozen
      openOrdersMax = terms.isFrozen ? 0 : Int32(clamping: terms.openOrdersMax ?? .max)
      (makerFee, takerFee) = (terms.makerFee, terms.takerFee)
    }
  }

  private(set) var count: UInt32 = 0
  /// Only injected faults change them from outside.
  var rows = Slab<Row>(capacity: 2)
  private var table = NameTable(eighthsMax: 2)

  init() { rows[noSlot] = Row() }

  @inline(__always) var isEmpty: Bool { count == 0 }

  @inline(__always) subscript(row: UInt32) -> Row { rows.address(covered: row).pointee }

  @inline(__always) func find(_ account: UInt64) -> UInt32 { table[place(of: account)].record }

  @inline(__always) private func place(of account: UInt64) -> Int {
    table.place(of: hash(account)) { self[$0].account == account }
  }

  /// It needs no secret seed, because only an admin adds accounts.
  @inline(__always) private func hash(_ account: UInt64) -> UInt32 {
    UInt32(truncatingIfNeeded: (account &* 0x9E37_79B9_7F4A_7C15) &>> 32)
  }

  /// - Parameter terms: nil only for the newest row, which then goes.
  mutating func set(_ terms: AccountTerms?, of account: UInt64) {
    guard let terms else {
      table.remove(at: place(of: account))
      return count -= 1
    }
    if find(account) == noSlot {
      count += 1
      rows.reserve(Int(count) + 1)
      rows[count] = Row(account: account)
      table.add(count, hash: hash(account))
    }
    rows[find(account)].follow(terms)
  }

  @inline(__always) mutating func add(openOrders: Int32, inRow row: UInt32) {
    if row != noSlot { rows.address(covered: row).pointee.openOrders &+= openOrders }
  }

  @inline(__always) mutating func add(openOrders: Int32, of account: UInt64) {
    if !isEmpty { add(openOrders: openOrders, inRow: find(account)) }
  }
}
