import EventLog
import Gossip
import Primitives

struct LogRepairs: Sendable {
  static let listMax = 64

  var list: [LogRepair] = []
  /// Findings for logs that recovery cut off at damage. The rest of these logs arrives by normal replication.
  var lostEnds: [UInt64] = []
  /// A repair has failed in the scrubber's present pass, which may be past that place.
  var isPassSpoiled = false

  /// Whether there is room for another one, and nothing of it is being repaired.
  func canTake(_ hole: LogHole) -> Bool {
    list.count < Self.listMax
      && !list.contains {
        $0.hole.origin == hole.origin && $0.hole.before.sequence < hole.through
          && hole.before.sequence < $0.hole.through
      }
  }

  /// The repair that lacks exactly this batch next.
  func place(for batch: BatchHeader) -> Int? {
    list.firstIndex { !$0.isStoring && $0.filler.needs(batch) }
  }
}

/// A damaged part of the stored log that is being fetched again from peers.
struct LogRepair: Sendable {
  /// The interval between requests. Each goes to a different peer.
  static let askMicroseconds: UInt64 = 300_000
  /// After this many unanswered requests, the operator is notified.
  static let fruitlessMax: UInt64 = 20
  /// The interval after that: a peer that has the batches may come back at any time.
  static let patientMicroseconds: UInt64 = 5_000_000
  /// More is not held in memory: a larger hole is filled from its beginning on, piece by piece.
  static let pieceBytesMax = 4 * 1024 * 1024

  private(set) var filler: HoleFiller
  let finding: UInt64
  private var bytes = 0
  /// Bytes received since the last request.
  private var answeredBytes = 0
  private var queries: UInt64 = 0
  private(set) var fruitless: UInt64 = 0
  private var nextMicroseconds: UInt64 = 0
  /// A piece is being stored, or the repair is being abandoned.
  private(set) var isStoring = false
  /// Peers that have compacted this part away.
  private var lacking: [PeerIndex] = []

  init(_ hole: LogHole, finding: UInt64) {
    filler = HoleFiller(hole)
    self.finding = finding
  }

  /// The part that is not stored yet.
  var hole: LogHole { filler.hole }

  /// Whether it is time to ask. An answer as long as answers get has more behind it.
  func isDue(nowMicroseconds now: UInt64) -> Bool {
    !isStoring && (answeredBytes >= Limits.deltaBytesPerRoundMax / 2 || now >= nextMicroseconds)
  }

  /// - Returns: whom to ask for what; nil if nobody is there.
  mutating func ask(_ peers: [PeerIndex], nowMicroseconds now: UInt64) -> (peer: PeerIndex, range: LogRange)? {
    fruitless += 1
    answeredBytes = 0
    nextMicroseconds = now + (fruitless <= Self.fruitlessMax ? Self.askMicroseconds : Self.patientMicroseconds)
    guard !peers.isEmpty else { return nil }
    defer { queries += 1 }
    let range = LogRange(origin: hole.origin, from: filler.head.sequence + 1, through: hole.through)
    return (peers[Int(queries % UInt64(peers.count))], range)
  }

  /// - Returns: the batch, if what has come is enough to be put in place.
  mutating func receive(_ sealed: SealedBatch, _ sha: SHA256) -> Batch? {
    guard let batch = filler.next(sealed, sha) else { return nil }
    filler.batches.append(batch)
    bytes += batch.bytes.count
    answeredBytes += batch.bytes.count
    return batch.lastSequence == hole.through || bytes >= Self.pieceBytesMax ? batch : nil
  }

  /// Signature and chain decide: if a peer has sent something else, another one is asked.
  /// - Parameter isSigned: by the author, up to the last batch.
  /// - Returns: what to put in place; nil if it does not fit, and is forgotten.
  mutating func finishPiece(isSigned: Bool, _ sha: SHA256) -> (hole: LogHole, batches: [Batch])? {
    guard isSigned, let part = filler.filledPart(sha) else {
      (filler, bytes) = (HoleFiller(hole), 0)
      return nil
    }
    fruitless = 0
    isStoring = true
    return (part, filler.batches)
  }

