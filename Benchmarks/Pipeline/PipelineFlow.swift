import EventLog
import Flow
import OrderBook
import Primitives

/// The order flow that passes through the stages.
public enum PipelineFlow: String, Sendable, CaseIterable {
  /// `PairedFlow`: half rests, half takes, no client order ids.
  case paired
  /// A market: client order ids, cancels, replaces, all times in force.
  case random

  /// Entries of one batch, and operations between two book hashes.
  static let batchEntries = 1_000
  /// Stamp time between two batches: 100,000 operations a second.
  static let batchMilliseconds: UInt64 = 10
  static let startMilliseconds: UInt64 = 1_000_000_000
  static let origin = OriginIndex(0)
  /// The first entry adopts the rules, as in a new cluster.
  static let instrument = Dot(origin: origin, sequence: 2)
  static let account = AccountID(1)
  static let keySeed = [UInt8](repeating: 7, count: Ed25519.seedByteCount)
  static let key = Ed25519(seed: keySeed)!

  /// The command that precedes the flow.
  static var definition: EngineCommand {
    guard let symbol = Symbol("BTC-USD") else { preconditionFailure("BTC-USD is a symbol") }
    return .instrument(Instrument(symbol: symbol))
  }

  /// The protocol version and the definition, then the operations, timestamped as by a node that receives one batch at
  /// a time.
  func stampedBatches(operations: Int, seed: UInt64) -> [ContiguousArray<Entry>] {
    var commands = Commands(self, seed: seed)
    var clock = HybridClock()
    var now = Self.startMilliseconds
    let prelude = [.adoptRules(.newest), Self.definition].map {
      Entry(stamp: clock.next(nowMilliseconds: now), payload: .command($0))
    }
    var batches = [ContiguousArray(prelude)]
    for first in stride(from: 0, to: operations, by: Self.batchEntries) {
      now += Self.batchMilliseconds
      let batch = (first..<min(operations, first + Self.batchEntries)).map { _ in
        Entry(stamp: clock.next(nowMilliseconds: now), payload: .command(commands.next(nowMilliseconds: now)))
      }
      batches.append(ContiguousArray(batch))
    }
    return batches
  }

  /// Commands of this flow, one after the other.
  struct Commands {
    private var paired: PairedFlow?
    private var random: RandomFlowIterator

    init(_ flow: PipelineFlow, seed: UInt64) {
      paired = flow == .paired ? PairedFlow(seed: seed) : nil
      random = RandomFlow(seed: seed).makeIterator()
    }

    mutating func next(nowMilliseconds: UInt64) -> EngineCommand {
      if let order = paired?.nextOrder(instrument: PipelineFlow.instrument) { return .order(order) }
      return random.nextOperation().command(
        instrument: PipelineFlow.instrument, account: PipelineFlow.account, targetStamp: .zero,
        clientTimeMilliseconds: nowMilliseconds)
    }
  }
}
