import Gossip
import Primitives

/// How often a replica needs a tick.
extension Replica {
  /// The interval between idle ticks, which applies while `mayDoze` is true.
  package static let dozeMicroseconds: UInt64 = 50_000
  /// More tentative entries than this may need several event-loop iterations.
  private static let dozeTentativeMax: UInt64 = 64

  /// Whether nothing is missing, tentative or in flight.
  /// - Complexity: O(origins).
  public var isAtEase: Bool { audit.checkpoints.interval.number == nil && !isBusy && isInOrder }

  /// Whether frames and commits alone make entries final here, so that nothing waits for a tick. The replica then needs
  /// only idle ticks. Any input may change this.
  /// - Complexity: O(members).
  package var mayDoze: Bool {
    guard gossip.followsTallies(nowMicroseconds: now.monotonicMicroseconds),
      orderedLog.tentative <= Self.dozeTentativeMax, writers.closed.isEmpty, isScrubbingLight,
      gossip.configuration.roundMicroseconds >= Self.dozeMicroseconds
    else { return false }
    let doze = Self.dozeMicroseconds / 1_000
    if let oldest = orderedLog.oldestTentative, oldest.milliseconds + doze <= now.wallMilliseconds { return false }
    // In the largest views, a writer's publishing slot is shorter than an idle tick (`dozeMicroseconds`), but longer
    // than half of one. So checking two instants cannot miss the slot.
    let publishesSoon = isTurnToPublish(inMilliseconds: doze / 2) || isTurnToPublish(inMilliseconds: doze)
    return !(publishesSoon && unpublished > 0) && isInOrder
  }

  private var isInOrder: Bool {
    orderedLog.hasRecovered && (me == nil ? !configuration.wantsMembership : isReady) && !views.isWedged
      && health.state == .sound && own.openCount == 0 && missingEntries == 0 && snapshots.making == nil
      && !awaitsPromise() && !hasQueuedOrders
  }

  /// Whether the book's self-check stays on schedule with one slice of work per idle tick.
  private var isScrubbingLight: Bool {
    let pass = configuration.scrubMicroseconds
    guard pass > 0 else { return true }
    let share = Scrubbing.share(of: UInt64(orderedLog.engine.scrubUnits), in: Self.dozeMicroseconds, pass: pass)
    return share <= Scrubbing.unitsMax && health.disputes.mismatch == nil
  }
}
