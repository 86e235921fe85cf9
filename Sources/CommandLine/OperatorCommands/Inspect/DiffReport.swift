import CommandSupport
import EventLog
import Formats
import Inspect
import Reports
import RialtoClient

/// The comparison of two replicas, for people and for scripts.
package struct DiffReport: Sendable {
  /// A batch that a node found damaged in its log and fetched again, in its damaged and its repaired version.
  struct Damaged {
    var node: String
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
  /// Whether only a node's open finding makes the two divergent.
  private(set) var isOnlyReported = false
  private(set) var tables: [HistoryComparison.Difference] = []

  /// The result of the comparison itself, without the nodes' findings.
  var searchVerdict: Divergence.Verdict { isOnlyReported ? .equal : divergence.verdict }

  /// Whether a signature, a sum or a replay shows the culprit. Between running nodes, a missing fill does not.
  var isCulpritProven: Bool {
    divergence.culprit != nil && (divergence.fill == nil || !divergence.left.isRunning || !divergence.right.isRunning)
  }

  /// The nodes that report an unrepaired fault of their own.
  var reporting: [String] { findings.filter { $0.finding.isOpen && $0.finding.cause != "equivocation" }.map(\.node) }

  mutating func blame(_ side: Divergence.Culprit?) { divergence.culprit = side }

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
  mutating func note(_ found: [(node: String, finding: NodeFinding)], _ damaged: [Damaged] = []) {
    (findings, self.damaged) = (found, damaged)
    guard divergence.verdict == .equal, let open = found.first(where: { $0.finding.isOpen }) else { return }
    (divergence.verdict, isOnlyReported) = (.divergent, true)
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

  /// The first difference, as each side has it.
  package var lines: [String] {
    var lines = divergence.agreed.map { section("equal up to", Self.time(ofCheckpoint: $0.number)) } ?? []
    if let differing = divergence.differing { lines += section("differs at", checkpointText(differing)) }
    if let entry = divergence.entry { lines += entryLines(entry) }
    if let book = divergence.book ?? divergence.bookBesidesFill {
      lines += bookLines(book) + (book.ledger + unshownState(of: book)).flatMap { ledgerLines($0, in: book) }
    }
    if let fill = divergence.fill ?? divergence.laterFill { lines += fillLines(fill) }
    lines += tables.flatMap(tableLines) + divergence.remarks.flatMap { section("note", $0) }
    return lines + divergence.forks.flatMap(forkLines)
  }

  /// The entries that these nodes had damaged or signed twice, in both versions.
  func repairLines(of nodes: [String]) -> [String] {
    damaged.filter { nodes.contains($0.node) }.flatMap { one in damagedLines(one).map { "at \(one.node), " + $0 } }
      + divergence.forks.filter { nodes.contains($0.first.batch.name) }.suffix(1).flatMap(forkLines)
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

  func section(_ title: String, _ value: String) -> [String] {
    [value.isEmpty ? title : title.padded(Self.titleColumns) + value]
  }

  func pair(_ one: String?, _ other: String?) -> [String] {
    let columns = max(left.count, right.count) + 2
    return [(left, one), (right, other)].map { name, value in
      "".padded(Self.titleColumns) + name.padded(columns) + (value ?? "nothing")
    }
  }

  private static func time(ofCheckpoint number: UInt64) -> String {
    ClusterVerdict.time(Checkpoint.boundary(number).milliseconds) + " UTC"
  }

  private func checkpointText(_ pair: Divergence.Pair<Checkpoint>) -> String {
    guard let one = pair.left, let other = pair.right else {
      return "\(Self.time(ofCheckpoint: (pair.left ?? pair.right)?.number ?? 0)), when only one of them has entries"
    }
    var parts: [String] = []
    if one.logHash != other.logHash { parts.append(divergence.cause == .sameLog ? "outcomes" : "log") }
    if one.fillsHash != other.fillsHash || one.fills != other.fills { parts.append("fills") }
    if one.bookHash != other.bookHash { parts.append("book") }
    let what = parts.isEmpty ? "the history before it" : parts.joined(separator: ", ")
    return "\(Self.time(ofCheckpoint: one.number)): \(what)"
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
    var lines = section("equivocation", "\(author) has signed two versions of \(fork.dot):")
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
    return lines
      + section("its log", end ?? "no later entry of that log is acknowledged; a view without \(author) will end it")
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
    var lines: [String] = []
    if difference.roots.left != difference.roots.right {
      lines += section("book hash", "")
      lines += pair(difference.roots.left.map { $0.prefix(16) }, difference.roots.right.map { $0.prefix(16) })
    }
    if let other = difference.other { return lines + section("differs in", other) }
    guard let level = difference.level else { return lines }
    lines += section("level", text.text(level))
    if let hashes = difference.levelHashes, hashes.left != hashes.right {
      lines += section("its hash", "") + pair(hashes.left?.prefix(16), hashes.right?.prefix(16))
    }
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

  var culprit: String? {
    switch divergence.culprit {
    case .left: left
    case .right: right
    case .author:
      divergence.entry?.author
        ?? findings.last { $0.finding.isOpen && $0.finding.cause == "equivocation" }?.finding.member?.printable
    case nil: nil
    }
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
