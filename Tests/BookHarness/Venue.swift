import OrderBook
import Primitives

/// An engine with a log of its own, for tests that build one state by hand. Its loops are optimised.
struct Venue: ~Copyable {
  var engine = MatchingEngine()
  var stamp = Stamp(milliseconds: 1_000_000)
  private var tape = EventTape()

  /// Dot of the newest entry.
  var newest: Dot { Dot(origin: OriginIndex(0), sequence: engine.appliedSequence(OriginIndex(0))) }

  /// - Returns: why the command was rejected; nil if it was not.
  @discardableResult mutating func apply(_ command: EngineCommand) -> RejectCause? {
    stamp = Stamp(stamp.value + 1)
    tape.removeAll()
    let dot = Dot(origin: OriginIndex(0), sequence: newest.sequence + 1)
    engine.apply(command, at: dot, stamp: stamp, into: &tape)
    if case .rejected(_, let reason, _) = tape.all.last { return reason }
    return nil
  }

  /// Deposits one unit for each number, which is also its id. The accounts repeat after 100.
  /// - Parameter asset: nil gives each deposit an asset of its own, `A` and its number.
  /// - Returns: how many were rejected.
  @discardableResult mutating func deposit(_ numbers: Range<Int>, _ asset: Asset?) -> Int {
    numbers.count { number in
      defer { engine.settle(through: engine.undoMark) }
      let transfer = Transfer(
        .deposit, Amount(units: 1), asset ?? Asset("A\(number)")!, account: AccountID(UInt64(number % 100)),
        id: TransferID(UInt64(number)))
      return apply(.transfer(transfer)) != nil
    }
  }

  /// Gives each account a cancel-after of a minute.
  /// - Returns: how many were rejected.
  mutating func arm(_ accounts: Range<Int>) -> Int {
    accounts.count { apply(.cancelAfter(CancelAfter(account: AccountID(UInt64($0)), milliseconds: 60_000))) != nil }
  }
}
