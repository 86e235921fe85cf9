import Foundation
import Membership
import Provisioning
import RialtoClient
import Transport

/// A shared cluster has peers on several machines. It is a secure cluster, whose secret lies in its directory on each.
extension ClusterDirectory {
  /// The usual port of nodes, so that one rule of a firewall is enough.
  static let sharedListen = Address(host: "0.0.0.0", port: 7001)
  private static let secretByteCount = 24
  /// The addresses that the file `cluster.peers` keeps.
  private static let contactsMax = 16
  private static let hostCharactersMax = 16
  private static let tagCharacters = Array("0123456789abcdefghijklmnopqrstuvwxyz")
  private static let tagLength = 4

  /// No node's name has a period, so these cannot collide with a node's folder.
  package var secretPath: String { path + "/cluster.secret" }
  private var contactsPath: String { path + "/cluster.peers" }
  var sharingPaths: [String] { [secretPath, contactsPath] }

  package var isShared: Bool { exists(secretPath) }

  /// The credential for clients of this cluster's nodes; nil unless it is shared.
  package var credential: Credential? { (try? ClusterSecret(file: secretPath))?.credential(following: secretPath) }

  // MARK: Sharing

  /// As `takeSeat`, but it makes the cluster a shared one if it is open.
  /// - Throws: `CommandError` if open nodes are running.
  package func takeSeatToShare() throws -> Seat {
    let names = try recover()?.names
    if names != nil, isShared { return try takeSeat() }
    if let running = names?.filter({ node($0).isInUse }), !running.isEmpty {
      throw CommandError(
        "the cluster in \(path) runs open, and a shared one must be secure",
        advice: "Stop its nodes with `rialto cluster down\(option)`, and share it then: it keeps its book.")
    }
    let seat = try takeSeat()
    let secret = (0..<Self.secretByteCount).map { _ in UInt8.random(in: .min ... .max) }
    try SecretFile.replace(secretPath, secret.hex + "\n")
    guard let names else { return seat }
    // All members are stopped, so none needs to admit open nodes for a while.
    for name in names where exists(node(name).storePath) { try SecureFile(in: node(name).path).endTransition() }
    note("the cluster in \(path) is secure from now on, and accepts no demo keys")
    return seat
  }

  /// The line with which another machine joins: the current addresses of this machine, and those of the other members.
  /// - Precondition: a node of this directory runs.
  package func joinLine() throws -> JoinLine {
    let running = try running()
    let hosts = HostAddress.all().map(\.description)
    let ports = running.compactMap { Address($0.address)?.port }
    let here = ports.flatMap { port in (hosts.isEmpty ? ["127.0.0.1"] : hosts).map { Address(host: $0, port: port) } }
    let there = running.flatMap { members(knownTo: $0.name) }
      .filter { HostReach(host: $0.host) == .network && !hosts.contains($0.host) }
    guard !here.isEmpty else { throw nothingRuns }
    let addresses = Self.distinct(here.prefix(JoinLine.addressesMax / 2) + there + here).prefix(JoinLine.addressesMax)
    return JoinLine(addresses: Array(addresses), secret: try ClusterSecret(file: secretPath))
  }

  // MARK: Joining

  /// Makes this a directory of the line's cluster. For a directory of that cluster, it only stores the addresses.
  /// - Precondition: the cluster is claimed.
  /// - Throws: `CommandError` if no peer accepts the line, or if the directory has nodes of another cluster.
  package func join(_ line: JoinLine) async throws {
    let isWhole = try recover() != nil
    if isWhole, (try? ClusterSecret(file: secretPath))?.accepts(Array(line.secret.presented.utf8)) == true {
      return try remember(line.addresses)
    }
    let isVacant = nodesOnDisk().isEmpty && (isShared || !exists(genesisPath))
    guard isVacant || isWhole && isShared else { throw holdsAnotherCluster }
    let genesis: Genesis
    do {
      // Only an invitation carries the member list. This one is never used.
      let request = InvitationRequest(name: Self.nameOnThisHost(), secret: line.secret)
      genesis = try await request.send(toAny: line.addresses).introduction.genesis
    } catch {
      // Other commands would take an empty directory for the local cluster.
      if !isWhole, unlink(lockPath) == 0 { rmdir(path) }
      throw error
    }
    if isVacant {
      try removeFiles()
    } else if try GenesisFile.load(genesisPath) != genesis {
      throw holdsAnotherCluster
    }
    try SecretFile.replace(secretPath, line.secret.presented + "\n")
    try remember(line.addresses)
    guard isVacant else { return }
    try OutputFile.write(GenesisFile.encode(genesis), to: genesisPath)
    var settings = Settings(nodes: genesis.members.count, fanout: 3, seed: 0, logLevel: "info")
    (settings.names, settings.http) = ([], true)
    try write(settings)
  }

  private var holdsAnotherCluster: CommandError {
    CommandError(
      "\(path) holds another cluster",
      advice: "Delete that one with `rialto cluster down --remove\(option)`, or name another --dir.")
  }

  /// Gets an invitation for a node of a shared cluster that has never run.
  func invite(_ name: String) async throws {
    let files = node(name)
    guard isShared, !exists(files.storePath) else { return }
    let (genesis, key) = (try GenesisFile.load(genesisPath), try KeyFile.loadOrCreate(files.keyPath).publicKey)
    guard !genesis.members.contains(where: { $0.publicKey == key }) else { return }
    let request = InvitationRequest(name: name, secret: try ClusterSecret(file: secretPath), cluster: genesis.clusterID)
    let addresses = try running().compactMap { Address($0.address) } + contacts
    try await request.send(toAny: Self.distinct(addresses)).accepted(by: key).save(in: files.path)
  }

  /// A name that no other machine chooses: a node that joins under a stopped member's name would replace that member.
  static func nameOnThisHost(_ host: String = NodeName.host) -> String {
    let plain = host.filter { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }.prefix(hostCharactersMax)
    let tag = (0..<tagLength).compactMap { _ in tagCharacters.randomElement() }
    return (plain.isEmpty ? "peer" : String(plain)) + "-" + String(tag)
  }

  // MARK: Members on other machines

  /// Where members of a shared cluster were seen, newest first.
  var contacts: [Address] {
    guard isShared, let text = try? String(contentsOfFile: contactsPath, encoding: .utf8) else { return [] }
    return text.split(whereSeparator: \.isWhitespace).prefix(Self.contactsMax).compactMap { Address(String($0)) }
  }

  /// The last addresses that a node of a shared cluster had for the other members.
  func members(knownTo name: String) -> [Address] {
    isShared ? AddressFile.load(from: node(name).path)?.peers ?? [] : []
  }

  func remember(_ addresses: [Address]) throws {
    guard !addresses.isEmpty else { return }
    let kept = Self.distinct(addresses + contacts).prefix(Self.contactsMax)
    try SecretFile.replace(contactsPath, kept.map { "\($0)\n" }.joined())
  }

  static func distinct(_ addresses: some Sequence<Address>) -> [Address] {
    var seen = Set<Address>()
    return addresses.filter { seen.insert($0).inserted }
  }
}
