import Synchronization

/// Permission for a read to allocate memory. It counts against every other claim of the process while it lives.
package final class MemoryClaim: Sendable {
  /// A read this small always passes, so that customers and operators can still use a full node.
  private static let smallBytesMax = 1 << 20
  private static let claimedBytes = Mutex(0)

  private let bytes: Int

  private init(granted bytes: Int) { self.bytes = bytes }

  deinit {
    let bytes = bytes
    MemoryClaim.claimedBytes.withLock { $0 -= bytes }
  }

  /// - Parameter use: nil without a limit.
  /// - Returns: nil if the claims together would make the pressure critical.
  package static func make(bytes: Int, _ use: MemoryUse?) -> MemoryClaim? {
    guard let use, bytes > smallBytesMax else { return MemoryClaim(granted: 0) }
    let room = use.limitBytes / 100 * MemoryUse.Pressure.critical.rawValue - use.usedBytes
    let fits = claimedBytes.withLock { (claimed: inout Int) -> Bool in
      guard claimed + bytes <= room else { return false }
      claimed += bytes
      return true
    }
    return fits ? MemoryClaim(granted: bytes) : nil
  }
}
