import OrderBook
import Primitives

/// Commands whose entries became void, which their node sends to a writer to be logged again, in this order.
///
/// ```
/// count varint, 1 … 2,048; (first stamp varint, command as in a batch)…
/// ```
public struct VoidCommands: Hashable, Sendable, ByteCodable {
  public struct Item: Hashable, Sendable {
    /// When a node first took the command.
    public var stamp: Stamp
    /// An order, list entry or replacement with its original entry id, a cancel, or a cancel-all with its original
    /// timestamp.
    package var command: EngineCommand

    package init(stamp: Stamp, command: EngineCommand) { (self.stamp, self.command) = (stamp, command) }
  }

  public let items: [Item]

  /// - Precondition: 1 to `Limits.resubmittedPerTurnMax` items.
  public init(_ items: [Item]) {
    precondition((1...Limits.resubmittedPerTurnMax).contains(items.count))
    self.items = items
  }

  public func write(to writer: inout ByteWriter) {
    writer.writeVarint(UInt64(items.count))
    var context = CommandContext()
    for item in items {
      writer.writeVarint(item.stamp.value)
      writer.write(command: item.command, &context)
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    let count = try reader.readCount("void commands", max: Limits.resubmittedPerTurnMax)
    guard count > 0 else { throw .invalid(field: "void commands") }
    var context = CommandContext()
    var items: [Item] = []
    for _ in 0..<count {
      let stamp = Stamp(try reader.readVarint("first stamp"))
      guard let command = try reader.readCommand(head: try reader.readByte("command"), &context),
        Self.mayCarry(command, firstStamp: stamp)
      else { throw .invalid(field: "void command") }
      items.append(Item(stamp: stamp, command: command))
    }
    self.items = items
  }

  private static func mayCarry(_ command: EngineCommand, firstStamp: Stamp) -> Bool {
    switch command {
    case .order(let order): !order.firstDot.isNone && order.voidAge == 0
    case .list(let list): !list.firstDot.isNone
    case .replace(let replacement): !replacement.firstDot.isNone
    case .cancel: true
    case .cancelAll(let all): all.firstStamp == firstStamp && firstStamp != .zero
    case .instrument, .amend, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers, .lockPayouts,
      .reconcile,
      .adoptRules, .account:
      false
    }
  }
}
