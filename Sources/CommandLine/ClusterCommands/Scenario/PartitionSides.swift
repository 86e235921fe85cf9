import CommandSupport
import Formats
import RialtoClient
import ScenarioLanguage
import Workloads

/// What each side of a partition did with the order flow.
struct PartitionSides: Sendable {
  private struct Side: Sendable {
    let names: [String]
    var accepted: Int
    var finalOrders: UInt64
    /// The hash at the side's first node that answers.
    let bookHash: String

    var json: JSONLine {
      JSONLine(["nodes": names, "accepted": accepted, "final_orders": finalOrders, "book_hash": bookHash])
    }
  }

  private var sides: [Side]
  private var duration = Duration.zero
  private var healedMilliseconds: UInt64?

  /// The totals when the partition begins.
  init(_ groups: [[String]], at reading: WatchedNodes.Reading, of driver: FlowDriver) {
    let counts = driver.counts()
    sides = groups.map { names in
      let history = names.compactMap { reading.status(of: $0) }.first?.history
      let accepted = counts.filter { names.contains($0.name) }.reduce(0) { $0 + $1.counts.accepted }
      return Side(
        names: names, accepted: accepted, finalOrders: history?.orders ?? 0, bookHash: history?.bookHash ?? "")
    }
  }

  /// The changes since the partition began.
  func ended(at reading: WatchedNodes.Reading, of driver: FlowDriver) -> PartitionSides {
    var last = PartitionSides(sides.map(\.names), at: reading, of: driver)
    for (index, first) in sides.enumerated() {
      last.sides[index].accepted -= first.accepted
      last.sides[index].finalOrders = max(last.sides[index].finalOrders, first.finalOrders) - first.finalOrders
    }
    return last
  }

  func timed(by row: ScenarioResult.Row) -> PartitionSides {
    var timed = self
    timed.duration = .microseconds(row.lasted)
    timed.healedMilliseconds = row.agreedAfter.map { $0 / 1_000 }
    return timed
  }

  /// - Parameter sealed: how many orders the book rejected for coming late.
  func lines(sealed: Int) -> [String] {
    var table = TextTable([
      ("partitioned for \(duration.short)", .left), ("operations accepted", .right), ("orders finalised", .right),
      ("book", .left),
    ])
    for side in sides {
      let names = side.names.joined(separator: ", ")
      table.add([names, side.accepted.grouped, side.finalOrders.grouped, String(side.bookHash.prefix(8))])
    }
    let late = "\(sealed.counted("late order")) rejected (sealed): only resting limit orders survive a partition"
    return table.lines + (sealed > 0 ? [late] : [])
  }

  var json: JSONLine {
    JSONLine(["sides": sides.map(\.json), "cut_ms": duration.microseconds / 1_000, "healed_ms": healedMilliseconds])
  }
}
