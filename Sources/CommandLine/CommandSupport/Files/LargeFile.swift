import CZip
import CZlib
import Dispatch
import Glibc

/// Reads a file once, in pieces, and unpacks it if it is a zip archive with one file, or a gzip file.
package final class LargeFile {
  private static let pieceBytes = 1 << 20
  private static let readAdvice = "give the path of a readable file, or - for stdin"

  /// For messages.
  let name: String
  /// As it is stored; 0 for a pipe.
  let size: Int
  /// How much of it has been read; nil for a pipe.
  package private(set) var percent: Int?
  private let path: String
  private let descriptor: Int32

  /// - Parameter path: `-` is stdin.
  package init(_ path: String) throws {
    let name = path == "-" ? "stdin" : path
    let descriptor = path == "-" ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path, O_RDONLY | O_CLOEXEC)
    var status = stat()
    guard descriptor >= 0, fstat(descriptor, &status) == 0 else {
      throw Files.failure("cannot read \(name)", advice: Self.readAdvice)
    }
    (self.path, self.name, self.descriptor, size) = (path, name, descriptor, status.st_size)
    guard status.st_mode & S_IFMT != S_IFDIR else { throw CommandError("\(name) is a folder; name a file in it") }
  }

  deinit { close(descriptor) }

  /// - Throws: if it is damaged, or has more than `bytesMax`, packed or unpacked.
  package func read(bytesMax: Int, _ consume: (ArraySlice<UInt8>) throws -> Void) throws {
    guard size <= bytesMax else { throw tooLong(bytesMax) }
    // libzip seeks, so it cannot read a pipe.
    if size > 0, let archive = zip_open(path == "-" ? "/dev/stdin" : path, ZIP_RDONLY, nil) {
      defer { zip_discard(archive) }
      return try readZip(archive, bytesMax: bytesMax, consume)
    }
    guard !path.lowercased().hasSuffix(".zip") else { throw damaged(packer: "zip", tester: "unzip") }
    // zlib passes the bytes of any other file through.
    guard let file = gzdopen(fcntl(descriptor, F_DUPFD_CLOEXEC, 0), "r") else {
      throw Files.failure("cannot read \(name)")
    }
    defer { gzclose(file) }
    gzbuffer(file, UInt32(Self.pieceBytes / 8))
    try readPieces(bytesMax: bytesMax, consume) { piece, _ in
      let count = gzread(file, &piece, UInt32(Self.pieceBytes))
      // A truncated file shows only here.
      var status = Z_OK
      gzerror(file, &status)
      guard status != Z_ERRNO else { throw Files.failure("cannot read \(name)", advice: Self.readAdvice) }
      guard status == Z_OK else { throw damaged(packer: "gzip", tester: "gzip") }
      if size > 0 { percent = Int(gzoffset(file)) * 100 / size }
      return Int(count)
    }
  }

  /// - Parameter fill: gets a buffer and the number of bytes so far. It returns how many it has read; 0 at the end.
  private func readPieces(
    bytesMax: Int, _ consume: (ArraySlice<UInt8>) throws -> Void, fill: (inout [UInt8], Int) throws -> Int
  ) throws {
    var (piece, total) = ([UInt8](repeating: 0, count: Self.pieceBytes), 0)
    while case let count = try fill(&piece, total), count > 0 {
      total += count
      guard total <= bytesMax else { throw tooLong(bytesMax) }
      try consume(piece[..<count])
    }
  }

  private func readZip(_ archive: OpaquePointer, bytesMax: Int, _ consume: (ArraySlice<UInt8>) throws -> Void) throws {
    let index = try onlyFile(in: archive)
    var entry = zip_stat_t()
    guard zip_stat_index(archive, index, 0, &entry) == 0, let file = zip_fopen_index(archive, index, 0) else {
      throw CommandError(
        "\(name) cannot be unpacked: \(String(cString: zip_strerror(archive)))", advice: "unpack it, and name the file")
    }
    let pieces = ZipReadAhead(file, pieceBytes: Self.pieceBytes)
    defer { pieces.close() }
    try readPieces(bytesMax: bytesMax, consume) { piece, total in
      let count = pieces.next(&piece)
      guard count >= 0 else { throw damaged(packer: "zip", tester: "unzip") }
      percent = Int(UInt64(total + count) * 100 / max(entry.size, 1))
      return count
    }
  }

  /// Folders and the attributes that macOS adds do not count. Nor does `NAME.txt` beside `NAME.csv`, which is the
  /// report that HistData adds.
  private func onlyFile(in archive: OpaquePointer) throws -> UInt64 {
    let names = (0..<UInt64(zip_get_num_entries(archive, 0))).map { index in
      zip_get_name(archive, index, 0).map { String(cString: $0) } ?? ""
    }
    let reports = Set(names.filter { $0.hasSuffix(".csv") }.map { String($0.dropLast(4)) + ".txt" })
    let files = names.enumerated().filter { _, name in
      !name.hasSuffix("/") && !name.hasPrefix("__MACOSX/") && !name.hasSuffix(".DS_Store") && !reports.contains(name)
    }
    guard files.count == 1 else {
      throw CommandError(
        "\(name) is a zip, but not of exactly one file",
        advice: "unpack it, and name the files; if it is a spreadsheet, save the sheet as CSV")
    }
    return UInt64(files[0].offset)
  }

  private func damaged(packer: String, tester: String) -> CommandError {
    CommandError(
      "\(name) is a damaged or truncated \(packer) file", advice: "check it with `\(tester) -t`, and get it again")
  }

  func tooLong(_ bytesMax: Int) -> CommandError {
    CommandError(
      "\(name) has more than \(bytesMax >> 20) MiB, the limit for a file of this kind", advice: "is it the right file?")
  }
}

/// Unpacks the next piece on another thread while the caller parses this one.
///
/// libzip inflates in small steps, and so takes a fifth longer than zlib alone.
private final class ZipReadAhead: @unchecked Sendable {
  private let queue = DispatchQueue(label: "unzip")
  private let file: OpaquePointer
  private var ahead: [UInt8]
  private var count = 0

  init(_ file: OpaquePointer, pieceBytes: Int) {
    self.file = file
    ahead = [UInt8](repeating: 0, count: pieceBytes)
    start()
  }

  private func start() {
    queue.async { [self] in
      count = ahead.withUnsafeMutableBytes { Int(zip_fread(file, $0.baseAddress!, UInt64($0.count))) }
    }
  }

  /// Exchanges a buffer of `pieceBytes` for the next piece.
  /// - Returns: its length; 0 at the end, and -1 if the file is damaged.
  func next(_ piece: inout [UInt8]) -> Int {
    let length = queue.sync { count }
    swap(&piece, &ahead)
    if length > 0 { start() }
    return length
  }

  func close() { queue.sync { _ = zip_fclose(file) } }
}
