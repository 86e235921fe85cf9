/// One side of a comparison of replicas: a running node, or a node's data directory.
public protocol ReplicaSource: Sendable {
  /// As people know it.
  var label: String { get }
  /// Its bytes are not what a node keeps in memory: hashes that are stored beside them prove nothing.
  var isStored: Bool { get }
  /// - Throws: what kept it from answering; a refusal with a reason is `Answer.unavailable`.
  func ask(_ question: Question) async throws -> Answer
}

/// The number of queries that a `DivergenceSearch` has sent, and the bytes that it has exchanged.
public struct SearchCost: Hashable, Sendable {
  /// The number of queries that were sent to either side.
  public var exchanges = 0
  /// The size of all queries and answers, without frame headers.
  public var bytes = 0
}

/// Why a search could not continue.
public struct SearchError: Error, Sendable, CustomStringConvertible {
  public let description: String
  public init(_ description: String) { self.description = description }
}
