import ArgumentParser
import CommandSupport
import Foundation
import Logging
import Resources
import RialtoClient
import Server

struct GatewayCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "gateway",
    abstract: "Serve HTTP, WebSocket and FIX in front of one or more nodes.",
    discussion: """
      A gateway is a client of its nodes. It uses one node at a time, and fails over to another when orders stop \
      becoming final at that node. It only uses nodes of the same cluster as the first node that answers. To run a \
      gateway inside a node instead, use `rialto node` with --http or --fix.

      Give --cluster-secret, or name a file with an admin key in RIALTO_KEY_FILE. The gateway then accepts the \
      cluster's account keys. It needs --tls-cert, unless it listens on loopback. In front of nodes that run with \
      --insecure, give --insecure instead. After the cluster is restored from a backup, the gateway needs a restart, \
      and /rialto/v1/live answers 503.

      SIGTERM, SIGINT (Ctrl-C) and SIGHUP stop the gateway once the requests in flight are answered. Under `nohup` it \
      ignores SIGHUP.

      Examples:
        rialto gateway --http 127.0.0.1:8080 --to n1,n2 --cluster-secret secret
        rialto gateway --fix 0.0.0.0:9878 --to n1,n2 --cluster-secret secret \\
          --tls-cert cert.pem --tls-key cert.key
        rialto gateway --http 127.0.0.1:8080 --insecure
      """)

  @Option(help: ArgumentHelp("Serve HTTP and WebSocket here; port 0 means any free port.", valueName: "host:port"))
  var http: String?
  @Option(help: .fixPort) var fix: String?
  @Option(
    help: ArgumentHelp(
      "Node names or host:port, separated by commas. (default: the local cluster, or this host's node)",
      valueName: "nodes"))
  var to: AddressList?
  @Flag(help: "Try the nodes in random order, so that several gateways spread over them.") var shuffle = false
  @OptionGroup var secret: ClusterSecretOption
  @OptionGroup var access: AccessOptions
  @OptionGroup var options: GatewayOptions
  @OptionGroup var probing: ProbeOptions
  @Option(help: "Lowest level to log on stderr: trace, debug, info, notice, warning, error or critical.")
  var logLevel = "warning"
  @Flag(help: "Print one line of JSON on stdout once the gateway listens.") var json = false

  func validate() throws {
    guard http != nil || fix != nil else { throw ValidationError("a gateway requires --http or --fix") }
    try options.validate(hasHTTP: http != nil, hasFIX: fix != nil)
  }

  func run() async throws {
    Output.stopWaitingForReaders()
    let ports = try options.ports(http: http, fix: fix)
    // A gateway may start before its hosts resolve, and never uses the key of this host's node.
    let nodes = try await to?.addresses(asksHostNode: false) ?? ClusterDirectory.localAddresses()
    HostNode.forget()
    let key = try ClientKey.given()
    guard !access.insecure || key?.isClusterSecret != true else {
      throw CommandError("--insecure contradicts --cluster-secret", advice: AccessOptions.leaveOutInsecure)
    }
    guard key?.isAdmin ?? access.insecure else {
      let open = key == nil && !access.secure ? " If the nodes are not secure, give --insecure." : ""
      throw CommandError(
        "this gateway needs the cluster secret, or a key with the scope admin, for its nodes",
        advice: "Give --cluster-secret. Or run `rialto account add gateway --account 0 --scopes admin --out FILE` at a "
          + "node, and name the file in RIALTO_KEY_FILE." + open)
    }
    var configuration = try options.configuration(
      ports, access, nodes: shuffle ? nodes.shuffled() : nodes, logger: .standardError(logLevel))
    configuration.credential = key?.credential
    // Demo keys would trade for everybody at nodes that ask for keys.
    if key != nil { configuration.keys = configuration.keys ?? [] }
    // With the key of an open node, a false node could give this gateway keys.
    configuration.awaitsKeys = key?.isNodeKey == false && !configuration.isExposed
    if key?.isNodeKey == true {
      Output.note("with a node's key, this gateway does not follow the cluster's account keys; give it an admin key")
    } else if key != nil, configuration.isExposed {
      Output.note("without --tls-cert, this gateway accepts only the keys of --keys, not the cluster's account keys")
    }
    ConnectionLimits.raiseFilesMax()
    let memory = MemoryWatch(logger: configuration.logger)
    configuration.memoryUse = { memory.use }
    let probes = try await Probes(probing, http: ports.http.map { ($0, nil) }, fix: ports.fix)
    let open = try await RunningGateway(configuration)
    let watches = [
      options.watchCertificate(for: open.gateway, logger: configuration.logger),
      access.watchKeys(logger: configuration.logger) { await open.keyring.setFile($0) },
      open.followKeys(),
    ]
    let (stops, stop) = AsyncStream.makeStream(of: Never.self)
    let signals = StopSignals { _ in stop.finish() }
    open.show()
    await probes.serve(open.gateway)
    probes.show()
    if json {
      Output.result(json: [
        "http": open.http?.description, "fix": open.fix?.description, "pid": getpid(),
        "metrics": probes.address?.description,
      ])
    }
    let manager = ServiceNotifier()
    manager?.ready("answers \(open.places)")
    for await _ in stops {}
    manager?.stopping()
    await probes.stopping()
    await watches.end()
    await open.gateway.stop()
    signals.cancel()
  }
}
