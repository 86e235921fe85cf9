import Flow
import OrderBook
import Primitives

/// The operations of a scenario's flow. The simulator and real nodes get the same ones.
package struct ScenarioFlow: Sendable {
  package static let operationsMax = 1_000_000
  /// For operations that name no account.
  package static let account = AccountID(1)

  /// The runner defines it before time 0.
  package var instrument: Instrument
  package var operations: ContiguousArray<FlowOperation>

  package init(instrument: Instrument, operations: ContiguousArray<FlowOperation>) {
    self.instrument = instrument
    self.operations = operations
  }

  /// The start of a random flow: as many operations as are due in this time.
  package init(instrument: Instrument, seed: UInt64, mix: RandomFlow.Mix, microseconds: UInt64, ratePerSecond: Int) {
    let flow = RandomFlow(seed: seed, configuration: RandomFlow.Configuration(mix: mix))
    let count = Int((microseconds * UInt64(ratePerSecond) + 999_999) / 1_000_000)
    self.init(instrument: instrument, operations: ContiguousArray(flow.prefix(count)))
  }
}
