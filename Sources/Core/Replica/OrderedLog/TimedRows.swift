import DequeModule
import Primitives

/// The newest rows of a few numbers, each with its time.
///
/// A row is stored as its difference from the one before, so a number takes a byte or two. Rows lie in small blocks,
/// and leave a block at a time; growing copies none of them.
struct TimedRows: Sendable {
  /// The time in milliseconds comes first.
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
  /// Oldest first. All but the last are full.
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
    // A copy has no spare capacity.
    if let full = blocks.last { blocks[blocks.count - 1].writer.bytes = full.writer.bytes.withUnsafeBytes(Array.init) }
    while let then = blocks.first?.last[0], count > rowsMax || now > then && now - then > keptMilliseconds {
      blocks.removeFirst()
      count -= Self.rowsPerBlock
    }
    blocks.append(Block())
  }

  /// Oldest first. Of a block that is damaged in memory, the rows that can be read.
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
