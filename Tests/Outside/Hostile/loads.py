"""Each load makes the nodes work as hard as one account can, while an honest account times its orders."""

import asyncio
import dataclasses
import itertools
import math
import signal
import statistics
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path

from clients import Refused, Socket
from customers import Customers, limit
from floods import is_refused
from venue import HONEST, MEMORY_MIB, POOR, RICH, Venue

SLOWDOWN_MAX = 5
# Plain commands are not throttled. A flood of them keeps one quantum in flight, and honest orders wait behind that.
UNTHROTTLED_SLOWDOWN_MAX = 10
# From here on, a node in a container would refuse orders.
PEAK_MIB_MAX = 0.8 * MEMORY_MIB
QUIET_SECONDS, LOAD_SECONDS, INTERVAL_SECONDS = 1, 3, 0.01
ORDERS = 20_000
# A flow stays in memory, and takes time to read. If it ends early, so does the measurement.
ROWS = 200_000
# More than the nodes log by themselves during a run.
ENTRIES_MIN = 100
HEADER = "id,op,side,price,qty,display,stop,account,asset,amount,to_account"
# A flow reads its whole file first. This first row funds the honest account, whose orders thus show when it has begun.
START = f"start,Y,,,,,,{RICH},USD,1000,{HONEST[1]}"


class TooSlow(AssertionError):
    """Honest orders have waited longer than the load allows."""


@dataclasses.dataclass
class Load:
    """Rows of flow files, from `op` to `stop`. `book` is placed in ETH-USD first; then `rows` repeat in `symbol`."""

    book: Sequence[str]
    rows: Sequence[str]
    symbol: str = "ETH-USD"
    # Fewer fills mean that the load has missed its aim.
    fills: int = 0
    # What another account places in ETH-USD first.
    accomplice: Sequence[str] = ()
    slowdown_max: int = UNTHROTTLED_SLOWDOWN_MAX


def sweeps(count: int, slowdown_max: int) -> Load:
    icebergs = ["L,S,100,1000,1,"] * count
    return Load(icebergs, [f"I,B,100,{1000 * count},,", *icebergs], fills=max(count, 1000), slowdown_max=slowdown_max)


# The first two rows lift the last price above the stops.
STOPS = ["L,S,101,1,,", "I,B,101,1,,", f"L,B,100,{ORDERS + 1},,", *["M,S,,1,,100"] * ORDERS]
ASKS = [f"L,S,{100 + level},1,," for level in range(ORDERS)]
# Each of these stops looks at 10,000 orders, and takes none.
QUEUE = [*ASKS[:10_500], *[f"F,B,{100 + ORDERS},{ORDERS},,100"] * 10_000, "I,B,100,1,,"]
LOADS = {
    "icebergs_200": sweeps(200, SLOWDOWN_MAX),
    "icebergs_5000": sweeps(5000, UNTHROTTLED_SLOWDOWN_MAX),
    "empty_cancel_alls": Load(ASKS, ["X,,,,,"], symbol="BTC-USD"),
    "triggered_stops": Load(STOPS, ["M,S,,1,,", *STOPS], fills=ORDERS),
    "failing_fill_or_kills": Load(ASKS, [f"F,B,{100 + ORDERS},{ORDERS + 1},,"], slowdown_max=SLOWDOWN_MAX),
    "orders_beside_queued_stops": Load([], ["I,B,1,1,,"], fills=1, accomplice=QUEUE),
    "plain_commands": Load([], ["L,S,100,1,,", "I,B,100,1,,"], fills=100),
}


def flow(venue: Venue, symbol: str, rows: Iterable[str], ids: Iterator[int], account: int = RICH) -> list[str]:
    """Writes a flow file. Returns the arguments that send it to the first node."""
    lines = (row if row == START else f"{'' if row[0] == 'X' else next(ids)},{row},,,," for row in rows)
    Path("flow.csv").write_text("\n".join([HEADER, *lines, ""]))
    node = venue.nodes[0]["address"]
    options = [f"--symbol={symbol}", f"--account={account}", f"--to={node}", "--wait-final=60s"]
    return ["flow", "flow.csv", "--concurrent", *options]


