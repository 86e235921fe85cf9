import CommandSupport
import Foundation

/// A process that this program starts to measure something, and talks to line by line.
final class BenchChild {
  private let process = Process()
  private let input = Pipe()
  private let output = Pipe()
  private var pending: [UInt8] = []
  private let purpose: String

  /// - Parameters:
  ///   - purpose: what it measures, for error messages.
  ///   - executable: nil for this program itself.
  init(_ purpose: String, executable: String? = nil, _ arguments: [String]) throws {
    self.purpose = purpose
    process.executableURL = URL(fileURLWithPath: try executable ?? Program.ownPath())
    process.arguments = arguments
    process.standardInput = input
    process.standardOutput = output
    try process.run()
  }

  /// It does not outlive this object. It may have inherited an ignored SIGTERM.
  deinit { if process.isRunning { kill(pid, SIGKILL) } }

  var pid: Int32 { process.processIdentifier }

  func nextLine() throws -> String {
    while true {
      if let end = pending.firstIndex(of: UInt8(ascii: "\n")) {
        let line = String(decoding: pending[..<end], as: UTF8.self)
        pending.removeSubrange(...end)
        return line
      }
      let data = output.fileHandleForReading.availableData
      if data.isEmpty { throw endedEarly() }
      pending += data
    }
  }

  /// Waits for its end.
  private func finish() throws {
    process.waitUntilExit()
    if process.terminationStatus != 0 { throw endedEarly() }
  }

  func expect(_ expected: String) throws {
    let line = try nextLine()
    if line != expected { throw CommandError("the process for \(purpose) printed an unexpected line: '\(line)'") }
  }

  /// Closes its input, reads the line of JSON that it prints last, and waits for its end.
  func result<Value: Decodable>() throws -> Value {
    try? input.fileHandleForWriting.close()
    let line = try nextLine()
    try finish()
    return try JSONDecoder().decode(Value.self, from: Data(line.utf8))
  }

  /// The child's side of `result`.
  static func print(result: some Encodable) throws {
    Output.result(String(decoding: try JSONEncoder().encode(result), as: UTF8.self))
  }

  private func endedEarly() -> CommandError {
    process.waitUntilExit()
    let isSignal = process.terminationReason == .uncaughtSignal
    let reason = "\(isSignal ? "signal" : "exit code") \(process.terminationStatus)"
    return CommandError("the process for \(purpose) ended early: \(reason)")
  }
}
