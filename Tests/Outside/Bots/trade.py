"""Starts `rialto demo`, runs its own bot and both others on it, and compares what they say with Rialto's records.
Then freqtrade trades on a recorded day.

.ci/bots runs this in a network namespace of its own, so the demo gets its usual port.
"""

import contextlib
import itertools
import json
import math
import os
import re
import sqlite3
import subprocess
import sys
import time
from decimal import Decimal
from pathlib import Path

import programs
from manual import recipe
from raw import signed, succeed
from waiting import wait_for

HERE = Path(__file__).parent
GATEWAY = "127.0.0.1:8080"
PYTHON = (sys.executable, HERE.parent / "Kit/loopback_only.py")
RIALTO = os.environ["RIALTO"]


@contextlib.contextmanager
def running(name, *command):
    """A process with a log of its own. A failure prints the end of the log."""
    log = Path(f"{name}.log")
    with log.open("w") as output, programs.running(*command, stdout=output, stderr=subprocess.STDOUT) as process:
        try:
            yield process
        except BaseException:
            print(f"--- {name}", *log.read_text().splitlines()[-30:], sep="\n", file=sys.stderr)
            raise


def records(key, path):
    return succeed(GATEWAY, signed("GET", path, key, {"symbol": "BTCUSD"}))


def traded(key, is_buyer):
    return sum(Decimal(trade["qty"]) for trade in records(key, "myTrades") if trade["isBuyer"] == is_buyer)


def holdings(key: str) -> dict[str, Decimal]:
    balances = succeed(GATEWAY, signed("GET", "account", key, {}))["balances"]
    return {balance["asset"]: Decimal(balance["free"]) + Decimal(balance["locked"]) for balance in balances}


def ends(key):
    return {(order["type"], order["status"]) for order in records(key, "allOrders")}


def logged_no_error(name):
    errors = re.findall(r".*\bERROR\b.*", Path(f"{name}.log").read_text())
    assert not errors, errors


def check_nautilus(process):
    wait_for("nautilus_trader ends", lambda: process.poll() is not None)
    assert process.returncode == 0
    logged_no_error("nautilus")
    assert ends("demo-2") == {("MARKET", "FILLED"), ("LIMIT_MAKER", "CANCELED")}, ends("demo-2")
    assert traded("demo-2", is_buyer=True) == Decimal("0.002")
    print("good: nautilus_trader bought, cancelled, and followed quotes, trades, the book and bars")


def check_own_bot() -> None:
    wait_for("the demo's bot trades", lambda: re.search("^(bought|sold) ", Path("bot.log").read_text(), re.MULTILINE))
    print("good: the demo's own bot quoted and traded")


def check_freqtrade(process, before, started):
    def closed_trade():
        assert process.poll() is None, "freqtrade has ended"
        with (
            contextlib.suppress(sqlite3.OperationalError),
            contextlib.closing(sqlite3.connect("file:tradesv3.sqlite?mode=ro", uri=True)) as database,
        ):
            columns = "amount, fee_open_cost, fee_close_cost, close_profit_abs"
            return database.execute(f"SELECT {columns} FROM trades WHERE NOT is_open").fetchone()

    amount, *reported = (Decimal(str(value)) for value in wait_for("freqtrade buys and sells", closed_trade))
    logged_no_error("freqtrade")
    assert ends("demo-7") >= {("LIMIT", "FILLED"), ("STOP_LOSS_LIMIT", "CANCELED")}, ends("demo-7")
    assert traded("demo-7", is_buyer=True) == traded("demo-7", is_buyer=False) == amount > 0
    bought = records("demo-7", "myTrades")[0]["time"] / 1000 - started
    print(f"good: freqtrade had 200 candles, bought {bought:.0f} s after the demo's start, placed a stop, and sold")
    check_accounts(reported, before, holdings("demo-7"))


