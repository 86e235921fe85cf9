import CommandSupport
import Foundation
import Measuring
import RialtoClient
import Synchronization

/// Collects the history of a soak from all its tasks, and writes their events to a file.
final class SoakRecorder: Sendable {
  struct State {
    var history = SoakHistory()
    var violations: [SoakViolation] = []
    /// How often each request, task and fault has ended well.
    var counts: [String: Int] = [:]
    var lastTrade: UInt64 { history.tradeTimes.last?.number ?? 0 }
    /// By fault, the most milliseconds in which no request of any customer took effect.
    var standstills: [String: UInt64] = [:]
    fileprivate var lastEffect = Timing.wallMilliseconds()
    fileprivate var fault = ""
  }

  private let state = Mutex(State())
  private let events: Mutex<FileHandle>
  private let start = ContinuousClock.now

  init(eventsPath: String) throws {
    try Data().write(to: URL(fileURLWithPath: eventsPath))
    events = Mutex(try FileHandle(forWritingTo: URL(fileURLWithPath: eventsPath)))
  }

  func read<Value: Sendable>(_ part: (State) -> Value) -> Value { state.withLock { part($0) } }
  func record(_ change: (inout SoakHistory) -> Void) { state.withLock { change(&$0.history) } }
  func count(_ name: String, _ times: Int = 1) { state.withLock { $0.counts[name, default: 0] += times } }

  func record(_ fill: SoakHistory.ReportedFill, from source: SoakHistory.Source) {
    state.withLock { state in
      state.history.fills[fill] = state.history.fills[fill] ?? source
      if fill.id.number > state.lastTrade {
        state.history.tradeTimes.append((fill.id.number, Timing.wallMilliseconds()))
      }
    }
  }

  func record(_ answer: FaultAnswer, over protocolName: String) {
    var verdict = "judged"
    if case .refused(let text) = answer.reply {
      verdict = "refused"
      log("\(answer): \(text)")
    } else {
      record { $0.answers.append(answer) }
    }
    if case .outdated = answer.reply { count("answers_outdated") }
    let fault = read(\.fault)
    for name in ["answers", fault, "\(protocolName) \(answer.topic.kind)"] { count("\(name)_\(verdict)") }
  }

  func noteEffect() {
    state.withLock { state in
      let now = Timing.wallMilliseconds()
      state.standstills[state.fault] = max(state.standstills[state.fault] ?? 0, now - state.lastEffect)
      state.lastEffect = now
    }
  }

  /// Standstills count for this fault, until the next one begins.
  func begin(fault: String) {
    noteEffect()
    state.withLock { $0.fault = fault }
  }

  func report(_ rule: SoakViolation.Rule, _ text: String) {
    let violation = SoakViolation(rule: rule, text: text)
    state.withLock { $0.violations.append(violation) }
    announce("VIOLATION \(violation)")
  }

  /// Logs an error that a fault may explain, and reports one that none can.
  /// - Returns: whether it is worth another try.
  @discardableResult func note(_ error: any Error, during work: String) -> Bool {
    switch error {
    case is MalformedAnswer, ClientError.protocolViolation: report(.service, "\(work): \(error)")
    case ClientError.requestRefused(let refusal) where refusal.text.contains("do not add up"):
      report(.statement, "\(work): \(error)")
    default:
      log("\(work): \(error)")
      return true
    }
    return false
  }

  /// For the file alone.
  func log(_ text: String) {
    let line = "\(Date().formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))) \(text)\n"
    events.withLock { try? $0.write(contentsOf: Data(line.utf8)) }
  }

  /// Also for the terminal.
  func announce(_ text: String) {
    let seconds = (ContinuousClock.now - start).components.seconds
    Output.note("\(seconds / 60):\("\(100 + seconds % 60)".dropFirst())  \(text)")
    log(text)
  }
}
