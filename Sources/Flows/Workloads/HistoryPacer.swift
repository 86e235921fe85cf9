import RialtoClient
import Synchronization

/// Polls running nodes for the progress of their history tables. A sender on any thread can ask it for the rate that
/// `HistoryPace` allows.
package final class HistoryPacer: Sendable {
  /// It does not divide a second, so that the readings do not keep step with the nodes' own timers.
  private static let readMilliseconds = 47

  private let pace = Mutex(HistoryPace())
  private let start = AwakeClock().now

  package init() {}

  private var now: Int64 { start.duration(to: .now).microseconds }

  var allowance: Int { pace.withLock { $0.allowance(now: now) } }
  package var waitMicroseconds: UInt64 { pace.withLock { UInt64($0.wait(now: now)) } }
  package var worst: HistoryPace.Lag? { pace.withLock { $0.worst } }

  package func sent(_ count: Int) { pace.withLock { $0.sent(count, now: now) } }

  /// Reads until the task is cancelled. A node that does not answer does not block the others.
  /// - Parameter client: the current connection to a node.
  package func watch(nodes: Int, client: @escaping @Sendable (Int) -> RialtoClient) async {
    await withDiscardingTaskGroup { group in
      for node in 0..<nodes {
        group.addTask {
          repeat {
            await self.read(node, client(node))
          } while (try? await Task.sleep(for: .milliseconds(Self.readMilliseconds))) != nil
        }
      }
    }
  }

  private func read(_ node: Int, _ client: RialtoClient) async {
    let reading = try? await client.progress()
    pace.withLock { $0.record(reading, from: node, now: now) }
  }
}
