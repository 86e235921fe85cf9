import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// Resubmits the commands in the void tails of this node's logs, until all of them have been logged again.
///
/// A void tail is the part of a log that lies past the point at which a view change closed or sealed it. The newest
/// tail is resubmitted first, because it holds the commands that were already resubmitted from an older tail. A tail
/// stays in memory from its truncation, or from a restart, until it is done.
struct Resubmitter: Sendable {
  /// A writer has this long to make commands final; twice as long with each further attempt, 16 times at most.
  static let patienceMicroseconds: UInt64 = 250_000

  /// The commands of the first tail that this node has asked a writer to log.
  private struct Request: Sendable {
    var places: [Int]
    var attempt: Int
    var untilMicroseconds: UInt64
  }

  private var tails: [VoidTail]
  private var request: Request?
  /// A timestamp that must be final here before the first tail is sent.
  var awaited: Stamp?

  init(_ record: ResubmissionRecord) { tails = record.tails.map { VoidTail($0) } }

  /// Whether nothing is left to be sent again.
  var isDone: Bool { tails.isEmpty }
  var record: ResubmissionRecord { ResubmissionRecord(tails: tails.map(\.record)) }
  /// The origin of the first tail, and the timestamp of its first entry.
  var origin: OriginIndex? { tails.first?.record.origin }
  var firstStamp: Stamp { tails.first?.firstStamp ?? .zero }
  /// Entries that a restart has not found on disk any more, and that were not sent again.
  var missing: UInt64 { tails.reduce(0) { $0 + $1.missing } }

  // MARK: Tails

  /// Queues the batches that were truncated from this node's log.
  /// - Returns: the oldest tail, if there are too many. That tail is abandoned.
  mutating func voided(_ batches: [Batch], isOwn: (OriginIndex) -> Bool) -> ResubmissionRecord.Tail? {
    guard let first = batches.first, let last = batches.last else { return nil }
    var tail = VoidTail(
      .init(origin: first.origin, first: first.firstSequence, last: last.lastSequence, next: first.firstSequence))
    for batch in batches { tail.add(batch, isOwn: isOwn) }
    guard tail.again + tail.reported > 0 else { return nil }
    tails.insert(tail, at: 0)
    request = nil
    return tails.count > Limits.voidTailsMax ? tails.removeLast().record : nil
  }

  /// Takes a batch of a tail as it was found on disk; ascending by origin.
  mutating func recover(_ batch: Batch, isOwn: (OriginIndex) -> Bool) {
    guard let index = tails.firstIndex(where: { $0.record.origin == batch.origin }) else { return }
    tails[index].add(batch, isOwn: isOwn)
  }

  /// Removes the first tail if it is done.
  mutating func takeDoneTail() -> VoidTail? {
    guard tails.first?.isDone == true else { return nil }
    (request, awaited) = (nil, nil)
    return tails.removeFirst()
  }

  /// - Returns: whether `record` has changed.
  mutating func updateRecord() -> Bool { !tails.isEmpty && tails[0].updateRecord() }

  // MARK: Sending

  /// The next commands, for this node's own log. They count as done: if that log is cut, they are in its tail.
  mutating func takeNext(atMost count: Int) -> [VoidTail.Item] {
    guard !tails.isEmpty else { return [] }
    let places = tails[0].pending(atMost: count)
    for place in places { tails[0].finish(place) }
    return places.map { tails[0].items[$0] }
  }

  /// The next commands for another node's log. They are done once a copy is final, and no others are sent until then.
  /// - Returns: nil while a request is in flight, or if nothing is left. `attempt` counts the failed requests.
  mutating func nextRequest(atMost count: Int, nowMicroseconds now: UInt64) -> (commands: VoidCommands, attempt: Int)? {
    guard !tails.isEmpty, !tails[0].isDone else { return nil }
    var attempt = 0
    if let request, !request.places.allSatisfy({ tails[0].isDone($0) }) {
      guard now >= request.untilMicroseconds else { return nil }
      attempt = request.attempt + 1
    }
    let places = tails[0].pending(atMost: max(1, min(count, Limits.resubmittedPerTurnMax)))
    let until = now + Self.patienceMicroseconds << UInt64(min(attempt, 4))
    request = Request(places: places, attempt: attempt, untilMicroseconds: until)
    return (VoidCommands(places.flatMap { tails[0].items[$0].copies }), attempt)
  }

