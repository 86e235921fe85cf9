/// A message to send, without its header and checksum.
///
/// FIX forbids empty values, so a field whose value is nil or empty is left out.
package struct FIXBody: Equatable, Sendable {
  package let type: FIXMessageType
  package private(set) var bytes: [UInt8] = []

  package init(_ type: FIXMessageType, _ fields: (inout FIXBody) -> Void = { _ in }) {
    self.type = type
    bytes.reserveCapacity(type == .executionReport ? 256 : 96)
    fields(&self)
  }

  private mutating func write(_ tag: FIXTag, _ value: (inout [UInt8]) -> Void) {
    bytes.append(digitsOf: UInt64(tag.rawValue))
    bytes.append(UInt8(ascii: "="))
    value(&bytes)
    bytes.append(fieldEnd)
  }

  /// FIX cannot quote the byte that ends a field. Text from another protocol may hold it, and must not add fields.
  package mutating func add(_ tag: FIXTag, _ text: String?) {
    guard var text, !text.isEmpty else { return }
    write(tag) { bytes in
      text.withUTF8 { value in
        guard value.contains(fieldEnd) else { return bytes.append(contentsOf: value) }
        bytes += value.split(separator: fieldEnd, omittingEmptySubsequences: false).joined(separator: #"\x01"#.utf8)
      }
    }
  }

  package mutating func add(_ tag: FIXTag, _ number: UInt64) { write(tag) { $0.append(digitsOf: number) } }

  /// - Precondition: it is not negative.
  package mutating func add(_ tag: FIXTag, _ number: Int) { add(tag, UInt64(number)) }

  package mutating func add(_ tag: FIXTag, _ flag: Bool) { add(tag, flag ? "Y" : "N") }

  package mutating func add(_ tag: FIXTag, _ time: FIXTime) {
    write(tag) {
      time.writeDate(to: &$0)
      $0.append(UInt8(ascii: "-"))
      time.writeTimeOfDay(to: &$0)
    }
  }

  package mutating func add(_ tag: FIXTag, dateOf time: FIXTime) { write(tag) { time.writeDate(to: &$0) } }
  package mutating func add(_ tag: FIXTag, timeOfDayOf time: FIXTime) { write(tag) { time.writeTimeOfDay(to: &$0) } }

  /// Repeats those of the tags that a request has.
  package mutating func echo(_ tags: FIXTag..., of request: FIXMessage) {
    for tag in tags { add(tag, request.text(tag)) }
  }

  /// Appends the whole message.
  /// - Parameter firstSent: marks it as a possible duplicate of one that was sent then.
  package func frame(
    from sender: String, to target: String, number: Int, at time: FIXTime, firstSent: FIXTime? = nil,
    into output: inout [UInt8]
  ) {
    let header = FIXBody(type) { header in
      header.add(.msgType, type.rawValue)
      header.add(.senderCompID, sender)
      header.add(.targetCompID, target)
      header.add(.msgSeqNum, number)
      header.add(.sendingTime, time)
      guard let firstSent else { return }
      header.add(.possDupFlag, true)
      header.add(.origSendingTime, firstSent)
    }
    let start = output.count
    output.append(contentsOf: "8=FIX.4.4\u{1}9=".utf8)
    output.append(digitsOf: UInt64(header.bytes.count + bytes.count))
    output.append(fieldEnd)
    output += header.bytes
    output += bytes
    let checksum = output[start...].checksum
    output.append(contentsOf: "10=".utf8)
    output.append(digitsOf: UInt64(checksum), width: 3)
    output.append(fieldEnd)
  }
}
