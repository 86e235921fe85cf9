import Foundation
import NIOCore
import Provisioning
import RialtoClient

extension ClusterDirectory {
  /// Time for a node to exit before it is killed. Killing loses nothing: acknowledged entries are on disk.
  private static let endSeconds = 10
  private static let anyPort = "127.0.0.1:0"

  /// Starts one node and waits until it listens.
  /// - Parameters:
  ///   - attached: it ends with this process.
  ///   - further: more arguments for it. Unless they name a peer, it dials all nodes that run.
  ///   - spawned: called with the process as soon as it exists.
  /// - Throws: `CommandError` with the end of its log, if it does not come up. Then nothing of it runs any more.
  package func start(
    _ name: String, attached: Bool, further: [String] = [], spawned: (StartedNode) -> Void = { _ in }
  ) async throws -> StartedNode {
    try await launch(name, isWatched: !attached, further: further) { arguments in
      let process = try await spawn(name, attached, ["node"] + arguments, spawned)
      return (process, process.http, process.fix)
    }
  }

  /// Prepares a node's directory, and has the node run: in a new process, or in this one.
  /// - Parameters:
  ///   - isWatched: people watch the cluster, and want to see damage found at once. False for benchmarks.
  ///   - run: gets the arguments of `rialto node`, and returns once the node listens.
  package func launch<Node>(
    _ name: String, isWatched: Bool = true, further: [String] = [],
    _ run: ([String]) async throws -> (Node, http: String?, fix: String?)
  ) async throws -> Node {
    let settings = try settings()
    let (http, fix) = (settings.httpAddresses?[name], settings.fixAddresses?[name])
    // Pages, monitors and trading programs find a restarted node where it was, unless that port is taken by now.
    func ports(after failure: String = "") -> [String] {
      [("--http", settings.http, http), ("--fix", settings.fix, fix)].flatMap { option, isOn, last -> [String] in
        guard isOn == true else { return [] }
        guard let last, Self.isFree(last), !failure.contains("cannot listen on \(last):") else {
          return [option, Self.anyPort]
        }
        return [option, last]
      }
    }
    let asked = ports()
    let own = settings.http == true ? ["--cluster-dir", path] + (isWatched ? ["--scrub-interval", "400ms"] : []) : []
    let started: (node: Node, http: String?, fix: String?)
    do {
      started = try await run(try prepare(name, settings, asked + own + further))
    } catch {
      // The system may have given a port to another socket, also to one that has ended with this node.
      let free = ports(after: "\(error)")
      guard !(error is CancellationError), free != asked else { throw error }
      started = try await run(try prepare(name, settings, free + own + further))
    }
    if started.http ?? http != http || started.fix ?? fix != fix {
      try set(http: started.http, fix: started.fix, of: name)
    }
    return started.node
  }

  /// Whether a node could listen there.
  private static func isFree(_ text: String) -> Bool {
    guard let address = Address(text), let place = try? SocketAddress(ipAddress: address.host, port: Int(address.port))
    else { return false }
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    var on: Int32 = 1
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, socklen_t(MemoryLayout<Int32>.size))
    return place.withSockAddr { bind(descriptor, $0, socklen_t($1)) == 0 }
  }

  /// - Returns: the node's arguments.
  private func prepare(_ name: String, _ settings: Settings, _ further: [String]) throws -> [String] {
    let files = node(name)
    // If the directory was lost, create it again: the node then rejoins.
    try make(files.path)
    // Remove the record of an earlier process, whose pid may be reused.
    if !files.isInUse { files.removeRunning() }
    // A local cluster's settings say which nodes belong to it.
    try LeftFile(in: files.path).remove()
    // Any one address would do; those of the others that run are all given, since some may be about to stop.
    let peers = try running().filter { $0.name != name }.map(\.address)
    var arguments = [
      "--data", files.path, "--genesis", genesisPath, "--listen", Self.anyPort, "--fanout",
      "\(settings.fanout)", "--log-level", settings.logLevel, "--name", name, "--demo",
    ]
    // A local cluster is open unless somebody has secured it. Another program gets its mode from its caller.
    if program == nil, !further.contains("--secure"), !SecureFile(in: files.path).isRemembered {
      arguments.append("--insecure")
    }
    for peer in peers where !further.contains("--peer") { arguments += ["--peer", peer] }
    for (option, value) in settings.nodeOptions ?? [:] { arguments += [option, value] }
    return arguments + further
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
