import Membership
import OrderBook
import Primitives

/// Decides when to log the next tick entry, which gives queued orders (such as triggered stops) a new matching budget.
struct QueuePace {
  /// The pause after a budget is this factor times the time that the budget took to become final. It leaves room for
  /// other orders.
  static let pauseFactor: UInt64 = 2
  static let pauseMillisecondsMax: UInt64 = 200

  /// This node's newest tick.
  var ticked = Stamp.zero
  private var pause: (after: Stamp, end: Stamp)?

  /// - Parameters:
  ///   - served: the engine's `queueServedStamp`.
  ///   - final: everything up to here is final and applied.
  /// - Returns: nil while the last budget or this node's last tick is not final.
  mutating func due(served: Stamp, final: Stamp, nowMilliseconds now: UInt64) -> Stamp? {
    guard max(served, ticked) <= final else {
      pause = nil
      return nil
    }
    if pause?.after != served {
      let took = now - min(now, max(served, ticked).milliseconds)
      pause = (served, Stamp(milliseconds: now + min(Self.pauseFactor * took, Self.pauseMillisecondsMax)))
    }
    return pause?.end
  }

  mutating func noteTick(at stamp: Stamp) { (ticked, pause) = (stamp, nil) }
}

/// The book is a function of entries alone. So writers log ticks when it has work to do that no entry asks for.
extension Replica {
  /// Each writer waits this much longer than the one before it, so that one tick is usually enough.
  private static let tickStaggerMilliseconds: UInt64 = 100

  /// Whether triggered or released orders wait for a budget, and could enter.
  var hasQueuedOrders: Bool { !health.isStopped && orderedLog.engine.queueServedStamp != nil }

  mutating func logTickIfDue() {
    guard !health.isStopped, let me, isDeadlineDue(me) || isQueueDue(me), own.open.isEmpty, isReady, views.mayVote,
      !views.isWedged, !views.isBehind, tentativeRoom > 0
    else { return }
    lockPayoutsAfterRestore()
    let stamp = clock.proposal()
    _ = log(.tick, at: stamp)
    own.queuePace.noteTick(at: stamp)
  }

  /// Makes the payout lock the first command of a restored cluster with a retention. Any other command would let the
  /// book forget the transfers that have aged since the backup, whose ids the reconciliation needs.
  /// - Precondition: the node is a ready writer.
  mutating func lockPayoutsAfterRestore() {
    guard let restore = configuration.restore, orderedLog.engine.retentionSeconds != 0, own.open.isEmpty,
      !orderedLog.engine.hasCommand(afterSecondOf: restore.floor)
    else { return }
    _ = log(.lockPayouts(restore.incident), at: clock.proposal())
  }

  /// Whether a deadline, a funded order's date or many other dates have passed, and no entry has come since.
  private func isDeadlineDue(_ me: OriginIndex) -> Bool {
    guard let due = orderedLog.engine.nextTickStamp(asOf: viewStamp), orderedLog[me].heldStamp < due else {
      return false
    }
    return reachedTurn(of: me, after: due) != nil && orderedLog.unapplied == 0
  }

  private mutating func isQueueDue(_ me: OriginIndex) -> Bool {
    guard let served = orderedLog.engine.queueServedStamp else { return false }
    // A void tick never becomes final.
    own.queuePace.ticked = min(own.queuePace.ticked, orderedLog[me].heldStamp)
    let (final, milliseconds) = (viewStamp, now.wallMilliseconds)
    guard let due = own.queuePace.due(served: served, final: final, nowMilliseconds: milliseconds),
      let turn = reachedTurn(of: me, after: due)
    else { return false }
    // An earlier entry may be another writer's tick. Under load, some later ones always wait.
    return orderedLog.appliedReach(of: turn) == turn
  }

  /// This writer's time for a tick; nil if it has not come.
  private func reachedTurn(of me: OriginIndex, after due: Stamp) -> Stamp? {
    guard let rank = view.writers.firstIndex(of: me) else { return nil }
    let stagger = Stamp(milliseconds: UInt64(rank) * Self.tickStaggerMilliseconds).value
    let turn = Stamp(due.value + min(stagger, .max - due.value))
    return clock.reaches(turn) ? turn : nil
  }
}

extension Restore {
  /// The period whose entries the restore may have lost.
  package var incident: Incident { Incident(since: completeThrough, evidence: floor, through: floor, survivor: nil) }
}
