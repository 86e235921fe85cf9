"""Run by .ci/counts, which describes the arguments."""

import argparse
import collections
import contextlib
import sqlite3
import subprocess
import sys
import time
from pathlib import Path

from allocations import Allocations
from cluster import FOUNDERS, Cluster
from instructions import Instructions
from orders import Customers
from programs import output
from waiting import wait_for

# A gateway reads its node's clock once in this time, which is the rarest of the periodic work.
IDLE_SECONDS = 10
# The budgets leave room for slow machines, where more timers fire for each order.
IDLE_BUDGET = 2_300
Load = collections.namedtuple("Load", "title together orders budget")
LOADS = (Load("an order, alone", 1, 2_000, 165), Load("an order, 200 at a time", 200, 20_000, 44))


class Measurement:
    def __init__(self, cluster, counter, sites):
        self.cluster, self.counter, self.sites = cluster, counter, sites
        cluster.launcher = counter.launcher
        self.pids = []
        self.customers = None
        self.excesses = []

    def count_idle(self):
        self.pids = [node["pid"] for node in self.cluster.up()["nodes"]]
        time.sleep(3)
        self.count("an idle second", lambda: time.sleep(IDLE_SECONDS), IDLE_SECONDS, IDLE_BUDGET)
        self.cluster.rialto("cluster", "down")

    def found(self):
        """Starts three founders, each with a gateway. `cluster up` takes neither node options nor Valgrind."""
        self.cluster.write_genesis()
        for name in FOUNDERS:
            self.cluster.start_founder(name, "--insecure", "--http=127.0.0.1:0", *self.counter.node_options)
        self.cluster.wait_for_members()
        self.pids = [self.cluster.processes[name].pid for name in FOUNDERS]

    def count(self, title, work, units, budget):
        self.counter.begin(self.pids)
        work()
        counts = self.counter.end(self.pids)
        total = counts.total() / units
        assert total > 0, "nothing was counted"
        limit = f" (budget {budget:,})" if self.counter.has_budgets else ""
        print(f"counts: {title}: {total:,.0f} {self.counter.unit}{limit}", flush=True)
        exceeds = self.counter.has_budgets and total > budget
        if exceeds:
            self.excesses.append(title)
        if sites := self.sites or 15 * exceeds:
            self._print_sites(counts, units, sites)

    def warm_up(self):
        """The first orders open sessions, and grow every table."""
        self.customers = Customers(self.cluster, self.cluster.said[FOUNDERS[0]], self.counter.now)
        self.customers.place(4_000 // self.counter.shortening, 200)
        self.await_tables()

    def count_orders(self, load):
        orders = load.orders // self.counter.shortening

        def work():
            self.customers.place(orders, load.together)
            self.await_tables()

        self.count(load.title, work, orders, load.budget)

    def await_tables(self):
        """Reads the files, since a question to the nodes would be counted."""

        def have_all(directory):
            with contextlib.closing(sqlite3.connect(f"file:{directory}/node.sqlite?mode=ro", uri=True)) as file:
                return file.execute("SELECT orders FROM audit_state").fetchone()[0] == self.customers.placed

        wait_for("the tables have all orders", lambda: all(map(have_all, FOUNDERS)))

    def _print_sites(self, counts, units, most):
        sites = collections.Counter()
        for (pid, place), count in counts.items():
            sites[" < ".join(self.counter.site(pid, place)[:2])] += count / units
        table = "".join(f"{count:12,.2f}  {site}\n" for site, count in sites.most_common(most))
        print(output("swift", "demangle", "--simplified", input=table, stdin=None), flush=True)


def main():
    parser = argparse.ArgumentParser(prog=".ci/counts")
    parser.add_argument("--instructions", action="store_true")
    parser.add_argument("--sites", type=int, default=0, metavar="N")
    parser.add_argument("rialto", nargs="?", type=Path)
    options = parser.parse_args()
    build = Path(__file__).parents[3] / "Scripts/build"
    rialto = options.rialto or Path(subprocess.check_output([build], text=True).strip(), "rialto")
    with Cluster(str(rialto.absolute())) as cluster:
        counter = Instructions() if options.instructions else Allocations()
        measurement = Measurement(cluster, counter, options.sites)
        if not options.instructions:
            measurement.count_idle()
        measurement.found()
        measurement.warm_up()
        for load in LOADS:
            measurement.count_orders(load)
    if measurement.excesses:
        sys.exit(f"counts: over budget: {'; '.join(measurement.excesses)}. Remove an allocation at the sites above.")


main()
