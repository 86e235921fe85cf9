"""Resends orders as only Rialto forgives it (accounts 1 to 5), and as Binance allows it too (accounts 6 and 7).

Usage: resends.py HOST:PORT, with Tests/Outside/Kit in PYTHONPATH. FaultyDemoTests runs it, and reads the demo's report.
"""

import json
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from typing import Any

from raw import TEXT, Connection, ask, frame, signed
from signing import signed_parameters

ADDRESS = sys.argv[1]
MARKET = {"symbol": "BTCUSD", "side": "BUY", "type": "MARKET", "quantity": "0.001"}
RESTING = {**MARKET, "type": "LIMIT", "timeInForce": "GTC", "price": 1000, "quantity": "0.01"}
NO_SUCH_ORDER = -2013
Reply = tuple[int, Any]


def until_not(statuses: set[int], request: Callable[[], Reply]) -> Reply:
    while (reply := request())[0] in statuses:
        time.sleep(3 if reply[0] == 429 else 0.1)
    return reply


def call(account: int, method: str, path: str, parameters: dict[str, Any], retried: set[int]) -> Reply:
    return until_not(retried, lambda: ask(ADDRESS, signed(method, path, f"demo-{account}", parameters)))


def insist(account: int, method: str, path: str, parameters: dict[str, Any]) -> Reply:
    return call(account, method, path, parameters, {429, 503, 504})


def resend_filled_order() -> None:
    # An acknowledgement does not show that the order has filled.
    order = {**MARKET, "newClientOrderId": "a", "newOrderRespType": "ACK"}
    first, second = (insist(1, "POST", "order", order)[1] for _ in range(2))
    assert first["orderId"] == second["orderId"], (first, second)


def resend_over_socket() -> None:
    def place() -> Reply:
        order = signed_parameters("demo-2", {**MARKET, "newClientOrderId": "a", "apiKey": "demo-2"})
        with Connection(ADDRESS) as socket:
            socket.upgrade("/ws-api/v3")
            socket.send(frame(TEXT, json.dumps({"id": 1, "method": "order.place", "params": order}).encode()))
            answer = socket.message()
        return answer["status"], answer

    _, second = (until_not({429, 503, 504}, place)[1] for _ in range(2))
    assert "Binance would place" in second["warnings"][0], second


def resend_ended_list() -> None:
    working = {"workingType": "LIMIT_MAKER", "workingSide": "BUY", "workingPrice": 1000, "workingQuantity": "0.01"}
    pending = {"pendingType": "MARKET", "pendingSide": "SELL", "pendingQuantity": "0.01"}
    name = {"symbol": "BTCUSD", "listClientOrderId": "a"}
    for method, path in ("POST", "orderList/oto"), ("DELETE", "orderList"), ("POST", "orderList/oto"):
        reply = insist(3, method, path, {**name, **working, **pending} if method == "POST" else name)
        assert reply[0] == 200, reply


def resend_replacement() -> None:
    request = {**MARKET, "cancelReplaceMode": "ALLOW_FAILURE", "cancelOrigClientOrderId": "x", "newClientOrderId": "a"}
    for _ in range(2):
        reply = insist(4, "POST", "order/cancelReplace", request)
        assert reply[0] == 409, reply


def buy(account: int, queries_after: set[int]) -> None:
    """Buys until its orders have met both 503 and 504. It queries an order only after some of those statuses."""
    met: set[int] = set()
    for number in count():
        order = {**MARKET, "newClientOrderId": f"o{number}"}
        query = {"symbol": "BTCUSD", "origClientOrderId": f"o{number}"}
        while (reply := call(account, "POST", "order", order, {429}))[0] != 200:
            assert reply[0] >= 500, reply
            met.add(reply[0])
            if reply[0] in queries_after and insist(account, "GET", "order", query)[1].get("code") != NO_SUCH_ORDER:
                break
        if met == {503, 504}:
            return
        time.sleep(0.3)


def replace_by_id() -> None:
    """Replaces its order with an equal one, also directly after a 504."""
    assert call(7, "POST", "order", {**RESTING, "newClientOrderId": "o0"}, set())[0] == 200
    statuses = [200, 200]
    for number in count():
        names = {"cancelOrigClientOrderId": f"o{number}", "newClientOrderId": f"o{number + 1}"}
        request = {**RESTING, **names, "cancelReplaceMode": "STOP_ON_FAILURE"}
        statuses.append(call(7, "POST", "order/cancelReplace", request, {429, 503})[0])
        assert statuses[-1] in (200, 504), statuses
        if statuses[-2] == 504:
            return
        time.sleep(0.3)


with ThreadPoolExecutor(7) as pool:
    jobs = [pool.submit(job) for job in (resend_filled_order, resend_over_socket, resend_ended_list)]
    jobs += [pool.submit(resend_replacement), pool.submit(replace_by_id)]
    jobs += [pool.submit(buy, 5, {504}), pool.submit(buy, 6, {503, 504})]
    for job in jobs:
        job.result()
