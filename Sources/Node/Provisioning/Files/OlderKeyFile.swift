import RialtoClient

// Serves 0.3.0 to 0.5.0. A node writes their format until the cluster has protocol version 6, so that it can be
// downgraded until then.

/// The file `accounts` as a whole: `"rialto.accounts.1\n" · count · records · SHA-256 of all before`.
package enum OlderKeyFile {
  private static let magic = Array("rialto.accounts.1\n".utf8)

  package static func encode(_ records: [KeyRecord]) -> [UInt8] {
    var writer = ByteWriter()
    writer.write(magic)
    writer.writeFields(records)
    return writer.bytes + SHA256().hash(writer.bytes).bytes
  }

  package static func decode(_ bytes: [UInt8]) -> [KeyRecord]? {
    let content = Array(bytes.dropLast(Hash256.byteCount))
    guard content.starts(with: magic), SHA256().hash(content).bytes == Array(bytes[content.count...]) else {
      return nil
    }
    return try? Array(content[magic.count...]).decode { (reader) throws(CodecError) -> [KeyRecord] in
      try reader.readList("records", max: reader.remaining)
    }
  }
}
