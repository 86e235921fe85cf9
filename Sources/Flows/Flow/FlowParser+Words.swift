import OrderBook

/// Reads what a row does, from Rialto's letters or from the words of other programs.
extension FlowParser {
  /// Whether the row has one of Rialto's letters in a column `op`. Such a row means exactly what the manual says.
  var isOwnRow: Bool { said.isLetter && hasLetters }

  /// Leaves the details in `said`.
  /// - Returns: nil for a row that is no operation.
  @inline(__always) mutating func kind(_ fields: Fields) throws(FlowFileError) -> FlowOperation.Kind? {
    let field = fields[FlowColumn.op.index]
    if hasOnlyLetters, field.count == 1, let kind = FlowOperation.Kind(letter: rows.bytes[field.lowerBound]) {
      said = OrderWord(kind: kind, marks: .letter)
      return kind
    }
    return try spelledKind(fields)
  }

  @inline(never) private mutating func spelledKind(_ fields: Fields) throws(FlowFileError) -> FlowOperation.Kind? {
    said = OrderWord()
    if rows.isBlankRow { return nil }
    let (op, type) = (fields[FlowColumn.op.index], fields[slots.type])
    guard let action = opWords.meaning(of: op, in: rows) else { throw unknownWord(.op, fields) }
    said = action
    // Rialto's own letters say everything, unless the type contradicts them.
    let isSettled = action.isLetter && hasLetters
    if action.marks.isDisjoint(with: [.units, .skipped]),
      action.kind == nil || action.kind == .limit || action.kind == .market
    {
      var word = typeWords.meaning(of: type, in: rows) ?? (isSettled ? OrderWord() : nil)
      if action.marks.contains(.missing), word?.marks.contains(.missing) == true, hasOperations {
        throw unknownWord(header.has(.op) ? .op : .type, fields)
      }
      if !action.marks.contains(.missing) { word?.marks.subtract([.letter, .stated]) }
      if isSettled, word?.kind?.isOrder == false { word = OrderWord() }
      guard let word else { throw unknownWord(.type, fields) }
      guard let both = said.joined(with: word) else {
        let error = doubt(.type, fields, "contradicts the row's operation")
        let mayModify = action.isLetter && action.kind == .market && !hasLetters
        throw mayModify ? error.suggesting("amend=M", or: Self.letterMChoices) : error
      }
      said = both
      said.marks.remove(.missing)
    }
    if said.marks.contains(.skipped) { skippedRowCount += 1 }
    guard said.marks.isDisjoint(with: [.units, .skipped]) else { return nil }
    if said.kind == nil { said.kind = try impliedType(fields) }
    // A file may have one word for both kinds of cancel.
    if said.kind == .partialCancel, said.isStated, rows.isVoid(fields[FlowColumn.quantity.index]) {
      said.kind = .cancel
    }
    if said.kind == .limit, said.timeInForce == .immediateOrCancel { said.kind = .immediateOrCancel }
    if said.kind == .limit, said.timeInForce == .fillOrKill { said.kind = .fillOrKill }
    return said.kind
  }

  /// The type of an order whose row names none.
  private mutating func impliedType(_ fields: Fields) throws(FlowFileError) -> FlowOperation.Kind {
    let (price, stop) = (fields[FlowColumn.price.index], fields[FlowColumn.stop.index])
    if said.marks.contains(.stop) {
      guard !rows.isVoid(price), !rows.isVoid(stop), !rows.bytes[price].elementsEqual(rows.bytes[stop]) else {
        return .market
      }
      throw conflict(.price, fields, "may be a limit, but the row does not say stop limit or stop market")
        .suggesting("stop_limit=" + text(of: fields[slots.type].isEmpty ? .op : .type, fields))
    }
    if !price.isEmpty, (49..<58).contains(rows.bytes[price.lowerBound]) { return .limit }
    let word = rows.word(price)
    if let kind = header.stated.words.last(where: { $0.word == word })?.meaning.kind, kind.isOrder { return kind }
    if rows.lacksValue(price) || OrderWord(key: word)?.kind == .market {
      noteOnce("an order without a type or a price is a market order")
      return .market
    }
    guard rows.isVoid(price) else { return .limit }
    throw conflict(.price, fields, "may mean a market order").suggesting("market=" + text(of: .price, fields))
  }

