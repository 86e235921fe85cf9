import CommandSupport
import ConvergeBenchmark
import Experiments
import Plots

/// The sections of the page that `bench all` writes. Each shows the charts that its benchmarks declare.
extension AllReport {
  struct Section {
    let title: String
    let steps: [String]
    /// Each file, without `.svg`, and the steps whose charts it shows.
    var pictures: KeyValuePairs<String, [String]> = [:]
    /// The titles of the tables that it shows. A section with a peer shows every comparison, won or lost.
    var tables: [String] = []
    var note = ""
  }

  private static let sweeps = ["sizes", "fanout", "latencies", "rates", "topology"]

  static var sections: [Section] {
    [
      Section(
        title: "Random order flow on three nodes", steps: ["cluster", "cluster-no-http"], tables: [clusterRun.title],
        note: "Each node has a gateway, except with `--no-http`. "
          + "The rows *single account, sustained* above are from other runs of the first command."),
      Section(
        title: "Plain limit orders, compared with other systems",
        steps: ["replicate", "reads", "five", "ten", "audit", "secure"],
        pictures: ["throughput": ["replicate"], "latency-and-rate": ["replicate"]], tables: ["Systems"],
        note: "This is Rialto's best case: one account, no client order ids, no cancels and no gateways. The other "
          + "systems store values of 100 bytes and match no orders. NATS receives them in batches, etcd in "
          + "transactions of 128, and Redis in pipelines. `Scripts/peers` downloads these systems. The report omits "
          + "any that was not installed."),
      Section(
        title: "Latency of a single order", steps: ["latency", "latency-secure"],
        pictures: ["one-by-one": ["latency"]], tables: ["The disk", "Rialto", "One operation at a time"]),
      Section(
        title: "Orders over HTTP and FIX", steps: ["http", "http-ten"], pictures: ["http": ["http"]],
        tables: [
          "One order at a time, until it is final", "Signed orders over HTTP, each answered when it is final",
          "The same orders over FIX", "nginx, with a constant response",
        ]),
      Section(
        title: "The matching engine", steps: ["engine"], pictures: ["engine": ["engine"]],
        tables: ["Throughput, in CPU time", "Latency in the flow 'normal', in wall time"]),
      Section(
        title: "Gossip among 25, 100 and 1,000 simulated nodes", steps: ["spread"],
        note: "The gossip code is real. The network and the clock are simulated."),
      Section(
        title: "Gossip with message loss", steps: ["loss", "loss-by-size"], pictures: ["floor": ["spread", "loss"]]),
      Section(title: "Gossip during and after a network partition", steps: ["partition"]),
      Section(
        title: "Gossip among 25 processes on loopback", steps: ["real"],
        tables: ["Propagation time, compared with Serf", "A network partition, while both sides receive orders"],
        note: "After measuring propagation, the benchmark partitions the cluster while both sides receive orders, and "
          + "then heals the partition. It also measures Serf, if Serf is installed."),
      Section(title: "Parameter sweeps of simulated gossip", steps: sweeps, pictures: ["sweeps": sweeps]),
      Section(
        title: "Anti-entropy", steps: ["repair"], pictures: ["repair": ["repair"]],
        tables: ["Anti-entropy between two nodes, from the first digest on"]),
      Section(
        title: "One faulty node of three, compared with etcd", steps: ["sick"], pictures: ["sick": ["sick"]],
        tables: ["Runs", "The longest gap between final responses, median of the rounds"]),
      Section(
        title: "Joins", steps: ["join", "join-short"],
        pictures: ["members": ["join"]]),
      Section(title: "Locating a difference between replicas", steps: ["diff"], pictures: ["diff": ["diff"]]),
      Section(
        title: "Larger clusters, real and simulated", steps: ["nodes-5", "nodes-13", "nodes-25", "scale"],
        tables: [clusterRun.title, "Clusters"]),
    ]
  }

  /// The tables of the benchmark that a step ran.
  static func tables(of step: BenchStepResult) -> [Table] {
    switch step.benchmark {
    case "run": [clusterRun]
    case "replicate" where step.command.contains("--single"): SingleOrderReport.fields.tables
    case "replicate": ReplicateReport.fields.tables
    case "http": HTTPReport.fields.tables
    case "engine": EngineBenchReport.fields.tables
    case "converge": ConvergeReport.fields.tables
    case "sick": SickReport.fields.tables
    case "join": JoinReport.fields.tables
    case "diff": DiffBenchReport.fields.tables
    case "scale": ScaleReport.fields.tables
    default: []
    }
  }

  /// `rialto cluster run` is a command of the product, which writes its own JSON.
  private static var clusterRun: Table {
    var table = Table("Local clusters") { [$0] }
    table.show("entries_per_second", "operations/s accepted")
    table.show("orders_per_second", "new orders/s among them")
    table.show("latency_us_p50", "accepted p50", .usAsMs)
    table.show("latency_us_p99", "accepted p99", .usAsMs)
    table.show("final_us_p50", "final p50", .usAsMs)
    table.show("final_us_p99", "final p99", .usAsMs)
    table.show("convergence_ms", "convergence after the last order", .ms)
    table.show("writers_dropped", "writers dropped")
    table.derive("order history lag, entries") { $0["workload"]["tables_behind"].number }
    table.note =
      "An operation is accepted once one node has it on disk. The client library sends the order flow, with up to "
      + "1,000 operations in flight at each node. Convergence is the time until all books are equal."
    return table
  }

  /// The pictures of a section that have something to show, by the names of their files.
  func figures(of section: Section) -> [(name: String, figure: Figure)] {
    section.pictures.compactMap { picture, names in
      let panels = names.compactMap(step).flatMap { step -> [Panel] in
        guard let result = JSONTree(step.output) else { return [] }
        return Self.tables(of: step).flatMap { $0.panels(result) }.filter { $0.picture == picture }.map(
          \.panel)
      }
      let footer = names.compactMap(step).footer(machine: machine, seed: seed)
      return panels.isEmpty ? nil : (picture + ".svg", Figure(section.title, panels, footer: footer))
    }
  }

  /// The paragraphs of a section: its commands with their workloads, then pictures and tables.
  func paragraphs(of section: Section) -> [String] {
    let steps = section.steps.compactMap(step)
    guard !steps.isEmpty else { return [] }
    let commands = zip(steps, [nil] + steps.map(\.workload)).map { step, previous -> String in
      let workload =
        step.workload.map { $0 == previous ? "<br>Same workload." : "<br>Workload: \(Grid.escaped($0))." } ?? ""
      return "- \(step.name): `\(step.command)`\(step.isGood ? "" : ": **failed**")\(workload)"
    }
    var paragraphs = ["## \(section.title)", commands.joined(separator: "\n")]
    let measured = steps.filter { JSONTree($0.output) != nil }
    guard !measured.isEmpty else { return paragraphs + ["Nothing was measured."] }
    for file in measured.compactMap(\.picture) {
      let missing = "The picture that this command draws, `\(file)`, is missing."
      paragraphs.append(pictures.contains(file) ? "![\(section.title)](\(file))" : missing)
    }
    paragraphs += figures(of: section).map { "![\(section.title)](\($0.name))" }
    let results = measured.compactMap { step in JSONTree(step.output).map { (step.name, $0) } }
    for title in section.tables {
      paragraphs += measured.flatMap(Self.tables).first { $0.title == title }?.markdown(results) ?? []
    }
    return paragraphs + [section.note].filter { !$0.isEmpty }
  }
}
