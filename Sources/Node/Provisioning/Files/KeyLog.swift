import RialtoClient

/// The file `accounts` as an append-only log: `"rialto.accounts.2\n" · length u64 · SHA-256 · records`.
///
/// Length and hash are those of the committed records. So a reader can tell an append that a crash has interrupted,
/// which it ignores, from a file that has lost its end, which may lack a removal.
///
/// One thread at a time may use a log, and none after an error.
package final class KeyLog: @unchecked Sendable {
  private static let magic = Array("rialto.accounts.2\n".utf8)

  private let hash = SHA256()
  private var length = 0
  /// Including the records that later ones have replaced.
  package private(set) var recordCount = 0

  package init(_ records: [KeyRecord], replacing path: String) throws(StartError) {
    let bytes = add(records)
    try SecretFile.replace(path, bytes: header + bytes)
  }

  /// - Returns: false, without a write, if somebody has removed, replaced or truncated the file.
  package func append(_ records: [KeyRecord], to path: String) throws(StartError) -> Bool {
    let (old, size) = (header, header.count + length)
    let bytes = add(records)
    return try SecretFile.append(bytes, to: path, ofSize: size, header: (old, header))
  }

  private func add(_ records: [KeyRecord]) -> [UInt8] {
    var writer = ByteWriter()
    for record in records { record.write(to: &writer) }
    hash.update(writer.bytes)
    length += writer.count
    recordCount += records.count
    return writer.bytes
  }

  private var header: [UInt8] {
    var writer = ByteWriter()
    writer.write(Self.magic)
    writer.writeFixed(UInt64(length))
    writer.write(hash.valueSoFar())
    return writer.bytes
  }

  /// Reads the file as any release has written it.
  /// - Returns: nil if the bytes are damaged.
  package static func decode(_ bytes: [UInt8]) -> [KeyRecord]? {
    guard bytes.starts(with: magic) else { return OlderKeyFile.decode(bytes) }
    let committed = try? bytes.withReader { (reader) throws(CodecError) -> [UInt8] in
      _ = try reader.readBytes(magic.count, "magic")
      let length: UInt64 = try reader.readFixed("length")
      let hash = try reader.readHash("hash")
      let content = try reader.readBytes(Int(clamping: length), "records")
      guard SHA256().hash(content) == hash else { throw .invalid(field: "hash") }
      return content
    }
    return try? committed?.decode { (reader) throws(CodecError) -> [KeyRecord] in
      var records: [KeyRecord] = []
      while reader.remaining > 0 { records.append(try KeyRecord(from: &reader)) }
      return records
    }
  }
}
