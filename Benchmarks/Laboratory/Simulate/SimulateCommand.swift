import ArgumentParser
import CommandSupport
import Experiments
import Formats
import Foundation
import Plots
import Scenarios
import Simulator

extension SimulationProfile.Name: ExpressibleByArgument {}

/// `rialto simulate`: runs complete nodes in virtual time, with injected faults.
struct SimulateCommand: ParsableCommand, ReviewsOptions {
  static let configuration = CommandConfiguration(
    commandName: "simulate",
    abstract: "Run a cluster in virtual time with random faults, and check its invariants.",
    discussion: """
      This is deterministic simulation testing: the real node code runs on a simulated disk, network and clock. The \
      seed determines everything, so the same seed gives the same run, bit for bit, in every process. For --seconds, \
      clients trade and faults are injected. Then all faults end, and the nodes must converge within a bounded time.

      The profile limits the faults that a seed may draw:
        calm     none
        network  one-way and full partitions, broken links, resets, pauses, loss
        links    only single links fail, some for a long time
        clocks   skew, drift, jumps
        shared-clock  one clock for all, set back while nodes come and go
        disks    slow, full, unreadable, failed fsyncs, flipped bits, wiped
        crashes  kills, power loss, pauses
        membership  leaves, joins, kills, wiped disks, pauses, partitions
        waves    nodes are stopped one after another and started in another
                 order; in the end a majority comes back first
        sick     single nodes are slow, flap, or are restarted
        swarm    a random subset of the above, except waves and shared-clock
        majority all stop, and three of five start again; 7,200 seeds in a
                 row have every order of both
        upgrade  nodes start on an older protocol version, and are upgraded in
                 turn
        damage   bits flip in books, fills are skipped, stored rows are lost
        liars    a member signs two versions of its log
        attestations  a member attests books that it does not have
        controls an operator freezes accounts and sets fees, caps, steps and
                 bands, among kills and partitions; always with funds
        protection  the same, and clients use take-profits, trailing stops and
                 lists, while nodes join from snapshots and are restored
        renames  the same, and amends give orders new client order ids

      With --funds, clients also deposit, withdraw, pay, set cancel-afters and trade two funded instruments with \
      insufficient balances, through several nodes at once. A seed has the same faults with and without --funds. \
      In swarm, upgrade, protection and renames, clients with funds also replace orders; --set replacements=0 or 1 \
      overrides that. An operator lets transfer ids expire after a second or two, and \
      clients resend them at all nodes. Without a hostile customer, signed requests reach two nodes. \
      --set retention=0 turns both off.

      A violation is reported with the last steps of all nodes and with a command that replays it. --shrink looks \
      for a smaller run that fails in the same way. --without, --commands and --set change what the seed draws; \
      --verbose prints the plan of faults with the indices that --without takes. --set takes, with commas between \
      them:
        \(settingLines)

      --scenario runs your own orders and schedule of faults instead. For each fault it prints the time until all \
      nodes agree, and the messages, bytes, corrections and void orders until then. docs/scenarios.md has the grammar:
        nodes 5
        latency 20ms
        at 0s  flow orders.csv rate 500
        at 1s  partition n1 n2 n3 | n4 n5 for 2s
        at 5s  kill n2 for 500ms

      Examples:
        rialto simulate --seed 7
        rialto simulate --seeds 200 --json
        rialto simulate --seed 7 --nodes 5 --profile crashes --verbose
        rialto simulate --seeds 200 --funds
        rialto simulate --seed 7 --shrink
        rialto simulate --seed 7 --seconds 5 --without 0-3,6 --set loss=0,skew=0
        rialto simulate --scenario faults.scenario

      Exit codes: 0 no violation; 1 a violation, or a scenario failed; 2 the run could not be started. A failed \
      precondition ends the process and prints its seed.
      """)

  static let seedsMax = 1_000_000
  static let jobsMax = 256

  private static let settingLines: String = {
    let words = ProfileSetting.allCases.map { setting in
      let unit = setting == .transport ? "stream, datagram" : setting.unit
      return setting.rawValue + (unit.isEmpty ? "" : " (\(unit))")
    }
    return Drawing.wrapped(words.joined(separator: ", "), columns: 72, indent: "  ").joined(separator: "\n")
  }()

