import Foundation
import Primitives
import Provisioning
import Reports
import Storage
import Synchronization

/// The directory of a cluster of local processes, with a lock that lets only one command at a time change it.
///
/// ```
/// genesis.json             member list
/// settings.json            what the nodes are started with
/// settings.lock            held by the command that makes or changes the cluster
/// cluster.secret           in a shared cluster: the credential of its nodes and commands
/// cluster.peers            in a shared cluster: where its members were seen
/// quickfix.d/              with FIX: settings, store and log of an initiator
/// n1/key, node.sqlite …    one directory a node
/// ```
package struct ClusterDirectory: Sendable {
  package struct Settings: Codable, Hashable, Sendable {
    /// The number of founding members.
    package var nodes: Int
    package var fanout: Int
    var seed: UInt64
    package var logLevel: String
    /// Nodes that it has now: added ones are in it, removed ones not.
    package var names: [String]
    /// By name, the port on which each node has listened last.
    var nodePorts: [String: UInt16]?
    /// Whether nodes that are started answer HTTP and WebSocket; nil is no.
    package var http: Bool?
    /// By name, where each node has answered HTTP last.
    var httpAddresses: [String: String]?
    /// The same two for FIX.
    var fix: Bool?
    var fixAddresses: [String: String]?
    /// Where `cluster up` has found QuickFIX's dictionary. Later commands may have another PATH.
    var fixDictionary: String?
    /// Further options that every node is started with, and their values.
    package var nodeOptions: [String: String]?
    /// The highest number in a node's name when a peer last left.
    var highestNumber: Int?

    package init(nodes: Int, fanout: Int, seed: UInt64, logLevel: String) {
      self.nodes = nodes
      self.fanout = fanout
      self.seed = seed
      self.logLevel = logLevel
      names = ClusterDirectory.names(nodes)
    }
  }

  package var path: String
  /// The path of the `rialto` that nodes run; nil for the one beside this program.
  package var program: String?
  /// Gets lines for the user: what this process waits for, and what it has repaired.
  package let note: @Sendable (String) -> Void

  package init(path: String, note: @escaping @Sendable (String) -> Void) { (self.path, self.note) = (path, note) }

  package static let variable = "RIALTO_CLUSTER"
  package static let pathDefault = "rialto-cluster"

  /// The path in `RIALTO_CLUSTER`, or else `rialto-cluster`.
  package static var usualPath: String { pathInVariable ?? pathDefault }

  package static var pathInVariable: String? {
    ProcessInfo.processInfo.environment[variable].flatMap { $0.isEmpty ? nil : plain($0) }
  }

  /// The path without slashes at its end, in a form that no command takes for an option.
  package static func plain(_ text: String) -> String {
    var path = text
    while path.count > 1, path.hasSuffix("/") { path.removeLast() }
    return path.hasPrefix("-") ? "./" + path : path
  }

  package var genesisPath: String { path + "/genesis.json" }
  package var settingsPath: String { path + "/settings.json" }
  package var lockPath: String { path + "/settings.lock" }

  package func node(_ name: String) -> NodeDirectory { NodeDirectory(path: path + "/" + name) }

  package static let nodesMax = 64

  package static func names(_ count: Int) -> [String] { (1...count).map { "n\($0)" } }

  /// As an option to paste into a command line; empty for the default.
  package var option: String { path == ClusterDirectory.pathDefault ? "" : " --dir " + path.quotedForShell }

  // MARK: One command at a time

  /// The locks that this process holds, by path.
  private static let claims = Mutex<[String: FileLock]>([:])
  private static let waitSeconds = 120

  /// Keeps other commands from changing the cluster until `release`, or until this process ends, however it ends.
  /// - Parameters:
  ///   - making: makes the directory if there is none.
  ///   - secondsMax: how long to wait for one other command; nil for two minutes.
  /// - Throws: `CommandError` if there is no cluster, or if another command takes too long.
  package func claim(making: Bool = false, secondsMax: Int? = nil) throws {
    try Self.claims.withLock { claims in
      if claims[path] == nil { claims[path] = try lock(making: making, secondsMax: secondsMax) }
    }
  }

  /// As `claim`, but it also waits for a holder in this process. Only the caller may `release` that claim.
  package func claimAlone(making: Bool = false, secondsMax: Int? = nil) async throws {
    let lock: FileLock = try await withCheckedThrowingContinuation { continuation in
      // The wait blocks its thread, and the holder may need all threads that run tasks.
      Thread.detachNewThread {
        continuation.resume(with: Result { try self.lock(making: making, secondsMax: secondsMax) })
      }
    }
    Self.claims.withLock { $0[path] = lock }
  }

  package func release() { Self.claims.withLock { $0.removeValue(forKey: path) }?.release() }

  /// As `claim`, for what is soon done; threads of this process wait for each other as well.
  func exclusively<Value>(making: Bool = false, _ body: () throws -> Value) throws -> Value {
    try Self.claims.withLock { claims in
      let lock = claims[path] == nil ? try lock(making: making) : nil
      defer { lock?.release() }
      return try body()
    }
  }

  private func lock(making: Bool, secondsMax: Int? = nil) throws -> FileLock {
    try FileLock.acquire(lockPath, secondsMax: secondsMax ?? Self.waitSeconds) {
      if making {
        try make(path)
      } else if !exists(settingsPath), !exists(lockPath) {
        throw nothingThere
      }
    } onWait: { other in
      note("\(other) is changing \(path): waiting for it")
    }
  }

  package func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }

  func make(_ directory: String) throws {
    guard SecretFile.makeDirectory(directory) else {
      throw Files.failure("cannot create \(directory)", advice: "Choose another --dir.")
    }
  }

  // MARK: Settings

  /// Changes the settings as they are now: others may do the same at this moment.
  func change(_ body: (inout Settings) throws -> Void) throws {
    try exclusively {
      var settings = try settings()
      try body(&settings)
      try write(settings)
      try initiator(for: settings)?.write()
    }
  }

  func write(_ settings: Settings) throws {
    try OutputFile.write([UInt8](JSONEncoder().encode(settings)), to: settingsPath)
  }

  /// Takes note of a node that is to join, and keeps other commands out until it has.
  package func add(_ name: String) throws {
    let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
    guard isPlain, (1...Limits.nameBytesMax).contains(name.utf8.count) else {
      throw CommandError(
        "'\(name)' is not a valid node name", advice: "Use 1 to \(Limits.nameBytesMax) letters, digits, - and _.")
    }
    try claim()
    try change { settings in
      guard !settings.names.contains(name) else {
        throw CommandError("the cluster in \(path) already has a node '\(name)'", advice: "Choose another name.")
      }
      try make(node(name).path)
      settings.names.append(name)
    }
  }

  package func remove(_ name: String) throws { try change { $0.names.removeAll { $0 == name } } }

  /// Says whether nodes that are started from now on answer HTTP and WebSocket.
  package func set(http: Bool) throws { try change { $0.http = http } }

  /// Says whether nodes that are started from now on answer FIX; nil keeps the last choice.
  package func set(fix: Bool?) throws {
    try change { settings in
      settings.fix = fix ?? settings.fix
      guard settings.fix == true else { return }
      let known = settings.fixDictionary.flatMap { exists($0) ? $0 : nil }
      settings.fixDictionary = InitiatorSettings.findDictionary() ?? known
    }
  }

  /// Sets options for the nodes that are started from now on. Options that were not given keep their values.
  package func set(nodeOptions given: [String: String]) throws {
    guard !given.isEmpty else { return }
    try change { $0.nodeOptions = ($0.nodeOptions ?? [:]).merging(given) { $1 } }
  }

  /// Remembers a node's addresses; nil keeps the last one.
  func set(port: UInt16?, http: String?, fix: String?, of name: String) throws {
    try change { settings in
      if let port { settings.nodePorts = (settings.nodePorts ?? [:]).merging([name: port]) { $1 } }
      if let http { settings.httpAddresses = (settings.httpAddresses ?? [:]).merging([name: http]) { $1 } }
      if let fix { settings.fixAddresses = (settings.fixAddresses ?? [:]).merging([name: fix]) { $1 } }
    }
  }

  /// Locks the cluster, and checks that another node can release this one and keep its orders.
  package func mayRemove(_ name: String) throws {
    try claim()
    try knows(name)
    // The node itself refuses to leave if no member on another machine remains.
    if isShared { return }
    guard try settings().names.count > 1 else {
      throw CommandError(
        "\(name) is the last node of the cluster in \(path): its orders would be lost",
        advice: "Stop the cluster with `rialto cluster down\(option)`; --remove also deletes its files.")
    }
    guard try running().contains(where: { $0.name != name }) else {
      throw CommandError(
        "no other node of \(path) is running, so \(name) cannot leave",
        advice: "Start them with `rialto cluster up\(option)`.")
    }
  }

  package func settings() throws -> Settings {
    guard let data = FileManager.default.contents(atPath: settingsPath),
      let settings = try? JSONDecoder().decode(Settings.self, from: data)
    else { throw nothingThere }
    return settings
  }

  package var nothingRuns: CommandError {
    CommandError(
      "no node of \(path) is running",
      advice: isShared ? "Start one with `rialto peer\(option)`." : "Start them with `rialto cluster up\(option)`.")
  }

  package var noNodeLeft: CommandError {
    if isShared { return nothingRuns }
    return CommandError(
      "the cluster in \(path) has no node left",
      advice: "Remove it with `rialto cluster down --remove\(option)`, and start a new one.")
  }

  private var nothingThere: CommandError {
    if exists(path), !exists(path + "/.") {
      return CommandError("\(path) is a file, not the directory of a cluster", advice: "Name another --dir.")
    }
    if exists(settingsPath) || exists(lockPath) {
      return CommandError(
        "the cluster in \(path) is incomplete: a command that created or removed it was interrupted",
        advice: "Complete it with `rialto cluster up\(option)`, or remove it with "
          + "`rialto cluster down --remove\(option)`.")
    }
    return CommandError(
      "there is no cluster in \(path)", advice: "Start one with `rialto cluster up`, or name its --dir.")
  }

  package func knows(_ name: String) throws {
    let names = try settings().names
    guard names.contains(name) else {
      if !name.isEmpty, !name.contains("/"), exists(node(name).keyPath) {
        throw CommandError(
          "'\(name)' was removed from the cluster in \(path)",
          advice: "Its files are still there: `rialto cluster add \(name)\(option)` lets it join again.")
      }
      throw CommandError(
        "the cluster in \(path) has no node '\(name)'",
        advice: "It has \(names.sorted(byName: \.self).joined(separator: ", ")).")
    }
  }

  /// Signals a running node.
  package func signal(_ name: String, _ signal: Int32) throws -> RunningNode {
    try knows(name)
    guard let running = node(name).running, let process = node(name).process else {
      throw CommandError("\(name) is not running")
    }
    try process.signal(signal)
    return running
  }

  package func running() throws -> [RunningNode] {
    try settings().names.compactMap { node($0).running }.sorted(byName: \.name)
  }
}
