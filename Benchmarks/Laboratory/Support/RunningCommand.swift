import Experiments
import Foundation
import Measuring

/// A command that writes its output and its messages to files. It does not outlive this object.
final class RunningCommand: Sendable {
  /// More than a line of any command.
  private static let lineBytesMax: UInt64 = 4_096

  private let process = Process()
  private let messagesPath: String

  /// - Parameters:
  ///   - environment: nil for that of this process.
  ///   - outputPath: nil keeps the output with the messages.
  init(
    _ program: String, _ arguments: [String], environment: [String: String]? = nil, outputPath: String?,
    messagesPath: String
  ) throws {
    self.messagesPath = messagesPath
    let messages = try Self.emptyFile(messagesPath)
    let output = try outputPath.map(Self.emptyFile)
    defer { for file in [messages, output] { try? file?.close() } }
    process.executableURL = URL(fileURLWithPath: program)
    process.arguments = arguments
    if let environment { process.environment = environment }
    (process.standardOutput, process.standardError) = (output ?? messages, messages)
    try process.run()
  }

  deinit { stop() }

  var isRunning: Bool { process.isRunning }
  var lastMessages: String { ((try? Self.lastLines(of: messagesPath)) ?? []).joined(separator: " / ") }

  func stop() { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }

  /// - Throws: `BenchFailure` unless it ends in time.
  func exitCode(seconds: Int) async throws -> Int32 {
    try await wait(for: "its end", seconds: seconds, everyMilliseconds: 10) { !process.isRunning }
    return process.terminationStatus
  }

  /// - Throws: `BenchFailure` with its last messages, unless it exits with 0 in time.
  func finish(seconds: Int) async throws {
    let code = try await exitCode(seconds: seconds)
    guard code == 0 else {
      throw BenchFailure(["exit code \(code)", lastMessages].filter { !$0.isEmpty }.joined(separator: ": "))
    }
  }

  static func lastLines(of path: String) throws -> [String] {
    let file = try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
    try file.seek(toOffset: max(lineBytesMax, file.seekToEnd()) - lineBytesMax)
    let text = String(decoding: try file.readToEnd() ?? Data(), as: UTF8.self)
    return text.split(separator: "\n").suffix(3).map(String.init)
  }

  private static func emptyFile(_ path: String) throws -> FileHandle {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw BenchError.system("\(path) cannot be written") }
    return FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
  }
}
