import OrderBook
import Primitives

/// Refuses values that Rialto would ignore, where they could change the result.
extension FlowParser {
  /// The latest order with this id above the row.
  mutating func placed(_ id: UInt64) throws(FlowFileError) -> (order: FlowOperation, lots: Int64?)? {
    if placedOrders.isUnused {
      try reserve(bytesEach: PlacedOrders.bytesEach)
      placedOrders.allocate(rowCount: rowCount)
    }
    return placedOrders.find(id, in: operations)
  }

  /// - Returns: false for a row of another instrument than the one that the user has chosen.
  /// - Throws: if the row names another instrument than an earlier one: their orders would trade with each other.
  @inline(never) mutating func checkInstrument(
    _ kind: FlowOperation.Kind, _ fields: Fields
  ) throws(FlowFileError) -> Bool {
    var other: FlowFileError?
    var isChosen = false
    var isNamed = false
    for index in instruments.indices where kind.isOrder || !instruments[index].isOfOrders {
      let (position, first) = (instruments[index].position, instruments[index].first)
      let field = rows.trimmed(fields[Slots.slot(at: position)])
      let isSame = first.map { rows.bytes[$0].elementsEqual(rows.bytes[field]) } ?? false
      if isSame, only == nil { continue }
      if !isSame, rows.lacksValue(field) { continue }
      if let only {
        let isOwn = isSame || rows.word(field) == only
        if isOwn { instruments[index].first = field }
        (isNamed, isChosen) = (true, isChosen || isOwn)
      } else if let first, rows.word(first) != rows.word(field) || rows.text(field).contains("\u{fffd}") {
        // Different invalid bytes are read as the same character.
        let (name, column) = (rows.text(first), header.line.reference(to: position))
        let choices =
          "only=\(name) drops the other rows; if the column names no instrument, give --columns skip=\(column), "
          + "or is_market=\(column) if it marks market orders"
        let error = rows.error(header.name(at: position), field, .secondInstrument(first: name))
        other = other ?? error.suggesting("only=" + name, or: choices)
      } else {
        instruments[index].first = field
      }
    }
    if let other { throw other }
    if isNamed, !isChosen { skippedRowCount += 1 }
    return isChosen || !isNamed
  }

  @inline(never) mutating func checkUnsupported(_ kind: FlowOperation.Kind, _ fields: Fields) throws(FlowFileError) {
    for position in slots.unsupported {
      let field = fields[Slots.slot(at: position)]
      guard !rows.isVoid(field), rows.flag(field) != false else { continue }
      let key = header.line.keys[position]
      if kind == .cancel, rows.flag(field) == true, key.hasSuffix("cancel") || key.hasSuffix("led") { continue }
      if key == "flags", isUniform(position) { continue }
      throw rows.error(
        header.name(at: position), field, .conflict("could change the result, and Rialto has no such column")
      )
      .suggesting("skip=" + header.line.reference(to: position), or: FlowHeader.skipChoices)
    }
  }

  private mutating func isUniform(_ position: Int) -> Bool {
    if let known = uniformColumns[position] { return known }
    let found = header.isUniform(position)
    uniformColumns[position] = found
    return found
  }

  /// In many feeds, X cancels the order that the row names.
  @inline(never) mutating func checkCancelAll(_ kind: FlowOperation.Kind, _ fields: Fields) throws(FlowFileError) {
    for column in FlowColumn.allCases[1...4] {
      if !said.isStated, !rows.isVoid(fields[column.index]) {
        let word = operationText(fields)
        let error = conflict(column, fields, "would be ignored: \(word) cancels all orders of the account")
        guard kind == .cancelAll else { throw error }
        throw error.suggesting(
          (said.isLetter ? "cancel=" : "cancel_all=") + word,
          or: "if it should, give --columns cancel_all=\(word); if it cancels one order, cancel=\(word)")
      }
      fields[column.index] = 0..<0
    }
  }

  static let letterMChoices = "if M modifies an order, give --columns amend=M; if it is a market order, market=M"

  /// In many files, M modifies the order that the row names.
  @inline(never) mutating func checkLetterM(_ fields: Fields) throws(FlowFileError) {
    guard try placed(id(fields)) != nil else { return }
    throw conflict(.id, fields, "is the id of an order above, so M may mean modify")
      .suggesting("amend=M", or: Self.letterMChoices)
  }

