import Measuring
import OrderBook
import Primitives
import RialtoClient
import Wire

/// The non-blocking connections of a `ReplicateLoad`. A `ReplicateLedger` tracks their requests in flight.
///
/// Connection `n` leads to node `n % nodes`. All connections to a node share one sequence of request numbers, and the
/// first of them carries the queries.
struct ReplicateLanes {
  /// A node drops a client that has been silent for a minute.
  private static let pingMicroseconds: UInt64 = 25_000_000

  private let followsRejections: Bool
  private let poller: Poller
  private let reportsOneIn: Int?
  private var sockets: [NodeSocket] = []
  private var nextRequests: [UInt64]
  /// The connections that have something to send.
  private var unflushed: [Int] = []
  /// By connection, whether it has sent anything since `lastPing`.
  private var hasSpoken: [Bool]
  private var lastPing = Timing.microseconds()

  /// - Parameters:
  ///   - followsRejections: the nodes report the operations that the book rejects.
  ///   - reportsOneIn: one in this many connections to a node gets all reports on its operations; nil if none does.
  init(
    _ addresses: [Address], _ credential: Credential?, accounts: [AccountID], followsRejections: Bool,
    reportsOneIn: Int?
  ) throws {
    self.reportsOneIn = reportsOneIn
    self.followsRejections = followsRejections
    poller = try Poller()
    nextRequests = Array(repeating: 1, count: addresses.count)
    hasSpoken = Array(repeating: false, count: accounts.count)
    for (index, account) in accounts.enumerated() {
      sockets.append(try NodeSocket(addresses[node(of: index)], credential: credential, name: "load", account: account))
      try sockets[index].stopBlocking()
      try poller.add(sockets[index].descriptor, tag: index)
      chooseReports(on: index)
      try flush()
    }
  }

  private mutating func chooseReports(on connection: Int) {
    put(.ownUpdates(hasReports(connection)), on: connection)
    guard followsRejections else { return }
    let request = takeRequests(1, at: node(of: connection))
    put(.subscribe(SubscribeRequest(request: request, symbol: nil, content: .ownRejections)), on: connection)
  }

  var isFlushed: Bool { unflushed.isEmpty }

  func node(of connection: Int) -> Int { connection % nextRequests.count }

  func hasReports(_ connection: Int) -> Bool { reportsOneIn.map { connection / nextRequests.count % $0 == 0 } ?? false }

  private mutating func takeRequests(_ count: Int, at node: Int) -> UInt64 {
    defer { nextRequests[node] += UInt64(count) }
    return nextRequests[node]
  }

  private mutating func put(on connection: Int, _ write: (inout ByteWriter) -> Void) {
    if sockets[connection].unsentBytes == 0 { unflushed.append(connection) }
    hasSpoken[connection] = true
    sockets[connection].put(write)
  }

  private mutating func put(_ request: Request, on connection: Int) {
    put(on: connection) { request.write(to: &$0) }
  }

  /// Appends the tape's next frame.
  /// - Returns: the request number of its first operation.
  mutating func submitNext(of tape: inout LoadTape) -> UInt64 {
    let frame = tape.next
    let first = takeRequests(frame.count, at: node(of: frame.connection))
    put(on: frame.connection) { writer in
      writer.writeFrame(type: Request.Kind.submit.rawValue) { writer in
        writer.writeVarint(first)
        writer.writeVarint(0)
        writer.writeVarint(UInt64(frame.count))
        tape.writeNext(to: &writer, nowMilliseconds: Timing.wallMicroseconds() / 1_000)
      }
    }
    return first
  }

  /// - Returns: its request number.
  mutating func ask(_ query: Query, of node: Int) -> UInt64 {
    let request = takeRequests(1, at: node)
    put(.query(request: request, query), on: node)
    return request
  }

  mutating func pingSilent(now: UInt64) {
    guard now >= lastPing + Self.pingMicroseconds else { return }
    lastPing = now
    for connection in sockets.indices {
      if !hasSpoken[connection] { put(.ping(nonce: 0), on: connection) }
      hasSpoken[connection] = false
    }
  }

  mutating func flush() throws {
    for connection in unflushed { try sockets[connection].flush() }
    unflushed.removeAll { [sockets] in sockets[$0].unsentBytes == 0 }
  }

  /// Hands over the messages that have come, after waiting that long for the first.
  mutating func receive(waitMicroseconds: UInt64, _ record: (Response, _ connection: Int) throws -> Void) throws {
    for connection in poller.readable(waitMicroseconds: waitMicroseconds) {
      for message in try sockets[connection].receive() { try record(message, connection) }
    }
  }
}
