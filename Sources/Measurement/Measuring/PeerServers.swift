import Foundation

/// The processes of another system on this machine. Each subclass configures one system and speaks its protocol.
open class PeerServers: @unchecked Sendable {
  public static let memberCount = 3
  /// Every system is given values of this size, unless a figure says otherwise.
  public static let value = [UInt8](repeating: 0x61, count: 100)
  private static let startSeconds = 30

  /// Holds the files of all servers; made if there is none.
  public let directory: String
  public let program: String
  public var version = ""
  private var processes: [PeerProcess] = []

  /// - Throws: `BenchError` if the program is not installed.
  public init(_ name: String, _ programs: PeerPrograms, directory: String) throws {
    program = try programs.path(of: name)
    self.directory = directory
  }

  public var pids: [Int32] { processes.map(\.pid) }

  public func signal(_ member: Int, _ signal: Int32) {
    if processes[member].isRunning { kill(processes[member].pid, signal) }
  }

  /// Ends every process that was started. May be called again.
  public func stop() { for process in exchange(&processes, with: []) { process.stop() } }

  /// Starts the servers `n1`, `n2`…, each in a directory of its name.
  /// - Parameter command: the arguments of `env`: variables, the program, and its arguments.
  public func launch(_ count: Int = memberCount, command: (_ index: Int, _ place: String) throws -> [String]) throws {
    for index in 0..<count {
      let place = "\(directory)/n\(index + 1)"
      try FileManager.default.createDirectory(atPath: place, withIntermediateDirectories: true)
      processes.append(try PeerProcess("/usr/bin/env", command(index, place), logPath: place + "/server.log"))
    }
  }

  /// Repeats `body` until the servers are ready for it.
  /// - Throws: `BenchError` with `what` and the last error, or with the log of a server that has ended.
  public func retry<Value>(_ what: String, _ body: () throws -> Value) async throws -> Value {
    let deadline = ContinuousClock.now + .seconds(Self.startSeconds)
    while true {
      for process in processes where !process.isRunning { throw BenchError("\(what): it ended: \(process.logTail)") }
      do {
        return try body()
      } catch let error as BenchError {
        guard .now < deadline else { throw BenchError("\(what): not after \(Self.startSeconds) s; \(error)") }
      }
      try await Task.sleep(for: .milliseconds(100))
    }
  }
}
