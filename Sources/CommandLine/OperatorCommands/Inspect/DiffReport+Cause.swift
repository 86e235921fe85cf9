import Captures
import CommandSupport
import EventLog
import Inspect
import OrderBook
import Reports

/// The first difference in the words of a verdict.
extension DiffReport {
  /// One value that differs, such as "order 1-195 has" "0.0141" " open".
  struct Contrast {
    var subject: String
    var left: String
    var right: String
    var unit = ""
  }

  /// The cause, the effect and the next step. It names no replica as right or wrong.
  /// - Parameter doubt: why the wrong side is unknown.
  func inspection(doubt: String? = nil) -> ClusterVerdict.Inspection {
    var inspection = ClusterVerdict.Inspection(reason: reason)
    if reason == .equivocation {
      // Running nodes have findings, which say more.
      guard findings.isEmpty else { return inspection }
      let name = culprit?.printable ?? "the author"
      inspection.cause = "it signed two versions of entry \(divergence.entry?.dot ?? .none)"
      (inspection.impact, inspection.effect) = (.voidOrders, "the orders of one version become void")
      (inspection.step, inspection.next) = (.check, "keep both files, and find out who else has the key of \(name)")
      return inspection
    }
    let fill = divergence.fill ?? divergence.laterFill
    let doFillsDiffer = fill != nil || tables.contains { $0.table == .fills } || doCheckpointFillsDiffer
    let checkpoint = divergence.differing?.left.map { Checkpoint.boundary($0.number) }
    let stamps = [checkpoint, fill?.fills.left?.stamp, fill?.fills.right?.stamp].compactMap { $0?.milliseconds }
    (inspection.since, inspection.cause) = (stamps.min(), cause)
    inspection.impact = doFillsDiffer ? .fills : ClusterVerdict.Impact.none
    inspection.effect = fill.map(effect) ?? (doFillsDiffer ? "fills differ" : "no fill differs")
    if let (step, words) = advice(doubt) { (inspection.step, inspection.next) = (step, words) }
    return inspection
  }

  private var reason: ClusterVerdict.Reason {
    if divergence.culprit == .author { return .equivocation }
    if divergence.entry != nil { return .log }
    guard isCulpritRunning, tables.isEmpty, divergence.culprit != nil else { return .book }
    let checkpoints = divergence.differing
    let areBooksEqual = book == nil && checkpoints?.left?.bookHash == checkpoints?.right?.bookHash
    let lacksFill = divergence.fill.map { wrong(of: $0.fills) == nil } ?? doCheckpointFillsDiffer
    return areBooksEqual && lacksFill ? .fill : .memory
  }

  private var book: Divergence.BookDifference? { divergence.book ?? divergence.bookBesidesFill }

  private var doCheckpointFillsDiffer: Bool {
    divergence.differing.map { $0.left?.fills != $0.right?.fills || $0.left?.fillsHash != $0.right?.fillsHash } ?? false
  }

  /// If the culprit is unknown: whether both replicas are running.
  private var isCulpritRunning: Bool {
    switch divergence.culprit {
    case .left: divergence.left.isRunning
    case .right: divergence.right.isRunning
    case .author, nil: divergence.left.isRunning && divergence.right.isRunning
    }
  }

  private func wrong<Value>(of pair: Divergence.Pair<Value>) -> Value? {
    divergence.culprit == .left ? pair.left : pair.right
  }

  // MARK: Cause

  private var cause: String {
    if let entry = divergence.entry {
      guard divergence.culprit != nil else { return "the stored logs differ at entry \(entry.dot)" }
      let state = wrong(of: entry.batches).map {
        $0.unreadable == nil ? "is not what \(entry.author) signed" : "is unreadable"
      }
      return "its stored log is damaged: entry \(entry.dot) \(state ?? "is missing")"
    }
    if let table = tables.first { return "row \(table.number) of the history table `\(table.table)` differs" }
    if reason == .fill { return "it left out a fill, although its log and its book are right" }
    let lead =
      divergence.culprit == nil
      ? "the logs are equal" : reason == .memory ? "its memory changed" : "its stored data does not match its log"
    guard let contrast = book.flatMap(contrast) else {
      let past = divergence.fill.map(change) ?? "the books differed, and are equal again"
      return "\(lead): \(book.map { $0.other ?? "the books differ" } ?? past)"
    }
    guard divergence.culprit != nil else {
      return "\(contrast.subject) \(contrast.left)\(contrast.unit) at \(left), and \(contrast.right) at \(right)"
    }
    let values = divergence.culprit == .left ? (contrast.left, contrast.right) : (contrast.right, contrast.left)
    return "\(lead): \(contrast.subject) \(values.0)\(contrast.unit) instead of \(values.1)"
  }

