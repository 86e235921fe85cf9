import Experiments
import Primitives

/// The report's section "Limits": the results in which Rialto is slower than a peer, or in which a cost grows.
///
/// Each sentence takes its figures from the results, and is left out if they were not measured.
extension AllReport {
  var limitParagraphs: [String] {
    let limits = (latencyLosses + otherLosses + costs).compactMap(\.self)
    return limits.isEmpty ? [] : ["## Limits", limits.map { "- " + $0 }.joined(separator: "\n")]
  }

  /// The quotient as a text such as "1.50 times"; nil unless the value exceeds the base.
  private static func excess(_ value: Int?, over base: Int?) -> String? {
    guard let value, let base, base > 0, value > base else { return nil }
    return DisplayUnit.hundredths.format(value * 100 / base) + " times"
  }

  /// The quotient as a text such as "40 %"; nil unless the value is below the base.
  private static func shortfall(_ value: Int?, below base: Int?) -> String? {
    guard let value, let base, value < base, base > 0 else { return nil }
    return "\(value * 100 / base) %"
  }

  private static func link(_ benchmark: String) -> String { "([figures](figures.md#\(benchmark)))" }

  /// For each percentile, the steady load at which Rialto is furthest behind each peer that fsyncs.
  private var latencyLosses: [String?] {
    ["p50", "p99"].map { percentile in
      let key = "final_us_" + percentile
      let losses = [System.etcd, .natsSynced].compactMap { system -> String? in
        let loads = Self.steadyLoads.compactMap { series, title -> (title: String, own: Int, other: Int)? in
          let other = peer(system, in: series)
          guard other.reachesRate, let own = runs(series)[key], let value = other[key] else { return nil }
          return (title, own, value)
        }
        guard let worst = loads.max(by: { $0.own * $1.other < $1.own * $0.other }) else { return nil }
        return Self.excess(worst.own, over: worst.other).map { "\($0) that of \(system.title) (at \(worst.title))" }
      }
      guard !losses.isEmpty else { return nil }
      return "**Latency, \(percentile).** Compared with the other systems that fsync, Rialto's latency is at worst "
        + losses.joined(separator: ", and ") + "."
    }
  }

  private var otherLosses: [String?] {
    let sustained = Self.shortfall(
      rounds("tables")["highest_with_tables"], below: peer(.nats, in: "tables")["writes_per_second"])
    let http = Self.shortfall(signedThroughput("signed", of: "rate"), below: signedThroughput("signed", of: "nginx"))
    let secure = result("latency-secure") ?? .null
    let fastestPeer = secure["peers"].items.compactMap { $0["p50_us"].integer }.min()
    let tls = Self.excess(secure["rialto"]["final_p50_us"].integer, over: fastestPeer)
    let gossip = result("real")?["systems"].items ?? []
    func cpu(_ system: String) -> Int? { gossip.first { $0["system"].text == system }?["cpu_permille"].integer }
    return [
      sustained.map {
        "**Order history.** While it keeps order history up to date, Rialto sustains \($0) of JetStream's throughput."
      },
      http.map {
        "**HTTP.** A gateway serves \($0) of the requests per second that nginx serves with a constant response."
      },
      tls.map {
        "**TLS.** In a secure cluster, a single order takes \($0) as long (p50) as a write to the fastest other "
          + "system, which runs without TLS \(Self.link("latency"))."
      },
      faultyNode,
      Self.excess(cpu("Rialto"), over: cpu("Serf")).map {
        "**Gossip, CPU.** Rialto's nodes use \($0) the CPU time of Serf's agents, which do not sign, store or order "
          + "their events \(Self.link("converge"))."
      },
    ]
  }

  /// The fault under which Rialto is furthest behind an etcd whose follower has the same fault.
  private var faultyNode: String? {
    let gaps = result("sick")?["faults"].items.compactMap { fault -> (own: Int, other: Int)? in
      guard let own = fault["gap_ms"].integer, let other = fault["etcd_follower_gap_ms"].integer else { return nil }
      return other > 0 ? (own, other) : nil
    }
    guard let worst = gaps?.max(by: { $0.own * $1.other < $1.own * $0.other }) else { return nil }
    return Self.excess(worst.own, over: worst.other).map {
      "**A faulty node.** Responses pause for up to \($0) as long as when an etcd follower has the same fault. The "
        + "[figures](figures.md#sick) also compare a faulty etcd leader."
    }
  }

