"""Accounts at three nodes place, watch and cancel orders with python-binance."""

import asyncio

from binance import Client
from python_binance_client import connect, until
from support import new_key, run

SYMBOL = "ETHUSD"


async def trade(node, price):
    """Places an order, hears of it in three ways, cancels it."""
    client, sockets = await connect(node, new_key())
    async with sockets.user_socket() as own, sockets.depth_socket(SYMBOL, interval=100) as book:
        placed = await client.order_limit_buy(symbol=SYMBOL, quantity="0.5", price=price)
        assert placed["status"] == "NEW" and placed["origQty"] == "0.5000", placed
        report = await until(own, lambda event: event["e"] == "executionReport")
        assert (report["x"], report["i"], report["p"]) == ("NEW", placed["orderId"], price), report
        level = await until(book, lambda event: [price, "0.5000"] in event["b"])
        assert level["u"] >= level["U"], level
        depth = await client.get_order_book(symbol=SYMBOL, limit=1000)
        assert [price, "0.5000"] in depth["bids"] and depth["lastUpdateId"] >= level["u"], depth
        assert [order["orderId"] for order in await client.get_open_orders(symbol=SYMBOL)] == [placed["orderId"]]

        cancelled = await client.cancel_order(symbol=SYMBOL, orderId=placed["orderId"])
        assert cancelled["status"] == "CANCELED", cancelled
        report = await until(own, lambda event: event.get("x") == "CANCELED")
        assert report["C"] == placed["clientOrderId"], report
        await until(book, lambda event: [price, "0.0000"] in event["b"])
        assert (await client.get_order(symbol=SYMBOL, orderId=placed["orderId"]))["status"] == "CANCELED"

        by_socket = await client.ws_create_order(
            symbol=SYMBOL, side="BUY", type="LIMIT", timeInForce="GTC", quantity="0.5", price=price
        )
        await client.ws_cancel_order(symbol=SYMBOL, orderId=by_socket["orderId"])
        assert await client.get_deposit_history() == await client.get_withdraw_history() == []
        assert (await client.get_fiat_deposit_withdraw_history(transactionType=0))["data"] == []
        await asyncio.to_thread(ask_without_async, client.API_KEY)
    await client.close_connection()


def ask_without_async(key):
    """The other client has addresses of its own."""
    client = Client(key, key)
    assert client.get_deposit_history() == [] and client.futures_exchange_info()["symbols"] == []
    assert client.WS_API_URL.startswith("ws://127.0.0.1:"), client.WS_API_URL


async def python_binance(nodes):
    """python-binance: orders placed, watched and cancelled at three nodes"""
    # At once: the library takes ten seconds to close a socket on which nothing comes.
    await asyncio.gather(*(trade(node, f"{900 + place}.25") for place, node in enumerate(nodes)))


run(python_binance)
