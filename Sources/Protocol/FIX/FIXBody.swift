import Primitives

/// A message to send, without its header and checksum.
///
/// FIX forbids empty values, so a field whose value is nil or empty is left out.
package struct FIXBody: Equatable, Sendable {
  let type: FIXMessageType
  package private(set) var bytes: [UInt8] = []

  package init(_ type: FIXMessageType, _ fields: (inout FIXBody) -> Void = { _ in }) {
    self.type = type
    bytes.reserveCapacity(type == .executionReport ? 320 : 96)
    fields(&self)
  }

  @inline(__always) private mutating func write(_ tag: FIXTag, bytesMax: Int, _ value: (inout TextCursor) -> Void) {
    bytes.append(atMost: bytesMax + "8013=|".utf8.count) { text in
      text.write(digitsOf: UInt64(tag.rawValue))
      text.write(byte: UInt8(ascii: "="))
      value(&text)
      text.write(byte: fieldEnd)
    }
  }

  /// FIX cannot quote the byte that ends a field. Text from another protocol may hold it, and must not add fields.
  package mutating func add(_ tag: FIXTag, _ text: String?) {
    guard var text, !text.isEmpty else { return }
    text.withUTF8 { value in
      guard value.contains(fieldEnd) else { return write(tag, bytesMax: value.count) { $0.write(bytes: value) } }
      write(tag, bytesMax: 4 * value.count) { text in
        for byte in value { if byte == fieldEnd { text.write(text: #"\x01"#) } else { text.write(byte: byte) } }
      }
    }
  }

  package mutating func add(_ tag: FIXTag, _ number: UInt64) {
    write(tag, bytesMax: TextCursor.digitsMax) { $0.write(digitsOf: number) }
  }

  /// - Precondition: it is not negative.
  package mutating func add(_ tag: FIXTag, _ number: Int) { add(tag, UInt64(number)) }

  package mutating func add(_ tag: FIXTag, _ flag: Bool) { add(tag, flag ? "Y" : "N") }

  package mutating func add(_ tag: FIXTag, _ time: FIXTime) {
    write(tag, bytesMax: FIXTime.textBytes, time.write)
  }

  package mutating func add(_ tag: FIXTag, dateOf time: FIXTime) {
    write(tag, bytesMax: FIXTime.textBytes, time.writeDate)
  }

  package mutating func add(_ tag: FIXTag, timeOfDayOf time: FIXTime) {
    write(tag, bytesMax: FIXTime.textBytes, time.writeTimeOfDay)
  }

  /// Repeats those of the tags that a request has.
  package mutating func echo(_ tags: FIXTag..., of request: FIXMessage) {
    for tag in tags { add(tag, request.text(tag)) }
  }

  /// Appends the whole message.
  /// - Parameter firstSent: marks it as a possible duplicate of one that was sent then.
  /// - Precondition: each CompID is a valid value of at most `FIXLimits.idBytesMax` bytes.
  package func frame(
    from sender: String, to target: String, number: Int, at time: FIXTime, firstSent: FIXTime? = nil,
    into output: inout [UInt8]
  ) {
    let start = output.count
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 2 * FIXLimits.idBytesMax + 128) { room in
      var header = TextCursor(room)
      header.write(text: "35=")
      header.write(string: type.rawValue)
      header.write(text: "\u{1}49=")
      header.write(string: sender)
      header.write(text: "\u{1}56=")
      header.write(string: target)
      header.write(text: "\u{1}34=")
      header.write(digitsOf: UInt64(number))
      header.write(text: "\u{1}52=")
      time.write(to: &header)
      if let firstSent {
        header.write(text: "\u{1}43=Y\u{1}122=")
        firstSent.write(to: &header)
      }
      header.write(byte: fieldEnd)
      output.append(atMost: header.count + bytes.count + 2 * TextCursor.digitsMax) { text in
        text.write(text: "8=FIX.4.4\u{1}9=")
        text.write(digitsOf: UInt64(header.count + bytes.count))
        text.write(byte: fieldEnd)
        text.write(bytes: UnsafeBufferPointer(rebasing: room.prefix(header.count)))
        bytes.withUnsafeBufferPointer { text.write(bytes: $0) }
      }
    }
    let checksum = output[start...].checksum
    output.append(atMost: "10=000|".utf8.count) { text in
      text.write(text: "10=")
      text.write(UInt64(checksum), width: 3)
      text.write(byte: fieldEnd)
    }
  }
}
