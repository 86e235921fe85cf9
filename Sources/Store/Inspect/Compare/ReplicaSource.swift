/// One side of a comparison of replicas: a running node, or a node's data directory.
package protocol ReplicaSource: Sendable {
  /// As people know it.
  var label: String { get }
  /// Its bytes are not what a node keeps in memory: hashes that are stored beside them prove nothing.
  var isStored: Bool { get }
  /// - Throws: what kept it from answering; a refusal with a reason is `Answer.unavailable`.
  func ask(_ query: ComparisonQuery) async throws -> Answer
}

/// The number of queries that a `DivergenceSearch` has sent, and the bytes that it has exchanged.
package struct SearchCost: Hashable, Sendable {
  /// The number of queries that were sent to either side.
  package var exchanges = 0
  /// The size of all queries and answers, without frame headers.
  package var bytes = 0
}

/// Why a search could not continue.
package struct SearchError: Error, Sendable, CustomStringConvertible {
  package let description: String
  package init(_ description: String) { self.description = description }
}
