import Membership
import RialtoClient

/// The read model and the history tables hold the numbers of fills. Clients send and get trade ids.
extension TradeIDs {
  func shown(_ fill: StoredFill) -> StoredFill {
    var fill = fill
    fill.number = id(of: fill.number)
    return fill
  }

  func shown(_ trade: AccountTrade) -> AccountTrade {
    var trade = trade
    trade.number = id(of: trade.number)
    return trade
  }

  func shown(_ page: CandlePage) -> CandlePage {
    var page = page
    page.through = position(after: page.through)
    for (index, candle) in page.candles.enumerated() {
      (page.candles[index].first, page.candles[index].last) = (id(of: candle.first), id(of: candle.last))
    }
    return page
  }

  func shown(_ answer: HistoryAnswer) -> QueryAnswer {
    let mapped: HistoryAnswer =
      switch answer {
      case .order(let order, let trades): .order(order, trades.map { self.shown($0) })
      case .accountTrades(let trades): .accountTrades(trades.map { self.shown($0) })
      case .trades(let fills): .trades(fills.map { self.shown($0) })
      case .holdings(let holdings, let fills): .holdings(holdings, through: position(after: fills))
      case .orders, .checkpoints: answer
      }
    return .record(mapped.bytes)
  }

  func stored(_ window: HistoryWindow) -> HistoryWindow {
    var window = window
    window.first = number(from: window.first)
    return window
  }
}