@dataclasses.dataclass
class Timing:
    # Milliseconds, by node.
    medians: tuple[float, ...] = ()
    orders: int = 0
    refusal: Refused | None = None


async def time_orders(
    customers: Customers, account: int, seconds: float, is_over: Callable[[], bool] = lambda: False
) -> Timing:
    """Times orders until they are final, at the flooded node and at another, from when the account has money."""
    waits = {await customers.connect(Socket, account, node): [] for node in customers.venue.nodes[:2]}
    timing, end = Timing(), math.inf

    async def order(client: Socket) -> None:
        nonlocal end
        terms, start = limit("BUY", 1, 1, next(customers.names)) | {"timeInForce": "IOC"}, time.monotonic()
        answer = await client.call("order.place", **terms)
        timing.orders += 1
        if not is_refused(answer, "insufficient balance"):
            end = min(end, start + seconds)
            waits[client].append(1000 * (time.monotonic() - start))
            if isinstance(answer, Refused):
                timing.refusal = answer

    # Orders leave on a schedule. A client that waited for each answer would count a stall only once.
    async with asyncio.TaskGroup() as orders:
        while time.monotonic() < end and not is_over():
            for client in waits:
                orders.create_task(order(client))
                await asyncio.sleep(INTERVAL_SECONDS)
    customers.disconnect()
    timing.medians = tuple(round(statistics.median(some or [math.inf]), 2) for some in waits.values())
    return timing


async def withstand(venue: Venue, load: Load) -> str:
    """Returns the figures."""
    venue.define("ETH-USD")
    for number, (account, asset) in enumerate([(RICH, "USD"), (RICH, "ETH"), (HONEST[0], "USD")]):
        venue.admin("funds", "deposit", 10**9, asset, "--account", account, "--id", number)
    customers, ids = Customers(venue), itertools.count(1)
    for node in venue.nodes[:2]:
        client = await customers.connect(Socket, HONEST[0], node)
        await customers.insist(client.call, "order.place", **limit("BUY", 1, 1, next(customers.names)))
    quiet = await time_orders(customers, HONEST[0], QUIET_SECONDS)
    assert not quiet.refusal, quiet

    if load.accomplice:
        for number, asset in enumerate(("USD", "ETH"), start=3):
            venue.admin("funds", "deposit", 10**9, asset, "--account", POOR, "--id", number)
        venue.rialto(*flow(venue, "ETH-USD", load.accomplice, ids, POOR), key=f"{POOR}.key")
    before = venue.statuses()
    if load.book:
        venue.rialto(*flow(venue, "ETH-USD", load.book, ids), key=f"{RICH}.key")
    rows = [START, *itertools.islice(itertools.cycle(load.rows), ROWS)]
    flooder = venue.spawn("flood", *flow(venue, load.symbol, rows, ids), key=f"{RICH}.key")
    loaded = await time_orders(customers, HONEST[1], LOAD_SECONDS, lambda: flooder.poll() is not None)
    flooder.kill()

    peak = venue.peak_mib()
    figures = f"medians at n1 and n2 {loaded.medians} ms, quiet {quiet.medians} ms; peak {peak} MiB"
    assert peak < PEAK_MIB_MAX, f"too much memory; {figures}"
    assert not loaded.refusal, f"an honest order failed: {loaded.refusal}; {figures}"
    after = venue.statuses()
    entries, fills = after[0]["entries"] - before[0]["entries"] - len(load.book) - loaded.orders, after[0]["fills"]
    figures += f"; {entries:,} entries, {fills:,} fills"
    for earlier, later in zip(before, after):
        assert later["writers_dropped"] == earlier["writers_dropped"], f"a writer was dropped; {figures}"
    assert flooder.wait() in (0, -signal.SIGKILL), f"the flow failed; {figures}"
    if any(median > load.slowdown_max * usual for median, usual in zip(loaded.medians, quiet.medians)):
        raise TooSlow(f"honest orders are too slow; {figures}")
    assert entries >= ENTRIES_MIN and fills >= load.fills, f"the load has missed its aim; {figures}"
    return figures
