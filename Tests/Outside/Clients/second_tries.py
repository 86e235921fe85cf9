"""A client that sends an order again meets its first one: before that is final, too, and when it has no funds left.

The second address is of a gateway that checks funds, with a credit of 100. Nodes 2 and 3 are killed.
"""

import asyncio

from raw import Connection, ask, final_order, signed
from signing import now
from support import new_key, rialto, run

ORDER = {"symbol": "ETHUSD", "side": "BUY", "type": "LIMIT", "timeInForce": "GTC", "quantity": "1", "price": "0.01"}
DUPLICATE = (400, {"code": -2010, "msg": "Duplicate order sent."})


def place(node, key, name, **terms):
    return ask(node, signed("POST", "order", key, {**ORDER, "newClientOrderId": name, **terms}))


def with_no_funds_left(gateway):
    key = new_key()
    status, first = place(gateway, key, "all", quantity="6000")
    assert status == 200, first
    assert place(gateway, key, "all", quantity="6000")[1].get("orderId") == first["orderId"]
    assert "insufficient" in place(gateway, key, "more", quantity="6000")[1]["msg"]


def candle_of_the_subscription(node):
    """The first candle is that of the moment of the subscription, although it ends before the first event."""
    with Connection(node) as connection:
        connection.upgrade("/ws/ethusd@kline_1s")
        subscribed = now()
        assert connection.message()["k"]["t"] <= subscribed


def without_a_majority(node, key, final):
    status, first = place(node, key, "tentative", finalWithin=0)
    assert status == 200 and not first["rialto"]["final"], first
    assert place(node, key, "tentative", finalWithin=0)[1]["orderId"] == first["orderId"]
    assert place(node, key, "tentative", price="0.02", finalWithin=0) == DUPLICATE
    for path in ("openOrders", "allOrders"):
        status, orders = ask(node, signed("GET", path, key, {"symbol": "ETHUSD"}))
        if status == 503 and "out of date" in orders["msg"]:
            continue
        named = [(order["orderId"], order["status"]) for order in orders if order["clientOrderId"] == "tentative"]
        assert named == [(first["orderId"], "PENDING_NEW")], (path, orders)
    for name, (terms, number) in final.items():
        assert place(node, key, name, finalWithin=0, **terms)[1]["orderId"] == number, name
        assert place(node, key, name, price="0.02", finalWithin=0) == DUPLICATE, name
    assert place(node, key, "tentative")[1]["code"] == -1007
    replace = {**ORDER, "cancelReplaceMode": "ALLOW_FAILURE", "cancelOrigClientOrderId": "open"}
    assert ask(node, signed("POST", "order/cancelReplace", key, replace))[0] == 504


async def second_tries(addresses):
    """second tries: an order that is sent again is answered with the first one"""
    node, gateway, _ = addresses
    with_no_funds_left(gateway)
    candle_of_the_subscription(node)
    key, final = new_key(), {}
    for name, terms in {"open": {}, "ended": {"timeInForce": "IOC"}}.items():
        place(node, key, name, **terms)
        final[name] = (terms, final_order(node, key, name)["orderId"])
    await asyncio.gather(rialto("cluster", "kill", "n2"), rialto("cluster", "kill", "n3"))
    without_a_majority(node, key, final)


run(second_tries)
