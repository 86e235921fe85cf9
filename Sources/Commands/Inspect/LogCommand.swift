import ArgumentParser
import EventLog
import Glibc
import Inspect
import RialtoClient
import Storage

struct LogCommand: AsyncParsableCommand, ReviewsOptions {
  static let configuration = CommandConfiguration(
    commandName: "log",
    abstract: "Print the entries of a node's log in key order.",
    discussion: """
      PLACE is the data directory of a running or stopped node, or the address of a running one. The columns are key \
      (stamp@origin), entry, author and content. --from and --to are inclusive, and take 'final', a stamp \
      (1795287243123.4), stamp@origin, an entry (2-1841) or a time (2026-11-21T22:19:07Z).

      Examples:
        rialto log n1 --limit 20
        rialto log n1 --from 2026-11-21T22:19:07Z --to 2-1841 --origin n2
        rialto log 127.0.0.1:7001 --batches
        rialto log n1 --json | head

      Exit codes: 0 printed; 1 printed, but part of the log is damaged; 2 error.
      """)

  @Argument(help: "Data directory of a node, or host:port of a running one.", completion: .directory) var place: String
  @Option(help: ArgumentHelp("First entry.", valueName: "position")) var from: String?
  @Option(help: ArgumentHelp("Last entry.", valueName: "position")) var to: String?
  @Option(help: "Only the log of this origin: its index, or a node's name (its newest origin).")
  var origin: String?
  @Option(help: "Print at most this many lines.") var limit: Int?
  @OptionGroup var secret: ClusterSecretOption
  @Flag(help: "Print batches rather than entries.") var batches = false
  @Option(help: "Member list of the cluster. (default: genesis.json in the directory or above it)") var genesis: String?
  @Flag(help: "Print one JSON object per line.") var json = false

  func validate() throws {
    guard limit ?? 1 >= 1 else { throw ValidationError("--limit must be at least 1.") }
    for (name, text) in [("--from", from), ("--to", to)] {
      guard let text, HistoryPosition(text) == nil else { continue }
      throw ValidationError("\(name) \(text) is not a position in a log: \(HistoryPosition.advice).")
    }
  }

  func review(_ options: inout OptionReview) {
    options.ignores("genesis", if: !DataDirectory.isDirectory(place), "with an address")
    options.ignores("cluster-secret", if: DataDirectory.isDirectory(place), "with a directory")
  }

  func run() async throws {
    if DataDirectory.isDirectory(place) { return try printFile() }
    guard let address = Address(place), address.port > 0 else {
      throw CommandError(
        "\(place) is neither a directory nor an address", advice: "give a node's data directory, or host:port")
    }
    try await printNode(address)
  }

  private func printFile() throws {
    let file = try DataDirectory.open(place, genesis: genesis)
    var chosen: OriginIndex?
    if let origin {
      guard let found = file.origin(origin), found.int < file.origins.count || file.store.heads[found] != nil else {
        throw CommandError("no origin is called \(origin) in this file", advice: Self.originAdvice)
      }
      chosen = found
    }
    var printer = LogPrinter(
      text: EntryText(names: file.origins.map(\.name)), origin: chosen, left: limit ?? .max, isJSON: json)
    printer.instrument = { try? file.store.order($0)?.order.instrument }
    if let from { printer.from = try HistoryPosition(from)?.key(in: file, isFirst: true) }
    if let to { printer.to = try HistoryPosition(to)?.key(in: file) }
    try checkRange(printer)
    for instrument in try file.store.instruments() { printer.text.learn(instrument.dot, instrument.entry) }
    var isStopped = false
    let damages = try file.readLog(from: file.bases) { batch in
      if try !printer.take(batch, wholeBatches: batches) { isStopped = true }
      return !isStopped
    }
    if !isStopped { try printer.finish() }
    try printer.out.flush()
    guard !damages.isEmpty else { return }
    for damage in damages { Output.errorLine("\(damage); see `rialto verify \(place)`") }
    throw ExitCode.notGood
  }

