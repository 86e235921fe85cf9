import ClusterCommands
import CommandSupport
import Foundation
import Measuring
import RialtoClient
import Storage

/// The runner of every benchmark with node processes. It starts a cluster, hands it to the benchmark for workloads and
/// faults, and stops nodes and peers however the benchmark ends.
package struct Experiment: Sendable {
  var nodes: Int
  var fanout: Int
  let seed: UInt64
  /// Nil for a temporary one.
  var directory: String?
  /// The benchmark harms or stops nodes, so a dropped writer is no reason to keep the logs.
  var hasFaults: Bool
  var isSecure: Bool
  /// Every node answers HTTP, as those of `cluster run` do.
  var hasGateways: Bool
  var program: String?
  /// Other systems that the benchmark starts while the cluster runs.
  package var peers: [PeerServers]
  /// More arguments for the node of each name.
  package var further: @Sendable (String) -> [String]

  package init(
    nodes: Int = 3, fanout: Int = 3, seed: UInt64, directory: String? = nil, hasFaults: Bool = false,
    isSecure: Bool = false, hasGateways: Bool = false, program: String? = nil, peers: [PeerServers] = [],
    further: @escaping @Sendable (String) -> [String] = { _ in [] }
  ) {
    (self.nodes, self.fanout, self.seed, self.directory) = (nodes, fanout, seed, directory)
    (self.hasFaults, self.isSecure, self.hasGateways) = (hasFaults, isSecure, hasGateways)
    (self.program, self.peers, self.further) = (program, peers, further)
  }

  package func run<Value: Sendable>(
    _ work: @escaping @Sendable (BenchCluster) async throws -> Value
  ) async throws -> Value {
    var files = ClusterDirectory(path: Scratch.place(directory))
    if directory != nil, FileManager.default.fileExists(atPath: files.path + "/genesis.json") {
      throw CommandError("\(files.path) holds a cluster already", advice: "Name another --dir, or remove it.")
    }
    files.program = program
    let cluster = LocalCluster(directory: files)
    return try await Self.cleaningUp {
      Output.note("starting \(nodes.counted("node"))")
      try cluster.directory.create(.init(nodes: nodes, fanout: fanout, seed: seed, logLevel: "info"))
      if hasGateways { try cluster.directory.set(http: true) }
      // This process and its children then connect with the key of the first node.
      if isSecure { setenv(ClientKey.variable, cluster.directory.node("n1").keyPath, 1) }
      // The program may be of a release that lacks the flag.
      if program != nil, !isSecure { setenv("RIALTO_INSECURE", "true", 1) }
      try await cluster.startAll(nodes) { further($0) + (isSecure ? ["--secure"] : []) }
      let running = BenchCluster(cluster)
      let value = try await work(running)
      if !hasFaults, try await running.statuses(isBrief: true).contains(where: { $0.writersDropped > 0 }) {
        NodeLogs.noteDrop()
      }
      return value
    } finally: {
      for peer in peers { peer.stop() }
      await cluster.end(removing: false)
      NodeLogs.collect(of: cluster)
      if directory == nil { try? FileManager.default.removeItem(atPath: cluster.directory.path) }
    }
  }

  /// Measures another system while no node runs. Its files are kept if the cluster's are.
  package func run<Value: Sendable>(
    _ peer: PeerServers, _ work: @escaping @Sendable () async throws -> Value
  ) async throws -> Value {
    defer { if directory == nil { try? FileManager.default.removeItem(atPath: peer.directory) } }
    return try await Self.cleaningUp(work, finally: peer.stop)
  }

  /// Does some work, and cleans up after it however it ends: done, failed, or interrupted by Ctrl-C.
  /// - Throws: `ExitCode.notGood` after an interruption.
  package static func cleaningUp<Value: Sendable>(
    _ work: @escaping @Sendable () async throws -> Value, finally cleanUp: () async -> Void = {}
  ) async throws -> Value {
    try await StopSignals.cancelling(work) { isInterrupted in
      await cleanUp()
      if isInterrupted { Output.note("interrupted; all processes were stopped") }
    }
  }
}

/// The directory in which a benchmark keeps its files.
package enum Scratch {
  package static let temporary = ScratchLocation.path("rialto-bench")

  /// The given directory, or the temporary one. Warns if it is not on a disk.
  package static func place(_ given: String?) -> String {
    ScratchLocation.warnIfInMemory(given ?? temporary)
    return given ?? temporary
  }

  /// Creates that directory for `work`. The temporary one is removed afterwards.
  package static func using<Value>(_ given: String? = nil, _ work: (String) async throws -> Value) async throws -> Value
  {
    let path = place(given)
    guard (try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)) != nil else {
      throw CommandError("\(path) cannot be created", advice: given == nil ? nil : "Name another --dir.")
    }
    defer { if given == nil { try? FileManager.default.removeItem(atPath: path) } }
    return try await work(path)
  }
}

/// Polls until `isDone` returns true.
/// - Throws: `BenchFailure` naming what did not happen.
package func wait(
  for what: String, seconds: Int = BenchCluster.patienceSeconds, everyMilliseconds: Int = 200,
  _ isDone: () async throws -> Bool
) async throws {
  let done = try await poll(seconds: seconds, everyMilliseconds: everyMilliseconds) { try await isDone() ? true : nil }
  if done == nil { throw BenchFailure("timed out after \(seconds) s waiting for \(what)") }
}
