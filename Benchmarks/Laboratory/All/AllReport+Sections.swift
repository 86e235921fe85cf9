import Commands
import Plots
import Workloads

/// What `bench all` says about each part.
extension AllReport {
  var sections: [[String]] {
    [
      clusterSection, throughputSection, latencySection, httpSection, stagesSection, historySection, engineSection,
      spreadSection, lossSection, partitionSection, realSection, sweepsSection, repairSection, membersSection,
      diffSection, goalsSection,
    ]
  }

  private static func grouped(_ value: JSONTree) -> String { value.integer.map { $0.grouped } ?? "" }

  /// A number that is written in thousandths of its unit, with two digits after the point.
  private static func thousandths(_ value: JSONTree) -> String {
    value.integer.map { "\(($0 / 1_000).grouped)." + ($0 % 1_000 < 100 ? "0" : "") + "\($0 % 1_000 / 10)" } ?? ""
  }

  private static func milliseconds(_ value: JSONTree) -> String {
    value.integer.map { "\(($0 / 1_000).grouped).\($0 % 1_000 / 100)" } ?? ""
  }

  // MARK: Throughput

  private var clusterSection: [String] {
    let runs = [("cluster", "a gateway in each node"), ("cluster-no-http", "no gateways")]
    return section("A random market on three nodes", runs.map(\.0)) {
      let rows = runs.compactMap { name, title in
        result(name).map {
          [
            title, Self.grouped($0["entries_per_second"]), Self.grouped($0["orders_per_second"]),
            Self.milliseconds($0["latency_us_p50"]), Self.milliseconds($0["latency_us_p99"]),
            Self.grouped($0["convergence_ms"]), Self.grouped($0["workload"]["tables_behind"]),
          ]
        }
      }
      return Self.table(
        [
          "run", "operations/s accepted", "new orders/s among them", "accepted p50, ms", "p99",
          "books equal after the last order, ms", "tables behind, entries",
        ], numbers: 6, rows) + [
          "",
          "This is what `Scripts/cluster` runs. An operation is accepted when one node has it on disk. The client "
            + "library sends the flow, with up to 1,000 operations unanswered at each node.",
        ]
    }
  }

  private static let replicateRuns = [
    (name: "replicate", title: "three nodes"), (name: "reads", title: "three nodes, 100 final books a second read"),
    (name: "five", title: "five nodes"), (name: "ten", title: "ten nodes"),
    (name: "audit", title: "three nodes, then wait for the tables"), (name: "secure", title: "three nodes, TLS"),
  ]

  private var throughputSection: [String] {
    section("The simplest orders, beside other systems", Self.replicateRuns.map(\.name)) {
      var lines = picture("throughput.svg")
      let tree = result("replicate")
      let peak = tree?["runs"].items.first
      var rows = [
        [
          "Rialto, \(tree?["nodes"].integer ?? 3) nodes, every log synced",
          peak.map { Self.grouped($0["orders_per_second"]) } ?? "",
          peak.map { Self.grouped($0["cpu_ns_per_order"]) } ?? "", "1", "",
        ]
      ]
      for peer in tree?["peers"].items ?? [] {
        let ratio = peer["per_rialto"].integer ?? 0
        rows.append([
          peer["title"].text ?? "", Self.grouped(peer["writes_per_second"]), Self.grouped(peer["cpu_ns_per_write"]),
          BenchStepResult.hundredths(ratio),
          peer["encoded_writes_per_second"].integer.map {
            "\($0.grouped) (\(peer["encoded_bytes"].integer ?? 0) bytes)"
          } ?? "",
        ])
      }
      if tree != nil {
        lines += Self.table(
          [
            "system", "operations a second", "server CPU each, ns", "Rialto's rate ÷ this rate",
            "with values as long as an order",
          ], numbers: 4, rows)
        lines.append("")
        if tree?["peers"].items.isEmpty == true {
          lines += ["No other system was there to be measured (`Scripts/peers` fetches them).", ""]
        }
        lines += [
          "This is Rialto's best case: the orders are encoded in advance, the load follows no single order, and the "
            + "engine has a faster path for orders without client order ids. An order counts when it is final on all "
            + "nodes. The other systems store values of 100 bytes and match nothing: NATS in batches, etcd in "
            + "transactions of 128, Redis in pipelines.", "",
        ]
      }
      return lines + runsTable + readsLines
    }
  }

