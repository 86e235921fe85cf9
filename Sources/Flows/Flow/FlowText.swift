/// Converts a saved file's contents to UTF-8: editors and spreadsheets on Windows also write UTF-16.
public enum FlowText {
  /// - Returns: UTF-8, perhaps with a byte order mark.
  /// - Throws: for a file that is no text, with what it is and how to make text of it.
  public static func utf8(_ bytes: [UInt8]) throws(FlowFileError) -> [UInt8] {
    if let form = foreignForms.first(where: { bytes.starts(with: $0.start) }) {
      throw FlowFileError(line: 1, column: nil, .foreign(form.name))
    }
    return byteOrder(bytes).map { utf8(bytes, from: $0) } ?? bytes
  }

  static func utf8(_ bytes: [UInt8], from order: ByteOrder) -> [UInt8] {
    let low = order == .little ? 0 : 1
    let units = (0..<bytes.count / 2).lazy.map {
      UInt16(bytes[2 * $0 + low]) | UInt16(bytes[2 * $0 + 1 - low]) << 8
    }
    var text: [UInt8] = []
    text.reserveCapacity(bytes.count / 2 * 3)
    _ = transcode(units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: false) { text.append($0) }
    return text
  }

  /// The memory that `utf8` takes: none, unless the file is UTF-16.
  static func bytesToConvert(_ bytes: [UInt8]) -> Int { byteOrder(bytes) == nil ? 0 : bytes.count / 2 * 3 }

  /// The lines of a text file, without what ends them.
  public static func lines(_ bytes: [UInt8]) throws(FlowFileError) -> [String] {
    var text = String(decoding: try utf8(bytes), as: UTF8.self)
    if text.unicodeScalars.first == "\u{feff}" { text.unicodeScalars.removeFirst() }
    // CR LF is one character.
    return text.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" || $0 == "\r" }.map(String.init)
  }

  enum ByteOrder { case little, big }

  /// The byte order of UTF-16; nil for anything else.
  static func byteOrder(_ bytes: [UInt8]) -> ByteOrder? {
    guard bytes.count >= 4 else { return bytes == [0xff, 0xfe] ? .little : bytes == [0xfe, 0xff] ? .big : nil }
    if bytes.starts(with: [0xff, 0xfe]) { return .little }
    if bytes.starts(with: [0xfe, 0xff]) { return .big }
    // Without a mark: a file starts with the ASCII characters of its header.
    switch (bytes[0] == 0, bytes[1] == 0, bytes[2] == 0, bytes[3] == 0) {
    case (false, true, false, true): return .little
    case (true, false, true, false): return .big
    default: return nil
    }
  }

  private static let foreignForms: [(start: [UInt8], name: String)] = [
    ([0xff, 0xfe, 0, 0], "UTF-32 text; save it as UTF-8"),
    ([0, 0, 0xfe, 0xff], "UTF-32 text; save it as UTF-8"),
    (Array("PK\u{3}\u{4}".utf8), "a spreadsheet or a zip archive; save the sheet as CSV, or unpack the archive"),
    ([0xd0, 0xcf, 0x11, 0xe0], "an Excel workbook; save the sheet as CSV"),
    ([0x1f, 0x8b], "compressed with gzip; unpack it with gunzip"),
    ([0x28, 0xb5, 0x2f, 0xfd], "compressed with zstd; unpack it with unzstd"),
    ([0xfd] + Array("7zXZ".utf8), "compressed with xz; unpack it with unxz"),
    (Array("BZh".utf8), "compressed with bzip2; unpack it with bunzip2"),
    ([UInt8(ascii: "{")], "JSON; write a table with a header, as CSV"),
    ([UInt8(ascii: "[")], "JSON; write a table with a header, as CSV"),
    ([0x04, 0x22, 0x4d, 0x18], "compressed with lz4; unpack it with unlz4"),
    ([0x37, 0x7a, 0xbc, 0xaf], "a 7-Zip archive; unpack it"),
    (Array("ARROW1".utf8), "an Arrow file; save the table as CSV"),
    (Array("8=FIX".utf8), "a log of FIX messages; write a table with a header, as CSV"),
    (Array("PAR1".utf8), "a Parquet file; save the table as CSV"),
    (Array("SQLite format 3".utf8), "a database; to replay a node's history, give its directory"),
  ]
}
