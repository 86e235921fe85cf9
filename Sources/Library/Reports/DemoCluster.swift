import RialtoClient

/// A demo cluster of local processes, which the web page shows and controls.
package protocol DemoCluster: Sendable {
  /// Its nodes, whether they run or not.
  func nodes() -> [DemoNode]
  /// - Returns: what was done, as a sentence.
  /// - Throws: why it was not.
  func perform(_ action: DemoAction) async throws -> String
}

package struct DemoNode: Hashable, Sendable {
  package var name: String
  /// Nil while it does not run.
  package var address: Address?
  var http: String?
  package var isPaused: Bool

  package init(name: String, address: Address?, http: String?, isPaused: Bool) {
    self.name = name
    self.address = address
    self.http = http
    self.isPaused = isPaused
  }
}

package enum DemoAction: Hashable, Sendable {
  case kill(String)
  case pause(String)
  /// Cuts these nodes, separated by commas, off from all others.
  case cut(String)
  /// Flips a bit in its book.
  case corrupt(String)
  /// Resumes and restarts every node that needs it, and ends a partition.
  case heal
  case add
}
