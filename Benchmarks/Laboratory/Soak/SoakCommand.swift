import ArgumentParser
import CommandSupport
import Experiments
import Foundation
import Storage

extension BenchCommand {
  struct Soak: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "soak",
      abstract: "Run customers, an operator and faults together on a secure cluster, and check every answer.",
      discussion: """
        Starts secure nodes and a separate gateway. Customers use every order type over the native protocol, HTTP and \
        FIX, and one account is hostile. An operator deposits, withdraws, freezes accounts, changes trading terms, \
        rotates keys, backs up and exports. The nodes keep \(SoakServers.keepSeconds) s of history, and \
        remember transfer ids for \(SoakVenue.retentionSeconds) s once all of them are upgraded. Meanwhile the \
        nodes are killed, paused, partitioned in one or both directions, and replaced. Their disks fill up, stall, and \
        lose writes that were not fsynced. Customers keep querying the faulty node.

        The checker sees only the responses that the clients received. Nothing final may be lost, changed, duplicated \
        or reported as not found. A stop that is moved must be neither lost nor doubled. A transfer id may \
        take effect again only after its retention. Each account's own \
        bookkeeping must equal its balances and its statements, and all exports must be equal.

        The seed chooses requests and faults, but real processes never repeat their timing. So a failed run keeps its \
        files, and prints their location.

        Goals, for runs of at least \(SoakReport.levelSecondsMin) seconds: memory, open files and disk use level off. \
        A missed goal is a failure only with --strict.

        \(SoakReport.fields.help)

        Examples:
          rialto bench soak
          rialto bench soak --seconds 3600 --seed 7 --strict
          rialto bench soak --seconds 600 --nodes 5 --upgrade-from old/rialto
          rialto bench soak --seconds 10 --plant rollback

        Exit codes: 0 all checks passed; 1 a violation, or a server exited by itself or did not recover; 2 the \
        benchmark could not run.
        """)

    @Option(help: "How long the customers trade.") var seconds = 60
    @Option(help: "Nodes, from 3 to 9.") var nodes = 3
    @Option(help: "Maximum requests per second of all customers together, from 10 to 1,000.") var rate = 60
    @Option(help: "Seed of the requests and the faults.") var seed: UInt64 = 1
    @Option(
      help: ArgumentHelp(
        "Begin with this released rialto, and upgrade one server at a time after a quarter of the run.",
        valueName: "path"))
    var upgradeFrom: String?
    @Option(
      help: """
        Instead of the usual faults, plant one that the run must report: all disks roll back, a deposit comes from \
        nowhere, or one node stores wrong prices.
        """)
    var plant: PlantedFault?
    @Option(help: ArgumentHelp("The rialto to test. (default: the one beside this program)", valueName: "path"))
    var program: String?
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    /// The checker holds the whole history in memory.
    private static let requestsMax = 2_000_000

    func validate() throws {
      try require("--nodes", nodes, in: 3...9)
      try require("--rate", rate, in: 10...1_000)
      try require("--seconds at this --rate", seconds, in: 1...Self.requestsMax / rate)
      try require(program: program, "--program")
      try require(program: upgradeFrom, "--upgrade-from")
      guard plant == nil || upgradeFrom == nil else {
        throw ValidationError("Give --plant or --upgrade-from, not both.")
      }
    }

    func run() async throws {
      guard Program.onPath("prlimit") != nil else {
        throw CommandError("full disks need the program prlimit", advice: "Install the package util-linux.")
      }
      if let dir, (try? FileManager.default.contentsOfDirectory(atPath: dir))?.isEmpty == false {
        throw CommandError("\(dir) is not empty", advice: "Name another --dir, or remove it.")
      }
      let directory = Scratch.place(dir)
      try await output.report(seed: seed, isStrict: strict) {
        let servers = try await SoakServers(
          nodes: nodes, program: program ?? Program.rialto.path(), oldProgram: upgradeFrom, directory: directory)
        let run = SoakRun(servers: servers, seconds: seconds, rate: rate, seed: seed, planted: plant)
        do {
          let report = try await Experiment.cleaningUp(run.run, finally: servers.killAll)
          if !report.isGood { keep(directory) }
          return report
        } catch {
          if !(error is ExitCode) { keep(directory) }
          throw error
        }
      }
    }

    /// The temporary directory goes with this process.
    private func keep(_ directory: String) {
      let place = dir ?? "\(ScratchLocation.parent)/rialto-soak-\(UUID().uuidString.prefix(8))"
      if dir != nil || rename(directory, place) == 0 {
        Output.note("the run failed; its files and logs are in \(place)")
      }
    }
  }
}
