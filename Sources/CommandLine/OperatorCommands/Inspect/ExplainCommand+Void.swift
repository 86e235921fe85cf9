import CommandSupport
import EventLog
import Formats
import Inspect
import Primitives
import RialtoClient

/// Orders that a view change cut off their node's log. They are void there, and were resubmitted or rejected.
extension ExplainCommand {
  /// What the queried nodes report about a void entry: an entry that has no effect, because a view change ended its log
  /// before it. Every id past that end gets such a report, also one that no node has issued.
  struct VoidHistory {
    var dot: Dot
    var author = ""
    /// Its last sequence that counts.
    var end: UInt64
    var view: UInt64?
    /// Nil if nobody who was asked keeps it.
    var entry: Entry?
    var isSigned = false
    var again: Dot?
    var isForked = false
    /// Whether a node has the entry, or a copy that names it.
    var isKnownToExist = false
    var now: Stamp

    static let unknown = "unknown: void, or never issued"
    /// The outcome of a void order whose log was signed twice.
    static let notAgain = "not sent again, since its node has signed that log twice: place it again"
    private static let listNotAgain = "rejected (sealed): the book never takes a void list, so place it again"

    /// Why the entry was not resubmitted; nil if it was. These texts are released values of the JSON field `status`.
    var reason: String? {
      guard again == nil else { return nil }
      guard let entry else { return "nobody who was asked keeps what it was: ask the node that took it" }
      guard case .command(let command) = entry.payload else { return "what it says is published again" }
      if isForked { return Self.notAgain }
      switch command {
      case .order(let order):
        if order.protection.listKind != nil { return Self.listNotAgain }
        guard order.isResubmittable else {
          return "rejected (sealed): only limit orders that may rest are sent again"
        }
        if order.expiry != .zero, order.expiry <= now { return "expired before it was sent again" }
        return "not sent again yet: its node does that as soon as it reaches a writer"
      case .list: return Self.listNotAgain
      case .replace: return "rejected (sealed): it places nothing, and cancels no stop, so send it again"
      case .cancel: return "sent again under another number, as all cancels are"
      case .transfer: return "rejected (sealed): no money moved and its id is still free, so send it again"
      case .instrument, .amend, .cancelAll, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers,
        .lockPayouts, .reconcile,
        .adoptRules, .account:
        return "rejected (sealed): only orders and cancels are sent again"
      }
    }
  }

  /// Asks one node, then its peers for the rest: only the author may have had the entry.
  /// - Returns: nil if no log was ended before it.
  func past(of dot: Dot, _ source: NodeSource, _ overview: Overview) async throws -> VoidHistory? {
    guard case .past(let reported?) = try await source.require(.past(dot)) else { return nil }
    var past = VoidHistory(dot: dot, end: reported.end, now: overview.finalStamp)
    past.note(reported, overview.cluster)
    if case .fork(let log?) = try await source.ask(.fork(from: dot.origin)), log.origin == dot.origin {
      past.isForked = true
    }
    if past.entry != nil, past.again != nil { return past }
    for answer in try await askPeers(of: source, .past(dot)) {
      if case .past(let more?) = answer { past.note(more, overview.cluster) }
    }
    return past
  }

  /// Prints an order that is no longer in any log.
  func show(_ past: VoidHistory, _ text: EntryText) {
    Output.result(
      asJSON: json,
      JSONLine([
        "order": past.dot.description, "status": past.reason, "before": Self.json(past, text),
        "known_to_exist": past.isKnownToExist,
      ]),
      Self.lines(past, text))
  }

  static func lines(_ past: VoidHistory, _ text: EntryText) -> [String] {
    let what = past.entry.map(text.text) ?? (past.isKnownToExist ? "void" : VoidHistory.unknown)
    var lines = ["order \(past.dot)   \(what)"]
    let author = past.author.isEmpty ? "its node" : past.author
    if let entry = past.entry {
      lines.append(
        "entered        at \(author), stamped \(EntryText.time(entry.stamp)) (\(entry.stamp)), "
          + (past.isSigned ? "signed by \(author), checked" : "NOT what \(author) has signed"))
    }
    let view = past.view.map { "since view \($0)" } ?? "since an earlier view"
    let end = Dot(origin: past.dot.origin, sequence: past.end)
    guard past.isKnownToExist else {
      return lines + [
        "log            of member \(past.dot.origin) ends at \(end) \(view); a later id has no effect",
        "next           no node that was asked knows this id: check it, or ask the node that took the order",
      ]
    }
    lines.append("void           \(view), which ended the log of \(author) (member \(past.dot.origin)) at \(end)")
    lines.append("then           " + (past.again.map { "sent again as \($0), which counts" } ?? past.reason ?? ""))
    return lines
  }

  static func json(_ past: VoidHistory, _ text: EntryText) -> JSONLine {
    JSONLine([
      "order": past.dot.description, "entry": past.entry.map(text.text),
      "entered_at": past.author.isEmpty ? nil : past.author, "log_ends": past.end, "void_since_view": past.view,
      "sent_again_as": past.again?.description,
    ])
  }
}

extension ExplainCommand.VoidHistory {
  mutating func note(_ reported: VoidEntry, _ cluster: Hash256) {
    view = [view, reported.view].compactMap { $0 }.min()
    again = again ?? reported.again
    isKnownToExist = isKnownToExist || reported.again != nil || reported.batch != nil
    guard entry == nil, let stored = reported.batch else { return }
    let batch = Divergence.CheckedBatch(checking: stored, of: dot.origin, cluster: cluster, NodeFile.signatures)
    author = stored.name
    entry = batch.entry(at: dot.sequence)
    isSigned = batch.isSigned
  }
}
