import Foundation

/// Locates the binaries of other systems, which `Scripts/peers` downloads.
public struct PeerPrograms: Sendable {
  public let directory: String

  /// - Parameter directory: nil for `rialto-peers` in the user's cache directory.
  public init(directory: String? = nil) {
    let environment = ProcessInfo.processInfo.environment
    let cache = environment["XDG_CACHE_HOME"].flatMap { $0.isEmpty ? nil : $0 } ?? NSHomeDirectory() + "/.cache"
    self.directory = directory ?? cache + "/rialto-peers"
  }

  /// The program of that name: there, or on the path.
  public func path(of name: String) throws -> String {
    let own = directory + "/bin/" + name
    let folders = (ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin").split(separator: ":")
    let places = [own] + folders.map { "\($0)/\(name)" }
    guard let path = places.first(where: FileManager.default.isExecutableFile) else {
      throw BenchError("\(name) is not installed in \(directory), nor on the PATH: run Scripts/peers, or leave it out")
    }
    return path
  }

  /// Ports that nobody listens on now, as the system picks them.
  ///
  /// All are held until the last one is known, so that they differ; the caller should bind them soon.
  public static func freePorts(_ count: Int) throws -> [UInt16] {
    var sockets: [(descriptor: Int32, port: UInt16)] = []
    defer { for socket in sockets { close(socket.descriptor) } }
    for _ in 0..<count { sockets.append(try Sockets.listening()) }
    return sockets.map(\.port)
  }
}

/// The process of one member of another system. It exits when this process exits, for whatever reason.
final class PeerProcess: @unchecked Sendable {
  /// Starts the program in the background, says its pid, and kills it once stdin is closed, as a crash does, too. It
  /// does not wait for it: a process that is started from here may have SIGCHLD blocked, and would wait for ever.
  private static let guardian = "\"$@\" <&- >&2 & echo $!; read -r line; kill -9 $!"

  private let shell = Process()
  private let input = Pipe()
  private let logPath: String
  private(set) var pid: Int32 = 0

  /// - Parameter logPath: takes what it prints.
  init(_ program: String, _ arguments: [String], logPath: String) throws {
    self.logPath = logPath
    _ = FileManager.default.createFile(atPath: logPath, contents: nil)
    guard let log = FileHandle(forWritingAtPath: logPath) else { throw BenchError("\(logPath) cannot be written") }
    let output = Pipe()
    shell.executableURL = URL(fileURLWithPath: "/bin/sh")
    shell.arguments = ["-c", Self.guardian, "sh", program] + arguments
    shell.standardInput = input
    shell.standardOutput = output
    shell.standardError = log
    try shell.run()
    try? log.close()
    let line = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self)
    pid = Int32(line.trimmingCharacters(in: .whitespacesAndNewlines)) ?? 0
    guard pid > 0 else {
      stop()
      throw BenchError("\(program) does not start: \(logTail)")
    }
  }

  deinit { stop() }

  var isRunning: Bool { pid > 0 && Self.isAlive(pid) }

  var logTail: String {
    let text = String(decoding: FileManager.default.contents(atPath: logPath)?.suffix(8_192) ?? Data(), as: UTF8.self)
    return text.split(separator: "\n").suffix(5).joined(separator: "; ")
  }

  /// Kills it and waits until it is gone.
  func stop() {
    guard shell.isRunning else { return }
    try? input.fileHandleForWriting.close()
    shell.waitUntilExit()
    for _ in 0..<200 where isRunning { usleep(10_000) }
  }

  /// Whether a process runs. One that was killed and that nobody has looked at yet keeps its number and does not run:
  /// the process that adopts it may never reap it.
  static func isAlive(_ pid: Int32) -> Bool { (try? ProcessFigures(pid))?.isZombie == false }
}
