"""Signed, funded orders of many accounts, as trading programs send them."""

import random
import uuid

from raw import Connection, signed, succeed

ACCOUNTS = range(100, 300)


class Customers:
    """One connection for each account. Half of the orders rest near the middle, and half take them."""

    def __init__(self, cluster, node, clock):
        """`clock` gives the nodes' time, in seconds since 1970."""
        self.clock = clock
        fees = ("--maker-fee=0.001", "--taker-fee=0.002")
        cluster.rialto("instrument", "define", "BTC-USD", "--funded", *fees, "--to", node["address"])
        for account in ACCOUNTS:
            for asset in ("BTC", "USD"):
                terms = {"type": "DEPOSIT", "id": f"{asset}{account}", "asset": asset, "amount": 10**9}
                succeed(node["http"], self._signed("/rialto/v1/transfers", 0, account=account, **terms))
        self.connections = [cluster.cleanup.enter_context(Connection(node["http"])) for _ in ACCOUNTS]
        self.random = random.Random(1)
        self.placed = 0

    def place(self, count, together):
        """Sends `together` orders at a time, and the next ones when all are final."""
        for _ in range(count // together):
            requests = [self._next() for _ in range(together)]
            for connection, request in requests:
                connection.send(request)
            for connection, _ in requests:
                status, answer = connection.answer()
                assert status == 200 and answer["rialto"]["final"], answer

    def _next(self):
        draw, place = self.random, self.placed % len(ACCOUNTS)
        self.placed += 1
        is_buy, takes = draw.random() < 0.5, self.placed % 2 == 0
        distance = 64 if takes else draw.randint(1, 64)
        terms = {
            "symbol": "BTCUSD",
            "side": "BUY" if is_buy else "SELL",
            "type": "LIMIT",
            "timeInForce": "IOC" if takes else "GTC",
            "quantity": f"{draw.randint(1, 100) / 100:.2f}",
            "price": 60_000 + (distance if is_buy == takes else -distance),
            "newClientOrderId": uuid.UUID(int=draw.getrandbits(128)).hex,
        }
        return self.connections[place], self._signed("order", ACCOUNTS[place], **terms)

    def _signed(self, path, signer, **terms):
        return signed("POST", path, f"demo-{signer}", {"timestamp": int(self.clock() * 1_000), **terms})
