import EventLog
import Gossip
import Primitives

/// The writes for the next commit, and the commits that the disk has not confirmed yet.
struct Commits: Sendable {
  /// A new ceiling is this far ahead of what is wanted.
  static let ceilingAheadMilliseconds: UInt64 = 200
  /// One that the disk writes, and one behind it. Further writes wait for a later commit.
  static let inFlightMax = 2

  private struct InFlight: Sendable {
    let number: CommitNumber
    var heads: [(origin: OriginIndex, sequence: UInt64)]
    let ceiling: Stamp?
    let isClosing: Bool
  }

  private(set) var next: CommitNumber = 1
  /// Something waits for the next commit.
  var isDue = false
  /// The next commit ends a log, or comes before a snapshot is installed: nothing later may join it.
  private var isClosing = false
  private var heads: [(origin: OriginIndex, sequence: UInt64)] = []
  /// The logs that the next commit cuts. It does so after it has written its batches.
  private(set) var truncations: [OriginIndex] = []
  private var inFlight: [InFlight] = []
  var spareHeads = Spare<(origin: OriginIndex, sequence: UInt64)>()
  /// No promise above this was ever sent.
  var durableCeiling: Stamp
  var pendingCeiling: Stamp?

  init(durableCeiling: Stamp) { self.durableCeiling = durableCeiling }

  /// Without those that did not wait for a place.
  var inFlightCount: Int { inFlight.count { !$0.isClosing } }
  var oldestInFlight: CommitNumber? { inFlight.first?.number }
  var hasBatches: Bool { !heads.isEmpty }
  /// The commit that makes durable whatever was asked for so far.
  var last: CommitNumber { isDue ? next : next - 1 }

  func isDurable(_ commit: CommitNumber) -> Bool { commit < inFlight.first?.number ?? next }

  /// Whether the next commit is to begin now.
  var mayStart: Bool { isDue && (isClosing || inFlight.count < Self.inFlightMax) }

  /// The next commit does not wait for those before it.
  mutating func close() { isClosing = isDue }

  mutating func add(_ batch: Batch) {
    heads.append((batch.origin, batch.lastSequence))
    isDue = true
  }

  /// A log was cut. Batches that replace the lost ones do not become durable with the commits of those.
  mutating func truncate(_ origin: OriginIndex, after end: UInt64) {
    func cutting(_ heads: [(origin: OriginIndex, sequence: UInt64)]) -> [(origin: OriginIndex, sequence: UInt64)] {
      heads.map { ($0.origin, $0.origin == origin ? min($0.sequence, end) : $0.sequence) }
    }
    truncations.append(origin)
    heads = cutting(heads)
    for index in inFlight.indices { inFlight[index].heads = cutting(inFlight[index].heads) }
  }

  mutating func start() -> CommitNumber {
    let ends = exchange(&heads, with: spareHeads.take())
    inFlight.append(InFlight(number: next, heads: ends, ceiling: pendingCeiling, isClosing: isClosing))
    truncations.removeAll(keepingCapacity: true)
    pendingCeiling = nil
    isDue = false
    isClosing = false
    next += 1
    return next - 1
  }

  /// Commits up to this one are durable.
  /// - Returns: the ends of logs that they have made durable.
  mutating func finish(through number: CommitNumber) -> [(origin: OriginIndex, sequence: UInt64)] {
    var durable: [(origin: OriginIndex, sequence: UInt64)] = []
    while let first = inFlight.first, first.number <= number {
      durable = durable.isEmpty ? first.heads : durable + first.heads
      if let ceiling = first.ceiling { durableCeiling = max(durableCeiling, ceiling) }
      inFlight.removeFirst()
    }
    return durable
  }

  /// Puts a new ceiling into the next commit if what is durable, or about to be, reaches less far than wanted.
  /// - Returns: the new one; nil if none is needed.
  mutating func raiseCeiling(for wanted: Stamp, atLeastAheadMilliseconds least: UInt64) -> Stamp? {
    let enough = wanted.milliseconds + least
    guard (pendingCeiling ?? durableCeiling).milliseconds < enough,
      inFlight.allSatisfy({ ($0.ceiling?.milliseconds ?? 0) < enough })
    else { return nil }
    let ahead = Stamp(
      milliseconds: min(wanted.milliseconds + Self.ceilingAheadMilliseconds, ClockReading.wallMillisecondsMax))
    pendingCeiling = ahead
    isDue = true
    return ahead
  }
}

/// Holds back each effect until the commit on which it depends is durable.
///
/// The runtime calls `admit` for each effect, in order, and immediately carries out those that pass. When a commit
/// becomes durable, the runtime first carries out the effects that `open` returns, and then notifies the replica with
/// `Input.committed`. An effect that depends on no commit overtakes the waiting effects.
public struct CommitGate: Sendable {
  /// The newest commit that is durable.
  public private(set) var committed: CommitNumber = 0
  private var waiting: [Effect] = []
  /// For the array that `open` has returned.
  package var spare = Spare<Effect>()
  /// Beyond this many effects, messages that would have to wait are lost. Peers repair that as after a broken link.
  static let waitingMax = 65_536

  public init() {}

  /// Effects that wait.
  public var count: Int { waiting.count }

  /// Whether an effect may be carried out now.
  /// - Returns: false if it is kept until its commit is durable.
  public mutating func admit(_ effect: Effect) -> Bool {
    guard mustWait(effect) else { return true }
    if waiting.count >= Self.waitingMax, case .send = effect { return false }
    waiting.append(effect)
    return false
  }

  /// Drops the messages for a link that is down, since another node may get its index.
  public mutating func dropMessages(to peer: PeerIndex) {
    waiting.removeAll { if case .send(peer, _, _) = $0 { true } else { false } }
  }

  /// Takes note that a commit, and with it every one before it, is durable.
  /// - Precondition: later than `committed`.
  /// - Returns: what waited for it, in the order in which it came; to be carried out now.
  public mutating func open(through commit: CommitNumber) -> [Effect] {
    precondition(commit > committed, "commits become durable in order, each once")
    committed = commit
    var ready = exchange(&waiting, with: spare.take())
    // Nearly always nothing waits for a later one.
    guard ready.contains(where: mustWait) else { return ready }
    waiting = ready.filter(mustWait)
    ready.removeAll(where: mustWait)
    return ready
  }

  private func mustWait(_ effect: Effect) -> Bool {
    guard let commit = effect.waitsFor else { return false }
    return commit > committed
  }
}

extension Effect {
  /// The commit that must be durable before this may be carried out; nil if it waits for none.
  public var waitsFor: CommitNumber? {
    switch self {
    case .send(_, _, let commit), .accepted(_, _, _, _, let commit), .report(_, _, let commit): commit
    case .append, .void, .persist, .keepCheckpoints, .commit, .serve, .keepSnapshot, .servePiece, .install, .dial,
      .disconnect, .refused, .notice, .readLog, .repairLog, .beginLog, .dropSnapshots, .halt, .left,
      .handedOver:
      nil
    }
  }
}