  /// A piece is stored; the hole now starts after it.
  mutating func continueAfter(_ head: Head) {
    var rest = hole
    rest.before = head
    (filler, bytes) = (HoleFiller(rest), 0)
    nextMicroseconds = 0
    isStoring = false
  }

  /// Records that a peer has compacted this part away.
  /// - Returns: whether all peers have; the repair is then abandoned.
  mutating func isLacking(at peer: PeerIndex, of peers: [PeerIndex], majority: Int) -> Bool {
    if !lacking.contains(peer) { lacking.append(peer) }
    nextMicroseconds = 0
    isStoring = peers.allSatisfy { lacking.contains($0) } && peers.count + 1 >= majority
    return isStoring
  }

  /// The repair could not be abandoned yet, so it continues.
  mutating func resume(nowMicroseconds now: UInt64) {
    isStoring = false
    lacking.removeAll()
    fruitless = max(fruitless, Self.fruitlessMax)
    nextMicroseconds = now + Self.patientMicroseconds
  }
}

/// Repairs damaged batches: peers have them, and the hash chain identifies them.
extension Replica {
  // MARK: Detection

  /// The scrubber of the stored log has found something, or the start has: then the log ends before it.
  mutating func logDamaged(_ hole: LogHole, cleanMilliseconds: UInt64?) {
    guard orderedLog.isKnown(hole.origin), seam(.selfRepair, hole.through > hole.before.sequence) else { return }
    // Batches beyond the end of the log arrive by normal replication.
    let isEnd = hole.before.sequence >= orderedLog[hole.origin].held.sequence
    if !isEnd {
      guard health.logRepairs.canTake(hole) else { return }
      // Rows beyond the end of a sealed log are not part of it.
      if let end = orderedLog[hole.origin].end, hole.through > end { return }
    }
    let number = findingOfLog(hole, cleanMilliseconds: cleanMilliseconds)
    if isEnd {
      health.logRepairs.lostEnds.append(number)
    } else {
      health.logRepairs.list.append(LogRepair(hole, finding: number))
    }
  }

  /// Before a restart it may have been noticed already.
  private mutating func findingOfLog(_ hole: LogHole, cleanMilliseconds: UInt64?) -> UInt64 {
    let first = hole.before.sequence + 1
    let known = health.findings.findings.first {
      isAbandoned($0) && $0.entry.origin == hole.origin && $0.entry.sequence <= hole.through
        && max($0.entry.sequence, $0.lastSequence) >= first
    }
    if let known {
      change(known.number) {
        $0.entry.sequence = first
        $0.lastSequence = hole.through
      }
      return known.number
    }
    var finding = newFinding(.logDamage, .noticed)
    finding.entry = Dot(origin: hole.origin, sequence: first)
    finding.lastSequence = hole.through
    // Without a clean pass, the damage is only known to be younger than the entries.
    let written = orderedLog[hole.origin].entry(at: first) ?? orderedLog[hole.origin].entry(at: first - 1)
    finding.cleanMilliseconds = cleanMilliseconds ?? written.map { min($0.stamp.milliseconds, clock.ownMilliseconds) }
    // Every reader of the stored log checks its hash chain.
    finding.wrongAnswers = WrongAnswers()
    add(finding)
    return finding.number
  }

  /// Whether a finding is open with no repair in progress: it predates a restart, or was detected during startup.
  private func isAbandoned(_ finding: Finding) -> Bool {
    finding.cause == .logDamage && finding.state.isOpen
      && !health.logRepairs.list.contains { $0.finding == finding.number }
  }

  /// A scrub has covered the whole log. Findings without a repair in progress are resolved.
  mutating func logScrubbed() {
    defer { health.logRepairs.isPassSpoiled = false }
    guard !health.logRepairs.isPassSpoiled else { return }
    closeFindings(health.findings.findings.filter { isAbandoned($0) }.map(\.number))
  }

  /// Once a log goes as far as it did, or as others' do.
  private mutating func closeFindings(_ numbers: [UInt64]) {
    guard !numbers.isEmpty else { return }
    let isWhole = isReady && missingEntries == 0
    for finding in numbers.compactMap({ health.findings[$0] }) {
      let origin = finding.entry.origin
      let isThere = orderedLog.isKnown(origin) && orderedLog[origin].durable >= finding.lastSequence
      guard isWhole || isThere else { continue }
      health.logRepairs.lostEnds.removeAll { $0 == finding.number }
      change(finding.number) { $0.state = .repaired }
    }
  }

