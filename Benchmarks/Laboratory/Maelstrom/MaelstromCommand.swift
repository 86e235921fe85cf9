import ArgumentParser
import CommandSupport
import Commands
import Formats
import Glibc

/// `rialto maelstrom`: the gossip of a node behind the Maelstrom protocol.
struct MaelstromCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "maelstrom",
    abstract: "Run the gossip core as a node of a Maelstrom test.",
    discussion: """
      Reads messages as JSON lines on stdin and writes messages to stdout, until stdin ends. Handles init, topology, \
      broadcast (integers), read and echo. Each broadcast value becomes an entry in its node's log. The nodes \
      propagate the entries with the same gossip code and the same settings as `rialto node`. Nothing is stored on \
      disk, and batches carry no valid signature. The topology that Maelstrom suggests is ignored: all nodes are \
      connected.

      Examples:
        maelstrom test -w broadcast --bin rialto-maelstrom --node-count 25 \\
          --rate 100 --latency 100
      where rialto-maelstrom runs one of
        rialto maelstrom --fanout 24 --round-milliseconds 1000
        rialto maelstrom --fanout 4 --push-milliseconds 115 \\
          --announce-milliseconds 700 --round-milliseconds 4000

      Exit codes: 0 stdin has ended; 2 the node could not run.
      """)

  @OptionGroup var gossip: GossipOptions

  @Option(help: "Seed of the random choices; a node adds its index to it.") var seed: UInt64 = 1

  func run() throws {
    signal(SIGPIPE, SIG_IGN)
    let node = MaelstromNode(configuration: gossip.configuration, seed: seed)
    var loop = MaelstromLoop(node: node, write: Output.verbatim)
    try loop.run()
  }
}
