import Primitives

/// Detects a writer in a large view that delays finality repeatedly, but each time too briefly for `LagWatch` to
/// notice.
///
/// A writer gets a strike whenever its promise arrives long after the promises of a majority. It *limps* if it has far
/// more strikes than the other writers, and yet answers one of this node's batches quickly. The two conditions prevent
/// false alarms: on a busy machine all writers get strikes, and a distant writer never answers quickly.
/// - Source: `docs/internals/views.md`.
struct LimpWatch: Sendable {
  /// A writer counts as degraded with this many strikes, plus this factor times the `usualStrikes`.
  static let strikesMin = 6
  static let usualFactor = 4
  /// How long strikes count, and the maximum number that count for one writer.
  static let memoryMicroseconds: UInt64 = 15_000_000
  static let strikesMax = 32
  /// A longer time between two looks means that this node itself stood still.
  static let lookMicrosecondsMax = Replica.dozeMicroseconds + LagWatch.lookMicrosecondsMax
  /// An answer that takes longer is not quick by any measure.
  static let probeMicrosecondsMax: UInt64 = 200_000

  /// The wait for the promises that make one timestamp final.
  private struct Wait: Sendable {
    let stamp: Stamp
    let sinceMicroseconds: UInt64
    /// The time for the entries before it.
    let allowanceMicroseconds: UInt64
    var awaited: [OriginIndex]
    var majorityMicroseconds: UInt64?
  }

  private struct Record: Sendable {
    let writer: OriginIndex
    /// Oldest first.
    var strikes: [(at: UInt64, waited: UInt64)] = []
    var isLimping = false

    /// A distant writer gets a strike in nearly every wait.
    var isOftenSlow: Bool { strikes.count >= LimpWatch.strikesMax / 2 }
  }

  private let dropAfterMicroseconds: UInt64
  private var records: [Record]
  private var wait: Wait?
  /// The own batch whose round trip is being timed.
  private var probe: (sequence: UInt64, sinceMicroseconds: UInt64)?
  private var lookedMicroseconds: UInt64 = 0

  init(writers: [OriginIndex], dropAfterMicroseconds: UInt64) {
    self.dropAfterMicroseconds = dropAfterMicroseconds
    records = writers.map { Record(writer: $0) }
  }

  /// Keeps the strikes of the writers that stay.
  mutating func enter(writers: [OriginIndex]) {
    records = writers.map { writer in records.first { $0.writer == writer } ?? Record(writer: writer) }
    interrupt()
  }

  mutating func interrupt() { (wait, probe) = (nil, nil) }

  /// The number of a limping writer's strikes; nil if it does not limp.
  func strikes(ofLimping writer: OriginIndex) -> Int? {
    records.first { $0.isLimping && $0.writer == writer }?.strikes.count
  }

  func isOftenSlow(_ writer: OriginIndex) -> Bool { records.contains { $0.writer == writer && $0.isOftenSlow } }

  // MARK: Strikes

  var isWaiting: Bool { wait != nil }

  /// - Parameter backlog: entries that are not final.
  mutating func beginWait(for stamp: Stamp, backlog: UInt64, nowMicroseconds now: UInt64) {
    wait = Wait(
      stamp: stamp, sinceMicroseconds: now, allowanceMicroseconds: backlog * LagWatch.backlogMicrosecondsPerEntry,
      awaited: records.map(\.writer))
  }

  /// - Parameter promise: the newest one of a writer.
  mutating func notePromises(nowMicroseconds now: UInt64, promise: (OriginIndex) -> Stamp) {
    let gap = now - exchange(&lookedMicroseconds, with: now)
    guard gap <= Self.lookMicrosecondsMax else {
      // A busy machine may have stalled the others, too.
      for index in records.indices { records[index].strikes.removeFirst((records[index].strikes.count + 1) / 2) }
      return interrupt()
    }
    guard var wait = wait.take() else { return }
    let (stamp, waited) = (wait.stamp, now - wait.sinceMicroseconds)
    if let majority = wait.majorityMicroseconds,
      waited >= max(dropAfterMicroseconds, 2 * majority) + wait.allowanceMicroseconds
    {
      for index in records.indices
      where wait.awaited.contains(records[index].writer) && promise(records[index].writer) >= stamp {
        if records[index].strikes.count == Self.strikesMax { records[index].strikes.removeFirst() }
        records[index].strikes.append((now, waited))
      }
    }
    wait.awaited.removeAll { promise($0) >= stamp }
    if wait.majorityMicroseconds == nil, 2 * wait.awaited.count < records.count { wait.majorityMicroseconds = waited }
    if !wait.awaited.isEmpty { self.wait = wait }
  }

  // MARK: The verdict

  /// This node has written a batch that ends with this sequence.
  mutating func noteOwnBatch(through sequence: UInt64, nowMicroseconds now: UInt64) {
    guard probe == nil, records.contains(where: { $0.strikes.count >= Self.strikesMin }) else { return }
    probe = (sequence, now)
  }

  /// - Parameter acked: how much of the own log both a writer and a majority have acked. The majority counts because
  ///   this node may be as distant as that writer, and next to it.
  mutating func noteAcks(nowMicroseconds now: UInt64, acked: (OriginIndex) -> UInt64) {
    guard let (sequence, since) = probe else { return }
    for index in records.indices { records[index].strikes.removeAll { now >= $0.at + Self.memoryMicroseconds } }
    let (trip, needed) = (now - since, Self.strikesMin + Self.usualFactor * usualStrikes { acked($0) >= sequence })
    var isAnswered = true
    for index in records.indices {
      let slow = records[index].strikes.count { $0.waited >= trip + max(trip, dropAfterMicroseconds) }
      guard slow >= needed else { continue }
      if acked(records[index].writer) >= sequence { records[index].isLimping = true } else { isAnswered = false }
    }
    if isAnswered || trip >= Self.probeMicrosecondsMax { probe = nil }
  }

  /// The most strikes of a near writer, apart from the worst eighth. Two writers may limp at once in any view.
  private func usualStrikes(hasAnswered: (OriginIndex) -> Bool) -> Int {
    let near = records.filter { hasAnswered($0.writer) || !$0.isOftenSlow }
    return near.map(\.strikes.count).sorted().dropLast(max(2, records.count / 8)).last ?? 0
  }

  /// A verdict holds for one proposal. If that cannot drop the writer, it may have recovered before another can.
  mutating func forgetVerdicts() {
    for index in records.indices where records[index].isLimping { records[index].isLimping = false }
  }
}