  /// Whether an author has signed a stored batch, as far as its hash column is right.
  public func isSigned(_ row: LogRow, by origin: OriginIndex) -> Bool {
    guard let hash = row.hash, let signature = row.signature else { return false }
    return isValid(signature, view: row.view, origin: origin, head: Head(sequence: row.lastSequence, hash: hash))
  }

  // MARK: Fetching it

  mutating func tickLogRepairs() {
    closeFindings(health.logRepairs.lostEnds)
    // Nobody goes over the stored log then.
    if configuration.scrubMicroseconds == 0 { logScrubbed() }
    let micros = now.monotonicMicroseconds
    for index in health.logRepairs.list.indices where health.logRepairs.list[index].isDue(nowMicroseconds: micros) {
      if let (peer, range) = health.logRepairs.list[index].ask(gossip.connectedPeers, nowMicroseconds: micros) {
        send(.request(range), to: peer)
      }
      guard health.logRepairs.list[index].fruitless == LogRepair.fruitlessMax else { continue }
      change(health.logRepairs.list[index].finding) { finding in
        finding.state = .unreconciled
        finding.attempts = LogRepair.fruitlessMax
      }
    }
  }

  /// A peer has the requested batches only as part of a snapshot. If no peer has them, no peer needs them: this node's
  /// log may start after them too, given a snapshot that covers them.
  mutating func logLacks(_ origin: OriginIndex, _ through: UInt64, at peer: PeerIndex) {
    let index = health.logRepairs.list.firstIndex {
      $0.hole.origin == origin && !$0.isStoring && $0.filler.head.sequence < through
    }
    guard let index else { return }
    let peers = gossip.connectedPeers
    if health.logRepairs.list[index].isLacking(at: peer, of: peers, majority: view.majority) {
      effects.append(.beginLog(after: health.logRepairs.list[index].hole))
    }
  }

  /// - Returns: whether the batch is a part of what is missing.
  mutating func takeForRepair(_ sealed: SealedBatch, _ header: BatchHeader) -> Bool {
    guard let index = health.logRepairs.place(for: header) else { return false }
    guard let last = health.logRepairs.list[index].receive(sealed, sha) else { return true }
    let isSigned = isSigned(last)
    if let (hole, batches) = health.logRepairs.list[index].finishPiece(isSigned: isSigned, sha) {
      effects.append(.repairLog(hole, batches))
    }
    return true
  }

  // MARK: Putting it in place

  /// The store's log begins above it now, or there is no snapshot to stand on yet: the next one that is made here will
  /// do.
  mutating func logBegun(after hole: LogHole, _ isDone: Bool) {
    guard let index = health.logRepairs.list.firstIndex(where: { $0.hole == hole }) else { return }
    let finding = health.logRepairs.list[index].finding
    if isDone {
      health.logRepairs.list.remove(at: index)
      change(finding) { $0.state = .outlived }
    } else {
      health.logRepairs.list[index].resume(nowMicroseconds: now.monotonicMicroseconds)
      if health.findings[finding]?.state != .unreconciled { change(finding) { $0.state = .unreconciled } }
    }
  }

  /// The store has put it in place, or could not.
  mutating func logRepaired(_ hole: LogHole, _ isDone: Bool) {
    let index = health.logRepairs.list.firstIndex {
      $0.isStoring && $0.hole.origin == hole.origin && $0.hole.before == hole.before
    }
    guard let index else { return }
    if isDone, hole.through < health.logRepairs.list[index].hole.through, let end = hole.end {
      return health.logRepairs.list[index].continueAfter(Head(sequence: hole.through, hash: end))
    }
    let finding = health.logRepairs.list.remove(at: index).finding
    // The log has changed there meanwhile; the next pass of the scrubber finds what is damaged still.
    guard isDone else { return health.logRepairs.isPassSpoiled = true }
    change(finding) { $0.state = .repaired }
  }
}
