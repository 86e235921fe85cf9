"""Run by Scripts/hostile: hostile_account.py RIALTO [FLOOD...]."""

import asyncio
import contextlib
import sys
import tempfile
import time
import traceback
from pathlib import Path

from clients import Refused
from customers import Customers
from floods import FLOODS
from raw import PATIENCE_SECONDS
from venue import Venue


async def passes(name, step):
    start, fault = time.monotonic(), None
    try:
        await asyncio.wait_for(step, PATIENCE_SECONDS)
    except (AssertionError, Refused, TimeoutError) as error:
        frames = [frame for frame in traceback.extract_tb(error.__traceback__) if "Hostile" in frame.filename]
        fault = f"FAILED in {', '.join(f'{frame.name}:{frame.lineno}' for frame in frames[1:])}: {error!r:.600}"
    print(f"hostile: {name}, {time.monotonic() - start:.1f} s: {fault or 'passed'}", flush=True)
    return fault is None


async def run(venue, names):
    customers, results = Customers(venue), []
    if not await passes("without a flood", customers.begin()):
        return False
    for name in names:
        results.append(await passes(name, FLOODS[name](customers)))
        customers.disconnect()
        if not results[-1]:
            customers.last.clear()
    results.append(await passes("outcomes", asyncio.to_thread(customers.check_outcomes)))
    results.append(await passes("fees", asyncio.to_thread(customers.check_fees)))
    print(f"hostile: {len(customers.orders):,} outcomes; retried: {dict(customers.retries) or 'nothing'}")
    return all(results)


def main(program, *names):
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work), contextlib.closing(Venue(program)) as venue:
        venue.open()
        if not asyncio.run(run(venue, names or FLOODS)):
            sys.exit("hostile: FAILED. The nodes' log ends with:\n" + Path("log").read_text()[-1500:])


main(*sys.argv[1:])
