"""Measures what single commands cost beside a million open orders, a tenth of them one account's.

A gateway of its own follows that account and the market. Times are printed and not judged: only a dropped writer or a
missing report fails the run.
"""

import asyncio
import contextlib
import itertools
import re
import time
from collections.abc import AsyncIterator, Iterable
from pathlib import Path

import raw
from clients import HTTP, Refused, Socket
from customers import Customers, limit
from loads import flow
from raw_async import PONG, read_answer, upgrade
from venue import HONEST, POOR, RICH, Venue

ORDERS, OWN, SWEEP = 1_000_000, 100_000, 10_000
# The steps of an account's turn in the queue of triggered stops.
TURN = 1_000
BID, ASK, TOP = 999, 2_000, 200_000
PATIENT = {"finalWithin": 10_000}
ASKS = [f"L,S,{ASK + number // 10},1,," for number in range(OWN)]
BIDS = [f"L,B,{BID - number % 500},1,," for number in range(OWN)]
# Nodes take a snapshot at each full minute. No other measurement begins in the seconds around it.
SNAPSHOT_SECONDS, SECONDS_BEFORE, SECONDS_AFTER = 60, 10, 10


def mib(pid: int, field: str) -> int:
    return int(re.search(field + r":\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) >> 10


class Stream(Socket):
    """Counts execution reports without parsing them, which would be slower than the gateway."""

    WORD = b'"executionReport"'
    reports, tail, pong = 0, b"", 0

    async def read(self):
        if not (data := await self.reader.read(1 << 20)):
            raise EOFError
        data = self.tail + data
        self.reports, self.tail = self.reports + data.count(self.WORD), data[1 - len(self.WORD) :]
        if time.monotonic() > self.pong:
            self.write(raw.frame(PONG, b""))
            self.pong = time.monotonic() + 5


class MarketStream(Stream):
    async def greet(self):
        self.write(upgrade(self.address, "/ws/btcusd@trade/btcusd@depth@100ms"))
        assert b" 101 " in await self.reader.readline()


class Measurement:
    def __init__(self, venue: Venue):
        self.venue, self.customers, self.ids = venue, Customers(venue), itertools.count(1)
        self.gateway = venue.start_gateway()
        self.pids = [process.pid for process in venue.processes.values()]
        self.gateway_nanoseconds = 0

    async def send(self, rows: Iterable[str], account: int = RICH) -> None:
        words = flow(self.venue, "BTC-USD", rows, self.ids, account)
        await asyncio.to_thread(self.venue.rialto, *words, key=f"{account}.key")

    async def call(self, method: str, **terms: object) -> object:
        client = await self.customers.connect(HTTP, RICH, self.gateway)
        answer = await client.call(method, **{"symbol": "BTCUSD", **terms})
        assert not isinstance(answer, Refused), answer
        return answer

    async def probe_gateway(self) -> None:
        """A turn of the gateway is no longer than the processor time that one of its threads takes during a ping."""
        reader, writer = await asyncio.open_connection(*self.gateway["http"].split(":"))

        def used() -> dict[Path, int]:
            with contextlib.suppress(OSError):
                threads = Path(f"/proc/{self.pids[-1]}/task").glob("*/schedstat")
                return {thread: int(thread.read_text().split()[0]) for thread in threads}
            return {}

        with contextlib.closing(writer):
            while True:
                before = used()
                writer.write(f"GET /rialto/v1/live HTTP/1.1\r\nHost: {self.gateway['http']}\r\n\r\n".encode())
                await read_answer(reader)
                for thread, after in used().items():
                    self.gateway_nanoseconds = max(self.gateway_nanoseconds, after - before.get(thread, after))
                await asyncio.sleep(0.005)

    async def settle(self) -> None:
        """Waits until no report has come for over a second, so that a checkpoint lies behind the last one."""
        reports = None
        while reports != (reports := self.stream.reports):
            for node in self.venue.nodes:
                client = await self.customers.connect(HTTP, HONEST[0], node)
                await self.customers.insist(client.call, "order.place", **limit("BUY", 1, 1, next(self.ids)))
                client.close()
            await asyncio.sleep(1.1)

    @contextlib.asynccontextmanager
    async def measured(self, name: str, reports: int = 0) -> AsyncIterator[None]:
        await self.settle()
        while not SECONDS_AFTER < time.time() % SNAPSHOT_SECONDS < SNAPSHOT_SECONDS - SECONDS_BEFORE:
            await self.settle()
        drops = [status["writers_dropped"] for status in self.venue.statuses()]
        for pid in self.pids:
            Path(f"/proc/{pid}/clear_refs").write_text("5")
        resident, logged = [mib(pid, "VmRSS") for pid in self.pids], self.venue.logs()
        reports, self.gateway_nanoseconds = self.stream.reports + reports, 0
        yield
        await self.settle()
        *nodes, gateway = (mib(pid, "VmHWM") - before for pid, before in zip(self.pids, resident))
        # Nodes log turns from 20 ms on.
        news = "\n".join(text.removeprefix(logged[path]) for path, text in self.venue.logs().items())
        turn = max([20, *map(int, re.findall(r"\bcpu_ms=(\d+).*long turn", news))])
        print(
            f"hostile: {name}: nodes {turn} ms, {max(nodes)} MiB beyond {max(resident)}; "
            f"gateway {self.gateway_nanoseconds // 10**6} ms, {gateway} MiB",
            flush=True,
        )
        assert drops == [status["writers_dropped"] for status in self.venue.statuses()], "a writer was dropped"
        assert self.stream.reports >= reports, f"{reports - self.stream.reports} reports are missing"

    async def fill_book(self) -> None:
        for number, (account, asset) in enumerate(itertools.product((RICH, POOR, HONEST[0]), ("USD", "BTC"))):
            self.venue.admin("funds", "deposit", 10**9, asset, "--account", account, "--id", number)
        for _ in range(ORDERS // OWN - 1):
            await self.send(BIDS, POOR)
        await self.send(ASKS)
        await self.customers.connect(MarketStream, RICH, self.gateway)
        self.stream = await self.customers.connect(Stream, RICH, self.gateway)
        self.stream.call("userDataStream.subscribe.signature")
        assert len(await self.call("openOrders.status")) == OWN

    async def run(self) -> None:
        await self.fill_book()
        probe = asyncio.create_task(self.probe_gateway())
        async with self.measured("an order with 10,000 fills", reports=2 * SWEEP):
            terms = limit("BUY", TOP, SWEEP / 100_000, "sweep") | {"selfTradePreventionMode": "NONE"}
            assert len((await self.call("order.place", **terms | PATIENT))["fills"]) == SWEEP
        async with self.measured("a batch of eight such orders", reports=8 * SWEEP):
            await self.send([f"I,B,{TOP},{SWEEP},,"] * 8, POOR)
        await self.send(ASKS[: 9 * SWEEP])
        # The first order lowers the last price. The second uses up its budget, so all stops wait for the third.
        # The first stop leaves room for exactly one more turn, and the next one leaves a single step of that turn.
        sizes = (SWEEP - TURN - 1, TURN - 2, SWEEP)
        await self.send([f"I,B,{TOP},1,,", *(f"M,B,,{lots},,{ASK + 1}" for lots in sizes)], POOR)
        async with self.measured("an order with 30,000 fills, by three queued stops", reports=3 * SWEEP):
            await self.send([f"I,B,{TOP},{SWEEP},,"] * 2, POOR)
        await self.send(ASKS[: 4 * SWEEP - 2])
        async with self.measured("100 fill-or-kills that fail"):
            await self.send([f"F,B,{TOP},{2 * OWN},,"] * 100, POOR)
        async with self.measured("a cancel-all of 100,000", reports=OWN):
            assert len(await self.call("openOrders.cancelAll", **PATIENT)) == OWN
        await self.send([f"M,S,,1,,{BID}"] * OWN)
        async with self.measured("an order that triggers 100,000 stops", reports=OWN):
            await self.send([f"I,S,{BID},1,,"], POOR)
        await self.send(BIDS, POOR)
        await self.send(ASKS)
        async with self.measured("a snapshot"):
            kept = "".join(self.venue.logs().values()).count("snapshot kept") + len(self.venue.nodes)
            while "".join(self.venue.logs().values()).count("snapshot kept") < kept:
                await self.settle()
        async with self.measured("a freeze of 100,000", reports=OWN):
            await asyncio.to_thread(self.venue.admin, "account", "set", "--account", RICH, "--frozen", "yes")
        assert probe.cancel(), probe.exception()


def measure(program: str) -> None:
    with Venue(program, memory_mib=4096, log_level="info") as venue:
        asyncio.run(Measurement(venue).run())
