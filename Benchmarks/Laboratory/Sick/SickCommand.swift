import ArgumentParser
import CommandSupport
import Experiments
import Measuring
import PeerSystems

extension BenchCommand {
  enum SickPeer: String, CaseIterable, ExpressibleByArgument, Sendable {
    case etcd
  }

  struct Sick: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "sick",
      abstract: "Measure how one faulty node affects the others, compared with etcd.",
      discussion: """
        Starts --nodes processes and sends \(rate) orders per second through two of them, without waiting for \
        responses. After two healthy seconds, a fault is injected into the last node:
          term        SIGTERM
          kill        kill -9
          stop        SIGSTOP
          cut-in      messages to it are lost
          cut-out     messages from it are lost
          stutter     it is stopped for \(Sickness.stutterMilliseconds) ms of every second
          slow-disk   each fsync of its journal takes \(Sickness.syncMilliseconds) ms more
          overload    two busy threads for each processor slow all nodes; only with
                      --fault overload

        A gap is the time from one final response to the next; it is 5 ms in a healthy cluster. After the fault the \
        node returns, and every order that was final is looked up on all nodes. Each run has a new cluster.

        Three etcd members then receive puts of 100 bytes in the same way, once with the fault at a follower and once \
        at the leader. etcd comes from Scripts/peers, or from the PATH. It is tested only with the faults that are \
        signals.

        The report also says how soon the others suspect the node, and drop it as a writer. --idle measures only that, \
        without orders and without etcd. It takes the faults kill, stop and overload, and fails if a healthy member is \
        dropped or sealed.

        Goals, for the median round: no gap exceeds 40 ms (term), 60 ms (kill) or 120 ms (other faults). slow-disk \
        causes at most one long gap. The median latency is at most 1.5 times that of the healthy cluster. With --idle, \
        the first node suspects the fault within 1.5 s, and all have dropped the node within 2 s. A missed goal is \
        shown, but is a failure only with --strict. The default run takes about two minutes.

        \(SickReport.fields.help)

        Examples:
          rialto bench sick --json
          rialto bench sick --fault kill --fault stop --rounds 5 --skip etcd
          rialto bench sick --idle --nodes 25 --fault overload --seconds 600

        Exit codes: 0 done; 1 a final order was lost, an order got no final response, the node did not return, the \
        nodes do not hold the same book at the end, or the run was interrupted; 2 the benchmark could not run.
        """)

    @Option(
      name: .customLong("fault"),
      help: ArgumentHelp("Only this fault; once for each. (default: all but overload)", valueName: "fault"))
    var chosen: [Sickness] = []
    @Option(help: "Nodes. More than three need --idle or --skip etcd.") var nodes = 3
    @Flag(help: "Send no orders, and measure only how soon a fault is detected.") var idle = false
    @Option(help: "Runs of each fault.") var rounds = 1
    @Option(help: "How long each fault lasts.") var seconds = 4
    @Option(name: .customLong("skip"), help: ArgumentHelp("Leave a peer out.", valueName: "peer"))
    var skipped: [SickPeer] = []
    @Option(help: .peers) var peers: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    /// An idle cluster must detect these.
    static let detectable: [Sickness] = [.kill, .stop]

    var faults: [Sickness] {
      guard chosen.isEmpty else { return Sickness.allCases.filter(chosen.contains) }
      return idle ? Self.detectable : Sickness.allCases.filter { $0 != .overload }
    }

    var hasEtcd: Bool { skipped.isEmpty && !idle }
    /// Otherwise each fault lasts until it is detected.
    var isTimed: Bool { !idle || faults.contains(.overload) }

    func validate() throws {
      try require("--nodes", nodes, in: 3...64)
      guard nodes == 3 || !hasEtcd else { throw ValidationError("etcd runs on three members: add --skip etcd.") }
      guard !idle || faults.allSatisfy((Self.detectable + [.overload]).contains) else {
        throw ValidationError("--idle takes only the faults kill, stop and overload.")
      }
      try require("--rounds", rounds, in: 1...100)
      try require("--seconds", seconds, in: 1...600)
    }

    func review(_ options: inout OptionReview) {
      options.ignores("peers", if: !hasEtcd, "with --idle or --skip etcd")
      options.ignores("seconds", if: !isTimed, "with --idle, except on an overload")
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        // Fails here rather than after the first run.
        if hasEtcd { _ = try PeerPrograms(directory: peers).path(of: "etcd") }
        var report = SickReport(plan: self)
        for round in 1...rounds {
          for fault in faults {
            for victim in SickReport.Victim.allCases where victim == .rialto || hasEtcd {
              guard report.obstacle(fault, victim) == nil else { continue }
              let run = try await measure(SickReport.Run(fault: fault, victim: victim, round: round))
              Output.note(idle ? run.detectionText : run.text)
              report.runs.append(run)
            }
          }
        }
        return report
      }
    }
  }
}
