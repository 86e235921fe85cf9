/// An account's open orders. Each is stored once, under its order id; the indexes hold only order ids.
struct OpenOrders: Sendable {
  /// With the indexes, and their growth.
  static let bytesPerOrder = 640

  /// A boxed state of an order. Orders are large, so growing hash tables and queued lists copy only references.
  ///
  /// Only the repair of a flipped bit changes it, on the gateway's event loop.
  final class Row: @unchecked Sendable {
    var stored: AccountOrder
    private var code: ErrorCode?

    init(_ order: AccountOrder) {
      stored = order
      code = withUnsafeMutablePointer(to: &stored) { ErrorCode(of: $0) }
    }

    var order: AccountOrder {
      withUnsafeMutablePointer(to: &stored) { [code] in code?.repair($0) }
      return stored
    }
  }

  private var rows: [Dot: Row] = [:]
  private var byClientID: [ClientOrderID: Dot] = [:]
  private var byInstrument: [Dot: Set<Dot>] = [:]
  /// Good-till-date orders, with their expiry.
  private var byExpiry: [Dot: Stamp] = [:]

  var count: Int { rows.count }
  var nextExpiry: Stamp? { byExpiry.values.min() }

  subscript(dot: Dot) -> AccountOrder? { rows[dot]?.order }
  func count(in instrument: Dot) -> Int { byInstrument[instrument]?.count ?? 0 }
  func dot(of id: ClientOrderID) -> Dot? { byClientID[id] }

  /// Records an order's state, or forgets the order if it has ended.
  /// - Returns: its previous state.
  mutating func update(_ order: AccountOrder) -> AccountOrder? {
    let (dot, id, isOpen) = (order.dot, order.detail.clientOrderID, !order.detail.status.isTerminal)
    let before = (isOpen ? rows.updateValue(Row(order), forKey: dot) : rows.removeValue(forKey: dot))?.order
    guard isOpen || before != nil else { return nil }
    if !isOpen, let instrument = before?.instrument {
      byInstrument[instrument]?.remove(dot)
      // A set never shrinks, and a pass over it costs its capacity.
      if byInstrument[instrument]?.isEmpty == true { byInstrument[instrument] = nil }
    }
    // An amend may have given it another id.
    if let former = before?.detail.clientOrderID, !isOpen || former != id, byClientID[former] == dot {
      byClientID[former] = nil
    }
    if isOpen { byInstrument[order.instrument, default: []].insert(dot) }
    if isOpen, !id.isNone { byClientID[id] = dot }
    if order.detail.expiry != .zero { byExpiry[dot] = isOpen ? order.detail.expiry : nil }
    return before
  }

  /// In no order.
  /// - Complexity: O(instruments + orders that it returns).
  func rows(in isMeant: (Dot) -> Bool) -> [Row] {
    // A pass over a dense store is faster than a lookup for each order.
    if rows.count >= rows.capacity / 8, byInstrument.keys.allSatisfy(isMeant) { return Array(rows.values) }
    return byInstrument.reduce(into: []) { if isMeant($1.key) { $0 += $1.value.compactMap { rows[$0] } } }
  }

  /// The orders that expire at or before `stamp`, the earliest first.
  func expiring(through stamp: Stamp) -> [Dot] {
    byExpiry.lazy.filter { $0.value <= stamp }.sorted { ($0.value, $0.key) < ($1.value, $1.key) }.map(\.key)
  }
}
