import EventLog
import Gossip
import Primitives
import Replica

/// Serves the stored log to peers, reads it for rebuilds, scrubs it and repairs it.
extension Runtime {
  // MARK: Serving

  /// Answers a request from memory if it reaches back that far, else from disk.
  func serve(_ range: LogRange, to peer: PeerIndex) {
    var through = range.from - 1
    let bytesMax = Limits.deltaBytesPerRoundMax
    if let recent = replica.recentBatches(range, bytesMax: bytesMax) {
      for batch in recent {
        host.send(.batch(batch.sealed), to: peer)
        through = batch.lastSequence
      }
    } else if let base = host.disk.base(of: range.origin)?.head.sequence, range.from <= base {
      return host.send(.snapshot(.compacted(origin: range.origin, through: base)), to: peer)
    } else {
      let start = replica.chainStart(of: range.origin)
      for sealed in host.disk.soundBatches(range, chainStart: start, bytesMax: bytesMax) {
        host.send(.batch(sealed), to: peer)
        if let header = try? BatchHeader(canonicalBytes: sealed.bytes) { through = header.lastSequence }
      }
    }
    host.send(.served(origin: range.origin, through: through), to: peer)
  }

  // MARK: Reading it a second time

  /// Gives the replica the next piece of its log for a rebuild.
  package func read(_ reading: LogReading) { input(.logRead(piece(reading))) }

  private func piece(_ reading: LogReading) -> LogPiece {
    var piece = LogPiece(rebuild: reading.rebuild)
    do {
      if reading.isStart {
        piece.base = base(of: reading.snapshots)
        piece.isBaseless = piece.base == nil && host.disk.isCompacted
        if piece.isBaseless { return piece }
        reader = try host.disk.reader(from: piece.base?.bases ?? []) { [unowned self] in replica.chainStart(of: $0) }
      }
      var entries = 0
      while entries < reading.entriesMax {
        guard let batch = try reader?.next() else {
          piece.isEnd = true
          break
        }
        entries += batch.entries.count
        piece.batches.append(batch)
      }
    } catch {
      host.noticed(.unreadable("\(error)"))
      piece.isEnd = true
    }
    piece.damages = reader?.damages ?? []
    if piece.isEnd { reader = nil }
    return piece
  }

  /// The first snapshot that can be read and is what was written.
  package func base(of infos: [SnapshotInfo]) -> StateBox? {
    for info in infos where host.disk.snapshots.contains(info) {
      do {
        let bytes = try host.disk.snapshot(info).bytes
        return StateBox(try SnapshotContents(info, bytes, cluster: cluster, origins: replica.originCount))
      } catch {
        host.noticed(.snapshotDamaged(number: info.number, reason: "\(error)"))
      }
    }
    return nil
  }

  // MARK: Scrubbing and repair

  /// Scrubs a slice of the stored log, if one is due.
  /// - Parameters:
  ///   - bytesMax: roughly how much to read; at least one batch is read.
  ///   - passMicroseconds: the scrub interval. The log is scrubbed at most five times in that time.
  package func scrubLog(bytesMax: Int, passMicroseconds: UInt64) {
    let now = host.now()
    guard isDiskIdle, !replica.isPaused(at: now) else { return }
    // A replica that makes its book again needs to know of every hole.
    guard scrub.isDue(now.monotonicMicroseconds, isUrgent: replica.healthState != .sound) else { return }
    let passes = scrub.scrubber.passes
    scrub.begunMilliseconds = scrub.begunMilliseconds ?? now.wallMilliseconds
    scrub.scrubber.seam = replica.seam
    let disk = host.disk
    let holes = disk.scrub(
      &scrub.scrubber,
      start: { [self] in disk.base(of: $0)?.head ?? Head(sequence: 0, hash: replica.chainStart(of: $0)) },
      end: { [self] in replica.durableHead(of: $0) }, isSigned: { [self] in replica.isSigned($1, by: $0) },
      bytesMax: bytesMax)
    guard let holes else { return scrub.scrubber = LogScrubber() }
    for hole in holes { input(.logDamaged(hole, cleanMilliseconds: scrub.cleanMilliseconds)) }
    if !holes.isEmpty { scrub.hasFoundDamage = true }
    guard scrub.scrubber.passes > passes else { return }
    scrub.endPass(now.monotonicMicroseconds, passMicroseconds: passMicroseconds)
    input(.logScrubbed)
  }

  func beginLog(after hole: LogHole) {
    guard let isDone = host.disk.beginLog(after: hole) else { return }
    if isDone { input(.snapshotsKept(host.disk.snapshots)) }
    input(.logBegun(after: hole, isDone))
  }
}

/// Schedules the next scrub of the stored log.
struct ScrubPace {
  /// Between two slices: of small batches some 2,000 a second, more than single orders make.
  private static let sliceMicroseconds: UInt64 = 50_000
  /// In one scrub interval, a short log is gone over at most so often.
  private static let passesMax: UInt64 = 5

  var scrubber = LogScrubber()
  private var lastSlice: UInt64 = 0
  /// When the current pass began, or when the next pass may begin.
  private var passStart: UInt64 = 0
  /// Damage was found in this pass. Earlier rows may be damaged too, so the next pass starts at once.
  var hasFoundDamage = false
  /// The wall-clock start of the current pass, and those of the newest clean passes, oldest first.
  var begunMilliseconds: UInt64?
  private var cleanStarts: [UInt64] = []

  /// When the part that the current pass finds damaged was last known to be clean.
  var cleanMilliseconds: UInt64? {
    guard scrubber.hasFoundRareDamage else { return cleanStarts.last }
    return cleanStarts.count == LogScrubber.passesPerSignature ? cleanStarts.first : nil
  }

  mutating func isDue(_ now: UInt64, isUrgent: Bool) -> Bool {
    guard now >= lastSlice + Self.sliceMicroseconds, now >= passStart || isUrgent else { return false }
    lastSlice = now
    return true
  }

  mutating func endPass(_ now: UInt64, passMicroseconds: UInt64) {
    // An urgent pass begins early, and must not postpone the later ones.
    passStart = hasFoundDamage ? now : max(now, min(now, passStart) + passMicroseconds / Self.passesMax)
    if let begun = begunMilliseconds.take(), !hasFoundDamage {
      if cleanStarts.count == LogScrubber.passesPerSignature { cleanStarts.removeFirst() }
      cleanStarts.append(begun)
    }
    hasFoundDamage = false
  }
}
