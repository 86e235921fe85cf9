/// The columns of an order flow file, by their names in the header. Rialto writes the first five in every file, and the
/// others where a row needs them.
public enum FlowColumn: String, Hashable, Sendable, CaseIterable {
  case op
  case id
  case side
  case price
  case quantity = "qty"
  /// The order's account, an integer; an empty field leaves the choice to the caller.
  case account
  /// `GTC`, `IOC`, `FOK` or `GTD`; empty is what `op` stands for.
  case timeInForce = "tif"
  /// Milliseconds until an order with `GTD` leaves, or a cancel-after runs out; a replay takes a row for one.
  case expire
  /// Lots that an iceberg shows; empty or 0 shows everything.
  case display
  /// The price in ticks at which the order enters; empty or 0 for an order that does not wait.
  case stop
  /// `none`, `cancel_newest`, `cancel_oldest`, `cancel_both` or `decrement`; empty is `none`.
  case selfTradePrevention = "stp"
  /// `1` or `true`, `0` or `false`; empty is `0`.
  case postOnly = "post_only"

  public var isRequired: Bool { index < 5 }

  var index: Int {
    switch self {
    case .op: 0
    case .id: 1
    case .side: 2
    case .price: 3
    case .quantity: 4
    case .account: 5
    case .timeInForce: 6
    case .expire: 7
    case .display: 8
    case .stop: 9
    case .selfTradePrevention: 10
    case .postOnly: 11
    }
  }
}

/// The set of optional columns that an order flow file has.
public struct FlowColumns: OptionSet, Hashable, Sendable {
  public let rawValue: UInt16
  public init(rawValue: UInt16) { self.rawValue = rawValue }

  public init(_ column: FlowColumn) { self.init(rawValue: column.isRequired ? 0 : 1 << UInt16(column.index)) }

  public static let all = FlowColumns(FlowColumn.allCases.map { FlowColumns($0) })
  /// All the columns of rows about money. They are not among `all`.
  public static let ledger = FlowColumns(rawValue: 1)
  /// One more of them, which only the rows that turn on exact fees need.
  package static let feeRounding = FlowColumns(rawValue: 2)
  /// The columns for an operator's controls.
  package static let controls = FlowColumns(rawValue: 4)
  /// The distance of a trailing stop.
  package static let trail = FlowColumns(rawValue: 8)

  public var columns: [FlowColumn] { FlowColumn.allCases.filter { !$0.isRequired && contains(FlowColumns($0)) } }
}

extension FlowOperation {
  /// The columns without which the operation could not be written.
  public var columns: FlowColumns { kind.isList ? orders.reduce(ownColumns) { $0.union($1.ownColumns) } : ownColumns }

  /// The columns that this operation's own row needs.
  var ownColumns: FlowColumns {
    var columns = FlowColumns()
    if account != nil { columns.insert(FlowColumns(.account)) }
    if !hasDefaultTimeInForce { columns.insert(FlowColumns(.timeInForce)) }
    if kind.hasTerms { columns.insert(.ledger) }
    if case .change(let change)? = terms, change.makesFeesExact { columns.insert(.feeRounding) }
    if kind.hasControlColumns { columns.insert(.controls) }
    if lifetimeMilliseconds != 0 || kind == .cancelAfter { columns.insert(FlowColumns(.expire)) }
    if displayLots != 0 { columns.insert(FlowColumns(.display)) }
    if stopPriceTicks != 0 { columns.insert(FlowColumns(.stop)) }
    if selfTradePrevention != .none { columns.insert(FlowColumns(.selfTradePrevention)) }
    if postOnly { columns.insert(FlowColumns(.postOnly)) }
    if trailingBasisPoints != 0 { columns.insert(.trail) }
    return columns
  }

  var hasDefaultTimeInForce: Bool { timeInForce == kind.timeInForce(isStop: stopPriceTicks != 0) }
}
