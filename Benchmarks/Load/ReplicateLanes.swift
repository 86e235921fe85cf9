import OrderBook
import Primitives
import RialtoClient
import Wire

/// One connection of a `ReplicateLoad`, which does not block. The ledger tracks its outstanding requests.
struct ReplicateLane {
  private var socket: NodeSocket
  private let bodies: [(bytes: [UInt8], ends: [Int])]
  private var nextRequest: UInt64 = 1
  private(set) var submitted = 0
  var lastSubmit: UInt64 = 0
  var lastAsk: UInt64 = 0

  var descriptor: Int32 { socket.descriptor }
  var unsentBytes: Int { socket.unsentBytes }

  init(_ address: Address, _ credential: Credential?, _ bodies: [(bytes: [UInt8], ends: [Int])]) throws {
    self.bodies = bodies
    socket = try NodeSocket(address, credential: credential, name: "load")
    try socket.stopBlocking()
    socket.put { ClientRequest.ownUpdates(false).write(to: &$0) }
  }

  /// Appends a frame of orders.
  /// - Returns: the request number of the first.
  mutating func submit(_ count: Int) -> UInt64 {
    let body = bodies[(submitted / 64) % bodies.count]
    let first = nextRequest
    socket.put { writer in
      writer.writeFrame(type: ClientFrame.submit.rawValue) { writer in
        writer.writeVarint(first)
        writer.writeVarint(0)
        writer.writeVarint(UInt64(count))
        body.bytes.withUnsafeBytes { writer.write(UnsafeRawBufferPointer(rebasing: $0[..<body.ends[count - 1]])) }
      }
    }
    nextRequest += UInt64(count)
    submitted += count
    return first
  }

  /// - Returns: its request number.
  mutating func ask(_ query: ClientQuery) -> UInt64 {
    defer { nextRequest += 1 }
    socket.put { [nextRequest] in ClientRequest.query(request: nextRequest, query).write(to: &$0) }
    return nextRequest
  }

  mutating func flush() throws { try socket.flush() }

  /// The messages that can be read without waiting.
  mutating func receive() throws -> [NodeMessage] { try socket.receive() }
}
