import EventLog
import Primitives
import TestSupport
import Testing

@Suite(.takesTurns) struct SnapshotPieceTests {
  private let info = SnapshotInfo(number: 1, checkpointHash: .zero, entries: 0, byteCount: 0, hash: .zero)

  @Test(arguments: UInt64(1)...20) func piecesHaveOneSizeWhereverTheBytesWereCut(seed: UInt64) {
    var generator = SeededGenerator(seed: seed)
    let size = Limits.snapshotPieceBytes
    let lengths = [0, 1, 4_000, size - 1, size, size + 1, 2 * size]
    let runs = (0..<generator.pick(0...6)).map { _ in
      (0..<lengths[generator.pick(0...6)]).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
    }
    let (snapshot, bytes) = (Snapshot(info: info, bases: [], pieces: runs), Array(runs.joined()))
    #expect(snapshot.pieces == stride(from: 0, to: bytes.count, by: size).map { Array(bytes[$0...].prefix(size)) })
    #expect(snapshot.piece(snapshot.pieceIndices.upperBound).isEmpty)
    #expect(snapshot.bytes == bytes && snapshot == Snapshot(info: info, bases: [], pieces: [bytes]))
  }

  @Test func oneArrayIsNotCopied() {
    let bytes = [UInt8](repeating: 7, count: 300_000)
    let joined = Snapshot(info: info, bases: [], pieces: [bytes]).bytes
    #expect(joined.withUnsafeBytes(\.baseAddress) == bytes.withUnsafeBytes(\.baseAddress))
  }
}
