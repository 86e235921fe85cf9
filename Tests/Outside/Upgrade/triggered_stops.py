"""Triggered stops that are outside the book while a cluster upgrades from rules 5 to rules 6."""

import json
from pathlib import Path
from typing import Any

from cluster import Cluster
from signing import now
from waiting import wait_for

BUYER, SELLER, BROKER, STRANGER = 5, 6, 7, 8
# Each of the stranger's stops looks at all these bids and fails, so a budget serves only two of them.
BIDS = 5_000
# For the broker and for the stranger. The queue thus lasts 1,000 ticks, longer than the last node's upgrade.
STOPS = 2_000
UNFILLABLE = BIDS + STOPS + 2


def send_flow(cluster: Cluster, new: str, symbol: str, account: int, rows: list[str]) -> None:
    lines = (f"{number},{row}\n" for number, row in enumerate(rows, now() * 100_000))
    Path("flow.csv").write_text("id,op,side,price,qty,display,stop\n" + "".join(lines))
    cluster.using(new).rialto("flow", "flow.csv", "--symbol", symbol, "--account", account, at="n1")


class Market:
    """An instrument whose tick and lot are 1."""

    def __init__(self, cluster: Cluster, symbol: str) -> None:
        self.cluster, self.symbol = cluster, symbol
        self.ask(f"instrument define {symbol} --tick 1 --lot 1")

    def ask(self, line: str, node: str = "n1") -> Any:
        """n1 is upgraded first. Upgraded nodes may drop a released one, which is built without optimisation."""
        return json.loads(self.cluster.rialto(*line.split(), "--json", at=node))

    def set(self, terms: str) -> None:
        self.ask(f"instrument set {self.symbol} {terms} --timeout 60s")

    def place(self, account: int, side: str, quantity: int, terms: str) -> Any:
        return self.ask(f"order place {side} {quantity} {self.symbol} {terms} --account {account} --wait-final 60s")


class StalledStop(Market):
    """A sell stop whose own fill has moved the band. Under rules 5 it ignores a later bid within the band."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "GAP-USD")
        self.place(BUYER, "buy", 20, "--price 8000")
        self.place(BUYER, "buy", 1, "--price 9600")
        self.place(SELLER, "sell", 1, "--price 9600")
        self.set("--price-band 0.05")
        self.place(BUYER, "buy", 1, "--price 9610")
        self.id = self.place(SELLER, "sell", 10, "--market --stop 9700")["id"]
        self.place(BUYER, "buy", 5, "--price 9600")

    def expect(self, filled: int, price: str | None) -> None:
        stop = self.ask(f"order show {self.id} --account {SELLER}", "n1")
        assert (float(stop["filled"]), float(stop["open"]), stop["price"]) == (filled, 10 - filled, price), stop

    def expect_stalled(self) -> None:
        self.expect(filled=1, price=None)

    def expect_woken(self) -> None:
        """It has sold to the bid, and the remainder rests 5 % below the last trade before that."""
        self.expect(filled=6, price="9130")
        assert self.place(BUYER, "buy", 4, "--price 9130")["state"] == "filled"


class QueuedStops(Market):
    """A broker's small stops and a stranger's fill-or-kill stops. None enters while the market is post-only."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "JAM-USD")
        self.first_bid = self.place(BUYER, "buy", STOPS + 1, "--price 100")["id"]
        for account, rows in (
            (BUYER, ["L,B,100,1,,"] * BIDS),
            (STRANGER, [f"F,S,100,{UNFILLABLE},,100"] * STOPS),
            (BROKER, ["M,S,,1,,100"] * STOPS),
        ):
            send_flow(cluster, cluster.program, self.symbol, account, rows)
        assert self.place(SELLER, "sell", 1, "--price 100")["state"] == "filled"
        self.pause()

    def waiting(self, node: str) -> tuple[int, int]:
        """The broker's open stops, and a moment later the stranger's."""
        broker, stranger = (self.ask(f"account show --account {who}", node) for who in (BROKER, STRANGER))
        return broker["open_orders"], stranger["open_orders"]

    def filled(self, bid: str) -> float:
        return float(self.ask(f"order show {bid} --account {BUYER}")["filled"])

    def pause(self) -> None:
        self.set("--status post-only")
        self.paused = self.waiting("n1")
        assert self.paused[1] > 0, "the queue has drained too early"

    def resume_under_rules_5(self) -> None:
        """An upgraded node has the whole queue, and gives each account one order a turn, as the released node does."""
        assert self.waiting("n1") == self.paused, self.paused
        self.set("--status trading")
        wait_for("the queue moves", lambda: self.waiting("n1")[0] < self.paused[0])
        broker, stranger = self.waiting("n1")
        assert broker >= stranger > 0, (broker, stranger)

    def drain(self) -> None:
        """Every stop of the broker that has left the queue has traded. All remaining stops fill one large bid."""
        self.pause()
        broker, stranger = self.paused
        assert self.filled(self.first_bid) == 1 + STOPS - broker, self.paused
        quantity = broker + stranger * UNFILLABLE
        bid = self.place(BUYER, "buy", quantity, "--price 101")["id"]
        self.set("--status trading")
        wait_for("all stops have entered", lambda: self.waiting("n3") == (0, 0))
        assert self.filled(bid) == quantity, self.paused
