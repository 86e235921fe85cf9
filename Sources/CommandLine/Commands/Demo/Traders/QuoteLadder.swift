import Foundation
import RialtoClient

/// One side of a market maker's quotes: one order per rung (price range). Rungs further from the mid price are wider
/// and have larger orders.
///
/// The ladder is stateless: it starts from the maker's open orders in the book, so it needs no recovery after a fault.
struct QuoteLadder {
  static let rungs = 24
  /// The first rung's distance as a fraction of the price, and its value in the quote asset; and how both grow.
  private static let distance = (first: 1e-4, growth: 1.28)
  private static let value = (first: 2_000.0, growth: 1.2)

  let quoting: DemoQuoting
  let account: AccountID
  let side: Side

  /// The commands that put one order on each rung. An order near its rung stays, so most keep their place.
  /// - Parameter open: the account's orders on this side of this instrument.
  func commands(for open: [OrderDetail]) -> [EngineCommand] {
    var spare = open.sorted { distance(of: $0) < distance(of: $1) }
    var vacant: [(priceTicks: Int64, lots: Int64)] = []
    let (edges, listing, midTicks) = (edges, quoting.listing, quoting.midTicks)
    let band = quoting.limitPrices(of: side)
    for rung in 0..<Self.rungs {
      let distanceTicks = Int64.random(in: edges[rung + 1]..<edges[rung + 2]) * quoting.stepTicks
      let price = side == .buy ? midTicks - distanceTicks : midTicks + distanceTicks
      guard band.contains(price) else { continue }
      let value = Self.value.first * pow(Self.value.growth, Double(rung))
      let lots = listing.lots(worth: value * .random(in: 0.5...1.5), at: price)
      let lotsMin = listing.lots(worth: value, at: price) / 5
      let near = edges[rung]..<edges[rung + 3]
      if let kept = spare.firstIndex(where: { near.contains(distance(of: $0)) && $0.openLots >= lotsMin }) {
        spare.remove(at: kept)
      } else {
        vacant.append((price, lots))
      }
    }
    let cancels = spare.dropFirst(vacant.count).map {
      EngineCommand.cancel(Cancel(account: account, target: .dot($0.dot), targetStamp: $0.stamp))
    }
    let moves = zip(spare, vacant).map { order, quote in
      EngineCommand.amend(
        Amend(
          account: account, target: .dot(order.dot), targetStamp: order.stamp, priceTicks: quote.priceTicks,
          quantityLots: quote.lots, quantityMeaning: .open))
    }
    let orders = vacant.dropFirst(spare.count).map {
      EngineCommand.order(
        Order(
          instrument: listing.dot, account: account, side: side, priceTicks: $0.priceTicks, quantityLots: $0.lots,
          selfTradePrevention: .cancelOldest))
    }
    return cancels + moves + orders
  }

  /// Distances in price steps, ascending. Rung `n` lies between edges `n + 1` and `n + 2`.
  private var edges: [Int64] {
    let midSteps = Double(quoting.midTicks / quoting.stepTicks)
    return (0..<Self.rungs + 2).reduce(into: [1]) { edges, rung in
      let distance = midSteps * Self.distance.first * pow(Self.distance.growth, Double(rung))
      edges.append(max(edges[rung] + 1, Int64(distance)))
    }
  }

  private func distance(of order: OrderDetail) -> Int64 {
    (side == .buy ? quoting.midTicks - order.priceTicks : order.priceTicks - quoting.midTicks) / quoting.stepTicks
  }
}