  /// Moves the values of another program's row to where Rialto's own rows have them, and clears its placeholders.
  @inline(never) mutating func translate(_ kind: FlowOperation.Kind, _ fields: Fields) throws(FlowFileError) {
    if hasNewValues { try takeNewValues(kind, fields) }
    let (price, stop) = (FlowColumn.price.index, FlowColumn.stop.index)
    if kind.isOrder, said.marks.contains(.stop), rows.isVoid(fields[stop]) {
      guard kind == .market, !rows.isVoid(fields[price]) else {
        throw lacking(.stop, fields, expected: "a trigger price")
      }
      fields[stop] = fields[price]
    }
    if kind.isOrder, said.marks.contains(.iceberg), rows.isVoid(fields[FlowColumn.display.index]) {
      throw lacking(.display, fields, expected: "the quantity that the iceberg shows")
    }
    guard !isOwnRow else { return }
    for index in price...stop where index != FlowColumn.account.index && index != FlowColumn.timeInForce.index {
      let isAmount = index == price || index == FlowColumn.quantity.index
      guard !fields[index].isEmpty, !kind.isOrder || !isAmount else { continue }
      // An amend to a quantity of 0 may be a cancel.
      let isKept = kind == .amend && index == FlowColumn.quantity.index && rows.bytes[fields[index].lowerBound].isDigit
      if !isKept, rows.isVoid(fields[index]) { fields[index] = 0..<0 }
    }
    if kind == .market { fields[price] = 0..<0 }
    if kind.isAmend, side(of: fields[FlowColumn.side.index])?.marks == .missing {
      fields[FlowColumn.side.index] = 0..<0
    }
    if kind == .amend, !said.isStated {
      noteOnce("the quantity of an amend includes what has traded; for an open quantity, give --columns replace=WORD")
    }
    guard kind == .cancel else { return }
    fields[FlowColumn.side.index] = 0..<0
    fields[price] = 0..<0
    for index in FlowColumn.timeInForce.index...FlowColumn.postOnly.index { fields[index] = 0..<0 }
  }

  private mutating func takeNewValues(_ kind: FlowOperation.Kind, _ fields: Fields) throws(FlowFileError) {
    let id = FlowColumn.id.index
    if !kind.isOrder, header.has(.id), !rows.lacksValue(fields[slots.targetID]) {
      if rows.isVoid(fields[slots.newID]) { newID = fields[id] }
      fields[id] = fields[slots.targetID]
    }
    for (role, slot, own) in slots.newValues where !rows.isVoid(fields[slot]) {
      if kind.isOrder, !rows.bytes[fields[slot]].elementsEqual(rows.bytes[fields[own.index]]) {
        throw doubt(role, fields, "means nothing for a new order")
      }
      if kind.isAmend, role == .newID { newID = fields[slot] }
      if kind.isAmend, own != .id { fields[own.index] = fields[slot] }
      if role == .newQuantity, kind == .cancel || kind == .partialCancel {
        throw doubt(role, fields, "means nothing for a cancel")
      }
    }
  }

  // MARK: Sides and times in force

  @inline(__always) mutating func side(_ fields: Fields) throws(FlowFileError) -> Side {
    let field = fields[FlowColumn.side.index]
    if hasOnlyLetters, field.count == 1, said.side == nil {
      if rows.bytes[field.lowerBound] == UInt8(ascii: "B") { return .buy }
      if rows.bytes[field.lowerBound] == UInt8(ascii: "S") { return .sell }
    }
    return try spelledSide(fields)
  }

  private mutating func side(of field: Field) -> OrderWord? { sideWords.meaning(of: field, in: rows) }

  @inline(never) private mutating func spelledSide(_ fields: Fields) throws(FlowFileError) -> Side {
    let word = side(of: fields[FlowColumn.side.index])
    if word?.marks == .missing, let side = said.side { return side }
    guard let word, let side = word.side, word.home == .side else {
      guard word?.marks == .missing else { throw unknownWord(.side, fields) }
      throw lacking(.side, fields, expected: "B or S")
    }
    guard said.side ?? side == side else { throw doubt(.side, fields, "contradicts the row's operation") }
    return side
  }

