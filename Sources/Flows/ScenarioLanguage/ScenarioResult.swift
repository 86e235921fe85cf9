/// The measurements of a scenario's run, in the simulator or on real nodes. Times are in microseconds.
/// - Source: docs/scenarios.md#the-result defines each column.
package struct ScenarioResult: Equatable, Sendable {
  package struct Counts: Equatable, Sendable {
    /// Between nodes.
    package var messages: UInt64
    package var bytes: UInt64
    /// Reports that corrected a tentative answer.
    package var corrections: UInt64
    /// Accepted orders that a view change cut from a log, whether or not their node resubmitted them.
    package var voidOrders: UInt64

    package init(messages: UInt64 = 0, bytes: UInt64 = 0, corrections: UInt64 = 0, voidOrders: UInt64 = 0) {
      (self.messages, self.bytes, self.corrections, self.voidOrders) = (messages, bytes, corrections, voidOrders)
    }

    /// The growth of each count; 0 for one that has fallen.
    package func since(_ earlier: Counts) -> Counts {
      func growth(_ now: UInt64, _ before: UInt64) -> UInt64 { now - min(now, before) }
      return Counts(
        messages: growth(messages, earlier.messages), bytes: growth(bytes, earlier.bytes),
        corrections: growth(corrections, earlier.corrections), voidOrders: growth(voidOrders, earlier.voidOrders))
    }
  }

  /// One fault, or the whole run.
  package struct Row: Equatable, Sendable {
    /// The line of the fault's step; nil for the whole run.
    package var line: Int?
    package var text: String
    package var at: UInt64
    package var lasted: UInt64 = 0
    /// From its end until every node accepts orders and has finalised all that was accepted before. Nil means never.
    package var agreedAfter: UInt64?
    /// From its start until that agreement.
    package var counts = Counts()

    package init(line: Int? = nil, text: String = "whole run", at: UInt64 = 0) {
      self.line = line
      self.text = text
      self.at = at
    }
  }

  /// The operations of the flow.
  package struct FlowCounts: Equatable, Sendable {
    package var accepted: Int
    package var unaccepted: Int

    package init(accepted: Int, unaccepted: Int) { (self.accepted, self.unaccepted) = (accepted, unaccepted) }
  }

  package var faults: [Row]
  /// Nil if the cluster did not start.
  package var wholeRun: Row?
  package var flow: FlowCounts?
  /// The first expectation or invariant that did not hold.
  package var failure: String?

  package init(faults: [Row] = [], wholeRun: Row? = nil, flow: FlowCounts? = nil, failure: String? = nil) {
    (self.faults, self.wholeRun, self.flow, self.failure) = (faults, wholeRun, flow, failure)
  }
}
