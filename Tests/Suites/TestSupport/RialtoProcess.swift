import Foundation
import Testing

/// `rialto` in a child process, which is killed when the last reference to this object is released.
public final class RialtoProcess: @unchecked Sendable {
  /// Lies beside the program of the tests.
  private static let executable = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
    .deletingLastPathComponent().appendingPathComponent("rialto").path

  private let process = Process()
  private let files: TemporaryDirectory

  /// - Parameters:
  ///   - shell: a script for bash to run instead, with `rialto` as `$0` and the arguments as `$@`.
  ///   - input: nil means an empty one.
  public init(_ arguments: [String], shell: String? = nil, input: Pipe? = nil) throws {
    files = try TemporaryDirectory()
    process.executableURL = URL(fileURLWithPath: shell == nil ? Self.executable : "/bin/bash")
    process.arguments = shell.map { ["-c", $0, Self.executable] + arguments } ?? arguments
    process.standardInput = input as Any? ?? FileHandle.nullDevice
    // Files, not pipes: nodes that a command starts in the background would keep a pipe open.
    let outputs = try ["out", "err"].map { name in
      let file = URL(fileURLWithPath: files.path + "/" + name)
      try Data().write(to: file)
      return try FileHandle(forWritingTo: file)
    }
    process.standardOutput = outputs[0]
    process.standardError = outputs[1]
    try process.run()
    for output in outputs { try output.close() }
  }

  /// Starts a node, which ends with the tests, however they end. It is open, unless the arguments ask for a secure one.
  /// - Parameter shell: commands to run before it, such as `ulimit -n 64`.
  public convenience init(node arguments: [String], after shell: String? = nil) throws {
    let mode = arguments.contains("--secure") || arguments.contains("--cluster-secret") ? [] : ["--insecure"]
    try self.init(
      ["node"] + arguments + mode + ["--stop-with-stdin"], shell: shell.map { $0 + "; exec \"$0\" \"$@\"" },
      input: Pipe())
  }

  deinit { signal(SIGKILL) }

  public var pid: Int32 { process.processIdentifier }
  public var isRunning: Bool { process.isRunning }
  public var output: String { (try? String(contentsOfFile: files.path + "/out", encoding: .utf8)) ?? "" }
  public var errors: String { (try? String(contentsOfFile: files.path + "/err", encoding: .utf8)) ?? "" }

  public func signal(_ number: Int32) { if isRunning { kill(pid, number) } }

  /// Sends SIGSTOP, and waits until every thread has stopped.
  public func pause() async throws {
    signal(SIGSTOP)
    let threads = "/proc/\(pid)/task/"
    try await eventually("the process has stopped") {
      try FileManager.default.contentsOfDirectory(atPath: threads).allSatisfy {
        (try? String(contentsOfFile: threads + $0 + "/stat", encoding: .utf8))?.contains(") T ") != false
      }
    }
  }

  /// Waits until the process ends.
  public func outcome() async throws -> CommandOutcome {
    let command = process.arguments?.joined(separator: " ") ?? ""
    try await eventually("the end of '\(command)'", seconds: 5 * Patience.seconds) { !self.isRunning }
    let status = process.terminationStatus
    return CommandOutcome(
      code: process.terminationReason == .exit ? status : -status, output: output, errors: errors)
  }

  public func exitCode() async throws -> Int32 { try await outcome().code }
}

/// What a command printed, and how it ended.
public struct CommandOutcome: Sendable {
  /// The exit code, or the negative number of the signal that killed the process.
  public let code: Int32
  public let output: String
  public let errors: String

  /// The output, which is one JSON object on one line.
  public func json() throws -> [String: Any] {
    let lines = try output.jsonLines()
    try #require(lines.count == 1, "\(self)")
    return lines[0]
  }
}

extension String {
  /// The JSON object on each line.
  public func jsonLines() throws -> [[String: Any]] {
    try split(separator: "\n").map { line in
      try #require(try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any], "\(line)")
    }
  }
}

/// Runs `rialto` to its end. Nodes in this process continue meanwhile.
public func rialto(_ arguments: String...) async throws -> CommandOutcome { try await rialto(arguments) }

public func rialto(_ arguments: [String]) async throws -> CommandOutcome {
  try await RialtoProcess(arguments).outcome()
}

/// Runs a bash script to its end, with `rialto` as `$0` and the arguments as `$@`.
public func shell(_ script: String, _ arguments: [String] = []) async throws -> CommandOutcome {
  try await RialtoProcess(arguments, shell: script).outcome()
}