  /// Compares a row with the order that has its id.
  /// - Returns: the operation with the id and account of that order, where the row refers to it in another way.
  @inline(never) mutating func linked(_ row: FlowOperation, _ fields: Fields) throws(FlowFileError) -> FlowOperation {
    let kind = row.kind
    if hasTraders { try checkTrader(row, fields) }
    if kind.isOrder, !formerIDs.isEmpty { formerIDs[row.id] = nil }
    guard kind == .cancel || kind.isAmend else { return row }
    let id = formerIDs.isEmpty ? row.id : formerIDs[row.id] ?? row.id
    if kind.isAmend, !rows.isVoid(newID) {
      fields[FlowColumn.id.index] = newID
      let later = try self.id(fields)
      if formerIDs.isEmpty { try reserve(bytesEach: 64) }
      formerIDs[later] = id
    }
    // Rialto's own rows name the account of their order. Other programs find the order by its id alone.
    let inherits = row.account == nil && hasAccounts && (!isOwnRow || header.isStated(.account))
    let account = try inherits ? placed(id)?.order.account : row.account
    let operation = id == row.id && !inherits ? row : row.copy(kind, id, row.quantityLots, account)
    if kind == .cancel { try checkCancel(operation, fields) } else { try checkAmend(operation, fields) }
    return operation
  }

  /// Accounts matter for self-trade prevention, for a cancel-all, and where each has its own ids.
  private mutating func checkTrader(_ row: FlowOperation, _ fields: Fields) throws(FlowFileError) {
    let isShared = row.kind.isOrder ? try placed(row.id) != nil : false
    guard isShared || row.kind == .cancelAll || row.kind == .cancelAfter || row.selfTradePrevention != .none,
      let position = header.position(of: .trader), !rows.lacksValue(field(of: .trader, fields)), !isUniform(position)
    else { return }
    let column = header.line.reference(to: position)
    let text = "may be an account, which matters for " + (isShared ? "an id that an order above has too" : "this row")
    throw rows.error(header.name(at: position), field(of: .trader, fields), .conflict(text))
      .suggesting("account=" + column, or: "if it is no account, give --columns skip=" + column)
  }

  /// In many feeds, a cancel with a quantity removes only that much. A row `C` with a price describes its order, of
  /// which the rest may have traded.
  private mutating func checkCancel(_ cancel: FlowOperation, _ fields: Fields) throws(FlowFileError) {
    guard !said.isStated, !isMissing(fields, .quantity), !isOwnRow || isMissing(fields, .price),
      let (order, lots) = try placed(cancel.id), order.account == cancel.account
    else { return }
    let cancelled = try amount(fields, .quantity)
    guard cancelled > 0, cancelled < lots ?? 0 else { return }
    let (word, text) = (operationText(fields), "is less than the quantity of the order in line \(order.line)")
    throw conflict(.quantity, fields, text).suggesting(
      "reduce=" + word, or: "to cancel only this much, give --columns reduce=\(word); for all, cancel_whole=\(word)")
  }

  private mutating func checkAmend(_ amend: FlowOperation, _ fields: Fields) throws(FlowFileError) {
    let isZeroed = !said.isLetter && !said.isStated && amend.quantityLots == 0 && !isMissing(fields, .quantity)
    let side = try isMissing(fields, .side) ? said.side : self.side(fields)
    guard side != nil || isZeroed || hasSurplus else { return }
    guard let (order, _) = try placed(amend.id) else {
      // The file's first row with a side and a price is more likely an order.
      guard side != nil, said.isLetter, !hasRestingKinds, amend.kind != .replace else { return }
      throw conflict(
        .side, fields, "would be ignored: op \(amend.kind.word) changes an order, and no row above places one"
      )
      .suggesting("add=" + operationText(fields))
    }
    guard order.account == amend.account else { return }
    if isZeroed, amend.priceTicks == 0 || amend.priceTicks == order.priceTicks {
      throw conflict(.quantity, fields, "may cancel the order or keep its quantity; for a cancel, write cancel")
        .suggesting("amend=" + operationText(fields), or: "amend=\(operationText(fields)) keeps the quantity")
    }
    let (timeInForce, prevention) = (try self.timeInForce(fields, amend.kind), try selfTradePrevention(fields))
    let (display, lifetime) = (try amountOrZero(fields, .display), try integerOrZero(fields, .expire))
    let isPostOnly = try postOnly(fields)
    let changes: [(FlowColumn, Bool)] = [
      (.side, side != nil && side != order.side),
      (.timeInForce, timeInForce != nil && timeInForce != order.timeInForce && order.timeInForce.rests),
      (.display, display != 0 && display != order.displayLots),
      (.expire, lifetime != 0 && lifetime != order.lifetimeMilliseconds),
      (.selfTradePrevention, prevention != .none && prevention != order.selfTradePrevention),
      (.postOnly, isPostOnly && !order.postOnly),
    ]
    guard let (column, _) = changes.first(where: { $0.1 }) else { return }
    throw conflict(
      column, fields, "differs from the order in line \(order.line); cancel that order and place a new one")
  }
}
