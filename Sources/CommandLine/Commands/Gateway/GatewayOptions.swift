import ArgumentParser
import CommandSupport
import Gateway
import Logging
import OperatorCommands
import Provisioning
import RialtoClient
import Server

/// Access control options, shared by nodes and gateways.
struct AccessOptions: ParsableArguments {
  static let leaveOutInsecure = "Leave out --insecure, and unset RIALTO_INSECURE."

  @Flag(
    help: """
      Require TLS everywhere, keys from clients and invitations from new nodes. This is the default; only a node that \
      has run with --insecure needs the flag, once.
      """
  )
  var secure = false
  @Flag(
    help: """
      Run open: anybody who reaches a node may join its cluster, and trade and move money for any account. HTTP and \
      FIX accept the published demo keys, if they listen on loopback and --keys is not given.
      """
  )
  var insecure = false
  @Option(
    help: ArgumentHelp(
      """
      A file of account keys from `rialto account add --keys`, accepted in addition to the keys of a secure cluster; \
      reloaded when the file changes.
      """, valueName: "file"))
  var keys: String?

  func validate() throws {
    guard !secure || !insecure else {
      throw ValidationError("--insecure contradicts --secure. " + Self.leaveOutInsecure)
    }
  }

  func watchKeys(logger: Logger, _ reload: @escaping @Sendable ([AccountKey]) async -> Void) -> Task<Void, Never>? {
    keys.map { path in FileWatch.start([path], logger: logger) { await reload(try AccountKeyFile.load(path)) } }
  }
}

/// The options of a gateway. They are the same for a gateway inside a node and for `rialto gateway`.
struct GatewayOptions: ParsableArguments, Sendable {
  @Option(
    help: ArgumentHelp(
      "Serve HTTP and FIX over TLS with this certificate chain, in PEM; reloaded when it changes.",
      valueName: "file"))
  var tlsCert: String?
  @Option(help: ArgumentHelp("The certificate's key, in PEM and without a passphrase.", valueName: "file"))
  var tlsKey: String?
  @Option(
    name: .customLong("http-origin"),
    help: "Accept signed requests from web pages of this origin, such as https://example.org; may be repeated.",
    transform: Self.origin)
  var origins: [String] = []
  @Flag(
    help: "Refuse orders of unfunded instruments that cost more than --credit allows. Applies to this gateway only.")
  var checkFunds = false
  @Option(
    help: "Starting balance of every account for unfunded instruments, at this gateway only. (default: 1000000)")
  var credit: UInt64?
  @Option(help: "Rate limit, in requests per minute from one client address. (default: 1200000)")
  var requestsPerMinute: Int?
  @Option(help: "Rate limit, in new orders per ten seconds for one account. (default: 1000000)")
  var ordersPerTenSeconds: Int?

  func validate() throws {
    guard (tlsCert == nil) == (tlsKey == nil) else {
      throw ValidationError("--tls-cert and --tls-key must be given together")
    }
    guard requestsPerMinute ?? 1 > 0, ordersPerTenSeconds ?? 1 > 0 else {
      throw ValidationError("--requests-per-minute and --orders-per-ten-seconds must be at least 1")
    }
  }

  /// Refuses the options that would have no effect without a port.
  func validate(hasHTTP: Bool, hasFIX: Bool) throws {
    guard !hasHTTP else { return }
    guard origins.isEmpty else { throw ValidationError("--http-origin requires --http") }
    let isEmpty =
      tlsCert == nil && !checkFunds && credit == nil && requestsPerMinute == nil && ordersPerTenSeconds == nil
    guard hasFIX || isEmpty else { throw ValidationError("the gateway's options require --http or --fix") }
  }

  func ports(http: String?, fix: String?) throws -> GatewayPorts {
    try GatewayPorts(http: http, fix: fix, hasTLS: tlsCert != nil)
  }

  /// A scheme, a host and perhaps a port.
  @Sendable private static func origin(_ text: String) throws -> String {
    let origin = (text.hasSuffix("/") ? text.dropLast() : text[...]).lowercased()
    let host = ["https://", "http://"].first(where: origin.hasPrefix).map { origin.dropFirst($0.count) }
    guard let host, !host.isEmpty, !host.contains("/") else {
      throw ValidationError("--http-origin \(text) is not of the form https://host or https://host:port")
    }
    return origin
  }

  func tls() throws -> TLSContext? {
    guard let tlsCert, let tlsKey else { return nil }
    try SecretFile.requirePrivate(tlsKey, holding: "the TLS key")
    do {
      return try .serving(chain: tlsCert, key: tlsKey)
    } catch {
      throw CommandError(
        "\(tlsCert) and \(tlsKey) cannot be used: \(error)",
        advice: "Give a certificate and its key, in PEM and without a passphrase.")
    }
  }

  /// Gives a gateway its certificate again whenever that is renewed.
  func watchCertificate(for gateway: Gateway, logger: Logger) -> Task<Void, Never>? {
    guard let tlsCert, let tlsKey else { return nil }
    return FileWatch.start([tlsCert, tlsKey], logger: logger) { if let tls = try tls() { await gateway.setTLS(tls) } }
  }

