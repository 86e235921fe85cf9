import Commands
import Pipeline
import Plots

/// The pictures that `bench all` draws from what its commands printed.
extension AllReport {
  struct Drawn {
    var name: String
    var figure: Figure
  }

  /// Those in which there is something to see.
  var figures: [Drawn] {
    [
      throughput, latencyAndRate, oneByOne, stageCosts, historyCosts, engine, floors, sweeps, repairs, members,
      differences,
    ].filter { !$0.figure.panels.isEmpty }
  }

  private func drawn(_ name: String, _ title: String, _ steps: [String], _ panels: [Panel]) -> Drawn {
    Drawn(name: name, figure: Figure(title, panels.filter { !$0.isEmpty }, footer: footer(steps)))
  }

  // MARK: Throughput

  static func shortName(of system: String) -> String {
    switch system {
    case "nats": "NATS, default"
    case "nats-synced": "NATS, synced"
    case "redis": "Redis, WAIT 2"
    default: system
    }
  }

  private var throughput: Drawn {
    let tree = result("replicate")
    let peak = tree?["runs"].items.first
    let peers = tree?["peers"].items ?? []
    let names = ["Rialto, synced"] + peers.map { Self.shortName(of: $0["system"].text ?? "") }
    let rates = [peak?["orders_per_second"].number] + peers.map { $0["writes_per_second"].number }
    let costs = [peak?["cpu_ns_per_order"].number] + peers.map { $0["cpu_ns_per_write"].number }
    return drawn(
      "throughput.svg", "The simplest orders a second, beside other replicated systems in the same run", ["replicate"],
      [
        Panel(
          "Rialto: matched, on disk and final on all nodes; others: written to three members", x: "system",
          y: "operations a second", categories: names, [Panel.Series("operations a second", rates)]),
        Panel(
          "CPU of all servers, load left out", x: "system", y: "CPU an operation, ns", categories: names,
          yScale: .logarithmic, [Panel.Series("CPU an operation", costs)]),
      ])
  }

  private static let percentiles = ["p50", "p99", "p99.9", "max"]

  private var latencyAndRate: Drawn {
    let runs = result("replicate")?["runs"].items ?? []
    let series = runs.flatMap { run -> [Panel.Series] in
      let rate = Panel.number(run["orders_per_second"].number ?? 0) + "/s"
      return ["accepted", "final"].map { kind in
        Panel.Series(
          "\(kind), " + (run["rate"].integer == 0 ? "full rate (\(rate))" : rate),
          ["p50", "p99", "p999", "max"].map { run["\(kind)_us_\($0)"].number.map { $0 / 1_000 } })
      }
    }
    return drawn(
      "latency-and-rate.svg", "How long an order takes, at the full rate and below it", ["replicate"],
      [
        Panel(
          "From when an order was due (full rate: sent) until one disk has it (accepted), until it is final everywhere",
          x: "percentile of orders", y: "time, ms", categories: Self.percentiles, yScale: .logarithmic, series)
      ])
  }

  private var oneByOne: Drawn {
    let tree = result("latency")
    let own = tree?["rialto"]
    let peers = tree?["peers"].items ?? []
    let names =
      ["sync of 100 bytes", "Rialto, accepted", "Rialto, final"]
      // NATS syncs each write here.
      + peers.map { Self.shortName(of: $0["system"].text == "nats" ? "nats-synced" : $0["system"].text ?? "") }
    func values(_ suffix: String) -> [Double?] {
      [
        tree?["sync"]["\(suffix)_us"].number, own?["accepted_\(suffix)_us"].number, own?["final_\(suffix)_us"].number,
      ] + peers.map { $0["\(suffix)_us"].number }
    }
    return drawn(
      "one-by-one.svg", "One operation at a time, nothing else to do", ["latency"],
      [
        Panel(
          "Until it is on a majority's disks; accepted: on one", x: "what is waited for", y: "time, µs",
          categories: names, yScale: .logarithmic,
          [Panel.Series("p50", values("p50")), Panel.Series("p99", values("p99"))])
      ])
  }

  // MARK: Costs

  private var stageCosts: Drawn {
    let stages = result("stages")?["stages"].items ?? []
    let names = stages.map { $0["stage"].text ?? "" }
    func values(_ name: String, times: Bool) -> [Double?] {
      stages.map { stage in stage[name].number.map { $0 / 1_000 * (times ? stage["times"].number ?? 1 : 1) } }
    }
    return drawn(
      "stages.svg", "What an order costs, stage by stage, and the least that it could", ["stages"],
      [
        Panel(
          "Each stage alone, once; its floor was measured right after it", x: "stage", y: "CPU an order, ns",
          categories: names, yScale: .logarithmic,
          [
            Panel.Series("the stage", values("order_ps", times: false)),
            Panel.Series("its floor", values("floor_ps", times: false)),
          ]),
        Panel(
          "As often as a cluster of three does it for one order", x: "stage", y: "CPU an order, three nodes, ns",
          categories: names,
          [
            Panel.Series("the stage", values("order_ps", times: true)),
            Panel.Series("its floor", values("floor_ps", times: true)),
          ]),
      ])
  }

