"""Points python-binance at a node."""

import asyncio

from binance import AsyncClient, BinanceSocketManager
from manual import follow, recipe


async def connect(node, key):
    """A client and its sockets. The library has its addresses in its classes."""
    follow(recipe("python-binance", node))
    client = await AsyncClient.create(key, key)
    # Another task may have pointed the classes at its own node meanwhile.
    follow(recipe("python-binance", node))
    return client, BinanceSocketManager(client)


async def until(socket, is_so):
    """The first event for which it is so."""
    while True:
        event = await asyncio.wait_for(socket.recv(), timeout=30)
        if is_so(event):
            return event
