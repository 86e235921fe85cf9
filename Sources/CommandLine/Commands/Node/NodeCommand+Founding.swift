import ArgumentParser
import CommandSupport
import Foundation
import Inspect
import Logging
import Membership
import Primitives
import Provisioning
import RialtoClient
import Server
import Synchronization

/// The options with which nodes that share a cluster secret bootstrap or join a cluster.
struct FoundingOptions: ParsableArguments {
  static let listen = Address(host: "0.0.0.0", port: Address.nodePort)

  @Option(
    help: ArgumentHelp(
      """
      A file with the secret that all machines share: at least 32 bytes of text. It makes the cluster secure, and \
      authenticates nodes and admins. If the file has several lines, the node accepts each as a secret and presents \
      the first. Reloaded when the file changes.
      """, valueName: "file"))
  var clusterSecret: String?
  @Option(
    help: ArgumentHelp(
      """
      Bootstrap a new cluster of this many nodes, once all peers answer, all are empty, and they number exactly this \
      many including this node. Has no effect once the node has a cluster. (default: only join)
      """, valueName: "count"))
  var expect: Int?

  func validate() throws {
    guard let expect else { return }
    guard clusterSecret != nil else { throw ValidationError("--expect requires --cluster-secret") }
    guard (1...Limits.membersMax).contains(expect) else {
      throw ValidationError("--expect must be between 1 and \(Limits.membersMax)")
    }
  }

  func watchSecret(for server: NodeServer, logger: Logger) -> Task<Void, Never>? {
    clusterSecret.map { path in
      FileWatch.start([path], logger: logger) { server.setClusterSecret(try ClusterSecret(file: path)) }
    }
  }
}

extension NodeCommand {
  /// Gives an empty directory its member list, for a node that has no invitation. That may take long.
  /// - Parameter onWait: gets the reason for waiting.
  /// - Returns: nil if there was nothing to do.
  func findCluster(onWait: (String) async -> Void) async throws -> EarlyStop? {
    let files = NodeDirectory(path: data)
    guard genesis == nil, ![files.genesisPath, files.storePath].contains(where: FileManager.default.fileExists) else {
      return nil
    }
    guard let secretPath = founding.clusterSecret else { return try await findOpenCluster(files, onWait: onWait) }
    let (own, peers) = (givenName ?? NodeName.ofHost, try peers.map(Address.peer))
    try check(name: own, peers: peers)
    _ = try (ClusterSecret(file: secretPath), access.keys.map(AccountKeyFile.load))
    let address = try listen.map { try Address.listening($0, option: "--listen") } ?? FoundingOptions.listen
    var logger = try Logger.standardError(logLevel)
    logger[metadataKey: "node"] = "\(own)"
    let lock = try files.lock()
    defer { lock.release() }
    let secret = try KeyFile.loadOrCreate(key ?? files.keyPath)
    var search = ClusterSearch(
      directory: data, key: secret, name: own, listen: address, peers: peers,
      secretPath: secretPath, logger: logger)
    (search.expected, search.isObserver) = (founding.expect, observe)
    search.onWaitAtStart = { Output.note($0) }
    let (stop, manager) = (EarlyStop(files, watchesStdin: stopWithStdin), ServiceNotifier())
    defer { files.removeRunning() }
    try await search.run { address in
      try files.writeRunning(RunningNode(name: own, address: "\(address)", pid: getpid(), key: keyPathElsewhere))
    } onWait: { reason in
      // The start must return on the first machine before the others exist.
      manager?.ready("waiting for a cluster: \(reason)")
      await onWait("this node has no cluster yet: \(reason)")
    } keep: { outcome in
      switch outcome {
      case .founded(let genesis):
        try OutputFile.write(GenesisFile.encode(genesis), to: files.genesisPath)
        Output.note("founded a cluster of \(genesis.members.map(\.name).sorted().joined(separator: ", "))")
      case .invited(let invitation): try InvitationSetup.keep(invitation, key: secret.publicKey, in: files)
      }
      // This also syncs the directory.
      try SecureFile(in: data).create()
    }
    return stop
  }

