import EventLog
import OrderBook
import Primitives

/// The orders and transfers whose final answers were wrong at this node, and the period for which it cannot tell.
///
/// Without an id and without a period, it is proof that no final answer was wrong.
package struct WrongAnswers: Equatable, Sendable, ByteRecord {
  /// The limit of each list.
  package static let idsMax = 64
  private static let shownIDsMax = 4

  /// In the order of the log. Any other command has the id of its entry.
  package var orders: [Dot] = []
  package var transfers: [TransferID] = []
  /// It also counts the ids that exceed the limits.
  package var total: UInt64 = 0
  /// Wall-clock milliseconds.
  package var uncertain: ClosedRange<UInt64>?

  package init(uncertain: ClosedRange<UInt64>? = nil) { self.uncertain = uncertain }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    orders = try field.list(\.orders, "wrong orders", max: Self.idsMax)
    transfers = try field.list(\.transfers, "wrong transfers", max: Self.idsMax)
    total = try field(\.total)
    guard let from = try field({ $0.uncertain?.lowerBound }) else { return }
    let until = try field { $0.uncertain?.upperBound ?? 0 }
    try field.require(from <= until, "uncertain period")
    uncertain = from...until
  }
}

extension WrongAnswers: CustomStringConvertible {
  package var description: String {
    let ids = orders.map { "order \($0)" } + transfers.map { "transfer \($0)" }
    var names = Array(ids.prefix(Self.shownIDsMax))
    if total > names.count { names.append("and \(total - UInt64(names.count)) more") }
    let named = total == 0 ? nil : "wrong final answers for " + names.joined(separator: ", ")
    guard let uncertain else { return named ?? "no final answer was wrong" }
    let milliseconds = (uncertain.upperBound - uncertain.lowerBound).grouped
    return (named.map { $0 + "; other " } ?? "") + "answers of the \(milliseconds) ms before this finding are unchecked"
  }
}

/// Compares the outcomes that a wrong book has made final with those that a rebuild derives from the log.
///
/// The replica keeps only its newest outcomes. Older ones are right if their checkpoint is, because it hashes them.
struct AnswerComparison {
  /// An event as it concerns one order or entry.
  private struct Fact: Hashable {
    let subject: Dot
    let event: EngineEvent
  }

  private let given: FinalOutcomes
  /// Those of the wrong book.
  private let checkpoints: CheckpointList
  private let seam: Seam
  private var answers = WrongAnswers()
  /// Looked up only, never walked.
  private var namedSubjects: Set<Dot> = []
  /// The oldest checkpoint with outcomes that are neither compared nor proven.
  private var unproven: UInt64?
  /// The newest checkpoint that both books share, or the snapshot from which the rebuild began.
  var sharedThrough: UInt64 = 0
  private(set) var hasCheckpointDiffered = false

  init(_ given: FinalOutcomes, _ checkpoints: CheckpointList, seam: Seam) {
    self.given = given
    self.checkpoints = checkpoints
    self.seam = seam
  }

  /// - Parameter period: in which the book may have been wrong.
  /// - Parameter hasReads: a client may have read the damage itself, which leaves no trace in any outcome.
  /// - Parameter isGuarded: a check has stopped every use of the damage that was found.
  func result(in period: ClosedRange<UInt64>, hasReads: Bool, isGuarded: Bool) -> WrongAnswers {
    var result = answers
    // A wrong outcome proves further damage.
    let hasUncheckedReads = hasReads && (!isGuarded || answers.total > 0)
    let isListWhole = answers.total == answers.orders.count + answers.transfers.count
    if unproven != nil || !isListWhole || hasUncheckedReads { result.uncertain = period }
    return result
  }

  /// - Parameter position: how many final entries precede the item.
  /// - Parameter right: the item's events in the rebuilt book.
  mutating func compare(_ item: AppliedRun.Item, at position: UInt64, _ right: EngineEvents) {
    guard position >= given.positions.lowerBound else {
      unproven = unproven ?? Checkpoint.number(closing: item.key.stamp)
      return
    }
    guard position < given.positions.upperBound, let wrong = given.events(at: position, unless: right) else { return }
    let sides = (facts(of: wrong), facts(of: Array(right)))
    // Looked up only, never walked.
    var surplus: [Fact: Int] = [:]
    for fact in sides.0 { surplus[fact, default: 0] += 1 }
    for fact in sides.1 { surplus[fact, default: 0] -= 1 }
    let subjects = (sides.0 + sides.1).filter { surplus[$0] != 0 }.map(\.subject)
    name(subjects, of: item)
  }

  /// The rebuild has closed a checkpoint.
  mutating func compare(_ right: Checkpoint) {
    guard case .kept(let other) = checkpoints.find(right.number) else { return }
    if other == right { sharedThrough = right.number } else { hasCheckpointDiffered = true }
    let areOutcomesEqual = other.logHash == right.logHash && other.fillsHash == right.fillsHash
    if other == right || areOutcomesEqual && unproven == right.number { unproven = nil }
  }

