/// Limits the number of unanswered operations that a flow has in flight at each node.
///
/// More nodes do not make a cluster faster, because every node matches every order. So all queues together hold only as
/// many operations as the cluster accepts in 0.7 s. Longer queues would only add latency.
struct QueueLimit: Sendable {
  static let perNodeMax = 1_000
  static let totalMin = 3_000
  private static let waitMicroseconds: Int64 = 700_000
  /// The rate is an average over this time.
  private static let averageMicroseconds: Int64 = 1_000_000

  private let nodes: Int
  private var readings: [(at: Int64, accepted: Int)] = []
  private var total = totalMin

  init(nodes: Int) { self.nodes = nodes }

  var perNode: Int { min(Self.perNodeMax, total / nodes) }

  /// - Parameter accepted: all operations of the flow so far.
  mutating func note(accepted: Int, nowMicroseconds now: Int64) {
    readings.append((now, accepted))
    readings.removeFirst(readings.lastIndex { $0.at <= now - Self.averageMicroseconds } ?? 0)
    let span = max(Self.averageMicroseconds, now - readings[0].at)
    total = max(Self.totalMin, (accepted - readings[0].accepted) * Int(Self.waitMicroseconds) / Int(span))
  }
}
