import Synchronization
import TestSupport
import Testing

@testable import ClusterCommands
@testable import CommandSupport
@testable import Directories

@Suite(.takesTurns, .endsIfItHangs) struct ClusterStartTests {
  @Test func onceThreeNodesListenTheOthersStartTogether() async throws {
    final class Starts: Sendable { let names = Mutex<[String]>([]) }
    let (begun, first) = (Starts(), ClusterDirectory.names(4))
    try await ClusterStart.run(ClusterDirectory.names(25)) { name in
      begun.names.withLock { $0.append(name) }
      if first.contains(name) {
        await Task.yield()
        let newest = begun.names.withLock { $0.last }
        #expect(newest == name)
      } else {
        try await eventually("all have begun") { begun.names.withLock { $0.count == 25 } }
      }
      return name != "n2"
    }
    let order = begun.names.withLock { $0 }
    #expect(order.starts(with: first) && Set(order).count == 25)
  }
}
