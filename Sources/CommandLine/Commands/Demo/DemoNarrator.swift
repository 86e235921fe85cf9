import CommandSupport
import Foundation
import Reports
import RialtoClient
import TraderCommands

/// Reports state changes of the demo's nodes, and keeps a status line with prices up to date on a terminal.
struct DemoNarrator {
  private enum Condition { case sound, down, paused, cutOff }

  private let markets: [DemoMarket]
  private var conditions: [String: Condition] = [:]
  /// When the newest reported finding changed, in milliseconds since 1970.
  private var reportedFindings: UInt64 = 0

  init(_ report: ClusterReport, _ markets: [DemoMarket]) {
    self.markets = markets
    for node in report.nodes { conditions[node.name] = .sound }
  }

  static func say(_ text: String) {
    Output.progress("")
    Output.note(text)
  }

  /// - Parameters:
  ///   - client: for the prices; nil while no node is sound.
  ///   - recorded: the time that recorded markets show.
  mutating func show(_ report: ClusterReport, client: RialtoClient?, recorded: Int64?) async {
    for node in report.nodes {
      guard let condition = Self.condition(of: node), condition != conditions[node.name] else { continue }
      Self.say(words(node.name, condition))
      conditions[node.name] = condition
    }
    for (node, finding) in report.findings where finding.changedAt > reportedFindings {
      Self.say("\(node): \(finding.text)")
    }
    reportedFindings = report.findings.reduce(reportedFindings) { max($0, $1.finding.changedAt) }
    guard Output.isTerminal else { return }
    let parts = await (recorded.map { [$0.timeText] } ?? []) + prices(at: client) + [Self.summary(report)]
    Output.progress(String(parts.joined(separator: "  ").prefix((Terminal.size?.columns ?? 80) - 1)))
  }

  /// Nil while the node is on its way from one condition to another.
  private static func condition(of node: ClusterReport.Node) -> Condition? {
    switch node.state {
    case .down: .down
    case .paused: .paused
    case .unreachable: nil
    case .up where node.isSound: .sound
    case .up: node.reading?.status.cutFrom.isEmpty == false && !node.isWriter ? .cutOff : nil
    }
  }

  private func words(_ name: String, _ condition: Condition) -> String {
    switch condition {
    case .sound: "\(name) \(conditions[name] == nil ? "has joined" : "is back"), with the same book as the others"
    case .down: "\(name) is down; `rialto cluster restart \(name)` brings it back"
    case .paused: "\(name) is paused; `rialto cluster resume \(name)` resumes it"
    case .cutOff: "\(name) is partitioned, and the others continue; `rialto cluster heal` reconnects it"
    }
  }

  private func prices(at client: RialtoClient?) async -> [String] {
    guard let client, let instruments = try? await Instruments.known(to: client) else { return [] }
    var prices: [String] = []
    for market in markets {
      let symbol = market.instrument.symbol
      guard let trade = try? await client.trades(symbol: symbol, count: 1).first else { continue }
      prices.append("\(market.base) \(instruments[symbol].price(trade.priceTicks))")
    }
    return prices
  }

  private static func summary(_ report: ClusterReport) -> String {
    let fills: UInt64 = report.nodes.compactMap(\.reading?.status.fills).max() ?? 0
    // The line has no room for the time of an agreement.
    let verdict = report.verdict.kind == .good ? "all agree" : report.verdict.summary
    return "\(fills.grouped) trades  \(verdict)"
  }
}

extension ClusterReport.Node {
  /// Whether it has the majority's book, and orders become final there.
  var isSound: Bool {
    verdict == .agrees && isWriter && reading.map { $0.status.ready && !$0.status.isFinalityStopped } == true
  }
}
