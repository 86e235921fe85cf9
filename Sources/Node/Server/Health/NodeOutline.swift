import NIOCore
import Replica
import RialtoClient

/// A summary of the cluster as one node sees it, for display in the node's terminal.
package struct NodeOutline: Equatable, Sendable {
  package struct Member: Equatable, Sendable {
    package var name: String
    package var isWriter: Bool
    package var isConnected: Bool
  }

  package struct Book: Equatable, Sendable {
    /// The number of the checkpoint, which is its time in seconds.
    package var checkpoint: UInt64
    package var hash: Hash256
    /// The connected members that have attested it, this node included.
    package var attestations: Int
  }

  /// The name of each origin that the cluster has ever admitted, by its index.
  package var names: [String] = []
  /// The first origin of this node's key; nil if it has never been a member.
  package var firstOrigin: OriginIndex?
  package var view: UInt64 = 0
  package var isMember = false
  /// The other members.
  package var others: [Member] = []
  package var hasQuorum = false
  /// Why the node takes no orders; nil if it does.
  package var refusal: String? = "this node is starting"
  /// How often this process has taken the join mutex.
  package var leases: UInt64 = 0
  package var entries: UInt64 = 0
  /// The books at the newest checkpoints that members attest, oldest first.
  package var books: [Book] = []

  package init() {}
}

/// Passes a node's outline to `NodeConfiguration.onOutline`: after each step of a join, and otherwise periodically.
final class OutlineReporter: NodePart {
  private static let interval = TimeAmount.milliseconds(50)
  private static let booksMax = 16
  /// A member that has just joined is not heard yet. That is no loss of the quorum.
  private static let quorumPatience = TimeAmount.milliseconds(300)

  let driver: ReplicaDriver
  private let links: PeerLinks
  private let health: HealthMonitor
  private let readiness: Readiness
  private let report: @Sendable (NodeOutline) -> Void
  private var last = NodeOutline()
  private var due = NIODeadline.now()
  private var quorumUntil = NIODeadline.distantPast

  /// - Returns: nil if the configuration asks for no outlines.
  init?(_ driver: ReplicaDriver, _ links: PeerLinks, _ health: HealthMonitor, _ readiness: Readiness) {
    guard let report = driver.configuration.onOutline else { return nil }
    (self.driver, self.links, self.health, self.readiness, self.report) = (driver, links, health, readiness, report)
  }

  func endTurn(at now: NIODeadline) {
    let view = replica.viewValue
    guard now >= due || view.number != last.view || replica.leases.taken != last.leases else { return }
    due = now + Self.interval
    var outline = last
    let key = configuration.key.publicKey
    outline.view = view.number
    if outline.names.count != view.origins.count {
      outline.names = view.origins.map(\.name)
      outline.firstOrigin = view.origins.firstIndex { $0.publicKey == key }.map { OriginIndex(UInt32($0)) }
    }
    outline.others = view.members.compactMap { member in
      guard let node = view.register[member.origin], node.publicKey != key else { return nil }
      return NodeOutline.Member(
        name: node.name, isWriter: view.isWriter(member.origin), isConnected: links.isLinked(to: node.publicKey))
    }
    // A node stops acting as its old origin a moment before it enters the view that has its new one.
    outline.isMember = outline.others.count < view.members.count
    if health.reachesMajority(replica) { quorumUntil = now + Self.quorumPatience }
    (outline.hasQuorum, outline.refusal) = (now < quorumUntil, replica.isReady ? nil : readiness.notReady.text)
    (outline.leases, outline.entries) = (replica.leases.taken, replica.status.entries)
    outline.books = books
    guard outline != last else { return }
    last = outline
    report(outline)
  }

  private var books: [NodeOutline.Book] {
    guard replica.healthState.serves else { return [] }
    let newest = replica.newestAttestedNumber
    let connected = links.all.compactMap { replica.origin(of: $0.peer) } + [replica.member].compactMap(\.self)
    return replica.checkpoints.kept.suffix(Self.booksMax).filter { $0.number <= newest }.map {
      let count = replica.attesters(of: $0.number).count(where: connected.contains)
      return NodeOutline.Book(checkpoint: $0.number, hash: $0.bookHash, attestations: count)
    }
  }
}
