import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// Queries of a replica's state.
extension Replica {
  public var status: ReplicaStatus {
    let vector = orderedLog.heldVector
    let checkpoint = audit.checkpoints.list.newest
    return ReplicaStatus(
      view: view.number, members: view.members, writers: view.writers, rules: view.rules,
      writersDropped: writers.dropped, me: me, isWedged: views.isWedged, viewChanges: membership.viewChanges,
      isReady: isReady, vector: vector, entries: vector.entries, applied: orderedLog.appliedVector.entries,
      tentative: orderedLog.tentative, missing: missingEntries,
      quarantined: orderedLog.live.contains { orderedLog.logs[$0].hasQuarantined },
      duplicateBatches: incoming.duplicates, oldestTentative: orderedLog.oldestTentative,
      finalStamp: gossip.frontier.final, finalFills: orderedLog.finalFills, finalOrders: orderedLog.finalOrders,
      restingOrders: health.state.serves ? orderedLog.engine.restingOrders(asOf: viewStamp) : 0,
      snapshotNumber: snapshots.kept.last?.number ?? 0, snapshotEntries: snapshots.kept.last?.entries ?? 0,
      work: orderedLog.counters,
      bookMismatches: health.books.mismatches, checkpointNumber: checkpoint?.number ?? 0,
      checkpointHash: checkpoint?.hash ?? .zero, attestationDifferences: audit.checkpoints.differences,
      fillsCompared: audit.fills.compared, fillDifferences: audit.fills.differences, fillsMissing: audit.fills.missing)
  }

  /// The member that this node is; nil for one that only follows.
  public var member: OriginIndex? { me }
  /// Whether it has promised to change its view, and waits for the next one.
  public var isWedged: Bool { views.isWedged }
  /// Whether more than half of the members were heard lately over their own links, this one included.
  public var hearsMajority: Bool { views.hearsMajority }
  /// The join mutex as this member sees it: to whom it has lent its vote, and for how long.
  public func joinMutex(_ now: LogicalTime) -> (holder: NodeID?, heldMicroseconds: UInt64) {
    let micros = now.monotonicMicroseconds
    return (views.leaseHolder(nowMicroseconds: micros)?.node, views.leaseHeldMicroseconds(nowMicroseconds: micros))
  }
  /// The join mutex as this node has had it.
  public var leases: LeaseCounts { membership.leases }

  /// The time that this node goes by: its own clock as far as most members believe it.
  public func time(_ clocks: LogicalTime) -> LogicalTime { clock.median.time(clocks) }
  /// How long this node still waits until its time has passed what it promised before it was restarted, milliseconds.
  public func promisedAhead(_ clocks: LogicalTime) -> UInt64 { clock.untilCeiling(clocks) }
  /// The decided value of the view that was entered last.
  public var viewValue: ViewValue { views.value }

  /// Whether the book holds what is not final.
  public var hasTentative: Bool { !orderedLog.tail.isEmpty }

  /// Whether entries wait to be applied or to become final.
  public var isBusy: Bool { orderedLog.tentative > 0 }

  /// Entries that are held and not in the book.
  /// - Complexity: O(members).
  public var unappliedEntries: UInt64 { orderedLog.unapplied }

  /// Entries that others are known to have and that are not here.
  var missingEntries: UInt64 { gossip.missing(held: orderedLog.heldSequence) }

  /// Whether the view is so small that members say at once what others wait for. In a larger one ticks need come every
  /// 10 ms only.
  public var hasFewMembers: Bool { gossip.hasFewMembers }

  /// Everything up to here is final.
  public var finalStamp: Stamp { gossip.frontier.final }

  /// The newest timestamp that this node has assigned or seen.
  public var clockStamp: Stamp { clock.last }
  public var connectedPeers: [PeerIndex] { gossip.connectedPeers }
  /// The newest origin of the node at the other end of a link.
  public func origin(of peer: PeerIndex) -> OriginIndex? { peers.origin(of: peer) }
  public func registered(_ origin: OriginIndex) -> RegisteredOrigin? { register[origin] }

  /// Hash of the book as applied now, tentative entries included.
  public mutating func bookHash() -> Hash256 { health.books.book(of: &orderedLog) }

  /// Does a slice of `bookHash`, for a caller that can wait. A turn has one such slice.
  /// - Returns: whether the rest is short.
  package mutating func prepareBookHash() -> Bool {
    if health.isStopped { return true }
    if budget.hashSlices > 0, orderedLog.engine.hashSlice(unitsMax: configuration.bookUnitsPerSlice) { return true }
    budget.hashSlices -= 1
    return false
  }

