import EventLog
import Primitives
import Replica

/// The client of a scenario. It receives the nodes' answers instead of the simulation's own clients.
package protocol ScriptedClient: AnyObject {
  func accepted(_ request: UInt64, _ first: Dot, _ stamps: [Stamp], _ node: SimulatedNode)
  func refused(_ request: UInt64, _ reason: RefusalReason, _ node: SimulatedNode)
  func finalised(_ run: AppliedRun, _ node: SimulatedNode)
}
