import CommandSupport
import Formats
import Inspect
import RialtoClient

/// A trade as `rialto trades` prints it.
struct ShownTrade {
  let trade: MarketTrade
  private let price: String
  private let quantity: String

  init(_ trade: MarketTrade, _ instrument: Instrument?) {
    (self.trade, price, quantity) = (trade, instrument.price(trade.priceTicks), instrument.quantity(trade.quantityLots))
  }

  var cells: [String] {
    [
      trade.stamp.description, trade.symbol.description, trade.takerSide.word, price, quantity, trade.maker.description,
      trade.taker.description,
    ]
  }

  var json: JSONLine {
    JSONLine([
      "stamp": trade.stamp.description, "symbol": trade.symbol.description, "taker_side": trade.takerSide.word,
      "price": price, "quantity": quantity, "maker": trade.maker.description, "taker": trade.taker.description,
      "final": trade.isFinal,
    ])
  }
}

extension MarketTrade {
  init(_ fill: StoredFill, of symbol: Symbol) {
    self.init(
      symbol: symbol, maker: fill.maker, taker: fill.taker, takerSide: fill.takerSide, priceTicks: fill.priceTicks,
      quantityLots: fill.quantityLots, stamp: fill.stamp)
  }
}
