import Membership
import NIOCore
import ReadModel
import Replica
import RialtoClient
import Storage
import Synchronization

/// One side of a trade, with the account on the other side.
package struct AccountFill: Hashable, Sendable {
  /// Its number is 0 while it is tentative.
  package var trade: AccountTrade
  /// Nil if the node's history lacks the other order.
  package var otherAccount: AccountID?
  /// What the fill has left of the order; nil if that is unknown.
  package var openLots: Int64?

  package init(_ trade: AccountTrade, otherAccount: AccountID?, openLots: Int64?) {
    (self.trade, self.otherAccount, self.openLots) = (trade, otherAccount, openLots)
  }
}

/// An account's fills that are not final, at one moment.
package struct TentativeFills: Sendable {
  /// Only this many of an instrument's newest tentative trades are searched.
  package static let tradesMax = 4_096

  /// Oldest first.
  package let fills: [AccountFill]
  package let isTruncated: Bool
  /// The number of the account's last final trade in the instrument; 0 if it has no recent one.
  package let lastFinalNumber: UInt64
}

/// Reads for a trader in the node's own process. The client protocol never names the account on the other side.
extension NodeServer {
  /// The account on the other side of a final trade; nil if the node cannot tell.
  package func otherAccount(of trade: AccountTrade, in instrument: Dot, for account: AccountID) async -> AccountID? {
    await readInProcess { [self] admission -> AccountID? in
      let number = readModel.tradeIDs.number(from: trade.number)
      var found = readModel.state.recentFills(of: instrument, for: account).fills.last { $0.fill.number == number }
      if found == nil { found = (try? admission.history.ownedFills(after: number - 1, count: 1))?.first }
      guard let found, found.fill.number == number else { return nil }
      return trade.isMaker ? found.taker.account : found.maker.account
    }
  }

  /// - Returns: nil if the node cannot tell at the moment.
  package func tentativeFills(of account: AccountID, in instrument: Dot) async -> TentativeFills? {
    await readInProcess { [self] _ -> TentativeFills? in
      // Otherwise a fill may be neither tentative nor in the read model.
      guard replica.finalRunCount == 0 else { return nil }
      let trades = replica.tentativeTrades(of: instrument, newest: TentativeFills.tradesMax)
      var fills: [AccountFill] = []
      for (fill, stamp) in trades.reversed() {
        guard let maker = owner(ofOrder: fill.maker), let taker = owner(ofOrder: fill.taker) else { continue }
        let owned = OwnedFill(StoredFill(fill, number: 0, stamp: stamp), maker: maker, taker: taker)
        if maker.account == account {
          fills.append(
            AccountFill(AccountTrade(owned, isMaker: true), otherAccount: taker.account, openLots: fill.makerOpenLots))
        }
        if taker.account == account {
          fills.append(
            AccountFill(AccountTrade(owned, isMaker: false), otherAccount: maker.account, openLots: fill.takerOpenLots))
        }
      }
      let last = readModel.state.recentFills(of: instrument, for: account).fills.last {
        $0.fill.instrument == instrument && ($0.maker.account == account || $0.taker.account == account)
      }
      return TentativeFills(
        fills: fills, isTruncated: trades.count == TentativeFills.tradesMax,
        lastFinalNumber: readModel.tradeIDs.id(of: last?.fill.number ?? 0))
    }
  }

  /// The order must be open in the final book, or tentative.
  private func owner(ofOrder dot: Dot) -> OwnedFill.Owner? {
    if let state = readModel.state.order(dot)?.state {
      return OwnedFill.Owner(account: state.order.account, order: state.name)
    }
    guard case .command(.order(let order))? = replica.entry(dot)?.payload else { return nil }
    return OwnedFill.Owner(account: order.account, order: order.firstDot.isNone ? dot : order.firstDot)
  }

  /// Runs a read on the event loop, without waiting for a node that is not serving.
  private func readInProcess<Value: Sendable>(_ body: @escaping @Sendable (Admission) -> Value?) async -> Value? {
    await withCheckedContinuation { (continuation: CheckedContinuation<Value?, Never>) in
      hasLoop.withLock { hasLoop in
        guard hasLoop else { return continuation.resume(returning: nil) }
        loop.execute { [self] in continuation.resume(returning: readOnLoop(body)) }
      }
    }
  }

  private func readOnLoop<Value>(_ body: @escaping (Admission) -> Value?) -> Value? {
    guard phase == .running, replica.healthState.serves else { return nil }
    var value: Value?
    reads.admitOwn { value = body($0) }
    return value
  }
}
