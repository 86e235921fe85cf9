import Primitives

/// Canonical bytes in pieces of one size, so that nothing large is ever copied to make room for more.
package struct PieceWriter: Sendable {
  /// Bytes of every piece but the last, unless `share` has added some.
  package let pieceBytes: Int
  package private(set) var pieces: [[UInt8]] = []
  /// The bytes after them; `cut` keeps it below a piece and a record.
  package var open: ByteWriter
  /// The bytes in `pieces`.
  private var closedCount = 0

  /// - Precondition: `pieceBytes` is positive.
  package init(pieceBytes: Int) {
    precondition(pieceBytes > 0, "a piece has bytes")
    self.pieceBytes = pieceBytes
    open = ByteWriter(reserving: pieceBytes + 512)
  }

  package var count: Int { closedCount + open.count }

  @inline(__always) package mutating func cut() { if open.count >= pieceBytes { cutFull() } }

  @inline(never) private mutating func cutFull() {
    var next = ByteWriter(reserving: pieceBytes + 512)
    while open.count >= pieceBytes {
      next.bytes.append(contentsOf: open.bytes[pieceBytes...])
      open.bytes.removeLast(open.count - pieceBytes)
      close(open.bytes)
      open = next
      next = ByteWriter(reserving: pieceBytes + 512)
    }
  }

  /// Adds bytes as a piece of their own, without copying them.
  mutating func share(_ bytes: [UInt8]) {
    cut()
    if open.count > 0 { close(open.bytes.withUnsafeBytes { [UInt8]($0) }) }
    open.bytes.removeAll(keepingCapacity: true)
    close(bytes)
  }

  private mutating func close(_ piece: [UInt8]) {
    pieces.append(piece)
    closedCount += piece.count
  }

  /// All pieces; the last one may be short, and is left out if it is empty.
  package consuming func finish() -> [[UInt8]] {
    cut()
    return open.count == 0 ? pieces : pieces + [open.bytes]
  }
}
