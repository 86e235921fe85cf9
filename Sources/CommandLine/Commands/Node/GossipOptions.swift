import ArgumentParser
import Gossip

/// The gossip options, shared by all commands that run or simulate nodes.
package struct GossipOptions: ParsableArguments {
  package init() {}

  @Option(
    help: """
      Gossip fanout. A node gossips with twice this many random peers. If it has at most this many peers, it pushes \
      its own entries to all of them.
      """
  )
  var fanout = 3
  @Option(help: "Milliseconds between anti-entropy rounds; each exchanges digests with a random peer.")
  var roundMilliseconds: UInt64 = 100
  @Option(help: "Milliseconds to buffer entries before pushing them to a peer; 0 sends each at once.")
  var pushMilliseconds: UInt64 = 0
  @Option(help: "Milliseconds to buffer announcements of new entries before sending them to a peer.")
  var announceMilliseconds: UInt64 = 50

  package func validate() throws {
    guard fanout >= 1 else { throw ValidationError("--fanout must be at least 1") }
    guard (1...10_000).contains(roundMilliseconds) else {
      throw ValidationError("--round-milliseconds must be between 1 and 10000")
    }
    guard pushMilliseconds <= 10_000, announceMilliseconds <= 10_000 else {
      throw ValidationError("--push-milliseconds and --announce-milliseconds must be at most 10000")
    }
  }

  package var configuration: GossipConfiguration {
    var configuration = GossipConfiguration()
    configuration.fanout = fanout
    configuration.roundMicroseconds = roundMilliseconds * 1_000
    configuration.pushMicroseconds = pushMilliseconds * 1_000
    configuration.announceMicroseconds = announceMilliseconds * 1_000
    return configuration
  }
}
