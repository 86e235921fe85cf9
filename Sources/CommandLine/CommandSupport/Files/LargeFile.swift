import CZlib
import Foundation

/// Reads a file in chunks, and decompresses it if it is a gzip file or a zip archive with one file.
package struct LargeFile {
  private static let pieceBytes = 1 << 20
  /// A zip's list of files must be within this many bytes of its end.
  private static let tailBytes = 1 << 17

  private let path: String
  private let file: FileHandle
  /// 0 for a pipe.
  private let size: Int

  package init(_ path: String) throws {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    var status = stat()
    guard descriptor >= 0, fstat(descriptor, &status) == 0 else {
      throw Files.failure("cannot read \(path)", advice: "give the path of a readable file")
    }
    (self.path, size) = (path, status.st_size)
    file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    guard status.st_mode & S_IFMT != S_IFDIR else { throw CommandError("\(path) is a folder; name a file in it") }
  }

  /// How much of it has been read; nil for a pipe.
  package var percent: Int? { size > 0 ? (try? file.offset()).map { Int($0) * 100 / size } : nil }

  /// - Throws: if it is damaged, or has more than `bytesMax`, packed or unpacked.
  package func read(bytesMax: Int, _ take: (ArraySlice<UInt8>) throws -> Void) throws {
    guard size <= bytesMax else { throw Files.tooLong(path, bytesMax: bytesMax) }
    var (first, count) = (try next() as [UInt8]?, 0)
    func pieces() throws -> [UInt8] { try first.take() ?? next() }
    func counted(_ bytes: ArraySlice<UInt8>) throws {
      count += bytes.count
      guard count <= bytesMax else { throw Files.tooLong(path, bytesMax: bytesMax) }
      try take(bytes)
    }
    if first?.starts(with: "PK".utf8) == true, first?.dropFirst(2).first ?? .max < 8 {
      try readZip(bytesMax: bytesMax, counted)
    } else if Deflate.isGzip(first ?? []) {
      try Deflate.unpack(path, isGzip: true, next: pieces, take: counted)
    } else {
      while case let piece = try pieces(), !piece.isEmpty { try counted(piece[...]) }
    }
  }

  private func next(_ count: Int = pieceBytes) throws -> [UInt8] { [UInt8](try file.read(upToCount: count) ?? Data()) }

  // MARK: Zip, by sections 4.3.7, 4.3.12 and 4.5.3 of PKWARE's APPNOTE

  private func readZip(bytesMax: Int, _ take: (ArraySlice<UInt8>) throws -> Void) throws {
    let damaged = Deflate.damaged(path, isGzip: false)
    let entry = try onlyEntry()
    guard entry.number(8, 2) & 1 == 0, [0, 8].contains(entry.number(10, 2)) else {
      throw CommandError("\(path) is encrypted, or packed in an unusual way", advice: "unpack it, and name the file")
    }
    var extra = entry.dropFirst(46 + entry.number(28, 2)).prefix(entry.number(30, 2))
    while !extra.isEmpty, extra.number(0, 2) != 1 { extra = extra.dropFirst(4 + extra.number(2, 2)) }
    // The size, the packed size and the offset may each stand in the 64-bit extra field instead, in this order.
    var wide = extra.dropFirst(4)
    let numbers = [24, 20, 42].map { place in
      guard entry.number(place, 4) == 0xffff_ffff else { return entry.number(place, 4) }
      defer { wide = wide.dropFirst(8) }
      return wide.number(0, 7)
    }
    var left = numbers[0]
    guard left <= bytesMax else { throw Files.tooLong(path, bytesMax: bytesMax) }
    guard numbers[2] < size else { throw damaged }
    try file.seek(toOffset: UInt64(numbers[2]))
    let header = try next(30)[...]
    guard header.starts(with: "PK\u{3}\u{4}".utf8) else { throw damaged }
    _ = try next(header.number(26, 2) + header.number(28, 2))
    var checksum: uLong = 0
    func checked(_ bytes: ArraySlice<UInt8>) throws {
      guard !bytes.isEmpty else { return }
      (left, checksum) = (
        left - bytes.count, bytes.withUnsafeBufferPointer { crc32_z(checksum, $0.baseAddress, $0.count) }
      )
      guard left >= 0 else { throw damaged }
      try take(bytes)
    }
    if entry.number(10, 2) == 8 {
      try Deflate.unpack(path, isGzip: false, next: { try next() }, take: checked)
    } else {
      while case let piece = try next(min(left, Self.pieceBytes)), !piece.isEmpty { try checked(piece[...]) }
    }
    guard left == 0, checksum == entry.number(16, 4) else { throw damaged }
  }

  /// The entry of the one file in the list at the end. Folders and the attributes that macOS adds do not count.
  /// Nor does `NAME.txt` beside `NAME.csv`, which is the report that HistData adds.
  private func onlyEntry() throws -> ArraySlice<UInt8> {
    guard size > 0 else { throw CommandError("\(path) is a zip in a pipe", advice: "name the file itself") }
    let start = max(size - Self.tailBytes, 0)
    try file.seek(toOffset: UInt64(start))
    let tail = try next()
    func record(_ kind: String) -> ArraySlice<UInt8>? {
      tail.indices.last { tail[$0] == 80 && tail[$0...].starts(with: kind.utf8) }.map { tail[$0...] }
    }
    guard let end = record("PK\u{5}\u{6}"), end.count >= 22 else { throw Deflate.damaged(path, isGzip: false) }
    var offset = end.number(16, 4)
    if offset == 0xffff_ffff, let wide = record("PK\u{6}\u{6}") { offset = wide.number(48, 7) }
    var (rest, files) = (
      offset < start ? [] : tail.dropFirst(offset - start), [(name: String, entry: ArraySlice<UInt8>)]()
    )
    while rest.starts(with: "PK\u{1}\u{2}".utf8) {
      let name = String(decoding: rest.dropFirst(46).prefix(rest.number(28, 2)), as: UTF8.self)
      guard name != "[Content_Types].xml", name != "mimetype" else {
        throw CommandError("\(path) is a spreadsheet", advice: "save the sheet as CSV")
      }
      let entry = rest.prefix(46 + rest.number(28, 2) + rest.number(30, 2) + rest.number(32, 2))
      if !name.hasSuffix("/"), !name.hasPrefix("__MACOSX/"), !name.hasSuffix(".DS_Store") {
        files.append((name, entry))
      }
      rest = rest.dropFirst(entry.count)
    }
    let reports = files.filter { $0.name.hasSuffix(".csv") }.map { $0.name.dropLast(4) + ".txt" }
    files.removeAll { reports.contains($0.name[...]) }
    guard files.count == 1 else {
      throw CommandError("\(path) is a zip, but not of exactly one file", advice: "unpack it, and name the files")
    }
    return files[0].entry
  }
}

extension ArraySlice<UInt8> {
  /// A little-endian number; bytes beyond the end count as 0.
  fileprivate func number(_ offset: Int, _ count: Int) -> Int {
    dropFirst(offset).prefix(count).reversed().reduce(0) { $0 << 8 | Int($1) }
  }
}
