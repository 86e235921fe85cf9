import DequeModule
import EventLog
import OrderBook
import Primitives

/// Recomputes the book, checkpoints and fills from the final log, while the replica keeps running.
///
/// It reads the stored log in pieces, up to the entry that was the replica's newest final one when the rebuild began.
/// Its state must then equal the replica's. If they differ, the replica is taken to be wrong, because its memory has
/// been exposed to corruption for much longer.
final class Rebuild {
  /// Entries that one step reads and applies.
  static let entriesPerStep = 2_000
  static let appliedPerStepMax = 8_192
  static let differencesMax = 256
  /// Slots that one step compares.
  static let slotsPerStep = 4_096

  enum Purpose: Equatable {
    /// The replica keeps working; only the checkpoints are compared.
    case check
    /// The result replaces the replica's state.
    case repair
  }

  let purpose: Purpose
  /// By place in the register: the replica's final prefix when it began.
  let target: [UInt64]
  /// The timestamp through which the replica's checkpoints were closed when the rebuild began.
  let closedThrough: Stamp
  var orderedLog: OrderedLog
  var history: FinalHistory
  /// Checkpoints that members attest, closed here, oldest first.
  var attested: Deque<Checkpoint> = []
  /// Attestations in the log that are not what is derived here.
  var differences: [CheckpointKeeper.Difference] = []
  /// The snapshot that it started from; 0 for the beginning of the log.
  private(set) var baseNumber: UInt64 = 0
  /// The orders that it has changed and that clients follow.
  private(set) var followed: [Dot] = []
  /// Looked up only, never walked.
  private var followedSet: Set<Dot> = []
  /// The first checkpoint that differs from the replica's.
  var firstDiffering: (mine: Checkpoint, theirs: Checkpoint)?
  /// Nil unless it repairs a book that has given answers in this process.
  var answers: AnswerComparison?
  /// The differences in the replica's book that were found so far.
  private(set) var difference = BookDifference()
  /// The first damage that the self-check of the replica's book has found.
  private(set) var bookDamage: BookDamage?
  private var scrubCursor = ScrubCursor()
  private var nextSlot = 0
  private var isMirrored = false
  private(set) var isEnd = false
  private(set) var damages: [LogDamage] = []
  /// All entries up to this timestamp have been read.
  private var floor = Stamp.zero
  private let sha: SHA256

  init(
    purpose: Purpose, cluster: Hash256, chainStarts: [Hash256], target: [UInt64], closedThrough: Stamp,
    from state: consuming SnapshotContents?, _ sha: SHA256
  ) {
    self.purpose = purpose
    self.target = target
    self.closedThrough = closedThrough
    self.sha = sha
    orderedLog = OrderedLog(
      logs: chainStarts.enumerated().map { OriginLog(origin: OriginIndex(UInt32($0)), chainStart: $1) })
    history = FinalHistory(cluster: cluster)
    orderedLog.retainedBatchesMax = 0
    if let state = consume state {
      history.restore(state)
      let info = state.info
      baseNumber = info.number
      floor = info.lastStamp
      orderedLog.restore(state, fills: history.keeper.fills)
    }
  }

  // MARK: Reading

  func load(_ piece: LogPiece) {
    for batch in piece.batches {
      floor = max(floor, Stamp(batch.firstStamp.value - 1))
      guard batch.origin.int < target.count, batch.firstSequence <= target[batch.origin.int] else { continue }
      // Its predecessors may be damaged, and were left out.
      guard batch.firstSequence == orderedLog.logs[batch.origin.int].held.sequence + 1 else { continue }
      orderedLog.append(batch)
      let through = min(batch.lastSequence, target[batch.origin.int])
      orderedLog.logs[batch.origin.int].makeVisible(through: through)
      orderedLog.logs[batch.origin.int].becameDurable(through: batch.lastSequence)
    }
    damages = piece.damages
    if piece.isEnd || isWhole {
      isEnd = true
      floor = Stamp(UInt64.max)
    }
  }

  private var isWhole: Bool {
    target.indices.allSatisfy { orderedLog.logs[$0].visible >= target[$0] }
  }

  /// Whether it has come to where the replica was.
  var isAtTarget: Bool { target.indices.allSatisfy { orderedLog.logs[$0].final == target[$0] } }

  // MARK: Deriving

  /// Applies what has been read, makes it final and closes its checkpoints.
  /// - Parameter list: the replica's checkpoints.
  /// - Returns: false if there was too much for one step.
  func advance(_ list: CheckpointList, _ orders: borrowing FollowedOrders) -> Bool {
    var left = Self.appliedPerStepMax
    let effortEnd = orderedLog.effort + Effort.perTurnMax
    while let number = history.keeper.interval.number ?? orderedLog.oldestOpenSecond {
      let last = Checkpoint.lastStamp(number)
      let limit = min(last, floor)
      left -= orderedLog.apply(through: limit, atMost: left, effortMax: effortEnd - orderedLog.effort)
      if orderedLog.finalize(through: limit) > 0 { drainFinalRun(orders) }
      if let next = orderedLog.oldestUnapplied, next <= limit { return false }
      guard last <= min(floor, closedThrough), history.keeper.interval.number == number else { return true }
      guard orderedLog.engine.hashSlice(unitsMax: ReplicaConfiguration.bookUnitsPerSliceDefault) else { return false }
      close(number, list)
      if left <= 0 { return false }
    }
    return true
  }

