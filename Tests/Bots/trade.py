"""Starts a cluster with a moving market, runs both bots on it, and compares what they say with Rialto's records.

Scripts/bots runs this in a network namespace of its own, so the fixed port is free.
"""

import contextlib
import json
import os
import re
import sqlite3
import subprocess
import sys
from decimal import Decimal
from pathlib import Path

from raw import ask, signed, succeed, wait_for

HERE = Path(__file__).parent
GATEWAY = "127.0.0.1:8080"
RIALTO = os.environ["RIALTO"]


def rialto(*arguments):
    return subprocess.run([RIALTO, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


@contextlib.contextmanager
def running(name, *command):
    """A process with a log of its own. A failure prints the end of the log."""
    log = Path(f"{name}.log")
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=subprocess.STDOUT) as process:
        try:
            yield process
        except BaseException:
            print(f"--- {name}", *log.read_text().splitlines()[-30:], sep="\n", file=sys.stderr)
            raise
        finally:
            process.kill()


def has_trades():
    with contextlib.suppress(ConnectionError):
        status, trades = ask(GATEWAY, b"GET /api/v3/trades?symbol=BTCUSD HTTP/1.1\r\nHost: node\r\n\r\n")
        return status == 200 and trades


def records(key, path):
    return succeed(GATEWAY, signed("GET", path, key, {"symbol": "BTCUSD"}))


def traded(key, is_buyer):
    return sum(Decimal(trade["qty"]) for trade in records(key, "myTrades") if trade["isBuyer"] == is_buyer)


def ends(key):
    return {(order["type"], order["status"]) for order in records(key, "allOrders")}


def logged_no_error(name):
    errors = re.findall(r".*\bERROR\b.*", Path(f"{name}.log").read_text())
    assert not errors, errors


def check_nautilus(process):
    wait_for("nautilus_trader ends", lambda: process.poll() is not None)
    assert process.returncode == 0
    logged_no_error("nautilus")
    assert ends("demo-7002") == {("MARKET", "FILLED"), ("LIMIT_MAKER", "CANCELED")}, ends("demo-7002")
    assert traded("demo-7002", is_buyer=True) == Decimal("0.002")
    print("good: nautilus_trader bought, cancelled, and followed quotes, trades, the book and bars")


def check_freqtrade(process):
    def closed_trade():
        assert process.poll() is None, "freqtrade has ended"
        with (
            contextlib.suppress(sqlite3.OperationalError),
            contextlib.closing(sqlite3.connect("file:tradesv3.sqlite?mode=ro", uri=True)) as database,
        ):
            return database.execute("SELECT amount FROM trades WHERE NOT is_open").fetchone()

    # It buys only after the first whole candle of a minute.
    amount = Decimal(str(wait_for("freqtrade buys and sells", closed_trade)[0]))
    logged_no_error("freqtrade")
    assert ends("demo-7001") >= {("LIMIT", "FILLED"), ("STOP_LOSS_LIMIT", "CANCELED")}, ends("demo-7001")
    assert traded("demo-7001", is_buyer=True) == traded("demo-7001", is_buyer=False) == amount > 0
    print("good: freqtrade bought, placed a stop, and sold")


def main():
    routes = Path("/proc/net/route").read_text().splitlines()[1:]
    assert not routes, "bots default to real exchanges: run this through Scripts/bots, which cuts them off"
    nodes = ",".join(node["address"] for node in json.loads(rialto("cluster", "up", "--json"))["nodes"])
    rialto("instrument", "define", "BTC-USD", "--to", nodes)
    Path("user_data").mkdir()
    flow = ["flow", "random", "--mid", "6000000", "--rate", "50", "--seconds", "600", "--to", nodes]
    strategy = ["--strategy", "RoundTrip", "--strategy-path", HERE, "--config", HERE / "freqtrade.json"]
    with running("gateway", RIALTO, "gateway", "--http", GATEWAY, "--to", nodes), running("flow", RIALTO, *flow):
        wait_for("the market trades", has_trades)
        with running("freqtrade", sys.executable, "-m", "freqtrade", "trade", *strategy) as freqtrade:
            with running("nautilus", sys.executable, HERE / "nautilus.py") as nautilus:
                check_nautilus(nautilus)
            check_freqtrade(freqtrade)


main()
