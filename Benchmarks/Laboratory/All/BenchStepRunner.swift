import Commands
import EngineBenchmark
import Foundation
import Synchronization

/// Runs commands of this program one at a time, and keeps what they print.
final class BenchStepRunner: Sendable {
  /// How much of a command's stderr is kept, to explain a failure.
  private static let messageBytesMax = 16_384
  /// How much of a command's stdout is kept.
  private static let outputBytesMax = 16 << 20
  /// How long a command may take to exit after SIGTERM.
  private static let endSeconds = 20

  static let interrupted = "interrupted"

  private let directory: String
  private let peers: String?
  private let before: String?
  private let isInterrupted = Mutex(false)

  /// - Parameters:
  ///   - directory: where commands run, and put their files.
  ///   - peers: given to the commands that start other systems.
  ///   - before: the path of the earlier program.
  init(directory: String, peers: String?, before: String?) {
    self.before = before.map { URL(fileURLWithPath: $0).path }
    self.directory = directory
    self.peers = peers
  }

  /// Ends the command that runs, and starts no other.
  func interrupt() { isInterrupted.withLock { $0 = true } }

  func run(_ step: BenchStep) async -> BenchStepResult {
    var result = BenchStepResult(name: step.name, command: step.command, loadHundredths: Machine.loadHundredths())
    guard !isInterrupted.withLock({ $0 }) else {
      result.error = "not run: \(Self.interrupted)"
      return result
    }
    // Earlier commands' writes must not slow this one.
    sync()
    result.began = Date.ISO8601FormatStyle().format(Date())
    let start = ContinuousClock.now
    do {
      let earlier = step.isBefore ? before : nil
      let program = try step.isOfLaboratory ? Program.ownPath() : earlier ?? Program.rialto.path()
      let ended = try await run(program, arguments(of: step), secondsMax: step.secondsMax)
      result.exitCode = ended.exitCode
      result.output = ended.output.split(separator: "\n").last.map(String.init) ?? ""
      result.error = Self.error(ended, secondsMax: step.secondsMax)
    } catch {
      result.error = "\(error)"
    }
    result.seconds = Int(start.duration(to: .now).components.seconds)
    return result
  }

  private func arguments(of step: BenchStep) -> [String] {
    var arguments = step.arguments
    if let before, step.isBefore, step.isOfLaboratory { arguments += ["--program", before] }
    if let peers, ["replicate", "latency", "http", "sick"].contains(arguments[1]) {
      arguments += ["--peers", URL(fileURLWithPath: peers).path]
    }
    return arguments
  }

  struct Ended: Sendable {
    /// nil after a signal.
    var exitCode: Int?
    var isLate = false
    var isInterrupted = false
    var output: String
    var messages: String
  }

  /// Why a command's result is not good, in one line: what it said itself, if it said something.
  static func error(_ ended: Ended, secondsMax: Int) -> String? {
    if ended.isInterrupted { return interrupted }
    if ended.isLate { return "ended after \(secondsMax) s" }
    guard ended.exitCode != 0 else { return ended.output.isEmpty ? "it printed nothing" : nil }
    let reason = ended.exitCode.map { "exit code \($0)" } ?? "ended by a signal"
    let said = ended.messages.split(separator: "\n").filter { $0.hasPrefix("error: ") }.map { $0.dropFirst(7) }
    return said.isEmpty ? reason : "\(reason): \(said.joined(separator: "; "))"
  }

  private func run(_ program: String, _ arguments: [String], secondsMax: Int) async throws -> Ended {
    let process = Process()
    process.executableURL = URL(fileURLWithPath: program)
    process.arguments = arguments
    process.currentDirectoryURL = URL(fileURLWithPath: directory)
    let (output, messages) = (Pipe(), Pipe())
    process.standardInput = FileHandle.nullDevice
    process.standardOutput = output
    process.standardError = messages
    let printed = Kept(max: Self.outputBytesMax)
    let said = Kept(max: Self.messageBytesMax)
    try process.run()
    printed.read(output.fileHandleForReading) { _ in }
    said.read(messages.fileHandleForReading) { Output.note("  " + $0) }
    let deadline = ContinuousClock.now + .seconds(secondsMax)
    var ended = Ended(output: "", messages: "")
    while process.isRunning {
      try? await Task.sleep(for: .milliseconds(50))
      ended.isInterrupted = isInterrupted.withLock { $0 }
      ended.isLate = ContinuousClock.now >= deadline
      if ended.isInterrupted || ended.isLate { await end(process) }
    }
    await printed.wait()
    await said.wait()
    if process.terminationReason == .exit { ended.exitCode = Int(process.terminationStatus) }
    ended.output = printed.text
    ended.messages = said.text
    return ended
  }

  /// Sends SIGTERM, so that the command stops its own children, and then SIGKILL.
  private func end(_ process: Process) async {
    process.terminate()
    for _ in 0..<Self.endSeconds * 10 where process.isRunning { try? await Task.sleep(for: .milliseconds(100)) }
    if process.isRunning { kill(process.processIdentifier, SIGKILL) }
    for _ in 0..<50 where process.isRunning { try? await Task.sleep(for: .milliseconds(100)) }
  }
}

/// The end of what comes through a pipe, read by a thread of its own.
private final class Kept: Sendable {
  private struct State {
    var bytes: [UInt8] = []
    var isOver = false
  }

  private let max: Int
  private let state = Mutex(State())

  init(max: Int) { self.max = max }

  var text: String { state.withLock { String(decoding: $0.bytes, as: UTF8.self) } }

  /// - Parameter line: is told each line.
  func read(_ handle: FileHandle, line: @escaping @Sendable (String) -> Void) {
    let descriptor = handle.fileDescriptor
    Thread.detachNewThread { [self] in
      defer { withExtendedLifetime(handle) {} }
      var pending: [UInt8] = []
      var buffer = [UInt8](repeating: 0, count: 65_536)
      while true {
        let count = Glibc.read(descriptor, &buffer, buffer.count)
        if count < 0, errno == EINTR { continue }
        guard count > 0 else { break }
        state.withLock {
          $0.bytes += buffer[..<count]
          if $0.bytes.count > max { $0.bytes.removeFirst($0.bytes.count - max) }
        }
        pending += buffer[..<count]
        while let end = pending.firstIndex(of: UInt8(ascii: "\n")) {
          line(String(decoding: pending[..<end], as: UTF8.self))
          pending.removeSubrange(...end)
        }
        if pending.count > max { pending.removeAll() }
      }
      state.withLock { $0.isOver = true }
    }
  }

  /// Until the pipe is closed; a process that somebody left behind may hold it open, so not for ever.
  func wait() async {
    for _ in 0..<100 {
      if state.withLock({ $0.isOver }) { return }
      try? await Task.sleep(for: .milliseconds(50))
    }
  }
}
