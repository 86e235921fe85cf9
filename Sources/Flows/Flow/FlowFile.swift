import OrderBook
import Primitives

/// The format of an order flow file.
public enum FlowFormat: String, Hashable, Sendable, CaseIterable {
  /// A message file of LOBSTER if its first row is one, else CSV with a header.
  case auto
  case csv
  case lobster
}

public struct FlowContent: Sendable {
  public var operations: ContiguousArray<FlowOperation>
  /// The units of the file's numbers. Operations are always in ticks and lots.
  public var units: FlowUnits
  public var notes: [String]
}

/// Reads and writes order flows as CSV.
///
/// A header names the columns, in any order. Editors, spreadsheets and other programs each save CSV in their own
/// dialect, and have their own names and words. The reader accepts any that is unambiguous; see `FlowRows`,
/// `UsualNames` and `FlowNumber`.
public enum FlowFile {
  /// Largest magnitude of an integer: 2^62.
  public static let integerMax: Int64 = 1 << 62
  /// The header of a file without further columns.
  public static let header = "op,id,side,price,qty"

  /// The header that goes with `write(_:columns:units:to:)`; then the row `T`, if there are units.
  /// - Precondition: with a funded instrument, `columns` has `ledger`.
  public static func header(_ columns: FlowColumns, units: FlowUnits = FlowUnits()) -> String {
    let ledger = columns.ledgerColumns
    let names = ([header] + columns.columns.map(\.rawValue) + ledger.map(\.rawValue)).joined(separator: ",")
    guard units != FlowUnits() else { return names }
    var row = ["T", "", ""] + [units.tick, units.lot].map { $0?.decimal(Int64(1)) ?? "" }
    row += columns.columns.map { _ in "" }
    row += ledger.map { units.funding?.text(of: $0) ?? "" }
    return names + "\n" + row.joined(separator: ",")
  }

  /// Reads a whole file; throws at the first malformed row, so that nothing of such a file is ever applied.
  ///
  /// A row that contradicts itself is malformed. Numbers that make no sense for the book (a price below 1, more
  /// displayed than there is) are well formed, and the engine rejects the operation.
  /// - Parameters:
  ///   - units: what the file's numbers are; nil if the file may say it, and ticks and lots if it does not.
  ///   - memoryBytesMax: a file that needs more, besides `bytes`, is refused before its rows are read.
  /// - Complexity: O(bytes); about 50 ns a row of five columns.
  public static func read(
    _ bytes: [UInt8], format: FlowFormat = .auto, units: FlowUnits? = nil, reading: FileReading = FileReading(),
    memoryBytesMax: Int = .max
  ) throws(FlowFileError) -> FlowContent {
    var text = SavedText(start: bytes)
    let copied = text.bytesToConvert(bytes.count)
    guard copied <= memoryBytesMax else { throw FlowFileError(line: 1, column: nil, .tooLarge(bytes: copied)) }
    let memoryBytesMax = memoryBytesMax - copied
    let result = text.utf8(bytes, isLast: true).withUnsafeBufferPointer {
      buffer -> Result<FlowContent, FlowFileError> in
      Result { () throws(FlowFileError) -> FlowContent in
        let rows = FlowRows(buffer)
        if format == .lobster || format == .auto && reading.entries.isEmpty && LobsterFile.isRecognized(rows) {
          guard reading.isEmpty else {
            throw FlowFileError(
              line: 1, column: nil, .foreign("in LOBSTER's format, which takes no --columns or --time-format"))
          }
          return try LobsterFile.read(rows, units: units, memoryBytesMax: memoryBytesMax)
        }
        var parser = try FlowParser(rows, units: units, reading: reading, memoryBytesMax: memoryBytesMax)
        let operations = try parser.parse()
        return FlowContent(operations: operations, units: parser.units, notes: parser.notes)
      }
    }
    return try result.get()
  }

  /// The operations of a file that says itself what it is.
  public static func parse(_ bytes: [UInt8]) throws(FlowFileError) -> ContiguousArray<FlowOperation> {
    try read(bytes).operations
  }