  @Option(help: "Seed of the run, or the first one of several.") var seed: UInt64 = 1
  @Option(help: "Number of consecutive seeds to run, starting at --seed.") var seeds = 1
  @Option(help: "Number of nodes. By default each seed draws 3 to 7.") var nodes: Int?
  @Option(help: "Virtual seconds in which clients trade and faults happen.")
  var seconds = SimulationRecipe.secondsDefault
  @Option(help: "Which faults a seed may draw.") var profile: SimulationProfile.Name = .swarm
  @Flag(help: "Let clients move money and trade funded instruments.") var funds = false
  @Flag(
    inversion: .prefixedNo,
    help: "With --funds: let a customer flood all shared tables. By default, every third seed of swarm has one.")
  var hostile: Bool?
  @Option(help: ArgumentHelp("Faults of the plan to leave out, by index.", valueName: "i,j-k,…"))
  var without: String?
  @Option(help: "Stop the clients after this many commands.") var commands: Int?
  @Option(
    name: .customLong("set"),
    help: ArgumentHelp("Override settings that the seed draws.", valueName: "name=value,…"))
  var changes: [String] = []
  @Flag(help: "After a violation, look for a smaller run that fails in the same way.") var shrink = false
  @Option(help: "Maximum number of runs for --shrink.") var shrinkRuns = Shrinker.runsMaxDefault
  @Flag(help: "Print the last steps of all nodes, even if the run passes.") var timeline = false
  @Flag(help: "Print the plan of faults, or what happened after each step of a scenario.") var verbose = false
  @Option(help: "Seeds to run in parallel. The default is the number of processors.") var jobs: Int?
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  @Option(help: ArgumentHelp("Run a scenario script instead of a seed.", valueName: "file")) var scenario: String?
  @Option(help: "Instead of random faults, age a cluster to this many origins and measure restarts.") var origins: Int?

  func validate() throws {
    try require("--seeds", seeds, in: 1...Self.seedsMax)
    guard !seed.addingReportingOverflow(UInt64(seeds) - 1).overflow else {
      throw ValidationError("--seed and --seeds go beyond the largest seed, \(UInt64.max).")
    }
    try require("--nodes", nodes, in: SimulationRecipe.nodesAllowed)
    try require("--seconds", seconds, in: SimulationRecipe.secondsAllowed)
    guard SimulationRecipe.commandsAllowed.contains(commands ?? 1) else {
      throw ValidationError("--commands must be at least 1.")
    }
    try require("--jobs", jobs, in: 1...Self.jobsMax)
    try require("--shrink-runs", shrinkRuns, in: 1...1_000_000)
    if hostile != nil, !funds { throw ValidationError("--hostile and --no-hostile need --funds.") }
    if scenario != nil || origins != nil {
      let isChanged =
        scenario != nil && (seed != 1 || origins != nil) || seconds != SimulationRecipe.secondsDefault
        || profile != .swarm || funds
      let isRestricted = without != nil || commands != nil || nodes != nil || jobs != nil || !changes.isEmpty
      guard seeds == 1, !isChanged, !isRestricted, !shrink, !timeline, !verbose || scenario != nil else {
        if scenario == nil { throw ValidationError("--origins defines the whole run: add only --seed or --json.") }
        throw ValidationError(
          "A scenario defines the whole run: add only --verbose or --json, and set the rest in its file.")
      }
    }
    if seeds > 1 {
      if without != nil { throw ValidationError("--without is for one seed: each has its own plan of faults.") }
      if timeline { throw ValidationError("--timeline is for one seed; a failure always prints its timeline.") }
    }
  }

  func review(_ options: inout OptionReview) {
    options.ignores("shrink-runs", if: !shrink, "without --shrink")
    options.ignores("jobs", if: seeds == 1, "on a single seed")
  }

  func run() throws {
    if let scenario { return try runScenario(scenario) }
    if let origins { return try runAging(origins) }
    let summary = SimulateRun(plan: try plan()).run()
    if json { Output.result(summary.json.text) } else { summary.lines.forEach(Output.result) }
    if summary.exitCode != .good { throw summary.exitCode }
  }

  /// The runs that the options ask for.
  func plan() throws -> SimulatePlan {
    SimulatePlan(
      first: try firstRecipe(), seeds: seeds,
      jobs: min(seeds, jobs ?? ProcessInfo.processInfo.activeProcessorCount, Self.jobsMax),
      shrinkRunsMax: shrink ? shrinkRuns : nil, showsTimeline: timeline, isVerbose: verbose, isJSON: json)
  }

  /// The first seed's; the others differ from it in the seed only.
  func firstRecipe() throws -> SimulationRecipe {
    var recipe = SimulationRecipe(seed: seed, name: profile, nodes: nodes, seconds: seconds)
    recipe.hasFunds = funds
    recipe.isHostile = hostile
    recipe.commandsMax = commands
    do {
      for text in changes { recipe.overrides.merge(try ProfileSetting.parse(text)) { $1 } }
    } catch {
      throw CommandError("--set: \(error)", advice: "Give names and values such as --set loss=0,transport=stream.")
    }
    if let without {
      guard let indices = IndexList.parse(without) else {
        throw CommandError(
          "--without \(without) is not a list of indices",
          advice: "Give indices and ranges such as --without 0,3-5; --verbose prints the plan with them.")
      }
      recipe.without = indices
    }
    for index in 0..<UInt64(seeds) where !recipe.overrides.isEmpty || !recipe.without.isEmpty {
      var each = recipe
      each.seed = seed + index
      guard let complaint = each.complaint else { continue }
      throw CommandError(
        complaint, advice: "Give other values of --set or --without; --verbose prints what a seed draws.")
    }
    return recipe
  }
}
