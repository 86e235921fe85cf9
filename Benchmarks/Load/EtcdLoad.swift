import Measuring
import PeerSystems
import Synchronization

/// A steady flow of puts to members of etcd, sent whether or not earlier ones were answered.
package final class EtcdLoad: Sendable {
  /// How long outstanding puts are awaited at the end.
  private static let drainMicroseconds: UInt64 = 300_000

  private let isStopped = Atomic(false)

  package init() {}

  /// Sends `rate` puts a second, to these members in turn, until `stop` is called or the task is cancelled.
  package func run(_ clients: [EtcdClient], rate: Int) async throws -> AnswerTimes {
    let (start, step) = (Timing.wallMicroseconds(), 1_000_000 / UInt64(rate))
    return try await withTaskCancellationHandler {
      try await withThrowingTaskGroup(of: [AnswerTimes.Request].self) { group in
        for (index, client) in clients.enumerated() {
          let (first, every) = (start + UInt64(index) * step, step * UInt64(clients.count))
          group.addTask { try await onThread { try self.send(to: client, from: first, every: every) } }
        }
        var times = AnswerTimes()
        for try await requests in group { times.requests += requests }
        return times
      }
    } onCancel: {
      stop()
    }
  }

  package func stop() { isStopped.store(true, ordering: .relaxed) }

  private func send(to client: EtcdClient, from first: UInt64, every step: UInt64) throws -> [AnswerTimes.Request] {
    var requests: [AnswerTimes.Request] = []
    var outstanding: [EtcdClient.Call: Int] = [:]
    func receive(until deadline: UInt64) throws {
      let wait = deadline - min(deadline, Timing.wallMicroseconds())
      for (call, isDone) in try client.answers(waitMilliseconds: Int32((wait + 999) / 1_000)) {
        guard let index = outstanding.removeValue(forKey: call), isDone else { continue }
        requests[index].answered = Timing.wallMicroseconds()
      }
    }
    var due = first
    while !isStopped.load(ordering: .relaxed) {
      while due <= Timing.wallMicroseconds() {
        requests.append(AnswerTimes.Request(sent: Timing.wallMicroseconds()))
        outstanding[try client.put(PeerServers.value)] = requests.count - 1
        due += step
      }
      try receive(until: due)
    }
    let end = Timing.wallMicroseconds() + Self.drainMicroseconds
    while !outstanding.isEmpty, Timing.wallMicroseconds() < end { try receive(until: end) }
    return requests
  }
}