  /// Names the applied entries: `SHA-256("rialto.applied.1" ‖ count u32 ‖ (sequence u64 ‖ chain hash 32)…)`, by place
  /// in the register. The hash is that of the chain at the end of the batch that holds the last applied entry, so two
  /// logs of one author are two; after nothing it is left off, and so are origins at the end of which nothing is
  /// applied.
  public mutating func appliedHash() -> Hash256 { health.books.applied(of: orderedLog, sha) }

  /// The entries that became final since the last call, with their events; the input of the history tables.
  public mutating func takeFinalRun() -> AppliedRun { exchange(&orderedLog.finalRun, with: AppliedRun()) }

  /// Recycles a run that is no longer needed, so that the next one needs no new memory.
  package mutating func reuse(_ run: consuming AppliedRun) {
    guard finalRunCount == 0 else { return }
    run.removeAll()
    orderedLog.finalRun = run
  }

  /// Key of the newest final entry.
  public var finalKey: OrderKey { orderedLog.finalKey }
  package var finalFills: UInt64 { orderedLog.finalFills }

  /// The size of the run that `takeFinalRun` would give; not 0 if that run rewinds.
  public var finalRunCount: Int { orderedLog.finalRun.items.count + (orderedLog.finalRun.rewind == nil ? 0 : 1) }

  package var isFinalRunLong: Bool { finalRunCount > configuration.finalEntriesHeldMax }

  /// The words of that run's events.
  package var finalRunWords: Int { orderedLog.finalRun.items.last?.eventsEnd ?? 0 }

  /// Reads the book as applied now. For views, ask it as of `viewStamp`.
  @usableFromInline package func withBook<Result>(_ body: (borrowing MatchingEngine) -> Result) -> Result {
    body(orderedLog.engine)
  }

  /// Previews an order against the currently applied book: applies it, and rolls it back. It logs nothing, but
  /// subscribers to market data may get an update for a price level that has not changed.
  package mutating func preview(_ order: Order, replacing replaced: Dot, _ clocks: LogicalTime) -> OrderVerdict {
    let stamp = max(clockStamp, Stamp(milliseconds: time(clocks).wallMilliseconds))
    health.scrubbing.previewCheckpoint = audit.checkpoints.newestAttested + 1
    return orderedLog.engine.preview(order, replacing: replaced, at: stamp)
  }

  /// The `slotKey` of each of the account's orders in the book, in any order.
  package mutating func openOrderKeys(of account: AccountID) -> [UInt64] { orderedLog.engine.orderKeys(of: account) }

  /// The number of the account's orders that views show as open.
  /// - Complexity: O(orders that are due, and that no entry has ended yet).
  package mutating func openOrderCount(of account: AccountID) -> Int {
    let stamp = viewStamp
    return orderedLog.engine.openOrderCount(of: account, asOf: stamp)
  }

  /// Reads the book without what is tentative; ask it as of `viewStamp`, too.
  /// - Complexity: O(tentative entries) besides `body`: they are rolled back and applied again.
  @usableFromInline package mutating func withFinalBook<Result>(_ body: (inout MatchingEngine) -> Result) -> Result {
    orderedLog.withFinalBook(body)
  }

  /// Continues an audit that began in `withFinalBook`. It is lost if the book has failed verification since.
  package mutating func continueAudit(_ scan: FundsScan, unitsMax: Int) -> MatchingEngine.AuditProgress {
    if !healthState.serves { orderedLog.engine.endAudit() }
    return orderedLog.engine.continueAudit(scan, unitsMax: unitsMax)
  }

  /// Trades that are not final, newest first, with the timestamps of the entries that caused them.
  /// - Parameter instrument: nil for all.
  /// - Complexity: O(tentative events) at worst.
  public func tentativeTrades(of instrument: Dot?, newest count: Int) -> [(fill: Fill, stamp: Stamp)] {
    var trades: [(fill: Fill, stamp: Stamp)] = []
    for index in (0..<orderedLog.tail.count).reversed() where trades.count < count {
      for event in Array(orderedLog.events(ofTail: index)).reversed() {
        guard case .filled(let fill) = event, instrument == nil || fill.instrument == instrument else { continue }
        trades.append((fill, orderedLog.tail[index].key.stamp))
        if trades.count == count { break }
      }
    }
    return trades
  }

  /// An entry that is still in memory; all that are not final are.
  public func entry(_ dot: Dot) -> Entry? {
    orderedLog.isKnown(dot.origin) ? orderedLog[dot.origin].entry(at: dot.sequence) : nil
  }

  /// Whether this node has the entry, in memory or on disk.
  public func holds(_ dot: Dot) -> Bool { dot.sequence > 0 && dot.sequence <= heldSequence(of: dot.origin) }

