import ArgumentParser
import CommandSupport
import EventLog
import Formats
import Inspect
import RialtoClient
import TraderCommands

package struct ExplainCommand: AsyncParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "explain",
    abstract: "Trace an order: where it entered, how it spread, when it became final, and its fills.",
    discussion: """
      ORDER is an order id (2-1234), or a client order id with --account. The command asks every reachable node for \
      the time at which it received the order. Nodes remember this for an hour, and forget it at a restart. In a \
      funded instrument, the report shows the order's locked funds, fees and rebates. If a freeze, cap, step or band \
      stopped the order, the report names the change that set it. The entry id of a transfer or another command works \
      as ORDER too. More than five fills are summed up.

      For an order list (such as an OCO), or one of its orders, the report shows all the list's orders, and why a leg \
      was closed.

      If a view change truncated the log of the order's node before the order, the order's entry is void: it has no \
      effect. The report then shows the void entry, followed by the resubmitted entry or the reason for the rejection. \
      If no node has a trace of such an id, the report says that it is void or was never issued.

      Examples:
        rialto explain 2-1234 --to 127.0.0.1:7001
        rialto explain my-order-7 --account 3 --to 127.0.0.1:7001 --json

      Exit codes: 0 shown; 1 no such order; 2 error (no node answered, or the node cannot determine whether the order \
      exists).
      """)

  @Argument(help: "Order id, or client order id.") var order: String
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<OneAccount>

  package init() {}

  package func validate() throws {
    guard !order.isEmpty else {
      throw ValidationError("ORDER is empty: give an order id, such as 2-1234, or a client order id")
    }
  }

  struct Lifecycle {
    var dot: Dot
    var batch: Divergence.CheckedBatch
    var entry: Entry
    var outcome: OrderOutcome?
    var effect: EntryEffect?
    var traces: [EntryTrace] = []
    /// If its author has signed the log twice, at the order or before it.
    var fork: Divergence.Fork?
    /// Set if the order was first in a log that a view change cut off.
    var past: VoidHistory?
    /// Set for a list's entry, and for its orders.
    var list: ListHistory?
    /// The current extreme price of a trailing stop, if the node reveals it to this account.
    var extremeTicks: Int64?
  }

  package func review(_ options: inout OptionReview) {
    options.ignores("account", if: Dot(order) != nil, "with an order id, which is unique among all accounts")
  }

  package func run() async throws {
    let client = try await nodes.connectToRead()
    let source = NodeSource(client: client, address: client.address)
    guard let dot = try await find(client) else {
      throw ExitCode.notGood("there is no order \(order) of account \(nodes.account)")
    }
    guard case .overview(let overview) = try await source.require(.overview) else {
      throw CommandError("\(client.welcome.nodeName) did not return its overview")
    }
    var stored = try await self.batch(with: dot, source)
    let fork = try await fork(source, dot, overview.cluster)
    var text = EntryText([])
    if case .instruments(let named) = try await source.ask(.instruments) { text = EntryText(named) }
    var past: VoidHistory?
    var now = dot
    if stored == nil, fork == nil, let found = try await self.past(of: dot, source, overview) {
      guard let again = found.again else { return show(found, text) }
      past = found
      now = again
      stored = try await self.batch(with: again, source)
    }
    guard let stored else {
      if let fork { return showVoid(dot, fork, try await self.past(of: dot, source, overview), text) }
      let dropped = try await client.briefStatus().history.logBase.dropFirst(now.origin.int).first ?? 0
      if now.sequence > dropped { try await client.confirmAbsence(of: now) }
      let cause =
        now.sequence <= dropped
        ? "its log begins later, because of --keep, --retain or a start from a snapshot" : "it may still be in flight"
      throw ExitCode.notGood(
        "\(client.welcome.nodeName) has no entry \(dot) in its log",
        advice: "\(cause); ask another node. For an order's status and fills: rialto order show \(dot) --account N, "
          + "with the order's account")
    }
    let batch = Divergence.CheckedBatch(
      checking: stored, of: now.origin, cluster: overview.cluster, NodeFile.signatures)
    guard let entry = batch.entry(at: now.sequence) else {
      throw CommandError("the batch of \(now) at \(client.welcome.nodeName) is damaged", advice: "rialto verify")
    }
    try await warnIfHistoryLacks(entry, overview, at: client)
    var lifecycle = Lifecycle(dot: now, batch: batch, entry: entry)
    if case .fate(let outcome) = try await source.require(.fate(now)) { lifecycle.outcome = outcome }
    if case .effect(let effect) = try await source.ask(.effect(now)) { lifecycle.effect = effect }
    lifecycle.traces = try await traces(source, now, entry.stamp)
    lifecycle.fork = fork
    try await lifecycle.addProtection(from: source)
    if past == nil, case .command(.order(let order)) = entry.payload, !order.firstDot.isNone {
      past = try await self.past(of: order.firstDot, source, overview)
    }
    if past == nil, case .command(.list(let list)) = entry.payload, !list.firstDot.isNone {
      past = try await self.past(of: list.firstDot, source, overview)
    }
    // The entry in the log names the void one.
    past?.isKnownToExist = true
    lifecycle.past = past
    Output.result(asJSON: json, Self.json(lifecycle, text), Self.lines(lifecycle, text))
  }

  /// Nil also for a void entry that the node's disk has not set aside yet.
  private func batch(with dot: Dot, _ source: NodeSource) async throws -> StoredBatch? {
    guard case .batch(let batch?) = try await source.require(.batch(dot.origin, sequence: dot.sequence)) else {
      return nil
    }
    return try await source.client.holds(dot) ? batch : nil
  }

  /// The status and the fills come from the history tables, for which an overview waits only briefly.
  private func warnIfHistoryLacks(_ entry: Entry, _ overview: Overview, at client: RialtoClient) async throws {
    let status = try await client.briefStatus()
    if let since = status.history.historySinceMilliseconds, entry.stamp.milliseconds <= since {
      Output.warning(
        "the history of \(overview.name) begins later, so the status and the fills may be incomplete; ask another node")
    }
    guard status.entries < overview.finalEntries + status.tentative + status.auditLag else { return }
    Output.warning(
      "the history tables of \(overview.name) are behind, so the status and the fills may be out of date. "
        + "`rialto order show` has the current ones")
  }

  private func fork(_ source: NodeSource, _ dot: Dot, _ cluster: Hash256) async throws -> Divergence.Fork? {
    guard case .fork(let log?) = try await source.ask(.fork(from: dot.origin)), log.origin == dot.origin,
      dot.sequence >= log.sequence,
      case .batch(let kept) = try await source.ask(.batch(log.origin, sequence: log.sequence))
    else { return nil }
    let fork = Divergence.Fork(log, left: kept?.hash, right: nil, cluster: cluster, NodeFile.signatures)
    return fork.isProven ? fork : nil
  }

  /// The order, if there was one, is only in a version of its log that does not count.
  private func showVoid(_ dot: Dot, _ fork: Divergence.Fork, _ past: VoidHistory?, _ text: EntryText) {
    let exists = past?.isKnownToExist == true || fork.versions.contains { $0.1.entry(at: dot.sequence) != nil }
    let what = exists ? "is in no log any more: void" : VoidHistory.unknown
    var lines = ["order \(dot)   \(what)"] + Self.lines(fork, dot, text)
    if exists, let end = fork.log.end, dot.sequence > end { lines.append("then           \(VoidHistory.notAgain)") }
    Output.result(
      asJSON: json,
      JSONLine([
        "order": dot.description, "status": "void", "signed_twice": Self.json(fork, dot, text),
        "known_to_exist": exists,
      ]), lines)
  }

  private static func lines(_ fork: Divergence.Fork, _ dot: Dot, _ text: EntryText) -> [String] {
    let author = fork.first.batch.name
    var lines = [
      "equivocation   \(author) (member \(fork.log.origin)) has signed two versions of its log from "
        + "\(Dot(origin: fork.log.origin, sequence: fork.log.sequence)) on"
    ]
    for (kept, batch) in fork.versions {
      let place = batch.entry(at: dot.sequence) == nil ? fork.dot.sequence : dot.sequence
      let what = batch.entry(at: place).map(text.text) ?? "nothing"
      let state = fork.left == kept ? "kept, it counts" : "void"
      lines.append(
        "               \(batch.batch.hash.description.prefix(12))  "
          + "\(Dot(origin: fork.log.origin, sequence: place)): \(what); \(state)")
    }
    if let end = fork.log.end {
      lines.append("               a view without \(author) has ended that log at \(fork.log.origin)-\(end)")
    }
    return lines
  }

  private static func json(_ fork: Divergence.Fork, _ dot: Dot, _ text: EntryText) -> JSONLine {
    JSONLine([
      "author": fork.first.batch.name,
      "from": Dot(origin: fork.log.origin, sequence: fork.log.sequence).description,
      "versions": fork.versions.map { kept, batch -> JSONLine in
        let entry = batch.entry(at: dot.sequence) ?? batch.entry(at: fork.dot.sequence)
        return JSONLine([
          "hash": batch.batch.hash.description, "entry": entry.map(text.text), "kept": fork.left == kept,
        ])
      }, "log_ends": fork.log.end,
    ])
  }

  private func find(_ client: RialtoClient) async throws -> Dot? {
    if let dot = Dot(order) { return dot }
    guard let id = ClientOrderID(order) else {
      throw CommandError(
        "'\(order)' is neither an order id nor a client order id",
        advice: "an order id is origin-sequence; a client order id has at most \(Limits.clientOrderIDBytesMax) bytes")
    }
    try await nodes.accountCheck.requireTrader(at: client)
    var answer = try await askForOrderOrList(.client(id), at: client)
    try await answer.confirm(.client(id), at: client)
    if answer.doubt != nil { throw answer.explained() }
    return answer.dot
  }

  private func traces(_ source: NodeSource, _ dot: Dot, _ stamp: Stamp) async throws -> [EntryTrace] {
    let answers = try await [source.ask(.trace(dot, stamp))] + askPeers(of: source, .trace(dot, stamp))
    let traces: [EntryTrace] = answers.compactMap { if case .trace(let trace) = $0 { trace } else { nil } }
    return traces.sorted { ($0.arrivedMilliseconds ?? .max, $0.name) < ($1.arrivedMilliseconds ?? .max, $1.name) }
  }

  /// One of the report's `nodes`, for a gateway.
  package static func trace(at client: RialtoClient, _ dot: Dot, _ stamp: Stamp) async -> JSON? {
    let source = NodeSource(client: client, address: client.address)
    guard case .trace(let found)? = try? await source.ask(.trace(dot, stamp)) else { return nil }
    return JSON(Self.json(found))
  }

  func askPeers(of source: NodeSource, _ query: ComparisonQuery) async throws -> [Answer] {
    var answers: [Answer] = []
    for peer in try await source.client.peers() {
      guard let address = Address(peer.address), address.port > 0 else { continue }
      do {
        let client = try await nodes.connect(to: address, cluster: source.client.clusterID)
        let other = NodeSource(client: client, address: address)
        answers.append(try await other.ask(query))
        await other.client.close()
      } catch {
        Output.note("\(peer.name) at \(address): \(error)")
      }
    }
    return answers
  }

  // MARK: Telling

  private static func time(_ milliseconds: UInt64) -> String {
    EntryText.time(Stamp(milliseconds: milliseconds))
  }

  private static func source(_ trace: EntryTrace, author: String) -> String {
    guard trace.source.isEmpty, trace.arrivedMilliseconds != nil else { return trace.source }
    // No register names a node that only follows.
    return trace.name == author ? "a client" : "an observer"
  }

  private static func lines(_ lifecycle: Lifecycle, _ text: EntryText) -> [String] {
    let stored = lifecycle.batch.batch
    var lines = lifecycle.past.map { Self.lines($0, text) + [""] } ?? []
    lines.append("\(lifecycle.title) \(lifecycle.dot)   \(text.text(lifecycle.entry))")
    lines.append(
      "entered        at \(stored.name), stamped \(EntryText.time(lifecycle.entry.stamp)) (\(lifecycle.entry.stamp))")
    if let author = lifecycle.entry.author { lines.append("sent by        \(author)") }
    let state = lifecycle.batch.isSigned ? "signed by \(stored.name), checked" : "NOT what \(stored.name) has signed"
    let hash = stored.hash.description.prefix(16)
    lines.append("batch          \(stored.firstSequence)…\(stored.lastSequence), hash \(hash), \(state)")
    if let fork = lifecycle.fork { lines += Self.lines(fork, lifecycle.dot, text) }
    lines.append("")
    var table = TextTable([
      ("node", .left), ("got it", .left), ("from", .left), ("final", .left), ("rolled back", .right),
    ])
    for trace in lifecycle.traces {
      let taken = trace.rollbacks.isEmpty ? "-" : "\(trace.rollbacks.count)×"
      table.add([
        trace.name, trace.arrivedMilliseconds.map(time) ?? (trace.isHeld ? "forgotten" : "not yet"),
        source(trace, author: stored.name),
        trace.isFinal ? trace.finalMilliseconds.map(time) ?? "yes" : "tentative", taken,
      ])
    }
    lines += table.lines
    if lifecycle.traces.contains(where: { $0.isHeld && $0.arrivedMilliseconds == nil }) {
      lines.append("               (nodes remember arrival times for an hour, and forget them at a restart)")
    }
    for trace in lifecycle.traces {
      for rollback in trace.rollbacks {
        lines.append(
          "               \(trace.name): rolled back and applied again among \(rollback.entries.counted("entry")), "
            + time(rollback.milliseconds))
      }
    }
    lines.append("")
    lines += lifecycle.outcome.map { Self.lines($0, lifecycle, text) } ?? lifecycle.commandLines
    return lines + (lifecycle.list?.lines(text) ?? [])
  }

  private static func lines(_ outcome: OrderOutcome, _ lifecycle: Lifecycle, _ text: EntryText) -> [String] {
    let changed = "last changed by \(outcome.changedBy), \(EntryText.time(outcome.changedStamp))"
    let lines = ["now            \(outcome.statusText); \(changed)"] + lifecycle.reasonLines + lifecycle.moneyLines
    return lines + lifecycle.waitLines(text) + lifecycle.fillLines(text)
  }

  private static func json(_ lifecycle: Lifecycle, _ text: EntryText) -> JSONLine {
    let stored = lifecycle.batch.batch
    let batch = JSONLine([
      "first": stored.firstSequence, "last": stored.lastSequence, "hash": stored.hash.description,
      "signed": lifecycle.batch.isSigned,
    ])
    let status: String? = lifecycle.outcome?.statusText ?? lifecycle.commandStatus
    var line = JSONLine([
      "order": lifecycle.dot.description, "entry": text.text(lifecycle.entry), "entered_at": stored.name,
      "stamp": lifecycle.entry.stamp.description, "batch": batch, "before": lifecycle.past.map { json($0, text) },
      "signed_twice": lifecycle.fork.map { json($0, lifecycle.dot, text) }, "nodes": lifecycle.traces.map(json),
      "status": status,
    ])
    line.add(present: lifecycle.moneyMembers)
    line.add(present: lifecycle.protectionMembers(text))
    line.add(present: ["sent_by": lifecycle.entry.author?.json])
    guard let outcome = lifecycle.outcome else { return line }
    let fills = outcome.fills.enumerated().map { place, attested -> JSONLine in
      var fill = json(attested)
      let fee = lifecycle.fee(of: attested.fill, at: place)
      let rebate = fee.flatMap { lifecycle.rebate(of: attested.fill, at: $0.rate) }
      fill.add(present: [
        "fee": fee?.amount.description, "fee_rate": fee?.rate.description, "rebate": rebate?.amount.description,
      ])
      return fill
    }
    line.add(present: [
      "open_lots": outcome.openLots, "filled_lots": outcome.filledLots, "fills_total": outcome.fillsTotal,
      "fills": fills,
    ])
    return line
  }

  private static func json(_ trace: EntryTrace) -> JSONLine {
    JSONLine([
      "name": trace.name, "arrived_ms": trace.arrivedMilliseconds, "from": trace.source, "held": trace.isHeld,
      "final": trace.isFinal, "final_ms": trace.finalMilliseconds, "rollbacks": trace.rollbacks.count,
    ])
  }

  private static func json(_ attested: OrderOutcome.AttestedFill) -> JSONLine {
    let fill = attested.fill
    return JSONLine([
      "number": fill.number, "maker": fill.maker.description, "taker": fill.taker.description,
      "price_ticks": fill.priceTicks, "quantity_lots": fill.quantityLots,
      "attestation": attested.attestation?.description,
    ])
  }
}

extension OrderOutcome {
  var statusText: String {
    switch status {
    case .pending, .open, .partiallyFilled, .filled, .expired: status.words
    case .cancelled: "cancelled\(CancelCause(known: reason).map { " (\($0))" } ?? "")"
    case .rejected: "rejected\(RejectCause(known: reason).map { " (\($0))" } ?? "")"
    }
  }
}
