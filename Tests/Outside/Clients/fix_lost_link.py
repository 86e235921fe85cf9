"""A request that took effect just before its gateway lost its node is answered once, and truly."""

import contextlib
import json
import socket
import threading

from fix_client import timestamp
from fix_cluster import Market, numbers, run
from fix_socket import Socket
from signing import Key


class Link:
    """Relays connections to a node, and can lose the node's answers."""

    def __init__(self, node):
        self.node, self.ends, self.muted = node.address.split(":"), [], []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                near, far = self.listener.accept()[0], socket.create_connection(self.node)
                self.ends.append(near)
                for pair in ((near, far), (far, near)):
                    threading.Thread(target=self.relay, args=pair, daemon=True).start()

    def relay(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if target not in self.muted:
                    target.sendall(data)

    @contextlib.contextmanager
    def losing_answers(self):
        self.muted, self.ends = self.ends, []
        yield
        for end in self.muted:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


def trader(cluster, scopes="read,orders"):
    """A session with the orders a and b behind a link, and its drop copy at a node."""
    market, link, name = Market(cluster), Link(cluster.nodes[0]), f"gateway{next(numbers)}"
    demo = market.customer()
    terms = (f"--account={demo.account}", f"--scopes={scopes}", f"--keys={name}")
    added = json.loads(cluster.rialto("account", "add", name, *terms, "--json"))
    gateway = cluster.serve(name, "gateway", "--insecure", "--to", link.address, f"--keys={name}")
    gateway.wait_until_it_serves("depth", symbol=market.symbol)
    client = Socket(gateway, market.symbol).log_on(Key(demo.account, added["key"], added["secret"]))
    client.place("11=a 38=1 44=1")
    client.place("11=b 38=1 44=1")
    copy = Socket(cluster.nodes[0]).log_on(demo)
    return market, link, client, copy


def order_cancel_and_replace(cluster):
    for scopes in ("read,orders", "orders"):
        market, link, client, copy = trader(cluster, scopes)
        market.order("SELL", 1, 5)
        with link.losing_answers():
            for request in ("D 11=d 38=1 44=5", "F 11=f 41=a", "G 11=g 41=b 38=2"):
                client.request(request)
            copy.until("8 150=5")
        client.expect("8 11=d 150=0", "8 11=d 150=F", "8 11=f 41=a 150=4", "8 11=g 41=b 150=5")
        client.log_out()


def mass_cancel_and_new_quote(cluster):
    _, link, client, copy = trader(cluster)
    with link.losing_answers():
        client.send(f"q 11=all 530=7 60={timestamp()}")
        client.request("D 11=quote 38=1 44=1")
        copy.expect("8 150=4", "8 150=4")
    client.expect("8 150=4", "8 150=4", "r 531=7 533=", "8 11=quote 150=0")
    assert client.open_orders() == ["quote"]


run(__doc__, [order_cancel_and_replace, mass_cancel_and_new_quote])
