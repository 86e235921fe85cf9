import EventLog
import Membership
import Primitives

/// Computes the timestamp up to which entries are final, from the promises of a view's writers and its members' acks.
///
/// A `Beat` is a writer's promise that its entries after a given log prefix will all be later than a given timestamp.
/// An `Ack` states that a member has a log prefix on disk.
///
/// ```
/// FINAL(t)  when for every writer o: a beat of o with promise ≥ t is known, the prefix that it covers is held here,
///           and a majority of the members has acked that prefix
/// ```
/// Beats and acks count only in the view in which they were sent, so each view has its own frontier.
///
/// Source: `docs/internals/protocol.md`.
public struct Frontier: Sendable {
  private let view: View
  /// Whether each member is a writer. This array and those below are indexed by position in `view.members`.
  private let isWriter: [Bool]
  private let seam: Seam
  /// The writers' beats. A beat is a promise that all entries after a given log prefix will be later than a timestamp.
  /// It counts towards finality once that prefix is held here and a majority has acked it. `usable` holds each member's
  /// newest beat that counts. `waiting` holds those that do not count yet, oldest first and bounded in number.
  private var waiting: [[WriterBeat]]
  private var usable: [WriterBeat]
  private var newestPromise: [Stamp]
  /// The acks for each member's log. `changed` holds the `version` at which those acks last changed.
  private var logs: [LogAcks]
  private var changed: [UInt64]
  /// A change counter. It increases whenever a received `Beat` or `Ack` adds new information.
  private(set) var version: UInt64 = 0
  private var hasEarlyAcks = false
  /// Whether `final` and `complete` must be recomputed, because a `Beat` has arrived, a majority has acked more, or
  /// `cap` was set.
  private var isDirty = true
  private var heldBefore: UInt64 = 0
  public private(set) var final: Stamp
  /// The values that `final` and `complete` will have after the next `update`, before `cap` limits `final`.
  private var reached: (final: Stamp, complete: Stamp)

  /// The maximum number of a member's timestamp promises (`Beat`) that can wait for their entries to arrive and be
  /// acked. At the limit, a new promise evicts one from the middle of the list. That can only delay finality.
  package static let waitingBeatsMax = 64

  /// The maximum number of early acks (acks of entries that are not held here yet) per member and log. At the limit, a
  /// new ack evicts one from the middle of the list. That can only delay finality.
  static let earlyAcksMax = 8

  var earlyAcks: Int { logs.reduce(0) { $0 + $1.early.count } }

  /// An upper limit on `final` in this view. If a member has signed two conflicting logs, the limit lies just below the
  /// first conflicting entry, so that the entry cannot become final before a view change resolves the conflict.
  public private(set) var cap = Stamp(UInt64.max)

  /// The length of the longest per-member queue of timestamp promises (`Beat`) that wait for their entries to arrive
  /// and be acked.
  package var waitingBeats: Int { waiting.reduce(0) { max($0, $1.count) } }

  /// - Parameter final: the timestamp up to which entries were final before this view.
  init(view: View, final: Stamp = .zero, seam: Seam = Seam()) {
    self.view = view
    isWriter = view.members.map(view.isWriter)
    self.seam = seam
    self.final = final
    complete = final
    reached = (final, final)
    let count = view.members.count
    waiting = Array(repeating: [], count: count)
    usable = view.members.map { WriterBeat(writer: $0, promise: .zero, sequence: 0) }
    newestPromise = Array(repeating: .zero, count: count)
    logs = Array(repeating: LogAcks(), count: count)
    changed = Array(repeating: 0, count: count)
  }

  func memberPosition(_ member: OriginIndex) -> Int? {
    if member.int < view.members.count, view.members[member.int] == member { return member.int }
    let position = view.members.leadingCount { $0 < member }
    return position < view.members.count && view.members[position] == member ? position : nil
  }

  func writerPosition(_ member: OriginIndex) -> Int? { memberPosition(member).flatMap { isWriter[$0] ? $0 : nil } }

  public func promise(of member: OriginIndex) -> Stamp {
    guard let position = memberPosition(member) else { return .zero }
    return newestPromise[position]
  }

  /// The sequence number up to which `member` has acked the log of `origin`.
  public func acked(_ origin: OriginIndex, by member: OriginIndex) -> UInt64 {
    guard let log = memberPosition(origin), let position = memberPosition(member) else { return 0 }
    return logs[log].sequence(of: position)
  }

  /// The writers' timestamp promises to put into a `Tally` (merged heartbeats). For each writer, these are its newest
  /// promise that already counts towards finality, and its newest promise that does not count yet.
  var beats: [WriterBeat] {
    var beats: [WriterBeat] = []
    beats.reserveCapacity(2 * usable.count)
    for position in usable.indices {
      if usable[position].promise > .zero { beats.append(usable[position]) }
      if let newest = waiting[position].last { beats.append(newest) }
    }
    return beats
  }

  /// The acks to put into a `Tally` (merged heartbeats): those of every log whose acks have changed since `version`.
  func acks(after version: UInt64) -> [SharedAck] {
    var acks: [SharedAck] = []
    for position in logs.indices where changed[position] > version {
      acks += logs[position].counted
      if let highest = logs[position].early.max(by: { $0.ack.head.sequence < $1.ack.head.sequence }) {
        acks.append(highest)
      }
    }
    return acks
  }

