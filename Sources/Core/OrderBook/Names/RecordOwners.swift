/// Counts how many records each account has in a ring buffer or in lists. An account without records has no row.
struct RecordOwners: ~Copyable {
  struct Row {
    var account: UInt64 = 0
    var list: UInt8 = 0
    @Checked var count = 0
    /// The ends of the account's records, for a user that links them.
    var oldest = noSlot
    var newest = noSlot
  }

  private var rows = Pool<Row>(capacity: 16)
  private var table = NameTable()

  var count: Int { rows.count }

  /// The row of none is empty.
  @inline(__always) subscript(row: UInt32) -> Row {
    unsafeAddress { UnsafePointer(rows.address(row)) }
    unsafeMutableAddress { rows.address(row) }
  }

  /// Consecutive accounts get different cells, so a search is predictable. Customers do not choose their numbers.
  @inline(__always) private static func hash(_ account: UInt64, _ list: UInt8) -> UInt32 {
    UInt32(truncatingIfNeeded: (account &* 0x9E37_79B9_7F4A_7C15) &>> 32) &+ UInt32(list) &<< 30
  }

  @inline(__always) private func place(_ account: UInt64, _ list: UInt8) -> Int {
    table.place(of: Self.hash(account, list)) { rows[$0].account == account && rows[$0].list == list }
  }

  /// The account's row, or none.
  @inline(__always) func find(_ account: UInt64, list: UInt8 = 0) -> UInt32 { table[place(account, list)].record }

  /// Counts one more record.
  /// - Returns: the account's row.
  @inline(__always) mutating func add(_ account: UInt64, list: UInt8 = 0) -> UInt32 {
    var row = find(account, list: list)
    if row == noSlot { row = open(account, list) }
    rows[row].count &+= 1
    return row
  }

  /// Counts one record less.
  /// - Returns: how many are left.
  @inline(__always) @discardableResult mutating func remove(from row: UInt32) -> Int {
    let left = rows[row].count - 1
    rows[row].count = left
    if left == 0 { close(row) }
    return left
  }

  @inline(never) private mutating func open(_ account: UInt64, _ list: UInt8) -> UInt32 {
    let row = rows.insert(Row(account: account, list: list))
    table.put(NameTable.Cell(hash: Self.hash(account, list), record: row), at: place(account, list))
    return row
  }

  @inline(never) private mutating func close(_ row: UInt32) {
    table.remove(at: place(rows[row].account, rows[row].list))
    rows.remove(row)
  }
}
