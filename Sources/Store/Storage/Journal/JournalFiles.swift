import Foundation
import Journal
import Primitives

/// The segments of a node's journal: numbered files in one directory. One thread may write while other threads read.
///
/// Writes go through the page cache, from which the node reads its newest commits back. Direct I/O would save less than
/// 2 % of the CPU time of a batch.
package final class JournalFiles: @unchecked Sendable {
  package static let directoryName = "journal"
  static let segmentBytes = 4 << 20
  static let pageBytes = 4_096
  /// Segments that are preallocated: one is written while the other is filed.
  private static let segmentsReserved = 2
  /// Free segments that are kept.
  private static let segmentsKept = 8

  let path: String
  /// The segment that was written last. Only the writing thread uses it.
  private var open: (segment: Int, file: RawFile)?
  /// The SQLite file that the journal continues, and its write-ahead log. No commit can be read without them.
  private var base: [String] = []

  /// - Parameter directory: the node's.
  init(in directory: String) { path = directory + "/" + Self.directoryName }

  private func path(of segment: Int) -> String { "\(path)/\(segment)" }

  /// - Throws: if the directory is there and cannot be read.
  private func segments() throws(StoreError) -> [Int] {
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else {
      if access(path, F_OK) != 0, errno == ENOENT { return [] }
      throw access(path, R_OK) == 0 ? .notWritable(path: path, reason: "it is no directory") : .notReadable(path: path)
    }
    return names.compactMap { name in Int(name).flatMap { $0 >= 0 && "\($0)" == name ? $0 : nil } }.sorted()
  }

  // MARK: Writing

  /// Call before the first commit after a start. The old contents of the segments are void.
  /// - Parameter reserves: fills the segments with zeros, if there is room. Blocks that are allocated but unwritten
  ///   sync as slowly as new ones.
  func prepare(reserves: Bool) throws(StoreError) {
    if mkdir(path, 0o700) == 0 {
      try Store.syncDirectory(path + "/..")
    } else if errno != EEXIST {
      throw .system(path)
    }
    base = ["", "-wal"].map { path.dropLast(Self.directoryName.count) + Store.fileName + $0 }
    base.removeAll { access($0, F_OK) != 0 }
    drop(try segments())
    guard access(path, W_OK | X_OK) == 0 else { throw .notWritable(path: path, reason: "permission denied") }
    _ = try file(of: 0)
    guard reserves else { return }
    for segment in 0..<Self.segmentsReserved {
      let length = try file(of: segment).length
      guard (0..<Self.segmentBytes).contains(length) else { continue }
      do throws(StoreError) {
        // Write page by page: after one long write the kernel uses large pages, and scans a whole one at every sync.
        let page = [UInt8](repeating: 0, count: Self.pageBytes)
        for offset in stride(from: length, to: Self.segmentBytes, by: page.count) {
          try write(page, to: segment, at: offset, syncs: offset + page.count >= Self.segmentBytes)
        }
      } catch {
        guard case .full = error else { throw error }
        // On a full disk, space matters more than speed.
        _ = truncate(path(of: segment), off_t(length))
        return
      }
    }
  }

  /// With a sync, the bytes are on disk when this returns.
  /// - Throws: `full`; `io`, after which the bytes may or may not be on disk; `missing` if a file was removed.
  func write(_ bytes: [UInt8], to segment: Int, at offset: Int, syncs: Bool = true) throws(StoreError) {
    let file = try file(of: segment)
    try file.write(bytes[...], at: offset)
    guard syncs else { return }
    try file.sync()
    try file.checkPresence()
    for part in base where access(part, F_OK) != 0 && errno == ENOENT { throw .missing(path: part) }
  }

  private func file(of segment: Int) throws(StoreError) -> RawFile {
    if let open, open.segment == segment { return open.file }
    open = nil
    let name = path(of: segment)
    guard let file = RawFile.open(name, O_WRONLY | O_CREAT) else {
      throw errno == ENOENT ? .missing(path: path) : .system(name)
    }
    open = (segment, file)
    // Even if the file existed: an earlier start may have created it without syncing its name.
    try Store.syncDirectory(path)
    return file
  }

  /// These segments are free.
  func drop(_ segments: [Int]) {
    for segment in segments where segment >= Self.segmentsKept { _ = unlink(path(of: segment)) }
  }

  // MARK: Reading

  /// Reads commits that were written whole.
  /// - Throws: `damagedJournal` if one is not what was written.
  func read(
    _ places: ArraySlice<JournalPosition>, id: UInt64, _ sha: SHA256 = SHA256()
  ) throws(StoreError) -> [JournalCommit] {
    var commits: [JournalCommit] = []
    var rest = places
    while let first = rest.first {
      let run = rest.prefix { $0.segment == first.segment && $0.offset >= first.offset }
      let end = run.map { $0.offset + $0.byteCount }.max() ?? 0
      let bytes = try read(first.segment, first.offset..<end)
      for place in run {
        let frame = bytes.dropFirst(place.offset - first.offset).prefix(place.byteCount)
        guard let commit = JournalFrame.commit(in: frame, at: place, id: id, sha) else {
          throw .damagedJournal(path: path, commit: place.number)
        }
        commits.append(commit)
      }
      rest = rest.dropFirst(run.count)
    }
    return commits
  }

  /// Finds the commits after one, as `JournalScan` does.
  /// - Returns: with them, `damagedJournal` or `missingJournal` if there may have been more.
  /// - Complexity: O(bytes of all segments).
  func scan(id: UInt64, after filed: UInt64) throws(StoreError) -> (places: [JournalPosition], fault: StoreError?) {
    var scan = JournalScan(id: id, after: filed)
    let segments = try segments()
    for segment in segments { try read(segment, nil).withUnsafeBytes { scan.read(segment: segment, $0) } }
    let (places, lost) = scan.finish()
    if let lost { return (places, .damagedJournal(path: path, commit: lost)) }
    return (places, scan.reachesHistory && segments.first == 0 ? nil : .missingJournal(path: path))
  }

  /// Reads as much of a range as the file has; a range of nil reads the whole file.
  private func read(_ segment: Int, _ range: Range<Int>?) throws(StoreError) -> [UInt8] {
    let name = path(of: segment)
    guard let file = RawFile.open(name, O_RDONLY) else {
      if errno == ENOENT { return [] }
      throw errno == EACCES ? .notReadable(path: name) : .system(name)
    }
    return try file.read(range?.count ?? max(0, file.length), at: range?.lowerBound ?? 0)
  }
}
