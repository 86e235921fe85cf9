import Captures
import CommandSupport
import EventLog
import Inspect
import OrderBook
import Reports
import RialtoClient

/// The first difference in the words of a verdict.
extension DiffReport {
  /// One value that differs, such as "order 1-195 has" "0.0141" " open".
  struct Contrast {
    var subject: String
    var left: String
    var right: String
    var unit = ""
  }

  /// Where the wrong replica is, so that the advice can be typed as it stands.
  struct Place {
    var directory: String?
    var home: ClusterDirectory?
    /// A running node that is right.
    var peer: Address?

    /// How a stopped node gets back what its files have lost.
    /// - Parameter canRepair: false if the end of a log may be lost. The file cannot say what was acknowledged.
    func adviceToFetch(for name: String, canRepair: Bool = true) -> (ClusterVerdict.Step, String) {
      if let home {
        return (
          .restart,
          "run `rialto cluster up\(home.option)`: \(name) then fetches what it lacks from its peers, if it has any"
        )
      }
      guard canRepair, let peer else {
        return (.repair, "start its node and the other members: it then fetches what it lacks from them")
      }
      return (.repair, "run `rialto verify \((directory ?? name).quotedForShell) --repair --from \(peer)`")
    }
  }

  /// The difference as an incident of the culprit.
  /// - Parameters:
  ///   - isShared: whether another replica has the same fault, which no flipped bit explains.
  ///   - doubt: why the culprit is unknown.
  func incident(at place: Place = Place(), isShared: Bool = false, doubt: String = "") -> ClusterVerdict.Incident {
    let name = culprit ?? ""
    guard divergence.culprit != .author else {
      let cause = "it signed two versions of entry \(divergence.entry?.dot ?? .none)"
      var incident = ClusterVerdict.Incident(node: name, reason: .equivocation, cause: cause)
      incident.impact = .voidOrders
      incident.effect = "the orders of one version become void"
      incident.step = .check
      incident.next = "keep both files, and find out who else has the key of \(name.printable)"
      return incident
    }
    let reason = isShared && reason == .memory ? .book : reason
    var incident = ClusterVerdict.Incident(node: name, reason: reason, cause: cause(reason))
    let fill = divergence.fill ?? divergence.laterFill
    let checkpoint = divergence.differing?.left.map { Checkpoint.boundary($0.number) }
    let stamps = [checkpoint, fill?.fills.left?.stamp, fill?.fills.right?.stamp].compactMap { $0?.milliseconds }
    // The time of a stored row says nothing about the time of its damage.
    incident.since = reason == .history ? nil : stamps.min()
    incident.mayBeOlder = reason != .fill || divergence.fill == nil
    let doFillsDiffer = fill != nil || tables.contains { $0.table == .fills } || doCheckpointFillsDiffer
    incident.impact = doFillsDiffer ? .fills : ClusterVerdict.Impact.none
    if reason == .log, !doFillsDiffer {
      incident.wrongAnswers = NodeFinding.WrongAnswers()
      incident.effect = "no answer was wrong"
    } else {
      incident.effect =
        (fill.map(effect) ?? (doFillsDiffer ? "fills differ" : "no fill differs")) + "; "
        + (reason == .history
          ? "queries and exports that read this data were wrong" : "which answers were wrong is not known yet")
    }
    (incident.step, incident.next) = advice(at: place, doubt: doubt)
    return incident
  }

  /// Whether stored data differs, although the replicas have derived the same results.
  var isOfStoredHistory: Bool {
    guard divergence.entry == nil, divergence.differing == nil else { return false }
    guard tables.isEmpty, isCulpritRunning else { return true }
    // Equal checkpoints cover the fill that differs.
    let agreed = min(divergence.left.checkpoint?.number ?? 0, divergence.right.checkpoint?.number ?? 0)
    return divergence.fill != nil && divergence.checkpoint ?? .max <= agreed
  }

  /// A replica can have one fault in each of these parts.
  var faultyPart: String { divergence.entry != nil ? "log" : isOfStoredHistory ? "history" : "book" }

