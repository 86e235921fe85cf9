"""HTTP answers and WebSocket frames on asyncio's streams, for tests with thousands of connections."""

import json
import re

from raw import TEXT, frame

PING, PONG = 9, 10


def upgrade(address, path):
    """The bytes of a request for a WebSocket."""
    return (
        f"GET {path} HTTP/1.1\r\nHost: {address}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n"
    ).encode()


async def read_answer(reader):
    """The status and the decoded JSON body."""
    head = await reader.readuntil(b"\r\n\r\n")
    body = await reader.readexactly(int(re.search(rb"(?i)content-length: (\d+)", head)[1]))
    return int(head[9:12]), json.loads(body)


async def read_message(reader, write, on_close=lambda reason: None):
    """The JSON of the next text frame, or None for a close frame. Answers pings."""
    while True:
        first, length = await reader.readexactly(2)
        if length >= 126:
            length = int.from_bytes(await reader.readexactly(2 if length == 126 else 8), "big")
        body = await reader.readexactly(length)
        if first & 15 == TEXT:
            return json.loads(body)
        if first & 15 != PING:
            on_close(body[2:].decode())
            return None
        write(frame(PONG, body))
