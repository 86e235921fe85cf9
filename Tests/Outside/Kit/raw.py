"""HTTP and WebSocket without a library, for what no library would send."""

import contextlib
import http.client
import json
import re
import socket
import struct

from signing import signed_query
from waiting import PATIENCE_SECONDS, wait_for

KIB = 1024
CONTINUATION, TEXT, BINARY, CLOSE = 0, 1, 2, 8


class Connection:
    """Sends any bytes, and reads HTTP answers or WebSocket frames."""

    def __init__(self, node):
        host, port = node.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), PATIENCE_SECONDS)
        self.input = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def send(self, data):
        self.socket.sendall(data)

    def answer(self):
        """The status and the body of the next answer. A JSON body is decoded."""
        line = self.input.readline()
        assert line, "the node closed the connection without an answer"
        headers = http.client.parse_headers(self.input)
        body = self.input.read(int(headers.get("Content-Length", 0))).decode()
        return int(line.split()[1]), json.loads(body) if headers["Content-Type"] == "application/json" else body

    def upgrade(self, path):
        headers = "Host: node\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        self.send(f"GET {path} HTTP/1.1\r\n{headers}Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n".encode())
        assert self.answer()[0] == 101

    def message(self):
        """The JSON of the next text frame, or the code of a close frame. Skips pings."""
        while True:
            first, length = self.input.read(2)
            if length >= 126:
                length = int.from_bytes(self.input.read(2 if length == 126 else 8), "big")
            payload = self.input.read(length)
            if first & 15 == TEXT:
                return json.loads(payload.decode())
            if first & 15 == CLOSE:
                return int.from_bytes(payload[:2], "big")

    def flood(self, request, count):
        """Sends a request `count` times without reading, or until the node stops taking it."""
        self.socket.settimeout(1)
        with contextlib.suppress(TimeoutError, ConnectionError):
            for _ in range(count // 100):
                self.send(request * 100)
        self.socket.settimeout(PATIENCE_SECONDS)


def frame(opcode, payload, is_last=True):
    """A client's frame. Its mask is 0, which leaves the payload as it is."""
    size = len(payload)
    if size < 126:
        length = bytes([128 | size])
    else:
        length = struct.pack(">BH", 254, size) if size < 64 * KIB else struct.pack(">BQ", 255, size)
    return bytes([is_last << 7 | opcode]) + length + bytes(4) + payload


def signed(method, path, key, parameters, secret=None):
    """The bytes of a signed request. It stays valid for a minute, unless the parameters say otherwise."""
    headers = f"Host: node\r\nX-MBX-APIKEY: {key}\r\n"
    target = path if path.startswith("/") else f"/api/v3/{path}"
    return f"{method} {target}?{signed_query(secret or key, parameters)} HTTP/1.1\r\n{headers}\r\n".encode()


def ask(node, request):
    with Connection(node) as connection:
        connection.send(request)
        return connection.answer()


def succeed(node, request):
    status, body = ask(node, request)
    assert status == 200, (request, status, body)
    return body


def get(node, path):
    return succeed(node, f"GET {path} HTTP/1.1\r\nHost: node\r\n\r\n".encode())


def metric(node, name):
    return float(re.search(rf"^{name} (\S+)$", get(node, "/metrics"), re.MULTILINE)[1])


def final_order(node, key, name):
    def look():
        status, order = ask(node, signed("GET", "order", key, {"symbol": "ETHUSD", "origClientOrderId": name}))
        return status == 200 and order["rialto"]["final"] and order

    return wait_for(f"order {name!r} is final at {node}", look)