  private var runsTable: [String] {
    var rows: [[String]] = []
    for (name, title) in Self.replicateRuns {
      for run in result(name)?["runs"].items ?? [] {
        let peak = run["peak_rss"].items.compactMap(\.integer).max() ?? 0
        let lag = run["audit_lag"].items.compactMap(\.integer).max() ?? 0
        let drain = run["drain_us"].integer ?? 0
        rows.append([
          title + (run["rate"].integer == 0 ? "" : ", half the rate"),
          Self.grouped(run["orders_per_second"]), Self.milliseconds(run["final_us_p50"]),
          Self.milliseconds(run["final_us_p99"]), Self.milliseconds(run["final_us_p999"]),
          Self.grouped(run["cpu_ns_per_order"]), Self.grouped(run["wire_bytes_per_order"]),
          Self.grouped(run["disk_bytes_per_order"]), Self.grouped(run["reapplications_per_1000"]), "\(peak >> 20)",
          run["tables_kept_up"].integer.map { $0 == 0 ? "no" : "yes" } ?? "", lag.grouped,
          drain == 0 ? "" : Self.grouped(run["drain_cpu_ns_per_entry"]),
          drain == 0 ? "" : (lag * 1_000_000 / drain).grouped,
        ])
      }
    }
    guard !rows.isEmpty else { return [] }
    return Self.table(
      [
        "run", "orders/s final", "final p50, ms", "p99", "p99.9", "CPU ns/order, all nodes", "wire B/order",
        "disk B/order", "applied again of 1,000", "peak MiB a node", "tables kept up", "tables behind, entries",
        "catching up: CPU ns/entry, all nodes", "catching up: entries/s",
      ], numbers: 13, rows)
  }

  private var readsLines: [String] {
    guard let run = result("reads")?["runs"].items.first, let count = run["reads"].integer, count > 0 else { return [] }
    return [
      "",
      "At the full rate of orders, \(count.counted("read")) of the final book took "
        + "\(Self.milliseconds(run["read_us_p50"])) ms (median) and \(Self.milliseconds(run["read_us_p99"])) ms (p99).",
    ]
  }

  private var latencySection: [String] {
    section("How long an order takes", ["latency", "replicate"]) {
      var lines = picture("latency-and-rate.svg") + picture("one-by-one.svg")
      guard let tree = result("latency") else { return lines }
      let own = tree["rialto"]
      var rows = [
        ["100 bytes and fdatasync", Self.grouped(tree["sync"]["p50_us"]), Self.grouped(tree["sync"]["p99_us"])],
        ["Rialto, accepted: one disk", Self.grouped(own["accepted_p50_us"]), Self.grouped(own["accepted_p99_us"])],
        ["Rialto, final: a majority", Self.grouped(own["final_p50_us"]), Self.grouped(own["final_p99_us"])],
      ]
      for peer in tree["peers"].items {
        rows.append([peer["title"].text ?? "", Self.grouped(peer["p50_us"]), Self.grouped(peer["p99_us"])])
      }
      lines += Self.table(["one at a time", "p50, µs", "p99, µs"], numbers: 2, rows)
      return lines + goals("latency")
    }
  }

  private var httpSection: [String] {
    section("Orders over HTTP", ["http"]) {
      guard let tree = result("http") else { return [] }
      let (single, followers) = (tree["latency"], tree["followers"])
      let loads = [("rate", "signed orders, each answered when it is final"), ("nginx", "nginx, a constant answer")]
      var lines = Self.table(
        [
          "\(Self.grouped(tree["rate"]["connections"])) connections", "a second", "p50, ms", "p99",
          "server CPU each, ns",
        ],
        numbers: 4,
        loads.filter { tree[$0.0]["orders_per_second"].integer != nil }.map { name, title in
          let load = tree[name]
          return [
            title, Self.grouped(load["orders_per_second"]), Self.milliseconds(load["p50_us"]),
            Self.milliseconds(load["p99_us"]), Self.grouped(load["cpu_ns_per_order"]),
          ]
        })
      lines += [
        "",
        "One order at a time is final after \(Self.grouped(single["http_p50_us"])) µs over HTTP, and after "
          + "\(Self.grouped(single["native_p50_us"])) µs over the native protocol (medians).",
      ]
      guard let workload = followers["workload"]["text"].text else { return lines }
      return lines + [
        "",
        "While the gateway follows the market, the native flow reaches "
          + "\(Self.grouped(followers["orders_per_second_without"])) orders a second. It reaches "
          + "\(Self.grouped(followers["orders_per_second_with"])) when \(Self.grouped(followers["sockets"])) "
          + "WebSockets follow the book, \(Self.grouped(followers["stalled"])) of which never read. "
          + "Workload: \(workload).",
      ]
    }
  }

  /// Goals of a step, met or not.
  private func goals(_ step: String) -> [String] {
    let goals = result(step)?["goals"].items ?? []
    guard !goals.isEmpty else { return [] }
    return [""]
      + Self.table(
        ["goal", "", "at most", "measured"], numbers: 2,
        goals.map {
          [
            $0["name"].text ?? "", $0["met"].integer == 1 ? "met" : "missed", Self.grouped($0["limit"]),
            Self.grouped($0["value"]),
          ]
        })
  }

  // MARK: Costs

