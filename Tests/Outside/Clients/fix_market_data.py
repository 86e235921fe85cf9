"""QuickFIX builds books from snapshots and increments, and they equal HTTP's depth."""

import random
from decimal import Decimal

from fix_cluster import Market, run
from fix_initiator import Initiator
from waiting import wait_for

BOOK, EVERYTHING = "267=2 269=0 269=1", "267=3 269=0 269=1 269=2"
NEW, CHANGE, DELETE = "0", "1", "2"


class Book:
    def __init__(self, snapshot, levels_max=None):
        self.sides, self.trades, self.levels_max = {"0": {}, "1": {}}, [], levels_max
        for entry in snapshot.entries(269):
            self.sides[entry[269]][entry[270]] = entry[271]

    def apply(self, increment):
        for entry in increment.entries(279):
            if entry[269] == "2":
                assert entry[279] == NEW and 272 in entry and 273 in entry, increment
                self.trades.append((int(entry[278]), entry[270], entry[271]))
                continue
            side = self.sides[entry[269]]
            assert (entry[270] in side) == (entry[279] in (CHANGE, DELETE)), (side, increment)
            if entry[279] == DELETE:
                del side[entry[270]]
            else:
                side[entry[270]] = entry[271]
        assert not self.levels_max or max(map(len, self.sides.values())) <= self.levels_max, self.sides

    def equals(self, depth):
        sides = (depth[name][: self.levels_max] for name in ("bids", "asks"))
        return list(self.sides.values()) == [{Decimal(price): Decimal(size) for price, size in side} for side in sides]


def trade_at_random(market, generator, count):
    for _ in range(count):
        side, at = generator.choice(("BUY", "SELL")), generator.randrange(3)
        price = 100 + generator.randint(-3, 9) * (1 if side == "SELL" else -1)
        order = market.order(side, generator.randint(1, 3000) / 1000, price, at=at)
        if order["status"] != "FILLED" and generator.random() < 0.25:
            market.call("DELETE", "order", market.other, orderId=order["orderId"], at=at)


def increments_give_the_depth(cluster):
    market, generator, books = Market(cluster), random.Random(1), {}
    with Initiator(market) as client:

        def read_until(pattern):
            *increments, last = client.until(pattern)
            for increment in increments:
                assert increment.matches(f"X 55={market.symbol}"), increment
                books[increment[262]].apply(increment)
            return last

        def is_current():
            client.send(f"V 262=once 263=0 264=0 {BOOK} 146=1 55={market.symbol}")
            snapshot = Book(read_until("W 262=once"))
            depths = [market.call("GET", "depth", limit=1000, at=at) for at in range(3)]
            trades = market.call("GET", "trades", limit=1000)
            expected = [(trade["id"], Decimal(trade["price"]), Decimal(trade["qty"])) for trade in trades]
            is_equal = all(book.equals(depth) for book in (snapshot, *books.values()) for depth in depths)
            return is_equal and books["all"].trades == expected

        for name, levels, types in (("all", 0, EVERYTHING), ("top", 1, BOOK), ("three", 3, BOOK), ("late", 0, BOOK)):
            client.send(f"V 262={name} 263=1 264={levels} 265=1 {types} 146=1 55={market.symbol}")
            books[name] = Book(read_until(f"W 262={name} 55={market.symbol}"), levels or None)
            trade_at_random(market, generator, 30)
            wait_for("the books equal the depth", is_current)
        assert len(books["all"].trades) > 10 and not books["late"].trades
        assert min(map(len, books["all"].sides.values())) > 3
        market.call("DELETE", "openOrders", market.other)
        wait_for("the books are empty", is_current)


def subscriptions_end(cluster):
    market, second = Market(cluster), Market(cluster)
    offers = f"264=0 267=1 269=1 146=2 55={market.symbol} 55={second.symbol}"
    with Initiator(market, cluster.new_key(), at=1) as client:

        def subscribe(name):
            client.send(f"V 262={name} 263=1 {offers}")
            client.expect_in_any_order(*(f"W 262={name} 55={each.symbol}" for each in (market, second)))

        subscribe("first")
        market.order("BUY", 1, 1)
        second.order("SELL", 2, 5)
        client.expect(f"X 262=first 268=1 279=0 269=1 55={second.symbol} 270=5 271=2")
        client.send(f"V 262=first 263=2 {offers}")
        subscribe("next")
        second.order("SELL", 1, 5)
        client.expect("X 262=next 268=1 279=1 270=5 271=3")
        market.call("PUT", "/rialto/v1/instruments", cluster.admin, status="DELISTED")
        client.expect("Y 262=next 58=~")
        second.order("SELL", 1, 6)
        client.expect_nothing()


def refusals(cluster):
    market = Market(cluster)
    symbol = f"146=1 55={market.symbol}"
    cases = {
        f"264=0 {BOOK} 146=2 55={market.symbol} 55=NO-SUCH": 0,
        f"264=-1 {BOOK} {symbol}": 5,
        f"264=0 265=0 {BOOK} {symbol}": 6,
        f"264=0 266=N {BOOK} {symbol}": 7,
        f"264=0 267=1 269=4 {symbol}": 8,
    }
    with Initiator(market, cluster.new_key(), at=2) as client:
        for terms, reason in cases.items():
            client.ask(f"V 262=bad 263=1 {terms}", f"Y 262=bad 281={reason} 58=~")
        for name, answer in zip("aabcde", ("W 268=0", "Y 281=1", "W", "W", "W", "Y 281=2"), strict=True):
            client.ask(f"V 262={name} 263=1 264=0 {BOOK} {symbol}", f"{answer} 262={name}")


run(__doc__, [increments_give_the_depth, subscriptions_end, refusals])
