import CommandSupport
import RialtoClient
import Synchronization

/// The order in which the nodes of a local cluster start.
///
/// Once a majority runs, it soon drops the writers that are still missing. So most nodes start at the same time.
package enum ClusterStart {
  /// This many nodes start first, one by one. The other nodes dial them, and find each other even if one of them stops.
  static let contacts = 3
  private static let noteSeconds = 3

  /// - Parameter start: starts a node, and returns whether it listens. If it throws, the other starts are cancelled.
  package static func run(_ names: [String], start: @escaping @Sendable (String) async throws -> Bool) async throws {
    let listening = Atomic(0)
    let counted: @Sendable (String) async throws -> Void = { name in
      try Task.checkCancellation()
      if try await start(name) { listening.add(1, ordering: .relaxed) }
    }
    let count: @Sendable () -> Int = { listening.load(ordering: .relaxed) }
    let notes = Task {
      while (try? await Task.sleep(for: .seconds(noteSeconds))) != nil {
        Output.note("started \(count()) of \(names.count.counted("node"))")
      }
    }
    defer { notes.cancel() }
    var rest = names[...]
    while count() < contacts, let name = rest.popFirst() { try await counted(name) }
    _ = try await Array(rest).mapAtOnce(counted)
  }
}
