import ArgumentParser
import CMemory
import ClusterCommands
import CommandSupport
import Foundation
import Gateway
import Logging
import Provisioning
import RialtoClient
import Server

struct NodeCommand: AsyncParsableCommand, ReviewsOptions {
  private static let gatherMillisecondsMax: UInt64 = 100

  static let configuration = CommandConfiguration(
    commandName: "node",
    abstract: "Run one node: listen, join its cluster and accept orders.",
    discussion: """
      A node is secure unless it is given --insecure: its port requires TLS and a key, also on loopback. Commands on \
      its host use the node's own key if RIALTO_DATA names its directory.

      With --cluster-secret, the same command works on every machine and at every start. An empty node joins the \
      cluster that its peers run. If they run no cluster, the node bootstraps one as --expect says, or waits and logs \
      the reason. To generate a secret: (umask 077; head -c 32 /dev/urandom | base64 > secret)

      Without a secret, the cluster is bootstrapped from a member list (`rialto genesis`), and each further node needs \
      --join with an invitation from `rialto invite`. To join a cluster that is not secure, a node needs only \
      --insecure and --peer with the address of one running node; on another machine, also --listen 0.0.0.0:PORT.

      On SIGTERM, SIGINT (Ctrl-C) or SIGHUP the node shuts down gracefully: its accepted orders become final, and the \
      other nodes continue without waiting for it. That takes about a second, after up to three seconds for HTTP \
      requests in flight; another Ctrl-C ends the process at once. The node stays a member, and resumes when it is \
      started again. Under `nohup` it ignores SIGHUP. With systemd's `Type=notify` it reports ready once it listens \
      and has read its log.

      A node that listens on all addresses (0.0.0.0 or [::]) advertises to each peer the address at which that peer \
      sees it. If peers must dial another address, for example behind a router or a container's port mapping, give \
      --advertise.

      Examples:
        rialto node --data data --peer a --peer b --peer c --expect 3 \\
          --cluster-secret secret
        rialto node --data n1 --genesis genesis.json --listen 127.0.0.1:7001
        rialto node --data n2 --join rialto1:… --flow random --every 5s
        rialto node --data n1 --genesis genesis.json --listen 127.0.0.1:7001 \\
          --http 127.0.0.1:8080 --fix 127.0.0.1:9878
        rialto node --data n3 --insecure --peer 127.0.0.1:7001
      """)

  @Option(help: "Data directory: holds the node's database, key and log.") var data: String
  @Option(help: "Member list of the cluster. (default: genesis.json in the data directory)") var genesis: String?
  @Option(help: "The node's secret key; created if missing. (default: key in the data directory)") var key: String?
  @Option(
    help: """
      Name to join under, unless the member list or an invitation names this node. (default: with a cluster secret, \
      the host name; else the name of the data directory, plus part of the key if that name is in use)
      """)
  var name: String?
  @Flag(help: "Run as an observer: replicate everything and serve reads, but never become a member.")
  var observe = false
  @Option(
    help: """
      Address to listen on. A host name means all its addresses, and port 0 any free port. (default: with a cluster \
      secret 0.0.0.0:7001. Otherwise 127.0.0.1, or 0.0.0.0 if invited from another host or if a secure node has a \
      --peer there, with the port of the last start, else any free port)
      """)
  var listen: String?
  @Option(
    help: ArgumentHelp(
      "An invitation from `rialto invite`, a file with one, or - for stdin. Needed only once.", valueName: "line"))
  var join: String?
  @Flag(help: "Join again after `rialto leave`. A secure node also needs the cluster secret or a new invitation.")
  var rejoin = false
  @Flag(
    help:
      "After leaving the cluster, wait for a signal instead of exiting: for supervisors that restart after every exit.")
  var linger = false
  @OptionGroup var founding: FoundingOptions
  @OptionGroup var access: AccessOptions
  @Option(help: "Address that peers should dial, if it is not an address of this host.") var advertise: String?
  @Option(
    name: .customLong("peer"),
    help: "Address of another node; may be repeated. The port defaults to 7001. All addresses of a name are tried.")
  var peers: [String] = []
  @Option(
    help: ArgumentHelp(
      "Serve the live page, metrics, HTTP and WebSocket here; port 0 means any free port.", valueName: "host:port"))
  var http: String?
  @Option(help: .fixPort) var fix: String?
  @OptionGroup var probing: ProbeOptions
  @OptionGroup(title: "HTTP, WebSocket and FIX") var gateway: GatewayOptions
  @OptionGroup(title: "Slow and unreachable nodes") var writers: WriterOptions
  @OptionGroup var gossip: GossipOptions
  @Option(
    help: """
      Minimum time in milliseconds between two batches while orders keep arriving. A higher value saves CPU time, but \
      adds latency. While order history lags by over 400 ms under load, the node waits up to 25 ms anyway.
      """)
  var gatherMilliseconds: UInt64 = 0
  @Option(
    name: .customLong("snapshot"),
    help: """
      Snapshot interval; must be the same on all nodes. With a large book, the node lengthens a short interval. \
      (default: 60s)
      """,
    transform: TimeSpan.parse)
  var snapshotEvery = TimeSpan(milliseconds: 60_000)
  @Option(
    help: """
      Longest time for one full scrub, which checks the book in memory against its hashes. A small book is scrubbed \
      more often, and a huge one takes longer. (default: 10s)
      """,
    transform: TimeSpan.parse)
  var scrubInterval = TimeSpan(milliseconds: 10_000)
  @Option(
    help: """
      Log retention by count: how many entries of each origin's log to keep from before the older of the node's two \
      snapshots. (default: all)
      """
  ) var retain: UInt64?
  @Option(
    help: ArgumentHelp(
      """
      Retention by age: delete log entries, closed orders, fills and rejections that are older than this, such as 30d. \
      Open orders, balances, instruments and transfers are kept. Must be at least twice --snapshot. (default: keep all)
      """, valueName: "age"), transform: TimeSpan.age)
  var keep: TimeSpan?
  @Option(help: "When joining, start from a snapshot if the node would otherwise fetch more than this many entries.")
  var joinEntries: UInt64 = 10_000_000
  @Option(help: "Lowest level to log on stderr: trace, debug, info, notice, warning, error or critical.")
  var logLevel = "warning"
  @Option(help: "Seed of the node's random choices. (default: random)") var seed: UInt64?
  @OptionGroup var trading: SelfTradingOptions
  @Flag(help: "Print one line of JSON on stdout once the node listens.") var json = false
  @Flag(
    help: """
      Run under a service manager: the default port is 7001, and the exit code is 78 instead of 2 if a restart \
      cannot help.
      """)
  var service = false
  @Flag(help: "Run as a demo node, which accepts injected faults, such as partitions, from any client.")
  var demo = false
  /// The directory of the local cluster that has started this node, for the buttons of its page.
  @Option(help: .hidden) var clusterDir: String?
  @Flag(help: .hidden) var stopWithStdin = false

