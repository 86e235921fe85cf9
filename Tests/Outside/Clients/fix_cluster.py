"""The clusters, markets and customers of the FIX tests. Each program has a cluster in a temporary directory.

A program takes `rialto` from the PATH. Its arguments, if any, name the scenarios to run.
"""

import contextlib
import http.client
import itertools
import json
import re
import signal
import ssl
import sys
import traceback
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from cluster import Cluster
from signing import demo_key, signed_query
from waiting import PATIENCE_SECONDS, wait_for

numbers = itertools.count(1000)


def order_id(dot):
    """The OrderID of an order that `export` calls, for example, 2-2140."""
    origin, sequence = map(int, dot.split("-"))
    return str(sequence << 16 | origin)


class Node(NamedTuple):
    """The addresses of a node or gateway."""

    http: str
    fix: str
    address: str | None = None
    tls: ssl.SSLContext | None = None

    def attempt(self, method, path, key=None, /, **parameters):
        """The status and the body of the answer to an HTTP request."""
        query = signed_query(key.secret, parameters) if key else urllib.parse.urlencode(parameters)
        if self.tls:
            connection = http.client.HTTPSConnection(self.http, timeout=PATIENCE_SECONDS, context=self.tls)
        else:
            connection = http.client.HTTPConnection(self.http, timeout=PATIENCE_SECONDS)
        with contextlib.closing(connection):
            target = path if path.startswith("/") else f"/api/v3/{path}"
            connection.request(method, f"{target}?{query}", headers={"X-MBX-APIKEY": key.name} if key else {})
            answer = connection.getresponse()
            return answer.status, json.load(answer)

    def call(self, *request, **parameters):
        """The body of a good answer. A 503 means that nothing has happened, so the request is retried."""

        def answer():
            status, body = self.attempt(*request, **parameters)
            assert status in (200, 503), (request, parameters, status, body)
            return status == 200 and [body]

        return wait_for(f"an answer to {request}", answer)[0]

    def wait_until_it_serves(self, path, key=None, **parameters):
        wait_for(f"{self.http} serves {path}", lambda: self.attempt("GET", path, key, **parameters)[0] == 200)


class FIXCluster(Cluster):
    """Three nodes of `rialto cluster up --fix`, with demo keys."""

    admin, tls = demo_key(0), None
    # A busy machine must not get a writer dropped: the book would reject its market orders.
    options = ("--drop-after=10s",)

    def found(self):
        self.start_nodes()

    def start_nodes(self):
        """Starts the nodes that do not run."""
        said = self.up("--fix", *self.options)
        self.nodes = [Node(node["http"], node["fix"], node["address"]) for node in said["nodes"]]
        self.pids = [node["pid"] for node in said["nodes"]]
        self.settings = said["fix_settings"]
        for node in self.nodes:
            node.wait_until_it_serves("/rialto/v1/ready")

    def serve(self, name, *arguments):
        """Starts a node or a gateway with ports for HTTP and FIX."""
        said = self.start(name, *arguments, "--http=127.0.0.1:0", "--fix=127.0.0.1:0")
        return Node(said["http"], said["fix"], said.get("address"), self.tls)

    def gateway(self, name, *options):
        mode = () if self.tls else ("--insecure",)
        gateway = self.serve(name, "gateway", *mode, "--to", self.nodes[-1].address, *options)
        gateway.wait_until_it_serves("/rialto/v1/ready")
        return gateway

    def setting(self, name):
        found = re.search(rf"(?m)^{name}=(.*)$", Path(self.settings).read_text())
        return found and found[1]

    def key_of_settings(self):
        return demo_key(int(self.setting("Username").removeprefix("demo-")))

    def new_key(self):
        return demo_key(next(numbers))

    def administer(self, method, path, **parameters):
        return self.nodes[-1].call(method, f"/rialto/v1/{path}", self.admin, **parameters)


class FailingCluster(FIXCluster):
    """Drops a failed writer as soon as a cluster does by default."""

    options = ()


class Market:
    """A new instrument with a tick of 0.01 and a lot of 0.001. If it is funded, makers pay 0.1 % and takers 0.2 %."""

    def __init__(self, cluster, is_funded=True):
        number = next(numbers)
        self.cluster, self.is_funded = cluster, is_funded
        self.base, self.quote = f"B{number}", f"Q{number}"
        self.symbol = f"{self.base}-{self.quote}"
        fees = {"funded": "true", "makerFee": "0.001", "takerFee": "0.002"} if is_funded else {}
        cluster.administer("POST", "instruments", symbol=self.symbol, tick="0.01", lot="0.001", **fees)
        for node in cluster.nodes:
            node.wait_until_it_serves("depth", symbol=self.symbol)
        self.other = self.customer()

    def customer(self, key=None):
        """The key of an account that has a million of both assets."""
        key = key or self.cluster.new_key()
        for asset in (self.base, self.quote) if self.is_funded else ():
            deposit = {"id": next(numbers), "account": key.account, "asset": asset, "amount": 1_000_000}
            self.cluster.administer("POST", "transfers", type="DEPOSIT", **deposit)
        return key

    def call(self, *request, at=-1, **parameters):
        return self.cluster.nodes[at].call(*request, symbol=self.symbol, **parameters)

    def order(self, side, quantity, price, key=None, **terms):
        """Places a limit order over HTTP, by default for another customer."""
        terms = {"type": "LIMIT", "timeInForce": "GTC", "newClientOrderId": f"http-{next(numbers)}"} | terms
        return self.call("POST", "order", key or self.other, side=side, quantity=quantity, price=price, **terms)

    def trade(self, price):
        self.order("SELL", 1, price)
        assert self.order("BUY", 1, price)["status"] == "FILLED"

    def status(self, key, name):
        return self.call("GET", "order", key, origClientOrderId=name)["status"]

    def export(self, table, at=-1):
        lines = self.cluster.rialto("export", table, "--to", self.cluster.nodes[at].address).splitlines()
        return [row for row in map(json.loads, lines) if row["symbol"] == self.symbol]

    def exported_order(self, name, at=-1):
        """The only row with this client order id, once the order has ended."""

        def rows():
            return [row for row in self.export("orders", at) if row["client_id"] == name]

        (row,) = wait_for(f"the export has {name!r}", rows)
        return row


def passes(scenario, cluster):
    try:
        scenario(cluster)
    except Exception:  # noqa: BLE001
        print(f"FAILED: {scenario.__name__}\n{traceback.format_exc()}", file=sys.stderr, flush=True)
        return False
    return True


def run(title, *stages, kind=FIXCluster):
    """Runs the stages one after the other on a new cluster. The scenarios of a stage run side by side."""
    names = {scenario.__name__ for stage in stages for scenario in stage}
    chosen = set(sys.argv[1:]) or names
    assert chosen <= names, f"the scenarios are {sorted(names)}"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with kind() as cluster:
        results = []
        for stage in stages:
            with ThreadPoolExecutor(len(stage)) as pool:
                results += [pool.submit(passes, each, cluster) for each in stage if each.__name__ in chosen]
        if not all(result.result() for result in results):
            sys.exit(1)
    print(f"good: {title.splitlines()[0]}")
