import Formats
import Primitives

/// The load under which a figure was measured. Throughput differs tenfold between workloads, so every figure is
/// printed with its workload.
package struct Workload: Hashable, Sendable {
  package enum Route: Sendable {
    /// Nothing is sent: the operations are applied within one process.
    case none
    /// Nodes run, and get no orders.
    case idle
    case native
    case http
    /// The native protocol, HTTP and FIX.
    case all
  }

  /// How far the history tables fell behind the log.
  package struct HistoryLag: Hashable, Sendable {
    /// Tables are written in runs, so a few entries always wait.
    private static let entriesUsual: UInt64 = 1_000
    package static let millisecondsMax: UInt64 = 1_000

    package let behindEntries: UInt64
    /// Nil unless the load was paced to keep order history up to date.
    let behindMilliseconds: UInt64?
    /// Whether they lacked at most one second of the load.
    package let keptUp: Bool

    /// - Parameter behind: the most that a node reported.
    package init(behind: UInt64, operationsPerSecond: Int) {
      behindEntries = behind
      behindMilliseconds = nil
      keptUp = behind <= max(Self.entriesUsual, UInt64(clamping: operationsPerSecond))
    }

    package init(_ worst: HistoryPace.Lag) {
      (behindEntries, behindMilliseconds) = (worst.entries, worst.milliseconds)
      keptUp = worst.milliseconds <= Self.millisecondsMax
    }

    var text: String {
      let lag = behindMilliseconds.map { "at most \($0.grouped) ms" } ?? behindEntries.counted("entry")
      return "order history \(keptUp ? "stayed up to date" : "lagged") (\(lag) behind)"
    }
  }

  /// The flow, in a few words.
  var name: String
  /// 0 if no orders are matched.
  package var accounts: Int
  package var hasClientOrderIDs: Bool
  /// The length of the client order ids if they are random texts; nil if they are numbers.
  package var randomIDCharacters: Int?
  /// Percentages of all operations, rounded; amends include replaces.
  package var cancelsPercent = 0
  package var amendsPercent = 0
  var route: Route
  /// Nodes that had a gateway, which follows the market; nil if that is not known.
  var gateways: Int?
  /// Nil if there are no tables, or no node said.
  package var historyLag: HistoryLag?

  package init(
    _ name: String, accounts: Int = 1, hasClientOrderIDs: Bool = false, route: Route = .native, gateways: Int? = 0,
    historyLag: HistoryLag? = nil
  ) {
    self.name = name
    self.accounts = accounts
    self.hasClientOrderIDs = hasClientOrderIDs
    self.route = route
    self.gateways = gateways
    self.historyLag = historyLag
  }

  package mutating func count(cancels: Int, amends: Int, of operations: Int) {
    // A few among many are still some.
    func percent(_ count: Int) -> Int { count == 0 ? 0 : max(1, (count * 200 / max(1, operations) + 1) / 2) }
    (cancelsPercent, amendsPercent) = (percent(cancels), percent(amends))
  }

  private var parts: (orders: String, nodes: String) {
    let ids = randomIDCharacters.map { "random client order ids of \($0) characters" } ?? "client order ids"
    let orders = [
      accounts.counted("account"), hasClientOrderIDs ? ids : "no client order ids",
      cancelsPercent == 0 ? "no cancels" : "\(cancelsPercent) % cancels",
      amendsPercent == 0 ? "no amends" : "\(amendsPercent) % amends",
    ]
    let running = gateways.map { $0 == 0 ? ", no gateway" : ", \($0.counted("gateway")) running" } ?? ""
    let lag = historyLag?.text ?? "order history not measured"
    let nodes =
      switch route {
      case .none: "in one process, without HTTP or order history"
      case .idle: "nodes run without load\(running), no new order history"
      case .native: "native protocol, no orders over HTTP\(running); \(lag)"
      case .all: "native protocol, HTTP and FIX\(running); \(lag)"
      case .http: "signed orders over HTTP\(running); \(lag)"
      }
    return (accounts == 0 ? name : "\(name): " + orders.joined(separator: ", "), nodes)
  }

  /// The value of the JSON field `text`.
  var text: String { parts.orders + "; " + parts.nodes }
  package var lines: [String] { ["workload: " + parts.orders + ";", "          " + parts.nodes] }

  package var json: JSONLine {
    JSONLine([
      "accounts": accounts, "client_order_ids": hasClientOrderIDs, "cancels_percent": cancelsPercent,
      "amends_percent": amendsPercent, "http": route == .http || route == .all, "gateways": gateways,
      "tables_kept_up": historyLag?.keptUp, "tables_behind": historyLag?.behindEntries,
      "tables_behind_ms": historyLag?.behindMilliseconds, "random_id_characters": randomIDCharacters, "text": text,
    ])
  }
}
