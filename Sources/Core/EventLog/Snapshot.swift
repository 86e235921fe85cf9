import Primitives

/// A complete snapshot. It is stored and sent in pieces of `Limits.snapshotPieceBytes`; the last one may be shorter.
///
/// It keeps its bytes in the arrays in which it got them, and cuts a piece on demand. So a new snapshot shares the
/// book's memory, and one from a file is never in memory twice.
public struct Snapshot: Equatable, Sendable {
  public let info: SnapshotInfo
  /// Up to where it stands for an origin's log, by place in the register; its bytes have the same.
  public let bases: [LogBase]
  private let runs: [[UInt8]]
  /// For each piece, where it begins in `runs`.
  private let starts: [(run: Int, offset: Int)]

  /// - Parameter pieces: its bytes in order, cut anywhere.
  public init(info: SnapshotInfo, bases: [LogBase], pieces: [[UInt8]]) {
    var (starts, offset) = ([(run: Int, offset: Int)](), 0)
    for (run, bytes) in pieces.enumerated() {
      while offset < bytes.count {
        starts.append((run, offset))
        offset += Limits.snapshotPieceBytes
      }
      offset -= bytes.count
    }
    (self.info, self.bases, runs, self.starts) = (info, bases, pieces, starts)
  }

  package var pieceIndices: Range<Int> { starts.indices }

  /// Empty after the last one.
  package func piece(_ index: Int) -> [UInt8] {
    guard pieceIndices.contains(index) else { return [] }
    var (piece, (run, offset)) = ([UInt8](), starts[index])
    while run < runs.count, case let missing = Limits.snapshotPieceBytes - piece.count, missing > 0 {
      piece += runs[run][offset...].prefix(missing)
      (run, offset) = (run + 1, 0)
    }
    return piece
  }

  /// - Complexity: O(bytes).
  public var pieces: [[UInt8]] { pieceIndices.map(piece) }

  /// - Complexity: O(bytes), unless it got them in one array.
  public var bytes: [UInt8] {
    if runs.count == 1 { return runs[0] }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(runs.reduce(0) { $0 + $1.count })
    for run in runs { bytes += run }
    return bytes
  }

  /// Whether the bytes have the hash that `info` names. It copies nothing.
  package var isIntact: Bool {
    let sha = SHA256()
    sha.begin()
    for run in runs { sha.update(run) }
    return sha.finish() == info.hash
  }

  public static func == (left: Snapshot, right: Snapshot) -> Bool {
    left.info == right.info && left.bases == right.bases && left.bytes == right.bytes
  }
}