  /// Where a log ends here. The disk may still lack final entries, or have void ones.
  package func heldSequence(of origin: OriginIndex) -> UInt64 {
    orderedLog.isKnown(origin) ? orderedLog[origin].held.sequence : 0
  }

  public func isFinal(_ dot: Dot) -> Bool {
    dot.sequence > 0 && orderedLog.isKnown(dot.origin) && dot.sequence <= orderedLog[dot.origin].final
  }

  /// After which sequence a sealed origin's log ends: what it wrote beyond is void. Nil of one that is not sealed.
  public func end(ofSealed origin: OriginIndex) -> UInt64? {
    orderedLog.isKnown(origin) && orderedLog[origin].isSealed ? orderedLog[origin].end : nil
  }

  /// Applies the tentative events of an order to its final `report`.
  /// - Returns: nil if nothing tentative concerns it.
  /// - Complexity: O(tentative events).
  public func tentativeReport(of dot: Dot, after report: OrderReport) -> OrderReport? {
    let events = tentativeEvents(of: dot, after: .zero)
    var now = report
    for (event, _) in events { now.apply(event, of: dot, isNew: true) }
    return events.isEmpty ? nil : now
  }

  /// The tentative events that change an order, of entries with a key above `position`.
  /// - Complexity: O(tentative events).
  package func tentativeEvents(of dot: Dot, after position: OrderKey) -> [(event: EngineEvent, cause: OrderState.Cause)]
  {
    tentativeEvents(after: position) {
      let (first, second) = $0.subjects
      return first == dot || second == dot
    }
  }

  package func tentativeEvents(
    after position: OrderKey, where isMeant: (EngineEvent) -> Bool
  ) -> [(event: EngineEvent, cause: OrderState.Cause)] {
    var found: [(event: EngineEvent, cause: OrderState.Cause)] = []
    for index in orderedLog.tailIndex(above: position)..<orderedLog.tail.count {
      for event in orderedLog.events(ofTail: index) where isMeant(event) {
        found.append(
          (event, OrderState.Cause(entry: orderedLog.tail[index].dot, stamp: orderedLog.tail[index].key.stamp)))
      }
    }
    return found
  }

  /// Entries in memory of one origin from `sequence` on, if memory reaches back that far.
  public func recentBatches(_ range: LogRange, bytesMax: Int) -> [Batch]? {
    guard orderedLog.isKnown(range.origin) else { return [] }
    return orderedLog[range.origin].batches(from: range.from, through: range.through, bytesMax: bytesMax)
  }

  /// Whether orders are taken.
  public var isReady: Bool { mayLog && upgrade.adopted >= .minimum }

  /// Whether this node may log entries. All of these must hold:
  /// - It has read its log.
  /// - Its clock has passed its promises from before the restart (else each restart would push timestamps further
  ///   ahead).
  /// - Peers have reported their time, and how much of this node's log they hold.
  /// - It is a writer and intends to remain one.
  /// - Its book includes the entries from before it joined.
  /// - It has resubmitted the commands that it accepted under a former origin.
  var mayLog: Bool {
    seam(.serving, health.state.serves) && mayWrite && clock.median.isSet
      && !membership.isLeaving && standby.stoppingSinceMicroseconds == nil && !membership.isApplyingBase
      && own.resubmitter.isDone
  }

  /// Whether this node is a writer whose clock and disk cannot contradict what it wrote before a restart.
  var mayWrite: Bool {
    isWriter && !own.term.isOver && clock.isPastCeiling && isConfirmed && membership.holdsBase
  }

  /// Whether enough others have said that they hold no more of this node's log than its disk.
  var isConfirmed: Bool { orderedLog.hasRecovered && own.confirmation.isComplete(in: view, me: me) }

  /// The next timestamp that a read is waiting to become final; nil if no read waits. The owner of the reads sets it.
  public var awaitedStamp: Stamp? {
    get { clients.awaitedStamp }
    set { clients.awaitedStamp = newValue }
  }

  /// Entries that the snapshot stands for from which this replica started.
  public var restoredEntries: UInt64 { snapshots.restoredEntries }

  // MARK: For the runtime

  /// How far an origin's log is known to be on disk; nil for one that is not known, or whose newest batches are not.
  public func durableHead(of origin: OriginIndex) -> Head? {
    orderedLog.isKnown(origin) ? orderedLog[origin].acked : nil
  }

  /// Whether it has read its log.
  package var hasRecovered: Bool { orderedLog.hasRecovered }

  /// Origins that are known.
  package var originCount: Int { orderedLog.logs.count }

  /// Hash with which an origin's chain starts.
  package func chainStart(of origin: OriginIndex) -> Hash256 {
    orderedLog.isKnown(origin) ? orderedLog[origin].chainStart : .zero
  }
}
