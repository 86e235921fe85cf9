import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import Replica

/// Checks one invariant of a simulated run. Each method that returns a string describes a violation, or returns nil if
/// there is none.
package protocol Checker {
  var name: String { get }
  /// A node has taken a step.
  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String?
  /// A tenth of a virtual second has passed.
  mutating func sample(_ world: Simulation) -> String?
  /// An entry has become final. Called once, for the first node at which it does.
  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String?
  /// A node whose book is damaged has made entries final. `first` is their position in `Simulation.history`.
  mutating func answered(_ run: AppliedRun, from first: Int, _ node: SimulatedNode, _ world: Simulation)
  /// The first node has a view on its disk, and nobody has acted in it yet.
  mutating func decided(_ value: ViewValue, after before: ViewValue, _ world: Simulation) -> String?
  mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String?
  /// A client's submission has reached a node. A retry arrives under the same number.
  mutating func received(submission: Int)
  /// A node has answered that it has accepted a submission as these entries.
  mutating func accepted(submission: Int, _ entries: [Acknowledged], _ world: Simulation) -> String?
  /// A node has accepted these entries from a client that asks for reports about them.
  mutating func followed(_ entries: [Acknowledged], _ node: SimulatedNode, _ world: Simulation)
  /// A node has reported the results of commands to its clients.
  mutating func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String?
  /// A node has refused an honest client's submission.
  mutating func refused(
    _ submission: ClientSubmission, _ reason: RefusalReason, _ node: SimulatedNode, _ world: Simulation
  ) -> String?
  /// Whether the simulation calls `sent`.
  var hearsMessages: Bool { get }
  /// A node sends a message.
  mutating func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String?
  mutating func started(_ node: SimulatedNode, _ world: Simulation)
  mutating func faultBegan(_ fault: Fault, _ world: Simulation)
  /// Every fault has ended, and all nodes agree.
  mutating func end(_ world: Simulation) -> String?
}

extension Checker {
  package var hearsMessages: Bool { false }
  package mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? { nil }
  package mutating func sample(_ world: Simulation) -> String? { nil }
  package mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? { nil }
  package mutating func answered(_ run: AppliedRun, from first: Int, _ node: SimulatedNode, _ world: Simulation) {}
  package mutating func decided(_ value: ViewValue, after before: ViewValue, _ world: Simulation) -> String? { nil }
  package mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String? { nil }
  package mutating func received(submission: Int) {}
  package mutating func accepted(submission: Int, _ entries: [Acknowledged], _ world: Simulation) -> String? { nil }
  package mutating func followed(_ entries: [Acknowledged], _ node: SimulatedNode, _ world: Simulation) {}
  package mutating func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String? {
    nil
  }
  package mutating func refused(
    _ submission: ClientSubmission, _ reason: RefusalReason, _ node: SimulatedNode, _ world: Simulation
  ) -> String? { nil }
  package mutating func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String? { nil }
  package mutating func started(_ node: SimulatedNode, _ world: Simulation) {}
  package mutating func faultBegan(_ fault: Fault, _ world: Simulation) {}
  package mutating func end(_ world: Simulation) -> String? { nil }
}

extension Entry {
  /// The client's command; nil for a fill or an attestation, which only makes due orders expire.
  package var command: EngineCommand? {
    if case .command(let command) = payload { command } else { nil }
  }
}

extension EngineCommand {
  /// The original id of a resubmitted order, list or replacement; nil for any other command.
  package var copiedDot: Dot? {
    switch self {
    case .order(let order) where !order.firstDot.isNone: order.firstDot
    case .list(let list) where !list.firstDot.isNone: list.firstDot
    case .replace(let replacement) where !replacement.firstDot.isNone: replacement.firstDot
    default: nil
    }
  }
}

/// The sets of checkers that a run can use.
package enum Checkers {
  /// For runs with too many members for the others.
  package static var ofBooks: [any Checker] { [ConvergenceChecker(), ConservationChecker()] }
  /// For runs with too many open orders for the others.
  package static var ofAgreement: [any Checker] { [ConvergenceChecker()] }
  /// For runs whose restores lose final entries. The others could not distinguish that from a bug.
  package static var ofLosses: [any Checker] { [ConvergenceChecker(), IDsChecker()] }
  /// For runs with too many origins for the others.
  package static var ofLimits: [any Checker] { [LimitsChecker()] }

  package static func all(nodes: Int) -> [any Checker] {
    [
      ConvergenceChecker(), DurabilityChecker(nodes: nodes), DoubleEntryChecker(), ReplacementsChecker(),
      ConservationChecker(), QueuesChecker(), FundsChecker(), ControlsChecker(), ShadowChecker(),
      ReportsChecker(nodes: nodes), CheckpointChecker(nodes: nodes), FillsChecker(), OwnLogChecker(),
      HeartbeatChecker(nodes: nodes),
      ViewsChecker(nodes: nodes), WritersChecker(), MembersChecker(nodes: nodes), VersionsChecker(nodes: nodes),
      ResubmissionChecker(nodes: nodes), OutcomesChecker(), ExtentChecker(), LimitsChecker(), StructureChecker(),
      FinalityChecker(nodes: nodes), MajorityChecker(nodes: nodes), DamageChecker(), QuotasChecker(),
      TallyChecker(nodes: nodes), OneLegChecker(), HeldOrdersChecker(), WholeListsChecker(), TriggersChecker(),
      StopsChecker(), RealTimeChecker(), AnswersChecker(), LostDataChecker(), RequestsChecker(), IDsChecker(),
    ]
  }
}