  private func drainFinalRun(_ orders: borrowing FollowedOrders) {
    let first = orderedLog.finalEntries - UInt64(orderedLog.finalRun.items.count)
    for index in orderedLog.finalRun.items.indices {
      let item = orderedLog.finalRun.items[index]
      let found = orderedLog.finalRun.withEvents(of: index..<index + 1) {
        answers?.compare(item, at: first + UInt64(index), $0)
        return history.append(item.dot, item.entry, $0, of: orderedLog.engine)
      }
      if case .attestation(let difference) = found { note(difference) }
      guard purpose == .repair, orders.count > 0 else { continue }
      for event in orderedLog.finalRun.events(at: index) {
        for case let dot? in [event.subjects.first, event.subjects.second] where orders.follows(dot) {
          if followedSet.insert(dot).inserted { followed.append(dot) }
        }
      }
    }
    orderedLog.finalRun.removeAll()
  }

  private func note(_ difference: CheckpointKeeper.Difference) {
    differences.append(difference)
    if differences.count > Self.differencesMax { differences.removeFirst() }
  }

  private func close(_ number: UInt64, _ list: CheckpointList) {
    let (checkpoint, isAttested, differences) = history.close(number, &orderedLog.engine, sha)
    for difference in differences { note(difference) }
    answers?.compare(checkpoint)
    if isAttested {
      attested.append(checkpoint)
      if attested.count > Limits.unattestedCheckpointsMax { attested.removeFirst() }
    }
    if firstDiffering == nil, case .kept(let other) = list.find(number), other != checkpoint {
      firstDiffering = (checkpoint, other)
    }
  }

  // MARK: Comparing

  /// Searches a part of the replica's book for damage, which other members may have noticed before the scrubber.
  /// - Returns: whether the search has ended.
  func scrubSome(_ damaged: inout MatchingEngine) -> Bool {
    guard bookDamage == nil, scrubCursor.passes == 0 else { return true }
    var found: [BookDamage] = []
    damaged.scrub(&scrubCursor, unitsMax: Self.slotsPerStep, &found)
    bookDamage = found.first
    guard bookDamage == nil, scrubCursor.passes > 0 else { return bookDamage != nil }
    // An order since the damage has renewed its instrument's hash, so only the rebuilt book shows the damage.
    let changed = zip(damaged.listings, orderedLog.engine.listings).first { $0 != $1 }
    bookDamage = changed.map { BookDamage(.book, instrument: $0.1.dot) }
    return true
  }

  /// Compares some orders of the replica's damaged book with what was made.
  /// - Returns: whether all are compared.
  func compareSome(_ damaged: borrowing MatchingEngine) -> Bool {
    let slots = nextSlot..<nextSlot + Self.slotsPerStep
    nextSlot = slots.upperBound
    if !isMirrored {
      damaged.compare(slots, with: orderedLog.engine, isMirrored: false, &difference)
      guard nextSlot >= damaged.comparedSlots else { return false }
      isMirrored = true
      nextSlot = 0
      return false
    }
    orderedLog.engine.compare(slots, with: damaged, isMirrored: true, &difference)
    return nextSlot >= orderedLog.engine.comparedSlots
  }
}

/// A replica's request to read its own log for a rebuild.
public struct LogReading: Equatable, Sendable {
  /// Which rebuild asks; an answer to an earlier one is not looked at.
  public var rebuild: UInt64
  /// If true, start from the first readable one of `snapshots`, or from the beginning of the log. If false, continue.
  public var isStart: Bool
  /// The snapshots from which the rebuild may start, best first.
  public var snapshots: [SnapshotInfo]
  /// Stop reading after this many entries; 0 only requests another call.
  public var entriesMax: Int
}

/// The answer to a `LogReading`.
public struct LogPiece: Sendable {
  public var rebuild: UInt64
  /// The snapshot that was begun with; nil if the log begins at its start, and in all answers but the first.
  public var base: StateBox?
  /// In ascending order of (first timestamp, origin), each checked against its chain.
  public var batches: [Batch]
  /// The damage found so far.
  public var damages: [LogDamage]
  /// There is no more.
  public var isEnd: Bool
  /// The log does not begin at its start, and none of the snapshots can be read.
  public var isBaseless: Bool

  public init(
    rebuild: UInt64, base: StateBox? = nil, batches: [Batch] = [], damages: [LogDamage] = [], isEnd: Bool = false,
    isBaseless: Bool = false
  ) {
    self.rebuild = rebuild
    self.base = base
    self.batches = batches
    self.damages = damages
    self.isEnd = isEnd
    self.isBaseless = isBaseless
  }
}

/// A box that hands a non-copyable state to one receiver.
public final class StateBox: @unchecked Sendable {
  private var state: SnapshotContents?
  public let info: SnapshotInfo
  public let bases: [LogBase]

  /// - Parameter state: handed over; nobody else may touch it.
  public init(_ state: consuming SnapshotContents) {
    info = state.info
    bases = state.bases
    self.state = .some(consume state)
  }

  /// Once.
  public func take() -> SnapshotContents? { state.take() }
}
