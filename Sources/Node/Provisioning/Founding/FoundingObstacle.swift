/// Why an empty node has no cluster yet.
enum FoundingObstacle: Equatable, CustomStringConvertible {
  /// Addresses, each with its reason.
  case unanswered([String])
  /// The node only joins, and no peer runs in a cluster.
  case noCluster(unanswered: [String])
  case listening
  case denied(String, reason: String)
  case twoClusters(String, String)
  case otherExpectation(String, Int, own: Int)
  case tooFew([String], expected: Int)
  case tooMany(Int, expected: Int)
  case sameName(String)
  case sameKey(String)
  /// The members whose signatures the node's list lacks.
  case unsigned([String])
  case otherList(String)
  case notInvited(by: String, reason: String)

  private static let itemsMax = 3

  var endsWhenOthersStart: Bool {
    switch self {
    case .unanswered, .noCluster, .listening, .tooFew, .unsigned: true
    default: false
    }
  }

  /// The cause comes first, because a refusal cuts the text.
  var description: String {
    switch self {
    case .unanswered(let addresses):
      "no answer from \(Self.list(addresses)); all peers must answer, since a silent one may have a cluster"
    case .noCluster(let addresses):
      (addresses.isEmpty ? "no peer runs in a cluster" : "no answer from \(Self.list(addresses))")
        + "; without --expect this node only joins"
    case .listening: "this node listens for a few seconds, in case members of an earlier cluster still dial it"
    case .denied(let address, let reason):
      "\(address) refuses this node's cluster secret: \(reason); give all nodes the same file"
    case .twoClusters(let first, let second):
      "the peers \(first) and \(second) belong to different clusters; stop the nodes of one, or correct --peer"
    case .otherExpectation(let name, let expected, let own):
      "\(name) has \(expected == 0 ? "no --expect" : "--expect \(expected)"), but this node has --expect \(own); "
        + "give all founders the same"
    case .tooFew(let names, let expected):
      "found \(names.count) of \(expected) expected nodes (\(Self.list(names))); start the others, or check --peer"
    case .tooMany(let count, let expected):
      "found \(count) empty nodes, but --expect is \(expected); give all --expect \(count), or let --peer lead to "
        + "exactly \(expected) until they have founded the cluster"
    case .sameName(let name): "two nodes have the name \(name); give each its own --name"
    case .sameKey(let name): "\(name) has the key of another node; if its data directory is a copy, empty it"
    case .unsigned(let names):
      "this node has signed a member list, and waits for the signature of \(Self.list(names)); if a founder is lost "
        + "and the cluster never ran, empty the data directories of all founders"
    case .otherList(let name): "\(name) has signed a member list of other nodes; its log says whom it waits for"
    case .notInvited(let address, let reason): "the node at \(address) does not invite this one: \(reason)"
    }
  }

  private static func list(_ items: [String]) -> String {
    let rest = items.count > itemsMax ? " and \(items.count - itemsMax) more" : ""
    return items.prefix(itemsMax).joined(separator: ", ") + rest
  }
}
