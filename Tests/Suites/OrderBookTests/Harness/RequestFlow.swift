import OrderBook
import Primitives

/// Gives request ids to the commands of another flow, sends copies of them, and sets some clients' clocks ahead. It
/// does so before protocol version 8 too, where the book ignores the ids.
struct RequestFlow {
  private var generator: SeededGenerator
  /// The newest commands with an id.
  private var signed: [EngineCommand] = []
  /// The newest orders whose time was ahead.
  private var early: [Order] = []

  init(seed: UInt64) { generator = SeededGenerator(seed: seed ^ 0x8_F10) }

  /// Nil if the entry is the other flow's.
  mutating func copy(at stamp: Stamp) -> EngineCommand? {
    if let order = early.last, generator.chance(1, of: 50) { return .order(order) }
    guard !signed.isEmpty, generator.chance(1, of: 10) else { return nil }
    let command = signed[generator.pick(max(0, signed.count - 12)...signed.count - 1)]
    // A cancel-all that keeps its first timestamp is a void one.
    guard case .cancelAll(var all) = command, generator.chance(3, of: 4) else { return command }
    all.firstStamp = stamp
    return .cancelAll(all)
  }

  mutating func adapt(_ command: EngineCommand, at stamp: Stamp) -> EngineCommand {
    let ahead = stamp.milliseconds + 501 + generator.below(500)
    switch command {
    case .order(var order) where !order.clientOrderID.isNone && generator.chance(1, of: 20):
      order.clientTimeMilliseconds = ahead
      if order.protection.role == nil { early.append(order) }
      return .order(order)
    case .list(var list) where !list.clientID.isNone && generator.chance(1, of: 10):
      list.clientTimeMilliseconds = ahead
      return .list(list)
    default:
      guard command.requestID == 0, generator.chance(3, of: 4) else { return command }
      // Small ids collide, also between accounts and kinds of commands.
      let new = command.with(requestID: generator.chance(1, of: 8) ? 1 + generator.below(4) : generator.next())
      if new.requestID != 0 { signed.append(new) }
      return new
    }
  }
}
