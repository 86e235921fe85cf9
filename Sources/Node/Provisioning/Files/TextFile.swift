import Foundation
import Primitives

/// Reads a small text file that a person may have saved with an editor, including on Windows.
enum TextFile {
  static let bytesMax = 1 << 20

  /// - Parameter bytesMax: a multiple of 1 MiB.
  /// - Returns: nil if the file cannot be read.
  /// - Throws: if it is too long to be such a file.
  static func read(_ path: String, bytesMax: Int = TextFile.bytesMax) throws(StartError) -> Data? {
    guard let file = FileHandle(forReadingAtPath: path) else { return nil }
    let data: Data
    do { data = try file.read(upToCount: bytesMax + 1) ?? Data() } catch { return nil }
    guard data.count <= bytesMax else {
      throw StartError(
        "\(path) has more than \(bytesMax >> 20) MiB, the limit for a file of this kind; is it the right file?")
    }
    return data
  }

  /// - Returns: the text without a byte order mark, and without blanks and line ends around it.
  static func trimmed(_ data: Data) -> String {
    SavedText.string([UInt8](data)).trimmingCharacters(in: .whitespacesAndNewlines)
  }

  /// Where and why `data` is not what a decoder wanted, after a colon; empty if nobody can say it.
  static func flaw(_ error: any Error, in data: Data) -> String {
    switch error as? DecodingError {
    case .dataCorrupted?: return syntaxFlaw(in: data)
    case .keyNotFound(let key, let context)?: return ": \(place(context.codingPath))\(key.stringValue) is missing"
    case .typeMismatch(_, let context)?, .valueNotFound(_, let context)?:
      return ": \(place(context.codingPath))wrong type"
    default: return ""
    }
  }

  /// The decoder does not say where a text stops being JSON; the older parser does.
  private static func syntaxFlaw(in data: Data) -> String {
    do {
      _ = try JSONSerialization.jsonObject(with: data)
      return ""
    } catch {
      let text = (error as? CocoaError)?.userInfo[NSDebugDescriptionErrorKey] as? String ?? ""
      guard let offset = text.split(whereSeparator: { !$0.isNumber }).last.flatMap({ Int($0) }) else {
        return text.contains("end of file") ? ": it ends too early" : ""
      }
      return ": line \(data.prefix(offset).count { $0 == UInt8(ascii: "\n") } + 1) is no JSON"
    }
  }

  private static func place(_ path: [any CodingKey]) -> String {
    path.isEmpty ? "" : path.map { $0.intValue.map { "\($0 + 1)" } ?? $0.stringValue }.joined(separator: " ") + ": "
  }
}
