/// A test hook that can replace a value that the core has computed.
///
/// Without a hook, `seam(.point, value)` returns `value`. A real node never installs a hook, so it pays only for one
/// comparison with nil. Each replica has its own seam, so simulations in parallel threads share nothing.
@usableFromInline package struct Seam: Sendable {
  /// Identifies a call site of the seam. Search for a case's name to find the value and context that it passes.
  @usableFromInline package enum Point: Sendable {
    // The book and the log
    case keyOrder, tombstone, rollback, batchBytes, finalBook, openCheckpoint, fill, attestation, snapshotFills
    // Gossip and finality
    case linkUp, relay, digest, heartbeatView, ackHeld, beatHeld, beatAcked, silence
    // Time
    case time, promisedTime, clockReading, floor
    // View changes
    case identity, admission, joinMutex, wedge, takeover, round, promises, forks, proposal, adopted
    case successor, base, quorum, decision, sendAfter
    // Writers
    case promisers, spent, patience, drop, offer, rise, adoption
    // Commits and recovery
    case commitGate, finalAtStart, loweredFinal, secondRead, voidTail, firstDot
    // Void orders
    case forgottenCancel, laterCancelAll, voidOutcome
    // Shares
    case ownName, ownLosses
    // Signed requests
    case requestID
    // Money
    case funds, fee, feeRate, transferID, retention, retentionGap, triggeredLock, deadline
    // Controls
    case freeze, thaw, frozenPayment, orderCap, rebate, fillBand
    // Lists and trailing stops
    case otherLeg, legLock, listID, listCancel, extremeUndo, release
    // Stops that protect
    case stopRest, exitSize, judgedOnce, loneStop
    // Budgets
    case queueFirst, queueTurns
    // Replacements
    case atomicReplace, voidReplace
    // Health
    case selfRepair, scrub, storedRow, serving, accusation, rebuildBase, rebuiltBook, rebuildProof, makerAnswer
  }

  /// Returns a replacement of the same type as `value`.
  @usableFromInline package typealias Hook = @Sendable (_ value: Any, _ context: Any) -> Any

  @usableFromInline let hooks: [Point: Hook]?

  package init(_ hooks: [Point: Hook]? = nil) { self.hooks = hooks }

  /// - Parameter context: extra input for a hook; evaluated only if there is one.
  @inlinable @inline(__always) package func callAsFunction<Value>(
    _ point: Point, _ value: Value, with context: @autoclosure () -> Any = ()
  ) -> Value {
    hooks == nil ? value : intercept(point, value, context)
  }

  @usableFromInline @inline(never) func intercept<Value>(_ point: Point, _ value: Value, _ context: () -> Any) -> Value
  {
    guard let hook = hooks?[point] else { return value }
    guard let result = hook(value, context()) as? Value else { preconditionFailure("a hook keeps the value's type") }
    return result
  }
}