  private var historyCosts: Drawn {
    let points = result("stages")?["history"].items ?? []
    func curve(_ name: String, by divisor: Double) -> [(x: Double, y: Double)] {
      points.compactMap { point in
        guard let x = point["entries"].number, let y = point[name].number else { return nil }
        return (x, y / divisor)
      }
    }
    return drawn(
      "history.svg", "What an order costs when much has gone before", ["stages"],
      [
        Panel(
          "One node: the replica's step, and the log on disk", x: "entries of history", y: "CPU an order, ns",
          xScale: .logarithmic,
          [
            Panel.Series("core: submit to final", points: curve("core_ps", by: 1_000)),
            Panel.Series("log: SQLite, synced", points: curve("store_ps", by: 1_000)),
          ]),
        Panel(
          "Memory of that process", x: "entries of history", y: "resident, MiB", xScale: .logarithmic,
          [Panel.Series("resident", points: curve("resident_bytes", by: 1_048_576))]),
      ])
  }

  private var engine: Drawn {
    let tree = result("engine")
    let flows = tree?["flows"].items ?? []
    let scale = tree?["scale"].items ?? []
    let latency = tree?["latency"]
    func percentiles(_ side: String) -> [Double?] {
      ["p50", "p99", "p999"].map { latency?[side]["\($0)_ns"].number }
    }
    return drawn(
      "engine.svg", "The matching engine alone, beside a plain C++ book in the same run", ["engine"],
      [
        Panel(
          "Flows made from the seed; journal and marks on (the C++ book has neither; it does not know all of 'mixed')",
          x: "flow", y: "million operations a second", categories: flows.map { $0["flow"].text ?? "" },
          [
            Panel.Series("Rialto", flows.map { $0["operations_per_second"].number.map { $0 / 1e6 } }),
            Panel.Series(
              "C++: std::map, std::list", flows.map { $0["reference_operations_per_second"].number.map { $0 / 1e6 } }),
          ]),
        Panel(
          "Single operations of the flow 'normal'", x: "percentile of operations", y: "time, ns",
          categories: ["p50", "p99", "p99.9"],
          [Panel.Series("Rialto", percentiles("engine")), Panel.Series("C++", percentiles("reference"))]),
        Panel(
          "An operation among so many resting orders", x: "resting orders", y: "CPU an operation, ns",
          xScale: .logarithmic,
          [
            Panel.Series(
              "Rialto",
              points: scale.compactMap { item in
                guard let x = item["orders"].number, let y = item["operation_ps"].number else { return nil }
                return (x, y / 1_000)
              })
          ]),
      ])
  }

  // MARK: Spreading

  func points(_ step: String) -> [JSONTree] { result(step)?["points"].items ?? [] }

  private var floors: Drawn {
    let points = points("spread") + points("loss")
    let names = points.map { point in
      let loss = (point["loss_per_million"].number ?? 0) / 10_000
      return "\(point["nodes"].integer ?? 0)" + (loss > 0 ? ", \(Panel.number(loss)) % lost" : "")
    }
    func values(_ name: String) -> [Double?] { points.map { $0[name].number.map { $0 / 100 } } }
    return drawn(
      "floor.svg", "What spreading an entry costs, against one copy for each node", ["spread", "loss"],
      [
        Panel(
          "1 is the floor: each node but the author gets each payload once", x: "nodes, frames lost",
          y: "times the floor", categories: names,
          [
            Panel.Series("copies of a payload a node", values("copies_percent")),
            Panel.Series("bytes for spreading", values("bytes_percent")),
            Panel.Series("with the rounds' digests", values("all_bytes_percent")),
          ])
      ])
  }

  private func curves(_ step: String, by name: String, divisor: Double) -> [Panel.Series] {
    let points = points(step)
    return [("p50", "p50_us"), ("p99", "p99_us"), ("max", "max_us")].map { title, column in
      Panel.Series(
        title,
        points: points.compactMap { point in
          guard let x = point[name].number, let y = point[column].number else { return nil }
          return (x / divisor, y / 1_000)
        })
    }
  }

