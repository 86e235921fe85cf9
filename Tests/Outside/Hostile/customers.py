"""The honest accounts, and the comparison of all that anybody was told with the book."""

import asyncio
import collections
import itertools
import re
import time
from decimal import Decimal

from clients import HTTP, Native, Refused, Socket
from venue import ADMIN, CLIENT_IDS, HONEST, MAKER_FEE, RICH, TAKER_FEE

# A busy machine may cost a node its place as a writer for a moment. No other refusal excuses a retry.
NOT_READY = 1
OF_A_LIMIT = re.compile(r"(?i)too many|already waiting|limit")
ENDINGS = {"FILLED": ("filled", None), "CANCELED": ("cancelled", "requested")}
PAYEE = 99


def limit(side, price, quantity, name):
    terms = {"side": side, "price": price, "quantity": quantity, "newClientOrderId": name}
    return {"symbol": "BTCUSD", "type": "LIMIT", "timeInForce": "GTC", **terms}


def stop(name):
    """It locks no money."""
    terms = {"quantity": "0.001", "stopPrice": 90000, "newClientOrderId": name}
    return {"symbol": "BTCUSD", "type": "STOP_LOSS", "side": "BUY", **terms}


def payment(name):
    return {"type": "PAYMENT", "id": name, "asset": "USD", "amount": "0.01", "toAccount": PAYEE}


class Customers:
    def __init__(self, venue):
        self.venue, self.clients, self.retries = venue, [], collections.Counter()
        self.names = (f"c{number}" for number in itertools.count())
        # What anybody was told as final: of orders by their id, and of payments by theirs.
        self.orders, self.payments = {}, {}
        # By account: what it has sent last, and the id of its order.
        self.last = {}

    async def connect(self, kind, account, node=None):
        address = (node or self.venue.nodes[0])["address" if kind is Native else "http"]
        self.clients.append(client := await kind.open(address, self.venue.keys[account]))
        return client

    def disconnect(self):
        while self.clients:
            self.clients.pop().close()

    async def insist(self, send, *words, **terms):
        while isinstance(answer := await send(*words, **terms), Refused):
            if answer.code not in (NOT_READY, 503, 504) or OF_A_LIMIT.search(answer.text):
                raise answer
            self.retries[answer.text] += 1
            await asyncio.sleep(0.1)
        return self.note(answer)

    def note(self, answer):
        status = answer.get("status") if isinstance(answer, dict) else None
        if status in ENDINGS and answer["rialto"]["final"]:
            self.orders[answer["rialto"]["id"]] = ENDINGS[status]
        elif status in ("filled", "cancelled", "rejected"):
            self.orders[answer["id"]] = (status, answer["reason"])
        elif status == "DONE":
            self.payments[answer["id"]] = None
        return answer

    async def begin(self):
        self.venue.admin("client-ids", "--max", CLIENT_IDS)
        self.venue.admin("account", "add", "payee", "--account", PAYEE)
        admin = await self.connect(HTTP, ADMIN)
        for account, asset in itertools.product((RICH, *HONEST), ("USD", "BTC")):
            terms = {"type": "DEPOSIT", "id": next(self.names), "asset": asset, "amount": 10**6, "account": account}
            await self.insist(admin.call, "rialto.transfer", **terms)
        # Every honest purchase takes slices of one lot.
        seller = await self.connect(HTTP, RICH)
        for _ in range(5):
            terms = limit("SELL", 60000, "0.01", next(self.names))
            await self.insist(seller.call, "order.place", icebergQty="0.00001", **terms)
        await self.work()

    async def work(self):
        """On new connections to the node under attack."""
        await self.trade(await self.connect(HTTP, HONEST[0]))
        await self.trade(await self.connect(Socket, HONEST[1]))
        await self.trade_natively(await self.connect(Native, HONEST[0]))

    async def trade(self, client):
        def call(method, **terms):
            return self.insist(client.call, method, **terms)

        account = client.key.account
        if account in self.last:
            order, paid, first = self.last.pop(account)
            elsewhere = await self.connect(HTTP, account, self.venue.nodes[1])
            again = await self.insist(elsewhere.call, "order.place", **order)
            assert again["orderId"] == first, f"an order that was sent again has bought again: {again}"
            assert (await call("rialto.transfer", **paid))["repeated"], "a payment was made twice"
        order, paid = limit("BUY", 60000, "0.0001", next(self.names)), payment(next(self.names))
        bought = await call("order.place", **order)
        assert bought["status"] == "FILLED" and len(bought["fills"]) == 10, bought
        await call("rialto.transfer", **paid)
        self.last[account] = order, paid, bought["orderId"]
        for terms in limit("BUY", 50000, "0.001", next(self.names)), stop(next(self.names)):
            placed = await call("order.place", **terms)
            assert placed["orderId"] in [row["orderId"] for row in await call("openOrders.status")]
            await call("order.cancel", symbol="BTCUSD", orderId=placed["orderId"])
        await call("rialto.cancelAfter", timeout=3_600_000)
        await call("allOrders", symbol="BTCUSD", limit=1)
        await call("account.status")

    async def trade_natively(self, client):
        name, instrument = next(self.names), self.venue.instrument
        while (bought := await self.insist(client.buy, instrument, name, 60000))["reason"] == "sealed":
            name = next(self.names)
        assert bought["status"] == "filled", bought
        assert (await self.insist(client.buy, instrument, name, 60000))["reason"] == "repeated"
        await self.insist(client.wait_for, time.time_ns() // 10**6 + 20)
        await self.insist(client.history, instrument)
        await self.insist(client.follow_catalog)

    def check_outcomes(self):
        rows = self.venue.export("orders")
        book = {row["first_id"] or row["id"]: (row["status"], row["reason"]) for row in reversed(rows)}
        wrong = {name: (told, book.get(name)) for name, told in self.orders.items() if book.get(name) != told}
        assert self.orders and not wrong, f"told, and in the book: {wrong}"
        traded = [row["client_id"] for row in rows if int(row["account"]) in HONEST and Decimal(row["filled"])]
        assert traded and len(traded) == len(set(traded)), "an honest order has traded twice"
        rows = self.venue.export("transfers")
        book = {row["id"]: row["reason"] for row in rows}
        assert len(book) == len(rows) and book == self.payments, set(book.items()) ^ set(self.payments.items())

    def check_fees(self):
        fills = self.venue.export("fills")
        assert fills
        for fill, (role, rate) in itertools.product(fills, {"maker": MAKER_FEE, "taker": TAKER_FEE}.items()):
            received = Decimal(fill["quantity" if fill[f"{role}_fee_asset"] == "BTC" else "value"])
            assert 0 <= Decimal(fill[f"{role}_fee"]) - rate * received < Decimal("1e-18"), fill
        self.venue.admin("funds", "audit")
