import Gossip
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import Transport
import Wire

/// Whom this node dials, and what it tells others to dial.
extension NodeServer {
  private static let dialMilliseconds: Int64 = 2_000

  // MARK: Dialling

  /// Tries an address once. A name is looked up each time, and its addresses take turns.
  package func dial(_ text: String) {
    guard !phase.isStopping else { return }
    guard let target = Address(text) else {
      logger.error("'\(text)' is not an address of the form host:port")
      return
    }
    HostLookup.places(of: target, on: loop).whenComplete { [self] result in
      guard !phase.isStopping else { return }
      switch result {
      case .success(let places): dial(places, as: text)
      case .failure(let error):
        complain("cannot look up a peer", "\(error)", of: text)
        input(.dialFailed(text, isRefused: false))
      }
    }
  }

  private func dial(_ places: [SocketAddress], as text: String) {
    let (own, links) = (configuration.key.publicKey, network.links)
    let chosen = network.dials.next(of: places.compactMap(\.address), called: text, own: own) { key in
      links.contains { $0?.established?.publicKey == key }
    }
    guard let chosen, let place = places.first(where: { $0.address == chosen }) else {
      return input(.dialFailed(text, isRefused: false))
    }
    logger.debug("dialling", metadata: ["address": "\(text)", "at": "\(chosen)"])
    let here = NIOLoopBound(self, eventLoop: loop)
    let usesTLS = configuration.isSecure || place.ip?.isLoopback != true && !network.dials.takePlain(text)
    Sockets.dial(place, group: group, timeoutMilliseconds: Self.dialMilliseconds) { channel in
      let server = here.value
      let connection = Connection(dialedAddress: text, owner: server) { connection in
        Handshake.member(
          clusterID: server.cluster, boot: server.boot, listenAddress: server.told(over: connection),
          nonce: server.nonce(), signatures: server.configuration.key,
          admits: { here.value.cut(from: $0) == nil })
      }
      connection.isOneOfSeveral = places.count > 1
      server.add(connection, to: channel, mayUseTLS: usesTLS)
    }.whenFailure { [self] error in
      logger.debug(
        "cannot reach a peer",
        metadata: ["address": "\(text)", "at": "\(chosen)", "error": "\(Sockets.reason(error))"])
      input(.dialFailed(text, isRefused: Sockets.isRefusal(error)))
    }
  }

  /// Warns of an address that leads nowhere, once for each reason.
  func complain(_ what: Logger.Message, _ reason: String, of text: String) {
    let level = network.dials.mayComplain(reason, of: text) ? Logger.Level.warning : .debug
    logger.log(level: level, what, metadata: ["address": "\(text)", "reason": "\(reason)"])
  }

  /// Other members have to wait until this one dials them, and two such nodes never meet.
  func warnIfHidden(from connection: Connection) {
    guard told(over: connection) == nil else { return }
    complain("others cannot dial this node", "it listens on \(listening); use --listen 0.0.0.0:PORT", of: "this node")
  }

  // MARK: Telling

  /// Where the other side of a connection can dial this node; nil if it cannot.
  func told(over connection: Connection) -> Address? {
    if let advertised = network.advertised { return isTold(advertised, over: connection) ? advertised : nil }
    guard let seen = network.listeners.address(seenAs: connection.local) ?? network.listeners.only else { return nil }
    return isTold(seen, over: connection) ? seen : nil
  }

  private func isTold(_ address: Address, over connection: Connection) -> Bool {
    switch HostReach(host: address.host) {
    case .nowhere: false
    case .sameHost: connection.isOnSameHost
    case .network: true
    }
  }

  /// What a link shows of where both of its ends are reached.
  func ends(of connection: Connection) -> LinkEnds {
    var ends = LinkEnds(isSameHost: connection.isOnSameHost, isOneOfSeveral: connection.isOneOfSeveral)
    if network.advertised == nil, network.listeners.only == nil, let seen = told(over: connection) {
      ends.here = seen.description
    }
    if connection.dialedAddress != nil {
      ends.there = connection.remote?.description ?? ""
    } else if case .member(_, _, let text)? = connection.established?.peer, let said = Address(text) {
      ends.there = reached(said, over: connection)?.description ?? ""
    }
    return ends
  }

  /// What the other side says of its address, as it looks from here.
  private func reached(_ said: Address, over connection: Connection) -> Address? {
    if IPAddress(said.host)?.isWildcard == true {
      return connection.remote.map { Address(host: $0.host, port: said.port) }
    }
    return isTold(said, over: connection) ? said : nil
  }
}

extension Connection {
  /// Loopback leads from one side to the other.
  var isOnSameHost: Bool {
    guard let remote = remote.flatMap({ IPAddress($0.host) }) else { return false }
    return remote.isLoopback || remote == local
  }
}

// MARK: - Before there are connections

extension NodeConfiguration {
  /// - Parameter port: on which the node listens.
  func advertised(port: UInt16) -> Address? {
    advertise.map { Address(host: $0.host, port: $0.port == 0 ? port : $0.port) }
  }

  /// Where a command on this host reaches the node.
  func reachedLocally(port: UInt16) -> Address {
    // A wildcard of either kind takes IPv4.
    Address(host: IPAddress(listen.host)?.isWildcard == true ? "127.0.0.1" : listen.host, port: port)
  }

  /// What the others are told at first; nil if connections have to show it.
  func told(_ listeners: Listeners) -> Address? {
    if let address = advertised(port: listeners.port) ?? listeners.only { return address }
    // Nodes on this host see it under loopback, which those elsewhere cannot dial.
    return listeners.isWildcard
      ? HostAddress.find().map { Address(host: $0.description, port: listeners.port) } : nil
  }
}

extension NodeServer {
  /// Where this node listens, for people: with the addresses of a name, and what to dial here for a wildcard.
  public var listening: String {
    let asked = Address(host: configuration.listen.host, port: network.listeners.port)
    if network.listeners.isWildcard { return "\(asked), here \(address)" }
    let hosts = network.listeners.hosts.map(\.description)
    return hosts == [asked.host] ? "\(asked)" : "\(asked) (\(hosts.joined(separator: ", ")))"
  }

  /// Warns if a name that others know leads to this host alone.
  func checkListening() {
    let host = configuration.listen.host
    guard HostReach(host: host) == .network, network.listeners.hosts.allSatisfy(\.isLoopback) else { return }
    logger.warning(
      "'\(host)' means this host alone (\(network.listeners.hosts[0])): no other one can connect; listen on 0.0.0.0",
      metadata: ["listen": "\(configuration.listen)"])
  }
}
