import OrderBook
import Primitives

/// Checks, from events alone, that the queues of triggered stops are fair to every account.
///
/// The tracker does not know the tickets and rounds that the engine and the oracle use. It must not be used after it
/// has thrown.
package struct QueueTracker: Sendable {
  package typealias Mistake = LotTracker.Mistake

  /// An account that joins a queue waits for the current round, and for its place in the next. Another account's
  /// first turn may come on top.
  private static let turnsAheadMax = 3

  private struct Member: Hashable {
    let instrument: Dot
    let account: AccountID

    init(_ order: Order) { (instrument, account) = (order.instrument, order.account) }
  }

  private struct Turns {
    /// The accounts whose stops have entered since a queued account's last turn. Looked up only.
    var ahead: [Member: [AccountID]] = [:]
    /// The accounts that have had a turn in this entry.
    var served: Set<AccountID> = []
    /// The newest turn of this entry, and the steps that the events had proved when it began.
    var newest: (member: Member, steps: Int)?
    /// Why this entry's own order must not trade.
    var objection: (instrument: Dot, text: String)?
  }

  package private(set) var lots = LotTracker()
  /// In the order in which they were placed.
  package private(set) var queued: [LotTracker.Account] = []
  private var turns = Turns()
  /// Queued stops that came alone for their account, with the number of orders that were placed by then.
  private var singles: [Dot: Int] = [:]

  package init() {}

  /// A queued order whose instrument is trading.
  package var runnable: Dot? { queued.first { !lots.halted.contains($0.order.instrument) }?.dot }

  /// Takes the next entry, in the order of keys.
  /// - Throws: an unfair event, or a mistake that `LotTracker` finds.
  package mutating func follow(
    _ command: EngineCommand?, at dot: Dot, stamp: Stamp, _ events: [EngineEvent]
  ) throws(Mistake) {
    var turns = Turns(ahead: turns.ahead)
    let (singles, before) = (singles, queued)
    try lots.follow(command, at: dot, stamp: stamp, events) { lots, event throws(Mistake) in
      try Self.checkLaterStop(event, lots, singles)
      try Self.checkOvertaking(event, lots, &turns)
      try Self.checkRotation(event, lots, &turns)
    }
    self.turns = turns
    // An amend may queue a resting stop again.
    for case .rested(let order, _) in events { self.singles[order] = nil }
    queued = lots.openIndices.filter { lots.accounts[$0].isQueued }.map { lots.accounts[$0] }
    if !queued.isEmpty { noteSingles(before: before, events) }
    if command == .tick, let runnable {
      try expect(lots.mayLackTurn, "a tick with steps to spare leaves \(runnable) queued")
    }
  }

  /// Leaves out accounts that may have had a turn already.
  private mutating func noteSingles(before: [LotTracker.Account], _ events: [EngineEvent]) {
    let named = events.flatMap { [$0.subjects.first, $0.subjects.second] }.compactMap { $0.flatMap { lots[$0] } }
    let known = Set((before + named + lots.stalled).map { Member($0.order) })
    for (member, orders) in Dictionary(grouping: queued, by: { Member($0.order) })
    where orders.count == 1 && !known.contains(member) {
      singles[orders[0].dot] = lots.accounts.count
    }
  }

  /// A stop never enters before a single one that was queued when it was placed, unless a third account helps.
  private static func checkLaterStop(_ event: EngineEvent, _ lots: LotTracker, _ singles: [Dot: Int]) throws(Mistake) {
    guard case .triggered(let dot) = event, !singles.isEmpty, let own = lots[dot]?.order else { return }
    let others = lots.due(in: own.instrument).filter { $0.isQueued && $0.order.account != own.account }
    guard others.allSatisfy({ singles[$0.dot] != nil }), !lots.hasStalled(in: own.instrument) else { return }
    for other in others {
      let later = lots.accounts.dropFirst(singles[other.dot] ?? .max)
      try expect(!later.contains { $0.dot == dot }, "the later stop \(dot) enters before \(other.dot)")
    }
  }

  /// A later order passes a queued one only after it has spent a budget on the queue, and never if its own account's
  /// stops compete for that budget.
  private static func checkOvertaking(_ event: EngineEvent, _ lots: LotTracker, _ turns: inout Turns) throws(Mistake) {
    switch event {
    case .accepted(let dot), .amended(let dot, _, _, _, _): noteObjection(to: dot, lots, &turns)
    // The old order of a replacement still counts as queued.
    case .done(let first) where lots.isFirstEntry(first):
      noteObjection(to: Dot(origin: first.origin, sequence: first.sequence + 1), lots, &turns)
    case .cancelled(let dot, .stopsWaiting, _):
      let isUncertain = lots[dot].map { lots.hasStalled(in: $0.order.instrument) } ?? false
      try expect(turns.objection != nil || isUncertain, "\(event), but its account holds nobody back")
    default:
      if case .filled(let fill) = event, let objection = turns.objection, fill.instrument == objection.instrument {
        throw Mistake(text: objection.text)
      }
      // A release is no turn: an exit shrinks, and a target rests, without joining the queue.
      if case .adjusted(let dot, _, _, _) = event, lots[dot]?.isHeld == true { return }
      if case .rested(let dot, _) = event, let own = lots[dot], !own.order.isStop, !own.isQueued { return }
      if let taker = lots.taker(in: event) { turns.served.insert(taker.order.account) }
    }
  }

  private static func noteObjection(to dot: Dot, _ lots: LotTracker, _ turns: inout Turns) {
    guard lots.progress.servesQueue, let own = lots[dot]?.order else { return }
    let due = lots.due(in: own.instrument)
    guard let other = due.first(where: { $0.order.account != own.account }) else { return }
    let text = "\(dot) of account \(own.account) trades ahead of \(other.dot) of account \(other.order.account)"
    if turns.served.contains(own.account) || due.contains(where: { $0.order.account == own.account }) {
      turns.objection = (own.instrument, text + ", which its own stops hold back")
    } else if !lots.mayLackTurn {
      turns.objection = (own.instrument, text + ", without spending a budget on the queue")
    }
  }

  private static func checkRotation(_ event: EngineEvent, _ lots: LotTracker, _ turns: inout Turns) throws(Mistake) {
    guard let order = lots.taker(in: event) ?? event.subjects.first.flatMap({ lots[$0] }), order.isDue else { return }
    turns.ahead[Member(order.order)] = nil
    guard case .triggered = event else { return }
    // A stop that stalls again uses a turn without an event.
    for stop in lots.stalled { turns.ahead[Member(stop.order)] = nil }
    let (member, steps) = (Member(order.order), lots.progress.steps)
    if let newest = turns.newest, newest.member == member, steps - newest.steps < lots.turnSteps { return }
    turns.newest = (member, steps)
    let account = order.order.account
    var seen: Set = [account]
    for other in lots.due(in: order.order.instrument) where other.isQueued && seen.insert(other.order.account).inserted
    {
      let ahead = turns.ahead[Member(other.order), default: []] + [account]
      turns.ahead[Member(other.order)] = ahead
      try expect(
        ahead.count { $0 == account } <= turnsAheadMax,
        "account \(account) takes a fourth turn while \(other.dot) of account \(other.order.account) waits for one")
    }
  }
}
