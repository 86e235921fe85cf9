import Glibc

/// The unread rows of one page of an export, with their numbers.
package struct ExportLines {
  private let bytes: [UInt8]
  private var start = 0
  /// The number of the row before `start`.
  private var number: UInt64

  /// - Parameter text: whole lines, the first of which follows the row with this number.
  package init(_ text: String, after number: UInt64) {
    self.bytes = Array(text.utf8)
    self.number = number
  }

  package var isEmpty: Bool { start == bytes.count }

  /// Returns the next row, without its line end.
  package mutating func next() -> (number: UInt64, line: String)? {
    if isEmpty { return nil }
    let length = lineLength
    let line = String(decoding: bytes[start..<(start + length - 1)], as: UTF8.self)
    advance(by: length)
    return (number, line)
  }

  /// Skips rows in both pages for as long as they have the same number and the same bytes.
  package mutating func skipRows(sharedWith other: inout ExportLines) {
    while number == other.number, !isEmpty {
      let length = lineLength
      guard shares(length, with: other) else { return }
      advance(by: length)
      other.advance(by: length)
    }
  }

  private mutating func advance(by length: Int) {
    start += length
    number += 1
  }

  /// The length of the next row, including its line end.
  private var lineLength: Int {
    withRest { (rest: UnsafeRawBufferPointer) -> Int in
      guard let first = rest.baseAddress, let newline = memchr(first, Int32(UInt8(ascii: "\n")), rest.count) else {
        return rest.count
      }
      return first.distance(to: UnsafeRawPointer(newline)) + 1
    }
  }

  /// Whether the other page continues with this page's next `length` bytes.
  private func shares(_ length: Int, with other: ExportLines) -> Bool {
    withRest { (mine: UnsafeRawBufferPointer) -> Bool in
      other.withRest { (theirs: UnsafeRawBufferPointer) -> Bool in
        guard length <= theirs.count, let left = mine.baseAddress, let right = theirs.baseAddress else { return false }
        return memcmp(left, right, length) == 0
      }
    }
  }

  private func withRest<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
    bytes.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[start...])) }
  }
}
