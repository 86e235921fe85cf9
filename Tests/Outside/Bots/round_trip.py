"""A freqtrade strategy that buys once, protects the position with a stop at the exchange, and then sells it.

It needs 200 past candles.
"""

from freqtrade.persistence import Trade
from freqtrade.strategy import IStrategy


class RoundTrip(IStrategy):
    timeframe = "1m"
    startup_candle_count = 200
    stoploss = -0.1

    def bot_start(self, **_):
        self.order_types = {**self.order_types, "stoploss_on_exchange": True}

    def populate_indicators(self, dataframe, metadata):
        return dataframe.assign(mean=dataframe["close"].rolling(200).mean())

    def populate_entry_trend(self, dataframe, metadata):
        return dataframe.assign(enter_long=(dataframe["mean"].notna() & (dataframe["volume"] > 0)).astype(int))

    def populate_exit_trend(self, dataframe, metadata):
        return dataframe.assign(exit_long=0)

    def confirm_trade_entry(self, **_: object) -> bool:
        return not Trade.get_trades_proxy()

    def custom_exit(self, trade, **_):
        return trade.has_open_sl_orders