  /// - Returns: nil for what the operation stands for.
  mutating func timeInForce(_ fields: Fields, _ kind: FlowOperation.Kind) throws(FlowFileError) -> TimeInForce? {
    guard let word = timeInForceWords.meaning(of: fields[FlowColumn.timeInForce.index], in: rows), word.kind == nil,
      word.timeInForce != nil || !word.marks.isDisjoint(with: [.missing, .postOnly])
    else { throw unknownWord(.timeInForce, fields) }
    if word.marks.contains(.postOnly) { said.marks.insert(.postOnly) }
    guard let found = word.timeInForce ?? (kind.isOrder ? said.timeInForce : nil) else { return nil }
    let own = kind.choosesTimeInForce ? said.timeInForce ?? found : kind.timeInForce(isStop: false)
    // Programs that have no market order in their book fill this column anyway.
    if kind == .market, found == .goodTillCancel, !isOwnRow { return own == found ? nil : own }
    guard !kind.isOrder || found == own else {
      let text = "contradicts op \(kind.word), which is \(own.fileName); use op L, or leave this field empty"
      throw isOwnRow
        ? conflict(.timeInForce, fields, text) : doubt(.timeInForce, fields, "contradicts the order's type")
    }
    return found
  }

  // MARK: Errors

  /// The row's field in a column.
  func field(of place: OrderRole, _ fields: Fields) -> Field {
    fields[place.column?.index ?? Slots.slot(at: header.position(of: place))]
  }

  func text(of place: OrderRole, _ fields: Fields) -> String { rows.text(rows.trimmed(field(of: place, fields))) }

  /// The word for the row's operation.
  func operationText(_ fields: Fields) -> String { text(of: fields[FlowColumn.op.index].isEmpty ? .type : .op, fields) }

  private static let skipWarning = "correct the row, unless no row needs this column: skip= ignores it in all rows"

  /// An error about a value that the user may choose to ignore.
  func doubt(_ place: OrderRole, _ fields: Fields, _ explanation: String) -> FlowFileError {
    rows.error(place.rawValue, field(of: place, fields), .conflict(explanation))
      .suggesting(header.position(of: place).map { "skip=" + header.line.reference(to: $0) }, or: Self.skipWarning)
  }

  private func unknownWord(_ place: OrderRole, _ fields: Fields) -> FlowFileError {
    let letters = FlowOperation.Kind.allCases.map(\.word).joined(separator: ", ")
    let usual = "a word such as add, limit, market, cancel or modify"
    let expected =
      switch place {
      case .side: "B or S"
      case .timeInForce: "one of GTC, IOC, FOK, GTD"
      default: place == .op && hasLetters ? "one of \(letters), or \(usual)" : usual
      }
    let error = rows.error(place.rawValue, field(of: place, fields), .invalid(expected: expected))
    guard let position = header.position(of: place), !error.value.isEmpty else { return error }
    let word = rows.word(field(of: place, fields))
    let others = RowSample(header.line.below).keys(position)
    let isRenamed =
      place == .side
      ? OrderWord(key: word) != nil : others.contains("l") && (word == "t" || FlowOperation.Kind(word: word) != nil)
    if isRenamed, !hasLetters, place == .op || !header.has(.op), word != "x" {
      return error.suggesting("op=" + header.line.reference(to: position))
    }
    // Where sides are 0 and 1, the first is usually the buy.
    let code = place == .side && others.contains("0") ? ["0": "1", "1": "0"][word] ?? word : word
    let meaning = Self.likelyMeaning(of: code).flatMap { name -> String? in
      let home = OrderWord(key: UsualNames.key(name.utf8))?.home
      let isOperation = place == .op || place == .type && (!header.has(.op) || home == .timeInForce)
      return home == place || isOperation && home != .side ? name : nil
    }
    return error.suggesting("\(meaning ?? FlowFile.placeholder)=\(error.value)")
  }

  static func likelyMeaning(of word: String) -> String? {
    UsualNames.doubtfulWords.first { $0.words.split(separator: " ").contains(word[...]) }?.meaning
  }
}