  /// Fetches the member list from a peer, if this node runs open.
  private func findOpenCluster(_ files: NodeDirectory, onWait: (String) async -> Void) async throws -> EarlyStop? {
    guard !peers.isEmpty, join == nil, access.insecure else { return nil }
    let fetch = MemberListFetch(peers: try peers.map(Address.peer))
    _ = try (listen.map { try Address.listening($0, option: "--listen") }, Logger.standardError(logLevel))
    let lock = try files.lock()
    defer { lock.release() }
    let (stop, manager) = (EarlyStop(files, watchesStdin: stopWithStdin), ServiceNotifier())
    let genesis = try await fetch.run { reason in
      Output.note("waiting for a cluster: \(reason); without --genesis or --expect this node only joins")
      manager?.ready("waiting for a cluster: \(reason)")
      await onWait("this node has no cluster yet: \(reason)")
    }
    try OutputFile.write(GenesisFile.encode(genesis), to: files.genesisPath)
    return stop
  }

  func missingMemberList(_ files: NodeDirectory) -> CommandError {
    let advice =
      if FileManager.default.fileExists(atPath: files.storePath) {
        "This directory belongs to a cluster already, so the node fetches no list from --peer."
      } else if !access.insecure {
        "A secure node joins with --cluster-secret or --join; --peer alone is enough only with --insecure. To try "
          + "Rialto, run `rialto peer`."
      } else {
        "To join a running cluster, give --peer ADDRESS instead. To try Rialto, run `rialto peer`."
      }
    return CommandError("the member list \(files.genesisPath) cannot be read; give one with --genesis", advice: advice)
  }

  /// The absolute path of `--key`, for commands that are given only the data directory.
  var keyPathElsewhere: String? { key.map { URL(fileURLWithPath: $0).path } }

  private func check(name: String, peers: [Address]) throws {
    guard (1...Limits.nameBytesMax).contains(name.utf8.count) else {
      throw CommandError("--name \(name) must have 1 to \(Limits.nameBytesMax) bytes")
    }
    guard !observe || founding.expect == nil else {
      throw CommandError("an observer cannot found a cluster", advice: "Leave --expect out.")
    }
    guard !peers.isEmpty || founding.expect == 1 else {
      throw CommandError(
        "this node has no cluster yet, and no peers",
        advice: "Name the other machines with --peer, or give --expect 1 for a cluster of one.")
    }
  }

  /// The name of a node that neither the member list, an invitation nor `--name` names.
  func defaultName(in members: Genesis) -> String {
    guard founding.clusterSecret != nil else { return NodeName.shortened(URL(fileURLWithPath: data).lastPathComponent) }
    // A member that has joined before the cluster had a secret keeps its name.
    let file = try? NodeFile(data, genesis: members, holdingStill: false)
    defer { file?.store.close() }
    return file?.nodeName ?? NodeName.ofHost
  }

  var givenName: String? { name.map { NodeName.given($0) } }
}

/// Handles stop signals during startup: exits at once with code 0, because the node has no orders to hand over yet.
final class EarlyStop: Sendable {
  private final class Action: Sendable {
    let current = Mutex<(@Sendable () -> Void)?>(nil)
  }

  private let action = Action()
  private let signals: StopSignals

  fileprivate init(_ files: NodeDirectory, watchesStdin: Bool) {
    let stop = { @Sendable [action, path = files.path] in
      if let stop = action.current.withLock({ $0 }) { return stop() }
      NodeDirectory(path: path).removeRunning()
      _exit(0)
    }
    signals = StopSignals { _ in stop() }
    if watchesStdin { StdinWatch.onEnd(stop) }
  }

  /// Lets the running node handle the signals.
  func pass(to stop: @escaping @Sendable () -> Void) -> StopSignals {
    action.current.withLock { $0 = stop }
    return signals
  }
}
