import CommandSupport
import RialtoClient
import Synchronization
import Workloads

/// Keeps the recorded markets at the playback's time, in rounds of a `PathDesk`.
///
/// One desk serves the whole cluster, and fails over to the next node after any error. A maker at each node would leave
/// stale quotes behind when its node fails, and those would trade at old prices.
final class PathTraders: Sendable {
  private static let roundMilliseconds = 250
  /// How long the desk waits for a node before it tries the next.
  private static let patienceMilliseconds: Int64 = 1_000
  /// After an outage or a pause of this process, it visits no prices that are older than this.
  private static let lagMillisecondsMax: Int64 = 2_000

  private let directory: ClusterDirectory
  private let bank: DemoBank
  private let outages = Mutex<[Range<Int64>]>([])

  init(_ directory: ClusterDirectory, _ bank: DemoBank) { (self.directory, self.bank) = (directory, bank) }

  /// The spans of recorded time that the desk has not walked, because of an outage.
  var skipped: [Range<Int64>] { outages.withLock { $0 } }

  /// Trades from a time of the exchange until the last file has ended, or the task is cancelled.
  func run(_ playback: Playback, since opening: Int64, at nodes: [String]) async throws {
    // Trades that are final have followed the paths until this time of the exchange.
    var (visitedUntil, attempt) = (opening, 0)
    var paused = AwakeClock().pausedTime
    defer {
      // Ctrl-C always cuts a round short. Only a longer lag is an outage.
      let end = min(.now, playback.end)
      if end - visitedUntil > (Task.isCancelled ? Self.lagMillisecondsMax : 0) {
        skip(playback.recorded(visitedUntil..<end))
      }
    }
    // The last round may fail for good.
    while visitedUntil < playback.end, attempt == 0 || .now < playback.end + Self.lagMillisecondsMax {
      let (node, directory, patience) = (nodes[attempt % nodes.count], directory, Self.patienceMilliseconds)
      if var desk = try? await PathDesk(
        bank, { try await directory.connect(node, as: $0, patienceMilliseconds: patience) })
      {
        var (since, wasInterrupted) = (visitedUntil, attempt > 0)
        while visitedUntil < playback.end {
          let pausedBefore = exchange(&paused, with: AwakeClock().pausedTime)
          if exchange(&wasInterrupted, with: false) || paused > pausedBefore {
            since = max(since, min(.now - Self.lagMillisecondsMax, playback.end))
          }
          let until = min(max(.now, since), playback.end)
          guard (try? await desk.follow(playback.recorded(since..<until), patienceMilliseconds: patience)) != nil
          else { break }
          skip(playback.recorded(visitedUntil..<since))
          (visitedUntil, since) = (until, until)
          try await Task.sleep(for: .milliseconds(Self.roundMilliseconds))
        }
      }
      attempt += 1
      try await Task.sleep(for: .milliseconds(20))
    }
  }

  private func skip(_ span: Range<Int64>) {
    guard !span.isEmpty else { return }
    outages.withLock { $0.append(span) }
    DemoNarrator.say(
      "skipped the recording from \(span.lowerBound.timeText) to \(span.upperBound.timeText), because the demo was "
        + "paused, or no node took its orders")
  }
}
