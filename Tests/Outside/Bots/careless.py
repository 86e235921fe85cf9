"""Makes every mistake that `rialto demo --faults` reports, and ends once it has met each fault.

Usage: careless.py HOST:PORT, with Tests/Outside/Kit in PYTHONPATH. FaultyDemoTests runs it.
"""

import json
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from typing import Any

from raw import TEXT, Connection, ask, frame, signed, succeed
from signing import signed_parameters

ADDRESS = sys.argv[1]
ORDER = {"symbol": "BTCUSD", "side": "BUY", "type": "LIMIT", "timeInForce": "GTC", "price": 1000, "quantity": "0.01"}
GOING_AWAY = 1001


def from_page(request: bytes) -> bytes:
    return request.replace(b"\r\n", b"\r\nReferer: http://node/\r\n", 1)


def call(socket: Connection, method: str, key: str, parameters: dict[str, Any]) -> Any:
    request = {"id": 1, "method": method, "params": signed_parameters(key, {**parameters, "apiKey": key})}
    socket.send(frame(TEXT, json.dumps(request).encode()))
    return socket.message()


def trade(key: str, place: Callable[[], int]) -> None:
    """Sends the same order again and again, without a client order id, and waits too briefly after a 429."""
    statuses = [200]
    while not {(429, 429), (503, 200), (504, 200)} <= set(pairwise(statuses)):
        statuses.append(place())
        time.sleep(0.6 if statuses[-1] == 429 else 0.05)
        succeed(ADDRESS, from_page(signed("POST", "order", "demo-4", ORDER)))
    # An order with -1007 was placed, and one with 429 or 503 was not.
    orders = succeed(ADDRESS, from_page(signed("GET", "openOrders", key, {})))
    assert len(orders) == statuses[1:].count(200) + statuses.count(504), (len(orders), statuses)


def trade_over_http() -> None:
    trade("demo-7", lambda: ask(ADDRESS, signed("POST", "order", "demo-7", ORDER))[0])


def trade_over_socket() -> None:
    def place() -> int:
        with Connection(ADDRESS) as socket:
            socket.upgrade("/ws-api/v3")
            answer = call(socket, "order.place", "demo-6", ORDER)
        assert answer["status"] != 429 or "retryAfter" in answer["error"]["data"], answer
        return int(answer["status"])

    trade("demo-6", place)


def listen(path: str) -> None:
    with Connection(ADDRESS) as socket:
        socket.upgrade(path)
        if path == "/ws-api/v3":
            assert call(socket, "userDataStream.subscribe.signature", "demo-5", {})["status"] == 200
        while (message := socket.message()) != GOING_AWAY:
            assert isinstance(message, dict), message


with ThreadPoolExecutor(4) as pool:
    jobs = [pool.submit(trade_over_http), pool.submit(trade_over_socket)]
    jobs += [pool.submit(listen, path) for path in ("/ws/btcusd@trade", "/ws-api/v3")]
    for job in jobs:
        job.result()
