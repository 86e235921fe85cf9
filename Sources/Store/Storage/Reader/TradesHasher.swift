import Primitives

/// The running hash of all trades.
struct TradesHasher {
  /// Changes whenever rows that a hash may have taken are rewritten.
  var edition = UInt64.random(in: 1 ... .max)
  /// Made at the first use.
  var state: TradesHashState?
  /// False if the hash lacks the trades from before the start of the history tables.
  var isWhole = false
}

extension StoreReader {
  /// SHA-256 over `maker,taker,price,quantity\n` of all fills in the order of execution, and how many there are.
  ///
  /// Maker and taker are client order ids as placed, or `origin-sequence` where an order had none; price in ticks,
  /// quantity in lots. Two nodes, or a node and an independent matcher, that agree on it agree on every trade.
  ///
  /// Tables that lack the first fills continue a saved hash. Until they have one, the hash is of their own fills only.
  /// The computation is remembered: a second call reads only fills that are new.
  /// - Complexity: O(new fills × log orders).
  public func tradesHash() throws(StoreError) -> (hash: Hash256, fills: UInt64) {
    let state = try continueTradesHash(fillsMax: nil).state
    return (state.value, state.number)
  }

  /// One step of `tradesHash`, in a store that reads beside the writing one.
  /// - Parameter edition: from the writer's progress. The hash begins again if it has changed.
  /// - Returns: the hash so far, and whether it has all fills.
  package func tradesHash(edition: UInt64, fillsMax: UInt64) throws(StoreError) -> (hash: Hash256, isAtEnd: Bool) {
    if tape.edition != edition { tape = TradesHasher(edition: edition) }
    let (state, isAtEnd) = try continueTradesHash(fillsMax: fillsMax)
    return (state.value, isAtEnd)
  }

  private func continueTradesHash(fillsMax: UInt64?) throws(StoreError) -> (state: TradesHashState, isAtEnd: Bool) {
    let start = try historyStart()
    var state = tape.state ?? TradesHashState()
    if let saved = start.hash {
      if !tape.isWhole || state.number < saved.number { state = saved }
      tape.isWhole = true
    } else {
      state.number = max(state.number, start.mark.fills)
    }
    // Also when a step fails: what went into the hash is counted.
    defer { tape.state = state }
    guard let last = fillsMax.map({ state.number + $0 }), last < counts().fills else {
      try hashTrades(into: &state, through: .max)
      return (state, true)
    }
    try hashTrades(into: &state, through: last)
    state.number = last
    return (state, false)
  }

  /// Continues a hash with the fills that follow it.
  func hashTrades(into state: inout TradesHashState, through last: UInt64) throws(StoreError) {
    let row = try database.statement(
      """
      SELECT f.number, f.maker, f.taker, f.price, f.quantity,
        iif(rm.dot IS NULL, m.client_order_id, rm.placed_id), iif(rt.dot IS NULL, t.client_order_id, rt.placed_id)
      FROM fills f LEFT JOIN orders m ON m.dot = f.maker LEFT JOIN orders t ON t.dot = f.taker
        LEFT JOIN renamed_orders rm ON rm.dot = f.maker LEFT JOIN renamed_orders rt ON rt.dot = f.taker
      WHERE f.number > ? AND f.number <= ? ORDER BY f.number
      """, [state.number, Int64(clamping: last)])
    defer { row.reset() }
    var line: [UInt8] = []
    while try row.step() {
      line.removeAll(keepingCapacity: true)
      appendName(row, dot: 1, clientOrderID: 5, to: &line)
      appendName(row, dot: 2, clientOrderID: 6, to: &line)
      line.appendDecimal(row.int(3), then: ",")
      line.appendDecimal(row.int(4), then: "\n")
      state.update(line)
      state.number = row.bits(0)
    }
  }

  /// With the comma after it.
  private func appendName(_ row: SQLiteStatement, dot: CInt, clientOrderID: CInt, to line: inout [UInt8]) {
    if row.isNull(clientOrderID) {
      line.appendDecimal(row.int(dot) / PackedDot.originFactor, then: "-")
      line.appendDecimal(row.int(dot) % PackedDot.originFactor, then: ",")
    } else if row.isInteger(clientOrderID) {
      line.appendDecimal(row.int(clientOrderID), then: ",")
    } else {
      line.append(contentsOf: row.raw(clientOrderID))
      line.append(UInt8(ascii: ","))
    }
  }
}
