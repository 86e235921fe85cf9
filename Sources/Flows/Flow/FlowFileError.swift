/// An error in an order flow file or a market recording, with its location. No part of the file has been applied.
public struct FlowFileError: Error, Hashable, Sendable, CustomStringConvertible {
  public enum Problem: Hashable, Sendable {
    /// The file is of another kind; the message continues with this text.
    case foreign(String)
    case empty
    /// The file starts with an operation, or with something that is no header.
    case noHeader
    case repeatedColumn
    case missingColumns([FlowColumn])
    /// This row needs a column that not every file has.
    case absentColumn
    /// A column names instruments, and this row's differs from that of an earlier row.
    case secondInstrument(first: String)
    /// The operations would need this many bytes of memory.
    case tooLarge(bytes: Int)
    case missingField
    /// The line continues after its last column; `count` is how many columns the header has.
    case excessField(columns: Int)
    case openQuote
    /// Something stands between a closing quote and the next separator.
    case textAfterQuote
    case invalid(expected: String)
    /// The field is a decimal, and prices and quantities are counts.
    case decimal
    /// The field cannot be used as it is; the message continues with this text.
    case conflict(String)
    /// The whole reason.
    case other(String)
  }

  /// An option that lets the reader pass the error.
  package enum Remedy: Hashable, Sendable {
    /// Entries of `--columns`. Those for a flow file add to the user's, and those for a recording replace them.
    case columns(String)
    /// A tick or lot with this many decimals.
    case decimals(isPrice: Bool, count: UInt8)
  }

  /// The first line of the file is line 1.
  public var line: Int
  public var column: String?
  /// The field's text, made printable and cut to `valueBytesMax`.
  public var value: String
  public var problem: Problem
  package var remedy: Remedy?
  /// What else the file may mean, where the remedy is a guess that changes the trades.
  var alternative: String?

  static let valueBytesMax = 40

  init(line: Int, column: String?, value: String = "", _ problem: Problem) {
    self.line = line
    self.column = column
    self.value = value
    self.problem = problem
  }

  func suggesting(_ columns: String?, or alternative: String? = nil) -> FlowFileError {
    var error = self
    error.remedy = columns.map { .columns($0) }
    error.alternative = alternative
    return error
  }

  /// Describes the error and the expected input. The caller prefixes the file and line.
  public var reason: String {
    let place = column.map { "column '\($0)': " } ?? ""
    return place + explanation + (alternative.map { "; " + $0 } ?? "")
  }

  private var explanation: String {
    switch problem {
    case .foreign(let form): "the file is \(form)"
    case .empty: "the file is empty; it must start with a header such as \(FlowFile.header)"
    case .noHeader: "the file has no header: the first line must name the columns, such as \(FlowFile.header)"
    case .repeatedColumn: "means the same as an earlier column; keep one"
    case .missingColumns(let missing):
      "the header lacks \(missing.map { "'\($0.rawValue)'" }.joined(separator: ", ")); a usual one is "
        + FlowFile.header
    case .absentColumn: "this row needs it, and the header lacks it"
    case .secondInstrument(let first): "'\(value)' differs from '\(first)' above; a flow has only one instrument"
    case .tooLarge(let bytes): "the file needs \(bytes) bytes of memory"
    case .missingField: "the line ends before this column; write an empty field where a column does not apply"
    case .excessField(let columns): "'\(value)' comes after the last of \(columns) columns; name it or remove it"
    case .openQuote: "the quote before '\(value)' is never closed; close it, or remove it"
    case .textAfterQuote: "'\(value)' follows a closing quote; write a quote within quotes twice"
    case .invalid(let expected): value.isEmpty ? "is empty; expected \(expected)" : "'\(value)' is not \(expected)"
    case .decimal: "'\(value)' is not a whole number; prices are in ticks, quantities in lots"
    case .conflict(let text): "'\(value)' \(text)"
    case .other(let text): text
    }
  }

  public var description: String { "\(line): \(reason)" }
}

/// A field's bytes as text that a terminal can show: other bytes than printable ASCII and whole UTF-8 are escaped.
func printable(_ bytes: UnsafeBufferPointer<UInt8>) -> String {
  let cut = bytes.prefix(FlowFileError.valueBytesMax)
  var out = ""
  for scalar in String(decoding: cut, as: UTF8.self).unicodeScalars {
    if scalar.value < 0x20 || (0x7f..<0xa0).contains(scalar.value) {
      out += scalar.escaped(asASCII: true)
    } else {
      out.unicodeScalars.append(scalar)
    }
  }
  return bytes.count > cut.count ? out + "…" : out
}
