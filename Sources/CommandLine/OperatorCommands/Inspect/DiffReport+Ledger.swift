import Captures
import CommandSupport
import Formats
import Inspect
import OrderBook
import RialtoClient
import Storage

/// Differences in money and in the rest of the state, for people and for scripts.
extension DiffReport {
  /// Leaves out the orders if the lines of the level show a difference in one.
  func unshownState(of book: Divergence.BookDifference) -> [Divergence.LedgerDifference] {
    let isOrderShown = book.orders.left.map(text.text) != book.orders.right.map(text.text)
    return book.state.filter { $0.part != .orders || !isOrderShown }
  }

  func ledgerLines(_ difference: Divergence.LedgerDifference, in book: Divergence.BookDifference) -> [String] {
    let (title, items) = (Self.word(difference.part), difference.items)
    guard let item = Self.naming(items) else { return section(title, "differs; the first one was not found") }
    let fields = shownFields(items, in: book)
    func words(_ item: LedgerFact?, _ value: (ShownField) -> String) -> String? {
      fields.isEmpty ? item.map(content) : fields.map { "\($0.name) \(value($0))" }.joined(separator: ", ")
    }
    var lines = section(title, name(item)) + pair(words(items.left, \.left), words(items.right, \.right))
    if difference.others > 0 { lines += section("", "also different: at least \(difference.others.grouped) more") }
    return lines
  }

  func contrast(_ difference: Divergence.LedgerDifference, in book: Divergence.BookDifference) -> Contrast? {
    let items = difference.items
    guard let item = Self.naming(items) else { return nil }
    if case (.balance(let one)?, .balance(let other)?) = (items.left, items.right) {
      let (amounts, unit) =
        one.free == other.free ? ((one.locked, other.locked), "locked") : ((one.free, other.free), "free")
      return Contrast(
        subject: "account \(one.account) has", left: "\(amounts.0)", right: "\(amounts.1)",
        unit: " \(one.asset) \(unit)")
    }
    let subject = difference.part.group == nil ? "\(Self.word(difference.part)) \(name(item))" : name(item)
    if let field = shownFields(items, in: book).first {
      return Contrast(subject: "in \(subject), \(field.name) is", left: field.left, right: field.right)
    }
    let values = [items.left, items.right].map { $0.map { "\"\(content($0))\"" } ?? "missing" }
    return Contrast(subject: "\(subject) is", left: values[0], right: values[1])
  }

  func json(_ difference: Divergence.LedgerDifference) -> JSONLine {
    let items = difference.items
    var line = JSONLine(["part": Self.word(difference.part)])
    switch Self.naming(items) {
    case .listing(let listing)?: line.add("instrument", listing.dot.description)
    case .transfer(let number, let record)?:
      line.add(present: ["number": number + 1, "entry": record?.entry.description])
    case .balance(let balance)?:
      line.add(present: ["account": balance.account, "asset": balance.asset.description])
    case .deadline(let deadline)?: line.add("account", deadline.account)
    case .supply(let asset, _)?: line.add("asset", asset.description)
    case .account(let account, _)?: line.add("account", account)
    case .item(let item)?: line.add("item", item.state.name)
    case nil: break
    }
    let (left, right): (String?, String?) = (items.left.map(content), items.right.map(content))
    line.add(present: ["left": left, "right": right, "others_min": difference.others, "fields": differingFields(items)])
    return line
  }

  /// A damaged side may have sent only bytes.
  private static func naming(_ items: Divergence.Pair<LedgerFact>) -> LedgerFact? {
    if case .item? = items.left { items.right ?? items.left } else { items.left ?? items.right }
  }

  private static func word(_ part: LedgerPart) -> String {
    switch part {
    case .listings: "instrument"
    case .transfers: "transfer"
    case .balances: "balance"
    case .deadlines: "cancel-after"
    case .supplies: "supply"
    case .accounts: "terms"
    case .rules, .markets, .accountCopies, .orders, .clientIDs, .nameLists: "state"
    }
  }

  private func name(_ item: LedgerFact) -> String {
    switch item {
    case .listing(let listing): "\(listing.dot)"
    case .transfer(let number, _): "number \((number + 1).grouped)"
    case .balance(let balance): "\(balance.asset) of account \(balance.account)"
    case .deadline(let deadline): "of account \(deadline.account)"
    case .supply(let asset, _): "of \(asset): deposits less withdrawals"
    case .account(let account, _): "of account \(account)"
    case .item(let item): item.state.name.printable
    }
  }

