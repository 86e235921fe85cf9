import ArgumentParser
import CommandSupport
import EventLog
import Formats
import Glibc
import Inspect
import RialtoClient
import Storage

/// Writes the entries or batches of a range of a log, as text or JSON.
struct LogPrinter {
  var text: EntryText
  let origin: OriginIndex?
  var left: Int
  let isJSON: Bool
  var from: OrderKey?
  var to: OrderKey?
  var instrument: (Dot) -> Dot? = { _ in nil }
  let out = LineStream()
  var merge = EntryMerge()
  var recent = RecentOrders()
  /// Nil without `from`.
  var earlier: EarlierLog?

  /// - Returns: false when nothing more is wanted.
  mutating func add(_ batch: Batch, wholeBatches: Bool) async throws -> Bool {
    guard origin == nil || batch.origin == origin else { return true }
    guard wholeBatches else {
      guard try await drain(below: batch.firstKey) else { return false }
      merge.add(batch)
      return true
    }
    if let to, batch.firstKey > to { return false }
    if let from, batch.lastKey < from { return true }
    try write(batch)
    left -= 1
    return left > 0
  }

  mutating func finish() async throws { _ = try await drain(below: nil) }

  private mutating func drain(below limit: OrderKey?) async throws -> Bool {
    while let item = merge.next(below: limit) {
      text.learn(item.dot, item.entry)
      if case .command(.order(let order)) = item.entry.payload {
        let isEarlier = earlier?.add(order, at: item.dot, key: item.key) ?? false
        if !isEarlier { recent.add(order, at: item.dot) }
      }
      if let to, item.key > to { return false }
      if let from, item.key < from { continue }
      let named = try await instrumentOfOrders(in: item.entry.payload)
      if let earlier, let dot = named ?? Self.statedInstrument(item.entry.payload),
        let definition = try await earlier.newDefinition(of: dot)
      {
        text.learn(dot, definition)
      }
      try write(item, named: named)
      left -= 1
      if left == 0 { return false }
    }
    return true
  }

  private func write(_ item: EntryMerge.Item, named: Dot?) throws {
    let words = text.describe(item.entry.payload, instrument: named)
    guard isJSON else {
      let sender = item.entry.author.map { "  by \($0)" } ?? ""
      return try out.write("\(item.key)  \(item.dot)  \(text.name(item.dot.origin))  \(words)\(sender)")
    }
    var line = JSONLine([
      "stamp": item.entry.stamp.description, "origin": item.dot.origin.value, "node": text.name(item.dot.origin),
      "entry": item.dot.description, "kind": EntryText.kind(item.entry.payload),
    ])
    line.add(present: members(item.entry.payload, named))
    if case .command(let command) = item.entry.payload {
      line.addRemovableTerms(of: command)
      line.addList(of: command, at: item.dot)
      if case .amend(let amend) = command, amend.renames {
        line.add("new_client_order_id", amend.newClientOrderID.description)
      }
    }
    line.add("text", words)
    line.add(present: ["sent_by": item.entry.author?.json])
    try out.write(line.text)
  }

  private func write(_ batch: Batch) throws {
    guard isJSON else {
      return try out.write(
        "\(batch.firstKey)  \(batch.origin)-\(batch.firstSequence)–\(batch.lastSequence)  \(text.name(batch.origin))"
          + "  \(batch.entries.count.counted("entry")), \(batch.bytes.count.byteText), view \(batch.view)")
    }
    let line = JSONLine([
      "origin": batch.origin.value, "node": text.name(batch.origin), "first": batch.firstSequence,
      "last": batch.lastSequence, "first_stamp": batch.firstStamp.description,
      "last_stamp": batch.lastStamp.description, "view": batch.view, "bytes": batch.bytes.count,
    ])
    try out.write(line.text)
  }

