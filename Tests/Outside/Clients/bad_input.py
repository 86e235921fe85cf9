"""A node answers bad input as documented and in bounded memory, while its cluster keeps making orders final."""

import asyncio
import contextlib
import json
import random
import resource
import struct
import time

from raw import BINARY, CONTINUATION, KIB, TEXT
from raw import Connection, ask, final_order, frame, get, metric, signed, succeed
from signing import now, signed_parameters
from support import new_key, run
from waiting import wait_for

MIB = 1024 * KIB
CONNECTIONS = 10_000
GROWTH_MAX = 256 * MIB
# Finds no seller, so it leaves nothing in the book.
ORDER = {"symbol": "ETHUSD", "side": "BUY", "type": "LIMIT", "timeInForce": "IOC", "quantity": "1", "price": "0.01"}
PING = b"GET /api/v3/ping HTTP/1.1\r\nHost: node\r\n\r\n"


class Health:
    """Three nodes, of which the first gets the bad input."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.node = nodes[0]
        self.views = self.current_views()
        self.memory = metric(self.node, "process_resident_memory_bytes")
        self.growth = 0

    def current_views(self):
        return [get(node, "/rialto/v1/status")["view"] for node in self.nodes]

    def check(self, during):
        """Every node still makes orders final in the same view, and the first one has not grown much."""
        for node in self.nodes:
            key = new_key()
            succeed(node, signed("POST", "order", key, {**ORDER, "newClientOrderId": "meanwhile"}))
            assert final_order(node, key, "meanwhile")["status"] == "EXPIRED", during
        assert self.current_views() == self.views, f"the view changed: {during}"
        self.growth = max(self.growth, metric(self.node, "process_resident_memory_bytes") - self.memory)
        assert self.growth < GROWTH_MAX, f"the node grew by {self.growth // MIB:.0f} MiB: {during}"


def wrong_orders(cluster):
    key = new_key()

    def refuses(status, code, text, key=key, secret=None, **changes):
        answer = ask(cluster.node, signed("POST", "order", key, {**ORDER, **changes}, secret))
        assert answer == (status, {"code": code, "msg": text}), (changes, answer)

    refuses(401, -2015, "Invalid API-key, IP, or permissions for action.", key="nobody")
    # Only the first flaw counts: signature, time, symbol, parameters, grid.
    old = now() - 61_000
    refuses(400, -1022, "Signature for this request is not valid.", secret="wrong", timestamp=old)
    refuses(400, -1021, "Timestamp for this request is outside of the recvWindow.", timestamp=old, symbol="NONE")
    refuses(400, -1021, "Timestamp for this request was 1000ms ahead of the server's time.", timestamp=now() + 10**7)
    for symbol in ("NONE", "ethusd", 'ETH"USD', "<script>", "ETHUSD\0", "E" * 5_000):
        refuses(400, -1121, "Invalid symbol.", symbol=symbol, price="1e2")
    legal = r"legal range is '^([0-9]{1,20})(\.[0-9]{1,20})?$'."
    for name, rule in (("price", "PRICE_FILTER"), ("quantity", "LOT_SIZE")):
        for number in ("1e2", "1E-2", "-1", "+1", ".5", "1.", "0x10", "NaN", "1,5", " 1", "\u0661", "9" * 21):
            refuses(400, -1100, f"Illegal characters found in parameter '{name}'; {legal}", **{name: number})
        for number in ("0", "1.00001", "1.00000000000000000001", "9" * 20):
            refuses(400, -1013, f"Filter failure: {rule}", **{name: number})
    refuses(400, -1013, "Filter failure: NOTIONAL", price="1" + "0" * 14, quantity="1" + "0" * 14)
    assert succeed(cluster.node, signed("GET", "allOrders", key, {"symbol": "ETHUSD"})) == []


def repeated_request(cluster):
    key = new_key()
    order = {**ORDER, "timeInForce": "GTC", "newClientOrderId": "once", "finalWithin": 10_000}
    request = signed("POST", "order", key, order)
    succeed(cluster.node, request)
    first = final_order(cluster.node, key, "once")["orderId"]
    for node in cluster.nodes:
        assert succeed(node, request)["orderId"] == first
    answer = ask(cluster.node, signed("POST", "order", key, {**order, "quantity": "2"}))
    assert answer == (400, {"code": -2010, "msg": "Duplicate order sent."}), answer
    cancelled = succeed(cluster.node, signed("DELETE", "openOrders", key, {"symbol": "ETHUSD", "finalWithin": 10_000}))
    assert [order["orderId"] for order in cancelled] == [first], cancelled


def hostile_client_ids(cluster):
    key = new_key()
    names = ['","status":"FILLED', "\\", "</script>", "a\r\nX-Header: 1", "\0\x1b\x7f", "\u2028\U0001f600", "%22&a=+"]
    with Connection(cluster.node) as events:
        events.upgrade("/ws-api/v3")
        parameters = signed_parameters(key, {"apiKey": key})
        request = {"id": names[0], "method": "userDataStream.subscribe.signature", "params": parameters}
        events.send(frame(TEXT, json.dumps(request).encode()))
        answer = events.message()
        assert (answer["id"], answer["status"]) == (names[0], 200), answer
        for name in names:
            placed = succeed(cluster.node, signed("POST", "order", key, {**ORDER, "newClientOrderId": name}))
            assert placed["clientOrderId"] == name, placed
            assert final_order(cluster.nodes[1], key, name)["clientOrderId"] == name
            while (event := events.message()["event"]).get("x") != "NEW":
                pass
            assert event["c"] == name, event
        events.send(frame(TEXT, b'{"id":"end","method":"userDataStream.unsubscribe"}'))
        while events.message().get("id") != "end":
            pass
        last = events.message()
        assert (last["subscriptionId"], last["event"]["e"]) == (0, "eventStreamTerminated"), last
    for name in (b"\xff\xfe", "x" * 37):
        status, error = ask(cluster.node, signed("POST", "order", key, {**ORDER, "newClientOrderId": name}))
        assert (status, error["code"]) == (400, -1130), (name, error)


def oversize_requests(cluster):
    post = b"POST /api/v3/order HTTP/1.1\r\nHost: node\r\nContent-Type: application/x-www-form-urlencoded\r\n"
    chunk = b"1000\r\n" + b"x" * 0x1000 + b"\r\n"
    many_headers = b"".join(b"X-%d: %b\r\n" % (number, b"x" * KIB) for number in range(17))
    for status, request in (
        # The largest body is read, and refused only because it has no key.
        (401, post + b"Content-Length: 65536\r\n\r\n" + b"x" * 65_536),
        (413, post + b"Content-Length: 65537\r\n\r\n" + b"x" * 65_537),
        (413, post + b"Content-Length: 1000000000000\r\n\r\n"),
        (413, post + b"Transfer-Encoding: chunked\r\n\r\n" + chunk * 17),
        (200, b"GET /api/v3/ping HTTP/1.1\r\nHost: node\r\nX: " + b"x" * 15 * KIB + b"\r\n\r\n"),
        (431, b"GET /api/v3/ping HTTP/1.1\r\nHost: node\r\nX: " + b"x" * 17 * KIB + b"\r\n\r\n"),
        (431, b"GET /api/v3/ping?" + b"x" * 17 * KIB + b" HTTP/1.1\r\nHost: node\r\n\r\n"),
        (431, b"GET /api/v3/ping HTTP/1.1\r\nHost: node\r\n" + many_headers + b"\r\n"),
        (400, b"\x16\x03\x01 no HTTP\r\n\r\n"),
    ):
        answer = ask(cluster.node, request)
        assert answer[0] == status, (request[:120], answer)


def half_requests(cluster):
    halves = [
        b"GET /api/v3/pi",
        b"GET /api/v3/ping HTTP/1.1\r\nHost: node\r\nX: " + b"x" * 15 * KIB,
        b"POST /api/v3/order HTTP/1.1\r\nHost: node\r\nContent-Length: 65536\r\n\r\n" + b"x" * 60 * KIB,
    ]
    with contextlib.ExitStack() as stack:
        for half in halves * 50:
            stack.enter_context(Connection(cluster.node)).send(half)
        cluster.check("half requests are open")


def pipelined_requests(cluster):
    key = new_key()
    with Connection(cluster.node) as connection:
        # An order waits for finality. The quick requests behind it must not overtake it.
        for number in range(30):
            order = signed("POST", "order", key, {**ORDER, "newClientOrderId": number})
            connection.send(order + PING + b"GET /none HTTP/1.1\r\nHost: node\r\n\r\n")
        for number in range(30):
            assert connection.answer()[1]["clientOrderId"] == str(number)
            assert connection.answer() == (200, {})
            assert connection.answer() == (404, {"code": -1020, "msg": "This operation is not supported."})


def pipeline_that_never_reads(cluster):
    with Connection(cluster.node) as connection:
        # The live page is a large answer to a small request. A node that kept all answers would exceed the bound.
        connection.flood(b"GET / HTTP/1.1\r\nHost: node\r\n\r\n", 3 * GROWTH_MAX // 2 // len(get(cluster.node, "/")))
        # The requests fit into the system's buffers, so the node needs a moment to get to them.
        time.sleep(2)
        cluster.check("a client pipelines requests and reads no answer")


def socket_garbage(cluster):
    for path in ("/ws", "/ws-api/v3"):
        for code, data in (
            (1003, frame(BINARY, b"{}")),
            (1007, frame(TEXT, b"\xff\xfe")),
            (1009, frame(TEXT, b" " * (64 * KIB + 1))),
            (1009, frame(TEXT, b" " * 40 * KIB, is_last=False) + frame(CONTINUATION, b" " * 40 * KIB)),
            (1009, struct.pack(">BBQI", 0x81, 255, 1 << 62, 0)),
            (1002, frame(CONTINUATION, b"{}")),
            (1002, b"\x81\x02{}"),
            (1002, PING * 2),
        ):
            with Connection(cluster.node) as connection:
                connection.upgrade(path)
                connection.send(data)
                assert (answer := connection.message()) == code, (path, data[:20], answer)
    noise = random.Random(0)
    for _ in range(50):
        with Connection(cluster.node) as connection:
            connection.upgrade("/ws-api/v3")
            connection.send(noise.randbytes(KIB))
    with Connection(cluster.node) as calls, Connection(cluster.node) as streams:
        calls.upgrade("/ws-api/v3")
        streams.upgrade("/ws")
        for text in (b"", b"garbage", b"[]", b'{"id":1', b"[" * 60_000, b'{"a":' * 12_000):
            calls.send(frame(TEXT, text))
            answer = calls.message()
            assert answer == {"id": None, "status": 400, "error": {"code": -1135, "msg": "Invalid JSON Request"}}, text
            streams.send(frame(TEXT, text))
            assert streams.message()["error"]["code"] == 2


def socket_that_never_reads(cluster):
    with Connection(cluster.node) as connection:
        connection.upgrade("/ws-api/v3")
        # Every answer repeats the id. A node that kept all answers would grow by twice the bound.
        request = json.dumps({"id": "x" * 60 * KIB, "method": "ping"}).encode()
        connection.flood(frame(TEXT, request), 2 * GROWTH_MAX // len(request))
        cluster.check("a WebSocket sends requests and reads no answer")


def many_connections(cluster):
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    # A node has the same limit as this process, and gives half of it to connections. The checks need some, too.
    count = min(CONNECTIONS, files // 2 - 50)
    with contextlib.ExitStack() as stack:
        for start in range(0, count, 200):
            # Waiting for the answers keeps the node's backlog from overflowing.
            batch = [stack.enter_context(Connection(cluster.node)) for _ in range(min(200, count - start))]
            for connection in batch:
                connection.send(PING)
            for connection in batch:
                assert connection.answer() == (200, {})
        cluster.check(f"{count} connections are open")
    wait_for("the node drops closed connections", lambda: metric(cluster.node, "rialto_http_connections") < 50)
    print(f"{count} connections; the node grew by at most {cluster.growth // MIB:.0f} MiB")


def check_all(nodes):
    cluster = Health(nodes)
    for case in (
        wrong_orders,
        repeated_request,
        hostile_client_ids,
        oversize_requests,
        half_requests,
        pipelined_requests,
        socket_garbage,
        socket_that_never_reads,
        many_connections,
        pipeline_that_never_reads,
    ):
        case(cluster)
        cluster.check(f"after {case.__name__}")


async def bad_input(nodes):
    """bad input: the documented answers, in bounded memory, while orders become final in the same view"""
    await asyncio.to_thread(check_all, nodes)


run(bad_input)