  private func content(_ item: LedgerFact) -> String {
    switch item {
    case .listing(let listing):
      let words = [text.describe(listing.instrument), listing.tradingStatus.word]
      return (words + Self.words(Self.stepsAndBands(of: listing))).joined(separator: ", ")
    case .account(_, let terms): return Self.words(Self.fields(of: terms)).joined(separator: ", ")
    case .transfer(_, nil): return "a record that cannot be read"
    case .transfer(_, let record?):
      let outcome = record.rejectCause.map { "rejected (\($0))" } ?? "done"
      return "\(text.describe(record.transfer)): \(outcome), entry \(record.entry) at \(record.stamp)"
    case .balance(let balance): return "free \(balance.free), locked \(balance.locked)"
    case .deadline(let deadline):
      return "until \(EntryText.time(deadline.stamp)) (\(deadline.stamp)), set by \(deadline.entry)"
    case .supply(_, let amount): return "\(amount)"
    case .item(let item):
      let words = item.state.fields.map { "\($0.name) \($0.value)".printable }
      return words.isEmpty ? "all zero" : words.joined(separator: ", ")
    }
  }

  // MARK: Terms

  /// A term by its name in SQL and JSON. The value is nil if the term is not set.
  private typealias Field = (name: String, value: String?)

  private typealias ShownField = (name: String, left: String, right: String)

  /// Nil unless they have named fields. An account that one side lacks has the default terms there.
  private func fields(of items: Divergence.Pair<LedgerFact>) -> [(name: String, left: String?, right: String?)]? {
    let sides: ([Field], [Field])
    switch (items.left, items.right) {
    case (.listing(let one)?, .listing(let other)?): sides = (Self.fields(of: one), Self.fields(of: other))
    case (.account(_, let one)?, .account(_, let other)?): sides = (Self.fields(of: one), Self.fields(of: other))
    case (.account(_, let terms)?, nil): sides = (Self.fields(of: terms), Self.fields(of: AccountTerms()))
    case (nil, .account(_, let terms)?): sides = (Self.fields(of: AccountTerms()), Self.fields(of: terms))
    case (.item(let one)?, .item(let other)?):
      let names = Set(Set(one.state.fields).symmetricDifference(other.state.fields).map(\.name)).sorted()
      return names.map { name in
        let values = [one, other].map { $0.state.fields.first { $0.name == name }?.value.printable }
        return (name.printable, values[0], values[1])
      }
    default: return nil
    }
    let differing = zip(sides.0, sides.1).filter { $0.value != $1.value }
    return differing.isEmpty ? nil : differing.map { ($0.name, $0.value, $1.value) }
  }

  private func differingFields(_ items: Divergence.Pair<LedgerFact>) -> [String]? { fields(of: items)?.map(\.name) }

  /// The fields that differ, with decimals instead of lots and ticks.
  private func shownFields(_ items: Divergence.Pair<LedgerFact>, in book: Divergence.BookDifference) -> [ShownField] {
    var instrument = book.level?.queue.instrument
    if case .item(let item)? = items.left, let match = item.state.name.firstMatch(of: #/instrument (\d+-\d+)/#) {
      instrument = Dot(String(match.1))
    }
    return (fields(of: items) ?? []).map { field in
      var words = field.name.split(separator: "_")
      let unit = words.last == "lots" || words.last == "ticks" ? words.removeLast() : nil
      let values = [field.left, field.right].map { value -> String in
        guard let unit, let number = Int64(value ?? "0") else { return value ?? "none" }
        return unit == "lots" ? text.quantity(number, of: instrument) : text.price(number, of: instrument)
      }
      return (words.joined(separator: " "), values[0], values[1])
    }
  }

  private static func words(_ fields: [Field]) -> [String] {
    fields.compactMap { name, value in value.map { "\(name) \($0)" } }
  }

  private static func fields(of terms: AccountTerms) -> [Field] {
    [
      ("frozen", terms.isFrozen ? "yes" : "no"), ("maker_fee", terms.makerFee?.description),
      ("taker_fee", terms.takerFee?.description), ("open_orders_max", terms.openOrdersMax?.description),
      ("unbacked_orders_max", terms.unbackedOrdersMax.description), ("payments_max", terms.paymentsMax.description),
      ("refused_payments_max", terms.refusedPaymentsMax.description),
    ]
  }

  private static func fields(of listing: Listing) -> [Field] {
    let (instrument, funding) = (listing.instrument, listing.instrument.funding)
    let fields: [Field] = [
      ("symbol", instrument.symbol.description), ("tick", instrument.tick.decimal(Int64(1))),
      ("lot", instrument.lot.decimal(Int64(1))), ("status", listing.tradingStatus.description),
      ("base", funding?.base.description), ("quote", funding?.quote.description),
      ("maker_fee", funding?.makerFee.description), ("taker_fee", funding?.takerFee.description),
      ("min_notional", funding?.minNotional.description), ("fees", funding?.hasExactFees.description),
    ]
    return fields + stepsAndBands(of: listing)
  }

  private static func stepsAndBands(of listing: Listing) -> [Field] {
    let (terms, instrument) = (listing.terms, listing.instrument)
    let steps: [Field] = [
      ("price_step", terms.priceStepTicks == 1 ? nil : instrument.tick.decimal(terms.priceStepTicks)),
      ("quantity_step", terms.quantityStepLots == 1 ? nil : instrument.lot.decimal(terms.quantityStepLots)),
    ]
    return steps + PriceBound.allCases.map { ($0.column, terms.bands[$0]?.description) }
  }
}