  /// A command has become final, in any log.
  /// - Returns: the void entry that it is a copy of, if that was still left.
  mutating func finalized(_ command: EngineCommand, at stamp: Stamp) -> Dot? {
    var found: Dot?
    for index in tails.indices {
      let dot = tails[index].finish(copiedAs: command, at: stamp, wasSent: index == 0 && request != nil)
      found = found ?? dot
    }
    return found
  }
}

/// Entries past the base of a closed or sealed log are void. Their node resubmits the orders, lists, replacements,
/// cancels and cancel-alls among them. A writer logs them itself, before it accepts any request; any other node sends
/// them to a writer.
///
/// Every order is resubmitted with its original id and its age, and the book decides whether it takes effect, so every
/// node learns the outcome.
/// - Source: `Tests/Models/Spin/resubmission.pml`.
extension Replica {
  /// A node sends nothing while it may have missed a copy this old: the book must still know a second copy for one.
  private static let unseenCopyMillisecondsMax = Limits.clientOrderIDWindowMilliseconds / 2

  /// Whether this node has written a log, as the member that it is or as one that it was before.
  package func isOwn(_ origin: OriginIndex) -> Bool {
    origin == membership.former || register[origin]?.publicKey == signatures.publicKey
  }

  /// Like `isOwn`, for use while the replica changes. An origin that the register lacks counts as this node's.
  private var mayBeOwn: (OriginIndex) -> Bool {
    { [register, key = signatures.publicKey] in (register[$0]?.publicKey ?? key) == key }
  }

  /// After which sequence an origin's log ends in this view; nil while it is open. A closed log may reopen.
  package func currentEnd(of origin: OriginIndex) -> UInt64? {
    orderedLog.isKnown(origin) ? orderedLog[origin].end : nil
  }

  /// Whether an entry that this node has set aside is void. Past the end of another node's closed log it may be a real
  /// one, from a later view. A node that has signed entries past the end of its own log never continues that log.
  package func isVoid(setAside dot: Dot) -> Bool {
    !holds(dot) && (isOwn(dot.origin) || end(ofSealed: dot.origin).map { dot.sequence > $0 } ?? false)
  }

  // MARK: Tails

  /// The tail that was cut off belongs to this node's own log.
  mutating func wasVoided(_ batches: [Batch]) {
    noteVoided(batches)
    persistResubmission()
  }

  /// Like `wasVoided`, but the caller writes the record, in the transaction that sets the entries aside.
  mutating func noteVoided(_ batches: [Batch]) {
    for batch in batches { reportVoid(batch) }
    if own.areKeysSynced != nil { awaitReadModel() }
    let isOwn = mayBeOwn
    guard let given = own.resubmitter.voided(batches, isOwn: isOwn) else { return }
    for sequence in given.first...given.last {
      clients.rejections.forget(void: Dot(origin: given.origin, sequence: sequence))
    }
    notify(.voidTailLost(given.origin, entries: given.last + 1 - given.next))
  }

  private mutating func persistResubmission() {
    let record = ViewRecord.resubmission(own.resubmitter.record)
    persist(record.key.rawValue, record.bytes)
  }

  /// Void batches come before the log, so that the copies in the log are seen.
  mutating func recoverVoid(_ batch: Batch) {
    precondition(!orderedLog.hasRecovered)
    let isOwn = mayBeOwn
    if seam(.voidTail, true) { own.resubmitter.recover(batch, isOwn: isOwn) }
  }

  /// After the log has been read.
  mutating func noticeLostVoidTail() {
    let missing = own.resubmitter.missing
    guard seam(.voidTail, missing > 0), let origin = own.resubmitter.origin else { return }
    notify(.voidTailLost(origin, entries: missing))
  }

  // MARK: Sending

