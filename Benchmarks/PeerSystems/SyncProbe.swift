import Foundation
import Measuring
import Synchronization

/// Measures the cost of a small synced write on a disk: some bytes, then `fdatasync`.
public final class SyncProbe: Sendable {
  public enum Kind: Sendable {
    /// 100 bytes make the file longer.
    case appending
    /// As many bytes as the commit of one order has, into a file that has its length already.
    case overwriting
  }

  private static let reservedBytes = 1 << 20
  private let descriptor: Int32
  private let path: String
  private let kind: Kind
  private let content: [UInt8]
  private let offset = Mutex(0)

  public init(directory: String, _ kind: Kind = .appending) throws {
    self.kind = kind
    path = directory + "/sync-probe-\(kind)"
    content = [UInt8](repeating: 0x5a, count: kind == .appending ? 100 : 200)
    descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw BenchError.system(path) }
    guard kind == .overwriting else { return }
    let page = [UInt8](repeating: 0, count: 4_096)
    for offset in stride(from: 0, to: Self.reservedBytes, by: page.count) { try write(page, at: offset, syncs: false) }
    try write(page, at: 0, syncs: true)
  }

  deinit {
    close(descriptor)
    unlink(path)
  }

  public func write() throws {
    try offset.withLock { offset in
      if kind == .overwriting, offset + content.count > Self.reservedBytes { offset = 0 }
      try write(content, at: offset, syncs: true)
      offset += content.count
    }
  }

  private func write(_ bytes: [UInt8], at offset: Int, syncs: Bool) throws {
    guard pwrite(descriptor, bytes, bytes.count, off_t(offset)) == bytes.count, !syncs || fdatasync(descriptor) == 0
    else { throw BenchError.system(path) }
  }
}
