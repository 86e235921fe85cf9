import FIX
import NIOCore

/// The queue of messages that wait until a client reads. They have no sequence numbers yet, so they can be discarded in
/// favour of a Logout.
struct FIXOutbox {
  private enum Item {
    case one(FIXBody)
    /// A long answer, which is written only as fast as it is read.
    case series(AnyIterator<FIXBody>, bytes: Int)
  }

  private var items = CircularBuffer<Item>()
  /// The bytes of the queued single messages.
  private(set) var bytes = 0
  /// The memory that the rows of long answers take.
  private(set) var seriesBytes = 0

  var isEmpty: Bool { items.isEmpty }
  var beginsWithSeries: Bool { if case .series = items.first { true } else { false } }

  mutating func append(_ body: FIXBody) {
    items.append(.one(body))
    bytes += body.bytes.count
  }

  mutating func append<Row>(
    _ rows: [Row], bytesEach: Int = MemoryLayout<Row>.stride, _ message: @escaping (Row, _ isLast: Bool) -> FIXBody
  ) {
    let bodies = rows.indices.lazy.map { message(rows[$0], $0 == rows.count - 1) }
    let size = rows.count * bytesEach
    items.append(.series(AnyIterator(bodies.makeIterator()), bytes: size))
    seriesBytes += size
  }

  mutating func popFirst() -> FIXBody? {
    while let item = items.first {
      switch item {
      case .one(let body):
        items.removeFirst()
        bytes -= body.bytes.count
        return body
      case .series(let bodies, let size):
        if let body = bodies.next() { return body }
        items.removeFirst()
        seriesBytes -= size
      }
    }
    return nil
  }
}
