import CommandSupport
import EventLog
import Formats
import Inspect
import RialtoClient

package struct DiffReport {
  /// How many of each node's newest findings are shown.
  static let findingsMax = 3

  /// A batch that a node found damaged in its log and fetched again, in its damaged and its repaired version.
  struct Damaged {
    var node: String
    var finding: UInt64
    var dot: Dot
    /// As it was found; nil if its row was gone.
    var was: Divergence.CheckedBatch?
    var now: Divergence.CheckedBatch?

    /// The first entry that was not what it is now.
    var place: Dot {
      guard let was, let now, was.unreadable == nil else { return dot }
      return Dot(origin: dot.origin, sequence: now.firstDifference(from: was))
    }
  }

  package private(set) var divergence: Divergence
  package let left: String
  package let right: String
  let text: EntryText
  package let milliseconds: Int
  package private(set) var findings: [(node: String, finding: NodeFinding)] = []
  private(set) var damaged: [Damaged] = []
  /// Findings that were repaired before the comparison, and so cannot explain a present difference.
  private(set) var past: [(node: String, number: UInt64)] = []
  private(set) var tables: [HistoryComparison.Difference] = []

  mutating func note(_ comparison: HistoryComparison) {
    tables = comparison.differences
    divergence.remarks += comparison.remarks
    guard divergence.verdict == .equal else { return }
    if !tables.isEmpty {
      (divergence.verdict, divergence.cause) = (.divergent, .sameLog)
    } else if comparison.isUndetermined {
      (divergence.verdict, divergence.cause) = (.undetermined, nil)
    }
  }

  /// Adds the nodes' own findings. A node with an open finding never counts as equal.
  /// - Parameter before: the same, from before they were compared.
  mutating func note(
    _ found: [(node: String, finding: NodeFinding)], _ damaged: [Damaged] = [],
    before: [(node: String, finding: NodeFinding)] = []
  ) {
    findings = found
    self.damaged = damaged
    past = before.filter { $0.finding.state == "repaired" }.map { ($0.node, $0.finding.number) }
    guard divergence.verdict == .equal, let open = found.first(where: { $0.finding.isOpen }) else { return }
    divergence.verdict = .divergent
    divergence.culprit = open.node == left ? .left : .right
    divergence.checkpoint = open.finding.checkpoint > 0 ? open.finding.checkpoint : divergence.checkpoint
    switch open.finding.cause {
    case "log_damage": divergence.cause = .altered
    case "equivocation": (divergence.cause, divergence.culprit) = (.equivocation, .author)
    default: divergence.cause = .sameLog
    }
    // The JSON field `remarks` has this text, so its wording is released.
    divergence.remarks.append("\(open.node) has noticed it and is at it; the difference itself is in what it says")
  }

  package var lines: [String] {
    var lines = [side(left, divergence.left), side(right, divergence.right), ""]
    lines += section("equal up to", agreedText)
    if let differing = divergence.differing { lines += section("differs at", checkpointText(differing)) }
    if let entry = divergence.entry { lines += entryLines(entry) }
    if let fill = divergence.fill { lines += fillLines(fill) }
    if let book = divergence.book {
      lines += bookLines(book) + (book.ledger + unshownState(of: book)).flatMap(ledgerLines)
    }
    lines += tables.flatMap(tableLines)
    lines += section("cause", causeText)
    for remark in divergence.remarks { lines += section("", remark) }
    for fork in divergence.forks { lines += forkLines(fork) }
    for health in [(left, divergence.left.health), (right, divergence.right.health)] where !health.1.isEmpty {
      lines += section("at \(health.0)", health.1)
    }
    for node in [left, right] {
      let reported = findings.filter { found in
        found.node == node
          && (divergence.verdict != .divergent || !past.contains { $0 == (node, found.finding.number) })
      }
      for (index, found) in reported.suffix(Self.findingsMax).enumerated() {
        lines += section(index == 0 ? "at \(node)" : "", found.finding.text)
        lines += found.finding.differenceLines.flatMap { section("", "  " + $0) }
        for one in damaged where one.node == node && one.finding == found.finding.number {
          lines += damagedLines(one).flatMap { section("", "  " + $0) }
        }
      }
    }
    for (index, line) in (advice?.split(separator: "\n") ?? []).enumerated() {
      lines += section(index == 0 ? "what to do" : "", String(line))
    }
    lines.append("")
    let cost = divergence.cost
    lines.append("\(cost.exchanges.counted("request")), \(cost.bytes.byteText), \(milliseconds) ms")
    return lines
  }

  package var json: JSONLine {
    let ledger: [JSONLine] = divergence.book?.ledger.map { json($0) } ?? []
    let state: [JSONLine] = divergence.book?.state.map { json($0) } ?? []
    return JSONLine([
      "left": left, "right": right, "verdict": divergence.verdict.rawValue, "cause": divergence.cause?.rawValue,
      "checkpoint": divergence.checkpoint, "entry": divergence.entry?.dot.description,
      "fill": divergence.fill?.number, "order": divergence.order?.description,
      "level": divergence.book?.level.map(text.text), "culprit": culprit, "agreed": divergence.agreed?.number,
      "remarks": divergence.remarks, "forks": divergence.forks.map(json),
      "findings": findings.map { node, finding -> JSONLine in
        JSONLine([
          "node": node, "number": finding.number, "cause": finding.cause, "state": finding.state,
          "checkpoint": finding.checkpoint, "entry": finding.entry, "orders": finding.differences.map(\.order),
          "text": finding.text,
        ])
      }, "exchanges": divergence.cost.exchanges, "bytes": divergence.cost.bytes, "milliseconds": milliseconds,
      "ledger": ledger, "state": state, "tables": tables.map(\.json),
    ])
  }

  private func json(_ fork: Divergence.Fork) -> JSONLine {
    JSONLine([
      "author": fork.first.batch.name, "origin": fork.log.origin.value, "entry": fork.dot.description,
      "versions": fork.versions.map { kept, batch -> JSONLine in
        let entry: String? = batch.entry(at: fork.dot.sequence).map(text.text)
        let holders = [fork.left == kept ? left : nil, fork.right == kept ? right : nil].compactMap { $0 }
        return JSONLine(["hash": batch.batch.hash.description, "entry": entry, "kept_by": holders])
      }, "log_ends": fork.log.end,
    ])
  }

  // MARK: Parts

  private static let titleColumns = 13

  func section(_ title: String, _ value: String) -> [String] { [title.padded(Self.titleColumns) + value] }

  func pair(_ one: String?, _ other: String?) -> [String] {
    let columns = max(left.count, right.count) + 2
    return [(left, one), (right, other)].map { name, value in
      "".padded(Self.titleColumns) + name.padded(columns) + (value ?? "nothing")
    }
  }

  private func side(_ name: String, _ overview: Overview) -> String {
    var parts = [name.padded(max(left.count, right.count) + 2)]
    parts.append(overview.isRunning ? "running," : "directory,")
    parts.append("view \(overview.view), \(overview.finalEntries.counted("final entry")) up to")
    parts.append(EntryText.time(overview.finalStamp) + ",")
    parts.append("checkpoint \(overview.checkpoint.map { "\($0.number)" } ?? "none")")
    return parts.joined(separator: " ")
  }

  private var agreedText: String {
    guard let agreed = divergence.agreed else {
      let isBefore = divergence.entry != nil || divergence.fill != nil
      return "no checkpoint \(isBefore ? "before it " : "")that both have stored"
    }
    return
      "checkpoint \(agreed.number) (\(EntryText.time(Checkpoint.boundary(agreed.number)))), "
      + "\(agreed.hash.description.prefix(16))"
  }

  private func checkpointText(_ pair: Divergence.Pair<Checkpoint>) -> String {
    guard let one = pair.left, let other = pair.right else {
      return "checkpoint \((pair.left ?? pair.right)?.number ?? 0), which only one of them has"
    }
    var parts: [String] = []
    if one.logHash != other.logHash { parts.append(divergence.cause == .sameLog ? "outcomes" : "log") }
    if one.fillsHash != other.fillsHash || one.fills != other.fills { parts.append("fills") }
    if one.bookHash != other.bookHash { parts.append("book") }
    let what = parts.isEmpty ? "the history before it" : parts.joined(separator: ", ")
    return "checkpoint \(one.number) (\(EntryText.time(Checkpoint.boundary(one.number)))): \(what)"
  }

  private func entryLines(_ difference: Divergence.EntryDifference) -> [String] {
    var lines = section("first entry", "\(difference.dot) of \(difference.author)")
    let texts = text.texts(difference.entries.left, difference.entries.right)
    func line(_ text: String?, _ entry: Entry?, _ batch: Divergence.CheckedBatch?) -> String? {
      if let text, let entry { return "\(text), \(EntryText.time(entry.stamp))" }
      return batch?.unreadableText
    }
    lines += pair(
      line(texts.one, difference.entries.left, difference.batches.left),
      line(texts.other, difference.entries.right, difference.batches.right))
    lines += section("its batch", "")
    lines += pair(batchText(difference.batches.left), batchText(difference.batches.right))
    if !difference.otherOrigins.isEmpty {
      let names = difference.otherOrigins.prefix(8).map { "\($0)" }.joined(separator: ", ")
      lines += section("", "the logs of origins \(names) differ too")
    }
    return lines
  }

  private func damagedLines(_ damaged: Damaged) -> [String] {
    let place = damaged.place
    let texts = text.texts(damaged.was?.entry(at: place.sequence), damaged.now?.entry(at: place.sequence))
    func line(_ text: String?, _ batch: Divergence.CheckedBatch?) -> String {
      guard let batch else { return "not there" }
      if let unreadable = batch.unreadableText { return unreadable }
      return "\(text ?? "not there"): \(batch.isSigned ? "signed by" : "not what was signed by") \(batch.batch.name)"
    }
    return [
      "entry \(place) was  \(line(texts.one, damaged.was))", "entry \(place) is   \(line(texts.other, damaged.now))",
    ]
  }

  /// Both versions of a log that was signed twice, who has which, and what was done about it.
  private func forkLines(_ fork: Divergence.Fork) -> [String] {
    let author = fork.first.batch.name
    var lines = section("equivocation", "\(author) (member \(fork.log.origin)) has signed two versions of \(fork.dot):")
    let texts = text.texts(fork.entries.left, fork.entries.right)
    for ((kept, batch), text) in zip(fork.versions, [texts.one, texts.other]) {
      lines += section("", "\(batch.batch.hash.description.prefix(12))  \(text ?? "nothing")")
      lines += section("", "              \(batchText(batch) ?? ""), \(holders(of: kept, fork))")
    }
    let end = fork.log.end.map { end in
      end < fork.log.sequence
        ? "a view ended that log earlier, at \(fork.log.origin)-\(end): neither version counts"
        : "a view has ended that log at \(fork.log.origin)-\(end): one version counts, the other is void"
    }
    lines += section(
      "what was done",
      end ?? "no later entry of that log is acknowledged; a view without \(author) will end it")
    if divergence.verdict == .equal {
      lines += section(
        "what to do", "find out why \(author) signed twice (two processes with one key, or a restored disk)")
    }
    return lines
  }

  private func holders(of kept: Divergence.Fork.Kept, _ fork: Divergence.Fork) -> String {
    switch (fork.left == kept, fork.right == kept) {
    case (true, true): "in the log of both"
    case (true, false): "in the log of \(left)"
    case (false, true): "in the log of \(right)"
    case (false, false): "in the log of neither"
    }
  }

  private func batchText(_ batch: Divergence.CheckedBatch?) -> String? {
    guard let batch else { return nil }
    let stored = batch.batch
    let state =
      batch.unreadable != nil
      ? "damaged"
      : !batch.isLinked ? "does not match its hash" : batch.isSigned ? "signed" : "not what was signed"
    return
      "\(stored.firstSequence)…\(stored.lastSequence), hash \(stored.hash.description.prefix(16)), "
      + "signature \(Array(stored.sealed.signature.bytes.prefix(8)).hex): \(state)"
  }

  private func fillLines(_ difference: Divergence.FillDifference) -> [String] {
    section("first fill", "number \(difference.number.grouped)")
      + pair(difference.fills.left.map(text.text), difference.fills.right.map(text.text))
  }

  private func bookLines(_ difference: Divergence.BookDifference) -> [String] {
    var lines = section("book", "")
    lines += pair(
      difference.roots.left.map { "\($0.description.prefix(16))" },
      difference.roots.right.map { "\($0.description.prefix(16))" })
    if difference.roots.left == difference.roots.right, difference.point != .tables {
      lines += section("", "equal so far, because the damaged value has not been hashed")
    }
    if let other = difference.other { return lines + section("", "what differs: \(other)") }
    guard let level = difference.level else { return lines }
    lines += section("level", text.text(level))
    if difference.orders.left != nil || difference.orders.right != nil {
      let dot = (difference.orders.left ?? difference.orders.right)?.resting.dot
      lines += section("order", "\(dot.map { "\($0)" } ?? "")")
      lines += pair(difference.orders.left.map(text.text), difference.orders.right.map(text.text))
    }
    if let one = difference.levels.left, let other = difference.levels.right {
      lines += section("its sum", "")
      lines += pair(text.text(one, of: level), text.text(other, of: level))
    }
    if difference.otherOrders > 0 || difference.otherLevels > 0 {
      lines += section(
        "",
        "also different: \(difference.otherOrders.counted("order")) of this level and "
          + difference.otherLevels.counted("other level"))
    }
    return lines
  }

  private var culprit: String? {
    switch divergence.culprit {
    case .left: left
    case .right: right
    case .author:
      divergence.entry?.author
        ?? findings.last { $0.finding.isOpen && $0.finding.cause == "equivocation" }?.finding.member?.printable
    case nil: nil
    }
  }

  /// If the culprit is unknown: whether both replicas are running.
  private var isCulpritRunning: Bool {
    switch divergence.culprit {
    case .left: divergence.left.isRunning
    case .right: divergence.right.isRunning
    case .author, nil: divergence.left.isRunning && divergence.right.isRunning
    }
  }

  private var causeText: String {
    divergence.cause?.rawValue ?? (divergence.verdict == .equal ? "none: they are equal" : "unknown")
  }

  private var advice: String? {
    switch divergence.verdict {
    case .equal: return nil
    case .undetermined:
      guard divergence.left.cluster == divergence.right.cluster else { return "name two replicas of one cluster" }
      return divergence.left.isRunning && divergence.right.isRunning
        ? "compare again when rialto status shows both connected to a majority"
        : "compare again with both running or both stopped; rialto verify DIR checks one directory"
    case .divergent: break
    }
    if !tables.isEmpty, divergence.culprit == nil {
      return """
        logs and books are equal, but a table is wrong. `rialto verify DIR` or a third node shows whose. Stop that
        node, and repair it with: rialto verify DIR --repair
        """
    }
    // The fill table follows from the log: it can be rebuilt.
    if divergence.fill != nil, divergence.entry == nil { return fillAdvice }
    // Line feeds in advice start lines, so names must not bring their own.
    let culprit = culprit?.printable
    let whose = culprit ?? ""
    switch divergence.cause {
    case .missing where culprit != nil && !isCulpritRunning:
      // No repair restores the end of a log: the file cannot say what else the node had acknowledged there.
      return """
        the log of \(whose) is wrong. Start its node: it fetches what it lacks. Entries that are missing before the
        end of a log can also be restored while the node is stopped:
        rialto verify DIR --repair --from HOST:PORT
        """
    case .missing, .altered, .extra:
      guard culprit != nil else { return nil }
      return """
        the log of \(whose) is wrong. A running node fetches the correct entries; repair a stopped one with:
        rialto verify DIR --repair --from HOST:PORT
        """
    case .equivocation:
      let author = culprit ?? "the author"
      return """
        \(author) has signed two histories. Running nodes pick one of them and continue without \(author)
        under that name: compare again in a few seconds. Find out why it signed twice (two processes with one key,
        or a disk that was restored from a backup). For stopped nodes, keep both files and give \(author) a new key
        """
    case .sameLog where culprit == nil:
      return """
        compare both with a third node (rialto diff --cluster). The one that differs from the majority rebuilds its
        book by itself while it runs; repair a stopped one with: rialto verify DIR --repair
        """
    case .sameLog:
      return isCulpritRunning
        ? "\(whose) detects it within seconds, stops serving and rebuilds its book"
        : "the log of \(whose) is right, but its book or tables are not. Repair them with:\nrialto verify DIR --repair"
    case .onlyLag, nil: return nil
    }
  }

  private var fillAdvice: String {
    let culprit = culprit?.printable
    let whose = "the fills table of \(culprit ?? "one of the two") is wrong; the logs are equal."
    return isCulpritRunning
      ? "\(whose) \(culprit ?? "That one") detects it\nwithin seconds, "
        + "stops serving and rebuilds it"
      : "\(whose) Rebuild it with:\nrialto verify DIR --repair"
  }
}

extension Divergence.CheckedBatch {
  fileprivate var unreadableText: String? {
    unreadable.map { "\(batch.sealed.bytes.count.byteText) that cannot be read: \($0)" }
  }
}

extension String {
  func padded(_ columns: Int) -> String {
    count >= columns ? self + (isEmpty ? "" : " ") : self + String(repeating: " ", count: columns - count)
  }
}