  private var stagesSection: [String] {
    section("Where the time goes", ["stages"]) {
      guard let tree = result("stages") else { return [] }
      var lines = picture("stages.svg")
      let rows = tree["stages"].items.map { stage in
        [
          stage["stage"].text ?? "", stage["what"].text ?? "", stage["floor"].text ?? "",
          Self.thousandths(stage["order_ps"]), Self.thousandths(stage["floor_ps"]), "\(stage["times"].integer ?? 0)",
        ]
      }
      lines += Self.table(
        ["stage", "what is done", "its floor", "ns an order", "floor, ns", "times in a cluster of three"], numbers: 3,
        rows)
      lines += [
        "",
        "CPU nanoseconds of one thread (store: of the process), medians of \(tree["repetitions"].integer ?? 0) runs "
          + "over \(Self.grouped(tree["operations"])) operations in batches of 1,000. An operation takes "
          + "\((tree["batch_bytes"].integer ?? 0) / max(1, tree["operations"].integer ?? 1)) bytes in the log. "
          + "Each stage runs alone, except `order`: that is the rest of the replica's step. The whole step of one "
          + "member, from submit to final, takes \(Self.thousandths(tree["core_ps"])) ns an order, or "
          + "\(Self.thousandths(tree["core_kept_ps"])) ns if it keeps final entries for tables and market data.",
        "",
        "Counted as often as three nodes run them, the stages cost **\(Self.thousandths(tree["cluster_ps"])) ns** an "
          + "order, and their floors \(Self.thousandths(tree["cluster_floor_ps"])) ns. The sum is a little high: one "
          + "node publishes a fill, and `order` counts that three times."
          + (result("replicate")?["runs"].items.first.map {
            " The real cluster takes \(Self.grouped($0["cpu_ns_per_order"])) ns for the same orders. That includes "
              + "what the stages leave out: event loop, system calls, answers to clients, acks and shared caches."
          } ?? ""),
        "",
        "Rolling a batch back and applying it again costs \(Self.thousandths(tree["rollback_ps"])) ns an order, a book "
          + "hash every 1,000 operations \(Self.thousandths(tree["book_hash_ps"])) ns. Chain "
          + "`\(tree["chain_hash"].text?.prefix(16) ?? "")…`, book `\(tree["book_hash"].text?.prefix(16) ?? "")…`.",
      ]
      return lines
    }
  }

  private var historySection: [String] {
    guard result("stages")?["history"].items.isEmpty == false else { return [] }
    return ["## Cost and length of history", ""] + picture("history.svg") + [
      "One member in one process, with the workload above. Its log goes straight into SQLite, without the journal. "
        + "Each row is the mean of the 100,000 operations before the history reached that length.", "",
    ]
      + Self.table(
        ["entries of history", "core, ns an order", "log, ns an order", "resident, MiB"], numbers: 4,
        (result("stages")?["history"].items ?? []).map {
          [
            Self.grouped($0["entries"]), Self.thousandths($0["core_ps"]), Self.thousandths($0["store_ps"]),
            "\(($0["resident_bytes"].integer ?? 0) >> 20)",
          ]
        }) + [""]
  }

  private var engineSection: [String] {
    section("The matching engine", ["engine"]) {
      guard let tree = result("engine") else { return [] }
      let instructions = tree["instructions"].items
      var lines =
        picture("engine.svg")
        + Self.table(
          ["flow", "book hash", "Rialto, M/s", "C++, M/s", "instructions each", "allocations"], numbers: 4,
          tree["flows"].items.map { flow in
            let counted = instructions.first { $0["flow"].text == flow["flow"].text }
            let each = counted.flatMap { run in
              run["instructions"].integer.map { $0 / max(1, run["operations"].integer ?? 1) }
            }
            return [
              flow["flow"].text ?? "", "\(flow["book_hash"].text?.prefix(16) ?? "")…",
              flow["operations_per_second"].number.map { Panel.number($0 / 1e6) } ?? "",
              flow["reference_operations_per_second"].number.map { Panel.number($0 / 1e6) } ?? "",
              each.map { $0.grouped } ?? "", counted.map { Self.grouped($0["allocations"]) } ?? "",
            ]
          })
      lines += [
        "",
        "The flows `swing` and `deep` have other prices and lifetimes; `mixed` has all order types, and 50 accounts. "
          + "The C++ book has no undo log, hash or accounts.",
      ]
      if let note = tree["instructions_note"].text { lines += ["", Self.escaped(note)] }
      return lines
    }
  }

  // MARK: Spreading

