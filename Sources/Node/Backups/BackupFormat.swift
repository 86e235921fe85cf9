import Primitives
import Provisioning
import Storage

/// Why a backup cannot be made or used. The text says what to do.
package struct BackupError: Error, Equatable, CustomStringConvertible {
  package let description: String
  /// Whether the backup's bytes are not what was written.
  package let isDamage: Bool

  init(_ description: String, isDamage: Bool = false) { (self.description, self.isDamage) = (description, isDamage) }

  /// Nil if the bytes of a file `accounts` can be decoded.
  init?(keys: [UInt8], of name: String) {
    guard KeyLog.decode(keys) == nil else { return nil }
    self.init(
      "the account keys of \(name) are damaged; use a copy of another member. On the node that has the damage, move "
        + "the file `accounts` away, and the node writes it again with the other members' keys", isDamage: true)
  }
}

/// One piece of a backup. The first is `begin`, the last `end`.
/// - Source: `docs/internals/formats.md#a-backup`.
enum BackupPiece: Equatable {
  case begin(cluster: Hash256, node: NodeID, mark: FileMark)
  /// The next part of the file `accounts`.
  case accounts([UInt8])
  /// The rows that follow belong to this table.
  case table(String, columns: [String])
  case rows([UInt8])
  /// The summary comes last, because counting the orders that the history tables lack would delay the first answer.
  case end(BackupSummary)

  static let magic = Array("rialto backup\n".utf8)
  static let version: UInt8 = 1
  static let bytesMax = 64 << 20
  /// A longer file of account keys takes several pieces.
  static let accountsBytesMax = 56 << 20
  private static let nameBytesMax = 128
  private static let columnsMax = 256