  /// The hash of the culprit's first wrong checkpoint.
  var wrongCheckpoint: Hash256? {
    guard divergence.entry == nil, divergence.culprit == .left || divergence.culprit == .right else { return nil }
    return divergence.differing.flatMap { wrong(of: $0) }?.hash
  }

  private var reason: ClusterVerdict.Reason {
    if divergence.entry != nil { return .log }
    if isOfStoredHistory { return .history }
    guard isCulpritRunning, divergence.culprit != nil else { return .book }
    let checkpoints = divergence.differing
    // Only a book that is or was different shows that memory has changed.
    if book != nil || checkpoints?.left?.bookHash != checkpoints?.right?.bookHash { return .memory }
    guard let fill = divergence.fill else { return doesCheckpointLackFills ? .fill : .book }
    return wrong(of: fill.fills) == nil ? .fill : otherQuantity(in: fill) == nil ? .book : .memory
  }

  private var doesCheckpointLackFills: Bool {
    guard let pair = divergence.differing, let own = wrong(of: pair) else { return false }
    return own.fills < max(pair.left?.fills ?? 0, pair.right?.fills ?? 0)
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

  private func cause(_ reason: ClusterVerdict.Reason) -> String {
    if let entry = divergence.entry {
      guard divergence.culprit != nil else { return "the stored logs differ at entry \(entry.dot)" }
      let state = wrong(of: entry.batches).map {
        $0.unreadable == nil ? "is not what \(entry.author) signed" : "is unreadable"
      }
      return "its stored log is damaged: entry \(entry.dot) \(state ?? "is missing")"
    }
    if let table = tables.first { return "row \(table.number) of the stored history table `\(table.table)` differs" }
    if reason == .fill { return "unknown: a fill was left out, although the log and the book are right" }
    let lead =
      switch reason {
      case _ where divergence.culprit == nil: "the logs are equal"
      case .memory: "its memory changed"
      case .history: "its stored history does not match its log"
      default: "unknown"
      }
    guard let contrast = book.flatMap(contrast) else {
      let fill = divergence.fill.map { otherQuantity(in: $0) ?? "fill \($0.number.grouped) differs" }
      let past = fill ?? "the checkpoints differ, but the books are equal now"
      return "\(lead): \(book.map { $0.other ?? "the books differ" } ?? past)"
    }
    guard divergence.culprit != nil else {
      return "\(contrast.subject) \(contrast.left)\(contrast.unit) at \(left), and \(contrast.right) at \(right)"
    }
    let values = divergence.culprit == .left ? (contrast.left, contrast.right) : (contrast.right, contrast.left)
    return "\(lead): \(contrast.subject) \(values.0)\(contrast.unit) instead of \(values.1)"
  }

  private func otherQuantity(in difference: Divergence.FillDifference) -> String? {
    let fills = difference.fills
    guard divergence.culprit != nil, let bad = wrong(of: fills),
      let good = divergence.culprit == .left ? fills.right : fills.left,
      (bad.maker, bad.taker) == (good.maker, good.taker), bad.quantityLots != good.quantityLots
    else { return nil }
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

  private func advice(at place: Place, doubt: String) -> (ClusterVerdict.Step, String) {
    guard let name = culprit?.printable else {
      return (.compare, "\(doubt); compare them with a third node, or run `rialto verify DIR` on each directory")
    }
    let directory = place.directory ?? (isCulpritRunning ? "DIR" : name)
    let repair = "rialto verify \(directory.quotedForShell) --repair"
    if isCulpritRunning, isOfStoredHistory {
      guard let node = place.home.map({ name.quotedForShell + $0.option }) else {
        return (.repair, "stop \(name), run `\(repair)` on its directory, and start it again")
      }
      return (.repair, "run `rialto cluster kill \(node)`, `\(repair)` and `rialto cluster restart \(node)`")
    }
    if isCulpritRunning {
      let work = divergence.entry == nil ? "rebuilds its book from its log" : "fetches the entries from its peers"
      return (.wait, "\(name) \(work) as soon as it notices; wait")
    }
    guard divergence.entry != nil else { return (.repair, "run `\(repair)`") }
    return place.adviceToFetch(for: name, canRepair: divergence.cause != .missing)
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
