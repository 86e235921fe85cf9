import FIX
import Glibc
import Measuring
import Primitives
import RialtoClient

/// One FIX session for each account, served by one thread that reads all their reports.
package final class FIXChannel: OrderChannel {
  package static let sessionsMax = 8_000
  /// A gateway reads no more requests of a session.
  package static let unansweredMax = 256
  private static let logonsAtOnce = 100
  private static let patienceMicroseconds: UInt64 = 15_000_000

  private struct Session {
    let descriptor: Int32
    var decoder = FIXDecoder()
    var lastNumber = 0
    var unanswered: [(id: ArraySlice<UInt8>, rests: Bool, sentMicroseconds: UInt64)] = []
  }

  private let orders: FIXOrders
  /// The gateway may not have closed the sessions of the last turn yet, so each turn has a name of its own.
  private let compID = "B\(Timing.microseconds() / 1_000)"
  private let poller: Poller
  private var sessions: [Session] = []
  private var chunk = [UInt8](repeating: 0, count: 1 << 16)
  private var output: [UInt8] = []

  /// Logs on, runs `work` and logs out. An open session would get reports of the orders of other measurements.
  package static func with<Value: Sendable>(
    _ orders: FIXOrders, at address: Address, _ work: @escaping @Sendable (FIXChannel) throws -> Value
  ) async throws -> Value {
    try await onThread {
      let channel = try FIXChannel(orders)
      try channel.logOn(at: address)
      let value = try work(channel)
      for index in channel.sessions.indices { try channel.send(FIXBody(.logout), on: index) }
      for index in channel.sessions.indices { try channel.read(until: .logout, on: index) }
      return value
    }
  }

  private init(_ orders: FIXOrders) throws { (self.orders, poller) = (orders, try Poller()) }

  deinit { for session in sessions { close(session.descriptor) } }

  // MARK: Sending

  private static var now: FIXTime { FIXTime(milliseconds: Timing.wallMicroseconds() / 1_000) }

  private func logOn(at address: Address) throws {
    for first in stride(from: 0, to: orders.keys.count, by: Self.logonsAtOnce) {
      let group = first..<min(first + Self.logonsAtOnce, orders.keys.count)
      for index in group {
        sessions.append(Session(descriptor: try Sockets.connected(to: address.host, port: address.port)))
        try poller.add(sessions[index].descriptor, tag: index)
        let logon = FIXBody(.logon) { body in
          body.add(.encryptMethod, 0)
          body.add(.heartBtInt, FIXLimits.heartbeatSecondsRange.upperBound)
          body.add(.username, orders.keys[index].key)
          body.add(.password, String(decoding: orders.keys[index].secret, as: UTF8.self))
        }
        try send(logon, on: index)
      }
      for index in group { try read(until: .logon, on: index) }
    }
  }

  /// Uses the session of a random account.
  package func place(at microseconds: UInt64) throws {
    let order = orders.next(at: Self.now)
    sessions[order.key].unanswered.append((order.id, order.rests, microseconds))
    try send(order.body, on: order.key)
  }

  private func send(_ body: FIXBody, on index: Int) throws {
    sessions[index].lastNumber += 1
    output.removeAll(keepingCapacity: true)
    body.frame(from: compID, to: "RIALTO", number: sessions[index].lastNumber, at: Self.now, into: &output)
    guard Glibc.send(sessions[index].descriptor, output, output.count, Int32(MSG_NOSIGNAL)) == output.count else {
      throw BenchFailure("the gateway has closed a FIX session")
    }
  }

  // MARK: Reading

  /// Reads once from each session that has input, and calls `answered` for each order whose last report has come.
  package func readAnswers(_ answered: (_ sent: UInt64, _ now: UInt64) throws -> Void) throws {
    let readable = poller.readable(waitMicroseconds: Self.patienceMicroseconds)
    guard !readable.isEmpty else { throw BenchFailure("an order over FIX got no final report") }
    let now = Timing.microseconds()
    for index in readable {
      try receive(on: index)
      while let message = try nextMessage(on: index) {
        try Self.check(message)
        let id = message[.clOrdID]
        guard let position = sessions[index].unanswered.firstIndex(where: { $0.id == id }),
          sessions[index].unanswered[position].rests || Self.endsOrder(message)
        else { continue }
        let sent = sessions[index].unanswered.remove(at: position).sentMicroseconds
        try answered(sent, now)
      }
    }
  }

  private func read(until type: FIXMessageType, on index: Int) throws {
    while true {
      while let message = try nextMessage(on: index) {
        if message.type == type { return }
        try Self.check(message)
      }
      try receive(on: index)
    }
  }

  private func receive(on index: Int) throws {
    let count = recv(sessions[index].descriptor, &chunk, chunk.count, 0)
    guard count > 0 else { throw BenchFailure("the gateway has closed a FIX session, or has not answered") }
    sessions[index].decoder.append(chunk[..<count])
  }

  private func nextMessage(on index: Int) throws -> FIXMessage? {
    guard let item = sessions[index].decoder.next() else { return nil }
    guard case .message(let message) = item else { throw BenchFailure("the gateway has sent a garbled FIX message") }
    return message
  }

  /// Whether the order is filled or cancelled.
  static func endsOrder(_ report: FIXMessage) -> Bool {
    let status = report[.ordStatus]?.first
    return status == UInt8(ascii: "2") || status == UInt8(ascii: "4")
  }

  /// Lets only heartbeats pass, and reports of an acceptance, a fill or a cancelled rest.
  static func check(_ message: FIXMessage) throws {
    if message.type == .heartbeat { return }
    if message.type == .executionReport, "0F4".utf8.contains(message[.execType]?.first ?? 0) { return }
    let fields = [FIXTag.msgType, .execType, .text].compactMap { tag in
      message.text(tag).map { "\(tag.rawValue)=\($0)" }
    }
    throw BenchFailure("a FIX request was answered with \(fields.joined(separator: " "))")
  }
}