  fileprivate func write(to writer: inout ByteWriter) throws {
    switch self {
    case .begin(let cluster, let node, let mark):
      writer.write(1 as UInt8)
      writer.write(cluster)
      writer.write(node.hash)
      writer.write(mark.rawValue)
    case .accounts(let bytes):
      writer.write(2 as UInt8)
      writer.write(bytes)
    case .table(let name, let columns):
      writer.write(3 as UInt8)
      writer.writeText(name)
      writer.writeVarint(UInt64(columns.count))
      for column in columns { writer.writeText(column) }
    case .rows(let bytes):
      writer.write(4 as UInt8)
      writer.write(bytes)
    case .end(let summary):
      writer.write(5 as UInt8)
      try summary.write(to: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("kind") {
    case 1:
      self = try .begin(
        cluster: reader.readHash("cluster"), node: NodeID(reader.readHash("node")), mark: reader.readCase("mark"))
    case 2: self = .accounts(try reader.readBytes(reader.remaining, "accounts"))
    case 3:
      let name = try reader.readText("table", max: Self.nameBytesMax)
      var columns: [String] = []
      for _ in 0..<(try reader.readCount("columns", max: Self.columnsMax)) {
        columns.append(try reader.readText("column", max: Self.nameBytesMax))
      }
      self = .table(name, columns: columns)
    case 4: self = .rows(try reader.readBytes(reader.remaining, "rows"))
    case 5: self = .end(try BackupSummary.read(from: &reader))
    case let kind: throw .unknown(field: "piece", value: UInt64(kind))
    }
    try reader.expectEnd()
  }
}

/// The hash chain of a backup. Each piece ends with a hash over the piece and the previous hash, so a changed, missing
/// or reordered piece is detected.
///
/// It does not detect forgery. The signatures of the log inside the backup do.
private struct PieceChain {
  private let sha = SHA256()
  private var last = Hash256.zero

  mutating func add(_ piece: UnsafeRawBufferPointer) -> Hash256 {
    sha.begin()
    sha.update(last)
    sha.update(piece)
    last = sha.finish()
    return last
  }
}

/// Turns pieces into the bytes of a backup.
struct BackupEncoder {
  private var chain = PieceChain()
  private var output = ByteWriter()

  init() { output.write(BackupPiece.magic + [BackupPiece.version]) }

  /// Bytes that have not been taken.
  var count: Int { output.count }

  mutating func add(_ piece: BackupPiece) throws {
    var content = ByteWriter()
    try piece.write(to: &content)
    guard content.count <= BackupPiece.bytesMax else {
      throw BackupError("a row has \(content.count.byteText), more than any node writes; check it with `rialto verify`")
    }
    output.writeFixed(UInt32(content.count))
    output.write(content.bytes)
    output.write(content.bytes.withUnsafeBytes { chain.add($0) })
  }

  mutating func take(atMost limit: Int) -> [UInt8] {
    let bytes = Array(output.bytes.prefix(limit))
    output.bytes.removeFirst(bytes.count)
    return bytes
  }
}

/// Decodes and verifies a backup as its bytes arrive, in chunks of any size. It buffers one piece at a time.
struct BackupDecoder {
  private static let lengthBytes = 4

  private let name: String
  private var chain = PieceChain()
  private var pending: [UInt8] = []
  /// The bytes before `pending`, and the pieces in them.
  private var offset: UInt64 = 0
  private var pieces = 0
  /// Set by the last piece.
  private(set) var summary: BackupSummary?
  /// The file `accounts`; nil if the backup has none.
  private(set) var accounts: [UInt8]?

  /// - Parameter name: names the backup in errors.
  init(name: String) { self.name = name }

  var byteCount: UInt64 { offset + UInt64(pending.count) }

  /// - Parameter body: gets each piece that is complete and intact.
  /// - Throws: `BackupError`; the error of `body`.
  mutating func feed(_ bytes: [UInt8], _ body: (BackupPiece) throws -> Void = { _ in }) throws {
    pending += bytes
    guard try offset > 0 || readHeader() else { return }
    var start = 0
    defer { pending.removeFirst(start) }
    while start < pending.count {
      guard summary == nil else { throw damaged("more bytes follow its end") }
      guard let (piece, length) = try readPiece(at: start) else { return }
      start += length
      offset += UInt64(length)
      try body(piece)
    }
  }

  /// The checksums show only that the keys are as the node has read them. Ask after the last bytes.
  var keyDamage: BackupError? { accounts.flatMap { BackupError(keys: $0, of: name) } }

  /// Call after the last bytes.
  func finish() throws(BackupError) -> BackupSummary {
    if let summary { return summary }
    throw BackupError(
      "\(name) is cut short: it ends after \(byteCount.counted("byte")), before its last piece; use another backup",
      isDamage: true)
  }

  private mutating func readHeader() throws(BackupError) -> Bool {
    let magic = BackupPiece.magic
    guard magic.starts(with: pending.prefix(magic.count)) else {
      throw BackupError(
        "\(name) is not a backup, or its beginning is damaged; if it is compressed, unpack it first")
    }
    guard pending.count > magic.count else { return false }
    guard pending[magic.count] == BackupPiece.version else {
      throw BackupError(
        "\(name) has format \(pending[magic.count]), and this version reads format \(BackupPiece.version); it is "
          + "damaged, or needs a newer version of rialto")
    }
    offset = UInt64(magic.count + 1)
    pending.removeFirst(magic.count + 1)
    return true
  }

  /// - Returns: nil if more bytes are needed.
  private mutating func readPiece(at start: Int) throws(BackupError) -> (piece: BackupPiece, length: Int)? {
    let first = start + Self.lengthBytes
    guard pending.count >= first else { return nil }
    let count = pending[start..<first].reversed().reduce(0) { $0 << 8 | Int($1) }
    guard count <= BackupPiece.bytesMax else { throw damaged("a piece has an impossible length") }
    let end = first + count + Hash256.byteCount
    guard pending.count >= end else { return nil }
    let content = Array(pending[first..<first + count])
    let hash = content.withUnsafeBytes { chain.add($0) }
    guard hash.bytes[...] == pending[first + count..<end] else { throw damaged("a piece does not match its checksum") }
    let piece: BackupPiece
    do throws(CodecError) {
      piece = try content.withReader(BackupPiece.init(from:))
    } catch {
      throw unreadable(error)
    }
    let isBegin = if case .begin = piece { true } else { false }
    guard isBegin == (pieces == 0) else { throw damaged("its pieces are out of order") }
    pieces += 1
    if case .accounts(let part) = piece { accounts = (accounts.take() ?? []) + part }
    if case .end(let last) = piece { summary = last }
    return (piece, end - start)
  }

  private func damaged(_ reason: String) -> BackupError {
    BackupError("\(name) is damaged after byte \(offset.grouped): \(reason); use another backup", isDamage: true)
  }

  /// The error for an intact piece that this version does not understand.
  func unreadable(_ error: CodecError) -> BackupError {
    BackupError("\(name) holds data that this version cannot read (\(error)); use the version of rialto that wrote it")
  }
}
