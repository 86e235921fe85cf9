import NIOCore
import Synchronization

/// Makes the gateway of `rialto demo --faults` fail in the ways that the API allows, and records how clients react.
package final class FaultInjector: Sendable {
  /// Turns a call's result into the one that its client gets.
  typealias Filter = @Sendable (Result<Answer, APIError>) -> Result<Answer, APIError>
  typealias Client = FaultReport.Client

  /// Further clients get no failed requests.
  static let clientsMax = 1_000
  private static let streamMilliseconds = 10_000...20_000
  private static let notice = "The demo has injected this fault."
  private static let advice = "Query an order by its client order id, and resend it only if it does not exist."

  private struct State {
    var random: SeededGenerator
    var clients: [Client: (schedule: FaultSchedule, unknown: UnknownOrders)] = [:]
    var report = FaultReport()
    var accountCount = 0
  }

  private let state: Mutex<State>
  private let log: @Sendable (String) -> Void

  /// - Parameter log: gets a line for each fault, on the gateway's event loop.
  package init(seed: UInt64, log: @escaping @Sendable (String) -> Void) {
    state = Mutex(State(random: SeededGenerator(seed: seed)))
    self.log = log
  }

  package var report: FaultReport {
    state.withLock { state in
      var report = state.report
      for (client, own) in state.clients.sorted(by: { $0.key < $1.key }) { report.add(own.unknown.doubled, of: client) }
      return report
    }
  }

  /// Call it before the call has any effect.
  /// - Returns: the filter through which the call's result must pass.
  /// - Throws: 429 or 503.
  func admit(_ call: Call, from client: Client, now: NIODeadline = .now()) throws(APIError) -> Filter {
    let request = call.operation.request
    let error: APIError? = state.withLock { state in
      if state.clients[client] == nil {
        guard state.clients.count < Self.clientsMax else { return nil }
        state.clients[client] = (FaultSchedule(state.random.split()), UnknownOrders())
        if client.hasKey { state.accountCount += 1 }
      }
      // The bot of any account may also send requests without its key.
      let bots = client.hasKey ? 1 : max(state.accountCount, 1)
      switch state.clients[client]?.schedule.refusal(at: now, bots: bots, isOrder: call.canDouble) {
      case nil: return nil
      case .unavailable:
        state.report.unavailable += 1
        if call.canDouble, let attempt = call.attempt {
          state.clients[client]?.unknown.add(attempt, placed: nil, at: now)
        }
        log("503 to \(client) for \(request), which had no effect")
        return .unavailable(Self.notice)
      case .rateLimit(let seconds):
        state.report.rateLimits += 1
        log("429 to \(client) for \(request), with Retry-After: \(seconds)")
        return APIError(429, -1003, "Too many requests. \(Self.notice)", retryAfter: seconds)
      case .stillLimited(let seconds, let isIgnored):
        if isIgnored { state.report.earlyRequests[client, default: [:]][request, default: 0] += 1 }
        return APIError(429, -1003, "Too many requests. \(Self.notice)", retryAfter: seconds)
      }
    }
    if let error { throw error }
    return { self.hides($0, of: call, from: client, arrival: now) ? .failure(.timeout) : $0 }
  }

  /// Judges a call, and warns its client of a resend that is safe only at Rialto.
  /// - Returns: whether the client gets -1007 instead of the response to an order that was placed.
  func hides(
    _ result: Result<Answer, APIError>, of call: Call, from client: Client, arrival: NIODeadline,
    now: NIODeadline = .now()
  ) -> Bool {
    state.withLock { state in
      guard var (schedule, unknown) = state.clients[client] else { return false }
      defer { state.clients[client] = (schedule, unknown) }
      state.report.add(unknown.expire(at: now), of: client)
      switch unknown.note(call, result, arrival: arrival) {
      case nil: break
      case .refused:
        state.report.riskyResends += 1
        call.parameters.warn("Binance refuses such a resend (-2010) only while the order is open. \(Self.advice)")
      case .placedAgain(let mistake):
        state.report.add([mistake], of: client)
        call.parameters.warn("\(mistake.cause.reason). \(Self.advice)")
      }
      if let order = result.placed, let attempt = call.attempt, schedule.timesOut(at: now) {
        unknown.add(attempt, placed: order, at: now)
        state.report.timeouts += 1
        log("-1007 to \(client) for \(call.operation.request), which placed order \(order.id)")
        return true
      }
      guard let text = result.shown?.utf8 else { return false }
      unknown.noteResponse(to: call.clientIDs, covering: call.coverage) {
        text.contains(Array(#""orderId":\#($0),"#.utf8))
      }
      return false
    }
  }

  /// Closes a socket that carries a stream, some seconds from now.
  func closeLater(_ socket: WebSocket, of client: Client, on loop: any EventLoop) {
    let milliseconds = state.withLock { $0.random.pick(Self.streamMilliseconds) }
    loop.scheduleTask(in: .milliseconds(Int64(milliseconds))) { [self, weak socket] in
      guard let socket, socket.isOpen else { return }
      state.withLock { $0.report.closedStreams += 1 }
      if case .account(let account) = socket.holder {
        log("closed the user data stream of account \(account)")
      } else {
        log("closed a market data stream of \(client)")
      }
      socket.close(.goingAway, "the demo has injected this fault")
    }
  }
}
