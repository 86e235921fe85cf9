"""Run by .ci/hostile: hostile_account.py RIALTO [FLOOD...]."""

import asyncio
import sys
import time
import traceback
from collections.abc import Callable, Coroutine

import million
from clients import Refused
from customers import Customers
from floods import FLOODS
from loads import LOADS, TooSlow, withstand
from venue import Venue
from waiting import PATIENCE_SECONDS

# A busy host adds to the latency under load, and never subtracts. So the fastest of these runs counts.
RUNS_MAX = 3

faults: list[tuple[str, Exception]] = []


async def passes(name, step):
    start, fault, figures = time.monotonic(), None, None
    try:
        figures = await asyncio.wait_for(step, PATIENCE_SECONDS)
    except (AssertionError, Refused, TimeoutError) as error:
        frames = [frame for frame in traceback.extract_tb(error.__traceback__) if "Hostile" in frame.filename]
        fault = f"FAILED in {', '.join(f'{frame.name}:{frame.lineno}' for frame in frames[1:])}: {error!r:.600}"
        faults.append((f"hostile: {name}: {fault}", error))
    result = fault or (f"passed; {figures}" if figures else "passed")
    print(f"hostile: {name}, {time.monotonic() - start:.1f} s: {result}", flush=True)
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


async def run_load(venue: Venue, name: str) -> bool:
    return await passes(name, withstand(venue, LOADS[name]))


def on_new_nodes(program: str, test: Callable[..., Coroutine], subject: object) -> bool:
    with Venue(program) as venue:
        if not (has_passed := asyncio.run(test(venue, subject))):
            venue.print_logs()
        return has_passed


def withstands(program: str, name: str) -> bool:
    for run_number in range(1, RUNS_MAX + 1):
        if on_new_nodes(program, run_load, name):
            return True
        if run_number == RUNS_MAX or not isinstance(faults[-1][1], TooSlow):
            break
        faults.pop()
        print(f"hostile: {name}: measuring again, run {run_number + 1} of {RUNS_MAX}", flush=True)
    return False


def main(program, *names):
    if names == ("million_orders",):
        return million.measure(program)
    known = [*FLOODS, *LOADS]
    if not set(names) <= set(known):
        sys.exit(f"hostile: the floods are {', '.join(known)}")
    floods = [name for name in names or known if name in FLOODS]
    results = [on_new_nodes(program, run, floods)] if floods else []
    # A load leaves the tables behind, and their work would slow the next load's quiet orders.
    results += [withstands(program, name) for name in names or known if name in LOADS]
    if not all(results):
        sys.exit("\n".join(text for text, _ in faults))


main(*sys.argv[1:])
