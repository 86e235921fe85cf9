/// Writes text into space that has already been reserved. An array would check its capacity and uniqueness for every
/// byte.
@usableFromInline package struct TextCursor {
  /// The digits of the largest `UInt64`.
  package static let digitsMax = 20

  @usableFromInline let room: UnsafeMutableBufferPointer<UInt8>
  @usableFromInline package var count = 0

  @inlinable package init(_ room: UnsafeMutableBufferPointer<UInt8>) { self.room = room }

  @inlinable package mutating func write(byte: UInt8) {
    precondition(count < room.count, "the cursor is out of room")
    room[count] = byte
    count += 1
  }

  @inlinable package mutating func write(bytes: UnsafeBufferPointer<UInt8>) {
    precondition(bytes.count <= room.count - count, "the cursor is out of room")
    guard let start = room.baseAddress, let source = bytes.baseAddress else { return }
    (start + count).initialize(from: source, count: bytes.count)
    count += bytes.count
  }

  @inlinable package mutating func write(text: StaticString) {
    write(bytes: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
  }

  @inlinable package mutating func write(string: String) {
    var string = string
    string.withUTF8 { write(bytes: $0) }
  }

  package mutating func write(digitsOf number: UInt64) {
    var (first, rest) = (count, number)
    repeat {
      write(byte: UInt8(ascii: "0") + UInt8(rest % 10))
      rest /= 10
    } while rest > 0
    var last = count - 1
    while first < last {
      room.swapAt(first, last)
      (first, last) = (first + 1, last - 1)
    }
  }
}

extension [UInt8] {
  /// Appends what `body` puts down.
  @inline(__always) @inlinable package mutating func append(atMost count: Int, _ body: (inout TextCursor) -> Void) {
    append(addingCapacity: count) { span in
      span.withUnsafeMutableBufferPointer { room, used in
        var cursor = TextCursor(room)
        body(&cursor)
        used = cursor.count
      }
    }
  }
}
