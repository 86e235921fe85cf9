import ArgumentParser
import CommandSupport
import Foundation
import OperatorCommands
import Reports
import RialtoClient
import Synchronization
import TraderCommands
import Workloads

package struct TopCommand: AsyncParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "top", abstract: "Watch a cluster and its market live in the terminal.",
    discussion: """
      Shows the verdict of `rialto status`, and every node with its finality lag (the age of its oldest entry that is \
      not final) and a colour for its book hash: nodes with equal books have the same colour. It also shows the book \
      and trades of one instrument, and recent cluster events. Without --to it watches the local cluster of `rialto \
      cluster up`. If a node fails, the display continues with the other nodes.

      Keys: q quits; Tab and the arrow keys change the instrument. NO_COLOR turns colours off. Without a terminal it \
      prints one screen, as with --once.

      Examples:
        rialto top
        rialto top ETH-USD --to 10.0.0.1:7001
        rialto top --once

      Exit codes: 0 you quit; with --once or --json, 0 if the verdict is good or repaired, and 1 if not; 2 \
      no node answered at the start, or the nodes belong to two clusters.
      """)

  private static let frameMilliseconds = 500

  @Argument(help: "Instrument to show first. (default: the first)") var symbol: String?
  @Option(help: ArgumentHelp("Node names or host:port, separated by commas.", valueName: "nodes"))
  var to: AddressList?
  @OptionGroup var secret: ClusterSecretOption
  @OptionGroup var place: DirectoryOption
  @Flag(help: "Print one screen and exit.") var once = false
  @Flag(help: "Print the nodes as one JSON object on one line, and exit.") var json = false

  /// The keyboard input so far: the net number of instrument changes, and whether the user has quit.
  private final class UserInput: Sendable {
    let steps = Atomic(0)
    let isOver = Atomic(false)
  }

  package init() {}

  package func review(_ options: inout OptionReview) {
    options.ignores("dir", if: to?.hasNames == false, "with addresses in --to")
    if json, let symbol { options.warn("\(symbol) has no effect with --json, which shows no market") }
  }

  package func run() async throws {
    let symbol = try symbol.map(parseSymbol)
    let given = try await to?.addresses(in: place.dir.map(ClusterDirectory.init))
    let survey = try survey(given)
    let picture = try await ClusterReport.gather(given, isWhole: true, in: place.dir.map(ClusterDirectory.init))
    let address = Self.address(of: picture)
    if let symbol = self.symbol, let address {
      _ = try await Instruments.find(symbol, at: try await NodeConnector.connect(to: address))
    }
    guard once || json || !Terminal.isThere else { return await watch(survey, symbol) }
    if json {
      Output.result(picture.json.text)
    } else {
      let market = TopMarket()
      var shown: TopMarket.Picture?
      if let address {
        _ = await market.look(at: address, symbol: symbol, steps: 0)
        // The newest trades are on their way.
        try await Task.sleep(for: .milliseconds(200))
        shown = await market.look(at: address, symbol: symbol, steps: 0)
      }
      let screen = TopScreen(cluster: picture, market: shown)
      for line in screen.lines(columns: Terminal.size?.columns ?? 100, rows: picture.nodes.count + 32) {
        Output.verbatim(line.text(hasColours: Terminal.hasColours))
      }
    }
    if !picture.isGood { throw ExitCode.notGood }
  }

  private func survey(_ given: [Address]?) throws -> ClusterSurvey {
    if let given { return ClusterSurvey(seeds: given, credential: try ClientKey.given()?.credential) }
    if place.dir == nil, let address = try ClusterDirectory.hostNodeInstead() {
      return ClusterSurvey(seeds: [address], credential: try ClientKey.given()?.credential)
    }
    let directory = try place.directory
    guard directory.exists(directory.settingsPath) else {
      throw CommandError(
        "there is no cluster in \(directory.path)",
        advice: "Name a node with --to host:port, or start a cluster with `rialto cluster up`.")
    }
    return ClusterSurvey(seeds: [], demo: ClusterControls(path: directory.path), credential: directory.credential)
  }

  /// The node whose market is shown: one that keeps up, if there is any.
  private static func address(of picture: ClusterReport) -> Address? {
    (picture.nodes.first { $0.verdict == .agrees && $0.isMember } ?? picture.nodes.first { $0.state == .up })?.address
  }

  private func watch(_ survey: ClusterSurvey, _ symbol: Symbol?) async {
    let input = UserInput()
    let signals = StopSignals { _ in input.isOver.store(true, ordering: .relaxed) }
    let terminal = Terminal { key in
      switch String(decoding: key, as: UTF8.self) {
      case "", "q", "Q", "\u{1b}", "\u{4}": input.isOver.store(true, ordering: .relaxed)
      case "\t", "\u{1b}[C", "\u{1b}[B": input.steps.add(1, ordering: .relaxed)
      case "\u{1b}[Z", "\u{1b}[D", "\u{1b}[A": input.steps.subtract(1, ordering: .relaxed)
      default: break
      }
    }
    // By itself, so that q does not wait for a node that hangs.
    let drawing = Task { await Self.draw(survey, symbol, input, on: terminal) }
    while !input.isOver.load(ordering: .relaxed) { try? await Task.sleep(for: .milliseconds(20)) }
    drawing.cancel()
    terminal.giveBack()
    signals.cancel()
  }

  private static func draw(
    _ survey: ClusterSurvey, _ symbol: Symbol?, _ input: UserInput, on terminal: Terminal
  ) async {
    let market = TopMarket()
    var totals = TopTotals()
    while !Task.isCancelled {
      let next = ContinuousClock.now + .milliseconds(frameMilliseconds)
      let steps = input.steps.load(ordering: .relaxed)
      let cluster = await survey.look()
      let shown: TopMarket.Picture? =
        if let address = address(of: cluster) { await market.look(at: address, symbol: symbol, steps: steps) } else {
          nil
        }
      let screen = TopScreen(
        cluster: cluster, market: shown, rates: totals.rates(cluster), keys: "q quit   Tab next instrument")
      let size = Terminal.size ?? (80, 24)
      terminal.show(
        screen.lines(columns: size.columns, rows: size.rows).map { $0.text(hasColours: Terminal.hasColours) })
      while .now < next, steps == input.steps.load(ordering: .relaxed), !Task.isCancelled {
        try? await Task.sleep(for: .milliseconds(20))
      }
    }
  }
}

/// A sliding window over the cluster's counts of final orders and fills, from which `top` computes throughput.
private struct TopTotals {
  private var seen: [(at: ContinuousClock.Instant, orders: UInt64, fills: UInt64)] = []

  mutating func rates(_ cluster: ClusterReport) -> (orders: Int, fills: Int)? {
    let statuses = cluster.nodes.compactMap(\.reading?.status)
    guard let orders = statuses.map(\.orders).max(), let fills = statuses.map(\.fills).max() else { return nil }
    let now = ContinuousClock.now
    // The node that was ahead may have gone.
    seen.removeAll { $0.at.duration(to: now) > .seconds(3) || $0.orders > orders || $0.fills > fills }
    defer { seen.append((now, orders, fills)) }
    guard let first = seen.first else { return nil }
    let time = first.at.duration(to: now)
    return (time.perSecond(Int(orders - first.orders)), time.perSecond(Int(fills - first.fills)))
  }
}