  private var costs: [String?] { [scaling, fix, commit, slowestEntry, stops, restore, writeAmplification] }

  private var scaling: String? {
    let key = "entries_per_second"
    let sizes = [13, 25].compactMap { nodes in
      Self.shortfall(rounds("nodes-\(nodes)")[key], below: rounds("job")[key]).map { "\($0) with \(nodes) nodes" }
    }
    guard !sizes.isEmpty else { return nil }
    return "**More nodes lower the throughput.** Every node matches every order, and here all nodes share the same "
      + "cores. Compared with three nodes, peak throughput is \(sizes.joined(separator: " and ")) \(Self.link("run"))."
  }

  private var fix: String? {
    func percent(_ step: String) -> (value: Int, accounts: String)? {
      guard let result = result(step), let value = result["fix"]["percent_of_http"].integer else { return nil }
      return (value, DisplayUnit.count.cell(result["workload"]["accounts"]))
    }
    guard let many = percent("http"), many.value <= 100 else { return nil }
    let latency = result("http")?["latency"]["fix_percent_of_http"].integer
    return
      "**FIX is no faster than HTTP** with \(many.accounts) accounts. It reaches \(many.value) % of HTTP's throughput"
      + (latency.map { ", and a single order takes \($0) % of HTTP's time (p50)" } ?? "") + "."
      + (percent("http-ten").map { " With \($0.accounts) accounts, it reaches \($0.value) % of HTTP's throughput." }
        ?? "")
      + " See the [figures](figures.md#http)."
  }

  private var commit: String? {
    let result = result("latency") ?? .null
    let (commit, sync) = (result["rialto"]["author_commit_p50_us"], result["sync"]["in_place_p50_us"])
    return Self.excess(commit.integer, over: sync.integer).map {
      "**Commits.** The node that accepts an order takes \($0) as long to write and fsync it (p50) as a bare write "
        + "with `fdatasync` takes \(Self.link("latency"))."
    }
  }

  private var slowestEntry: String? {
    guard let point = result("real")?["points"].items.first, point["max_us"].integer != nil else { return nil }
    return "**Gossip, tail latency.** The slowest entry takes \(DisplayUnit.usAsMs.cell(point["max_us"])) ms to reach "
      + "all \(point["nodes"].literal) node processes, and the median entry "
      + "\(DisplayUnit.usAsMs.cell(point["p50_us"])) ms \(Self.link("converge"))."
  }

  private var stops: String? {
    guard let cascade = result("stops")?["cascade"], let blocked = cascade["longest_turn_cpu_us"].integer else {
      return nil
    }
    let wait = cascade["other_max_us"].integer.map { " Another client waits up to \($0 / 1_000) ms for its order." }
    return "**Stop orders.** One order that triggers \(DisplayUnit.count.cell(cascade["stops"])) stops blocks a node's "
      + "event loop for \(blocked / 1_000) ms of CPU time \(Self.link("stops")).\(wait ?? "")"
  }

  private var restore: String? {
    guard let sizes = result("backup")?["sizes"].items, let small = sizes.first, let large = sizes.last else {
      return nil
    }
    let (from, to) = (DisplayUnit.count.cell(small["entries"]), DisplayUnit.count.cell(large["entries"]))
    return Self.excess(large["restore_peak_bytes"].integer, over: small["restore_peak_bytes"].integer).map {
      "**A restore's memory grows with the history.** Restoring \(to) entries takes \($0) the memory of restoring "
        + "\(from) entries \(Self.link("backup"))."
    }
  }

  private var writeAmplification: String? {
    result("growth")?["sizes"].items.compactMap { $0["tables_bytes"].integer }.max().map {
      "**Disk writes.** A node writes up to \($0.grouped) bytes per operation to SQLite, for order history, the stored "
        + "log and snapshots \(Self.link("growth"))."
    }
  }
}
