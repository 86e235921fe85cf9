import ArgumentParser
import CommandSupport
import Flow
import Formats
import Foundation
import OperatorCommands
import RialtoClient
import TraderCommands

package struct ClusterCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "cluster",
    abstract: "Run a cluster of local processes, for demos and experiments.",
    subcommands: [
      Run.self, Up.self, Status.self, Add.self, Remove.self, Pause.self, Resume.self, Partition.self, Heal.self,
      Corrupt.self,
      Kill.self, Restart.self, Down.self,
    ],
    defaultSubcommand: Run.self)

  package init() {}
}

extension ClusterCommand {
  struct Run: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "run",
      abstract: "Start nodes, trade, wait until they agree, print a summary and stop them.",
      discussion: """
        The order flow is 'random' (it runs for --seconds) or a CSV file in the format of 'rialto replay' (it runs to \
        the end). Operations go to the nodes round robin. Without --rate the run measures peak throughput: up to 1,000 \
        operations are in flight per node, and order history lags. With --pace tables it measures sustained \
        throughput, which keeps order history up to date on all nodes, and the latency until an operation is final. \
        A table shows each node's progress every second, or less often with ten nodes or more.

        At the end all nodes must have the same book and the same newest checkpoint, whose hash covers all orders and \
        fills. With a file, faults, --dir or --tables, their history tables are compared instead. After a busy \
        run, writing those tables takes longer than the run itself. If the flow moves money, every node must also pass \
        its audit of the balances.

        --scenario runs a file that sets the nodes, their latency, the order flow and a schedule of faults \
        (docs/scenarios.md). It ends with the table of `rialto simulate --scenario`: after each fault, the time until \
        the nodes agree, and the messages, bytes, corrections and void orders until then.

        Built-in scenarios of --chaos:
          kill       kills and restarts each node in turn while the flow runs
          partition  isolates a minority for the middle third of the flow; the flow
                     (6 s by default) continues until the partition has healed
          corrupt    after the flow (2 s by default), flips a bit in the book of
                     n2, awaits the repair, and shows what `rialto diff` says
        The last two send 500 operations per second, unless you give --rate, --pace tables or --causal.

        Examples:
          rialto cluster run --nodes 3 --seconds 20
          rialto cluster run --nodes 3 --seconds 20 --pace tables
          rialto cluster run --nodes 5 --fanout 2 --seed 7 --json
          rialto cluster run --nodes 3 --flow orders.csv
          rialto cluster run --nodes 3 --mix all
          rialto cluster run --nodes 3 --chaos kill
          rialto cluster run --nodes 5 --chaos partition
          rialto cluster run --scenario outage.scenario

        Exit codes: 0 all nodes hold the same book (and, after faults, every acknowledged order); 1 they do not, a \
        step of the scenario failed, or the run was interrupted; 2 error.
        """)

    @Option(help: "Nodes to run. (default: 3)") var nodes: Int?
    @Option(help: "Duration of a random flow, in seconds.") var seconds: Int?
    @Option(help: "'random', or a CSV file of operations, which keeps its order.") var flow = "random"
    @Option(help: "Order types of the random flow: basic, all (from four accounts), or protective (also lists).")
    var mix: RandomFlow.Mix = .basic
    @Flag(help: "Run the random flow with money: deposits first, then fees, and an audit at the end.") var funded =
      false
    @Option(help: "Operations per second, over all nodes. (default: as fast as they answer)") var rate: Int?
    @Option(help: FlowPace.help) var pace = FlowPace.answers
    @Option(help: "A node gossips with twice this many random peers. (default: 3)") var fanout: Int?
    @Option(help: "Seed of the random flow; if omitted, one is chosen and printed.") var seed: UInt64?
    @OptionGroup var order: FlowOrderOptions
    @Option(help: "A built-in scenario; see above.") var chaos: Chaos?
    @Option(help: ArgumentHelp("A file with the nodes, the order flow and the faults.", valueName: "file"))
    var scenario: String?
    @Option(
      help: "Keep the nodes' files in this directory. (default: a temporary one in TMPDIR or /var/tmp)",
      transform: DirectoryOption.plain)
    var dir: String?
    @Flag(name: .customLong("no-http"), help: "Start the nodes without HTTP and WebSocket.")
    var isWithoutHTTP = false
    @Flag(help: "Wait until the nodes' history tables are complete, and compare them.") var tables = false
    @Option(help: "Lowest level that nodes log to their files.") var logLevel = "warning"
    @OptionGroup(title: "Slow and unreachable nodes") var writers: WriterOptions
    @OptionGroup(title: "Flow files") var flowFile: FlowFileOptions
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    var nodeCount: Int { nodes ?? 3 }

    func validate() throws {
      if scenario != nil { try refuseWhatScenariosSet() }
      guard (1...ClusterDirectory.nodesMax).contains(nodeCount) else {
        throw ValidationError("--nodes must be between 1 and \(ClusterDirectory.nodesMax).")
      }
      for (name, value) in [("seconds", seconds), ("rate", rate), ("fanout", fanout)] {
        if let value, value < 1 { throw ValidationError("--\(name) must be at least 1.") }
      }
      try pace.check(rate: rate)
      if flow == "random" { try flowFile.checkUnused() }
      if mix != .basic || funded, flow != "random" {
        throw ValidationError("\(funded ? "--funded" : "--mix") applies only to a random flow.")
      }
      try chaos?.check(nodes: nodeCount, isRandom: flow == "random", isPlain: mix == .basic && !funded)
    }

    private func refuseWhatScenariosSet() throws {
      let given: KeyValuePairs<String, Bool> = [
        "--nodes": nodes != nil, "--seconds": seconds != nil, "--flow": flow != "random", "--mix": mix != .basic,
        "--funded": funded, "--rate": rate != nil, "--pace": pace != .answers, "--fanout": fanout != nil,
        "--seed": seed != nil, "--causal": order.causal, "--concurrent": order.concurrent, "--chaos": chaos != nil,
        "--drop-after": writers.given["--drop-after"] != nil, "--remove-after": writers.given["--remove-after"] != nil,
        "--format, --tick, --lot and --reuse-ids": (try? flowFile.checkUnused()) == nil,
      ]
      guard let name = given.first(where: { $0.value })?.key else { return }
      throw ValidationError("The file of --scenario sets the nodes, the order flow and the faults: leave \(name) out.")
    }

    func review(_ options: inout OptionReview) {
      options.ignores("mix", "seed", if: flow != "random", "with a file")
      options.ignores("flow", "mix", "pace", if: scenario != nil, "with --scenario")
      options.ignores("pace", if: rate != nil, "with --rate")
      options.ignores("format", if: flow == "random", "on a random flow")
    }

    func run() async throws {
      let summary = try await ClusterRun(options: self).run()
      if json { Output.result(summary.json.text) } else { summary.show() }
      if !summary.isGood { throw ExitCode.notGood }
    }
  }

  struct Status: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "status", abstract: "Show the nodes of a background cluster, and its verdict.")
    @OptionGroup var place: DirectoryOption
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func run() async throws {
      if try place.directory.running().isEmpty { throw try place.directory.nothingRuns }
      try await StatusCommand.show(place.directory, asJSON: json)
    }
  }

  struct Kill: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "kill", abstract: "Kill a node of a background cluster, as kill -9 does.")
    @Argument(help: "The node, such as n2.") var name: String
    @OptionGroup var place: DirectoryOption

    func run() async throws {
      let process = try place.claimed().signal(name, SIGKILL)
      try await ProcessTable.waitForEnd(process.pid, seconds: 5)
      Output.result("\(name) was killed")
    }
  }

  struct Restart: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "restart", abstract: "Start a node of a background cluster, stopping it first if it is running.")
    @Argument(help: "The node, such as n2.") var name: String
    @OptionGroup var place: DirectoryOption

    func run() async throws {
      let directory = try place.claimed([name])
      let process = try await StopSignals.cancelling {
        _ = try await directory.stop([name])
        return try await directory.start(name, attached: false)
      } cleanUp: { isInterrupted in
        guard isInterrupted else { return }
        _ = try await directory.stop([name])
        Output.note("interrupted; \(name) is not running")
      }
      Output.result("\(name) listens on \(process.places)")
    }
  }

  struct Down: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "down", abstract: "Stop a background cluster; its files stay unless you give --remove.")
    @OptionGroup var place: DirectoryOption
    @Flag(help: "Remove the directory, too.") var remove = false

    func run() async throws {
      let directory = place.directoryWithoutDemo
      try directory.claim()
      let names = remove ? directory.nodesOnDisk() : try directory.settings().names
      let ended = "\(try await directory.stop(names).count.counted("node")) stopped"
      if !remove {
        Output.result("\(ended); their files stay in \(directory.path)")
      } else if try directory.removeAll() {
        Output.result("\(ended), \(directory.path) removed")
      } else {
        Output.result("\(ended), their files removed; \(directory.path) stays because it holds other files")
      }
    }
  }
}

extension RunningNode {
  package var json: JSONLine { JSONLine(["name": name, "address": address, "pid": pid, "http": http, "fix": fix]) }

  func connect() async throws -> RialtoClient {
    guard let address = Address(address) else { throw CommandError("'\(address)' is not a valid address") }
    return try await NodeConnector.connect(to: address)
  }
}