  /// The complete frontier: no entry with a timestamp at or below it can still arrive. Each writer promises that its
  /// entries after some log prefix will be later than a timestamp. This is the minimum, over all writers, of the newest
  /// such timestamp whose prefix is held here.
  public private(set) var complete: Stamp

  /// Whether a writer has promised to log nothing more at or below `stamp`, and this node holds all entries that the
  /// writer had logged before that promise.
  /// - Parameter held: how far this node holds the writer's log, without quarantined entries, as in `update`.
  public func hasPromised(_ stamp: Stamp, _ writer: OriginIndex, held: UInt64) -> Bool {
    guard let position = memberPosition(writer) else { return false }
    return usable[position].promise >= stamp
      || waiting[position].contains { $0.promise >= stamp && $0.sequence <= held }
  }

  public mutating func receive(_ beat: Beat, from member: OriginIndex) {
    _ = receive(WriterBeat(writer: member, promise: beat.promise, sequence: beat.head.sequence))
  }

  /// - Returns: whether `beat.writer` is a writer in this view, and its promise goes further than its earlier promises.
  mutating func receive(_ beat: WriterBeat) -> Bool {
    guard let position = writerPosition(beat.writer), beat.promise > newestPromise[position] else { return false }
    version += 1
    newestPromise[position] = beat.promise
    isDirty = true
    if waiting[position].count >= Self.waitingBeatsMax { waiting[position].remove(at: Self.waitingBeatsMax / 2) }
    waiting[position].append(beat)
    return true
  }

  /// Prevents timestamps later than `stamp` from becoming final in this view. Entries that are already final stay
  /// final.
  public mutating func capFinal(at stamp: Stamp) {
    cap = min(cap, stamp)
    isDirty = true
  }

  /// Counts a member's ack. An ack of entries that this node does not hold yet is buffered until they arrive.
  /// - Parameters:
  ///   - ack: if this node holds the acked entries, the caller must have checked that the hash matches them.
  ///   - held: the highest contiguous sequence number that this node holds of the acked log.
  public mutating func receive(_ ack: Ack, from member: OriginIndex, held: UInt64 = .max) {
    if let position = memberPosition(member) { receive(SharedAck(ack, by: MemberSet(position: position)), held: held) }
  }

  mutating func receive(_ shared: SharedAck, held: UInt64 = .max) {
    guard let position = memberPosition(shared.ack.origin) else { return }
    let before = logs[position].majority
    let isHeld = seam(.ackHeld, shared.ack.head.sequence <= held)
    guard isHeld ? logs[position].count(shared, quorum: view.majority) : logs[position].bufferEarly(shared) else {
      return
    }
    version += 1
    changed[position] = version
    if !isHeld { hasEarlyAcks = true }
    if logs[position].majority != before { isDirty = true }
  }

  private mutating func countEarlyAcks(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool) {
    hasEarlyAcks = false
    for position in logs.indices where !logs[position].early.isEmpty {
      for due in logs[position].removeEarly(through: held(view.members[position])) where isOwn(due.ack) { receive(due) }
      if !logs[position].early.isEmpty { hasEarlyAcks = true }
    }
  }

  /// The sequence number up to which a quorum has acked the log of `origin`.
  public func majorityAcked(_ origin: OriginIndex) -> UInt64 { memberPosition(origin).map { logs[$0].majority } ?? 0 }

  /// Advances the timestamps up to which entries are final (`final`) and have all arrived (`complete`).
  /// - Parameters:
  ///   - held: returns how far this node holds an origin's log, without the entries that are quarantined because their
  ///     timestamps are too far in the future (see `OriginLog.visible`).
  ///   - isOwn: whether an ack's hash matches the local copy of the log, rather than a fork by the same author.
  /// - Returns: true if `final` advanced.
  /// - Complexity: O(members + waiting beats and acks).
  public mutating func update(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool = { _ in true }) -> Bool {
    let moves = wouldAdvance(held: held, isOwn: isOwn)
    complete = reached.complete
    if moves { final = min(reached.final, cap) }
    return moves
  }

  /// Whether `update` would advance `final`. This method leaves `final` unchanged, because the caller must finalise the
  /// entries in the same step in which `final` advances.
  public mutating func wouldAdvance(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool = { _ in true }) -> Bool {
    if hasEarlyAcks { countEarlyAcks(held: held, isOwn: isOwn) }
    let heldNow = view.writers.reduce(0) { $0 &+ held($1) }
    guard isDirty || heldNow != heldBefore else { return min(reached.final, cap) > final }
    isDirty = false
    heldBefore = heldNow
    var lowestFinal = Stamp(UInt64.max)
    var lowestComplete = Stamp(UInt64.max)
    for (position, member) in view.members.enumerated() where isWriter[position] {
      let heldSequence = held(member)
      let ackedSequence = logs[position].majority
      var complete = usable[position].promise
      var used = 0
      for beat in waiting[position] {
        guard seam(.beatHeld, beat.sequence <= heldSequence) else { break }
        complete = max(complete, beat.promise)
        guard seam(.beatAcked, beat.sequence <= ackedSequence) else { continue }
        if beat.promise > usable[position].promise { usable[position] = beat }
        used += 1
      }
      if used > 0 { waiting[position].removeFirst(used) }
      lowestFinal = min(lowestFinal, usable[position].promise)
      lowestComplete = min(lowestComplete, complete)
    }
    reached = (max(reached.final, lowestFinal), max(reached.complete, lowestComplete))
    return min(reached.final, cap) > final
  }
}