  /// Each side of a fill learns only its own fee and its own open quantity.
  private func facts(of events: [EngineEvent]) -> [Fact] {
    events.flatMap { event -> [Fact] in
      guard case .filled(let fill) = event else {
        return event.subjects.first.map { [Fact(subject: $0, event: event)] } ?? []
      }
      var ofMaker = fill
      ofMaker.takerOpenLots = 0
      ofMaker.fees.taker = .zero
      var ofTaker = fill
      ofTaker.makerOpenLots = 0
      ofTaker.fees.maker = .zero
      let taker = Fact(subject: fill.taker, event: .filled(ofTaker))
      return seam(.makerAnswer, true) ? [taker, Fact(subject: fill.maker, event: .filled(ofMaker))] : [taker]
    }
  }

  private mutating func name(_ subjects: [Dot], of item: AppliedRun.Item) {
    var subjects = subjects
    var transfer: TransferID?
    switch item.entry.payload {
    case .command(.transfer(let own)): transfer = own.id
    // Users know a cancel or an amend by its order.
    case .command(.cancel), .command(.amend):
      if subjects.contains(where: { $0 != item.dot }) { subjects.removeAll { $0 == item.dot } }
    default: break
    }
    for subject in subjects where namedSubjects.insert(subject).inserted {
      answers.total += 1
      if let transfer, subject == item.dot {
        if answers.transfers.count < WrongAnswers.idsMax { answers.transfers.append(transfer) }
      } else if answers.orders.count < WrongAnswers.idsMax {
        answers.orders.append(subject)
      }
    }
  }
}

extension Finding {
  /// From the last clean check until the node stopped serving. Without such a check it begins at 0.
  var doubtfulPeriod: ClosedRange<UInt64> { min(cleanMilliseconds ?? 0, noticedMilliseconds)...noticedMilliseconds }

  /// Says that any answer of that period may have been wrong.
  mutating func doubtAnswers() { wrongAnswers = WrongAnswers(uncertain: doubtfulPeriod) }
}

/// Dates a wrong book, and judges the answers that it has given.
extension Replica {
  /// A host MUST call this when it answers a client from the book, other than with the outcome of an entry.
  package mutating func noteRead() { health.scrubbing.reads += 1 }

  /// Keeps the evidence of a book that has just failed verification. Until a rebuild knows better, every answer since
  /// the last clean check is in doubt.
  mutating func openInquiry(_ finding: inout Finding) {
    finding.cleanMilliseconds = cleanMilliseconds(agreedThrough: health.bookRepair.lastGood)
    finding.doubtAnswers()
    health.bookRepair.inquiry = Inquiry(
      comparison: AnswerComparison(health.outcomes.copy(), audit.checkpoints.list, seam: seam),
      scrubbing: health.scrubbing)
  }

  /// Records what a rebuild has found out about the answers.
  mutating func closeInquiry(with rebuilt: Rebuild) {
    guard let comparison = rebuilt.answers, let inquiry = health.bookRepair.inquiry else { return }
    // An only member attests its own checkpoints, even the wrong ones.
    let agreed = min(health.bookRepair.lastGood, comparison.hasCheckpointDiffered ? comparison.sharedThrough : .max)
    let check = inquiry.scrubbing.newestCheck(agreedThrough: agreed)
    let clean = check?.milliseconds ?? estimatedCleanMilliseconds(agreedThrough: agreed)
    let hasReads = inquiry.scrubbing.reads > check?.reads ?? 0
    let isGuarded = (inquiry.damage ?? rebuilt.bookDamage)?.isGuarded == true
    changeCurrent {
      $0.cleanMilliseconds = clean
      $0.wrongAnswers = comparison.result(in: $0.doubtfulPeriod, hasReads: hasReads, isGuarded: isGuarded)
    }
  }

  /// The last time at which the book was right, given that it was right at this checkpoint.
  func cleanMilliseconds(agreedThrough checkpoint: UInt64) -> UInt64? {
    health.scrubbing.newestCheck(agreedThrough: checkpoint)?.milliseconds
      ?? estimatedCleanMilliseconds(agreedThrough: checkpoint)
  }

  /// The same without a record of the scrubber's passes. Damage may have slept behind the kept hashes of that
  /// checkpoint for as long as a pass takes.
  func estimatedCleanMilliseconds(agreedThrough checkpoint: UInt64) -> UInt64? {
    let intervals = 1 + UInt64(orderedLog.engine.scrubUnits) / Scrubbing.unitsPerIntervalMax
    let pass = intervals * (configuration.scrubMicroseconds / 1_000)
    let boundary = checkpoint * 1_000
    return boundary > pass ? boundary - pass : nil
  }
}

/// The evidence of a wrong book. Every attempt at its repair begins with a copy.
final class Inquiry {
  let comparison: AnswerComparison
  let scrubbing: Scrubbing
  /// Nil if only a hash has shown that the book is wrong.
  var damage: BookDamage?

  init(comparison: AnswerComparison, scrubbing: Scrubbing) {
    self.comparison = comparison
    self.scrubbing = scrubbing
  }
}
