"""Orders of two accounts, and what their clients were told about them."""

import json
import random
import threading
import time
from decimal import Decimal
from typing import Any

from release import Gateways, Release, wait_for

SEED = 1
PAUSE_SECONDS = 0.05
SYMBOL = "BTCUSD"


class Flow:
    """Account 1 buys and account 2 sells. An order that fails is noted, and sent again under its id."""

    def __init__(self, release: Release) -> None:
        release.rialto("instrument", "define", "BTC-USD", "--unfunded")
        self.keys = {
            side: json.loads(release.rialto("account", "add", side.lower(), f"--account={account}", "--json"))
            for account, side in ((1, "BUY"), (2, "SELL"))
        }
        self.gateways = Gateways(release)
        self.told: dict[str, dict[str, Any]] = {}
        self.failures: list[str] = []
        self.slowest_seconds = 0.0
        self.is_stopping = False
        self.thread = threading.Thread(target=self.trade, daemon=True)

    def start(self) -> None:
        def trades() -> bool:
            # Twice each, for two gateways.
            answers = [self.gateways.ask("GET", "openOrders", key, symbol=SYMBOL) for key in self.keys.values()
                       for _ in range(2)]
            return all(status == 200 for status, _ in answers)

        wait_for("the gateways know the keys and the instrument", trades)
        self.thread.start()

    def stop(self) -> None:
        self.is_stopping = True
        if self.thread.is_alive():
            self.thread.join()

    def trade(self) -> None:
        chance = random.Random(SEED)
        while not self.is_stopping:
            name, side = f"order-{len(self.told)}", chance.choice(("BUY", "SELL"))
            self.place(name, side, price=chance.randint(98, 102), quantity=chance.randint(1, 5))
            time.sleep(PAUSE_SECONDS)

    def place(self, name: str, side: str, **terms: int) -> None:
        def is_final() -> bool:
            status, answer = self.gateways.ask(
                "POST", "order", self.keys[side], symbol=SYMBOL, side=side, type="LIMIT", timeInForce="GTC",
                newClientOrderId=name, newOrderRespType="FULL", **terms,
            )
            if status == 200:
                self.told[name] = answer
            else:
                self.failures.append(f"{name}: {status} {answer}")
            return status == 200

        began = time.monotonic()
        wait_for(f"{name} is placed", is_final)
        self.slowest_seconds = max(self.slowest_seconds, time.monotonic() - began)

    def take_failures(self) -> tuple[list[str], float]:
        """Lets some more orders through. Returns the failures since the last call, and the longest wait."""
        enough = len(self.told) + 10
        wait_for("orders are placed", lambda: len(self.told) >= enough)
        failures, self.failures = self.failures, []
        slowest, self.slowest_seconds = self.slowest_seconds, 0.0
        return failures, slowest

    def history(self, gateways: Gateways, path: str, number: str, cursor: str) -> list[dict[str, Any]]:
        rows = []
        for key in self.keys.values():
            start = 0
            while True:
                status, page = gateways.ask("GET", path, key, symbol=SYMBOL, limit=1000, **{cursor: start})
                assert status == 200, (path, status, page)
                rows += page
                if len(page) < 1000:
                    break
                start = page[-1][number] + 1
        return rows

    def judge(self, gateways: Gateways) -> int:
        """Every order exists once, and no other; so does every fill that was reported. Returns the count of fills."""
        listed = self.history(gateways, "allOrders", "orderId", "orderId")
        orders = {order["orderId"]: order for order in listed}
        names = sorted(order["clientOrderId"] for order in orders.values())
        assert names == sorted(self.told), f"lost, doubled or unknown orders: {set(names) ^ set(self.told)}"
        trades = {(row["orderId"], row["id"]): row for row in self.history(gateways, "myTrades", "id", "fromId")}
        traded = dict.fromkeys(orders, Decimal(0))
        for trade in trades.values():
            traded[trade["orderId"]] += Decimal(trade["qty"])
        for told in self.told.values():
            order = orders[told["orderId"]]
            assert all(order[field] == told[field] for field in ("clientOrderId", "side", "price", "origQty")), told
            assert Decimal(told["executedQty"]) <= Decimal(order["executedQty"]) == traded[told["orderId"]], told
            for fill in told["fills"]:
                trade = trades.get((told["orderId"], fill["tradeId"]))
                assert trade and (trade["price"], trade["qty"]) == (fill["price"], fill["qty"]), (told, trade)
        assert any(told["fills"] for told in self.told.values()), "nothing has traded"
        return len(trades) // 2
