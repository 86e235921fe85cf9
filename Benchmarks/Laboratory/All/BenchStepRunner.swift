import CommandSupport
import Experiments
import Foundation
import Synchronization

/// Runs commands of this program one at a time, and keeps what they print.
final class BenchStepRunner: Sendable {
  /// How much of a command's stderr is kept, to explain a failure.
  private static let messageCharactersMax = 16_384
  /// How much a command may print to stdout.
  private static let outputBytesMax = 16 << 20
  /// How long a command may take to exit after SIGTERM.
  private static let endSeconds = 20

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
      result.error = "not run: \(BenchStepResult.interrupted)"
      return result
    }
    // Earlier commands' writes must not slow this one.
    sync()
    result.began = Date.ISO8601FormatStyle().format(Date())
    let start = ContinuousClock.now
    do {
      let earlier = step.isBefore ? before : nil
      let program = try step.isOfLaboratory ? Program.ownPath() : earlier ?? Program.rialto.path()
      let ended = try await Scratch.using { try await run(program, step, scratch: $0) }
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
    if let peers, ["replicate", "http", "sick"].contains(arguments[1]) || arguments.contains("--real") {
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
    if ended.isInterrupted { return BenchStepResult.interrupted }
    if ended.isLate { return "ended after \(secondsMax) s" }
    guard ended.exitCode != 0 else { return ended.output.isEmpty ? "it printed nothing" : nil }
    let reason = ended.exitCode.map { "exit code \($0)" } ?? "ended by a signal"
    let said = ended.messages.split(separator: "\n").filter { $0.hasPrefix("error: ") }.map { $0.dropFirst(7) }
    return said.isEmpty ? reason : "\(reason): \(said.joined(separator: "; "))"
  }

  /// The command prints to files. A process that it leaves behind could keep a pipe open for ever.
  private func run(_ program: String, _ step: BenchStep, scratch: String) async throws -> Ended {
    let (output, messages) = (URL(fileURLWithPath: scratch + "/output"), URL(fileURLWithPath: scratch + "/messages"))
    for file in [output, messages] { try Data().write(to: file) }
    let process = Process()
    process.executableURL = URL(fileURLWithPath: program)
    process.arguments = arguments(of: step)
    process.currentDirectoryURL = URL(fileURLWithPath: directory)
    process.standardInput = FileHandle.nullDevice
    process.standardOutput = try FileHandle(forWritingTo: output)
    process.standardError = try FileHandle(forWritingTo: messages)
    let said = try FileHandle(forReadingFrom: messages)
    try process.run()
    let deadline = ContinuousClock.now + .seconds(step.secondsMax)
    var ended = Ended(output: "", messages: "")
    var isRunning = true
    while isRunning {
      try? await Task.sleep(for: .milliseconds(50))
      ended.isInterrupted = isInterrupted.withLock { $0 }
      ended.isLate = ContinuousClock.now >= deadline
      if process.isRunning, ended.isInterrupted || ended.isLate { await end(process) }
      isRunning = process.isRunning
      guard let bytes = try? said.readToEnd() else { continue }
      let text = String(decoding: bytes, as: UTF8.self)
      for line in text.split(separator: "\n") { Output.note("  " + line) }
      ended.messages = String((ended.messages + text).suffix(Self.messageCharactersMax))
    }
    if process.terminationReason == .exit { ended.exitCode = Int(process.terminationStatus) }
    ended.output = String(decoding: try Files.read(output.path, bytesMax: Self.outputBytesMax), as: UTF8.self)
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
