import CommandSupport
import RialtoClient
import ScenarioLanguage
import Synchronization
import Workloads

/// Sends the single requests of a scenario to real nodes, without waiting for their answers.
final class ScenarioRequests: Sendable {
  struct Accepted: Sendable {
    let entry: Acceptance
    let isOrder: Bool
    let at: AwakeClock.Instant
  }

  private struct State {
    var client = ScenarioClient()
    var firstSymbol: Symbol?
    var unanswered = 0
    var accepted: [Accepted] = []
  }

  /// How long a request waits for the answer to an earlier one that it refers to.
  private static let referenceSecondsMax = 2
  /// A connection gives up on a request before this time.
  private static let answerSecondsMax = 20

  private let connections: NodeConnections
  private let state = Mutex(State())

  /// - Parameter instrument: that of the flow, if there is one.
  init(_ cluster: LocalCluster, instrument: InstrumentRecord?) {
    connections = NodeConnections(cluster)
    guard let instrument else { return }
    state.withLock { state in
      state.firstSymbol = instrument.instrument.symbol
      state.client.noteFlowInstrument(instrument.instrument.symbol, at: instrument.dot)
    }
  }

  var firstSymbol: Symbol? { state.withLock { $0.firstSymbol } }
  var accepted: [Accepted] { state.withLock { $0.accepted } }

  /// - Parameter isPresent: false if the node is down or paused. The call then does not wait for a connection.
  /// - Returns: why the request cannot be sent; nil if it was.
  func send(_ request: Scenario.Request, line: Int, to name: String, isPresent: Bool) async throws -> String? {
    var obstacle = ""
    let found = try await poll(seconds: Self.referenceSecondsMax, everyMilliseconds: 1) {
      () -> ScenarioClient.Sending? in
      let client = state.withLock { $0.client }
      do throws(ScenarioClient.TooEarly) {
        return try client.sending(request, nowMilliseconds: WatchedNodes.stampOfNow.milliseconds)
      } catch {
        obstacle = error.text
        return nil
      }
    }
    guard let sending = found else { return obstacle }
    state.withLock { state in
      state.client.noteSent(request, sending, as: line)
      state.unanswered += sending.commands.count
      if case .define(let instrument) = request { state.firstSymbol = state.firstSymbol ?? instrument.symbol }
    }
    let task = Task { await self.submit(sending.commands, after: sending.after, line: line, to: name) }
    if isPresent { await task.value }
    return nil
  }

  func awaitAnswers() async throws {
    _ = try await poll(seconds: Self.answerSecondsMax) { state.withLock { $0.unanswered } == 0 ? true : nil }
  }

  private func submit(_ commands: [EngineCommand], after: Stamp, line: Int, to name: String) async {
    let account = commands.first?.account ?? ClusterRun.account
    guard let client = try? await connections.client(name, account: account) else {
      Output.note("line \(line): \(name) does not answer, so the request is lost")
      state.withLock { $0.unanswered -= commands.count }
      return
    }
    client.submit(commands, after: after) { [self] position, outcome in
      switch outcome {
      case .accepted(let entry): note(entry, of: commands[position], line: line)
      case .refused(let refusal): Output.note("line \(line): \(name) refuses: \(refusal.text)")
      case .unknown(let error): Output.note("line \(line): no answer from \(name): \(error.cause)")
      }
      state.withLock { $0.unanswered -= 1 }
    }
  }

  private func note(_ entry: Acceptance, of command: EngineCommand, line: Int) {
    let isOrder = if case .order = command { true } else { false }
    state.withLock { state in
      state.client.noteAccepted(entry.dot, stamp: entry.stamp, of: line)
      state.accepted.append(Accepted(entry: entry, isOrder: isOrder, at: AwakeClock().now))
    }
  }
}
