import OrderBook
import Primitives

/// The bytes before a batch whose commands an admin has sent: `0xF0 · length u8 · key name · [key name]`.
///
/// The prefix is a link of its own in the hash chain. So the signature covers it, and a reader that knows no prefix can
/// still check the rest.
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
