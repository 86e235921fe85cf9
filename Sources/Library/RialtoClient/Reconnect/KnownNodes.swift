/// The nodes to which a connection may fail over.
package enum NodeChoice: Sendable {
  /// To any of these addresses, which are asked for before each search.
  case any(@Sendable () -> [Address])
  /// It leaves its home only while that is a member that cannot write, for one of the writers that the home names.
  case home(Address)
}

/// Lists and dials the nodes of a `NodeChoice`. It accepts only nodes of the same cluster as the first node that was
/// used.
actor KnownNodes {
  typealias Dial = @Sendable (NodeDialler, Address) async throws(ClientError) -> RialtoClient

  /// How many writers are asked in place of a home.
  private static let writersMax = 3

  private let choice: NodeChoice
  private let dial: Dial
  private var dialler: NodeDialler
  /// The writers that may stand in for the home, with the keys that they must prove.
  private var writers: [(address: Address, key: PublicKey)] = []
  /// A connection to the home while another node is used.
  private var probe: RialtoClient?
  private var isClosed = false

  init(_ choice: NodeChoice, _ dialler: NodeDialler, dial: @escaping Dial) {
    (self.choice, self.dialler, self.dial) = (choice, dialler, dial)
  }

  nonisolated var home: Address? { if case .home(let address) = choice { address } else { nil } }

  var addresses: [Address] {
    switch choice {
    case .any(let list): list()
    case .home(let address): [address] + writers.map(\.address)
    }
  }

  func connect(to address: Address) async throws(ClientError) -> RialtoClient {
    guard !isClosed else { throw .closed }
    var dialler = dialler
    if let writer = writers.first(where: { $0.address == address }) {
      dialler.credential = dialler.credential?.expecting(writer.key)
    }
    return try await dial(dialler, address)
  }

  /// - Returns: whether the node must be polled. A home is not: a refused or late command starts a review.
  func settle(at node: RialtoClient) -> Bool {
    dialler.clusterID = node.clusterID
    if node.address == home { probe = nil }
    return node.address != home
  }

  func probeOfHome() async -> RialtoClient? {
    if let home, probe?.isClosed ?? true { probe = try? await connect(to: home) }
    return probe
  }

  /// Learns from the home which writers may stand in for it.
  /// - Returns: a connection to the home, if another node is used and the home needs none.
  func homeToReturn(from current: RialtoClient?, _ condition: NodeCondition) async -> RialtoClient? {
    let probe = current?.address == home ? nil : await probeOfHome()
    var ofHome = current?.address == home ? condition : nil
    if let probe { ofHome = await .of(probe, timeoutMilliseconds: dialler.timeouts.connectMilliseconds) }
    guard let ofHome else { return nil }
    return learnWriters(from: ofHome) ? probe : nil
  }

  /// - Returns: whether the home serves, and needs no writer to stand in for it.
  private func learnWriters(from home: NodeCondition) -> Bool {
    guard let status = home.status else { return false }
    // While a new cluster waits for a majority of its founders, no writer is worth asking.
    let isFounding = status.entries == 0 && status.peers.count(where: \.connected) < status.members.count / 2
    let searches = status.needsWriter && !isFounding
    // A node that has just started has no links yet.
    let peers = status.peers.filter {
      searches && status.writers.contains($0.name) && ($0.connected || status.uptimeSeconds == 0)
    }
    // At the start of a large cluster every home searches, so each begins with the writers after itself.
    let first = peers.count > Self.writersMax ? peers.firstIndex { $0.origin > status.origin ?? 0 } ?? 0 : 0
    writers = (peers[first...] + peers[..<first]).prefix(Self.writersMax).compactMap { peer in
      guard let key = peer.publicKey.flatMap(PublicKey.init(hex:)) else { return nil }
      return Address(peer.address).map { ($0, key) }
    }
    return status.serves && !status.needsWriter
  }

  func close() async {
    isClosed = true
    await probe.take()?.close()
  }
}

extension NodeStatus {
  /// Whether it is a sound member that takes no orders now: it has just started, was dropped, or its disk hangs.
  fileprivate var needsWriter: Bool {
    // Its peers may have continued from older copies.
    guard self.lostDisks.isEmpty else { return false }
    return self.origin != nil && serves && self.health != Self.diskFull
      && (!self.ready || !self.isWriter || isSyncStalled)
  }
}