  /// For measurements of what a joiner that dies costs the others.
  @Option(help: .hidden) var dieAt: DeathPoint?

  func validate() throws {
    // Anti-entropy never rests longer.
    guard gossip.roundMilliseconds <= 1_000 else {
      throw ValidationError("--round-milliseconds must be between 1 and 1000")
    }
    guard gatherMilliseconds <= Self.gatherMillisecondsMax else {
      throw ValidationError("--gather-milliseconds must be between 0 and \(Self.gatherMillisecondsMax)")
    }
    guard snapshotEvery.milliseconds % 1_000 == 0 else {
      throw ValidationError("--snapshot must be whole seconds, such as 60s")
    }
    if let keep, keep.milliseconds < 2 * snapshotEvery.milliseconds {
      throw ValidationError(
        "--keep must be at least twice --snapshot (\(snapshotEvery)): a node needs its log since the older of two "
          + "snapshots")
    }
    try gateway.validate(hasHTTP: http != nil, hasFIX: fix != nil)
  }

  func review(_ options: inout OptionReview) {
    options.ignores("expect", if: genesis != nil, "with --genesis, which names the cluster")
    options.ignores("cluster-dir", if: !demo || http == nil, "without --demo and --http")
  }

  func run() async throws {
    // First: once nine threads have a heap of their own, glibc ignores a limit on the number of heaps.
    rialto_memory_keep()
    Output.stopWaitingForReaders()
    try RestoreTarget(path: data).expectNoRestore()
    try await NodeProcess(starting: self).run()
  }

  func gatewayConfiguration(_ ports: GatewayPorts, beside node: NodeConfiguration) throws -> GatewayConfiguration? {
    guard !ports.isEmpty else { return nil }
    var offer = try gateway.configuration(ports, access, logger: node.logger)
    offer.memoryUse = node.memoryUse
    if demo, let clusterDir { offer.demo = ClusterControls(path: clusterDir) }
    return offer
  }

  /// The invitation of `--join`; nil if the node needs none.
  func readInvitation() throws -> Invitation? {
    guard let join, founding.clusterSecret == nil || !InvitationSetup.isAbsent(join) else { return nil }
    return try InvitationSetup.read(join, for: NodeDirectory(path: data))
  }

