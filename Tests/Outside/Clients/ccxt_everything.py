"""Three accounts trade through three nodes with ccxt, by HTTP and by WebSocket."""

import asyncio
import time

import ccxt
from support import binance, refused, run
from waiting import eventually

SYMBOL = "ETH/USD"


class Watcher:
    """Collects all that one of ccxt's watch functions gives."""

    def __init__(self, watch, *arguments):
        self.seen = []
        self.task = asyncio.create_task(self.collect(watch, arguments))

    async def collect(self, watch, arguments):
        while True:
            update = await watch(*arguments)
            self.seen.extend(update if isinstance(update, list) else [update])

    async def until(self, what, is_so):
        """Waits for an update."""

        async def look():
            if self.task.done():
                self.task.result()
            return next((update for update in list(self.seen) if is_so(update)), None)

        return await eventually(what, look)


async def markets(exchange):
    found = await exchange.load_markets()
    market = found[SYMBOL]
    assert market["spot"] and market["active"] and market["id"] == "ETHUSD", market
    assert market["precision"]["price"] == 0.01 and market["precision"]["amount"] == 0.0001, market
    assert abs(await exchange.fetch_time() - time.time() * 1000) < 5000


async def orders(alice, bob, carol):
    """Every kind of order, and every way to ask for one."""
    sell = await alice.create_order(SYMBOL, "limit", "sell", 1, 2000, {"clientOrderId": "my-order"})
    assert sell["status"] == "open" and sell["clientOrderId"] == "my-order" and sell["remaining"] == 1, sell
    again = await alice.create_order(SYMBOL, "limit", "sell", 1, 2000, {"clientOrderId": "my-order"})
    assert again["id"] == sell["id"], again

    async def is_on_offer():
        return (await bob.fetch_order_book(SYMBOL))["asks"][:1] == [[2000, 1]]

    await eventually("another node shows the order", is_on_offer)
    buy = await bob.create_order(SYMBOL, "limit", "buy", 0.4, 2001, {"timeInForce": "IOC"})
    assert (buy["status"], buy["filled"], buy["average"], buy["cost"]) == ("closed", 0.4, 2000, 800), buy

    async def has_fewer():
        return (await carol.fetch_order_book(SYMBOL))["asks"][:1] == [[2000, 0.6]]

    await eventually("the third node shows the trade", has_fewer)
    market = await carol.create_order(SYMBOL, "market", "buy", 0.1)
    assert market["status"] == "closed" and market["filled"] == 0.1 and len(market["trades"]) == 1, market

    async def half():
        order = await alice.fetch_order(sell["id"], SYMBOL)
        return order if order["filled"] == 0.5 else None

    order = await eventually("the first node shows both trades", half)
    assert order["status"] == "open" and order["remaining"] == 0.5 and order["cost"] == 1000, order
    await refused(ccxt.OrderImmediatelyFillable, bob.create_order(SYMBOL, "limit", "buy", 1, 2000, {"postOnly": True}))

    edited = await alice.edit_order(sell["id"], SYMBOL, "limit", "sell", 0.5, 2010)
    assert edited["status"] == "open" and edited["price"] == 2010 and edited["id"] != sell["id"], edited
    assert (await alice.fetch_order(sell["id"], SYMBOL))["status"] == "canceled"
    await refused(ccxt.OrderNotFound, alice.cancel_order(sell["id"], SYMBOL))
    await refused(ccxt.OrderNotFound, bob.fetch_order(edited["id"], SYMBOL))

    stop = await alice.create_order(SYMBOL, "market", "sell", 0.1, None, {"triggerPrice": 1500})
    iceberg = await alice.create_order(SYMBOL, "limit", "sell", 5, 2020, {"icebergAmount": 1})
    resting = {order["id"] for order in await alice.fetch_open_orders(SYMBOL)}
    assert resting == {edited["id"], stop["id"], iceberg["id"]}, resting
    await alice.cancel_order(stop["id"], SYMBOL)
    assert (await alice.fetch_order(stop["id"], SYMBOL))["status"] == "canceled"
    await alice.cancel_all_orders(SYMBOL)
    assert await alice.fetch_open_orders(SYMBOL) == []
    killed = await bob.create_order(SYMBOL, "limit", "buy", 1, 1000, {"timeInForce": "FOK"})
    assert killed["status"] == "expired" and killed["filled"] == 0, killed
    return sell["id"]


