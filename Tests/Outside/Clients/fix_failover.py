"""QuickFIX loses its node under orders, and recovers elsewhere. Its record equals the export."""

import contextlib
import os
import signal
from decimal import Decimal

from fix_client import OPEN, timestamp
from fix_cluster import FailingCluster, Market, order_id, run
from fix_initiator import Initiator

STATUSES = {"filled": "2", "cancelled": "4"}


class Trader:
    """Keeps a record of orders and fills from nothing but FIX messages, as docs/fix.md says.

    Its ClOrdIDs begin with its symbol, since the traders of all scenarios share an account.
    """

    def __init__(self, client):
        self.client, self.start = client, timestamp(-60)
        self.unanswered, self.orders, self.fills, self.reported = {}, {}, {}, set()

    def submit(self, kind, name, terms):
        name = self.client.symbol + name
        self.unanswered[name] = f"{kind} 11={name} {terms} 60={timestamp()}"
        self.client.request(self.unanswered[name])

    def submit_orders(self, numbers):
        """Half of these orders trade. The others rest, and some of them are replaced."""
        for number in numbers:
            self.submit("D", f"order{number}", f"38=1 44={100 if number % 2 else 50}")
            if number % 10 == 8:
                self.submit("G", f"replaced{number}", f"41={self.client.symbol}order{number} 38=2 44=51")

    def read(self):
        message = self.client.receive()
        if not message:
            raise ConnectionError("the session has ended")
        assert message[35] in ("8", "AQ", "AE", "r", "5") and message.get(39) != "8", message
        if message[35] == "8":
            self.orders[message[37]] = message
            self.unanswered.pop(message[11], None)
            assert message[150] == "I" or message[17] not in self.reported, f"reported twice: {message}"
            self.reported.add(message[17])
        if message[35] == "AE" or message.get(150) == "F":
            fill = (message[37], message[31], message[32], message[12])
            assert self.fills.setdefault(message[17], fill) == fill, message
        return message

    def until(self, pattern):
        messages = [self.read()]
        while not messages[-1].matches(pattern):
            messages.append(self.read())
        return messages

    def wait_for_answers(self):
        while self.unanswered:
            self.read()

    def recover(self):
        self.client.send("AF 584=open 585=7")
        listed = {report[37] for report in self.until("8 912=Y")}
        for order in [order for order in self.orders.values() if order[39] in OPEN and order[37] not in listed]:
            self.client.request(f"H 11={order[11]} 37={order[37]} 790=missing")
            self.until("8 790=missing")
        for request in self.unanswered.values():
            self.client.request(request)
        self.wait_for_answers()
        self.client.send(f"AD 568=fills 569=0 55={self.client.symbol} 580=1 60={self.start}")
        for _ in range(int(self.until("AQ")[-1][748])):
            self.until("AE")


def compare_with_export(trader, market, key, at):
    market.exported_order(f"{market.symbol}end", at)
    exported = []
    for row in market.export("orders", at):
        if row["account"] == key.account and row["reason"] != "repeated":
            amounts = (Decimal(row[column]) for column in ("price", "quantity", "filled"))
            exported.append((order_id(row["id"]), row["client_id"], STATUSES.get(row["status"]), *amounts))
    recorded = [tuple(order[tag] for tag in (37, 11, 39, 44, 38, 14)) for order in trader.orders.values()]
    assert sorted(exported) == sorted(recorded), set(exported) ^ set(recorded)
    fills = {}
    for row in market.export("fills", at):
        role = "taker" if row["taker_account"] == key.account else "maker"
        amounts = (Decimal(row[column]) for column in ("price", "quantity", f"{role}_fee"))
        fills[f"{row['number']}-B"] = (order_id(row[f"{role}_order"]), *amounts)
    assert fills == trader.fills, fills.items() ^ trader.fills.items()


def fail_over(cluster, isolate):
    """Isolating the node before its death makes the client miss a fill and some answers, however fast the node is."""
    market = Market(cluster)
    key = market.customer(cluster.key_of_settings())
    market.order("SELL", 200, 100, icebergQty="0.7")
    with Initiator(market) as client:
        trader = Trader(client)
        trader.submit("D", "missed", "38=1 44=60")
        trader.submit_orders(range(100))
        trader.until("8 11=~order21")
        isolate()
        try:
            trader.submit_orders(range(100, 120))
            market.order("SELL", 1, 60, finalWithin=10_000)
        finally:
            os.kill(cluster.pids[0], signal.SIGKILL)
        with contextlib.suppress(ConnectionError):
            while True:
                trader.read()
        assert len(trader.unanswered) >= 20

        client.expect("A 34=1")
        trader.recover()
        trader.submit_orders(range(120, 140))
        trader.wait_for_answers()

        cluster.rialto("cluster", "heal")
        cluster.start_nodes()
        # The node resubmits its void orders before it takes this one.
        market.order("SELL", 1, 900, at=0)
        client.send(f"q 11=all 530=7 60={timestamp()}")
        assert trader.until("r")[-1][533] == "70"
        trader.submit("D", "end", "38=1 44=1 59=3")
        trader.until("8 11=~end 150=4")
        assert client.open_orders() == []
    names = [f"order{number}" if number % 10 != 8 else f"replaced{number}" for number in range(140)]
    recorded = [order[11].removeprefix(market.symbol) for order in trader.orders.values()]
    assert sorted(recorded) == sorted([*names, "missed", "end"]), recorded
    assert sum(quantity for _, _, quantity, _ in trader.fills.values()) == 71
    for at in range(3):
        compare_with_export(trader, market, key, at)


def the_node_dies_under_orders(cluster):
    fail_over(cluster, lambda: os.kill(cluster.pids[0], signal.SIGSTOP))


def the_node_dies_with_void_orders(cluster):
    fail_over(cluster, lambda: cluster.rialto("cluster", "partition", "n1/n2,n3"))


run(__doc__, [the_node_dies_under_orders], [the_node_dies_with_void_orders], kind=FailingCluster)
