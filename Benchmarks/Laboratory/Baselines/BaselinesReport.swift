import Baselines
import Experiments
import Formats
import Plots
import Workloads

/// The result of `bench baselines`.
struct BaselinesReport: BenchReport {
  let seed: UInt64
  let gossip: [GossipComparison]
  let hashes: [HashComparison]
  let locks: [LockComparison]

  var workload: Workload { Workload("simulated limit orders", accounts: 0, route: .none) }
  /// A wrong result ends the benchmark at once.
  var failures: [String] { [] }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("seed", "seed", .text) { $0.seed }
    fields.list("gossip", "Gossip against flooding, 10 ms apart", of: \.gossip, describeGossip)
    fields.list(
      "hashes", "Hashes against whole books: three nodes, 10 ms apart, 1 Gbit/s", of: \.hashes, describeHashes)
    fields.list("locks", "No lock against a lock from a quorum: three nodes", of: \.locks, describeLocks)
    fields.addVerdict()
  }

  private static func describeGossip(_ fields: inout Fields<GossipComparison>) {
    let designs: [Design<GossipComparison, GossipComparison.Cost>] = [
      ("rialto", "Rialto", \.rialto), ("flooding", "flooding to all", \.flooding),
      ("sparse", "flooding to neighbours", \.sparseFlooding), ("direct", "author to all", \.direct),
    ]
    fields.add("nodes", "nodes") { $0.nodes }
    fields.compare(designs, by: "nodes", "bytes", "bytes per batch and node") { $0.bytes }
    fields.compare(designs, by: "nodes", "us", "until all have a batch", .usAsMs) { $0.microseconds }
  }

  private static func describeHashes(_ fields: inout Fields<HashComparison>) {
    let designs: [Design<HashComparison, HashComparison.Design>] = [
      ("rialto", "Rialto", \.rialto), ("books", "whole books", \.wholeBooks),
    ]
    fields.add("orders", "resting orders") { $0.orders }
    fields.add("book_bytes", "bytes of one book") { $0.bookBytes }
    fields.compare(designs, by: "orders", "idle_bytes", "bytes per idle second") { $0.idleBytesPerSecond }
    fields.compare(designs, by: "orders", "loss_bytes", "bytes to repair a lost order") { $0.lostOrder.bytes }
    fields.compare(designs, by: "orders", "loss_us", "time to repair a lost order", .usAsMs) {
      $0.lostOrder.microseconds
    }
    fields.compare(designs, by: "orders", "flip_bytes", "bytes to repair a flipped bit") { $0.flippedBit.bytes }
    fields.compare(designs, by: "orders", "flip_us", "time to repair a flipped bit", .usAsMs) {
      $0.flippedBit.microseconds
    }
  }

  private static func describeLocks(_ fields: inout Fields<LockComparison>) {
    let designs: [Design<LockComparison, LockComparison.Design>] = [
      ("rialto", "Rialto", \.rialto), ("order_lock", "lock per order", \.lockPerOrder),
      ("batch_lock", "lock per batch", \.lockPerBatch),
    ]
    fields.add("delay_ms", "one-way delay", .ms) { $0.delayMilliseconds }
    fields.compare(designs, by: "delay_ms", "alone_us", "latency, 1 in flight", .usAsMs) { $0.aloneMicroseconds }
    fields.compare(designs, by: "delay_ms", "loaded_us", "latency, 100 in flight", .usAsMs) { $0.loadedMicroseconds }
    fields.compare(designs, by: "delay_ms", "rate_tenths", "orders per second, 100 in flight", .tenths) {
      $0.ordersPerSecondTenths
    }
  }
}

/// One of the compared designs: the prefix of its JSON keys, its label, and its part of a row.
private typealias Design<Row, Part> = (key: String, label: String, part: KeyPath<Row, Part>)

extension Fields {
  /// Adds one figure for each design, and a chart of them over the column `x`.
  fileprivate mutating func compare<Part>(
    _ designs: [Design<Subject, Part>], by x: String, _ key: String, _ label: String, _ unit: DisplayUnit = .count,
    value: @escaping (Part) -> any JSONMember
  ) {
    table.isTransposed = true
    for design in designs {
      add("\(design.key)_\(key)", "\(label): \(design.label)", unit) { value($0[keyPath: design.part]) }
    }
    table.charts.append(
      Chart(
        picture: "baselines", title: label, kind: .logCurves, x: [x], y: designs.map { "\($0.key)_\(key)" },
        quantity: unit.name.isEmpty ? label : "virtual time", scale: .logarithmic))
  }
}
