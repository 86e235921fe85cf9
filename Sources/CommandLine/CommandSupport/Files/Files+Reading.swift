import Primitives
import Provisioning

extension Files {
  /// For files of keys, invitations and scenarios.
  private static let textBytesMax = 32 << 20
  /// Memory for a line of such a text while it is split.
  private static let lineBytes = 128

  /// The whole content of `path`, or of stdin for `-`; unpacked, if it is a zip archive or a gzip file.
  /// - Throws: also if it has more than `bytesMax`, or does not fit into memory.
  package static func read(_ path: String, bytesMax: Int = .max) throws -> [UInt8] {
    let file = try LargeFile(path)
    guard file.size <= bytesMax else { throw file.tooLong(bytesMax) }
    var bytes: [UInt8] = []
    try AvailableMemory.reserve(file.size, in: &bytes, "\(file.name) has \(file.size.byteText)")
    try file.read(bytesMax: bytesMax) { piece in
      let before = bytes.count
      try AvailableMemory.reserve(before + piece.count, in: &bytes, "\(file.name) has more than \(before.byteText)")
      bytes += piece
    }
    return bytes
  }

  /// The same as text: without a byte order mark, and with one kind of line end.
  package static func readText(_ path: String) throws -> String {
    let bytes = try read(path, bytesMax: textBytesMax)
    let lines = bytes.count { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
    try AvailableMemory.require(8 * bytes.count + lines * lineBytes, "\(path) has \(bytes.count.byteText)")
    // CR LF is one character.
    return SavedText.string(bytes).split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" || $0 == "\r" }
      .joined(separator: "\n")
  }
}
