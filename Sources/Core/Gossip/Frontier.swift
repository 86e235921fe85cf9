import EventLog
import Membership
import Primitives

/// Computes how far the log is final, from the beats of a view's writers and the acks of its members.
///
/// ```
/// FINAL(t)  when for every writer o: a beat of o with promise ≥ t is known, the prefix that it covers is held here,
///           and a majority of the members has acked that prefix
/// ```
/// Beats and acks count only in the view in which they were said: each view has a frontier of its own.
/// Source: `docs/internals/protocol.md`.
public struct Frontier: Sendable {
  private let view: View
  /// By place in `view.members`.
  private let isWriter: [Bool]
  private let seam: Seam
  /// Beats of each member (by its place in `view.members`) that are not usable yet, oldest first, bounded; and the
  /// newest one that was.
  private var waiting: [[WriterBeat]]
  private var usable: [WriterBeat]
  private var newestPromise: [Stamp]
  /// The acks of each member's log, and the version in which they last changed.
  private var logs: [LogAcks]
  private var changed: [UInt64]
  /// Counts the beats and acks that were news.
  private(set) var version: UInt64 = 0
  private var hasEarlyAcks = false
  /// Something was received, or more is held, since the last update.
  private var isDirty = true
  private var heldBefore: UInt64 = 0
  public private(set) var final: Stamp
  /// The values of `final` and `complete` after the next `update`, before the cap applies.
  private var reached: (final: Stamp, complete: Stamp)

  /// Beats kept a member; beyond it the middle ones give way to the newest, which only delays finality.
  package static let waitingBeatsMax = 64

  /// Early acks kept of one member and one origin; beyond it the middle ones give way to the newest, which only delays
  /// finality.
  static let earlyAcksMax = 8

  var earlyAcks: Int { logs.reduce(0) { $0 + $1.early.count } }

  /// Nothing later becomes final in this view: the log of one of its members forks there.
  public private(set) var cap = Stamp(UInt64.max)

  /// The largest number of beats that wait of one member.
  package var waitingBeats: Int { waiting.reduce(0) { max($0, $1.count) } }

  /// - Parameter final: how far it was final before this view.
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

  func place(_ member: OriginIndex) -> Int? {
    if member.int < view.members.count, view.members[member.int] == member { return member.int }
    let place = view.members.leadingCount { $0 < member }
    return place < view.members.count && view.members[place] == member ? place : nil
  }

  func writerPlace(_ member: OriginIndex) -> Int? { place(member).flatMap { isWriter[$0] ? $0 : nil } }

  public func promise(of member: OriginIndex) -> Stamp {
    guard let place = place(member) else { return .zero }
    return newestPromise[place]
  }

  /// How much of a member's log another member has on its disk.
  public func acked(_ origin: OriginIndex, by member: OriginIndex) -> UInt64 {
    guard let log = place(origin), let place = place(member) else { return 0 }
    return logs[log].sequence(of: place)
  }

  /// The beats for a tally.
  var beats: [WriterBeat] {
    var beats: [WriterBeat] = []
    beats.reserveCapacity(2 * usable.count)
    for place in usable.indices {
      if usable[place].promise > .zero { beats.append(usable[place]) }
      if let newest = waiting[place].last { beats.append(newest) }
    }
    return beats
  }

  /// The acks for a tally: those of the logs that have got any since a version.
  func acks(after version: UInt64) -> [SharedAck] {
    var acks: [SharedAck] = []
    for place in logs.indices where changed[place] > version {
      acks += logs[place].counted
      if let highest = logs[place].early.max(by: { $0.ack.head.sequence < $1.ack.head.sequence }) {
        acks.append(highest)
      }
    }
    return acks
  }

  /// Smallest promise among writers whose covered prefix is held here: nothing at or below it can arrive any more.
  public private(set) var complete: Stamp

  /// Whether a writer has promised this stamp, and what that promise covers is held here.
  /// - Parameter held: contiguous sequence held here of its log.
  public func hasPromised(_ stamp: Stamp, _ writer: OriginIndex, held: UInt64) -> Bool {
    guard let place = place(writer) else { return false }
    return usable[place].promise >= stamp || waiting[place].contains { $0.promise >= stamp && $0.sequence <= held }
  }

