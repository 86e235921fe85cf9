import ArgumentParser
import ClusterCommands
import CommandSupport
import Foundation
import Logging
import Provisioning
import Reports
import Server
import Synchronization
import TraderCommands

/// The process of `rialto peer`: it runs a node of a local cluster in the foreground, trades, and prints events until a
/// signal ends it.
final class PeerProcess: Sendable {
  /// Outlines that wait for the story.
  private static let outlinesMax = 256
  /// People press Ctrl-C twice. The second must not end a leave, or the others may lose their quorum.
  private static let graceSeconds = 3
  /// Longer than `RemovalCheck` waits for the others.
  private static let cleanUpSecondsMax = 8
  /// A shell that exits sends a suspended job both SIGTERM and SIGHUP, in either order.
  private static let hangUpTime = Duration.milliseconds(100)

  private let directory: ClusterDirectory
  private let seat: ClusterDirectory.Seat
  /// The nodes that were running at the start.
  private let found: [String]
  private let node: NodeProcess
  private let signals: StopSignals
  /// Yields the stop signals, and ends when the node has stopped.
  private let end = AsyncStream.makeStream(of: Int32.self)
  private let hasStopped = Atomic(false)
  private let outline = LatestOutline()
  private let outlines = AsyncStream.makeStream(of: NodeOutline.self, bufferingPolicy: .bufferingNewest(outlinesMax))

  /// Holds the cluster's lock until the node listens, so that the next peer finds it.
  init(in directory: ClusterDirectory, logger: Logger) async throws {
    try directory.claim(making: true)
    defer { directory.release() }
    signals = StopSignals(graceSeconds: Self.graceSeconds) { [end = end.continuation] in end.yield($0) }
    let seat = try directory.takeSeat()
    let found = try directory.running().map(\.name)
    (self.directory, self.seat, self.found) = (directory, seat, found)
    Output.result(PeerStory.opening(seat, found: found, in: directory.path))
    let report: @Sendable (NodeOutline) -> Void = { [outline, outlines = outlines.continuation] in
      outline.value = $0
      outlines.yield($0)
    }
    do {
      node = try await directory.launch(seat.name) { arguments in
        let node = try await NodeProcess(starting: try NodeCommand.parse(arguments)) { configuration in
          (configuration.logger, configuration.onOutline, configuration.onWaitAtStart) = (logger, report, nil)
        }
        let record = try node.register()
        return (node, record.http, record.fix)
      }
    } catch {
      // With a store it may have joined, and the next peer resumes it.
      if seat.role == .joiner, !directory.exists(directory.node(seat.name).storePath) {
        try directory.delete(seat.name)
      }
      guard seat.role == .resumed, !found.isEmpty else { throw error }
      throw CommandError(
        "\(seat.name) does not start: \(error)",
        advice: "To continue without it, run `rialto cluster remove \(seat.name)\(directory.option)`.")
    }
  }

  func run(every: TimeSpan) async throws {
    let page = directory.node(seat.name).running?.http.map { ", page http://\($0)/" } ?? ""
    Output.result("listening on \(node.server.address)\(page)")
    let stopped = Task {
      defer {
        hasStopped.store(true, ordering: .releasing)
        end.continuation.finish()
      }
      try await node.waitUntilStopped()
    }
    let trader = try SelfTrader(
      at: node.server, outline, symbol: Instruments.defaultSymbol, every: every, seed: .random(in: 0 ... .max)
    ) { Output.result($0) }
    let tasks: [Task<Void, Never>?] = [
      Task { await narrate() }, Task { await watchQuorum() }, Task { await watchVerdict() }, trader.start(),
    ]
    let isToLeave = await waitForEnd()
    await tasks.end()
    defer { signals.cancel() }
    if isToLeave { return try await leave(stopped) }
    try await stop(stopped)
    let files = directory.node(seat.name)
    let hasLeft = LeftFile(in: files.path).exists
    Output.result(
      seat.name + (hasLeft ? " left the cluster; its files stay in \(files.path)" : " stopped without leaving"))
  }

  /// - Returns: whether a signal asks the peer to leave; false after SIGTERM, or if the node has stopped.
  private func waitForEnd() async -> Bool {
    for await signal in end.stream {
      guard signal == SIGTERM else { return true }
      Task {
        try await Task.sleep(for: Self.hangUpTime)
        end.continuation.finish()
      }
    }
    return false
  }

  /// Another command may have ended the node already.
  private func stop(_ stopped: Task<Void, any Error>) async throws {
    if !hasStopped.load(ordering: .acquiring) { node.stop() }
    try await stopped.value
  }

  private func narrate() async {
    var story = PeerStory(found: found)
    for await outline in outlines.stream { story.lines(for: outline).forEach(Output.result) }
  }

  private func watchQuorum() async {
    var watch = QuorumWatch(command: "rialto peer" + directory.option)
    repeat {
      let outline = outline.value
      if let line = watch.line(for: outline, lacking: (try? directory.nodesLackingForQuorum()) ?? 0) {
        Output.result(line)
      }
    } while (try? await Task.sleep(for: QuorumWatch.interval)) != nil
  }

  private func watchVerdict() async {
    let survey = ClusterSurvey(seeds: [], demo: ClusterControls(path: directory.path))
    var watch = VerdictWatch()
    while (try? await Task.sleep(for: VerdictWatch.interval)) != nil {
      let verdict = await survey.look().verdict
      if !Task.isCancelled { watch.lines(for: verdict).forEach(Output.result) }
    }
    await survey.close()
  }

  /// The cluster's lock stays taken until the process ends, so that the next peer does not count on this one.
  private func leave(_ stopped: Task<Void, any Error>) async throws {
    Output.result("leaving")
    await node.closeGateway()
    let departure = PeerDeparture(name: seat.name, directory: directory, server: node.server, outline: outline)
    if let obstacle = await departure.leave() {
      try await stop(stopped)
      return Output.result(words(for: obstacle))
    }
    // A node can leave although its disk is stalled. The rest needs that disk, and must not keep the lock for ever.
    DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(Self.cleanUpSecondsMax)) { [name = seat.name] in
      Output.result("\(name) left the cluster; its files stay, because removing them takes too long")
      Output.end(.good)
    }
    try await stopped.value
    if let obstacle = try await RemovalCheck(name: seat.name, directory: directory).obstacle() {
      throw ExitCode.notGood(obstacle.message, advice: obstacle.advice)
    }
    try directory.delete(seat.name)
    Output.result("\(seat.name) left the cluster")
  }

  private func words(for obstacle: PeerDeparture.Obstacle) -> String {
    let resumes = "`rialto peer\(directory.option)` resumes it"
    return switch obstacle {
    case .last: "\(seat.name) was the last peer; \(directory.path) keeps the book"
    case .notJoined: "\(seat.name) stopped before it had joined; \(resumes)"
    case .other(let cause): "\(seat.name) cannot leave: \(cause). It stopped and stays a member; \(resumes)"
    }
  }
}
