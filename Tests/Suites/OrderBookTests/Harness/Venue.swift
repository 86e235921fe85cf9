import Primitives

@testable import OrderBook

/// An engine with its own log, for tests that build one state by hand. Its loops are optimised.
struct Venue: ~Copyable {
  var engine = MatchingEngine()
  var stamp = Stamp(milliseconds: 1_000_000)
  private var tape = EventTape()

  /// Dot of the newest entry.
  var newest: Dot { Dot(origin: OriginIndex(0), sequence: engine.appliedSequence(OriginIndex(0))) }

  /// Those of the newest entry.
  var events: [EngineEvent] { tape.all }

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

  /// A transfer of nearly the most bytes. Each payment and deposit also opens a balance.
  static func longTransfer(_ kind: Transfer.Kind, _ number: Int) -> Transfer {
    let other = AccountID(1 << 63 | UInt64(number) << 40)
    let id = TransferID("xxxxxxxxxxxxxxxxxxxxxxxxxxxx\(10_000_000 + number)")!
    let (amount, payer) = (Amount(units: 1 << (number == 0 ? 125 : 100) | 1 << 63), AccountID(1 << 63))
    let kind: Transfer.Kind = if case .payment = kind { .payment(to: other) } else { kind }
    return Transfer(kind, amount, longAsset, account: kind == .deposit ? other : payer, id: id)
  }

  private static let longAsset = Asset("ABCDEFGHIJKLMNOP")!

  /// Applies long transfers of one kind until the book rejects one. Deposit number 0 pays for them.
  /// - Returns: the reason, and how many ids are taken then.
  mutating func exhaust(_ kind: Transfer.Kind) -> (RejectCause, Int) {
    while true {
      if let cause = apply(.transfer(Self.longTransfer(kind, engine.transferCount))) {
        return (cause, engine.transferCount)
      }
      engine.settle(through: engine.undoMark)
    }
  }

  /// Gives each account a cancel-after of a minute.
  /// - Returns: how many were rejected.
  mutating func arm(_ accounts: Range<Int>) -> Int {
    accounts.count { apply(.cancelAfter(CancelAfter(account: AccountID(UInt64($0)), milliseconds: 60_000))) != nil }
  }
}
