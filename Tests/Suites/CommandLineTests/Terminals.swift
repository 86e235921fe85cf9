import Foundation
import TestSupport
import Testing

/// Shells in one empty folder, with `rialto` on the PATH. They run command lines as a person would type them.
struct Terminals {
  private static let setup = #"cd "$1" && PATH=$(dirname "$0"):$PATH && "#

  private let folder: TemporaryDirectory

  init() throws { folder = try TemporaryDirectory() }

  var path: String { folder.path }

  /// Starts a command, which is killed with the last reference to it.
  func start(_ line: String) throws -> RialtoProcess { try RialtoProcess([path], shell: Self.setup + "exec " + line) }

  @discardableResult
  func run(_ line: String, code: Int32 = 0) async throws -> CommandOutcome {
    let outcome = try await start(line).outcome()
    #expect(outcome.code == code, "\(line): \(outcome)")
    return outcome
  }

  func has(_ file: String) -> Bool { FileManager.default.fileExists(atPath: path + "/" + file) }
}

extension RialtoProcess {
  /// Both streams.
  var printed: String { output + errors }

  /// Waits until it has printed a text this many times.
  func prints(_ text: String, times: Int = 1) async throws {
    do {
      try await eventually("it prints '\(text)'") {
        let wasRunning = isRunning
        if count(of: text) >= times { return true }
        guard wasRunning else { throw TimedOut(description: "it has ended without printing '\(text)'") }
        return false
      }
    } catch {
      throw TimedOut(description: "\(error); it has printed:\n\(printed)")
    }
  }

  func count(of text: String) -> Int { printed.components(separatedBy: text).count - 1 }

  /// Waits for a new final order of its flow.
  func trades() async throws {
    func orders() -> Int { printed.matches(of: /order \S+ (buy|sell) \S+ at [\d.]+\n/).count }
    let before = orders()
    try await eventually("another final order") { orders() > before }
  }

  /// Where a node or a peer listens.
  func listening() async throws -> String {
    try await eventually("it listens") {
      guard isRunning else { throw TimedOut(description: "it has ended: \(printed)") }
      return printed.firstMatch(of: /listen\w+ on (127\.0\.0\.1:\d+)[,\n]/).map { String($0.1) }
    }
  }

  /// Presses Ctrl-C, and returns what it has printed.
  @discardableResult
  func interrupt() async throws -> String {
    signal(SIGINT)
    #expect(try await exitCode() == 0, "\(printed)")
    return printed
  }
}
