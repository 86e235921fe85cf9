import Primitives

/// Maps the numbers of fills, which count from 1 without a gap, to the trade ids that clients see.
///
/// Both are equal until a restore. The earlier cluster may have given the next ids to trades that the copy lacks, so
/// the ids then jump to the time of the restore in microseconds. That is above the ids of every cluster before, as long
/// as they averaged less than a million trades per second.
package struct TradeIDs: Hashable, Sendable {
  package struct Jump: Hashable, Sendable, ByteRecord {
    /// The fills up to this number keep their ids.
    package let fills: UInt64
    /// The id of the next fill.
    package let firstID: UInt64

    package init(fills: UInt64, firstID: UInt64) { (self.fills, self.firstID) = (fills, firstID) }

    package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
      try self.init(fills: field(\.fills), firstID: field(\.firstID))
      try field.require(isValid, "first trade id")
    }

    package var isValid: Bool { fills < firstID && firstID < 1 << 61 }
  }

  /// Oldest first.
  package let jumps: [Jump]

  package init(_ jumps: [Jump] = []) { self.jumps = jumps }

  /// The jump of a restore whose copy has this many final fills.
  package func jump(after fills: UInt64, at time: Stamp) -> Jump {
    Jump(fills: fills, firstID: max(time.milliseconds * 1_000, id(of: fills + 1) + 1))
  }

  package func id(of number: UInt64) -> UInt64 {
    guard let jump = jumps.last(where: { $0.fills < number }) else { return number }
    return jump.firstID + (number - jump.fills - 1)
  }

  /// The id that the next trade follows directly, after this many fills.
  package func position(after fills: UInt64) -> UInt64 { id(of: fills + 1) - 1 }

  /// The number of the first fill whose id is not lower than this one.
  package func number(from id: UInt64) -> UInt64 {
    jumps.reduce(id) { number, jump in
      id >= jump.firstID ? jump.fills + 1 + (id - jump.firstID) : min(number, jump.fills + 1)
    }
  }
}

extension Genesis {
  package var tradeIDs: TradeIDs { TradeIDs(restores.compactMap(\.jump)) }
}
