import Logging
import Membership
import Primitives
import RialtoClient
import Transport
import Wire

/// Where a node listens, and which address it advertises to whom.
struct NodeAddresses {
  let listeners: Listeners
  private let configuration: NodeConfiguration
  /// From `--advertise`.
  private let advertised: Address?

  init(_ listeners: Listeners, _ configuration: NodeConfiguration) {
    (self.listeners, self.configuration) = (listeners, configuration)
    advertised = configuration.advertise.map { Address(host: $0.host, port: $0.port == 0 ? listeners.port : $0.port) }
  }

  /// Where a command on this host reaches the node.
  var local: Address {
    let host = configuration.listen.host
    // A wildcard of either kind accepts IPv4.
    return Address(host: IPAddress(host)?.isWildcard == true ? "127.0.0.1" : host, port: listeners.port)
  }

  /// The address to advertise before there are connections; nil if they have to show it.
  var initial: Address? {
    if let address = advertised ?? listeners.only { return address }
    // Nodes on this host see it under loopback, which other hosts cannot dial.
    return listeners.isWildcard ? HostAddress.find().map { Address(host: $0.description, port: listeners.port) } : nil
  }

  /// Text for people: with the addresses of a name, and the local address for a wildcard.
  var listening: String {
    let asked = Address(host: configuration.listen.host, port: listeners.port)
    if listeners.isWildcard { return "\(asked), here \(local)" }
    let hosts = listeners.hosts.map(\.description)
    return hosts == [asked.host] ? "\(asked)" : "\(asked) (\(hosts.joined(separator: ", ")))"
  }

  var exposure: String? {
    guard !configuration.isSecure, listeners.isWildcard || !listeners.hosts.allSatisfy(\.isLoopback) else { return nil }
    return "other hosts reach this node, and it runs with --insecure: anybody there may join the cluster, read all "
      + "orders and trade in any account's name"
  }

  /// Warns if the host name to listen on resolves only to loopback.
  func warnIfOnlyLoopback() {
    let host = configuration.listen.host
    guard HostReach(host: host) == .network, listeners.hosts.allSatisfy(\.isLoopback) else { return }
    configuration.logger.warning(
      "'\(host)' resolves only to loopback (\(listeners.hosts[0])): other hosts cannot connect; listen on 0.0.0.0",
      metadata: ["listen": "\(configuration.listen)"])
  }

  // MARK: Over a connection

  /// Where the other side of a connection can dial this node; nil if it cannot.
  func advertised(over connection: Connection) -> Address? {
    if let advertised { return isReachable(advertised, over: connection) ? advertised : nil }
    guard let seen = listeners.address(seenAs: connection.local) ?? listeners.only else { return nil }
    return isReachable(seen, over: connection) ? seen : nil
  }

  /// Why no other machine can dial this node, and what to do; nil if one can, or if the other side is on this host.
  func fault(seenOver connection: Connection) -> String? {
    guard !connection.isOnSameHost, advertised(over: connection) == nil,
      initial.map({ HostReach(host: $0.host) }) != .network
    else { return nil }
    if let advertised { return "it advertises \(advertised): correct --advertise, or give only --listen" }
    let wildcard = connection.local?.isVersion4 == false ? "[::]" : "0.0.0.0"
    return "it listens on \(listening): start it with --listen \(wildcard):PORT"
  }

  private func isReachable(_ address: Address, over connection: Connection) -> Bool {
    switch HostReach(host: address.host) {
    case .nowhere: false
    case .sameHost: connection.isOnSameHost
    case .network: true
    }
  }

  /// The addresses of both ends, as far as a link shows them.
  func ends(of connection: Connection) -> LinkEnds {
    var ends = LinkEnds(isSameHost: connection.isOnSameHost, isOneOfSeveral: connection.isOneOfSeveral)
    if advertised == nil, listeners.only == nil, let seen = advertised(over: connection) {
      ends.here = seen.description
    }
    if connection.dialedAddress != nil {
      ends.there = connection.remote?.description ?? ""
    } else if case .member(_, _, let text)? = connection.established?.peer, let claimed = Address(text) {
      ends.there = reached(claimed, over: connection)?.description ?? ""
    }
    return ends
  }

  /// Where this node reaches a peer that has advertised an address.
  private func reached(_ claimed: Address, over connection: Connection) -> Address? {
    if IPAddress(claimed.host)?.isWildcard == true {
      return connection.remote.map { Address(host: $0.host, port: claimed.port) }
    }
    return isReachable(claimed, over: connection) ? claimed : nil
  }
}

extension Connection {
  /// Loopback leads from one side to the other.
  var isOnSameHost: Bool {
    guard let remote = remote.flatMap({ IPAddress($0.host) }) else { return false }
    return remote.isLoopback || remote == local
  }
}

extension NodeAddresses: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.exposure = exposure
  }
}