  /// The instrument of the orders that a fill or an amend names.
  private func instrumentOfOrders(in payload: Payload) async throws -> Dot? {
    let names: [RecentOrders.Name]
    switch payload {
    case .fill(let fill): names = [.dot(fill.taker), .dot(fill.maker)]
    case .command(.amend(let amend)):
      switch amend.target {
      case .dot(let dot): names = [.dot(dot)]
      case .client(let id): names = [.client(amend.account, id)]
      }
    default: return nil
    }
    for name in names {
      if let found = recent[name] { return found }
    }
    for case .dot(let dot) in names {
      if let found = instrument(dot) { return found }
    }
    // A forgotten order may have taken over an earlier order's client order id.
    guard let earlier, !recent.hasForgotten else { return nil }
    for name in names {
      if let found = try await earlier.instrument(of: name) { return found }
    }
    return nil
  }

  private static func statedInstrument(_ payload: Payload) -> Dot? {
    switch payload {
    case .command(.order(let order)): order.instrument
    case .command(.cancelAll(let all)): all.instrument
    case .command(.change(let change)): change.instrument
    default: nil
    }
  }

  private func members(_ payload: Payload, _ named: Dot?) -> KeyValuePairs<String, (any JSONMember)?> {
    switch payload {
    case .command(.order(let order)):
      return [
        "symbol": text.symbol(order.instrument), "side": order.side.word,
        "type": order.type == .stopLimit ? "stop-limit" : "\(order.type)",
        "price": text.price(order.priceTicks, of: order.instrument),
        "quantity": text.quantity(order.quantityLots, of: order.instrument), "account": order.account,
        "client_order_id": order.clientOrderID.isNone ? nil : order.clientOrderID.description,
        "quote_quantity": order.quoteValue == 0 ? nil : text.value(order.quoteValue, of: order.instrument),
        "stop": order.stopPriceTicks == 0 ? nil : text.price(order.stopPriceTicks, of: order.instrument),
        "take_profit": order.protection.isTakeProfit ? true : nil,
        "trail_basis_points": order.protection.isTrailing ? order.protection.trailingBasisPoints : nil,
      ]
    case .command(.list(let list)):
      return [
        "type": list.kind.description, "account": list.account,
        "client_order_id": list.clientID.isNone ? nil : list.clientID.description,
      ]
    case .fill(let fill):
      return [
        "maker": fill.maker.description, "taker": fill.taker.description,
        "price": text.price(fill.priceTicks, of: named), "quantity": text.quantity(fill.quantityLots, of: named),
      ]
    case .checkpoint(let attestation):
      return [
        "number": attestation.number, "fills": attestation.fills, "book_hash": attestation.bookHash.description,
        "checkpoint_hash": attestation.checkpointHash.description,
      ]
    case .command(.cancel(let cancel)): return members(cancel.account, cancel.target)
    case .command(.replace(let first)): return members(first.cancel.account, first.cancel.target)
    case .command(.amend(let amend)): return members(amend.account, amend.target)
    case .command(.cancelAll(let all)): return ["account": all.account]
    case .command(.instrument(let defined)): return members(defined)
    case .command(.transfer(let transfer)): return members(transfer)
    case .command(.change(let change)): return members(change)
    case .command(.cancelAfter(let after)): return ["account": after.account, "milliseconds": after.milliseconds]
    case .command(.tick): return [:]
    case .command(.adoptRules(let rules)):
      guard let budget = rules.budget else { return ["rules": Int(rules.version)] }
      return ["rules": Int(rules.version), "sliced_steps": budget.slicedSteps, "steps_max": budget.stepsMax]
    case .command(.account(let change)):
      return [
        "account": change.account, "frozen": change.isFrozen, "unbacked_orders_max": change.unbackedOrdersMax,
        "payments_max": change.paymentsMax, "refused_payments_max": change.refusedPaymentsMax,
      ]
    case .command(.lockPayouts(let incident)), .command(.reconcile(let incident)):
      return [
        "since_ms": incident.since.milliseconds, "through_ms": incident.through.milliseconds,
        "survivor": incident.survivor?.value,
      ]
    case .command(.rememberIDs(let count)): return ["client_order_ids_max": count]
    case .command(.rememberTransfers(let seconds)): return ["transfer_retention_seconds": seconds]
    }
  }

  private func members(_ instrument: Instrument) -> KeyValuePairs<String, (any JSONMember)?> {
    let symbol = instrument.symbol.description
    guard let funding = instrument.funding else { return ["symbol": symbol] }
    return [
      "symbol": symbol, "base": funding.base.description, "quote": funding.quote.description,
      "maker_fee": funding.makerFee.description, "taker_fee": funding.takerFee.description,
      "min_notional": funding.minNotional.description,
    ]
  }