  private func printNode(_ address: Address) async throws {
    let client = try await NodeConnector.connect(to: address)
    try await client.warnIfStale()
    let status = try await client.statusWithAllLogs()
    let names = try await names(NodeSource(client: client, address: address), status)
    var chosen: OriginIndex?
    if let origin {
      guard let place = UInt32(origin) ?? names.lastIndex(of: origin).map(UInt32.init), place < names.count else {
        throw CommandError("no origin is called \(origin) at \(address)", advice: Self.originAdvice)
      }
      chosen = OriginIndex(place)
    }
    let records = try await client.listings(level: .tentative)
    var printer = LogPrinter(
      text: EntryText(names: names, instruments: records.map { ($0.dot, $0.instrument) }), origin: chosen,
      left: limit ?? .max,
      isJSON: json)
    if let from { printer.from = try await key(from, client, isFirst: true) }
    if let to { printer.to = try await key(to, client, isFirst: false) }
    try checkRange(printer)
    var logs = status.vector.indices.map { place in
      RemoteLog(
        origin: OriginIndex(UInt32(place)), next: (place < status.logBase.count ? status.logBase[place] : 0) + 1,
        through: status.vector[place])
    }
    for index in logs.indices { try await logs[index].fill(client) }
    // The log whose turn it is comes last.
    logs = logs.filter { !$0.batches.isEmpty }.sorted { $0.batches[0].firstKey > $1.batches[0].firstKey }
    var wantsMore = true
    while wantsMore, var log = logs.popLast() {
      wantsMore = try printer.take(log.batches.removeFirst(), wholeBatches: batches)
      if wantsMore { try await log.fill(client) }
      guard let key = log.batches.first?.firstKey else { continue }
      logs.insert(log, at: logs.leadingCount { $0.batches[0].firstKey > key })
    }
    if wantsMore { try printer.finish() }
    try printer.out.flush()
    await client.close()
  }

  private func checkRange(_ printer: LogPrinter) throws {
    guard let first = printer.from, let last = printer.to, first > last, let from, let to else { return }
    throw CommandError("--from \(from) comes after --to \(to): nothing lies between them", advice: "swap them")
  }

  private static let originAdvice = "give a member's name, or an origin's index, counted from 0"

  /// The author of each log, by origin index; an empty name if it is unknown.
  private func names(_ source: NodeSource, _ status: NodeStatus) async throws -> [String] {
    var names = Array(repeating: "", count: status.vector.count)
    for (origin, name) in [(status.origin, status.name)] + status.peers.map({ (Optional($0.origin), $0.name) }) {
      guard let origin else { continue }
      while names.count <= Int(origin) { names.append("") }
      names[Int(origin)] = name
    }
    // The status names present members; of a former one its batches say who it was.
    for (place, last) in status.vector.enumerated() where names[place].isEmpty && last > 0 {
      let newest = try await source.ask(.batch(OriginIndex(UInt32(place)), sequence: last))
      if case .batch(let batch?) = newest { names[place] = batch.name }
    }
    return names
  }

  private func key(_ text: String, _ client: RialtoClient, isFirst: Bool) async throws -> OrderKey? {
    switch HistoryPosition(text) {
    case nil: return nil
    case .final?:
      return OrderKey(stamp: try await client.finalStamp(level: .final), origin: OriginIndex(isFirst ? 0 : .max))
    case .keys(let keys)?: return isFirst ? keys.lowerBound : keys.upperBound
    case .entry(let dot)?:
      let found = try await client.log(of: dot.origin, from: dot.sequence, through: dot.sequence).batches.first
      guard let entry = try found?.decoded().entry(at: dot.sequence) else {
        throw CommandError("entry \(dot) is not in this log")
      }
      return OrderKey(stamp: entry.stamp, origin: dot.origin)
    }
  }
}

/// One origin's log as a running node gives it, some at a time.
private struct RemoteLog {
  let origin: OriginIndex
  var next: UInt64
  let through: UInt64
  var batches: [Batch] = []

  mutating func fill(_ client: RialtoClient) async throws {
    guard batches.isEmpty, next <= through else { return }
    for logged in try await client.log(of: origin, from: next, through: through).batches {
      let batch = try logged.decoded()
      guard batch.origin == origin, batch.lastSequence >= next else { continue }
      next = batch.lastSequence + 1
      batches.append(batch)
    }
    // The rest is not on its disk yet.
    if batches.isEmpty { next = through + 1 }
  }
}

