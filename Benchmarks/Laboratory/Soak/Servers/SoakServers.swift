import CommandSupport
import Foundation
import Measuring
import Provisioning
import RialtoClient
import Synchronization

/// The processes of a soak, set up as on servers: the nodes find each other by a cluster secret.
final class SoakServers: Sendable {
  static let keepSeconds: UInt64 = 45
  private static let snapshotSeconds = 5

  let directory: String
  let program: String
  let nodes: [SoakServer]
  let gateway: SoakServer
  let recorder: SoakRecorder
  private let oldProgram: String?
  private let lastCommand = Atomic(0)

  init(nodes count: Int, program: String, oldProgram: String?, directory: String) async throws {
    (self.program, self.oldProgram, self.directory) = (program, oldProgram, directory)
    do {
      try FileManager.default.createDirectory(
        atPath: directory + "/logs", withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    } catch {
      throw CommandError("\(directory) cannot be created", advice: "Name another --dir.")
    }
    recorder = try SoakRecorder(eventsPath: directory + "/logs/clients.log")
    let library = try await SoakMachine.compileLibrary(in: directory)
    if library == nil {
      recorder.announce("without a C compiler, this run has no slow disks, stalled disks, power cuts or one-way cuts")
    }
    let isOld = oldProgram != nil
    nodes = try (1...count).map {
      try SoakServer("n\($0)", number: $0, isNode: true, isOld: isOld, in: directory, library: library)
    }
    gateway = try SoakServer("gateway", number: count + 1, isNode: false, isOld: isOld, in: directory)
    try write(secrets: [Self.newSecret()])
  }

  var all: [SoakServer] { nodes + [gateway] }
  /// The gateway is upgraded last.
  var isUpgraded: Bool { !gateway.isOld }
  var secretPath: String { directory + "/secret" }

  func start(_ server: SoakServer) throws {
    var arguments = ["gateway", "--secure"] + options(for: nodes)
    if server.isNode {
      // With --demo an admin can cut the node's links.
      arguments = [
        "node", "--data", server.dataPath, "--name", server.name, "--listen", "\(server.address)", "--cluster-secret",
        secretPath, "--expect", "\(nodes.count)", "--keep", "\(Self.keepSeconds)s", "--snapshot",
        "\(Self.snapshotSeconds)s", "--demo",
      ]
      arguments += nodes.flatMap { ["--peer", "\($0.address)"] }
    }
    arguments += ["--http", "\(server.http)", "--fix", "\(server.fix)"]
    arguments += ["--tls-cert", server.certificate.path, "--tls-key", server.certificate.path]
    try server.start(server.isOld ? oldProgram ?? program : program, arguments)
  }

  func killAll() async { for server in all { try? await server.stop(SIGKILL) } }

  /// Waits until every node is a current member of one view, as an operator does before the next step.
  /// - Throws: `BenchFailure` with the last obstacle.
  func waitUntilHealthy() async throws {
    var obstacle: String?
    let isHealthy = try await poll(seconds: SoakVenue.patienceSeconds, everyMilliseconds: 250) {
      obstacle = nil
      for node in nodes where obstacle == nil { obstacle = await self.obstacle(at: node).map { "\(node.name): \($0)" } }
      try checkProcesses()
      return obstacle == nil ? true : nil
    }
    if isHealthy == nil { throw BenchFailure("not healthy after \(SoakVenue.patienceSeconds) s; \(obstacle ?? "")") }
  }

  /// - Throws: `BenchFailure` if a server has ended by itself.
  func checkProcesses() throws {
    guard let server = all.first(where: \.hasCrashed) else { return }
    let said = try RunningCommand.lastLines(of: server.logPath).joined(separator: " / ")
    throw BenchFailure("\(server.name) has ended by itself: \(said)")
  }

  private func obstacle(at node: SoakServer) async -> String? {
    do {
      return try await askAsAdmin(node) { client in
        let status = try await client.briefStatus()
        if status.members.sorted() != nodes.map(\.name) { return "its members are \(status.members)" }
        if status.origin == nil { return status.notReadyReason ?? "it is no member" }
        if status.findingsTotal > node.expectedFindings.load(ordering: .relaxed) || !status.serves {
          return "it has found damage: \(status.lastFinding)"
        }
        return try await client.staleness(askingMajority: true)
      }
    } catch {
      return "\(error)"
    }
  }

  /// Tries these servers in turn, until the work succeeds at one.
  /// - Returns: nil after an answer that is a violation.
  /// - Throws: `BenchFailure` if the time runs out.
  @discardableResult func insist<Value>(
    on what: String, at servers: [SoakServer], _ work: (SoakServer) async throws -> Value
  ) async throws -> Value? {
    let deadline = ContinuousClock.now + .seconds(SoakVenue.patienceSeconds)
    for turn in 0... {
      let server = servers[turn % servers.count]
      do {
        return try await work(server)
      } catch {
        try await Task.sleep(for: .milliseconds(250))
        guard recorder.note(error, during: "\(what) at \(server.name)") else { break }
        if .now < deadline { continue }
        throw BenchFailure("\(what) has failed for \(SoakVenue.patienceSeconds) s, last at \(server.name): \(error)")
      }
    }
    return nil
  }

  // MARK: The secret

  static func newSecret() -> String { (0..<2).map { _ in UUID().uuidString }.joined() }

  func write(secrets: [String]) throws {
    let (text, draft) = (Data(secrets.joined(separator: "\n").utf8), secretPath + ".new")
    guard FileManager.default.createFile(atPath: draft, contents: text, attributes: [.posixPermissions: 0o600]),
      rename(draft, secretPath) == 0
    else { throw BenchError.system("\(secretPath) cannot be written") }
  }

  func askAsAdmin<Value>(_ node: SoakServer, _ work: (RialtoClient) async throws -> Value) async throws -> Value {
    try await node.ask(as: SoakVenue.house, ClusterSecret(file: secretPath).credential, work)
  }

  // MARK: Commands

  func options(for nodes: [SoakServer]) -> [String] {
    ["--to", nodes.map { "\($0.address)" }.joined(separator: ","), "--cluster-secret", secretPath]
  }

  /// - Returns: the command's output.
  /// - Throws: `BenchFailure` with its last messages, unless it exits with 0 in time.
  @discardableResult func run(
    program: String? = nil, _ arguments: [String], at node: SoakServer? = nil, seconds: Int = SoakVenue.patienceSeconds
  ) async throws -> String {
    let prefix = "\(directory)/command-\(lastCommand.add(1, ordering: .relaxed).newValue)"
    defer { for ending in [".out", ".err"] { unlink(prefix + ending) } }
    let command = try RunningCommand(
      program ?? self.program, arguments + (node.map { options(for: [$0]) } ?? []), outputPath: prefix + ".out",
      messagesPath: prefix + ".err")
    try await command.finish(seconds: seconds)
    return try String(contentsOfFile: prefix + ".out", encoding: .utf8)
  }
}
