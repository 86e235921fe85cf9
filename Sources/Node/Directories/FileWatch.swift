import Glibc
import Logging

/// Polls files and reloads them when they change. The usual reload signal is not available, because SIGHUP stops a
/// node.
package enum FileWatch {
  /// - Parameter read: if it throws, that is logged, and what was read before stays in force.
  package static func start(
    _ paths: [String], logger: Logger, _ read: @escaping @Sendable () async throws -> Void
  ) -> Task<Void, Never> {
    Task {
      // A change between the first reading and this look must not be missed, so the first look reads, too.
      var seen: [[Int]]?
      while (try? await Task.sleep(for: .milliseconds(500))) != nil {
        let now = paths.map(state)
        guard now != seen else { continue }
        do {
          try await read()
          if seen != nil { logger.notice("\(paths[0]) changed and was reloaded") }
        } catch {
          logger.error("reload failed; the previous content stays in use: \(error)")
        }
        seen = now
      }
    }
  }

  private static func state(of path: String) -> [Int] {
    var status = stat()
    guard stat(path, &status) == 0 else { return [] }
    return [Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
  }
}

extension [Task<Void, Never>?] {
  /// Returns once none of them runs: what they call may end after this.
  package func end() async {
    for task in self { task?.cancel() }
    for task in self { await task?.value }
  }
}
