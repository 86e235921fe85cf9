import Experiments
import Measuring
import RialtoClient
import Workloads

/// The result of `bench replicate --single`. Times are in nanoseconds.
struct SingleOrderReport: BenchReport, Sendable {
  struct Peer: Sendable {
    var name: String
    var title: String
    var client: String
    var writes: [UInt64] = []
    var pings: [UInt64] = []
  }

  /// Operations of each system that do not count.
  static let warmUp = 300
  /// Operations in a row, before the next system gets its turn.
  static let block = 100

  let orders: Int
  let seed: UInt64
  var sync: [UInt64] = []
  var syncInPlace: [UInt64] = []
  var accepted: [UInt64] = []
  var final: [UInt64] = []
  var pings: [UInt64] = []
  /// Each node's median commit with its sync, in microseconds. The author comes first.
  var commits: [UInt64] = []
  var peers: [Peer] = []
  var failures: [String] = []
  var historyBehind: UInt64?

  var workload: Workload { .limitOrders("one at a time", behind: historyBehind) }

  private static func p50(_ values: [UInt64]) -> UInt64 { values.median / 1_000 }
  private static func p99(_ values: [UInt64]) -> UInt64 { (values.percentile(permille: 990) ?? 0) / 1_000 }
  /// In hundredths.
  private static func ratio(_ value: UInt64, _ unit: UInt64) -> UInt64 { value * 100 / max(1, unit) }

  var goals: [Goal.Verdict] {
    let ahead = peers.flatMap { peer in
      Goal.singleMedian.judge(Self.p50(final), peer.name, beside: Self.p50(peer.writes))
        + Goal.singleTail.judge(Self.p99(final), peer.name, beside: Self.p99(peer.writes))
    }
    return ahead + Goal.commit.judge(commits.first, beside: Self.p50(syncInPlace))
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("orders", "operations of each system") { $0.orders }
    fields.detail("warm_up") { _ in warmUp }
    fields.add("block", "operations before switching to the next system") { _ in block }
    fields.add("seed", "seed", .text) { $0.seed }
    fields.group("sync", "The disk", of: { $0 }) { fields in
      fields.detail("p50_us", help: "100 bytes appended, and fdatasync") { p50($0.sync) }
      fields.detail("p99_us") { p99($0.sync) }
      fields.add("in_place_p50_us", "overwriting 200 bytes and fdatasync, p50", .us) { p50($0.syncInPlace) }
    }
    fields.group("rialto", "Rialto", of: { $0 }) { fields in
      fields.detail("title") { _ in "Rialto, three nodes" }
      fields.detail("client") { _ in "native protocol over one blocking socket to one node" }
      fields.detail("accepted_p50_us") { p50($0.accepted) }
      fields.detail("accepted_p99_us") { p99($0.accepted) }
      fields.detail("final_p50_us") { p50($0.final) }
      fields.detail("final_p99_us") { p99($0.final) }
      fields.detail("ping_p50_us") { p50($0.pings) }
      fields.detail("final_per_sync", help: "p50 ÷ p50, in hundredths") { ratio(p50($0.final), p50($0.sync)) }
      fields.add("author_commit_p50_us", "write and fsync at the accepting node, p50", .us) { $0.commits.first ?? 0 }
      fields.add("first_other_commit_p50_us", "the same at the fastest other node", .us) {
        $0.commits.dropFirst().min() ?? 0
      }
    }
    fields.list("peers", "One operation at a time", of: { all in all.peers.map { (all, $0) } }, describePeer)
    var systems = Table("", rows: { [$0["rialto"]] + $0["peers"].items })
    systems.show("title", "system", .text)
    systems.show("client", "client", .text)
    fields.parts.append(systems)
    fields.addVerdict()
  }

  private static func describePeer(_ fields: inout Fields<(all: Self, peer: Peer)>) {
    fields.add("system", "system", .text) { $0.peer.name }
    fields.detail("title") { $0.peer.title }
    fields.detail("client") { $0.peer.client }
    fields.add("p50_us", "p50", .us) { p50($0.peer.writes) }
    fields.add("p99_us", "p99", .us) { p99($0.peer.writes) }
    fields.add("ping_p50_us", "ping", .us) { p50($0.peer.pings) }
    fields.add("per_sync", "p50 ÷ fsync", .hundredths, help: "p50 ÷ that of the sync, in hundredths") {
      ratio(p50($0.peer.writes), p50($0.all.sync))
    }
    fields.add("per_rialto_p50", "p50 ÷ Rialto's", .hundredths, help: "p50 ÷ that of a final order, in hundredths") {
      ratio(p50($0.peer.writes), p50($0.all.final))
    }
    fields.add("per_rialto_p99", "p99 ÷ Rialto's", .hundredths) { ratio(p99($0.peer.writes), p99($0.all.final)) }
    fields.table.rows = { result in
      let own = ["accepted", "final"].map { kind in
        let copies = ["p50_us": "\(kind)_p50_us", "p99_us": "\(kind)_p99_us", "per_sync": "\(kind)_per_sync"]
        return result["rialto"].adding(["system": "Rialto, \(kind)"], copies: copies)
      }
      return [result["sync"].adding(["system": "fsync of 100 bytes"])] + own + result["peers"].items
    }
    fields.table.note =
      "An accepted order is on one disk. A final order and a peer's write are on the disks of a quorum. The last "
      + "two columns divide by the latency of a final order."
    fields.table.charts = [
      Chart(
        picture: "one-by-one", title: "Latency until a write is on a quorum's disks (accepted: on one disk)",
        x: ["system"],
        y: ["p50_us", "p99_us"], quantity: "time", scale: .logarithmic)
    ]
  }
}
