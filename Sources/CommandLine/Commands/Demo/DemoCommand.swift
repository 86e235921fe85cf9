import ArgumentParser
import ClusterCommands
import CommandSupport
import Foundation
import Server

struct DemoCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "demo", abstract: "Run an exchange with live markets and funded accounts, until Ctrl-C.",
    discussion: """
      Starts the nodes, three funded markets, a page with the HTTP and WebSocket API, and FIX on any free port. Then \
      it prints what to try. The page draws the nodes with their gossip links and books.

      Accounts 1 to 9 are yours; key and secret demo-7 trade for account 7. Each node has a market maker (accounts \
      from 101) and a taker (from 201). A maker's quotes are cancelled \(DemoTraders.cancelAfterSeconds) seconds after \
      its node fails. Account 0 receives the fees, and its key demo-0 is the admin. An order fills at most \
      \(DemoMarket.bandPercent) % worse than the last trade.

      Commands find the demo without --to or --dir, unless their directory has a rialto-cluster. Of several demos they \
      take the oldest, or the one whose directory is in RIALTO_CLUSTER.

      The files are in TMPDIR or /var/tmp. A node whose file reaches \(fileMegabytesDefault) MiB restarts from a \
      snapshot and forgets its old trades. However the demo ends, its nodes stop and its files are deleted.

      Examples:
        rialto demo
        rialto demo --nodes 9
        rialto demo --port 0 --json

      Exit codes: 0 it was stopped by a signal; 2 error.
      """)

  private static let fileMegabytesDefault = 256
  static let nodeCounts = 3...9

  @Option(help: "Number of nodes, 3 to 9.") var nodes = 3
  @Option(help: "Port of the page on 127.0.0.1; if it is taken, the next free one. 0 means any.")
  var port: UInt16 = 8080
  @Flag(help: "Print one line of JSON on stdout once the markets trade.") var json = false
  @Option(help: .hidden) var fileMegabytes = fileMegabytesDefault

  func validate() throws {
    guard Self.nodeCounts.contains(nodes) else {
      throw ValidationError("--nodes must be between 3 and 9. For other sizes, use `rialto cluster up`.")
    }
    guard (1...1_000_000).contains(fileMegabytes) else {
      throw ValidationError("--file-megabytes must be between 1 and 1,000,000.")
    }
  }

  func run() async throws {
    ConnectionLimits.raiseFilesMax()
    Output.progress("starting \(nodes) nodes…")
    let directory = try await DemoDirectory()
    let cluster = LocalCluster(directory: directory.cluster)
    do {
      try await StopSignals.cancelling {
        try await DemoRun(options: self, cluster: cluster).run()
      } cleanUp: { isInterrupted in
        Output.progress("")
        // Wait for a command that is starting a node, and keep later ones out.
        try? directory.cluster.claim()
        await cluster.end(removing: true)
        directory.dismissJanitor()
        if isInterrupted { Output.note("the demo has ended; its nodes are stopped and its files deleted") }
      }
    } catch let code as ExitCode where code == .notGood {
      // A signal is the usual way to end a demo.
    }
  }
}
