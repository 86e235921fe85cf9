import Foundation
import RialtoClient

/// The writes to one file since its last sync, from the undo log that the preloaded library keeps.
struct UnsyncedWrites {
  /// The data that a simulated power failure loses. Only sectors that a write has changed are counted.
  struct Loss: Equatable {
    var bytes = 0
    /// Writes of which some sectors are lost, and some are not.
    var tornWrites = 0
  }

  private static let sectorBytes = 512
  /// The head and each record have three numbers.
  private static let headBytes = 24

  private var inode = 0
  /// Oldest first.
  private var writes: [(offset: Int, oldBytes: Data, oldFileSize: Int)] = []

  init(log path: String) throws {
    let log = try Data(contentsOf: URL(fileURLWithPath: path))
    func number(_ index: Int) -> Int { log.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: index, as: Int.self) } }
    guard log.count >= Self.headBytes else { return }
    inode = number(8)
    var index = Self.headBytes
    while index < number(0) {
      let bytes = log.dropFirst(index + Self.headBytes).prefix(number(index + 8))
      writes.append((number(index), bytes, number(index + 16)))
      index = bytes.endIndex
    }
  }

  /// Does to the file what a power cut may do: it loses all these writes, or each sector keeps some of its first ones.
  func lose(in path: String, _ random: inout SeededGenerator) throws -> Loss {
    var (loss, status) = (Loss(), stat())
    guard let first = writes.first, let last = writes.last, stat(path, &status) == 0, status.st_ino == inode,
      status.st_size >= max(1, last.oldFileSize)
    else { return loss }
    let file = try FileHandle(forUpdating: URL(fileURLWithPath: path))
    let keptPercent = random.one(of: [0, 50, 50, 95])
    var keptSectors: Set<Int> = []
    for (offset, oldBytes, _) in writes.reversed() {
      try file.seek(toOffset: UInt64(offset))
      var bytes = try file.read(upToCount: oldBytes.count) ?? Data()
      var (start, lost, kept) = (0, 0, 0)
      while start < bytes.count {
        let sector = (offset + start) / Self.sectorBytes
        let part = start..<min(bytes.count, (sector + 1) * Self.sectorBytes - offset)
        let old = oldBytes.dropFirst(start).prefix(part.count)
        start = part.upperBound
        guard bytes[part] != old else { continue }
        if keptSectors.contains(sector) || random.pick(0...99) < keptPercent {
          keptSectors.insert(sector)
          kept += part.count
        } else {
          bytes.replaceSubrange(part, with: old)
          lost += part.count
        }
      }
      try file.seek(toOffset: UInt64(offset))
      try file.write(contentsOf: bytes)
      loss.bytes += lost
      if lost > 0, kept > 0 { loss.tornWrites += 1 }
    }
    if keptPercent == 0 { try file.truncate(atOffset: UInt64(first.oldFileSize)) }
    try file.close()
    return loss
  }
}