  private func change(_ difference: Divergence.FillDifference) -> String {
    let fills = difference.fills
    guard divergence.culprit != nil, let bad = wrong(of: fills),
      let good = divergence.culprit == .left ? fills.right : fills.left,
      (bad.maker, bad.taker) == (good.maker, good.taker), bad.quantityLots != good.quantityLots
    else { return "the same orders gave other fills" }
    let sizes = [bad, good].map { text.quantity($0.quantityLots, of: $0.instrument).trimmedDecimal }
    return "order \(bad.maker) traded \(sizes[0]) instead of \(sizes[1]) with order \(bad.taker)"
  }

  private func contrast(_ book: Divergence.BookDifference) -> Contrast? {
    if let contrast = contrast(book.orders) { return contrast }
    if let level = book.level, let one = book.levels.left, let other = book.levels.right {
      return Contrast(
        subject: "the level \(text.text(level)) has", left: text.text(one, of: level),
        right: text.text(other, of: level))
    }
    return (book.ledger + book.state).lazy.compactMap { contrast($0, in: book) }.first
  }

  private func contrast(_ orders: Divergence.Pair<ComparedOrder>) -> Contrast? {
    guard let order = (orders.left ?? orders.right)?.resting else { return nil }
    guard let one = orders.left, let other = orders.right else {
      let states = orders.left == nil ? ("missing", "open") : ("open", "missing")
      return Contrast(subject: "order \(order.dot) is", left: states.0, right: states.1)
    }
    guard one.resting.dot == other.resting.dot else {
      return Contrast(subject: "a place in the queue has order", left: "\(order.dot)", right: "\(other.resting.dot)")
    }
    let quantities: [(KeyPath<RestingOrder, Int64>, String)] = [(\.openLots, " open"), (\.filledLots, " filled")]
    for (path, unit) in quantities where one.resting[keyPath: path] != other.resting[keyPath: path] {
      let values = [one, other].map { text.quantity($0.resting[keyPath: path], of: order.instrument).trimmedDecimal }
      return Contrast(subject: "order \(order.dot) has", left: values[0], right: values[1], unit: unit)
    }
    if one.resting.extremeTicks != other.resting.extremeTicks {
      let values = [one, other].map { text.price($0.resting.extremeTicks, of: order.instrument) }
      return Contrast(
        subject: "order \(order.dot) has a \(order.side.extremeWords) of", left: values[0], right: values[1])
    }
    let texts = (text.text(one), text.text(other))
    return texts.0 == texts.1 ? nil : Contrast(subject: "order \(order.dot) is", left: texts.0, right: texts.1)
  }

  // MARK: Effect and next step

  private func effect(_ difference: Divergence.FillDifference) -> String {
    let fills = difference.fills
    guard let fill = (divergence.culprit == .left ? fills.right ?? fills.left : fills.left ?? fills.right) else {
      return "fills differ"
    }
    let words =
      "\(text.quantity(fill.quantityLots, of: fill.instrument).trimmedDecimal) \(text.symbol(fill.instrument)) at "
      + "\(text.price(fill.priceTicks, of: fill.instrument)), maker \(fill.maker), taker \(fill.taker)"
    return reason == .fill ? "a fill is missing: \(words)" : "fills differ, starting with \(words)"
  }

  /// Nil if the wrong node has noticed the fault, and reports its repair.
  private func advice(_ doubt: String?) -> (ClusterVerdict.Step, String)? {
    guard let name = culprit?.printable else {
      let check = "compare them with a third node, or stop each in turn and run `rialto verify DIR`"
      return (.compare, doubt.map { "\($0); \(check)" } ?? check)
    }
    if isCulpritRunning {
      if !tables.isEmpty { return (.repair, "stop \(name), and run `rialto verify DIR --repair` on its directory") }
      if reporting.contains(name) { return nil }
      let work = divergence.entry == nil ? "rebuilds its book from its log" : "fetches the entries from its peers"
      return (.wait, "\(name) \(work) as soon as it notices; wait")
    }
    let repair = "rialto verify \(name.quotedForShell) --repair"
    guard divergence.entry != nil else { return (.repair, "run `\(repair)`") }
    // No repair restores the end of a log: the file cannot say what else the node had acknowledged there.
    guard divergence.cause == .missing else { return (.repair, "run `\(repair) --from HOST:PORT`") }
    return (.repair, "start its node, which fetches the entries; `\(repair) --from HOST:PORT` fills only inner gaps")
  }
}

extension String {
  /// A decimal number without the zeros at the end of its fraction.
  fileprivate var trimmedDecimal: String {
    guard contains(".") else { return self }
    let digits = reversed().drop { $0 == "0" }
    return String((digits.first == "." ? digits.dropFirst() : digits).reversed())
  }
}
