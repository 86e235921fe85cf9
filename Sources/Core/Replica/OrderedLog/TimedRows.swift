import DequeModule
import Primitives

/// A compact, bounded time series in memory. Each row holds a time and a few integers, and the oldest rows are evicted.
///
/// Rows are delta-encoded, so a number that changes little takes only a byte or two. They are stored in small blocks
/// and evicted a block at a time, so growing never copies the whole series.
struct TimedRows: Sendable {
  /// Column 0 is the time in milliseconds.
  typealias Row = SIMD8<UInt64>
  static let rowsPerBlock = 256

  struct Block: Sendable {
    fileprivate var writer = ByteWriter()
    fileprivate(set) var last = Row.zero

    var byteCount: Int { writer.count }

    fileprivate mutating func append(_ row: Row, columns: Int) {
      for column in 0..<columns { writer.writeSigned(Int64(bitPattern: row[column] &- last[column])) }
      last = row
    }
  }

  private let columns: Int
  private let rowsMax: Int
  private let keptMilliseconds: UInt64
  /// The blocks, oldest first. All but the last block are full.
  private(set) var blocks: Deque<Block> = []
  private var count = 0

  init(columns: Int, rowsMax: Int, keptMilliseconds: UInt64) {
    (self.columns, self.rowsMax, self.keptMilliseconds) = (columns, rowsMax, keptMilliseconds)
  }

  mutating func append(_ row: Row) {
    if count.isMultiple(of: Self.rowsPerBlock) { beginBlock(atMilliseconds: row[0]) }
    blocks[blocks.count - 1].append(row, columns: columns)
    count += 1
  }

  private mutating func beginBlock(atMilliseconds now: UInt64) {
    // Copy the bytes of the full block, to free the spare capacity of its buffer.
    if let full = blocks.last { blocks[blocks.count - 1].writer.bytes = full.writer.bytes.withUnsafeBytes(Array.init) }
    while let blockEnd = blocks.first?.last[0], count > rowsMax || now > blockEnd && now - blockEnd > keptMilliseconds {
      blocks.removeFirst()
      count -= Self.rowsPerBlock
    }
    blocks.append(Block())
  }

  /// Decodes the rows of a block, oldest first. If the block is corrupted in memory, returns the rows that still
  /// decode.
  func rows(of block: Block) -> [Row] {
    var rows: [Row] = []
    rows.reserveCapacity(Self.rowsPerBlock)
    try? block.writer.bytes.withReader { (reader) throws(CodecError) in
      var row = Row.zero
      while reader.remaining > 0 {
        for column in 0..<columns { row[column] &+= UInt64(bitPattern: try reader.readSigned("difference")) }
        rows.append(row)
      }
    }
    return rows
  }
}
