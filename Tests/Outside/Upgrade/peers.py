"""Runs the program beside released ones: peers.py RIALTO RELEASED..."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import sys
import threading
import time
from pathlib import Path

from cluster import FOUNDERS, Cluster
from fix_session import FIXSession, timestamp
from raw import TEXT, Connection, ask, frame, get, signed, succeed
from signing import signed_parameters
from triggered_stops import QueuedStops, StalledStop, send_flow
from waiting import wait_for

ACCOUNTS = (1, 2, 3, 4)
STEPS_MAX = 10_000
RELEASED_RULES = {"0.1.0": 1, "0.3.0": 3, "0.4.0": 4, "0.5.0": 5}
NEWEST_RULES = 6
# The result of `sweep` under each version of the rules.
SWEPT = {4: [550, 550], 5: [600, 500], 6: [600, 500]}
ORDER = {"symbol": "BTCUSD", "type": "LIMIT", "timeInForce": "GTC", "quantity": "1"}


class MixedCluster(Cluster):
    """Three nodes that know BTC-USD. One program founds them, and others come to work beside it."""

    def __init__(self, program, is_secure):
        super().__init__(program)
        self.secure = ("--secure", "--keys", "keys") if is_secure else ()

    def found(self):
        self.write_genesis()
        self.write_key("admin", 0, "--scopes", "admin")
        self.keys = {account: self.write_key(f"a{account}", account) for account in ACCOUNTS}
        if self.secure:
            self.default_key = "admin.key"
        for name in FOUNDERS:
            self.start_founder(name, *self.secure)
        self.wait_for_members()
        self.rialto("instrument", "define", "BTC-USD", at="n1")
        wait_for("BTC-USD", lambda: all("BTC" in self.rialto("instrument", "list", at=name) for name in FOUNDERS))

    def start_gateway(self, program, name, nodes, *more):
        options = ("--to", ",".join(map(self.address, nodes)), *(self.secure or ("--keys", "keys")))
        http = self.using(program).start(name, "gateway", "--http", "127.0.0.1:0", *options, *more)["http"]
        depth = b"GET /api/v3/depth?symbol=BTCUSD HTTP/1.1\r\nHost: node\r\n\r\n"
        wait_for("the gateway knows the instrument", lambda: ask(http, depth)[0] == 200)
        return http

    def request(self, account, method, path, **parameters):
        key = self.keys[account]
        return signed(method, path, key.name, parameters, key.secret)


def trade_by_commands(cluster, program):
    def order(node, account, *arguments):
        return cluster.using(program).rialto("order", *arguments, "--account", account, "--json", at=node)

    final = ("--wait-final", "60s")
    order("n1", 1, "place", "sell", 3, "--price", 100, "--client-id", "maker", *final)
    assert '"filled"' in order("n2", 2, "place", "buy", 1, "--price", 100, *final)
    order("n2", 1, "amend", "--client-id", "maker", "--price", 101, *final)
    order("n1", 1, "cancel", "--client-id", "maker", *final)
    assert '"cancelled"' in order("n1", 1, "show", "--client-id", "maker")
    assert "100" in cluster.using(program).rialto("trades", "BTC-USD", at="n1")
    assert "maker" in cluster.using(program).rialto("log", cluster.address("n1"))


def trade_by_gateway(cluster, program):
    """Each account trades once and cancels once. Its stream has exactly its own reports, in order."""
    http = cluster.start_gateway(program, "gateway", ["n3"])

    def call(account, method, path, **parameters):
        return succeed(http, cluster.request(account, method, path, **parameters))

    with contextlib.ExitStack() as stack:
        streams = {account: stack.enter_context(Connection(http)) for account in ACCOUNTS}
        for account, stream in streams.items():
            key = cluster.keys[account]
            terms = signed_parameters(key.secret, {"apiKey": key.name})
            request = {"id": 1, "method": "userDataStream.subscribe.signature", "params": terms}
            stream.upgrade("/ws-api/v3")
            stream.send(frame(TEXT, json.dumps(request).encode()))
            assert stream.message()["status"] == 200
        expected = {}
        for account, side in zip(ACCOUNTS, itertools.cycle(("SELL", "BUY"))):
            traded = call(account, "POST", "order", **ORDER, side=side, price=200)["orderId"]
            resting = call(account, "POST", "order", **ORDER, side="BUY", price=10)["orderId"]
            expected[account] = {traded: ["NEW", "TRADE"], resting: ["NEW", "CANCELED"]}
            call(account, "DELETE", "order", symbol="BTCUSD", orderId=resting)
        for account, stream in streams.items():
            events, seen = (message["event"] for message in iter(stream.message, None)), {}
            for report in itertools.islice((event for event in events if event["e"] == "executionReport"), 4):
                seen.setdefault(report["i"], []).append(report["x"])
            assert seen == expected[account], (account, seen)
            listed = call(account, "GET", "allOrders", symbol="BTCUSD", orderId=min(seen))
            assert [row["status"] for row in listed if row["orderId"] in seen] == ["FILLED", "CANCELED"], listed
            assert float(call(account, "GET", "myTrades", symbol="BTCUSD")[-1]["price"]) == 200
    candles = b"GET /api/v3/klines?symbol=BTCUSD&interval=1d HTTP/1.1\r\nHost: node\r\n\r\n"
    wait_for("the candles have three trades", lambda: sum(row[8] for row in succeed(http, candles)) == 3)


def trade_by_fix(cluster, new, old):
    """A new gateway serves FIX in front of a released node. Before rules 4 it refuses a replace."""
    cluster.start_gateway(new, "fix", ["n1"], "--fix", "127.0.0.1:0")
    sell, buy = (f"55=BTC-USD 54={side} 60={timestamp()}" for side in (2, 1))
    with contextlib.closing(FIXSession(cluster.said["fix"]["fix"], cluster.keys[1])) as session:
        for kind in "0I":
            session.ask(f"D 11=ask {sell} 40=2 38=3 44=300", f"8 11=ask 150={kind} 39=0")
        if not has_rules_4(cluster, old):
            refusal = session.ask(f"G 11=replaced 41=ask {sell} 40=2 38=3 44=301", "9 11=replaced 41=ask 39=0 434=2")
            assert "upgrade" in refusal["58"], refusal
        session.ask(f"D 11=bid {buy} 40=2 38=1 44=300", "8 11=bid 150=0", "8 150=F", "8 150=F")
        session.ask("H 11=ask 55=BTC-USD 54=2", "8 11=ask 150=I 39=1")
        session.ask("AF 584=open 585=7", "8 11=ask 150=I 584=open")
        session.ask("V 262=book 263=0 264=1 267=2 269=0 269=1 146=1 55=BTC-USD", "W 262=book")
        session.ask(f"F 11=cancel 41=ask {sell}", "8 11=cancel 41=ask 150=4")
        session.ask(f"D 11=last {sell} 40=2 38=1 44=300", "8 11=last 150=0")
        last = "replaced" if has_rules_4(cluster, old) else "last"
        if last == "replaced":
            session.ask(f"G 11=replaced 41=last {sell} 40=2 38=1 44=301", "8 11=replaced 41=last 150=5")
        session.ask(f"q 11=all 530=7 60={timestamp()}", f"8 11={last} 150=4", "r 11=all 533=1")
        session.ask("AD 568=fills 569=0 55=BTC-USD", "AQ 568=fills 749=0", "AE 568=fills")
    cluster.stop("fix")


def newest_rules(cluster: MixedCluster, program: str) -> int:
    return RELEASED_RULES[cluster.using(program).rialto("--version").strip()]


def has_rules_4(cluster: MixedCluster, program: str) -> bool:
    return newest_rules(cluster, program) >= 4


def read_newer_entries(cluster, new, old):
    """0.1.0 cannot read a cancel-all of today. 0.3.0 can."""
    cluster.using(new).rialto("order", "cancel-all", "--account", 1, "--wait-final", "60s", at="n1")
    done = cluster.using(old).run("log", cluster.address("n1"))
    if "0.1.0" in cluster.using(old).rialto("--version"):
        assert done.returncode != 0 and "upgrade this client" in done.stderr, done
        print(f"  its log says: {done.stderr.splitlines()[0]}")
    else:
        assert done.returncode == 0, done


def inspect_newer_rules(cluster, new, old):
    """Released commands read a cluster whose log has entries and reasons of rules 4."""
    nodes = [cluster.address(name) for name in FOUNDERS]
    order = ("order", "place", "buy", 1, "--account", 1, "--wait-final", "60s", "--json")
    placed = json.loads(cluster.using(new).rialto(*order, "--price", 1, at="n1"))
    cluster.using(old).rialto("explain", placed["id"], at="n1")
    deadline = time.monotonic() + 60
    while "no common checkpoint yet" in cluster.using(new).run("hash", "--cluster", "--to", nodes[0]).stdout:
        assert time.monotonic() < deadline, "the cluster made no checkpoint"
        time.sleep(0.1)
    cluster.using(old).rialto("hash", "--cluster", at="n1")
    cluster.using(old).rialto("diff", *nodes[:2])
    if "0.1.0" in cluster.using(old).rialto("--version"):
        return
    cluster.using(old).rialto("instrument", "define", "ETH-EUR", "--funded", at="n1")
    cluster.using(new).rialto("account", "set", "--account", 1, "--max-unbacked-orders", 0, at="n1")
    stop = json.loads(cluster.using(old).run(*order, "ETH-EUR", "--market", "--stop", 9, at="n1").stdout)
    reason = "tooManyOrders" if has_rules_4(cluster, old) else "insufficientFunds"
    assert stop["reason"] == reason, stop
    assert reason in cluster.using(old).rialto("order", "show", stop["id"], "--account", 1, at="n1")
    cluster.using(old).rialto("explain", stop["id"], at="n1")
    deposit = cluster.using(old).rialto("funds", "deposit", 1, "EUR", "--account", 1, "--id=named", "--json", at="n1")
    explained = cluster.using(old).rialto("explain", json.loads(deposit)["entry"], "--json", at="n1")
    assert json.loads(explained)["batch"]["signed"], explained
    cluster.using(old).rialto("funds", "audit", at="n1")
    assert stop["id"] in cluster.using(old).rialto("export", "orders", at="n1")
    cluster.using(old).rialto("backup", "backup", at="n1")
    cluster.using(new).rialto("verify", "backup")


def meet_controls(cluster, new, old):
    """Released commands and their gateway meet a rebate, steps, a band, post-only and a freeze."""
    has_money = "0.1.0" not in cluster.using(old).rialto("--version")

    def admin(line):
        cluster.using(new).rialto(*line.split(), at="n3")

    def place(account, line):
        options = ("SOL-EUR", "--account", account, "--wait-final", "60s", "--json")
        return json.loads(cluster.using(old).run("order", "place", *line.split(), *options, at="n3").stdout)

    admin("instrument define SOL-EUR --funded --taker-fee 0.002")
    admin("funds deposit 1000 EUR --account 3 --id euros")
    admin("funds deposit 10 SOL --account 4 --id sols")
    admin("account set --account 3 --maker-fee -0.001")
    http = cluster.start_gateway(old, "controlled", ["n3"])

    def call(method, path, **parameters):
        return succeed(http, cluster.request(3, method, path, **{**parameters, "symbol": "SOLEUR"}))

    for quantity, price in ((2, 100), (1, 1)):
        call("POST", "order", **{**ORDER, "quantity": quantity}, side="BUY", price=price, newClientOrderId=f"at{price}")
    admin("instrument set SOL-EUR --price-band 0.05 --price-step 0.5")
    assert place(4, "sell 1 --market")["state"] == "filled"
    assert place(4, "sell 2 --market")["reason"] == "market"
    assert place(4, "sell 1 --price 200")["reason"] == place(4, "sell 1 --price 100.25")["reason"] == "invalidPrice"
    assert [float(trade["commission"]) for trade in call("GET", "myTrades")] == [0, 0]
    admin("instrument set SOL-EUR --status post-only")
    assert place(4, "sell 1 --market")["reason"] == "wouldTrade"
    assert call("POST", "order", **ORDER, side="BUY", price=99)["status"] == "NEW"
    assert ("cancel-only" if has_money else "SOL-EUR") in cluster.using(old).rialto("instrument", "list", at="n3")
    admin("account set --account 3 --frozen yes")
    assert place(3, "buy 1 --price 99")["reason"] == ("notTrading" if has_money else "unknownInstrument")
    wait_for("the gateway sees the freeze", lambda: call("GET", "openOrders") == [])
    for name, reason in (("at100", None), ("at1", "cancelAll")):
        shown = cluster.using(old).rialto("order", "show", "--client-id", name, "--account", 3, "--json", at="n3")
        order = json.loads(shown)
        assert order["reason"] == reason, order
        if has_money:
            cluster.using(old).rialto("explain", order["id"], at="n3")
    if has_money:
        done = cluster.using(old).run("funds", "withdraw", 1, "EUR", "--account", 3, "--id", "out", at="n3")
        assert done.returncode == 1 and "notTrading" in done.stdout, done
        assert "800.2" in cluster.using(old).rialto("funds", "show", "--account", 3, at="n3")
        cluster.using(old).rialto("log", cluster.address("n3"))
    cluster.using(old).rialto("diff", cluster.address("n1"), cluster.address("n3"))


def meet_protection(cluster, new, old):
    """Released commands and their gateway see a take-profit, a trailing stop and a bracket as orders that they know."""

    def order(program, account, line):
        return cluster.using(program).rialto("order", *line.split(), "--account", account, "--json", at="n3")

    def trade(price):
        for account, side in ((2, "buy"), (4, "sell")):
            order(new, account, f"place {side} 1 ADA-USD --price {price} --wait-final 60s")

    def seen():
        orders = [o for o in json.loads(order(old, 1, "show"))["orders"] if o["symbol"] == "ADA-USD"]
        return [(o["type"], o["stop"] and float(o["stop"]), o["waiting"]) for o in orders]

    def seen_by_gateway():
        orders = succeed(http, cluster.request(1, "GET", "openOrders", symbol="ADAUSD"))
        return [(o["type"], o["isWorking"]) for o in orders]

    cluster.using(new).rialto("instrument", "define", "ADA-USD", at="n3")
    http = cluster.start_gateway(old, "protected", ["n3"])
    wait_for("the gateway knows ADA-USD", lambda: "ADAUSD" in json.dumps(get(http, "/api/v3/exchangeInfo")))
    assert seen_by_gateway() == []
    trade(100)
    for line in (
        "place sell 1 ADA-USD --take-profit 200",
        "place sell 1 ADA-USD --trail 20%",
        "bracket buy 1 ADA-USD --price 95 --exit-price 150 --stop 85",
    ):
        order(new, 1, f"{line} --wait-final 60s")
    before = seen()
    assert before[:3] == [("stop", 200, True), ("stop", None, True), ("limit", None, False)], before
    assert set(before[3:]) == {("limit", None, True), ("stop", 85, True)}, before
    wait_for("the gateway has them", lambda: [w for _, w in seen_by_gateway()] == [False, False, True, False, False])
    order(new, 4, "place sell 1 ADA-USD --price 95 --wait-final 60s")
    wait_for("the gateway sees the release", lambda: ("LIMIT_MAKER", True) in seen_by_gateway())
    stop = next(o for o in json.loads(order(old, 1, "show"))["orders"] if o["stop"] and float(o["stop"]) == 85)
    order(new, 2, "place buy 1 ADA-USD --price 150 --wait-final 60s")
    assert json.loads(order(old, 1, f"show {stop['id']}"))["reason"] == "requested"
    wait_for("the gateway sees the end of the list", lambda: len(seen_by_gateway()) == 2)
    assert "stop at 200" in cluster.using(old).rialto("log", cluster.address("n3"))
    take_profit = next(
        o["id"] for o in json.loads(order(old, 1, "show"))["orders"] if o["stop"] and float(o["stop"]) == 200
    )
    explained = json.loads(cluster.using(old).rialto("explain", take_profit, "--json", at="n3"))
    assert explained["batch"]["signed"] and "stop at 200" in explained["entry"], explained


def meet_renames(cluster, new, old):
    """Released commands and their gateway find, fill, amend and cancel an order that has a new client order id."""
    final = "--wait-final 60s"

    def order(program, line, account=3):
        options = ("--account", account, "--json")
        return json.loads(cluster.using(program).rialto("order", *line.split(), *options, at="n3"))

    def call(method, path, **parameters):
        return succeed(http, cluster.request(3, method, path, **{**parameters, "symbol": "BTCUSD"}))

    def explain(*name):
        explained = json.loads(cluster.using(old).rialto("explain", *name, "--json", at="n3"))
        assert explained["batch"]["signed"], explained
        return explained

    http, newer = cluster.start_gateway(old, "older", ["n3"]), cluster.start_gateway(new, "newer", ["n3"])
    number = call("POST", "order", **{**ORDER, "quantity": 5}, side="BUY", price=50, newClientOrderId="one")["orderId"]
    dot = order(old, "show --client-id one")["id"]
    for former, name in (("one", "two"), ("two", "three"), ("one", "two")):
        order(new, f"amend --client-id {former} --new-client-id {name} --price 51 {final}")
    wait_for("the gateway has the new id", lambda: [o["clientOrderId"] for o in call("GET", "openOrders")] == ["three"])
    assert [o["client_id"] for o in order(old, "show")["orders"]] == ["three"]
    for name in ("one", "two", "three"):
        assert order(old, f"show --client-id {name}")["id"] == explain(name, "--account", 3)["order"] == dot
        request = cluster.request(3, "GET", "order", symbol="BTCUSD", origClientOrderId=name)
        assert succeed(newer, request)["orderId"] == number
        # A released gateway demands the newest id.
        assert ask(http, request)[1].get("orderId") == (number if name == "three" else None)
    log = map(json.loads, cluster.using(old).rialto("log", cluster.address("n3"), "--json").splitlines())
    amends = [entry for entry in log if entry["kind"] == "amend"]
    assert len(amends) == 3 and all("at 51" in explain(amend["entry"])["entry"] for amend in amends), amends
    cluster.using(old).rialto("diff", cluster.address("n1"), cluster.address("n3"))

    assert order(old, f"place sell 1 BTC-USD --price 51 {final}", account=4)["state"] == "filled"
    order(old, f"amend --client-id three --quantity 4 {final}")
    assert call("DELETE", "order", origClientOrderId="three")["status"] == "CANCELED"
    assert call("GET", "openOrders") == []
    assert call("GET", "order", origClientOrderId="three")["status"] == "CANCELED"
    assert [(o["clientOrderId"], float(o["executedQty"])) for o in call("GET", "allOrders")] == [("three", 1)]
    if "0.1.0" not in cluster.using(old).rialto("--version"):
        assert '"three"' in cluster.using(old).rialto("export", "orders", at="n3")
        cluster.using(old).rialto("backup", "backup", at="n3")
        cluster.using(new).rialto("verify", "backup")


def move_stop(cluster: MixedCluster, new: str, http: str, is_atomic: bool) -> list[dict]:
    """Places, replaces and cancels a stop. Returns the log's entry before the new stop, and the new stop's own."""

    def call(method: str, path: str, **parameters: object) -> dict:
        return succeed(http, cluster.request(1, method, path, symbol="BTCUSD", **parameters))

    stop = {"side": "SELL", "type": "STOP_LOSS", "quantity": 1}
    first = call("POST", "order", **stop, stopPrice=1)["orderId"]
    cancel = {"cancelReplaceMode": "STOP_ON_FAILURE", "cancelOrderId": first}
    second = call("POST", "order/cancelReplace", **stop, **cancel, stopPrice=2)["newOrderResponse"]
    assert call("GET", "order", orderId=first)["status"] == "CANCELED"
    assert call("DELETE", "order", orderId=second["orderId"])["status"] == "CANCELED"
    origin, sequence = second["rialto"]["id"].split("-")
    span = ("--origin", origin, "--from", f"{origin}-{int(sequence) - 1}", "--limit", 2)
    log = cluster.using(new).rialto("log", cluster.address("n1"), *span, "--json")
    entries = [json.loads(line) for line in log.splitlines()]
    assert entries[1]["entry"] == second["rialto"]["id"] and (entries[0]["kind"] == "replace") == is_atomic, entries
    return entries


def meet_replacement(cluster: MixedCluster, new: str, old: str, http: str) -> None:
    """Released commands read the new order of a replacement, which always shares its batch. The gateway is at n1."""
    replacement, order = move_stop(cluster, new, http, is_atomic=True)
    log = cluster.using(old).rialto("log", cluster.address("n1"), "--from", replacement["stamp"], "--json")
    texts = {entry["entry"]: entry["text"] for entry in map(json.loads, log.splitlines())}
    assert "stop at 2" in texts[order["entry"]], texts
    done = cluster.using(old).run("explain", order["entry"], "--json", at="n1")
    assert done.returncode == 0, done
    explained = json.loads(done.stdout)
    assert explained["batch"]["signed"] and "stop at 2" in explained["entry"], explained


def sweep(cluster: MixedCluster, program: str, symbol: str) -> list[float]:
    """Buys 1,100 slices of two icebergs. Returns what each has sold: rules 5 stop slicing after 1,000 fills."""

    def order(account: int, line: str) -> dict:
        options = ("--account", account, "--json")
        return json.loads(cluster.using(program).rialto("order", *line.split(), *options, at="n3"))

    cluster.using(program).rialto("instrument", "define", symbol, "--tick", 1, "--lot", 1, at="n3")
    terms = f"{symbol} --price 100 --wait-final 60s"
    icebergs = [order(1, f"place sell 1000 --display 1 {terms}")["id"] for _ in range(2)]
    assert order(2, f"place buy 1100 {terms}")["state"] == "filled"
    return [float(order(1, f"show {iceberg}")["filled"]) for iceberg in icebergs]


def meet_budgets(cluster: MixedCluster, new: str, old: str) -> None:
    """Released commands and their gateway meet a fill beyond a slice, an order out of steps, and queued stops."""

    def call(account: int, method: str, path: str, **parameters: object):
        return succeed(http, cluster.request(account, method, path, symbol="DOTUSD", **parameters))

    def place(line: str) -> dict:
        options = ("DOT-USD", "--market", "--account", 2, "--wait-final", "60s", "--json")
        return json.loads(cluster.using(old).run("order", "place", *line.split(), *options, at="n3").stdout)

    assert [status["rules"] for status in cluster.using(new).statuses()] == [NEWEST_RULES] * 3
    cluster.using(new).rialto("instrument", "define", "DOT-USD", "--tick", 1, "--lot", 1, at="n3")
    http = cluster.start_gateway(old, "budgeted", ["n3"])
    assert sweep(cluster, old, "ICE-USD") == SWEPT[NEWEST_RULES]
    assert call(2, "GET", "openOrders") == call(4, "GET", "openOrders") == []

    send_flow(cluster, new, "DOT-USD", 3, ["L,S,101,1,,"] * (STEPS_MAX + 1))
    cut = place(f"buy {STEPS_MAX + 1}")
    assert (cut["state"], float(cut["filled"])) == ("cancelled", STEPS_MAX), cut
    cluster.using(old).rialto("order", "show", cut["id"], "--account", 2, at="n3")
    cluster.using(old).rialto("explain", cut["id"], at="n3")
    wait_for("the gateway sees its end", lambda: [o["status"] for o in call(2, "GET", "allOrders")] == ["EXPIRED"])

    # Each stop takes two steps, so the last ones trade at a tick.
    stops = STEPS_MAX // 2 + 100
    send_flow(cluster, new, "DOT-USD", 3, [f"L,B,100,{stops + 3},,", *["M,S,,1,,100"] * stops])
    last = call(4, "POST", "order", side="SELL", type="STOP_LOSS", quantity=1, stopPrice=100)["orderId"]
    assert place("sell 1")["state"] == "filled"
    wait_for("the gateway sees the stop trade", lambda: call(4, "GET", "order", orderId=last)["status"] == "FILLED")
    wait_for("all stops have traded", lambda: float(get(http, "/api/v3/depth?symbol=DOTUSD")["bids"][0][1]) == 1)
    assert cut["id"] in cluster.using(old).rialto("log", cluster.address("n3"))
    cluster.using(old).rialto("diff", cluster.address("n1"), cluster.address("n3"))


def refuse_controls(cluster, new):
    """The cluster has a released node, which could not read these entries."""
    for line in ("account set --account 1 --frozen yes", "instrument set BTC-USD --price-band 0.05"):
        done = cluster.using(new).run(*line.split(), at="n1")
        assert done.returncode == 1 and "version" in done.stderr and "no effect" in done.stderr, done
    for line in (
        "place sell 1 BTC-USD --trail 1%",
        "oco sell 1 BTC-USD --price 300 --stop 50",
        "amend --client-id order-0 --new-client-id renamed",
    ):
        done = cluster.using(new).run("order", *line.split(), "--account", 1, at="n1")
        assert done.returncode == 1 and "version" in done.stderr, done


def place_orders(cluster, http, account, placed, is_over):
    """Repeats each order under its client order id until the gateway says that it is final."""
    while not is_over.is_set():
        name = f"order-{len(placed)}"

        def is_final(name=name):
            ask(http, cluster.request(account, "POST", "order", **ORDER, side="BUY", price=10, newClientOrderId=name))
            status, order = ask(http, cluster.request(account, "GET", "order", symbol="BTCUSD", origClientOrderId=name))
            return status == 200 and order["rialto"]["final"] and order["status"] == "NEW"

        wait_for(f"{name} of account {account} is final", is_final)
        placed.append(name)
        time.sleep(0.01)


def meet_retention(cluster: MixedCluster, new: str, old: str) -> None:
    """Released commands find a transfer that the book has forgotten, and read the entry that set the retention."""

    def funds(program: str, line: str) -> dict:
        return json.loads(cluster.using(program).rialto("funds", *line.split(), "--json", at="n1"))

    entry = funds(old, "deposit 5 CHF --account 2 --id expiring")["entry"]
    funds(new, "retention 1s --force")
    wait_for("the book forgets", lambda: funds(new, "retention")["remembered"] == 0)
    for line in ("history --account 2", "history --account 2 --id expiring"):
        assert funds(old, line)["transfers"][0]["entry"] == entry
    assert "expiring" in cluster.using(old).rialto("export", "transfers", at="n1")
    assert "expiring" in cluster.using(old).rialto("log", cluster.address("n1"))
    cluster.using(old).rialto("diff", cluster.address("n1"), cluster.address("n3"))
    assert not funds(old, "deposit 5 CHF --account 2 --id expiring")["repeated"]


def upgrade(cluster, new, old):
    """An old gateway and a new one take orders all the while. In the end every node has each order once.

    An open cluster of rules 5 also has stalled and queued stops. The queue moves while the last node upgrades.
    """
    has_stops = not cluster.secure and newest_rules(cluster, old) == 5
    if has_stops:
        stalled, queued = StalledStop(cluster.using(new)), QueuedStops(cluster.using(new))
    gateways = [cluster.start_gateway(old, "old", ["n2"]), cluster.start_gateway(new, "new", FOUNDERS)]
    placed, is_over = {account: [] for account in ACCOUNTS}, threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(ACCOUNTS)) as pool:
        traders = [pool.submit(place_orders, cluster, gateways[a % 2], a, placed[a], is_over) for a in ACCOUNTS]

        def wait_for_orders():
            goals = {account: len(names) + 10 for account, names in placed.items()}
            wait_for("more orders", lambda: all(len(placed[a]) >= goals[a] or t.done() for a, t in zip(goals, traders)))

        try:
            for name in FOUNDERS:
                wait_for_orders()
                if has_rules_4(cluster, old):
                    rules = newest_rules(cluster, old)
                    assert [status["rules"] for status in cluster.using(new).statuses()] == [rules] * 3
                    assert sweep(cluster, new, f"{name.upper()}-USD") == SWEPT[rules], "the rules changed too early"
                else:
                    refuse_controls(cluster, new)
                if has_stops:
                    # Its node is a released one only in the first round, and does not restart after that.
                    if name != FOUNDERS[-1]:
                        http = cluster.start_gateway(new, f"before-{name}", ["n1"])
                    move_stop(cluster, new, http, is_atomic=False)
                    stalled.expect_stalled()
                    if name == FOUNDERS[-1]:
                        queued.resume_under_rules_5()
                cluster.stop(name)
                cluster.using(new).start_founder(name, *cluster.secure)
                cluster.using(new).wait_for_members()
            wait_for("new rules", lambda: all(s["rules"] == NEWEST_RULES for s in cluster.using(new).statuses()))
            if has_stops:
                queued.drain()
                stalled.expect_woken()
                meet_replacement(cluster, new, old, http)
            deposit = ("funds", "deposit", 1, "USD", "--account", 1, "--id", "first")
            wait_for("the cluster takes money", lambda: cluster.using(new).run(*deposit, at="n1").returncode == 0)
            wait_for_orders()
            assert sweep(cluster, new, "ICE-USD") == SWEPT[NEWEST_RULES]
        finally:
            is_over.set()
    for trader in traders:
        trader.result()
    statuses = cluster.using(new).statuses
    wait_for("the nodes agree", lambda: len({(s["book_hash"], s["entries"]) for s in statuses()}) == 1)
    for name in FOUNDERS:
        http = cluster.start_gateway(new, f"at-{name}", [name])
        for account, names in placed.items():
            orders = succeed(http, cluster.request(account, "GET", "openOrders", symbol="BTCUSD"))
            assert sorted(order["clientOrderId"] for order in orders) == sorted(names), (name, account)
            assert succeed(http, cluster.request(account, "GET", "myTrades", symbol="BTCUSD")), (name, account)
    for name in FOUNDERS:
        cluster.stop(name)
        cluster.using(new).rialto("verify", name)
    return sum(map(len, placed.values()))


def main(new, *released):
    for old, is_secure in itertools.product(released, (False, True)):
        print(f"{Path(old).name}, {'secure' if is_secure else 'open'} cluster", flush=True)
        with MixedCluster(new, is_secure) as cluster:
            trade_by_commands(cluster, old)
            trade_by_gateway(cluster, old)
            print("  its commands and its gateway trade at new nodes")
            inspect_newer_rules(cluster, new, old)
            read_newer_entries(cluster, new, old)
            if not has_rules_4(cluster, old):
                meet_controls(cluster, new, old)
        # The log above has entries of 0.3.0, at which the log command of 0.1.0 stops.
        with MixedCluster(new, is_secure) as cluster:
            if not has_rules_4(cluster, old):
                meet_protection(cluster, new, old)
                meet_renames(cluster, new, old)
            if not is_secure:
                meet_replacement(cluster, new, old, cluster.start_gateway(new, "replacing", ["n1"]))
            meet_budgets(cluster, new, old)
            if newest_rules(cluster, old) >= 3:
                meet_retention(cluster, new, old)
        with MixedCluster(old, is_secure) as cluster:
            trade_by_commands(cluster, new)
            trade_by_gateway(cluster, new)
            trade_by_fix(cluster, new, old)
            print("  new commands and a new gateway trade at its nodes")
            print(f"  an upgrade node by node kept all {upgrade(cluster, new, old)} orders", flush=True)


if __name__ == "__main__":
    main(*map(os.path.abspath, sys.argv[1:]))