  /// Sends a few commands again, so that no turn is long and the limit on tentative entries holds. Own entries are
  /// sealed in this turn, and the record joins their commit.
  mutating func resubmitVoidTail() {
    guard hasVoidCommands else { return }
    settleVoids()
    guard !own.resubmitter.isDone else { return }
    if hasSeenOldCopies(), knowsRemovedKeys {
      if mayWrite {
        let room = min(configuration.resubmittedPerTurnMax, tentativeRoom)
        for item in own.resubmitter.takeNext(atMost: room) { resubmit(item) }
      } else if !isWriter, me != nil {
        askWriter()
      }
    }
    var hasChanged = false
    while let tail = own.resubmitter.takeDoneTail() {
      notify(.resubmitted(tail.record.origin, again: tail.again, reported: tail.reported))
      hasChanged = true
    }
    if own.resubmitter.updateRecord() || hasChanged { persistResubmission() }
  }

  /// After a long absence the node first catches up: a writer may have logged copies before this node could see them.
  private mutating func hasSeenOldCopies() -> Bool {
    guard clock.median.isSet else { return false }
    let (seen, limit) = (max(finalThrough, own.resubmitter.firstStamp), Self.unseenCopyMillisecondsMax)
    let hasSeen = seen.milliseconds + limit >= now.wallMilliseconds
    // An idle cluster makes a timestamp final only if some node waits for it.
    own.resubmitter.awaited = hasSeen ? nil : Stamp(milliseconds: now.wallMilliseconds / limit * limit)
    return hasSeen
  }

  private mutating func askWriter() {
    // The view that made the tail void may still be on its way to the disk.
    let links = views.newestKnown.value.view.writers.compactMap { peer(of: $0) }
    guard !links.isEmpty,
      let (commands, attempt) = own.resubmitter.nextRequest(
        atMost: configuration.resubmittedPerTurnMax, nowMicroseconds: now.monotonicMicroseconds)
    else { return }
    send(.voids(VoidCommands(commands.items.map(own.revocations.applied))), to: links[attempt % links.count])
  }

  /// Logs all of another member's void commands, or none: the member asks again until they are final.
  mutating func receive(_ voids: VoidCommands, from peer: PeerIndex) {
    guard isReady, let member = peers.origin(of: peer), view.contains(member),
      tentativeRoom - own.openCount >= voids.items.count, voids.items.map(\.command).hasWholeGroups
    else { return }
    log(copies: voids.items)
  }

  private mutating func log(copies: [VoidCommands.Item]) {
    for (index, item) in copies.enumerated() {
      if case let rest = item.command.followers, rest > 0 {
        // The timestamps of a group are consecutive only if none has to skip past that of its void entry.
        for part in copies[index...index + rest] where !clock.isTooFarAhead(part.stamp) { clock.merge(part.stamp) }
        makeRoom(forEntries: 1 + rest)
      }
      let (command, stamp) = stamped(item)
      _ = log(command, at: stamp)
    }
  }

  private mutating func resubmit(_ item: VoidTail.Item) {
    if item.copies.count > 1 { return log(copies: item.copies.map(own.revocations.applied)) }
    let (command, stamp) = stamped(own.revocations.applied(to: item.copy))
    let dot = log(command, at: stamp)
    if case .cancel = command { clients.orders.rename(item.dot, to: dot) }
  }

  /// A copy as this node would log it now, with its timestamp.
  private func stamped(_ item: VoidCommands.Item) -> (EngineCommand, Stamp) {
    let stamp = max(clock.proposal(after: item.stamp), clock.proposal(after: item.command.targetStamp))
    guard case .order(var order) = item.command else { return (item.command, stamp) }
    // An order whose timestamp was far ahead has no known age.
    order.voidAge = item.stamp < stamp && item.stamp != .zero ? stamp.value - item.stamp.value : Order.voidAgeMax
    // Until a reconciliation, the balances may hold money that has left. The book rejects an order without an age.
    if withBook({ $0.arePayoutsLocked && $0.listing(order.instrument)?.instrument.funding != nil }) {
      order.voidAge = Order.voidAgeMax
    }
    if !seam(.firstDot, true) { order.firstDot = .none }
    return (.order(order), stamp)
  }

  /// Puts a command of this node's own into the open batch.
  mutating func log(_ command: EngineCommand, at stamp: Stamp) -> Dot {
    guard let me else { preconditionFailure("only a member writes") }
    clock.merge(stamp)
    if !own.open.canTake(stamp: stamp) { sealOpenBatch() }
    let dot = Dot(origin: me, sequence: own.open.nextSequence)
    own.open.append(command, stamp: stamp)
    own.openCount += 1
    return dot
  }
}
