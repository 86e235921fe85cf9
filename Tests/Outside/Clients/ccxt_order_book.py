"""Order books kept by ccxt equal the nodes' own, while one node is killed and comes back, and no order is doubled."""

import asyncio
import random

import ccxt
from raw import ask
from support import binance, new_key, rialto, run
from waiting import eventually, wait_for

SYMBOL = "ETH/USD"
CHANGES = 500


class Maker:
    """Places and cancels orders that rest, each of them with a name of its own."""

    def __init__(self, nodes, place):
        self.key = new_key()
        # Its own node first. The others are for when that does not answer.
        self.ways = [binance(node, self.key) for node in nodes[place:] + nodes[:place]]
        self.random = random.Random(place)
        self.placed = 0
        self.changes = 0
        self.resent = 0
        self.open = {}

    async def until_answered(self, request):
        """Sends a request to one node after the other until one answers it."""
        while True:
            for way in self.ways:
                try:
                    return await request(way)
                except ccxt.OperationFailed:
                    self.resent += 1
            await asyncio.sleep(0.1)

    async def work(self, is_over):
        while not is_over():
            if self.random.random() < 0.4 and self.open:
                await self.cancel(self.random.choice(list(self.open)))
            else:
                await self.place()
            self.changes += 1

    async def place(self):
        self.placed += 1
        name = f"order-{self.placed}"
        side, price = self.random.choice([("buy", 1000), ("sell", 3000)])
        price += self.random.randrange(400) / 4
        amount = self.random.randrange(1, 100) / 100
        await self.until_answered(
            lambda way: way.create_order(SYMBOL, "limit", side, amount, price, {"clientOrderId": name})
        )
        self.open[name] = (side, price, amount)

    async def cancel(self, name):
        try:
            await self.until_answered(lambda way: way.cancel_order(None, SYMBOL, {"clientOrderId": name}))
        except ccxt.OrderNotFound:
            # It was cancelled by a request whose answer was lost.
            assert self.resent > 0
        del self.open[name]


class Keeper:
    """Keeps a node's order book from its events."""

    def __init__(self, node):
        self.exchange = binance(node)
        self.events = 0
        self.book = None
        self.task = asyncio.create_task(self.keep())

    async def keep(self):
        while True:
            # Raises if an event is missing.
            self.book = await self.exchange.watch_order_book(SYMBOL, 1000)
            self.events += 1

    async def equals(self):
        """The sides of the book, once it equals what the node says; nil before."""
        if self.task.done():
            self.task.result()
        node = await self.exchange.fetch_order_book(SYMBOL, 1000)
        kept = self.book
        if kept is None or kept["nonce"] != node["nonce"]:
            return None
        sides = [[list(level) for level in kept[side]] for side in ("bids", "asks")]
        assert sides == [node["bids"], node["asks"]], (sides, node)
        return sides


async def has_each_order_once(node, maker):
    """Whether a node has all that a maker placed, and nothing twice."""
    exchange = binance(node, maker.key)

    async def is_open():
        orders = await exchange.fetch_open_orders(SYMBOL)
        found = {order["clientOrderId"]: (order["side"], order["price"], order["amount"]) for order in orders}
        return found == maker.open and len(orders) == len(maker.open)

    await eventually(f"{node} has exactly the open orders", is_open)
    names = [order["clientOrderId"] for order in await exchange.fetch_orders(SYMBOL, None, 1000)]
    assert len(names) == len(set(names)) == maker.placed, (node, len(names), maker.placed)


async def order_book(nodes):
    """ccxt: order books without a gap over 500 changes, a killed node, no order doubled"""
    makers = [Maker(nodes, place) for place in range(3)]
    keepers = [Keeper(nodes[0])]

    def changes():
        return sum(maker.changes for maker in makers)

    async def after(count):
        async def reached():
            for task in work:
                if task.done():
                    task.result()
            return changes() >= count

        await eventually(f"{count} changes", reached, seconds=200)

    async def have_books():
        for keeper in keepers:
            if keeper.task.done():
                keeper.task.result()
        return all(keeper.book is not None for keeper in keepers)

    await eventually("the first client has a book", have_books)
    is_back = False
    work = [asyncio.create_task(maker.work(lambda: is_back and changes() >= CHANGES)) for maker in makers]
    await after(CHANGES // 5)
    await rialto("cluster", "kill", "n3")
    await after(CHANGES // 2)
    keepers.append(Keeper(nodes[1]))
    restarted = await rialto("cluster", "restart", "n3")
    # It has another port now.
    nodes = [*nodes[:2], restarted.strip().rsplit("http://", 1)[1]]
    # It listens before it has read its log, and ccxt asks for the markets once.
    market = b"GET /api/v3/exchangeInfo?symbol=ETHUSD HTTP/1.1\r\nHost: node\r\n\r\n"
    await asyncio.to_thread(wait_for, "the third node knows the market", lambda: ask(nodes[2], market)[0] == 200)
    keepers.append(Keeper(nodes[2]))
    await eventually("all clients have a book", have_books)
    before = changes()
    await after(before + CHANGES // 5)
    is_back = True
    await asyncio.gather(*work)

    await asyncio.gather(*(has_each_order_once(node, maker) for maker in makers for node in nodes))
    books = [await eventually("a kept book equals its node's", keeper.equals) for keeper in keepers]
    assert books[0] == books[1] == books[2] and books[0][0] and books[0][1], books
    assert keepers[0].events > keepers[1].events > 1, [keeper.events for keeper in keepers]
    for maker in makers:
        await maker.until_answered(lambda way: way.cancel_all_orders(SYMBOL))
    print(f"{changes()} changes, {sum(maker.resent for maker in makers)} requests sent again")


run(order_book)