  public mutating func receive(_ beat: Beat, from member: OriginIndex) {
    _ = receive(WriterBeat(writer: member, promise: beat.promise, sequence: beat.head.sequence))
  }

  /// - Returns: whether it was news.
  mutating func receive(_ beat: WriterBeat) -> Bool {
    guard let place = writerPlace(beat.writer), beat.promise > newestPromise[place] else { return false }
    version += 1
    newestPromise[place] = beat.promise
    isDirty = true
    if waiting[place].count >= Self.waitingBeatsMax { waiting[place].remove(at: Self.waitingBeatsMax / 2) }
    waiting[place].append(beat)
    return true
  }

  /// Nothing later than this may become final, if it is not yet.
  public mutating func capFinal(at stamp: Stamp) {
    cap = min(cap, stamp)
    isDirty = true
  }

  /// - Parameters:
  ///   - ack: of the log that is held here, as far as it is.
  ///   - held: contiguous sequence held here of its origin.
  public mutating func receive(_ ack: Ack, from member: OriginIndex, held: UInt64 = .max) {
    if let place = place(member) { receive(SharedAck(ack, by: MemberSet(place: place)), held: held) }
  }

  mutating func receive(_ shared: SharedAck, held: UInt64 = .max) {
    guard let place = place(shared.ack.origin) else { return }
    let before = logs[place].majority
    let isHeld = seam(.ackHeld, shared.ack.head.sequence <= held)
    guard isHeld ? logs[place].count(shared, quorum: view.majority) : logs[place].keepEarly(shared) else { return }
    version += 1
    changed[place] = version
    if !isHeld { hasEarlyAcks = true }
    if logs[place].majority != before { isDirty = true }
  }

  private mutating func countEarlyAcks(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool) {
    hasEarlyAcks = false
    for place in logs.indices where !logs[place].early.isEmpty {
      for due in logs[place].takeEarly(through: held(view.members[place])) where isOwn(due.ack) { receive(due) }
      if !logs[place].early.isEmpty { hasEarlyAcks = true }
    }
  }

  /// Sequence of `origin` that more than half of the members have on disk.
  public func majorityAcked(_ origin: OriginIndex) -> UInt64 { place(origin).map { logs[$0].majority } ?? 0 }

  /// Moves the frontiers.
  /// - Parameters:
  ///   - held: contiguous sequence held here of an origin.
  ///   - isOwn: whether an ack of what is held here speaks of this log, and not of another of its author.
  /// - Returns: true if `final` moved.
  /// - Complexity: O(members + beats and acks that wait).
  public mutating func update(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool = { _ in true }) -> Bool {
    let moves = look(held: held, isOwn: isOwn)
    complete = reached.complete
    if moves { final = min(reached.final, cap) }
    return moves
  }

  /// Whether `update` would move `final`. It stays: what is final is made so in the same step.
  public mutating func look(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool = { _ in true }) -> Bool {
    if hasEarlyAcks { countEarlyAcks(held: held, isOwn: isOwn) }
    let heldNow = view.writers.reduce(0) { $0 &+ held($1) }
    guard isDirty || heldNow != heldBefore else { return min(reached.final, cap) > final }
    isDirty = false
    heldBefore = heldNow
    var lowestFinal = Stamp(UInt64.max)
    var lowestComplete = Stamp(UInt64.max)
    for (place, member) in view.members.enumerated() where isWriter[place] {
      let heldSequence = held(member)
      let ackedSequence = logs[place].majority
      var complete = usable[place].promise
      var used = 0
      for beat in waiting[place] {
        guard seam(.beatHeld, beat.sequence <= heldSequence) else { break }
        complete = max(complete, beat.promise)
        guard seam(.beatAcked, beat.sequence <= ackedSequence) else { continue }
        if beat.promise > usable[place].promise { usable[place] = beat }
        used += 1
      }
      if used > 0 { waiting[place].removeFirst(used) }
      lowestFinal = min(lowestFinal, usable[place].promise)
      lowestComplete = min(lowestComplete, complete)
    }
    reached = (max(reached.final, lowestFinal), max(reached.complete, lowestComplete))
    return min(reached.final, cap) > final
  }
}
