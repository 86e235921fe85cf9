import ArgumentParser
import CMemory
import CommandSupport
import Logging

struct PeerCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "peer",
    abstract: "Run a node of the local cluster that trades; start one in each terminal.",
    discussion: """
      The first peer creates a cluster. Each later peer restarts a member that is not running, or else joins as a new \
      member. Each peer places random orders for its own account, and prints its orders and fills. Peers listen on \
      loopback only, and `rialto cluster` commands work on them.

      A peer runs the lines that you type or pipe into it: `buy 0.5 @ 60000`, `sell 1 market`, `cancel ID`, `book`, \
      `orders`, `peers`, `random off` and `help`. It keeps running after the end of its input.

      With --share, the cluster is secure, and its peers listen on all addresses. The peer prints a line with which \
      other machines --join. Anyone who has that line is an admin. Later peers and commands on each machine need no \
      option.

      On Ctrl-C, or when its terminal closes, a peer leaves the cluster and deletes its own directory. The last peer \
      keeps the book for the next start. A peer that cannot leave stops and stays a member, as it does on SIGTERM. \
      Another Ctrl-C, at least three seconds after the first, ends the process at once.

      Examples:
        rialto peer
        rialto peer --every off
        rialto peer --share
        rialto peer --join
        rialto peer --every 200ms --log-level debug

      Exit codes: 0 the peer has left or stopped; 1 the other peers may lack its orders, so its files are kept; 2 error.
      """)

  @OptionGroup var place: DirectoryOption
  @OptionGroup var sharing: SharingOptions
  @Option(help: "Time between two random orders, such as 200ms, or off. (default: 1s)", transform: OrderInterval.parse)
  var every = OrderInterval()
  @Option(help: "Lowest level to log on stderr. debug shows gossip, and trace also digests.") var logLevel = "warning"

  func run() async throws {
    // First: once nine threads have a heap of their own, glibc ignores a limit on the number of heaps.
    rialto_memory_keep()
    let entry = try sharing.entry()
    Output.stopWaitingForReaders()
    let logger = try Logger.standardError(logLevel, isBrief: true)
    let directory = place.directoryWithoutDemo
    let process = try await PeerProcess(in: directory, entry: entry, logger: logger)
    try sharing.showLine(of: directory)
    try await process.run(every: every)
  }
}
