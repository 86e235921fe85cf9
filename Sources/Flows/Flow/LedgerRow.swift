import OrderBook
import Primitives

/// Reads the `LedgerColumn` fields of the current row.
struct LedgerRow {
  let rows: FlowRows
  /// The columns that the file has.
  let fields: [(column: LedgerColumn, field: FlowRows.Field)]

  private static let idMarks = Array("-_.:/".utf8)

  /// Nil if the field has no value.
  subscript(column: LedgerColumn) -> FlowRows.Field? {
    fields.first { $0.column == column && !rows.isMissing($0.field) }.map { rows.trimmed($0.field) }
  }

  /// The errors for values in columns other than these.
  func strays(besides used: [LedgerColumn], op: String) -> [(column: LedgerColumn, error: FlowFileError)] {
    fields.filter { !used.contains($0.column) && !rows.isMissing($0.field) }.map {
      ($0.column, failure($0.column, .conflict("means nothing for op \(op); leave this field empty")))
    }
  }

  // MARK: Rows

  /// - Returns: nil if the row `T` defines no funded instrument.
  func funding(_ numbers: inout FlowNumbers) throws(FlowFileError) -> Funding? {
    guard LedgerColumn.ofDefinition.contains(where: { self[$0] != nil }) else { return nil }
    let funding = Funding(
      base: try asset(.base), quote: try asset(.quote), makerFee: try rate(.makerFee, &numbers) ?? .zero,
      takerFee: try rate(.takerFee, &numbers) ?? .zero, minNotional: try amount(.minNotional, &numbers) ?? .zero)
    guard funding.base != funding.quote else { throw failure(.quote, .conflict("is the base asset, too")) }
    return funding
  }

  func transfer(
    _ kind: FlowOperation.Kind, id: TransferID, account: AccountID, _ numbers: inout FlowNumbers
  ) throws(FlowFileError) -> Transfer {
    var way: Transfer.Kind = kind == .deposit ? .deposit : .withdrawal
    if kind == .payment {
      let expected = "the account that receives the payment"
      let to = try numbers.count(
        try required(.toAccount, expected), in: rows, column: LedgerColumn.toAccount.rawValue, expected: expected)
      guard to >= 0 else { throw failure(.toAccount, .invalid(expected: expected)) }
      guard to != account.value else { throw failure(.toAccount, .conflict("is the account that pays")) }
      way = .payment(to: AccountID(UInt64(to)))
    }
    let asset = try asset(.asset)
    return Transfer(way, try positiveAmount(&numbers), asset, account: account, id: id)
  }

  func change(_ numbers: inout FlowNumbers) throws(FlowFileError) -> InstrumentChange {
    var change = InstrumentChange(
      instrument: .none, makerFee: try rate(.makerFee, &numbers), takerFee: try rate(.takerFee, &numbers),
      minNotional: try amount(.minNotional, &numbers))
    let names = TradingStatus.allCases.map(\.fileName).joined(separator: ", ")
    if let field = self[.status] {
      change.tradingStatus = TradingStatus.allCases.first { $0.fileName == rows.word(field) }
      guard change.tradingStatus != nil else { throw failure(.status, .invalid(expected: "one of \(names)")) }
    }
    if let field = self[.feeRounding] {
      guard rows.word(field) == "exact" else { throw failure(.feeRounding, .invalid(expected: "exact")) }
      change.makesFeesExact = true
    }
    guard change != InstrumentChange(instrument: .none) else {
      throw failure(.status, .invalid(expected: "one of \(names), or a maker_fee, taker_fee or min_notional"))
    }
    return change
  }

  func quote(in units: FlowUnits, _ numbers: inout FlowNumbers) throws(FlowFileError) -> FlowOperation.Terms {
    let amount = try positiveAmount(&numbers)
    guard let instrument = units.instrument else {
      throw failure(.amount, .conflict("needs the instrument's tick and lot; give both in a first row T"))
    }
    guard let value = instrument.quoteValue(of: amount), value > 0 else {
      throw failure(.amount, .conflict("is out of range: it must be 1 to 2^62 times tick times lot"))
    }
    return .quote(amount, value: value)
  }

