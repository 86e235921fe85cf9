import ArgumentParser
import Gateway
import Logging
import RialtoClient

/// How a gateway serves: the same options in a node's process and in front of several nodes.
struct GatewayOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      """
      Keys that may sign requests: on each line a key, its secret, an account, and read, trade or both. (default: demo \
      keys, while only this host can connect)
      """, valueName: "file"))
  var keys: String?
  @Option(
    name: .customLong("http-origin"),
    help: "Let web pages of this origin sign requests, such as https://example.org; may be repeated.",
    transform: Self.origin)
  var origins: [String] = []
  @Flag(help: "Refuse orders that cost more than their account has.") var checkFunds = false
  @Option(help: "What every account begins with, of each asset. (default: 1000000)") var credit: UInt64?
  @Option(help: "Requests that one client address may send in a minute. (default: 1200000)")
  var requestsPerMinute: Int?
  @Option(help: "New orders that one account may place in ten seconds. (default: 1000000)")
  var ordersPerTenSeconds: Int?

  func validate() throws {
    guard requestsPerMinute ?? 1 > 0, ordersPerTenSeconds ?? 1 > 0 else {
      throw ValidationError("--requests-per-minute and --orders-per-ten-seconds must be at least 1")
    }
  }

  /// Whether nothing was asked for that needs a gateway.
  var isEmpty: Bool {
    keys == nil && origins.isEmpty && !checkFunds && credit == nil && requestsPerMinute == nil
      && ordersPerTenSeconds == nil
  }

  /// As browsers write it: scheme, host and, unless it is the usual one, port.
  @Sendable private static func origin(_ text: String) throws -> String {
    let origin = (text.hasSuffix("/") ? text.dropLast() : text[...]).lowercased()
    let host = ["https://", "http://"].first(where: origin.hasPrefix).map { origin.dropFirst($0.count) }
    guard let host, !host.isEmpty, !host.contains("/") else {
      throw ValidationError("--http-origin \(text) is not of the form https://host or https://host:port")
    }
    return origin
  }

  /// - Throws: `CommandError` for what is wrong with the address or the keys.
  func configuration(listen: String, nodes: [Address] = [], logger: Logger) throws -> GatewayConfiguration {
    let listen = try Address.listening(listen, option: "--http")
    var configuration = GatewayConfiguration(listen: listen, nodes: nodes, logger: logger)
    // Whoever can connect could trade with demo keys.
    configuration.keys = try keys.map(AccountKeyFile.load) ?? (HostReach(host: listen.host) == .sameHost ? nil : [])
    configuration.origins = origins
    configuration.checksFunds = checkFunds
    if let credit { configuration.credit = credit }
    if let requestsPerMinute { configuration.requestsPerMinute = requestsPerMinute }
    if let ordersPerTenSeconds { configuration.ordersPerTenSeconds = ordersPerTenSeconds }
    return configuration
  }
}

/// A gateway that listens.
struct OpenGateway {
  let gateway: Gateway
  /// As it was asked for, with the port that it has.
  let listening: Address
  private let keys: [AccountKey]?

  /// - Throws: `GatewayError` if it cannot listen.
  init(_ configuration: GatewayConfiguration) async throws {
    (gateway, listening) = try await Gateway.start(configuration)
    keys = configuration.keys
  }

  /// Where a client on this host reaches it.
  var address: Address {
    let isWildcard = IPAddress(listening.host)?.isWildcard == true
    return isWildcard ? Address(host: "127.0.0.1", port: listening.port) : listening
  }

  /// Says where it is, and whom it trusts.
  func tell() {
    let here = address == listening ? "" : ", here http://\(address)"
    Output.note("HTTP and WebSocket: http://\(listening)\(here)")
    Output.note("live page: http://\(address)/, metrics: http://\(address)/metrics")
    if keys == nil {
      Output.note("demo keys are accepted: demo-7, which is its own secret, trades for account 7; end that with --keys")
    } else if keys?.isEmpty == true {
      Output.note("no key is accepted, since other hosts can connect: clients only see the market; give --keys a file")
    }
  }
}

extension Logger {
  /// Logs to stderr.
  static func standardError(_ option: String) throws -> Logger {
    guard let level = Logger.Level(rawValue: option) else {
      throw CommandError("--log-level \(option) is none of trace, debug, info, notice, warning, error, critical")
    }
    var logger = Logger(label: "rialto", factory: { StreamLogHandler.standardError(label: $0) })
    logger.logLevel = level
    return logger
  }
}
