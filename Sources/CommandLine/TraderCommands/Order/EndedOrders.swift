import CommandSupport
import Formats
import RialtoClient

extension RialtoClient {
  /// The account's open orders, and the ended ones among its newest `HistoryWindow.countMax` of each instrument, oldest
  /// first. It warns if older ones may be missing.
  func ordersWithEnded(level: ReadLevel) async throws -> [OrderDetail] {
    let open = try await openOrders(level: level)
    // The open orders have a resubmitted order under its new id, and the history under its first one.
    let (openIDs, openStamps) = (Set(open.map(\.dot)), Set(open.map(\.stamp)))
    var ended: [OrderDetail] = []
    for listing in try await listings(level: .final) {
      for order in try await newestOrders(of: listing).map(\.detail) {
        if order.status.isTerminal {
          ended.append(order)
        } else if !openIDs.contains(order.dot), !openStamps.contains(order.stamp) {
          // Its end is tentative, or it is newer than the list.
          ended.append(try await self.order(.dot(order.dot), level: level))
        }
      }
    }
    let endedIDs = Set(ended.map(\.dot))
    return (ended + open.filter { !endedIDs.contains($0.dot) }).sorted { ($0.stamp, $0.dot) < ($1.stamp, $1.dot) }
  }

  private func newestOrders(of listing: Listing) async throws -> [AccountOrder] {
    let symbol = listing.instrument.symbol
    var window = HistoryWindow(count: HistoryWindow.countMax)
    do throws(ClientError) {
      let orders = try await finalOrders(of: listing.dot, window)
      if orders.count == window.count {
        Output.warning("ended orders before the newest \(window.count.grouped) orders in \(symbol) are not shown")
      }
      return orders
    } catch {
      guard error.refusalCode == .notFound, let since = try await briefStatus().history.historySinceMilliseconds else {
        throw error
      }
      Output.warning("ended orders in \(symbol) from before \(UTCTime(milliseconds: since)) are no longer kept")
      window.since = since + 1
      return try await finalOrders(of: listing.dot, window)
    }
  }
}
