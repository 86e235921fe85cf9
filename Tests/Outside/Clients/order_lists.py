"""Three libraries protect positions with order lists, take-profits and trailing stops, in a funded market."""

import asyncio

from binance.exceptions import BinanceAPIException
from manual import follow, recipe
from python_binance_client import connect, until
from raw import signed, succeed
from support import accounts, binance, run
from waiting import eventually

BASE, QUOTE = "DOT", "CHF"
ADMIN = "demo-0"


async def request(node, method, path, key, **parameters):
    return await asyncio.to_thread(succeed, node, signed(method, path, key, parameters))


class Market:
    """An instrument of its own for one library, with a last trade at 100."""

    def __init__(self, node, number):
        self.node, self.base = node, f"{BASE}{number}"
        self.name = self.base + QUOTE

    async def open(self):
        terms = {"symbol": f"{self.base}-{QUOTE}", "tick": "0.01", "lot": "0.1", "funded": "true"}
        await request(self.node, "POST", "/rialto/v1/instruments", ADMIN, **terms)
        self.other = await self.customer(1000)
        await self.trade(100)
        return self

    async def customer(self, coins):
        """The key of a new account that has these coins, and plenty of money."""
        account = next(accounts)
        for asset, amount in ((self.base, coins), (QUOTE, 100_000)):
            deposit = {"id": f"{asset}-{account}", "account": account, "asset": asset, "amount": amount}
            await request(self.node, "POST", "/rialto/v1/transfers", ADMIN, type="DEPOSIT", **deposit)
        return f"demo-{account}"

    async def order(self, side, price):
        terms = {"symbol": self.name, "type": "LIMIT", "timeInForce": "GTC", "quantity": 1}
        return await request(self.node, "POST", "order", self.other, side=side, price=price, **terms)

    async def trade(self, price):
        await self.order("SELL", price)
        assert (await self.order("BUY", price))["status"] == "FILLED"


async def with_python_binance(node, market):
    key = await market.customer(1)
    client, sockets = await connect(node, key)
    oco = {"symbol": market.name, "side": "SELL", "quantity": 1, "aboveType": "LIMIT_MAKER", "abovePrice": 110}
    oco |= {"belowType": "STOP_LOSS", "belowStopPrice": 90}
    async with sockets.user_socket() as own:

        async def status():
            event = await until(own, lambda event: event["e"] == "listStatus")
            return event["g"], event["C"], event["L"], [order["c"] for order in event["O"]]

        placed = await client.create_oco_order(**oco, aboveClientOrderId="up", belowClientOrderId="down")
        names = (placed["orderListId"], placed["listClientOrderId"])
        assert await status() == (*names, "EXECUTING", ["down", "up"])
        assert float((await client.get_asset_balance(market.base))["locked"]) == 1
        assert [each["orderListId"] for each in await client.get_open_oco_orders()] == [names[0]]
        for changes, code in (({}, -2010), ({"side": "BUY"}, -1165)):
            try:
                raise AssertionError(await client.create_oco_order(**oco | changes))
            except BinanceAPIException as error:
                assert error.code == code, error
        cancelled = await client.v3_delete_order_list(symbol=market.name, listClientOrderId=names[1])
        assert [order["status"] for order in cancelled["orderReports"]] == ["CANCELED"] * 2, cancelled
        assert await status() == (*names, "ALL_DONE", ["down", "up"])

        second = (await client.ws_create_oco_order(**oco))["orderListId"]
        assert (await client.ws_get_oco_order(orderListId=second))["listOrderStatus"] == "EXECUTING"
        await market.order("BUY", 110)
        ended = await until(own, lambda event: event.get("x") == "EXPIRED")
        assert (ended["g"], ended["eR"], ended["o"]) == (second, "OCO_TRIGGER", "STOP_LOSS"), ended
        assert (await status())[::2] == (second, "ALL_DONE")
        assert await client.ws_get_oco_open_orders() == []
    await client.close_connection()


