"""Runs the program beside the previous release: peers.py RIALTO RELEASED"""

import contextlib
import itertools
import json
import os
import sys
from typing import Any

from cluster import FOUNDERS
from fix_session import FIXSession, timestamp
from mixed_cluster import ACCOUNTS, ORDER, MixedCluster
from raw import TEXT, Connection, frame, succeed
from rolling import upgrade
from signing import signed_parameters
from waiting import wait_for


def trade_by_commands(cluster: MixedCluster) -> None:
    def order(node: str, account: int, *arguments: object) -> str:
        return cluster.rialto("order", *arguments, "--account", account, "--json", at=node)

    final = ("--wait-final", "60s")
    order("n1", 1, "place", "sell", 3, "--price", 100, "--client-id", "maker", *final)
    assert '"filled"' in order("n2", 2, "place", "buy", 1, "--price", 100, *final)
    order("n2", 1, "amend", "--client-id", "maker", "--price", 101, *final)
    order("n1", 1, "cancel", "--client-id", "maker", *final)
    assert '"cancelled"' in order("n1", 1, "show", "--client-id", "maker")
    assert "100" in cluster.rialto("trades", "BTC-USD", at="n1")
    assert "maker" in cluster.rialto("log", cluster.address("n1"))


def trade_by_gateway(cluster: MixedCluster) -> None:
    """Each account trades once and cancels once. Its stream has exactly its own reports, in order."""
    http = cluster.start_gateway("gateway", ["n3"])

    def call(account: int, method: str, path: str, **parameters: object) -> Any:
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
            events = (message["event"] for message in iter(stream.message, None))
            seen: dict[int, list[str]] = {}
            for report in itertools.islice((event for event in events if event["e"] == "executionReport"), 4):
                seen.setdefault(report["i"], []).append(report["x"])
            assert seen == expected[account], (account, seen)
            listed = call(account, "GET", "allOrders", symbol="BTCUSD", orderId=min(seen))
            assert [row["status"] for row in listed if row["orderId"] in seen] == ["FILLED", "CANCELED"], listed
            assert float(call(account, "GET", "myTrades", symbol="BTCUSD")[-1]["price"]) == 200
    candles = b"GET /api/v3/klines?symbol=BTCUSD&interval=1d HTTP/1.1\r\nHost: node\r\n\r\n"
    wait_for("the candles have three trades", lambda: sum(row[8] for row in succeed(http, candles)) == 3)


def trade_by_fix(cluster: MixedCluster) -> None:
    """A gateway serves FIX in front of n1."""
    cluster.start_gateway("fix", ["n1"], "--fix", "127.0.0.1:0")
    sell, buy = (f"55=BTC-USD 54={side} 60={timestamp()}" for side in (2, 1))
    with contextlib.closing(FIXSession(cluster.said["fix"]["fix"], cluster.keys[1])) as session:
        for kind in "0I":
            session.ask(f"D 11=ask {sell} 40=2 38=3 44=300", f"8 11=ask 150={kind} 39=0")
        session.ask(f"D 11=bid {buy} 40=2 38=1 44=300", "8 11=bid 150=0", "8 150=F", "8 150=F")
        session.ask("H 11=ask 55=BTC-USD 54=2", "8 11=ask 150=I 39=1")
        session.ask("AF 584=open 585=7", "8 11=ask 150=I 584=open")
        session.ask("V 262=book 263=0 264=1 267=2 269=0 269=1 146=1 55=BTC-USD", "W 262=book")
        session.ask(f"F 11=cancel 41=ask {sell}", "8 11=cancel 41=ask 150=4")
        session.ask(f"D 11=last {sell} 40=2 38=1 44=300", "8 11=last 150=0")
        session.ask(f"G 11=replaced 41=last {sell} 40=2 38=1 44=301", "8 11=replaced 41=last 150=5")
        session.ask(f"q 11=all 530=7 60={timestamp()}", "8 11=replaced 150=4", "r 11=all 533=1")
        session.ask("AD 568=fills 569=0 55=BTC-USD", "AQ 568=fills 749=0", "AE 568=fills")
    cluster.stop("fix")


def replace_by_gateway(cluster: MixedCluster) -> None:
    """The gateway places, replaces and cancels a stop. The log shows an atomic replacement."""

    def call(method: str, path: str, **parameters: object) -> Any:
        return succeed(cluster.said["gateway"]["http"], cluster.request(1, method, path, symbol="BTCUSD", **parameters))

    stop = {"side": "SELL", "type": "STOP_LOSS", "quantity": 1}
    first = call("POST", "order", **stop, stopPrice=1)["orderId"]
    cancel = {"cancelReplaceMode": "STOP_ON_FAILURE", "cancelOrderId": first}
    second = call("POST", "order/cancelReplace", **stop, **cancel, stopPrice=2)["newOrderResponse"]
    assert call("GET", "order", orderId=first)["status"] == "CANCELED"
    assert call("DELETE", "order", orderId=second["orderId"])["status"] == "CANCELED"
    log = cluster.rialto("log", cluster.address("n3"), "--json")
    assert "replace" in [json.loads(line)["kind"] for line in log.splitlines()], log


def operate(cluster: MixedCluster, verifier: str) -> None:
    """An operator's commands move money, inspect the nodes, and take a backup that the other program verifies."""

    def run(line: str) -> str:
        return cluster.rialto(*line.split(), at="n1")

    run("instrument define ETH-EUR --funded")
    run("account set --account 1 --max-unbacked-orders 0")
    line = "order place buy 1 ETH-EUR --market --stop 9 --account 1 --wait-final 60s --json"
    stop = json.loads(cluster.run(*line.split(), at="n1").stdout)
    assert stop["reason"] == "tooManyOrders", stop
    deposit = json.loads(run("funds deposit 1 EUR --account 1 --id named --json"))
    for entry in (stop["id"], deposit["entry"]):
        assert json.loads(run(f"explain {entry} --json"))["batch"]["signed"], entry
    run("funds audit")
    assert stop["id"] in run("export orders")
    wait_for("a checkpoint", lambda: "no common checkpoint yet" not in cluster.run("hash", "--cluster", at="n1").stdout)
    wait_for("the nodes agree", lambda: cluster.run("hash", "--cluster", at="n1").returncode == 0)
    cluster.rialto("diff", *map(cluster.address, FOUNDERS[:2]))
    run("backup backup")
    cluster.using(verifier).rialto("verify", "backup")


def use(cluster: MixedCluster, new: str) -> None:
    trade_by_commands(cluster)
    trade_by_gateway(cluster)
    replace_by_gateway(cluster)
    cluster.stop("gateway")
    trade_by_fix(cluster)
    operate(cluster, verifier=new)


def main(new: str, old: str) -> None:
    for is_secure in (False, True):
        print(f"{'secure' if is_secure else 'open'} cluster", flush=True)
        with MixedCluster(new, is_secure) as cluster:
            use(cluster.using(old), new)
            print("  released commands and gateways work at new nodes", flush=True)
        with MixedCluster(old, is_secure) as cluster:
            use(cluster.using(new), new)
            print("  new commands and gateways work at released nodes", flush=True)
            steps = "an upgrade" if is_secure else "an upgrade and a switch to security"
            print(f"  {steps}, node by node, kept all {upgrade(cluster, new)} orders", flush=True)


if __name__ == "__main__":
    main(*map(os.path.abspath, sys.argv[1:]))
