import RialtoClient

/// Reads the file `accounts` of releases 0.3.0 to 0.5.0:
/// `"rialto.accounts.1\n" · count · records · SHA-256 of all before`.
enum OlderKeyFile {
  private static let magic = Array("rialto.accounts.1\n".utf8)

  static func decode(_ bytes: [UInt8]) -> [KeyRecord]? {
    let content = Array(bytes.dropLast(Hash256.byteCount))
    guard content.starts(with: magic), SHA256().hash(content).bytes == Array(bytes[content.count...]) else {
      return nil
    }
    return try? Array(content[magic.count...]).decode { (reader) throws(CodecError) -> [KeyRecord] in
      try reader.readList("records", max: reader.remaining)
    }
  }
}