async def with_connector(node, market):
    key = await market.customer(1)
    client = follow(recipe("binance-sdk-spot", node, key))["spot"]
    socket, events = await client.websocket_api.create_connection(), []
    account = await socket.user_data_stream_subscribe_signature()
    account.stream.on("message", lambda event: events.append(event.actual_instance))
    buy = {"symbol": market.name, "working_type": "LIMIT", "working_side": "BUY", "working_price": 99.0}
    buy |= {"working_quantity": 1.0, "working_time_in_force": "GTC", "pending_side": "SELL", "pending_quantity": 1.0}
    legs = {"pending_above_type": "TAKE_PROFIT", "pending_above_stop_price": 110.0}
    legs |= {"pending_below_type": "STOP_LOSS", "pending_below_trailing_delta": 500.0}

    def by_http(rest):
        oco = rest.order_oco(symbol=market.name, side="SELL", quantity=1.0, price=110.0, stop_price=90.0).data()
        oto = rest.order_list_oto(**buy, pending_type="MARKET").data()
        assert [order.status for order in oto.order_reports] == ["NEW", "PENDING_NEW"], oto
        ids = [oco.order_list_id, oto.order_list_id]
        assert [each.order_list_id for each in rest.open_order_list().data()] == ids
        for each in ids:
            assert rest.delete_order_list(symbol=market.name, order_list_id=each).data().list_status_type == "ALL_DONE"
        assert rest.get_order_list(order_list_id=ids[1]).data().contingency_type == "OTO"
        assert [each.order_list_id for each in rest.all_order_list().data()] == ids
        return ids

    ids = await asyncio.to_thread(by_http, client.rest_api)
    ids.append((await socket.order_list_place_otoco(**buy, **legs)).data().result.order_list_id)
    await market.order("SELL", 99)
    assert len((await socket.order_list_status(order_list_id=ids[2])).data().result.orders) == 3
    cancelled = (await socket.order_list_cancel(symbol=market.name, order_list_id=ids[2])).data().result
    assert [order.type for order in cancelled.order_reports] == ["STOP_LOSS", "TAKE_PROFIT"], cancelled

    async def are_all_told():
        told = [(event.g, event.L) for event in events if type(event).__name__ == "ListStatus"]
        return sorted(told) == sorted((each, state) for each in ids for state in ("EXECUTING", "ALL_DONE"))

    await eventually("each list's start and end are told", are_all_told)
    await socket.close_connection()


async def with_ccxt(node, market):
    exchange = binance(node, await market.customer(2))
    symbol = f"{market.base}/{QUOTE}"
    profit = await exchange.create_order(symbol, "limit", "sell", 1, 119, {"takeProfitPrice": 120})
    trail = {"trailingPercent": 5, "stopLossOrTakeProfit": "stopLoss"}
    stop = await exchange.create_order(symbol, "market", "sell", 1, None, trail)
    assert (profit["info"]["type"], profit["triggerPrice"], profit["status"]) == ("TAKE_PROFIT_LIMIT", 120, "open")
    assert int(stop["info"]["trailingDelta"]) == 500, stop

    async def statuses():
        return [(await exchange.fetch_order(order["id"], symbol))["status"] for order in (profit, stop)]

    await market.order("BUY", 50)
    await market.trade(120)
    await market.order("BUY", 119)
    await market.trade(114.01)
    await eventually("the take-profit is filled", lambda: is_equal(statuses(), ["closed", "open"]))
    await market.trade(114)
    await eventually("the trailing stop is filled", lambda: is_equal(statuses(), ["closed", "closed"]))


async def is_equal(question, expected):
    return await question == expected


async def order_lists(nodes):
    """python-binance, binance-sdk-spot and ccxt: order lists, take-profits and trailing stops"""

    # In turn: loading ccxt blocks the event loop for longer than the others wait for a socket.
    for library, node in zip((with_python_binance, with_connector, with_ccxt), nodes, strict=True):
        await library(node, await Market(node, next(accounts) % 1_000_000).open())


run(order_lists)