def check_accounts(reported: list[Decimal], before: dict[str, Decimal], after: dict[str, Decimal]) -> None:
    """Compares freqtrade's two fees and its profit, in USD, with the change of its balances."""
    fills = records("demo-7", "myTrades")
    cost, proceeds = (sum(Decimal(f["quoteQty"]) for f in fills if f["isBuyer"] == side) for side in (True, False))
    # It sold as much as it bought, so the bitcoin that it lacks is the first fee. It counts that at the price it paid.
    first_fee = (before["BTC"] - after["BTC"]) * cost / traded("demo-7", is_buyer=True)
    dollars = after["USD"] - before["USD"]
    ledger = [first_fee, proceeds - cost - dollars, dollars - first_fee]
    # freqtrade keeps one fee rate for an order, to 8 decimals. Its fills as maker and as taker have different ones.
    rates = [Decimal(f["commission"]) / Decimal(f["qty"]) for f in fills if f["isBuyer"]]
    tolerance = cost * (max(rates) - min(rates) + Decimal("1e-8"))
    for name, own, kept in zip(("buying fee", "selling fee", "profit"), reported, ledger, strict=True):
        assert kept != 0 and abs(own - kept) <= tolerance, f"{name}: freqtrade has {own}, the ledger {kept}"
        print(f"good: {name}: {own:.5f} USD by freqtrade, {kept:.5f} by the ledger")


@contextlib.contextmanager
def demo_with_freqtrade(folder, *options):
    """Yields the demo's first line of JSON, and the check of freqtrade."""
    Path(folder, "user_data").mkdir(parents=True)
    os.chdir(folder)
    strategy = ["--strategy", "RoundTrip", "--strategy-path", HERE, "--config", HERE / "freqtrade.json"]
    Path("exchange.json").write_text("{" + recipe("freqtrade") + "}")
    started = time.time()
    with running("demo", RIALTO, "demo", "--json", *options) as demo:
        wait_for("the demo runs", lambda: demo.poll() is not None or Path("demo.log").read_text().endswith("}\n"))
        start = json.loads(Path("demo.log").read_text().splitlines()[-1])
        before = holdings("demo-7")
        with running("freqtrade", *PYTHON, "freqtrade", "trade", *strategy, "--config", "exchange.json") as freqtrade:
            yield start, lambda: check_freqtrade(freqtrade, before, started)
        subprocess.run([RIALTO, "funds", "audit"], check=True, env={**os.environ, "RIALTO_CLUSTER": start["directory"]})
        changes = {asset: amount - before[asset] for asset, amount in holdings("demo-7").items()}
        demo.terminate()
        assert demo.wait() == 0
    if options:
        (row,) = json.loads(Path("demo.log").read_text().splitlines()[-1])["results"]
        assert {asset: Decimal(amount) for asset, amount in row["changes"].items()} == changes, (row, changes)
        print("good: the demo's results equal the ledger's")
    os.chdir("..")


def record_a_day(path):
    prices = [round(96_000 + 500 * math.sin(minute / 20), 2) for minute in range(1_441)]
    candles = [
        [1_735_776_000_000 + minute * 60_000, first, max(first, last) + 9, min(first, last) - 9, last, 5]
        for minute, (first, last) in enumerate(itertools.pairwise(prices))
    ]
    path.write_text(json.dumps(candles))
    return path


def main():
    routes = Path("/proc/net/route").read_text().splitlines()[1:]
    assert not routes, "bots default to real exchanges: run this through .ci/bots, which cuts them off"
    with (
        demo_with_freqtrade("plain") as (start, check),
        running("bot", "sh", "-c", "exec " + start["commands"]["bot"][0]),
    ):
        with running("nautilus", *PYTHON, HERE / "nautilus.py") as nautilus:
            check_nautilus(nautilus)
        check_own_bot()
        check()
    day = record_a_day(Path("day.json").resolve())
    with demo_with_freqtrade("recorded", "--market", f"BTC-USD={day}") as (_, check):
        check()


main()
