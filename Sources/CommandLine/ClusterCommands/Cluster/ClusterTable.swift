import CommandSupport
import Reports
import RialtoClient
import Workloads

/// Shows at intervals what every node of a local cluster holds.
struct ClusterTable: Sendable {
  /// Each status hashes a book and lists all members. A large cluster is shown less often, to keep near this rate.
  private static let statusesPerSecond = 5

  let cluster: LocalCluster

  /// Until it is cancelled. Uses connections of its own, so that it never waits behind the flow.
  func watch() async {
    let start = AwakeClock().now
    let interval = max(1, cluster.names.count / Self.statusesPerSecond)
    var second = 0
    while true {
      // Polling busy nodes takes time, so schedule the next poll by the clock.
      second = max(second + interval, Int(start.duration(to: .now).microseconds / 1_000_000) + 1)
      do { try await Task.sleep(until: start + .seconds(second), clock: AwakeClock()) } catch { return }
      var readings: [NodeReading] = []
      for name in cluster.names {
        let client = try? await cluster.connect(name, account: ClusterRun.account)
        if let client, let reading = await NodeReading(of: client) { readings.append(reading) }
        await client?.close()
      }
      if Task.isCancelled { return }
      show(readings, seconds: second)
    }
  }

  func show(_ readings: [NodeReading], seconds: Int?) {
    var table = TextTable([
      (seconds.map { "\($0) s" } ?? "end", .left), ("entries", .right), ("orders", .right), ("fills", .right),
      ("lag ms", .right), ("book", .left), ("", .left),
    ])
    let judged = Agreement(readings).nodes
    for name in cluster.names {
      guard let node = judged.first(where: { $0.reading.status.name == name }) else {
        table.add([name, "", "", "", "", "", "down"])
        continue
      }
      let status = node.reading.status
      // The two sides of a partition still agree at their last common checkpoint, although their current books differ.
      let verdict =
        node.verdict.rawValue + (node.checkpoint.map { " as of \(ClusterVerdict.time($0.number * 1_000))" } ?? "")
      table.add([
        name, status.entries.grouped, status.orders.grouped, status.fills.grouped, status.lagMilliseconds.grouped,
        String(node.bookHash?.prefix(8) ?? "-"), node.verdict == .unknown ? "" : verdict,
      ])
    }
    table.note()
  }
}
