import ArgumentParser
import CommandSupport
import Experiments
import PeerSystems

extension BenchCommand {
  enum SickPeer: String, CaseIterable, ExpressibleByArgument, Sendable {
    case etcd
  }

  struct Sick: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "sick",
      abstract: "Measure how one faulty node of three affects the other two, compared with etcd.",
      discussion: """
        Starts three node processes and sends \(rate) orders per second through two of them, without waiting for \
        responses. After two healthy seconds, a fault is injected into the third node:
          term        SIGTERM
          kill        kill -9
          stop        SIGSTOP
          cut-in      messages to it are lost
          cut-out     messages from it are lost
          stutter     it is stopped for \(Sickness.stutterMilliseconds) ms of every second
          slow-disk   each fsync of its journal takes \(Sickness.syncMilliseconds) ms more

        A gap is the time from one final response to the next; it is 5 ms in a healthy cluster. After the fault the \
        node returns, and every order that was final is looked up on all three nodes. Each run has a new cluster.

        Three etcd members then receive puts of 100 bytes in the same way, once with the fault at a follower and once \
        at the leader. etcd comes from Scripts/peers, or from the PATH. It is tested only with the faults that are \
        signals.

        Goals, for the median round: no gap exceeds 40 ms (term), 60 ms (kill) or 120 ms (other faults). slow-disk \
        causes at most one long gap. The median latency is at most 1.5 times that of the healthy cluster. A missed \
        goal is shown, but is a failure only with --strict. The default run takes about two minutes.

        \(SickReport.fields.help)

        Examples:
          rialto bench sick --json
          rialto bench sick --fault kill --fault stop --rounds 5 --skip etcd

        Exit codes: 0 done; 1 a final order was lost, an order got no final response, the node did not return, the \
        nodes do not hold the same book at the end, or the run was interrupted; 2 the benchmark could not run.
        """)

    @Option(
      name: .customLong("fault"),
      help: ArgumentHelp("Only this fault; once for each. (default: all)", valueName: "fault"))
    var chosen: [Sickness] = []
    @Option(help: "Runs of each fault.") var rounds = 1
    @Option(help: "How long each fault lasts.") var seconds = 4
    @Option(name: .customLong("skip"), help: ArgumentHelp("Leave a peer out.", valueName: "peer"))
    var skipped: [SickPeer] = []
    @Option(help: .peers) var peers: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    var faults: [Sickness] { Sickness.allCases.filter { chosen.isEmpty || chosen.contains($0) } }

    func validate() throws {
      try require("--rounds", rounds, in: 1...100)
      try require("--seconds", seconds, in: 1...600)
    }

    func review(_ options: inout OptionReview) {
      options.ignores("peers", if: !skipped.isEmpty, "with --skip etcd")
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        // Fails here rather than after the first run.
        if skipped.isEmpty { _ = try PeerPrograms(directory: peers).path(of: "etcd") }
        var report = SickReport(plan: self)
        for round in 1...rounds {
          for fault in faults {
            for victim in SickReport.Victim.allCases where victim == .rialto || skipped.isEmpty {
              guard report.obstacle(fault, victim) == nil else { continue }
              let run = try await measure(SickReport.Run(fault: fault, victim: victim, round: round))
              Output.note(run.text)
              report.runs.append(run)
            }
          }
        }
        return report
      }
    }
  }
}
