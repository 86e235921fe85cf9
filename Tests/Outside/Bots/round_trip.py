"""A freqtrade strategy that buys once, protects the position with a stop at the exchange, and then sells it."""

from freqtrade.persistence import Trade
from freqtrade.strategy import IStrategy


class RoundTrip(IStrategy):
    timeframe = "1m"
    stoploss = -0.1

    def bot_start(self, **_):
        self.order_types = {**self.order_types, "stoploss_on_exchange": True}

    def populate_indicators(self, dataframe, metadata):
        return dataframe

    def populate_entry_trend(self, dataframe, metadata):
        return dataframe.assign(enter_long=1)

    def populate_exit_trend(self, dataframe, metadata):
        return dataframe.assign(exit_long=0)

    def confirm_trade_entry(self, **_: object) -> bool:
        return not Trade.get_trades_proxy()

    def custom_exit(self, trade, **_):
        return trade.has_open_sl_orders