async def history(exchange, order):
    """What the account has done, and what it has."""
    everything = await exchange.fetch_orders(SYMBOL)
    assert order in [each["id"] for each in everything]
    assert {each["status"] for each in everything} <= {"closed", "canceled", "expired"}, everything
    trades = await exchange.fetch_my_trades(SYMBOL)
    assert sum(trade["amount"] for trade in trades) == 0.5, trades
    assert [trade["id"] for trade in await exchange.fetch_order_trades(order, SYMBOL)] == [t["id"] for t in trades]
    assert {trade["takerOrMaker"] for trade in trades} == {"maker"}, trades
    balance = await exchange.fetch_balance()
    assert balance["ETH"]["total"] == 999_999.5 and balance["USD"]["total"] == 1_001_000, balance
    assert balance["ETH"]["used"] == 0, balance


async def market_data(exchange):
    trades = await exchange.fetch_trades(SYMBOL)
    assert [trade["amount"] for trade in trades[-2:]] == [0.4, 0.1], trades
    ids = [int(trade["id"]) for trade in trades]
    assert ids == sorted(ids)
    ticker = await exchange.fetch_ticker(SYMBOL)
    assert ticker["last"] == 2000 and ticker["baseVolume"] >= 0.5, ticker
    assert SYMBOL in await exchange.fetch_tickers() and SYMBOL in await exchange.fetch_bids_asks()
    assert (await exchange.fetch_last_prices([SYMBOL]))[SYMBOL]["price"] == 2000
    candles = await exchange.fetch_ohlcv(SYMBOL, "1m")
    assert sum(candle[5] for candle in candles) >= 0.5, candles


async def by_socket(exchange):
    """The same requests over a WebSocket."""
    placed = await exchange.create_order_ws(SYMBOL, "limit", "buy", 0.2, 1900.5)
    assert placed["status"] == "open", placed
    assert (await exchange.fetch_order_ws(placed["id"], SYMBOL))["price"] == 1900.5
    edited = await exchange.edit_order_ws(placed["id"], SYMBOL, "limit", "buy", 0.3, 1901)
    assert [order["id"] for order in await exchange.fetch_open_orders_ws(SYMBOL)] == [edited["id"]]
    await exchange.cancel_order_ws(edited["id"], SYMBOL)
    await refused(ccxt.OrderNotFound, exchange.cancel_order_ws(edited["id"], SYMBOL))
    await exchange.create_order_ws(SYMBOL, "limit", "buy", 0.2, 1900)
    await exchange.cancel_all_orders_ws(SYMBOL)
    assert await exchange.fetch_open_orders_ws(SYMBOL) == []
    assert len(await exchange.fetch_orders_ws(SYMBOL)) >= 3
    # The library hands the account on here as it is told.
    assert (await exchange.fetch_balance_ws())["info"]["canTrade"]
    assert await exchange.fetch_my_trades_ws(SYMBOL) and await exchange.fetch_trades_ws(SYMBOL)
    assert await exchange.fetch_ohlcv_ws(SYMBOL, "1m")


async def everything(nodes):
    """ccxt: markets, orders, history, market data and live events, with accounts at three nodes"""
    alice, bob, carol = (binance(node) for node in nodes)
    for exchange in (alice, bob, carol):
        await markets(exchange)
    mine = Watcher(alice.watch_my_trades, SYMBOL)
    changes = Watcher(alice.watch_orders, SYMBOL)
    balances = Watcher(alice.watch_balance)
    public = [Watcher(watch, SYMBOL) for watch in (bob.watch_trades, bob.watch_ticker, bob.watch_ohlcv)]
    best = Watcher(carol.watch_bids_asks, [SYMBOL])

    # Nobody says when a subscription has begun: trade a little until each watcher has heard of it.
    async def heard():
        await carol.create_order(SYMBOL, "limit", "sell", 0.001, 2000)
        await bob.create_order(SYMBOL, "market", "buy", 0.001)
        await alice.create_order(SYMBOL, "limit", "buy", 0.001, 1000)
        await alice.cancel_all_orders(SYMBOL)
        await asyncio.sleep(0.5)
        return all(watcher.seen for watcher in [changes, balances, best, *public])

    await eventually("all watchers hear of trades", heard)
    order = await orders(alice, bob, carol)
    await history(alice, order)
    await market_data(carol)
    await by_socket(bob)

    await mine.until("alice hears of the second trade", lambda trade: trade["amount"] == 0.1)
    assert [trade["amount"] for trade in mine.seen] == [0.4, 0.1], mine.seen
    await changes.until("alice hears of her cancel", lambda o: o["id"] == order and o["status"] == "canceled")
    await balances.until("alice hears of her money", lambda balance: balance["USD"]["free"] == 1_001_000)
    await public[0].until("everybody hears of the trade", lambda trade: trade["amount"] == 0.4)
    stranger = binance(nodes[0])
    stranger.secret = "another"
    await refused(ccxt.AuthenticationError, stranger.fetch_balance())


run(everything)
