import Primitives

/// The running hash of all trades.
struct TradesHasher {
  /// Holds the state after fill `number`. Made at the first use.
  var state: SHA256?
  var number: UInt64 = 0
}

extension Store {
  /// SHA-256 over `maker,taker,price,quantity\n` of all fills in the order of execution, and how many there are.
  ///
  /// Maker and taker are client order ids, or `origin-sequence` where an order has none; price in ticks, quantity in
  /// lots. Two nodes, or a node and an independent matcher, that agree on it agree on every trade.
  ///
  /// The computation is remembered: a second call reads only fills that are new.
  /// - Complexity: O(new fills × log orders).
  public func tradesHash() throws(StoreError) -> (hash: Hash256, fills: UInt64) {
    let state = tape.state ?? startTape()
    let row = try database.statement(
      """
      SELECT f.number, f.maker, f.taker, f.price, f.quantity, m.client_order_id, t.client_order_id
      FROM fills f LEFT JOIN orders m ON m.dot = f.maker LEFT JOIN orders t ON t.dot = f.taker
      WHERE f.number > ? ORDER BY f.number
      """, [tape.number])
    defer { row.reset() }
    var line: [UInt8] = []
    while try row.step() {
      line.removeAll(keepingCapacity: true)
      appendName(row, dot: 1, clientOrderID: 5, to: &line)
      appendName(row, dot: 2, clientOrderID: 6, to: &line)
      line.appendDecimal(row.int(3))
      line.append(UInt8(ascii: ","))
      line.appendDecimal(row.int(4))
      line.append(UInt8(ascii: "\n"))
      state.update(line)
      // Also when a later step fails: what went into the hash is counted.
      tape.number = row.bits(0)
    }
    return (state.valueSoFar(), tape.number)
  }

  /// Makes the next `tradesHash` read all fills again, after another connection has rewritten them.
  package func forgetTradesHash() { tape = TradesHasher() }

  private func startTape() -> SHA256 {
    let state = SHA256()
    state.begin()
    tape = TradesHasher(state: state, number: 0)
    return state
  }

  /// With the comma after it.
  private func appendName(_ row: SQLiteStatement, dot: CInt, clientOrderID: CInt, to line: inout [UInt8]) {
    if row.isNull(clientOrderID) {
      line.appendDecimal(row.int(dot) / AuditDot.originFactor)
      line.append(UInt8(ascii: "-"))
      line.appendDecimal(row.int(dot) % AuditDot.originFactor)
    } else if row.isInteger(clientOrderID) {
      line.appendDecimal(row.int(clientOrderID))
    } else {
      line.append(contentsOf: row.raw(clientOrderID))
    }
    line.append(UInt8(ascii: ","))
  }
}

extension [UInt8] {
  /// Decimal digits, without a `String` between: this runs four times a fill.
  mutating func appendDecimal(_ value: Int64) {
    if value < 0 { append(UInt8(ascii: "-")) }
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
      var (rest, first) = (value.magnitude, 20)
      repeat {
        first -= 1
        digits[first] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10)
        rest /= 10
      } while rest > 0
      append(contentsOf: UnsafeBufferPointer(rebasing: digits[first..<20]))
    }
  }
}