  /// - Throws: `CommandError` for what is wrong with the address, the keys or the certificate.
  func configuration(
    _ ports: GatewayPorts, _ access: AccessOptions, nodes: [Address] = [], logger: Logger
  ) throws -> GatewayConfiguration {
    let listen = ports.http ?? Address(host: "127.0.0.1", port: 0)
    var configuration = GatewayConfiguration(listen: listen, nodes: nodes, logger: logger)
    (configuration.servesHTTP, configuration.fix) = (ports.http != nil, ports.fix)
    // Any client that can connect could trade with demo keys.
    configuration.keys = try access.keys.map(AccountKeyFile.load) ?? (ports.isLocal && access.insecure ? nil : [])
    configuration.tls = try tls()
    configuration.isExposed = configuration.tls == nil && ports.http?.listensOnLoopback == false
    guard access.insecure || !configuration.isExposed else {
      throw CommandError(
        "--http \(listen) would serve other hosts without TLS, which a secure cluster forbids",
        advice: "Give --tls-cert and --tls-key, or listen on 127.0.0.1 behind a proxy.")
    }
    configuration.origins = origins
    configuration.droppedLogLines = { Output.droppedLines }
    configuration.checksFunds = checkFunds
    if let credit { configuration.credit = credit }
    if let requestsPerMinute { configuration.requestsPerMinute = requestsPerMinute }
    if let ordersPerTenSeconds { configuration.ordersPerTenSeconds = ordersPerTenSeconds }
    return configuration
  }
}

/// A started gateway, with its listening addresses and its source of account keys.
struct RunningGateway {
  let gateway: Gateway
  /// As they were asked for, with the ports that they have.
  private let listening: (http: Address?, fix: Address?)
  let keyring: GatewayKeys
  private let keys: [AccountKey]?
  private let followsKeys: Bool
  private let hasTLS: Bool
  private let isExposed: Bool

  /// - Throws: `GatewayError` if it cannot listen.
  init(_ configuration: GatewayConfiguration) async throws {
    var tracing = configuration
    tracing.traceEntry = { await ExplainCommand.trace(at: $0, $1, $2) }
    let (gateway, http) = try await Gateway.start(tracing)
    self.gateway = gateway
    listening = (configuration.servesHTTP ? http : nil, await gateway.fixAddress)
    keyring = GatewayKeys(for: gateway, configuration)
    (keys, followsKeys) = (configuration.keys, configuration.awaitsKeys)
    (hasTLS, isExposed) = (configuration.tls != nil, configuration.isExposed)
    // A gateway in a node moves only to writers that its node is linked to.
    guard followsKeys, !configuration.isInNode else { return }
    await gateway.beforeEachMove { [weak keyring] next in
      let serial = await keyring?.catchUp(with: next, after: 0)
      return { [keyring] in await keyring?.finishMove(to: next, after: serial) }
    }
  }

  /// Starts the gateway of the node in this process; nil without a configuration.
  init?(_ configuration: GatewayConfiguration?, in server: NodeServer) async throws {
    guard var offer = configuration else { return nil }
    (offer.nodes, offer.isInNode) = ([server.address], true)
    (offer.credential, offer.awaitsKeys) = (server.credential, server.sharesKeys)
    try await self.init(offer)
  }

  /// Follows the cluster's keys, if the gateway awaits them.
  /// - Parameter server: the node in this process; nil for the node that the gateway uses.
  func followKeys(of server: NodeServer? = nil) -> Task<Void, Never>? {
    guard followsKeys else { return nil }
    guard let server else { return keyring.follow { [gateway] in try await gateway.connectToNode() } }
    return keyring.follow {
      try await NodeConnector.connect(to: server.address, account: AccountID(0), credential: server.credential)
    }
  }

  /// Where a client on this host reaches it.
  var http: Address? { listening.http?.fromThisHost }
  var fix: Address? { listening.fix?.fromThisHost }

  /// Its protocols and addresses, for a service manager.
  var places: String {
    let places = [listening.http.map { "HTTP at \($0)" }, listening.fix.map { "FIX at \($0)" }]
    return places.compactMap(\.self).joined(separator: " and ")
  }

  /// Says where it is, and whom it trusts.
  func show() {
    if let listening = listening.http, let http {
      let scheme = hasTLS ? "https" : "http"
      let here = http == listening ? "" : ", here \(scheme)://\(http)"
      Output.note("HTTP and WebSocket: \(scheme)://\(listening)\(here)")
      Output.note("live page: \(scheme)://\(http)/, metrics: \(scheme)://\(http)/metrics")
    }
    if let listening = listening.fix, let fix {
      let here = fix == listening ? "" : ", here \(fix)"
      Output.note("FIX 4.4\(hasTLS ? " over TLS" : ""): \(listening)\(here), TargetCompID RIALTO")
    }
    if keys == nil {
      Output.note("demo keys are accepted: key demo-7 with secret demo-7 trades for account 7; --keys turns them off")
      if http != nil { Output.note("demo-0 is the admin: it may deposit, withdraw and change instruments") }
    } else if keys?.isEmpty == true, !followsKeys {
      let effect = fix == nil ? "clients see only market data" : "nobody can trade or log on over FIX"
      Output.note("no key is accepted, so \(effect); add one with `rialto account add` and --keys")
    } else if isExposed {
      Output.note("without --tls-cert, anybody on the network can read orders and balances, and replay requests")
    }
  }
}

extension Logger {
  /// Logs to stderr.
  static func standardError(_ option: String, isBrief: Bool = false) throws -> Logger {
    guard let level = Logger.Level(rawValue: option) else {
      throw CommandError("--log-level \(option) is not one of trace, debug, info, notice, warning, error, critical")
    }
    var logger = Logger(label: "rialto", factory: { OutputLogHandler(label: $0, isBrief: isBrief) })
    logger.logLevel = level
    return logger
  }
}
