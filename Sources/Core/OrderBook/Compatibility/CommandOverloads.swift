import Primitives

// For programs written against 0.1.0 and 0.3.0 that run an engine or its codec themselves.

/// The values of `EntryKind` that are public in version 0.3.0.
#if RIALTO_DEPENDENCY
  @available(*, deprecated, message: "internal to Rialto; use RialtoClient")
#endif
public enum PayloadKind: UInt8, Sendable, CaseIterable {
  case instrument = 1
  case order, cancel, amend, cancelAll, fill, checkpoint, transfer, change, cancelAfter, tick
}

extension MatchingEngine {
  @available(*, deprecated, renamed: "undoMark")
  public var journalMark: UInt64 { undoMark }

  @_disfavoredOverload
  public mutating func apply(_ command: Command?, at dot: Dot, stamp: Stamp, into tape: inout EventTape) {
    apply(command.map(EngineCommand.init), at: dot, stamp: stamp, into: &tape)
  }
}

extension EntryBatch {
  @_disfavoredOverload public mutating func append(_ command: Command?, at dot: Dot, stamp: Stamp) {
    append(command.map(EngineCommand.init), at: dot, stamp: stamp)
  }
}

extension PackedEntry {
  @_disfavoredOverload public init?(whole command: Command, at dot: Dot, stamp: Stamp) {
    self.init(whole: EngineCommand(command), at: dot, stamp: stamp)
  }

  /// As `init(whole:at:stamp:)`, but nil for a command that is no order.
  public init?(usual command: Command, at dot: Dot, stamp: Stamp) {
    self.init(whole: command, at: dot, stamp: stamp)
    if !isOrder { return nil }
  }

  public var command: Command? { unpacked?.nearest }
}

extension ByteCursor {
  public mutating func write(order entry: UnsafePointer<PackedEntry>, _ context: inout CommandContext) {
    write(packed: entry, &context)
  }
}

extension ByteWriter {
  @_disfavoredOverload public mutating func write(command: Command, _ context: inout CommandContext) {
    write(command: EngineCommand(command), &context)
  }
}

extension ByteReader {
  @_disfavoredOverload
  public mutating func readCommand(head: UInt8, _ context: inout CommandContext) throws(CodecError) -> Command? {
    try readCommand(head: head, &context)?.nearest
  }

  /// Reads an order that is packed whole; nil for any other payload.
  public mutating func readPackedOrder(
    head: UInt8, _ context: inout CommandContext, at dot: Dot, stamp: Stamp
  ) throws(CodecError) -> PackedEntry? {
    var entry = PackedEntry.blank
    guard head >> 4 == EntryKind.order.rawValue else { return nil }
    return try readPacked(head: head, into: &entry, &context, at: dot, stamp: stamp) ? entry : nil
  }
}
