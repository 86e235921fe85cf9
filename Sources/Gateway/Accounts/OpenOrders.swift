import RialtoClient

/// An account's open orders, by dot and by instrument.
struct OpenOrders: Sendable {
  /// One state of an order. Orders are large, so tables that grow and lists that wait copy only references.
  final class Row: Sendable {
    let order: AccountOrder

    init(_ order: AccountOrder) { self.order = order }
  }

  private var rows: [Dot: Row] = [:]
  private var byInstrument: [InstrumentName: [Dot: Row]] = [:]

  var count: Int { rows.count }

  subscript(dot: Dot) -> AccountOrder? { rows[dot]?.order }

  /// Records an order's state, or forgets the order if it has ended.
  /// - Returns: its previous state.
  mutating func take(_ order: AccountOrder) -> AccountOrder? {
    let (dot, row) = (order.dot, order.detail.status.isTerminal ? nil : Row(order))
    let before = if let row { rows.updateValue(row, forKey: dot) } else { rows.removeValue(forKey: dot) }
    if let name = before?.order.instrumentName, row == nil || name != order.instrumentName {
      Self.remove(dot, from: &byInstrument[name])
    }
    if let row { byInstrument[order.instrumentName, default: [:]][dot] = row }
    return before?.order
  }

  /// A dictionary never shrinks, and a pass over it costs its capacity.
  private static func remove(_ dot: Dot, from rows: inout [Dot: Row]?) {
    rows?[dot] = nil
    if rows?.isEmpty == true { rows = nil }
  }

  /// In no order.
  /// - Complexity: O(instruments + orders that it returns).
  func rows(in isMeant: (InstrumentName) -> Bool) -> [Row] {
    byInstrument.reduce(into: []) { if isMeant($1.key) { $0 += $1.value.values } }
  }
}

extension Market {
  func isNamed(_ name: InstrumentName) -> Bool { name == .dot(dot) || name == .symbol(instrument.symbol) }
}
