"""A nautilus_trader node that buys once, cancels a resting order, and ends when it has heard of everything."""

import os
import sys

from manual import follow, recipe
from nautilus_trader.adapters.binance import (
    BINANCE,
    BinanceLiveDataClientFactory,
    BinanceLiveExecClientFactory,
)
from nautilus_trader.config import TradingNodeConfig
from nautilus_trader.live.node import TradingNode
from nautilus_trader.model.data import BarType
from nautilus_trader.model.enums import OrderSide
from nautilus_trader.model.identifiers import InstrumentId
from nautilus_trader.trading.strategy import Strategy

INSTRUMENT = InstrumentId.from_str("BTCUSD.BINANCE")
awaited = {"quote", "trade", "book", "bar", "fill", "cancel"}


class BuyOnce(Strategy):
    resting = None

    def on_start(self):
        self.subscribe_quote_ticks(INSTRUMENT)
        self.subscribe_trade_ticks(INSTRUMENT)
        self.subscribe_order_book_deltas(INSTRUMENT)
        self.subscribe_bars(BarType.from_str(f"{INSTRUMENT}-1-SECOND-LAST-EXTERNAL"))

    def heard(self, what):
        if what in awaited:
            awaited.remove(what)
            if not awaited:
                self.shutdown_system("done")

    def on_quote_tick(self, tick):
        self.heard("quote")
        if self.resting is None:
            instrument = self.cache.instrument(INSTRUMENT)
            quantity, price = instrument.make_qty(0.002), instrument.make_price(50_000)
            self.resting = self.order_factory.limit(INSTRUMENT, OrderSide.BUY, quantity, price, post_only=True)
            self.submit_order(self.resting)
            self.submit_order(self.order_factory.market(INSTRUMENT, OrderSide.BUY, quantity))

    def on_order_accepted(self, event):
        if event.client_order_id == self.resting.client_order_id:
            self.cancel_order(self.resting)

    def on_order_filled(self, event):
        self.heard("fill")

    def on_order_canceled(self, event):
        self.heard("cancel")

    def on_trade_tick(self, tick):
        self.heard("trade")

    def on_order_book_deltas(self, deltas):
        self.heard("book")

    def on_bar(self, bar):
        self.heard("bar")


setup = follow(recipe("nautilus_trader", key="demo-2"))
node = TradingNode(TradingNodeConfig(data_clients={BINANCE: setup["data"]}, exec_clients={BINANCE: setup["execution"]}))
node.add_data_client_factory(BINANCE, BinanceLiveDataClientFactory)
node.add_exec_client_factory(BINANCE, BinanceLiveExecClientFactory)
node.trader.add_strategy(BuyOnce())
node.build()
try:
    node.run()
finally:
    node.dispose()
if awaited:
    sys.exit(f"nautilus_trader heard of no {', '.join(sorted(awaited))}")
# Its Rust threads outlive the node, and can abort the process while the interpreter shuts down.
os._exit(0)
