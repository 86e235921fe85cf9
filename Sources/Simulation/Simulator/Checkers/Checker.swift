import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import Replica

/// Watches a run for something that must never be. Each method gives a description of what is wrong, or nil.
package protocol Checker {
  var name: String { get }
  /// A node has taken a step.
  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String?
  /// A tenth of a virtual second has passed.
  mutating func sample(_ world: Simulation) -> String?
  /// An entry has become final. Called once, for the first node at which it does.
  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String?
  /// The first node has a view on its disk, and nobody has acted in it yet.
  mutating func decided(_ value: ViewValue, after before: ViewValue, _ world: Simulation) -> String?
  mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String?
  /// A node told a client, which follows what becomes of them, that these are accepted.
  mutating func followed(_ entries: [Acknowledged], _ node: SimulatedNode, _ world: Simulation)
  /// A node told its clients what became of their commands.
  mutating func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String?
  /// A node has refused an honest client's submission.
  mutating func refused(
    _ submission: ClientSubmission, _ reason: RefusalReason, _ node: SimulatedNode, _ world: Simulation
  ) -> String?
  /// Whether it is told what is sent.
  var hearsMessages: Bool { get }
  /// A node sends a message.
  mutating func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String?
  mutating func started(_ node: SimulatedNode, _ world: Simulation)
  mutating func faultBegan(_ fault: Fault, _ world: Simulation)
  /// All is healed, and all agree.
  mutating func end(_ world: Simulation) -> String?
}

extension Checker {
  package var hearsMessages: Bool { false }
  package mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? { nil }
  package mutating func sample(_ world: Simulation) -> String? { nil }
  package mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? { nil }
  package mutating func decided(_ value: ViewValue, after before: ViewValue, _ world: Simulation) -> String? { nil }
  package mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String? { nil }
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
  /// The first dot of an order or a list that comes again; nil for any other command.
  package var copiedDot: Dot? {
    switch self {
    case .order(let order) where !order.firstDot.isNone: order.firstDot
    case .list(let list) where !list.firstDot.isNone: list.firstDot
    default: nil
    }
  }
}

/// All checkers of a run.
package enum Checkers {
  /// For runs with too many members for the others.
  package static var ofBooks: [any Checker] { [ConvergenceChecker(), ConservationChecker()] }
  /// For runs with too many origins for the others.
  package static var ofLimits: [any Checker] { [LimitsChecker()] }

  package static func all(nodes: Int) -> [any Checker] {
    [
      ConvergenceChecker(), DurabilityChecker(nodes: nodes), DoubleEntryChecker(), ConservationChecker(),
      QueuesChecker(), FundsChecker(), ControlsChecker(), ShadowChecker(), ReportsChecker(nodes: nodes),
      CheckpointChecker(nodes: nodes), FillsChecker(), OwnLogChecker(), HeartbeatChecker(nodes: nodes),
      ViewsChecker(nodes: nodes), WritersChecker(), MembersChecker(nodes: nodes), VersionsChecker(nodes: nodes),
      ResubmissionChecker(nodes: nodes), OutcomesChecker(), ExtentChecker(), LimitsChecker(), StructureChecker(),
      FinalityChecker(nodes: nodes), MajorityChecker(nodes: nodes), DamageChecker(), SharesChecker(),
      TallyChecker(nodes: nodes), OneLegChecker(), HeldOrdersChecker(), WholeListsChecker(), TriggersChecker(),
      StopsChecker(),
    ]
  }
}
