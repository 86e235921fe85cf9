/// Splits a byte stream into FIX messages. After garbled bytes it resynchronises at the next `8=FIX`.
package struct FIXDecoder: Sendable {
  package enum Item: Equatable, Sendable {
    case message(FIXMessage)
    /// Some bytes were skipped. One damaged message may give several of these.
    case garbled
    /// A message announces a body beyond the limit.
    case tooLong
  }

  private enum Obstacle: Error { case incomplete, garbled }

  private static let start = Array("8=FIX".utf8)
  private static let version = Array(".4.4".utf8)
  private static let lengthTag = Array("9=".utf8)
  private static let checksumTag = Array("10=".utf8)

  private var buffer: [UInt8] = []
  private var consumed = 0

  package init() {}

  var unreadBytes: Int { buffer.count - consumed }

  package mutating func append(_ bytes: some Sequence<UInt8>) {
    if consumed >= unreadBytes { buffer.removeFirst(exchange(&consumed, with: 0)) }
    buffer.append(contentsOf: bytes)
  }

  /// - Returns: nil if it needs more bytes.
  /// - Complexity: linear in the bytes that it consumes.
  package mutating func next() -> Item? {
    do throws(Obstacle) {
      return try readMessage()
    } catch {
      if error == .incomplete { return nil }
      skipToNextStart()
      return .garbled
    }
  }

  /// The buffer may end within that start.
  private mutating func skipToNextStart() {
    let (first, start) = (consumed + 1, Self.start)
    consumed = buffer.withUnsafeBufferPointer { bytes in
      (first..<bytes.count).first { zip(bytes[$0...], start).allSatisfy(==) } ?? bytes.count
    }
  }

  private mutating func readMessage() throws(Obstacle) -> Item {
    var place = consumed
    let isVersion44 = try value(after: Self.start, bytesMax: 8, &place).elementsEqual(Self.version)
    guard let length = Int(digits: try value(after: Self.lengthTag, bytesMax: 18, &place)) else { throw .garbled }
    guard length <= FIXLimits.bodyBytesMax else {
      consumed = place
      return .tooLong
    }
    let body = place..<place + length
    place = body.upperBound
    let checksum = Int(digits: try value(after: Self.checksumTag, bytesMax: 3, &place))
    let start = exchange(&consumed, with: place)
    guard checksum == Int(buffer[start..<body.upperBound].checksum),
      let message = FIXMessage(body: Array(buffer[body]), isVersion44: isVersion44)
    else { return .garbled }
    return .message(message)
  }

  /// Reads a field that must begin with `prefix`, and returns the rest of it.
  private func value(after prefix: [UInt8], bytesMax: Int, _ place: inout Int) throws(Obstacle) -> ArraySlice<UInt8> {
    for byte in prefix {
      guard place < buffer.count else { throw .incomplete }
      guard buffer[place] == byte else { throw .garbled }
      place += 1
    }
    for end in place...place + bytesMax {
      guard end < buffer.count else { throw .incomplete }
      if buffer[end] == fieldEnd { return buffer[exchange(&place, with: end + 1)..<end] }
    }
    throw .garbled
  }
}
