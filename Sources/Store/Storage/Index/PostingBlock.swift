import Primitives

/// The description of one block of postings, which is one row of `index_blocks`. A chunk's directory lists the
/// descriptions of its blocks.
///
/// The row stores each field of each posting as an offset from `low`, in as many bytes as the offset of `high` needs.
struct PostingBlock {
  static let byteCount = 80

  var id: Int64 = 0
  let count: Int
  /// The least and the greatest value of each field.
  let low: Posting
  let high: Posting

  /// - Precondition: there is a posting.
  init(describing postings: ArraySlice<Posting>) {
    var (low, high) = (postings[postings.startIndex], postings[postings.startIndex])
    for posting in postings {
      (low, high) = (low.combined(with: posting, by: min), high.combined(with: posting, by: max))
    }
    (count, self.low, self.high) = (postings.count, low, high)
  }

  // MARK: In a directory

  init(in directory: UnsafeRawBufferPointer, at start: Int) {
    func word(_ index: Int) -> UInt64 { directory.word(at: start + 8 * index) }
    (id, count) = (word(0).stored, Int(UInt16(truncatingIfNeeded: word(1))))
    low = Posting(key: word(2), stamp: word(3), number: word(4), renaming: word(5))
    high = Posting(key: word(6), stamp: word(7), number: word(8), renaming: word(9))
  }

  func write(to directory: inout ByteWriter) {
    directory.writeFixed(id)
    directory.writeFixed(UInt64(count))
    for bound in [low, high] {
      for word in [bound.key, bound.stamp, bound.number, bound.renaming] { directory.writeFixed(word) }
    }
  }

  // MARK: Its postings

  private var widths: Posting { high.combined(with: low) { UInt64(71 - ($0 &- $1).leadingZeroBitCount) / 8 } }

  /// Where the fields after the key begin, and the length of a posting.
  private var layout: (stamp: Int, number: Int, renaming: Int, length: Int) {
    let widths = widths
    let renaming = widths.key + widths.stamp + widths.number
    return (Int(widths.key), Int(widths.key + widths.stamp), Int(renaming), Int(renaming + widths.renaming))
  }

  /// Whole words, and a spare one: every field is written and read as a word.
  private var packedBytes: Int { (count * layout.length + 7) / 8 * 8 + 8 }

  func pack(_ postings: ArraySlice<Posting>) -> [UInt8] {
    let layout = layout
    var packed = ByteWriter(reserving: packedBytes + 8).bytes
    packed.append(contentsOf: repeatElement(0, count: packedBytes))
    packed.withUnsafeMutableBytes { bytes in
      var start = 0
      for posting in postings {
        let distance = posting.combined(with: low) { ($0 &- $1).littleEndian }
        bytes.storeBytes(of: distance.key, toByteOffset: start, as: UInt64.self)
        bytes.storeBytes(of: distance.stamp, toByteOffset: start &+ layout.stamp, as: UInt64.self)
        bytes.storeBytes(of: distance.number, toByteOffset: start &+ layout.number, as: UInt64.self)
        bytes.storeBytes(of: distance.renaming, toByteOffset: start &+ layout.renaming, as: UInt64.self)
        start &+= layout.length
      }
    }
    return packed
  }

  /// Appends the postings that have one of the keys.
  /// - Returns: false if the bytes are not those of this block.
  func unpack(_ bytes: UnsafeRawBufferPointer, keys: ClosedRange<UInt64>, into postings: inout [Posting]) -> Bool {
    guard bytes.count == packedBytes else { return false }
    let (layout, masks) = (layout, widths.combined(with: low) { width, _ in ~(UInt64.max << (8 * width)) })
    let (firstKey, keySpan) = (keys.lowerBound, keys.upperBound - keys.lowerBound)
    for index in 0..<count {
      let start = index &* layout.length
      let key = low.key &+ bytes.word(at: start) & masks.key
      guard key &- firstKey <= keySpan else { continue }
      let words = Posting(
        key: bytes.word(at: start), stamp: bytes.word(at: start &+ layout.stamp),
        number: bytes.word(at: start &+ layout.number), renaming: bytes.word(at: start &+ layout.renaming))
      postings.append(words.combined(with: masks, by: &).combined(with: low, by: &+))
    }
    return true
  }
}

/// The checksum at the end of every stored value of the index by account. SQLite has no checksums of its own, and a
/// flipped bit in the index would hide rows from queries.
enum IndexChecksum {
  /// - Precondition: whole words.
  static func appended(to bytes: consuming [UInt8]) -> [UInt8] {
    let sum = bytes.withUnsafeBytes(sum)
    withUnsafeBytes(of: sum.littleEndian) { bytes.append(contentsOf: $0) }
    return bytes
  }

  /// - Returns: nil if the checksum does not fit.
  static func removed(from bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
    guard bytes.count >= 8, bytes.count.isMultiple(of: 8) else { return nil }
    let content = UnsafeRawBufferPointer(rebasing: bytes.dropLast(8))
    return sum(content) == bytes.word(at: content.count) ? content : nil
  }

  private static func sum(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
    var sum: UInt64 = 1
    for index in 0..<bytes.count / 8 {
      sum = ((sum << 29 | sum >> 35) ^ bytes.word(at: 8 &* index)) &* 0x9E37_79B9_7F4A_7C15
    }
    return sum
  }
}

extension UnsafeRawBufferPointer {
  @inline(__always) func word(at offset: Int) -> UInt64 {
    UInt64(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
  }
}
