import ArgumentParser
import CommandSupport
import Gateway
import Logging
import Resources
import RialtoClient
import Server

/// The `--metrics` option, shared by nodes and gateways.
struct ProbeOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      """
      Serve only /metrics, /rialto/v1/live and /rialto/v1/ready at this address. It uses plain HTTP, even with \
      --secure, and answers from the very beginning of startup.
      """, valueName: "host:port"))
  var metrics: String?
}

/// Serves the liveness and readiness probes for the whole life of a process: on `--metrics`, and also on `--http` while
/// a node waits for its cluster.
actor Probes {
  /// Where `--metrics` listens.
  nonisolated let address: Address?
  private let own: ProbeServer?
  /// The address and certificate of `--http`, until the stand-in has tried to listen there.
  private var http: (address: Address, tls: TLSContext?)?
  private var standIns: [ProbeServer] = []
  /// Asks a node that has no gateway.
  private var reporter: Gateway?

  /// - Throws: if it cannot listen on `--metrics`.
  init(_ options: ProbeOptions, http: (address: Address, tls: TLSContext?)? = nil, fix: Address? = nil) async throws {
    let asked = try options.metrics.map { try Address.listening($0, option: "--metrics") }
    if let asked, asked.port > 0, asked == http?.address || asked == fix {
      let other = asked == fix ? "--fix" : "--http"
      throw CommandError("--metrics and \(other) are both \(asked)", advice: "Give --metrics a port of its own.")
    }
    // Nobody knows a port that the system picks, and the gateway would get another one.
    self.http = http?.address.port == 0 ? nil : http
    guard let asked else {
      (own, address) = (nil, nil)
      return
    }
    let server = ProbeServer(reason: "this process is starting")
    address = try await server.listen(on: asked, option: "--metrics")
    own = server
  }

  /// Holds the gateway's ports until `makeWay`, so that nothing else can take them.
  /// - Throws: if one is taken.
  func reserve(_ ports: GatewayPorts, tls: TLSContext?) async throws {
    for case (let address?, let option) in [(ports.http, "--http"), (ports.fix, "--fix")] {
      let server = ProbeServer(reason: "this process is starting", standsIn: true)
      _ = try await server.listen(on: address, tls: tls, option: option)
      standIns.append(server)
    }
  }

  /// Says why a node cannot start yet.
  func waiting(_ reason: String) async {
    if let (address, tls) = http.take() {
      let server = ProbeServer(reason: reason, standsIn: true)
      // If the address is taken, the gateway says so when it starts.
      if (try? await server.listen(on: address, tls: tls, option: "--http")) != nil { standIns.append(server) }
    }
    await starting(reason)
  }

  /// Says what a node does before it listens.
  func starting(_ reason: String) async {
    for server in [own] + standIns { await server?.pause(reason) }
  }

  /// Frees the ports for the gateway.
  func makeWay() async {
    http = nil
    for server in exchange(&standIns, with: []) { await server.close() }
  }

  func serve(_ gateway: Gateway) { own?.serve(gateway) }

  nonisolated func show() {
    if let address { Output.note("metrics and probes: http://\(address)/metrics") }
  }

  /// For a node without a gateway.
  func serve(_ node: NodeServer, logger: Logger, memory: MemoryWatch) {
    guard let address else { return }
    var configuration = GatewayConfiguration(listen: address, nodes: [node.address], logger: logger)
    (configuration.isInNode, configuration.credential) = (true, node.credential)
    configuration.droppedLogLines = { Output.droppedLines }
    configuration.memoryUse = { memory.use }
    let gateway = Gateway(reportingOn: configuration)
    reporter = gateway
    serve(gateway)
  }

  /// Call it before the gateway stops.
  func stopping() async {
    await own?.pause("this process is stopping")
    await reporter.take()?.stop()
  }
}

extension MemoryWatch {
  /// Logs when memory runs low, and when it no longer does.
  /// - Parameter advice: follows the warning.
  convenience init(logger: Logger, advice: String = "raise the limit") {
    self.init { before, use in
      if use.pressure == .low {
        logger.notice("memory is well below its limit again: \(use.text) are used")
      } else if before == .low || before == .high && use.isShort {
        let percent = MemoryUse.Pressure.short.rawValue
        let text =
          "memory is near its limit: \(use.text) are used or reserved; orders are refused from \(percent)% of the limit"
        logger.warning("\(text); \(advice)")
      }
    }
  }
}
