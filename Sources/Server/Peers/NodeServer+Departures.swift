import Membership
import Primitives
import Replica
import RialtoClient

/// The record that an origin's node has left for good. A view drops a node that leaves and one that dies alike.
///
/// It has the form of a key that nobody holds, and is stored and passed on in the list of expelled keys. So earlier
/// versions carry it along, and it bars nobody: a node that joins again has a new origin.
enum Departure {
  private static let prefix = Array("rialto: this origin has left: ".utf8)

  static func mark(of origin: Int) -> PublicKey? {
    PublicKey(bytes: prefix + [UInt8(truncatingIfNeeded: origin >> 8), UInt8(truncatingIfNeeded: origin)])
  }

  static func isMark(_ key: PublicKey) -> Bool {
    key.bytes.starts(with: prefix) && Int(key.bytes[prefix.count]) << 8 < ViewLimits.admissionsMax
  }
}

/// Which former members the cluster still counts on.
extension NodeServer {
  /// A status names so many of them.
  private static let droppedMax = 64

  /// The last origin of each node that the view has dropped, and that has neither left nor been expelled; newest first.
  ///
  /// A node that has joined under the name of an earlier one replaces it.
  private var droppedOrigins: [(place: Int, node: RegisteredOrigin)] {
    let view = replica.viewValue
    let gone = Set(trust.policy.expelled)
    var (keys, names) = (Set<PublicKey>(), Set<String>())
    return view.origins.enumerated().reversed().compactMap { place, node in
      let (isLast, isReplaced) = (keys.insert(node.publicKey).inserted, names.contains(node.name))
      if node.origin.incarnation > 0 { names.insert(node.name) }
      guard isLast, !isReplaced, !view.contains(OriginIndex(UInt32(place))), !gone.contains(node.publicKey),
        Departure.mark(of: place).map(gone.contains) == false
      else { return nil }
      return (place, node)
    }
  }

  func droppedNodes(isOnSameHost: Bool) -> [MissingNode] {
    droppedOrigins.prefix(Self.droppedMax).reversed().map { place, node in
      MissingNode(
        name: node.name, address: replica.address(of: OriginIndex(UInt32(place)), onSameHost: isOnSameHost) ?? "")
    }
  }

  /// Tells the others that this node is not to be missed.
  func recordOwnDeparture() {
    let own = replica.viewValue.origins.lastIndex { $0.publicKey == configuration.key.publicKey }
    guard let mark = own.flatMap(Departure.mark) else { return }
    do { try expel([mark]) } catch { logger.error("\(error)") }
  }

  /// Gives up the place of a node that is down and cannot say so itself.
  func recordDeparture(of name: String) throws(RequestRefusal) {
    let view = replica.viewValue
    guard view.origins.contains(where: { $0.name == name }) else {
      throw RequestRefusal(.notFound, "no member ever had that name: see `rialto status --cluster`")
    }
    let marks = droppedOrigins.filter { $0.node.name == name }.compactMap { Departure.mark(of: $0.place) }
    guard !marks.isEmpty || !view.members.contains(where: { view.origins[$0.origin.int].name == name }) else {
      throw RequestRefusal(
        .notReady,
        "it is a member. If it runs, give its own address and no name. If it is down, a majority must run and drop it "
          + "first")
    }
    do { try expel(marks) } catch { throw RequestRefusal(.storage, "\(error)") }
  }
}
