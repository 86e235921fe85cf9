import OrderBook
import Primitives

/// The prefix of a batch of admin commands, which names the key that sent them: `0xF0 · length u8 · key name · [key
/// name]`.
///
/// The prefix is a separate link in the hash chain. So the signature covers it, and a reader that does not understand
/// prefixes can still verify the rest.
enum AuthorPrefix {
  /// No batch version and no payload begins with it.
  static let mark: UInt8 = 0xF0

  static func bytes(of author: Author) -> [UInt8] {
    var names = ByteWriter()
    names.writeFields(author.key, author.via)
    return [mark, UInt8(names.count)] + names.bytes
  }
}

extension ByteReader {
  /// Reads a prefix after its mark.
  mutating func readAuthor() throws(CodecError) -> Author {
    let count = Int(try readByte("author"))
    return try readRaw(count, "author").decode { (names) throws(CodecError) in
      try Author(names.readField(), via: names.readField())
    }
  }
}

extension Payload {
  var takesAuthor: Bool { if case .command(let command) = self { command.takesAuthor } else { false } }
}
