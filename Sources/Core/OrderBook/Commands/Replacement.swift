import Primitives

/// The first of the two entries that replace an order. It names the old order, and the next entry of the same log is
/// the new order. The book judges both at that second entry.
/// - Source: `docs/reference/matching.md`.
@usableFromInline package struct Replacement: Hashable, Sendable {
  package var cancel: Cancel
  /// As `Order.firstDot`: set when a node resubmits a void replacement.
  ///
  /// Only such a copy leaves a tombstone for an unknown order, and only if its `targetStamp` is zero.
  package var firstDot = Dot.none

  package init(_ cancel: Cancel) { self.cancel = cancel }

  /// The entries that replace the old order with this one. They MUST be logged one after the other, in one batch.
  package func commands(placing order: Order) -> [EngineCommand] { [.replace(self), .order(order)] }

  /// Whether an order can be the second entry.
  func fits(_ order: Order) -> Bool {
    order.account == cancel.account && order.protection.role == nil && order.firstDot.isNone == firstDot.isNone
  }
}

/// `a cancel, as the first command of a batch · first entry id, or two zeros`.
extension Replacement: ByteCodable {
  @usableFromInline package func write(to writer: inout ByteWriter) {
    var context = CommandContext()
    writer.write(command: .cancel(cancel), &context)
    writer.write(firstDot.isNone ? Dot.none : firstDot)
  }

  @usableFromInline package init(from reader: inout ByteReader) throws(CodecError) {
    var (packed, context) = (PackedEntry.blank, CommandContext())
    let head = try reader.readByte("replacement")
    guard try reader.readPacked(head: head, into: &packed, &context, at: .none, stamp: .zero), packed.kind == .cancel
    else { throw .invalid(field: "replacement") }
    (cancel, firstDot) = (packed.cancel, try Self.readFirstDot(&reader))
  }

  package static func readFirstDot(_ reader: inout ByteReader) throws(CodecError) -> Dot {
    let dot = try reader.readDot("first dot")
    guard dot == .none || Order.mayBeFirst(dot) else { throw .invalid(field: "first dot") }
    return dot
  }
}