  /// - Returns: 0 for a take-profit that does not trail.
  func trailingBasisPoints(of kind: FlowOperation.Kind, _ numbers: inout FlowNumbers) throws(FlowFileError) -> Int64 {
    if kind == .takeProfit, self[.trail] == nil { return 0 }
    let range = Protection.trailingBasisPointsRange
    let expected = "basis points from \(range.lowerBound) to \(range.upperBound), such as 150 for 1.5 %"
    let count = try numbers.count(
      try required(.trail, expected), in: rows, column: LedgerColumn.trail.rawValue, expected: expected)
    guard count != 0 || kind == .takeProfit else { throw failure(.trail, .invalid(expected: expected)) }
    return count
  }

  /// An id is text, even if it looks like a number: `007` and `7` are two transfers.
  func transferID(_ field: FlowRows.Field) throws(FlowFileError) -> TransferID {
    let field = rows.trimmed(field)
    let bytes = UnsafeBufferPointer(rebasing: rows.bytes[field])
    let isPlain = bytes.allSatisfy { $0 &- 48 < 10 || ($0 | 0x20) &- 97 < 26 || Self.idMarks.contains($0) }
    guard isPlain, !rows.isMissing(field), let id = TransferID(utf8: Array(bytes)) else {
      throw rows.error(
        FlowColumn.id.rawValue, field,
        .invalid(expected: "up to \(Limits.clientOrderIDBytesMax) letters, digits and - _ . : /"))
    }
    return id
  }

  // MARK: Values

  private func asset(_ column: LedgerColumn) throws(FlowFileError) -> Asset {
    let expected = "an asset such as USD: 1 to \(Limits.symbolBytesMax) of A-Z 0-9 - . _ /"
    guard let asset = Asset(rows.text(try required(column, expected)).uppercased()) else {
      throw failure(column, .invalid(expected: expected))
    }
    return asset
  }

  private func positiveAmount(_ numbers: inout FlowNumbers) throws(FlowFileError) -> Amount {
    let expected = "an amount above 0 and up to 10^20"
    _ = try required(.amount, expected)
    guard let amount = try amount(.amount, &numbers, expected: expected), amount > .zero else {
      throw failure(.amount, .invalid(expected: expected))
    }
    return amount
  }

  private func amount(
    _ column: LedgerColumn, _ numbers: inout FlowNumbers, expected: String = "an amount from 0 to 10^20"
  ) throws(FlowFileError) -> Amount? {
    guard let field = self[column] else { return nil }
    return Amount(
      units: try numbers.units(
        field, in: rows, column: column.rawValue, decimals: Amount.decimals, max: Amount.max.units, expected: expected))
  }

  private func rate(_ column: LedgerColumn, _ numbers: inout FlowNumbers) throws(FlowFileError) -> FeeRate? {
    guard let field = self[column] else { return nil }
    let billionths = try numbers.units(
      field, in: rows, column: column.rawValue, decimals: FeeRate.decimals, max: UInt128(FeeRate.billionthsMax),
      expected: "a rate from 0 to 1, such as 0.001 for 0.1 %")
    return FeeRate(billionths: UInt32(billionths))
  }

  private func required(_ column: LedgerColumn, _ expected: String) throws(FlowFileError) -> FlowRows.Field {
    if let field = self[column] { return field }
    throw failure(column, fields.contains { $0.column == column } ? .invalid(expected: expected) : .absentColumn)
  }

  func failure(_ column: LedgerColumn, _ problem: FlowFileError.Problem) -> FlowFileError {
    FlowFileError(line: rows.line, column: column.rawValue, value: self[column].map(rows.text) ?? "", problem)
  }
}
