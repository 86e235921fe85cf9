import ClusterCommands
import CommandSupport
import Foundation
import Logging
import Provisioning
import Reports
import Resources
import RialtoClient
import RialtoPeer
import Server
import TraderCommands

/// The process of `rialto peer`: it adds signals, a live page, orders and output to a `PeerNode`.
final class PeerProcess: Sendable {
  /// Outlines that wait for the story.
  private static let outlinesMax = 256
  /// People press Ctrl-C twice. The second must not end a leave, or the others may lose their quorum.
  private static let graceSeconds = 3
  /// Longer than `RemovalCheck` waits for the others.
  private static let cleanUpSecondsMax = 8
  /// A shell that exits sends a suspended job both SIGTERM and SIGHUP, in either order.
  private static let hangUpTime = Duration.milliseconds(100)

  private let node: PeerNode
  private let page: PeerPage?
  private let logger: Logger
  private let signals: StopSignals?
  /// Yields the stop signals, and ends when the node has stopped.
  private let end: AsyncStream<Int32>.Continuation
  private let endings: AsyncStream<Int32>
  private let outlines: AsyncStream<NodeOutline>

  private var directory: ClusterDirectory { node.directory }
  private var seat: ClusterDirectory.Seat { node.seat }
  private var outline: LatestOutline { node.outline }

  init(in directory: ClusterDirectory, entry: PeerEntry = .local, logger: Logger) async throws {
    let (endings, end) = AsyncStream.makeStream(of: Int32.self)
    let (outlines, report) = AsyncStream.makeStream(
      of: NodeOutline.self, bufferingPolicy: .bufferingNewest(Self.outlinesMax))
    let memory = MemoryWatch(logger: logger, advice: NodeStatus.memoryAdvice)
    ConnectionLimits.raiseFilesMax()
    var signals: StopSignals?
    var page: PeerPage?
    node = try await PeerNode(in: directory, entry: entry, logger: logger) { seat, found in
      signals = StopSignals(graceSeconds: Self.graceSeconds) { end.yield($0) }
      Output.result(PeerStory.opening(seat, found: found, in: directory.path, isShared: directory.isShared))
    } adjust: { configuration in
      (configuration.memoryUse, configuration.reserveMemory) = ({ memory.use }, { memory.reserve($0) })
      configuration.onOutline = { [keep = configuration.onOutline] in
        keep?($0)
        report.yield($0)
      }
    } openGateway: { launch, configuration, server in
      page = try await PeerPage(launch, configuration, server)
      return (page?.gateway.http?.description, page?.gateway.fix?.description)
    }
    (self.page, self.logger, self.signals) = (page, logger, signals)
    (self.end, self.endings, self.outlines) = (end, endings, outlines)
  }

  func run(every: OrderInterval) async throws {
    Output.result("listening on \(node.server.listening)" + (node.record.http.map { ", page http://\($0)/" } ?? ""))
    Task {
      try? await node.waitUntilStopped()
      end.finish()
    }
    let trader = try SelfTrader(
      at: node.server, outline, directory: directory.node(seat.name).path, symbol: Instruments.defaultSymbol,
      every: every.span, isRandom: every.isOn, definesMarket: true, seed: .random(in: 0 ... .max)
    ) { Output.result($0) }
    let tasks: [Task<Void, Never>?] = [
      PeerPrompt(of: seat.name, trader: trader, outline: outline).start(),
      Task { await narrate() }, Task { await watchQuorum() }, Task { await watchVerdict() }, trader.start(),
    ]
    let isToLeave = await waitForEnd()
    await tasks.end()
    defer { signals?.cancel() }
    if isToLeave { return try await leave() }
    try await stop()
    let files = directory.node(seat.name)
    let hasLeft = LeftFile(in: files.path).exists
    Output.result(
      seat.name + (hasLeft ? " left the cluster; its files stay in \(files.path)" : " stopped without leaving"))
  }

  /// - Returns: whether a signal asks the peer to leave; false after SIGTERM, or if the node has stopped.
  private func waitForEnd() async -> Bool {
    for await signal in endings {
      guard signal == SIGTERM else { return true }
      Task {
        try await Task.sleep(for: Self.hangUpTime)
        end.finish()
      }
    }
    return false
  }

  private func stop() async throws {
    if !node.hasStopped {
      NodeProcess.exitSoon(logger) { self.node.server.isDiskStalled }
      // The gateway needs the node to answer the requests in flight.
      await page?.close()
      NodeProcess.exitSoon(logger) { true }
    }
    try await node.stop()
  }

  private func narrate() async {
    var story = PeerStory(found: node.found)
    for await outline in outlines { story.lines(for: outline).forEach(Output.result) }
  }

  private func watchQuorum() async {
    var watch = QuorumWatch(command: "rialto peer" + directory.option)
    repeat {
      let outline = outline.value
      if let line = watch.line(for: outline, lacking: try? directory.nodesLackingForQuorum()) {
        Output.result(line)
      }
    } while (try? await Task.sleep(for: QuorumWatch.interval)) != nil
  }

  private func watchVerdict() async {
    let survey = ClusterSurvey(seeds: [], demo: ClusterControls(path: directory.path), credential: directory.credential)
    var watch = VerdictWatch()
    while (try? await Task.sleep(for: VerdictWatch.interval)) != nil {
      let verdict = await survey.look().verdict
      if !Task.isCancelled { watch.lines(for: verdict).forEach(Output.result) }
    }
    await survey.close()
  }

  private func leave() async throws {
    Output.result("leaving")
    await page?.close()
    let name = seat.name
    let obstacle = try await node.leave {
      NodeProcess.exitSoon(logger) { true }
    } onLeft: {
      // A node can leave although its disk is stalled. The rest needs that disk, and must not keep the lock for ever.
      DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(Self.cleanUpSecondsMax)) {
        Output.result("\(name) left the cluster; its files stay, because removing them takes too long")
        Output.end(.good)
      }
    }
    guard let obstacle else { return Output.result("\(name) left the cluster") }
    let next = obstacle == .last ? "\(directory.path) keeps the book" : "`rialto peer\(directory.option)` resumes it"
    Output.result("\(obstacle.text(of: name)); \(next)")
  }
}
