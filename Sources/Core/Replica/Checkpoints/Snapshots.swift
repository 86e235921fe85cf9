import EventLog
import Gossip
import OrderBook
import Primitives

/// A replica's snapshots: the one being created, those on disk, and the one being fetched from peers.
///
/// A replica fetches a snapshot when no node retains the entries that it is missing.
struct Snapshots {
  /// The interval between queries to the members, while a snapshot is needed.
  static let queryMicroseconds: UInt64 = 250_000
  /// The wait before fetching a snapshot. Another peer may still have the entries that one peer has compacted.
  static let graceMicroseconds: UInt64 = 300_000
  /// If a piece does not arrive within this timeout, it is requested from another node.
  static let patienceMicroseconds: UInt64 = 500_000
  /// Records that are encoded in one tick: about half a millisecond.
  static let recordsPerSlice = 4_096
  /// Another slice is encoded after this many final entries. That bounds the state that the book retains for a
  /// snapshot, even between ticks.
  static let entriesPerSlice = 1_024
  /// The snapshot interval allows one second for this many records of the book, so that each snapshot finishes in time.
  static let recordsPerSecondMax = 250_000
  static let hashedBytesPerTick = 4 * Limits.snapshotPieceBytes
  /// How many unreadable snapshots offered by a majority are remembered; the oldest is evicted.
  static let refusedMax = 8

  /// A snapshot in progress. It begins at a checkpoint boundary, and is then encoded and hashed incrementally.
  struct Making {
    var number: UInt64
    var checkpointHash: Hash256
    var entries: UInt64
    var bases: [LogBase]
    var writer: StateWriter
    var out: PieceWriter
    var deadline: SnapshotDelays.Deadline
    var entriesSinceSlice = 0
    var hashed = 0
    /// The snapshot is not kept until the self-check has completed this many passes.
    var passesMin: UInt64 = 0
    let sha = SHA256()
  }

  struct Fetch {
    var info: SnapshotInfo
    var peer: PeerIndex
    var bytes: [UInt8] = []
    var deadline: UInt64

    var byteCount: UInt64 { UInt64(bytes.count) }
  }

  /// The snapshots on disk, oldest first.
  var kept: [SnapshotInfo]
  var making: Making?
  /// The number of the complete snapshot that the disk is writing.
  var storing: UInt64?
  var delays = SnapshotDelays()
  /// Tests lower it.
  var bytesMax = Limits.snapshotBytesMax
  /// Whether a snapshot has exceeded `bytesMax` since one was stored.
  private(set) var isOversized = false
  /// The number of entries covered by the snapshot from which this replica started.
  var restoredEntries: UInt64 = 0
  /// The logs whose missing entries no peer is known to retain, each with its last missing sequence number.
  var missing: [(origin: OriginIndex, through: UInt64)] = []
  var neededSince: UInt64?
  /// The snapshots that each peer last offered.
  var offers: [(peer: PeerIndex, infos: [SnapshotInfo])] = []
  var fetch: Fetch?
  var refused: [Hash256] = []
  var nextQuery: UInt64 = 0
  /// Whether a snapshot must be fetched in any case, because the book cannot be rebuilt from the local disk.
  var isWanted = false
  /// A snapshot was fetched, and the replica is about to restart from it: further messages no longer matter.
  var isInstalling = false

  init(kept: [SnapshotInfo]) { self.kept = kept }

  /// Doubles the interval until it is long enough for a book of this many records.
  static func seconds(atLeast configured: UInt64, records: Int) -> UInt64 {
    var seconds = max(1, configured)
    while seconds < records / recordsPerSecondMax { seconds *= 2 }
    return seconds
  }

  /// Encodes a slice of the snapshot that is being made.
  /// - Returns: its number, if it has grown too large and is dropped.
  mutating func encodeSome(of engine: inout MatchingEngine) -> UInt64? {
    guard var made = making.take() else { return nil }
    engine.continueWriting(&made.writer, recordsMax: Self.recordsPerSlice, to: &made.out)
    made.entriesSinceSlice = 0
    guard made.out.count <= bytesMax else {
      engine.abandonWriting()
      isOversized = true
      return made.number
    }
    making = made
    return nil
  }

  /// - Returns: whether another slice is due.
  mutating func noteFinal(entries: Int) -> Bool {
    making?.entriesSinceSlice += entries
    return making?.entriesSinceSlice ?? 0 >= Self.entriesPerSlice
  }

  mutating func noteKept(_ infos: [SnapshotInfo]) {
    kept = infos
    guard infos.contains(where: { $0.number == storing }) else { return }
    (storing, isOversized) = (nil, false)
    delays.restart(with: making?.deadline)
  }

  /// Hashes some of the pieces of the snapshot in progress.
  /// - Returns: the snapshot, once it is complete.
  mutating func hashSome() -> Snapshot? {
    guard var made = making.take() else { return nil }
    var left = Self.hashedBytesPerTick
    while left > 0, made.hashed < made.out.pieces.count {
      let piece = made.out.pieces[made.hashed]
      made.sha.update(piece)
      (made.hashed, left) = (made.hashed + 1, left - piece.count)
    }
    guard made.writer.isDone, made.hashed == made.out.pieces.count else {
      making = made
      return nil
    }
    let (byteCount, pieces) = (UInt64(made.out.count), made.out.finish())
    for piece in pieces[made.hashed...] { made.sha.update(piece) }
    let info = SnapshotInfo(
      number: made.number, checkpointHash: made.checkpointHash, entries: made.entries, byteCount: byteCount,
      hash: made.sha.finish())
    return Snapshot(info: info, bases: made.bases, pieces: pieces)
  }

  var isNeeded: Bool { neededSince != nil }

  mutating func forget(_ peer: PeerIndex) {
    offers.removeAll { $0.peer == peer }
    if fetch?.peer == peer { fetch?.deadline = 0 }
  }

  mutating func refuse(_ hash: Hash256) {
    refused.append(hash)
    if refused.count > Self.refusedMax { refused.removeFirst() }
  }

  mutating func endFetch() {
    fetch = nil
    offers.removeAll()
    missing.removeAll()
    neededSince = nil
  }
}