  private func pointsTable(_ steps: [String]) -> [String] {
    let rows = steps.flatMap { name in
      points(name).map { point in
        [
          "\(point["nodes"].integer ?? 0)", point["topology"].text ?? "", "\(point["fanout"].integer ?? 0)",
          Panel.number((point["loss_per_million"].number ?? 0) / 10_000), Self.milliseconds(point["latency_us"]),
          "\(point["rate"].integer ?? 0)", Self.milliseconds(point["p50_us"]), Self.milliseconds(point["p99_us"]),
          Self.milliseconds(point["max_us"]), "\(point["p99_rounds"].integer ?? 0)",
          point["frames_per_entry_tenths"].integer.map { "\($0 / 10)" } ?? "",
          point["copies_percent"].integer.map(BenchStepResult.hundredths) ?? "",
          point["bytes_percent"].integer.map(BenchStepResult.hundredths) ?? "", Self.grouped(point["missing"]),
        ]
      }
    }
    return Self.table(
      [
        "nodes", "links", "fanout", "loss %", "link, ms", "entries/s", "p50, ms", "p99", "max", "rounds, p99",
        "frames an entry", "copies a node", "bytes by floor", "missing",
      ], numbers: 14, rows)
  }

  private var spreadSection: [String] {
    section("How entries spread: 25, 100 and 1,000 nodes", ["spread"]) {
      picture(of: "spread", "How entries spread: curves, and who knew what when")
        + pointsTable(["spread"])
        + ["", "The gossip code is the real one; network and time are simulated."]
    }
  }

  private var lossSection: [String] {
    section("Lost frames", ["loss", "loss-by-size"]) {
      picture(of: "loss", "How entries spread when frames are lost") + picture("floor.svg")
        + pointsTable(["loss", "loss-by-size"])
    }
  }

  private var partitionSection: [String] {
    section("A partition, and its healing", ["partition"]) {
      let point = points("partition").first
      return picture(of: "partition", "Who knew what when around a partition")
        + pointsTable(["partition"])
        + [
          "",
          "\(point.map { Self.grouped($0["partition_entries"]) } ?? "") entries were written while the halves were "
            + "apart. After they heard each other again all had them within "
            + "\(point.map { Self.milliseconds($0["healed_p50_us"]) } ?? "") ms (median), the last one after "
            + "\(point.map { Self.milliseconds($0["healed_max_us"]) } ?? "") ms.",
        ]
    }
  }

  private var realSection: [String] {
    section("25 processes on loopback", ["real"]) {
      let point = points("real").first
      func time(_ name: String) -> String { point.map { Self.milliseconds($0[name]) } ?? "" }
      return picture(of: "real", "How entries spread between processes, synced disks")
        + Self.table(
          ["", "p50, ms", "p99", "max"], numbers: 3,
          [
            ["every node has an entry", time("p50_us"), time("p99_us"), time("max_us")],
            ["it is final everywhere", time("final_p50_us"), time("final_p99_us"), time("final_max_us")],
          ])
        + [
          "",
          "Synced disks, \(machine.processors) cores for all of them; missing: "
            + "\(point.map { Self.grouped($0["missing"]) } ?? "").",
        ]
    }
  }

  private var sweepsSection: [String] {
    let names = ["sizes", "fanout", "latencies", "rates", "topology"]
    return section("Sweeps", names) { picture("sweeps.svg") + pointsTable(names) }
  }

  private var repairSection: [String] {
    section("Anti-entropy", ["repair"]) {
      let repairs = result("repair")?["repairs"].items ?? []
      return picture("repair.svg")
        + Self.table(
          ["missing entries", "repaired after, ms", "bytes", "payload", "frames"], numbers: 5,
          repairs.map {
            [
              Self.grouped($0["missing"]), Self.milliseconds($0["repaired_us"]), Self.grouped($0["bytes"]),
              Self.grouped($0["payload_bytes"]), Self.grouped($0["frames"]),
            ]
          })
        + [
          "",
          "\(ConvergeReport.repairTerms). A round between equals costs "
            + "\(repairs.first.map { Self.grouped($0["equal_round_bytes"]) } ?? "") bytes in "
            + "\(repairs.first.map { Self.grouped($0["equal_round_frames"]) } ?? "") frames.",
        ]
    }
  }

  // MARK: Members and differences

  private var membersSection: [String] {
    section("Members that die, and that join", ["detect", "join", "join-short"]) {
      picture("members.svg").dropLast() + goals("detect") + goals("join")
    }
  }

  private var diffSection: [String] {
    section("Finding a difference", ["diff"]) {
      picture("diff.svg")
        + Self.table(
          ["fault", "runs", "named rightly", "questions, max", "bytes, max", "ms, median"], numbers: 5,
          (result("diff")?["kinds"].items ?? []).map {
            [
              $0["kind"].text ?? "", Self.grouped($0["runs"]), Self.grouped($0["right"]),
              Self.grouped($0["exchanges_max"]), Self.grouped($0["bytes_max"]), Self.grouped($0["ms_median"]),
            ]
          }) + goals("diff")
    }
  }
}
