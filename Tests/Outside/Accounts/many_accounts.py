"""Run by .ci/run accounts: many_accounts.py RIALTO ACCOUNTS."""

import asyncio
import collections
import json
import random
import re
import sys
import time
import urllib.parse
from decimal import Decimal
from pathlib import Path

from cluster import Cluster
from raw import TEXT, frame
from raw_async import read_answer, read_message, upgrade
from signing import signed_query
from waiting import PATIENCE_SECONDS, eventually

RIALTO, ACCOUNTS = sys.argv[1], range(100, 100 + int(sys.argv[2]))
CONNECTIONS = 32


def say(text):
    print("accounts:", text, flush=True)


def memory(pid):
    return int(re.search(r"VmRSS:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) * 1024


def connections(pid, nodes):
    """How many connections a process has to the nodes."""
    own = {str(link.readlink()) for link in Path(f"/proc/{pid}/fd").iterdir() if link.exists()}
    ports = {int(node["address"].split(":")[1]) for node in nodes}
    rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:])
    return len({row[9] for row in rows if int(row[2].split(":")[1], 16) in ports and f"socket:[{row[9]}]" in own})


async def for_all(action):
    rest = iter(ACCOUNTS)

    async def work():
        for account in rest:
            await action(account)

    await asyncio.gather(*(work() for _ in range(CONNECTIONS)))


