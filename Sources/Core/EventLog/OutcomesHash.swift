import OrderBook
import Primitives

/// Hashes the events that the entries of a checkpoint's interval caused. All history tables and reports are derived
/// from the entries and these events.
///
/// It hashes the raw words of the `EventTape`, because packing them would cost more than hashing them.
struct OutcomesHash: ~Copyable {
  private static let tag = Array("rialto.checkpoint.outcomes.1".utf8)
  private static var bufferWords: Int { 1_024 }

  private let sha = SHA256()
  private let buffer = UnsafeMutablePointer<UInt64>.allocate(capacity: bufferWords)
  private var count = 0
  private var isOpen = false

  deinit { buffer.deallocate() }

  /// - Parameter entry: its place in the interval, from 1.
  @inline(__always) mutating func absorb(_ events: EngineEvents, ofEntry entry: UInt64) {
    let words = events.words
    guard !words.isEmpty else { return }
    put(entry &<< 32 | UInt64(words.count))
    for word in words { put(word) }
  }

  /// Ends the interval.
  /// - Returns: nil if it had no event.
  mutating func finish() -> Hash256? {
    guard count > 0 else { return nil }
    drain()
    isOpen = false
    return sha.finish()
  }

  @inline(__always) private mutating func put(_ word: UInt64) {
    if count == Self.bufferWords { drain() }
    buffer[count] = word.littleEndian
    count &+= 1
  }

  @inline(never) private mutating func drain() {
    if !exchange(&isOpen, with: true) {
      sha.begin()
      sha.update(Self.tag)
    }
    sha.update(UnsafeRawBufferPointer(start: buffer, count: count * MemoryLayout<UInt64>.size))
    count = 0
  }
}
