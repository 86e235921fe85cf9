"""Points python-binance at a node."""

import asyncio

from binance import AsyncClient, BinanceSocketManager


async def connect(node, key):
    """A client and its sockets. The library has its addresses in its classes."""

    class Client(AsyncClient):
        API_URL = f"http://{node}/api"
        WS_API_URL = f"ws://{node}/ws-api/v3"

    class Sockets(BinanceSocketManager):
        STREAM_URL = f"ws://{node}/"

    client = await Client.create(key, key)
    return client, Sockets(client)


async def until(socket, is_so):
    """The first event for which it is so."""
    while True:
        event = await asyncio.wait_for(socket.recv(), timeout=30)
        if is_so(event):
            return event
