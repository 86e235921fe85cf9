import Foundation
import RialtoClient
import Storage

/// Runs the nodes of a local cluster as processes of their own.
extension ClusterDirectory {
  /// Time for a node to exit before it is killed. Killing loses nothing: acknowledged entries are on disk.
  private static let endSeconds = 10

  /// The directory as a command uses it: its notes go to stderr.
  package init(path: String) { self.init(path: path) { Output.note($0) } }

  /// Starts one node and waits until it listens.
  /// - Parameters:
  ///   - attached: it ends with this process.
  ///   - further: more arguments for it. Unless they name a peer, it dials all nodes that run.
  ///   - spawned: called with the process as soon as it exists.
  /// - Throws: `CommandError` with the end of its log, if it does not come up. Then nothing of it runs any more.
  package func start(
    _ name: String, attached: Bool, further: [String] = [], spawned: (StartedNode) -> Void = { _ in }
  ) async throws -> StartedNode {
    try await launch(name, further: further) { launch in
      let process = try await spawn(name, attached, ["node"] + launch.arguments, spawned)
      return (process, process.http, process.fix)
    }
  }

  private func spawn(
    _ name: String, _ attached: Bool, _ arguments: [String], _ spawned: (StartedNode) -> Void
  ) async throws -> StartedNode {
    let files = node(name)
    let process = try StartedNode(program, arguments: arguments, logPath: files.logPath, attached: attached)
    spawned(process)
    do {
      for _ in 0..<NodeDirectory.startAsksMax {
        if let running = files.running, running.pid == process.pid { return process.listening(running) }
        if !process.isRunning { break }
        try await Task.sleep(for: .milliseconds(10))
      }
    } catch {
      process.kill(SIGKILL)
      process.wait()
      throw error
    }
    process.kill(SIGKILL)
    // Another one has the files: a command that was killed had started it.
    if !attached, let running = try await files.runningSoon() { return process.listening(running) }
    let said = files.logTail(lines: 5)
    throw CommandError(
      "node \(name) does not start" + (said.isEmpty ? ", and could not log why: is the disk full?" : ":"),
      quoted: said, advice: "Its log: \(files.logPath)")
  }

  /// Ends those of the nodes that run, and waits until their processes have ended.
  package func stop(_ names: [String]) async throws -> [String] {
    var ending: [(name: String, process: ProcessIdentity)] = []
    for name in names.sorted(byName: \.self) {
      let node = node(name)
      if try await node.runningSoon() == nil, node.isInUse {
        Output.note("\(name) is not listening, but another process has its files open")
      }
      guard let process = node.process else { continue }
      // SIGINT would make a peer leave.
      try process.signal(SIGTERM)
      ending.append((name, process))
    }
    let deadline = ContinuousClock.now + .seconds(Self.endSeconds)
    for (name, process) in ending {
      while process.isAlive {
        // A paused process would not handle the signal.
        if ProcessTable.isStopped(process.pid) { try process.signal(SIGCONT) }
        if ContinuousClock.now > deadline {
          Output.note("\(name) did not exit within \(Self.endSeconds) s; killing it")
          try process.signal(SIGKILL)
          try await ProcessTable.waitForEnd(process.pid, seconds: Self.endSeconds)
        }
        try await Task.sleep(for: .milliseconds(10))
      }
    }
    return ending.map(\.name)
  }
}

extension NodeDirectory {
  package func create() throws { try create(warn: Output.warning) }

  /// Keeps other nodes out of the directory, as an open store does. Makes the directory if there is none.
  package func lock() throws -> FileLock {
    try create()
    return try FileLock.acquire(lockPath, secondsMax: 1)
  }

  package func logTail(lines count: Int) -> [String] {
    guard let file = FileHandle(forReadingAtPath: logPath), let end = try? file.seekToEnd() else { return [] }
    let bytesMax = 16_384
    try? file.seek(toOffset: end - min(end, UInt64(bytesMax)))
    let data = (try? file.read(upToCount: bytesMax)) ?? Data()
    return String(decoding: data, as: UTF8.self).split(separator: "\n").suffix(count).map(String.init)
  }
}

package final class StartedNode: @unchecked Sendable {
  private let process = Process()
  private let input = Pipe()
  package private(set) var address = ""
  /// Where it answers HTTP and WebSocket; nil if it does not.
  package private(set) var http: String?
  /// Where it answers FIX; nil if it does not.
  package private(set) var fix: String?
  package private(set) var pid: Int32 = 0

  /// - Parameter attached: the child ends when this process does, however that ends.
  package init(_ program: String? = nil, arguments: [String], logPath: String, attached: Bool) throws {
    let descriptor = open(logPath, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw Files.failure("\(logPath) cannot be written") }
    let log = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    // Children have a process group of their own, so Ctrl-C here does not reach them.
    process.executableURL = URL(fileURLWithPath: try program ?? Program.rialto.path())
    process.arguments = arguments + (attached ? ["--stop-with-stdin"] : [])
    process.standardInput = attached ? input : FileHandle.nullDevice
    process.standardOutput = log
    process.standardError = log
    try StopSignals.heardByChildren { try process.run() }
    pid = process.processIdentifier
    try? log.close()
  }

  func listening(_ running: RunningNode) -> StartedNode {
    address = running.address
    http = running.http
    fix = running.fix
    pid = running.pid
    return self
  }

  /// Where it listens, for people.
  package var places: String {
    address + (http.map { " and http://\($0)" } ?? "") + (fix.map { " (FIX: \($0))" } ?? "")
  }

  package var isRunning: Bool { process.isRunning }

  /// Whether SIGKILL ended it.
  package var wasKilled: Bool {
    !process.isRunning && process.terminationReason == .uncaughtSignal && process.terminationStatus == SIGKILL
  }

  /// Nothing if it has ended: its number may be another's by now.
  package func kill(_ signal: Int32) {
    if process.isRunning { Foundation.kill(process.processIdentifier, signal) }
  }

  package func wait() { process.waitUntilExit() }
}