  /// Appends `operation` as one line, and then the orders of a list. Fields that its kind ignores stay empty, and so
  /// do those that are as usual.
  /// - Precondition: `columns` has all that the operation needs.
  public static func write(
    _ operation: FlowOperation, columns: FlowColumns = [], units: FlowUnits = FlowUnits(), to out: inout [UInt8]
  ) {
    precondition(operation.columns.isSubset(of: columns), "a column is missing")
    let comma = UInt8(ascii: ",")
    if operation.kind.isProtective { out += operation.kind.word.utf8 } else { out.append(operation.kind.rawValue) }
    out.append(comma)
    if operation.kind.usesID { out.append(contentsOf: "\(operation.id)".utf8) }
    if let transfer = operation.transfer { out.append(contentsOf: transfer.id.utf8) }
    out.append(comma)
    if operation.kind.usesSide { out.append(operation.side == .buy ? UInt8(ascii: "B") : UInt8(ascii: "S")) }
    out.append(comma)
    if operation.kind.usesPrice, !operation.kind.mayOmitPrice || operation.priceTicks != 0 {
      out.append(contentsOf: operation.text(of: .price, units).utf8)
    }
    out.append(comma)
    if operation.kind.usesQuantity, !operation.kind.mayOmitQuantity || operation.quantityLots != 0 {
      out.append(contentsOf: operation.text(of: .quantity, units).utf8)
    }
    if !columns.isEmpty {
      let needed = operation.ownColumns
      for column in columns.columns {
        out.append(comma)
        if needed.contains(FlowColumns(column)) { out.append(contentsOf: operation.text(of: column, units).utf8) }
      }
      for column in columns.isDisjoint(with: [.ledger, .trail]) ? [] : columns.ledgerColumns {
        out.append(comma)
        if column == .trail, needed.contains(.trail) { out += "\(operation.trailingBasisPoints)".utf8 }
        out.append(contentsOf: (operation.terms?.text(of: column, units) ?? "").utf8)
      }
    }
    out.append(UInt8(ascii: "\n"))
    if operation.kind.isList {
      for order in operation.orders { write(order, columns: columns, units: units, to: &out) }
    }
  }

  /// A whole file: the header with the columns that some operation needs, then one line an operation.
  /// - Parameter units: a funded instrument and quote orders need them.
  public static func write(_ operations: some Sequence<FlowOperation>, units: FlowUnits = FlowUnits()) -> [UInt8] {
    let operations = ContiguousArray(operations)
    let columns = operations.reduce(into: units.funding == nil ? FlowColumns() : .ledger) { $0.formUnion($1.columns) }
    var out = Array((header(columns, units: units) + "\n").utf8)
    for operation in operations { write(operation, columns: columns, units: units, to: &out) }
    return out
  }
}

extension FlowOperation.Terms {
  fileprivate func text(of column: LedgerColumn, _ units: FlowUnits) -> String? {
    switch (self, column) {
    case (.transfer(let transfer), .asset): transfer.asset.description
    case (.transfer(let transfer), .amount): transfer.amount.description
    case (.transfer(let transfer), .toAccount): transfer.from == nil ? nil : transfer.to?.description
    case (.change(let change), .status): change.tradingStatus?.fileName
    case (.change(let change), .makerFee): change.makerFee?.description
    case (.change(let change), .takerFee): change.takerFee?.description
    case (.change(let change), .minNotional): change.minNotional?.description
    case (.change(let change), .feeRounding): change.makesFeesExact ? "exact" : nil
    case (.change(let change), .priceStep): change.terms.priceStepTicks.map { (units.tick ?? .one).decimal($0) }
    case (.change(let change), .quantityStep): change.terms.quantityStepLots.map { (units.lot ?? .one).decimal($0) }
    case (.change(let change), _): column.bound.flatMap { change.terms[$0].fileText }
    case (.account(let change), .frozen): change.isFrozen.map { $0 ? "yes" : "no" }
    case (.account(let change), .makerFee): change.makerFee.fileText
    case (.account(let change), .takerFee): change.takerFee.fileText
    case (.account(let change), .maxOpenOrders): change.openOrdersMax.fileText
    case (.quote(let amount, _), .amount): amount.description
    default: nil
    }
  }
}

extension Funding {
  fileprivate func text(of column: LedgerColumn) -> String? {
    switch column {
    case .base: base.description
    case .quote: quote.description
    case .makerFee: makerFee.description
    case .takerFee: takerFee.description
    case .minNotional: minNotional.description
    default: nil
    }
  }
}

extension TermChange {
  fileprivate var fileText: String? { self == .remove ? LedgerColumn.off : applied(to: nil).map { "\($0)" } }
}

extension TradingStatus {
  var fileName: String { word.replacing("-", with: "_") }
}

extension FlowOperation {
  fileprivate func text(of column: FlowColumn, _ units: FlowUnits) -> String {
    func number(_ count: Int64) -> String { units.increment(of: column)?.decimal(count) ?? "\(count)" }
    return switch column {
    case .op, .id, .side: ""
    case .price: number(priceTicks)
    case .quantity: number(quantityLots)
    case .account: account.map { "\($0)" } ?? ""
    case .timeInForce: timeInForce.fileName
    case .expire: "\(lifetimeMilliseconds)"
    case .display: number(displayLots)
    case .stop: number(stopPriceTicks)
    case .selfTradePrevention: selfTradePrevention.fileName
    case .postOnly: postOnly ? "1" : "0"
    }
  }
}

extension TimeInForce {
  var fileName: String { word.uppercased() }
}

extension SelfTradePrevention {
  var fileName: String { String(word.map { $0 == "-" ? "_" : $0 }) }
}