  func makeConfiguration(_ invitation: Invitation?, isSecure: Bool) throws -> NodeConfiguration {
    let clusterSecret = try founding.clusterSecret.map(ClusterSecret.init(file:))
    let listen =
      try listen.map { try Address.listening($0, option: "--listen") }
      ?? clusterSecret.map { _ in FoundingOptions.listen }
    let keys = try access.keys.map(AccountKeyFile.load)
    let peers = try peers.map(Address.peer)
    var logger = try Logger.standardError(logLevel)
    let advertise = try advertise.map { try Address.listening($0, option: "--advertise") }
    if let advertise, HostReach(host: advertise.host) == .nowhere {
      throw CommandError(
        "--advertise \(self.advertise ?? "") is a wildcard address, which peers cannot dial",
        advice: "Give the address at which other hosts reach this one.")
    }
    let files = NodeDirectory(path: data)
    try files.create()
    if invitation == nil, genesis == nil, !FileManager.default.fileExists(atPath: files.genesisPath) {
      throw missingMemberList(files)
    }
    let members = try invitation?.introduction.genesis ?? GenesisFile.load(genesis ?? files.genesisPath)
    let secret = try KeyFile.loadOrCreate(key ?? files.keyPath)
    if invitation != nil, genesis != nil || founding.expect != nil {
      Output.warning("the invitation names the cluster, so --\(genesis != nil ? "genesis" : "expect") has no effect")
    }
    if let invitation { try InvitationSetup.keep(invitation, key: secret.publicKey, in: files) }
    let accepted = try AcceptedInvitation.load(from: data)
    let addresses = accepted?.introduction.addresses ?? []
    // An open node never exposes its port merely because of a peer's address.
    let isFar = (addresses + (isSecure ? peers : [])).contains { HostReach(host: $0.host) == .network }
    if let advertise, HostReach(host: advertise.host) == .network, listen == nil, !isFar,
      !FileManager.default.fileExists(atPath: files.storePath)
    {
      throw CommandError(
        "this node would advertise \(advertise), but listen only on 127.0.0.1",
        advice: "Give --listen too, such as --listen 0.0.0.0:\(Address.nodePort).")
    }
    let listed = members.founderName(of: secret.publicKey) ?? accepted?.introduction.grant.name
    if let listed, let name = givenName, name != listed {
      let source = members.founderName(of: secret.publicKey) == nil ? "invitation" : "member list"
      Output.note("the \(source) names this node \(listed), so --name \(name) has no effect")
    }
    if observe, members.founderName(of: secret.publicKey) != nil {
      Output.warning("--observe does not end a membership, and the member list names this node; see `rialto leave`")
    }
    let own = listed ?? givenName ?? defaultName(in: members)
    guard !own.isEmpty, own.utf8.count <= Limits.nameBytesMax else {
      throw CommandError("--name \(own) must have 1 to \(Limits.nameBytesMax) bytes")
    }
    logger[metadataKey: "node"] = "\(own)"
    var configuration = NodeConfiguration(
      genesis: members, name: own, key: secret, dataDirectory: data,
      listen: listen ?? Address(host: isFar ? "0.0.0.0" : "127.0.0.1", port: 0),
      peers: peers + addresses.filter { !peers.contains($0) },
      seed: seed ?? UInt64.random(in: 0 ... .max), logger: logger)
    // Containers often share a directory name, so offer a second name in case it is taken.
    let other = own + "-" + secret.publicKey.description.prefix(4)
    if listed == nil, name == nil, clusterSecret == nil, other.utf8.count <= Limits.nameBytesMax {
      configuration.otherName = other
    }
    configuration.wantsMembership = !observe
    configuration.isDemo = demo
    configuration.clusterSecret = clusterSecret
    configuration.isSecure = isSecure
    configuration.keys = keys
    configuration.invitation = accepted
    configuration.snapshotSeconds = snapshotEvery.milliseconds / 1_000
    configuration.snapshotBehindEntries = joinEntries
    configuration.scrubMicroseconds = scrubInterval.milliseconds * 1_000
    configuration.retainedEntries = retain
    configuration.keepMilliseconds = keep?.milliseconds
    if dieAt != nil, !demo {
      throw CommandError("--die-at requires --demo")
    }
    configuration.diesAt = dieAt
    configuration.gossip = gossip.configuration
    configuration.gatherMicroseconds = gatherMilliseconds * 1_000
    configuration.writers = writers.configuration
    configuration.advertise = advertise
    return configuration
  }
}

struct SelfTradingOptions: ParsableArguments, ReviewsOptions {
  @Option(help: "Place orders automatically and print each order and fill; 'random' is the only order flow.")
  var flow: String?
  @Option(help: "With --flow: time between two orders, such as 5s or 200ms. (default: 5s)", transform: TimeSpan.parse)
  var every =
    TimeSpan(milliseconds: 5_000)
  @Option(
    help: """
      With --flow: the instrument to trade. An open cluster defines it if needed. (default: BTC-USD; in a secure \
      cluster RANDOM, which is defined without money)
      """)
  var symbol: String?

  func validate() throws {
    guard flow == nil || flow == "random" else { throw ValidationError("--flow must be 'random'") }
  }

  func review(_ options: inout OptionReview) { options.ignores("every", "symbol", if: flow == nil, "without --flow") }
}

extension DeathPoint: ExpressibleByArgument {}