  private var sweeps: Drawn {
    let time = "time until all have it, ms"
    let topologies = points("topology")
    func values(_ name: String, _ divisor: Double) -> [Double?] {
      topologies.map { $0[name].number.map { $0 / divisor } }
    }
    let fanouts = points("fanout")
    return drawn(
      "sweeps.svg", "How the spreading of an entry depends on the network (simulated; a round is 100 ms)",
      ["sizes", "fanout", "latencies", "rates", "topology"],
      [
        Panel(
          "Number of nodes", x: "nodes", y: time, xScale: .logarithmic, curves("sizes", by: "nodes", divisor: 1)),
        Panel(
          "Fanout, 100 nodes", x: "links that a node pushes to", y: time, curves("fanout", by: "fanout", divisor: 1)),
        Panel(
          "Copies and fanout, 100 nodes", x: "links that a node pushes to", y: "copies of a payload a node",
          [
            Panel.Series(
              "copies",
              points: fanouts.compactMap { point in
                guard let x = point["fanout"].number, let y = point["copies_percent"].number else { return nil }
                return (x, y / 100)
              })
          ]),
        Panel(
          "Latency of a link, 100 nodes", x: "one way, ms", y: time,
          curves("latencies", by: "latency_us", divisor: 1_000)),
        Panel(
          "Rate, 100 nodes", x: "entries a second", y: time, xScale: .logarithmic,
          curves("rates", by: "rate", divisor: 1)),
        Panel(
          "Topology, 49 nodes", x: "links", y: time, categories: topologies.map { $0["topology"].text ?? "" },
          yScale: .logarithmic,
          [
            Panel.Series("p50", values("p50_us", 1_000)), Panel.Series("p99", values("p99_us", 1_000)),
            Panel.Series("max", values("max_us", 1_000)),
          ]),
      ])
  }

  private var repairs: Drawn {
    let repairs = result("repair")?["repairs"].items ?? []
    func curve(_ name: String, by divisor: Double) -> [(x: Double, y: Double)] {
      repairs.compactMap { repair in
        guard let x = repair["missing"].number, let y = repair[name].number else { return nil }
        return (x, y / divisor)
      }
    }
    return drawn(
      "repair.svg", "Anti-entropy between two nodes, one of which lacks entries", ["repair"],
      [
        Panel(
          ConvergeReport.repairTerms, x: "entries that are missing", y: "bytes sent", xScale: .logarithmic,
          yScale: .logarithmic,
          [
            Panel.Series("all bytes", points: curve("bytes", by: 1)),
            Panel.Series("payload: the floor", points: curve("payload_bytes", by: 1)),
          ])
      ])
  }

  // MARK: Members and differences

  private var members: Drawn {
    let detect = result("detect")
    let rounds = detect?["rounds"].items ?? []
    let join = result("join")
    let joins = join?["rounds"].items ?? []
    return drawn(
      "members.svg", "Members that come and go", ["detect", "join"],
      [
        Panel(
          "A member \(detect?["fault"].text == "pause" ? "stands still" : "is killed"): until the first has noticed, "
            + "until it is given up, until all go on without it",
          x: "round: the victim", y: "time, ms",
          categories: rounds.enumerated().map { "\($0 + 1): \($1["victim"].text ?? "")" },
          [
            Panel.Series("noticed", rounds.map { $0["noticed_ms"].number }),
            Panel.Series("given up", rounds.map { $0["given_up_ms"].number }),
            Panel.Series("known to all", rounds.map { $0["known_ms"].number }),
          ]),
        Panel(
          "A node joins while orders are taken", x: "round", y: "time, ms",
          categories: joins.indices.map { "\($0 + 1)" },
          [
            Panel.Series("until it is a member", joins.map { $0["joined_ms"].number }),
            Panel.Series("finality paused", joins.map { $0["pause_ms"].number }),
            Panel.Series("slowest acceptance meanwhile", joins.map { $0["accepted_ms_max"].number }),
          ]),
      ])
  }

  private var differences: Drawn {
    let points = result("diff")?["scale"].items ?? []
    let kinds = result("diff")?["kinds"].items ?? []
    /// Bars for each kind of damage.
    func panel(_ title: String, _ y: String, _ columns: [(name: String, column: String)]) -> Panel {
      Panel(
        title, x: "what was done", y: y, categories: kinds.map { $0["kind"].text ?? "" },
        columns.map { item in Panel.Series(item.name, kinds.map { $0[item.column].number }) })
    }
    func curve(_ name: String) -> [(x: Double, y: Double)] {
      points.compactMap { point in
        guard let x = point["entries"].number, let y = point[name].number else { return nil }
        return (x, y)
      }
    }
    return drawn(
      "diff.svg", "Finding the first difference between two histories", ["diff"],
      [
        Panel(
          "Questions asked", x: "entries of history", y: "questions, at most", xScale: .logarithmic,
          [Panel.Series("questions", points: curve("exchanges_max"))]),
        Panel(
          "Bytes exchanged", x: "entries of history", y: "bytes, at most", xScale: .logarithmic,
          [Panel.Series("bytes", points: curve("bytes_max"))]),
        Panel(
          "Time, every hash computed from stored bytes", x: "entries of history", y: "time, ms",
          xScale: .logarithmic, yScale: .logarithmic, [Panel.Series("slowest", points: curve("ms_max"))]),
        panel("Questions asked, by kind of damage", "questions, at most", [("questions", "exchanges_max")]),
        panel("Time to find it, by kind of damage", "time, ms", [("median", "ms_median"), ("slowest", "ms_max")]),
        panel(
          "Nodes that run find and mend it by themselves", "time since the damage, median, ms",
          [("found", "found_ms_median"), ("healed", "healed_ms_median")]),
      ])
  }
}
