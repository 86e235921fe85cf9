import Server

/// Reports when a peer loses or regains its quorum, with advice on how to restore the quorum.
struct QuorumWatch {
  static let interval = Duration.milliseconds(250)
  /// Running nodes find each other within this many checks.
  private static let quietChecks = 8

  private let command: String
  private var checksWithoutQuorum = 0
  private var shown: String?

  /// - Parameter command: the one that starts a peer of this cluster.
  init(command: String) { self.command = command }

  /// Called every `interval`.
  /// - Parameter lacking: how many more nodes must run for a quorum; nil if members may run on other machines.
  mutating func line(for outline: NodeOutline, lacking: @autoclosure () -> Int?) -> String? {
    guard !outline.hasQuorum else {
      checksWithoutQuorum = 0
      return shown.take().map { _ in "the quorum is back" }
    }
    let lacking = lacking()
    let isCertain = (lacking ?? 0) > 0
    checksWithoutQuorum = isCertain ? 0 : checksWithoutQuorum + 1
    guard isCertain || checksWithoutQuorum > Self.quietChecks else { return nil }
    let line =
      switch lacking {
      case nil: "no quorum: check the network, or resume the unreachable peers with `rialto peer` on their machines"
      case 0?: "no quorum: enough peers run, but some are partitioned or paused"
      case let count?: "no quorum: start \(count) more \(count == 1 ? "peer" : "peers") with `\(command)`"
      }
    return exchange(&shown, with: line) == line ? nil : line
  }
}
