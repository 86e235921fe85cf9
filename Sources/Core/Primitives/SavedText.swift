/// Converts a file that a person has saved to UTF-8 without a byte order mark, whole or piece by piece.
///
/// A file that begins with the mark of UTF-16 is UTF-16. Every other file is UTF-8, and its invalid bytes become
/// replacement characters when they become a `String`. So a file in Windows-1252 is readable as far as it is ASCII.
package struct SavedText {
  private enum Encoding: CaseIterable {
    case utf8, utf16Little, utf16Big

    var mark: [UInt8] {
      switch self {
      case .utf8: [0xef, 0xbb, 0xbf]
      case .utf16Little: [0xff, 0xfe]
      case .utf16Big: [0xfe, 0xff]
      }
    }
  }

  private let encoding: Encoding
  /// The bytes of the mark that the next piece begins with.
  private var markBytes: Int
  /// The start of a UTF-16 character that the next piece completes.
  private var incomplete: [UInt8] = []

  /// - Parameter start: the first piece. It has at least three bytes, or is the whole file.
  package init(start: [UInt8]) {
    let marked = Encoding.allCases.first { start.starts(with: $0.mark) }
    (encoding, markBytes) = (marked ?? .utf8, marked?.mark.count ?? 0)
  }

  /// The text of a whole file.
  package static func string(_ bytes: [UInt8]) -> String {
    var text = SavedText(start: bytes)
    return String(decoding: text.utf8(bytes, isLast: true), as: UTF8.self)
  }

  /// The memory that `utf8` takes for a piece of this size.
  package func bytesToConvert(_ count: Int) -> Int { encoding == .utf8 ? 0 : count / 2 * 3 }

  package mutating func utf8(_ piece: [UInt8], isLast: Bool) -> ArraySlice<UInt8> {
    var bytes = piece.dropFirst(exchange(&markBytes, with: 0))
    guard encoding != .utf8 else { return bytes }
    if !incomplete.isEmpty { bytes = incomplete[...] + bytes }
    let low = encoding == .utf16Little ? 0 : 1
    let unit = { [bytes] (place: Int) -> UInt16 in UInt16(bytes[place + low]) | UInt16(bytes[place + 1 - low]) << 8 }
    var end = bytes.endIndex - bytes.count % 2
    if !isLast, end > bytes.startIndex, UTF16.isLeadSurrogate(unit(end - 2)) { end -= 2 }
    incomplete = Array(bytes[end...])
    let units = stride(from: bytes.startIndex, to: end, by: 2).lazy.map(unit)
    var text: [UInt8] = []
    text.reserveCapacity(bytesToConvert(bytes.count))
    _ = transcode(units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: false) { text.append($0) }
    if isLast, !incomplete.isEmpty { text += "\u{fffd}".utf8 }
    return text[...]
  }
}
