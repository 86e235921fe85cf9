"""Accounts at three nodes place, watch and cancel orders with binance-sdk-spot."""

import asyncio

from manual import follow, recipe
from support import new_key, run
from waiting import eventually

SYMBOL = "ETHUSD"


def connect(node):
    return follow(recipe("binance-sdk-spot", node, new_key()))["spot"]


async def until(what, events, is_so):
    """Waits for an event for which it is so."""

    async def look():
        return next((event for event in list(events) if is_so(event)), None)

    return await eventually(what, look)


async def by_http(rest, price):
    """Places an order and cancels it. These calls block."""

    def trade():
        placed = rest.new_order(
            symbol=SYMBOL, side="BUY", type="LIMIT", time_in_force="GTC", quantity=0.5, price=price
        ).data()
        assert placed.status == "NEW" and placed.orig_qty == "0.5000", placed
        assert placed.order_id in [order.order_id for order in rest.get_open_orders(symbol=SYMBOL).data()]
        cancelled = rest.delete_order(symbol=SYMBOL, order_id=placed.order_id).data()
        assert cancelled.status == "CANCELED", cancelled
        assert rest.get_order(symbol=SYMBOL, order_id=placed.order_id).data().status == "CANCELED"
        return placed.order_id

    return await asyncio.to_thread(trade)


async def trade(client, price):
    """The same by socket, with the account's own events and those of the book."""
    reports, levels = [], []

    def report(event):
        # Balances have neither.
        known = event.actual_instance
        reports.append((getattr(known, "i", None), getattr(known, "x", None)))

    requests = await client.websocket_api.create_connection()
    account = await requests.user_data_stream_subscribe_signature()
    account.stream.on("message", report)
    streams = await client.websocket_streams.create_connection()
    book = await streams.diff_book_depth(symbol=SYMBOL.lower(), update_speed="100ms")
    book.on("message", levels.append)

    first = await by_http(client.rest_api, price)
    await until("the first cancel is reported", reports, lambda seen: seen == (first, "CANCELED"))
    placed = await requests.order_place(
        symbol=SYMBOL, side="BUY", type="LIMIT", time_in_force="GTC", quantity=0.25, price=price
    )
    order = placed.data().result.order_id
    level = await until("the order is in the book", levels, lambda event: [f"{price:.2f}", "0.2500"] in event.b)
    assert level.u >= level.U, level
    await requests.order_cancel(symbol=SYMBOL, order_id=order)
    await until("the second cancel is reported", reports, lambda seen: seen == (order, "CANCELED"))
    await streams.close_connection()
    await requests.close_connection()


async def binance_sdk_spot(nodes):
    """binance-sdk-spot: orders placed, watched and cancelled at three nodes"""
    await asyncio.gather(*(trade(connect(node), 800.25 + place) for place, node in enumerate(nodes)))


run(binance_sdk_spot)