private struct LogPrinter {
  var text: EntryText
  let origin: OriginIndex?
  var left: Int
  let isJSON: Bool
  var from: OrderKey?
  var to: OrderKey?
  var instrument: (Dot) -> Dot? = { _ in nil }
  let out = LineStream()
  var merge = EntryMerge()

  /// - Returns: false when nothing more is wanted.
  mutating func take(_ batch: Batch, wholeBatches: Bool) throws -> Bool {
    guard origin == nil || batch.origin == origin else { return true }
    guard wholeBatches else {
      guard try drain(below: batch.firstKey) else { return false }
      merge.add(batch)
      return true
    }
    if let to, batch.firstKey > to { return false }
    if let from, batch.lastKey < from { return true }
    try write(batch)
    left -= 1
    return left > 0
  }

  mutating func finish() throws { _ = try drain(below: nil) }

  private mutating func drain(below limit: OrderKey?) throws -> Bool {
    while let item = merge.next(below: limit) {
      text.learn(item.dot, item.entry)
      if let to, item.key > to { return false }
      if let from, item.key < from { continue }
      try write(item)
      left -= 1
      if left == 0 { return false }
    }
    return true
  }

  private func write(_ item: EntryMerge.Item) throws {
    let named = named(item.entry.payload)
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
    if case .command(let command) = item.entry.payload { line.addRemovableTerms(of: command) }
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

  private func named(_ payload: Payload) -> Dot? {
    switch payload {
    case .fill(let fill): return instrument(fill.maker) ?? instrument(fill.taker)
    case .command(.amend(let amend)):
      if case .dot(let dot) = amend.target { return instrument(dot) }
      return nil
    default: return nil
    }
  }

  private func members(_ payload: Payload, _ named: Dot?) -> KeyValuePairs<String, (any JSONMember)?> {
    switch payload {
    case .command(.order(let order)):
      return [
        "symbol": text.symbol(order.instrument), "side": order.side.word,
        "type": order.type == .stopLimit ? "stop-limit" : "\(order.type)",
        "price": text.price(order.priceTicks, of: order.instrument),
        "quantity": text.quantity(order.quantityLots, of: order.instrument), "account": order.account.value,
        "client_order_id": order.clientOrderID.isNone ? nil : order.clientOrderID.description,
        "quote_quantity": order.quoteValue == 0 ? nil : text.value(order.quoteValue, of: order.instrument),
      ]
    case .command(.list(let list)):
      return [
        "type": list.kind.description, "account": list.account.value,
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
    case .command(.amend(let amend)): return members(amend.account, amend.target)
    case .command(.cancelAll(let all)): return ["account": all.account.value]
    case .command(.instrument(let defined)): return members(defined)
    case .command(.transfer(let transfer)): return members(transfer)
    case .command(.change(let change)): return members(change)
    case .command(.cancelAfter(let after)): return ["account": after.account.value, "milliseconds": after.milliseconds]
    case .command(.tick): return [:]
    case .command(.adoptRules): return ["rules": 4]
    case .command(.account(let change)):
      return [
        "account": change.account.value, "frozen": change.isFrozen, "unbacked_orders_max": change.unbackedOrdersMax,
        "payments_max": change.paymentsMax, "refused_payments_max": change.refusedPaymentsMax,
      ]
    case .command(.rememberIDs(let count)): return ["client_order_ids_max": count]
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
      "type": transfer.kind.word, "id": transfer.id.description, "account": transfer.account.value,
      "to_account": transfer.from == nil ? nil : transfer.to?.value, "asset": transfer.asset.description,
      "amount": transfer.amount.description,
    ]
  }

  private func members(_ change: InstrumentChange) -> KeyValuePairs<String, (any JSONMember)?> {
    let status: String? = change.tradingStatus.map { EntryText.word($0) }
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
    case .dot(let dot): ["account": account.value, "order": dot.description]
    case .client(let id): ["account": account.value, "client_order_id": id.description]
    }
  }
}

extension JSONLine {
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

/// Lines on stdout, many at once; ends the command cleanly when the reader closes the pipe.
private final class LineStream {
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
