import Flow
import Grammar
import Membership
import OrderBook
import Primitives

/// An experiment with a cluster: its settings, and timed orders, faults and expectations.
///
/// The simulator and `cluster run` both run it. Nodes are indices from 0, so n1 is 0.
/// - Source: docs/scenarios.md has the grammar, and a test checks that page against the parser.
package struct Scenario: Equatable, Sendable {
  package static let nodesMax = 16
  package static let linesMax = 2_000

  package var settings = Settings()
  /// The settings that the text names, so that a runner can refuse one by its line.
  package var given: [GivenSetting] = []
  /// In order of time.
  package var steps: [Step] = []
  /// The whole text, line by line, as a transcript shows it.
  package var lines: [String] = []

  /// A scenario has at most one flow.
  package var flow: OrderFlow? {
    for step in steps { if case .flow(let flow) = step.action { return flow } }
    return nil
  }

  /// Nil leaves a setting to the runner.
  package struct Settings: Equatable, Sendable {
    package var nodes = 3
    package var spares = 0
    package var seed: UInt64 = 1
    package var fanout = 3
    /// Microseconds, one way.
    package var latency: ClosedRange<UInt64>?
    /// Microseconds.
    package var sync: ClosedRange<UInt64>?
    package var isDatagram = false
    package var lossPerMille: UInt64 = 0
    package var duplicatePerMille: UInt64 = 0
    package var rules: Rules?
    package var stepsMax: Int?
    package var dropAfterMicroseconds: UInt64?
    package var removeAfterMicroseconds: UInt64?
    package var snapshotSeconds: UInt64?

    package var machines: Int { nodes + spares }
  }

  package enum SettingName: String, CaseIterable, Sendable {
    case nodes, spares, seed, fanout, latency, sync, transport, loss, duplicates, rules, steps
    case dropAfter = "drop-after"
    case removeAfter = "remove-after"
    case snapshots
  }

  package struct GivenSetting: Equatable, Sendable {
    package var name: SettingName
    package var line: Int
    package var text: String
  }

  package struct Step: Equatable, Sendable {
    /// Number of its line, from 1.
    package var line: Int
    /// Microseconds.
    package var at: UInt64
    /// The text after its time.
    package var text: String
    /// The step waits until this holds.
    package var condition: Expectation?
    package var action: Action
  }

  package enum Action: Equatable, Sendable {
    case request(node: Int, Request)
    case flow(OrderFlow)
    case fault(ScenarioFault)
    case start(node: Int)
    /// Stops the node first if it runs.
    case restart(node: Int)
    case resume(node: Int)
    case heal
    case expect(Expectation)
  }

  /// Operations that go to some nodes round robin, at a steady rate.
  package struct OrderFlow: Equatable, Sendable {
    package enum Source: Equatable, Sendable {
      case generated(RandomFlow.Mix, microseconds: UInt64)
      /// The options are those of `rialto flow`, with their dashes.
      case file(path: String, options: [String])
    }
    package var source: Source
    package var ratePerSecond: Int
    package var nodes: [Int]
  }

  /// A client's request to a node. Timestamps, times and instruments are filled in when the request is sent.
  package enum Request: Equatable, Sendable {
    case define(Instrument)
    case order(ParsedOrder)
    case list(ListRequest)
    case replace(OrderName, with: ParsedOrder, isKnown: Bool)
    case repeats(String)
    case cancel(OrderName, account: AccountID, isKnown: Bool)
    case amend(OrderName, Amend, isKnown: Bool)
    case cancelAll(AccountID, of: Symbol?)
    case transfer(Transfer)
    case cancelAfter(CancelAfter)
    case account(AccountChange, verb: String)
  }

  package struct ListRequest: Equatable, Sendable {
    package var kind: ListKind
    package var id: ClientOrderID
    package var account: AccountID
    package var orders: [ParsedOrder] = []
  }

  /// A fault that a step injects.
  package struct ScenarioFault: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
      case partition([Int], [Int])
      /// One way.
      case cut(from: [Int], to: [Int])
      case cutLink(Int, Int)
      case reset(Int, Int)
      case loss(perMille: UInt64)
      case duplicates(perMille: UInt64)
      case kill, stop, pause, leave, upgrade, powerLoss, restore, wipe, failedSync, fullDisk, readError
      /// A bit of the book in memory flips.
      case corrupt
      case slow(microseconds: UInt64)
      case slowDisk(microseconds: UInt64)
      case clockAhead(milliseconds: UInt64)
      case clockBack(milliseconds: UInt64)
      /// A bit of the stored batch with this entry flips.
      case flippedBit(Dot)
    }
    package var kind: Kind
    /// Nil for a fault of the network, or of all nodes.
    package var node: Int?
    /// Microseconds. Nil lasts until a step or the end of the scenario ends it.
    package var duration: UInt64?
  }

  package struct Level: Equatable, Sendable, CustomStringConvertible {
    package var quantityLots: Int64
    package var priceTicks: Int64

    package init(quantityLots: Int64, priceTicks: Int64) {
      (self.quantityLots, self.priceTicks) = (quantityLots, priceTicks)
    }

    package var description: String { "\(quantityLots) @ \(priceTicks)" }
  }

  package enum Expectation: Equatable, Sendable {
    case agreement
    case nothingTentative
    case levels(nodes: [Int], Side, [Level])
    case trades(nodes: [Int], [Level])
    case order(nodes: [Int], OrderName, OrderExpectation)
    case balance(nodes: [Int], Balance)
    case lacks(nodes: [Int], OrderName)
    case condition(nodes: [Int], Condition)
    case view(UInt64?, writers: [Int])
    case members([Int])
    case rules(Rules)
    case void(OrderName)
    case answer(OrderName, Answer)
    case reported(OrderName, OrderExpectation)
  }

  package struct OrderExpectation: Equatable, Sendable {
    package var status: OrderStatus
    package var openLots: Int64?
    package var reason: RejectCause?
    package var isFinal: Bool?
  }

  package enum Condition: Equatable, Sendable {
    case running
    case down
    case out(String)
    case member(OriginIndex)
    case following
    case wedged
  }

  package enum Answer: Equatable, Sendable {
    case accepted
    case unanswered
    case refused(String)
  }
}
