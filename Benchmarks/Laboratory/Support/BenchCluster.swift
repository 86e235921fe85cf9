import ArgumentParser
import Commands
import Foundation
import Load
import OrderBook
import Primitives
import RialtoClient
import Storage
import Wire

/// Starts, awaits and stops the clusters of benchmarks.
enum BenchCluster {
  static let account = AccountID(1)
  /// How long a cluster may take to reach an expected state.
  static let patienceSeconds = 60

  /// Does some work, and cleans up after it however it ends: done, failed, or interrupted by Ctrl-C.
  /// - Throws: `ExitCode.notGood` after an interruption, or after printing a `BenchFailure`.
  static func cleaningUp<Value: Sendable>(
    _ work: @escaping @Sendable () async throws -> Value, finally cleanUp: () async -> Void
  ) async throws -> Value {
    do {
      return try await StopSignals.cancelling(work) { isInterrupted in
        await cleanUp()
        if isInterrupted { Output.note("interrupted; all processes were stopped") }
      }
    } catch let failure as BenchFailure {
      Output.errorLine(failure)
      throw ExitCode.notGood
    }
  }

  /// Where a benchmark keeps its files by default. It is removed at the end.
  static let temporary = ScratchPlace.path("rialto-bench")
  static let directoryHelp = ArgumentHelp("Keep all files in this directory. (default: a temporary one)")
  static let secureHelp = ArgumentHelp("Run the nodes with --secure: every connection uses TLS.")
  static let strictHelp = ArgumentHelp("Treat a missed goal as a failure.")
  static let programHelp = ArgumentHelp(
    "The nodes run this program, such as an earlier version. (default: the rialto beside this one)", valueName: "path")
  static let peersHelp = ArgumentHelp(
    "Where Scripts/peers has put the programs. (default: rialto-peers in the user's cache directory)")

  /// - Throws: `ValidationError` if the option names no program.
  static func require(program: String?, _ option: String) throws {
    var isDirectory: ObjCBool = false
    guard let program else { return }
    guard FileManager.default.fileExists(atPath: program, isDirectory: &isDirectory), !isDirectory.boolValue,
      FileManager.default.isExecutableFile(atPath: program)
    else { throw ValidationError("\(option): \(program) is not a program.") }
  }

  /// The given directory, or the temporary one. Warns if it is not on a disk.
  static func place(_ given: String?) -> String {
    let path = given ?? temporary
    ScratchPlace.warnIfInMemory(path)
    return path
  }

  /// Starts a cluster on this machine, runs `work` and stops the cluster.
  /// - Parameters:
  ///   - hasGateways: every node answers HTTP, as those of `cluster run` do.
  ///   - further: more arguments for the node of each name.
  ///   - stopOthers: stops other systems that keep files in the directory.
  static func run<Value: Sendable>(
    nodes: Int, fanout: Int = 3, seed: UInt64, directory: String?, logLevel: String = "info", isSecure: Bool = false,
    hasGateways: Bool = false, program: String? = nil,
    further: @escaping @Sendable (String) -> [String] = { _ in [] }, stopOthers: () -> Void = {},
    work: @escaping @Sendable (LocalCluster, ClusterWatch) async throws -> Value
  ) async throws -> Value {
    let path = place(directory)
    if directory != nil, FileManager.default.fileExists(atPath: path + "/genesis.json") {
      throw CommandError("\(path) holds a cluster already", advice: "Name another --dir, or remove it.")
    }
    var files = ClusterDirectory(path: path)
    files.program = program
    let cluster = LocalCluster(directory: files)
    return try await cleaningUp {
      Output.note("starting \(nodes.counted("node"))")
      try cluster.directory.create(.init(nodes: nodes, fanout: fanout, seed: seed, logLevel: logLevel))
      if hasGateways { try cluster.directory.set(http: true) }
      // This process and its children then connect with the key of the first node.
      if isSecure { setenv(ClientKey.variable, cluster.directory.node("n1").keyPath, 1) }
      for name in ClusterDirectory.names(nodes) {
        try await cluster.start(name, further: further(name) + (isSecure ? ["--secure"] : []))
      }
      return try await work(cluster, ClusterWatch(cluster))
    } finally: {
      stopOthers()
      await cluster.end(removing: directory == nil)
    }
  }

  /// Polls until `isDone` returns true.
  /// - Throws: `BenchFailure` naming what did not happen.
  static func wait(
    for what: String, seconds: Int = patienceSeconds, everyMilliseconds: Int = 200, _ isDone: () async throws -> Bool
  ) async throws {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while !(try await isDone()) {
      guard ContinuousClock.now < deadline else {
        throw BenchFailure("timed out after \(seconds) s waiting for \(what)")
      }
      try await Task.sleep(for: .milliseconds(everyMilliseconds))
    }
  }
}

extension LocalCluster {
  /// Defines the default instrument if necessary, and waits until all nodes know it.
  func instrument() async throws -> InstrumentRecord {
    let clients = try await connectAll(account: BenchCluster.account)
    let standard = try Instruments.standard(parseSymbol(Instruments.defaultSymbol))
    let record = try await Instruments.findOrDefine(standard, at: clients)
    for client in clients { await client.close() }
    return record
  }

  func address(_ name: String) throws -> Address {
    guard let address = process(name).flatMap({ Address($0.address) }) else {
      throw CommandError("there is no node \(name)")
    }
    return address
  }

  /// A client of the first node.
  func singleOrders(seed: UInt64) async throws -> SingleOrders {
    let instrument = try await instrument().dot
    return try SingleOrders(
      address(names[0]), credential: ClientKey.given()?.credential, instrument: instrument, seed: seed)
  }
}
