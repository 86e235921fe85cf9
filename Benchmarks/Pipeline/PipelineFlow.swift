import Flow
import OrderBook

/// Which operations go through the stages.
public enum PipelineFlow: String, Sendable, CaseIterable {
  /// What `bench replicate` sends: half rests, half takes, no client order ids.
  case paired
  /// A market: client order ids, cancels, replaces, all times in force.
  case random

  /// Commands of this flow, one after the other.
  struct Commands {
    private var paired: PairedFlow?
    private var random: RandomFlowIterator

    init(_ flow: PipelineFlow, seed: UInt64) {
      paired = flow == .paired ? PairedFlow(seed: seed) : nil
      random = RandomFlow(seed: seed).makeIterator()
    }

    mutating func next(nowMilliseconds: UInt64) -> Command {
      if let order = paired?.nextOrder(instrument: Pipeline.instrument) { return .order(order) }
      return random.nextOperation().command(
        instrument: Pipeline.instrument, account: Pipeline.account, targetStamp: .zero,
        clientTimeMilliseconds: nowMilliseconds)
    }
  }
}
