import NIOCore

/// Reuses one buffer for a channel's small writes, as long as the channel sends each write immediately.
package struct ReusedBuffer {
  /// A short write may occupy this much memory while it waits, yet queue limits count only its bytes.
  package static let bytesMax = 4_096

  private var last = ByteBuffer()

  package init() {}

  /// - Parameter fill: gets room for `count` bytes, and returns how many it has written.
  package mutating func make(atMost count: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Int) -> ByteBuffer {
    let isFree = count <= min(last.capacity, Self.bytesMax) && last.modifyIfUniquelyOwned { $0.clear() } != nil
    var buffer = isFree ? exchange(&last, with: ByteBuffer()) : ByteBufferAllocator().buffer(capacity: count)
    buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: count, fill)
    if count <= Self.bytesMax { last = buffer }
    return buffer
  }

  package mutating func copy(_ bytes: [UInt8]) -> ByteBuffer {
    make(atMost: bytes.count) { room in
      bytes.withUnsafeBytes { room.copyMemory(from: $0) }
      return bytes.count
    }
  }
}
