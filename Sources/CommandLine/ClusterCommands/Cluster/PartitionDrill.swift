import CommandSupport
import Formats
import RialtoClient
import Workloads

/// `cluster run --chaos partition`: partitions the largest minority away while orders arrive, then heals the network.
struct PartitionDrill: Sendable {
  /// What one side did during the partition.
  private struct Side {
    let names: [String]
    let accepted: Int
    let finalOrders: UInt64
    /// The hash at its first node when the partition ends.
    let bookHash: String

    var label: String { names.count > 3 ? "\(names[0]) to \(names[names.count - 1])" : names.joined(separator: ", ") }
    var json: JSONLine {
      JSONLine(["nodes": names, "accepted": accepted, "final_orders": finalOrders, "book_hash": bookHash])
    }
  }

  /// On a busy machine the partition lasts up to this much longer, until the majority finalises orders again.
  private static let finalMillisecondsMax: UInt64 = 5_000

  private let sides: [Side]
  private let duration: Duration
  private let healing: Duration
  /// The problem that remained when the wait for the partition to heal ended.
  private let obstacle: String?

  /// Returns once the partition has healed.
  /// - Parameter clients: one for each node, in the cluster's order.
  static func run(
    _ cluster: LocalCluster, _ clients: [RialtoClient], under driver: FlowDriver, for length: Duration
  ) async throws -> PartitionDrill {
    let nodes: [HealProgress.Node] = zip(cluster.names, clients).map { ($0, $1) }
    let majority = nodes.count / 2 + 1
    let groups = [Array(cluster.names[..<majority]), Array(cluster.names[majority...])]
    let firsts = [clients[0], clients[majority]]
    func accepted() -> [Int] {
      let counts = driver.counts()
      return groups.map { names in counts.filter { names.contains($0.name) }.reduce(0) { $0 + $1.counts.accepted } }
    }

    try await cluster.directory.enforce(PartitionPlan(groups: groups, isOneWay: false), at: nodes)
    let (start, acceptedBefore) = (AwakeClock().now, accepted())
    Output.note("chaos: partition " + groups.map { $0.joined(separator: ", ") }.joined(separator: " | "))
    let before = try await firsts.mapAtOnce { try await $0.briefStatus() }
    try await Task.sleep(for: length, clock: AwakeClock())
    _ = try? await clients[0].finalStamp(level: .atLeast(driver.newestStamp, waitMilliseconds: finalMillisecondsMax))
    let after = try await firsts.mapAtOnce { try await $0.briefStatus() }
    let (end, acceptedAfter) = (AwakeClock().now, accepted())

    try await cluster.directory.enforce(PartitionPlan(groups: [], isOneWay: false), at: nodes)
    Output.note("chaos: the partition is over")
    let obstacle = try await HealProgress(nodes: nodes).obstacle()
    let sides = groups.indices.map { side in
      let (first, last) = (before[side].history, after[side].history)
      return Side(
        names: groups[side], accepted: acceptedAfter[side] - acceptedBefore[side],
        finalOrders: last.orders - min(last.orders, first.orders), bookHash: last.bookHash)
    }
    return PartitionDrill(
      sides: sides, duration: start.duration(to: end), healing: end.duration(to: .now), obstacle: obstacle)
  }

  /// - Parameter sealed: how many orders the book rejected for coming late.
  func lines(sealed: Int) -> [String] {
    var table = TextTable([
      ("partitioned for \(duration.short)", .left), ("operations accepted", .right), ("orders finalised", .right),
      ("book", .left),
    ])
    for side in sides {
      table.add([side.label, side.accepted.grouped, side.finalOrders.grouped, String(side.bookHash.prefix(8))])
    }
    let healed =
      obstacle.map { "not healed after \(healing.short): \($0)" }
      ?? "healed in \(healing.short): every node accepts orders, and they become final"
    let late = "\(sealed.counted("late order")) rejected (sealed): only resting limit orders survive a partition"
    return table.lines + [healed] + (sealed > 0 ? [late] : [])
  }

  var json: JSONLine {
    let healed: Int64? = obstacle == nil ? healing.microseconds / 1_000 : nil
    return JSONLine(["sides": sides.map(\.json), "cut_ms": duration.microseconds / 1_000, "healed_ms": healed])
  }
}
