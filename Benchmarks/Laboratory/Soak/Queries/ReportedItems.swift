import Measuring
import RialtoClient
import Synchronization

/// Each account's newest orders, lists and transfers. Queries are drawn from the items that were reported as final.
final class ReportedItems: Sendable {
  private static let countMax = 64
  private static let fillsMilliseconds: UInt64 = 8_000

  private struct Sent {
    let name: String
    let order: Order
    let request: SoakRequest
    /// Both are empty until the order has been reported.
    var names: [OrderReference] = []
    var listNames: [OrderReference] = []
  }

  private let orders = Mutex<[AccountID: [Sent]]>([:])
  private let transfers = Mutex<[AccountID: [(transfer: Transfer, resendEnd: ContinuousClock.Instant)]]>([:])

  func willSend(_ request: SoakRequest, of account: AccountID) {
    let new = request.newOrders.map { Sent(name: "\($0.clientOrderID)", order: $0, request: request) }
    orders.withLock { $0[account] = ($0[account, default: []] + new).suffix(Self.countMax) }
  }

  func record(_ reported: SoakHistory.ReportedOrder, inList id: Dot?, of account: AccountID) {
    change(reported.name, of: account) { sent in
      if sent.names.isEmpty { sent.names = [.dot(reported.id), .client(sent.order.clientOrderID)] }
      if case .placeList(let list) = sent.request, let id { sent.listNames = [.dot(id), .client(list.clientID)] }
    }
  }

  func record(newName: ClientOrderID, of order: Order) {
    change("\(order.clientOrderID)", of: order.account) { $0.names.append(.client(newName)) }
  }

  /// - Parameter resendEnd: from then on the transfer is only looked up.
  func record(_ transfer: Transfer, resendEnd: ContinuousClock.Instant) {
    transfers.withLock {
      $0[transfer.account] = ($0[transfer.account, default: []] + [(transfer, resendEnd)]).suffix(Self.countMax)
    }
  }

  /// - Returns: nil if the account has no item for the randomly chosen query.
  func query(of account: AccountID, _ market: SoakMarket, _ random: inout SeededGenerator) -> SoakQuery? {
    // A faulty node most likely lacks the newest one.
    func pick<Item>(_ items: [Item]) -> Item? {
      items.isEmpty || random.chance(2, of: 3) ? items.last : random.one(of: items)
    }
    let all = orders.withLock { $0[account] ?? [] }
    switch random.pick(0...9) {
    case 0: return .balances
    case 1:
      let since = Timing.wallMilliseconds() - Self.fillsMilliseconds
      return .fills(random.one(of: market.listings), sinceMilliseconds: since)
    case 2:
      guard let (transfer, resendEnd) = pick(transfers.withLock { $0[account] ?? [] }) else { return nil }
      let resends = transfer.idOwner != nil && .now < resendEnd && random.chance(1, of: 2)
      return resends ? .resend(.pay(transfer)) : .transfer(transfer)
    case 3, 4:
      guard let sent = pick(all.filter { !$0.listNames.isEmpty }), case .placeList(let list) = sent.request else {
        return nil
      }
      let name = random.one(of: sent.listNames)
      return random.chance(1, of: 5) ? .cancelList(list, name) : .list(list, name)
    default:
      guard let sent = pick(all.filter { !$0.names.isEmpty }) else { return nil }
      let (order, name) = (sent.order, random.one(of: sent.names))
      if sent.request.isRepeatable, random.chance(1, of: 3) { return .resend(sent.request) }
      return random.one(of: [
        .order(order, name), .order(order, name), .finalState(order, name), .openOrders(order), .cancel(order, name),
      ])
    }
  }

  private func change(_ name: String, of account: AccountID, _ change: (inout Sent) -> Void) {
    orders.withLock { orders in
      if let index = orders[account]?.lastIndex(where: { $0.name == name }) { change(&orders[account]![index]) }
    }
  }
}