  private func members(_ transfer: Transfer) -> KeyValuePairs<String, (any JSONMember)?> {
    [
      "type": transfer.kind.word, "id": transfer.id.description, "account": transfer.account,
      "to_account": transfer.from == nil ? nil : transfer.to, "asset": transfer.asset.description,
      "amount": transfer.amount.description,
    ]
  }

  private func members(_ change: InstrumentChange) -> KeyValuePairs<String, (any JSONMember)?> {
    let status = change.tradingStatus?.word
    return [
      "symbol": text.symbol(change.instrument), "status": status, "maker_fee": change.makerFee?.description,
      "taker_fee": change.takerFee?.description, "min_notional": change.minNotional?.description,
      "fees": change.makesFeesExact ? "exact" : nil,
      "price_step": change.terms.priceStepTicks.map { text.price($0, of: change.instrument) },
      "quantity_step": change.terms.quantityStepLots.map { text.quantity($0, of: change.instrument) },
    ]
  }

  private func members(
    _ account: AccountID, _ target: OrderReference
  ) -> KeyValuePairs<String, (any JSONMember)?> {
    switch target {
    case .dot(let dot): ["account": account, "order": dot.description]
    case .client(let id): ["account": account, "client_order_id": id.description]
    }
  }
}

/// The instruments of the newest orders in a log. A fill or an amend names only its order, but needs the instrument's
/// decimals.
struct RecentOrders {
  enum Name: Hashable {
    case dot(Dot)
    case client(AccountID, ClientOrderID)
  }

  static let generationNamesMax = 200_000
  private(set) var hasForgotten = false
  private var newer: [Name: Dot] = [:]
  private var older: [Name: Dot] = [:]

  mutating func add(_ order: Order, at dot: Dot) {
    if newer.count >= Self.generationNamesMax {
      hasForgotten = !older.isEmpty
      (older, newer) = (newer, [:])
    }
    newer[.dot(dot)] = order.instrument
    if !order.clientOrderID.isNone { newer[.client(order.account, order.clientOrderID)] = order.instrument }
  }

  subscript(name: Name) -> Dot? { newer[name] ?? older[name] }
}

extension JSONLine {
  /// The list of an order, or the orders of a list.
  fileprivate mutating func addList(of command: EngineCommand, at dot: Dot) {
    if case .order(let order) = command, let role = order.protection.role {
      add("list", role.list(of: dot).description)
    } else if case .list(let list) = command {
      add("orders", list.kind.orders(of: dot).map(\.description))
    }
  }

  /// A term that the command removes is null, and one that it keeps is left out.
  fileprivate mutating func addRemovableTerms(of command: EngineCommand) {
    func addText(_ key: String, _ term: TermChange<some CustomStringConvertible>) {
      if term != .keep { add(key, term.applied(to: nil)?.description) }
    }
    if case .account(let change) = command {
      addText("maker_fee", change.makerFee)
      addText("taker_fee", change.takerFee)
      if change.openOrdersMax != .keep { add("open_orders_max", change.openOrdersMax.applied(to: nil)) }
    } else if case .change(let change) = command {
      for bound in PriceBound.allCases { addText(bound.column, change.terms[bound]) }
    }
  }
}

/// A buffered writer of lines to stdout. It ends the command without an error when the reader closes the pipe.
final class LineStream {
  private static let bytesMax = 64 * 1024
  private var buffer: [UInt8] = []

  init() { signal(SIGPIPE, SIG_IGN) }

  func write(_ line: String) throws {
    buffer.append(contentsOf: line.printable.utf8)
    buffer.append(UInt8(ascii: "\n"))
    if buffer.count >= Self.bytesMax { try flush() }
  }

  func flush() throws {
    defer { buffer.removeAll(keepingCapacity: true) }
    do {
      try Files.writeToStdout(buffer)
    } catch {
      // A reader that has seen enough, such as `head`, is no failure.
      throw errno == EPIPE ? ExitCode.good : error
    }
  }
}
