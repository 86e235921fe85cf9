import EventLog
import Gossip
import Primitives
import Replica

/// Snapshots: written between turns, served, and started from.
extension Runtime {
  /// Pieces that are written for each tick: half a megabyte, a few milliseconds.
  private static var piecesPerTick: Int { 4 }
  /// A disk that is busy with the history tables takes pieces only between two runs, which may be seconds apart. It
  /// then gets the pieces of all the ticks that it has missed, up to 32 MiB.
  private static var piecesAtOnceMax: Int { 256 }
  private static var compactionMicroseconds: UInt64 { 250_000 }

  /// Writes more of the pending snapshot, and drops entries that no restart needs.
  package func keepSnapshots() {
    // A repair needs its snapshot and the log after it, and a restart must not begin at a later one.
    guard replica.healthState.serves else { return }
    writeSnapshot()
    let now = host.now()
    guard let retainedEntries, now.monotonicMicroseconds >= lastCompactionMicroseconds + Self.compactionMicroseconds
    else { return }
    lastCompactionMicroseconds = now.monotonicMicroseconds
    guard let unneeded = replica.unneededEntries(now) else { return }
    host.disk.compact(retaining: retainedEntries, of: unneeded)
  }

  private func writeSnapshot() {
    guard let (snapshot, waiting) = snapshotInFlight else { return }
    let count = min(waiting.count + Self.piecesPerTick, Self.piecesAtOnceMax)
    let due = snapshot.pieceIndices.dropFirst(waiting.lowerBound).prefix(count)
    if !due.isEmpty {
      let isTaken = host.disk.write(snapshot, pieces: due)
      snapshotInFlight?.waiting = isTaken ? due.upperBound..<due.upperBound : due
      return
    }
    // The entries that the snapshot covers must be on disk first.
    let isStored = snapshot.bases.enumerated().allSatisfy { place, base in
      host.disk.end(of: OriginIndex(UInt32(place))) >= base.head.sequence
    }
    guard isStored, host.disk.finish(snapshot) else { return }
    snapshotInFlight = nil
    host.noticed(.snapshotKept(snapshot.info))
    input(.snapshotsKept(host.disk.snapshots))
  }

  func servePiece(of info: SnapshotInfo, at offset: UInt64, to peer: PeerIndex) {
    guard let bytes = host.disk.piece(of: info, at: offset) else { return }
    host.send(.snapshot(.piece(hash: info.hash, offset: offset, bytes: bytes)), to: peer)
  }

  func dropSnapshots(after number: UInt64) {
    guard host.disk.dropSnapshots(after: number) else { return }
    if let under = snapshotInFlight, under.snapshot.info.number > number { snapshotInFlight = nil }
    input(.snapshotsKept(host.disk.snapshots))
  }

  /// Puts what was fetched on disk; another replica starts from it.
  func install(
    _ snapshot: Snapshot, ends: [(origin: OriginIndex, sequence: UInt64)], records: [(key: String, value: [UInt8])]
  ) {
    do throws(CodecError) {
      let contents = try SnapshotContents(snapshot.info, snapshot.bytes, cluster: cluster, origins: Limits.originsMax)
      guard host.disk.install(snapshot, contents, ends: ends, records: records) else { return }
    } catch {
      // The replica has checked it.
      return host.halt("snapshot \(snapshot.info.number) cannot be read: \(error)")
    }
    host.noticed(.snapshotInstalled(snapshot.info))
    host.mustRecover()
  }
}