class Customers:
    def __init__(self, address):
        self.address = address
        self.idle, self.readers = [], []
        self.events = collections.defaultdict(list)
        self.placed = collections.defaultdict(set)
        self.deposits = collections.Counter()
        self.answers = collections.Counter()
        self.closed = []
        self.random = random.Random(1)
        self.commands = 0
        self.is_trading = True

    async def ask(self, method, path, account=None, /, **terms):
        key = "" if account is None else f"X-MBX-APIKEY: demo-{account}\r\n"
        is_signed = key and path != "userDataStream"
        query = signed_query(f"demo-{account}", terms) if is_signed else urllib.parse.urlencode(terms)
        # The gateway closes a connection that has been idle for long.
        while self.idle and self.idle[-1][0].at_eof():
            self.idle.pop()[1].close()
        reader, writer = self.idle.pop() if self.idle else await asyncio.open_connection(*self.address.split(":"))
        path = path if path.startswith("/") else "/api/v3/" + path
        writer.write(f"{method} {path}?{query} HTTP/1.1\r\nHost: {self.address}\r\n{key}\r\n".encode())
        answer = await asyncio.wait_for(read_answer(reader), PATIENCE_SECONDS)
        self.idle.append((reader, writer))
        return answer

    async def insist(self, *request, allowed=(200,), **terms):
        """Repeats a request as the manual advises: after 503, 504, or an answer that is not final."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            status, answer = await self.ask(*request, **terms)
            self.answers[status] += 1
            is_tentative = isinstance(answer, dict) and answer.get("rialto", {}).get("final") is False
            if status in allowed and not is_tentative:
                return answer
            assert status in (200, 503, 504) and time.monotonic() < deadline, (request, terms, status, answer)
            await asyncio.sleep(0.1)

    async def listen(self, account):
        name = (await self.insist("POST", "userDataStream", account))["listenKey"]
        reader, writer = await asyncio.open_connection(*self.address.split(":"))
        writer.write(upgrade(self.address, "/ws"))
        head = await reader.readuntil(b"\r\n\r\n")
        assert head.startswith(b"HTTP/1.1 101"), (account, head)

        async def read():
            while event := await read_message(reader, writer.write, self.closed.append):
                self.events[account].append(event)

        writer.write(frame(TEXT, json.dumps({"method": "SUBSCRIBE", "params": [name], "id": 1}).encode()))
        assert await read_message(reader, writer.write) == {"result": None, "id": 1}
        self.readers.append(asyncio.create_task(read()))

    def name(self):
        self.commands += 1
        return f"c{self.commands}"

    async def deposit(self, account, asset):
        terms = {"type": "DEPOSIT", "id": self.name(), "asset": asset, "amount": 1_000_000}
        await self.insist("POST", "/rialto/v1/transfers", 0, account=account, **terms)
        self.deposits[account] += 1

    async def trade(self, account):
        name, draw = self.name(), self.random
        terms = {"side": draw.choice(["BUY", "SELL"]), "price": draw.randint(98, 102), "quantity": draw.randint(1, 3)}
        await self.insist(
            "POST", "order", account, symbol="BTCUSD", type="LIMIT", timeInForce="GTC", newClientOrderId=name, **terms
        )
        self.placed[account].add(name)
        if draw.random() < 0.3:
            await self.insist("DELETE", "order", account, symbol="BTCUSD", origClientOrderId=name, allowed=(200, 400))

    async def begin(self, account):
        await self.listen(account)
        await asyncio.gather(self.deposit(account, "USD"), self.deposit(account, "BTC"))
        await self.trade(account)

    async def keep_trading(self):
        while self.is_trading:
            # Half of the accounts stay idle, and a few are busy.
            account = self.random.choice(ACCOUNTS[: self.random.choice([8, len(ACCOUNTS) // 2])])
            if self.random.random() < 0.1:
                await self.deposit(account, "USD")
            elif len(self.placed[account]) < 300:
                await self.trade(account)
            await asyncio.sleep(0.03)

    async def check(self, account):
        orders = await self.insist("GET", "allOrders", account, symbol="BTCUSD", limit=1000)
        trades = await self.insist("GET", "myTrades", account, symbol="BTCUSD", limit=1000)
        balances = (await self.insist("GET", "account", account))["balances"]
        assert sorted(order["clientOrderId"] for order in orders) == sorted(self.placed[account]), (account, orders)
        expected = {order["orderId"]: ["NEW"] for order in orders}
        for trade in trades:
            expected[trade["orderId"]].append(trade["id"])
        for order in orders:
            expected[order["orderId"]] += [order["status"]] if order["status"] == "CANCELED" else []
        reports, times, told, deposits = collections.defaultdict(list), [], {}, 0
        for event in self.events[account]:
            if event["e"] == "executionReport":
                reports[event["i"]].append(event["t"] if event["x"] == "TRADE" else event["x"])
                times.append(event["T"])
            elif event["e"] == "outboundAccountPosition":
                told.update({row["a"]: (Decimal(row["f"]), Decimal(row["l"])) for row in event["B"]})
            else:
                deposits += 1
        assert reports == expected and times == sorted(times), (account, reports, expected)
        assert deposits == self.deposits[account], (account, deposits, self.deposits[account])
        assert told == {row["asset"]: (Decimal(row["free"]), Decimal(row["locked"])) for row in balances}, account


async def run(cluster, nodes, pid, address):
    customers = Customers(address)

    async def used():
        return (await customers.ask("GET", "/rialto/v1/status"))[1].get("name")

    async def trade_a_while():
        goal = customers.commands + 500

        async def has_traded():
            for trader in traders:
                assert not trader.done(), trader.result()
            return customers.commands >= goal

        await eventually("orders are final", has_traded, PATIENCE_SECONDS)

    async def all_write():
        answers = [await Customers(node["http"]).ask("GET", "/rialto/v1/status") for node in nodes]
        return all(status.get("ready") and len(status["writers"]) == len(nodes) for _, status in answers)

    await customers.insist("GET", "/rialto/v1/ready")
    before = memory(pid)
    await for_all(customers.begin)
    say(f"{len(ACCOUNTS):,} trade and listen; each takes {(memory(pid) - before) / len(ACCOUNTS) / 1024:.1f} KiB")
    assert connections(pid, nodes) == 1

    traders = [asyncio.create_task(customers.keep_trading()) for _ in range(CONNECTIONS)]
    for fault in ["partition", "pause", "kill"]:
        await eventually("all nodes write", all_write, PATIENCE_SECONDS)
        await trade_a_while()
        name = await used()
        others = [node for node in nodes if node["name"] != name]
        # Orders through another gateway make reports that the failing node never tells.
        elsewhere = Customers(others[0]["http"])
        (elsewhere.placed, elsewhere.deposits, elsewhere.name) = (customers.placed, customers.deposits, customers.name)
        bystander = asyncio.create_task(elsewhere.keep_trading())
        target = name + "/" + ",".join(node["name"] for node in others) if fault == "partition" else name
        await asyncio.to_thread(cluster.rialto, "cluster", fault, target)
        start = time.monotonic()
        await customers.trade(ACCOUNTS[-1])
        say(f"{fault} {name}: an order was final {time.monotonic() - start:.1f} s later")
        await trade_a_while()
        assert await used() != name
        elsewhere.is_trading = False
        await bystander
        if fault != "kill":
            cure = {"partition": ["heal"], "pause": ["resume", name]}[fault]
            await asyncio.to_thread(cluster.rialto, "cluster", *cure)
    customers.is_trading = False
    await asyncio.gather(*traders)

    # At this rate the nodes remember far more than a move misses.
    assert not customers.closed, f"streams were closed: {dict(collections.Counter(customers.closed))}"
    say(f"answers by status: {dict(customers.answers)}")
    await for_all(customers.check)
    say(f"all streams are open, and have each of {sum(map(len, customers.events.values())):,} events once and in order")


def main():
    with Cluster(RIALTO) as cluster:
        nodes = cluster.up()["nodes"]
        to = ",".join(node["address"] for node in nodes)
        address = cluster.start("gateway", "gateway", "--insecure", "--http", "127.0.0.1:0", "--to", to)["http"]
        cluster.rialto("instrument", "define", "BTC-USD", "--funded", "--to", to)
        asyncio.run(run(cluster, nodes, cluster.processes["gateway"].pid, address))
        assert cluster.stop("gateway") == 0


main()
