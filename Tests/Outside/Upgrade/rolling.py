"""Upgrades a released cluster one process at a time while orders arrive, and then secures it if it is open."""

import concurrent.futures
import contextlib
import json
import threading
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from cluster import FOUNDERS
from mixed_cluster import ACCOUNTS, ORDER, MixedCluster
from raw import ask, succeed
from waiting import wait_for

OBSERVER = "watcher"
GATEWAYS = ("released", "current")
NODES = (*FOUNDERS, OBSERVER)
# Each trader places this many orders between two restarts.
ORDERS_PER_STEP = 10


class Traders:
    """One trader for each account. A trader repeats each order under its client order id until it is final."""

    def __init__(self, cluster: MixedCluster) -> None:
        self.cluster = cluster
        self.placed: dict[int, list[str]] = {account: [] for account in ACCOUNTS}
        self.is_over = threading.Event()
        self.tasks: dict[int, concurrent.futures.Future[None]] = {}

    @contextlib.contextmanager
    def trading(self) -> Iterator[None]:
        with concurrent.futures.ThreadPoolExecutor(len(ACCOUNTS)) as pool:
            self.tasks = {account: pool.submit(self.trade, account) for account in ACCOUNTS}
            try:
                yield
            finally:
                self.is_over.set()
        for task in self.tasks.values():
            task.result()

    def trade(self, account: int) -> None:
        placed = self.placed[account]
        while not self.is_over.wait(0.01):
            name = f"order-{len(placed)}"
            wait_for(f"{name} of account {account} is final", partial(self.place, account, name))
            placed.append(name)

    def place(self, account: int, name: str) -> bool:
        http = self.cluster.said[GATEWAYS[account % len(GATEWAYS)]]["http"]
        placement = self.cluster.request(account, "POST", "order", **ORDER, side="BUY", price=10, newClientOrderId=name)
        lookup = self.cluster.request(account, "GET", "order", symbol="BTCUSD", origClientOrderId=name)
        try:
            ask(http, placement)
            status, order = ask(http, lookup)
        except (ConnectionError, AssertionError):
            # The gateway restarts: it refuses the connection, or closes it without an answer.
            return False
        return bool(status == 200 and order["rialto"]["final"] and order["status"] == "NEW")

    def wait_for_orders(self) -> None:
        goals = {account: len(names) + ORDERS_PER_STEP for account, names in self.placed.items()}
        wait_for("more orders", lambda: all(len(self.placed[a]) >= goals[a] or self.tasks[a].done() for a in goals))


def invitation(cluster: MixedCluster) -> tuple[str, str]:
    """The observer's option to join. A member invites only once it has seen that all members are secure."""
    line = wait_for("an invitation", lambda: cluster.run("invite", "--name", OBSERVER, at="n1").stdout.strip())
    return "--join", line


def is_ready(cluster: MixedCluster, name: str) -> bool:
    return bool(cluster.statuses([name])[0]["ready"])


def wait_for_agreement(cluster: MixedCluster) -> None:
    wait_for("the nodes agree", lambda: len({(s["book_hash"], s["entries"]) for s in cluster.statuses(NODES)}) == 1)


def expect_no_start(cluster: MixedCluster, name: str, *options: str, advice: tuple[str, ...]) -> None:
    """The stopped node exits, gives this advice, and leaves its directory as it is."""

    def files() -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in Path(name).rglob("*") if path.is_file()}

    before = files()
    done = cluster.run("node", "--data", name, "--genesis=genesis.json", "--listen=127.0.0.1:0", *options)
    assert done.returncode == 2 and all(words in done.stderr for words in advice), done
    assert files() == before, f"the refused start has changed {name}"


def versions(cluster: MixedCluster) -> set[int]:
    return {status["rules"] for status in cluster.statuses(NODES)}


def send_signed(cluster: MixedCluster) -> bytes | None:
    """Sends a request whose command has a request id to the current gateway. Returns its bytes if it has succeeded."""
    request = cluster.request(1, "POST", "/rialto/v1/cancelAfter", timeout=0)
    return request if ask(cluster.said["current"]["http"], request)[0] == 200 else None


def roll(old: MixedCluster, new: MixedCluster, traders: Traders) -> None:
    """The order is that of docs/upgrade.md: observers, members, gateways."""
    for name in (OBSERVER, *FOUNDERS):
        if name == FOUNDERS[-1]:
            downgrade_one(old, new, traders)
        traders.wait_for_orders()
        # The current gateway may be at a node of either release.
        wait_for("a cancel-after", partial(send_signed, new))
        assert versions(new) == {7}
        new.stop(name)
        if not new.is_secure:
            expect_no_start(new, name, advice=("--secure", "--insecure"))
        if name == OBSERVER:
            new.start_observer(name)
        else:
            new.start_member(name)
        new.wait_for_members()
    wait_for("protocol version 8", lambda: versions(new) == {8})
    traders.wait_for_orders()
    new.stop("released")
    new.start_gateway("released", FOUNDERS)
    traders.wait_for_orders()
    request = wait_for("a cancel-after", partial(send_signed, new))
    assert "earlier copy" in ask(new.said["released"]["http"], request)[1]["msg"]
    assert "cancel" in old.rialto("log", new.address("n1"))


def make_secure(cluster: MixedCluster, traders: Traders) -> None:
    """Follows docs/security.md. An open gateway reaches only open nodes, and a secure one only secure nodes."""
    secure = cluster.secured()
    for name in FOUNDERS:
        cluster.stop(name)
        secure.start_member(name)
        wait_for(f"{name} is ready", partial(is_ready, secure, name))
        if name == FOUNDERS[1]:
            for gateway in GATEWAYS:
                cluster.stop(gateway)
                secure.start_gateway(gateway, FOUNDERS)
        traders.wait_for_orders()
    secure.wait_for_members()
    cluster.stop(OBSERVER)
    secure.start_observer(OBSERVER, *invitation(secure))
    traders.wait_for_orders()
    for name in NODES:
        done = cluster.run("order", "show", "--account", 1, at=name)
        assert done.returncode != 0 and "key" in done.stderr, done


def expect_all_kept(cluster: MixedCluster, traders: Traders) -> None:
    """Every node has each order once, the earlier trades, and the deposit."""
    wait_for_agreement(cluster)
    for name in NODES:
        for account, names in traders.placed.items():
            orders = json.loads(cluster.rialto("order", "show", "--account", account, "--json", at=name))["orders"]
            assert sorted(order["client_id"] for order in orders) == sorted(names), (name, account)
        assert "123.45" in cluster.rialto("funds", "show", "--account", 1, at=name), name
    for name in FOUNDERS:
        http = cluster.start_gateway(f"at-{name}", [name])
        for account in ACCOUNTS:
            assert succeed(http, cluster.request(account, "GET", "myTrades", symbol="BTCUSD")), (name, account)


def downgrade_one(old: MixedCluster, new: MixedCluster, traders: Traders) -> None:
    """Before the last upgrade, a member goes back to the released program on its directory, and is upgraded again."""
    for cluster in (old, new):
        cluster.stop(FOUNDERS[0])
        cluster.start_member(FOUNDERS[0])
        cluster.wait_for_members()
        traders.wait_for_orders()


def upgrade(old: MixedCluster, program: str) -> int:
    """A released gateway and a current one take orders all the while. Returns the number of orders."""
    new = old.using(program)
    old.rialto("funds", "deposit", "123.45", "USD", "--account", 1, "--id", "before", at="n1")
    old.start_observer(OBSERVER, *(invitation(old) if old.is_secure else ()))
    wait_for_agreement(old)
    old.start_gateway("released", FOUNDERS)
    new.start_gateway("current", FOUNDERS)
    traders = Traders(new)
    with traders.trading():
        roll(old, new, traders)
        if not new.is_secure:
            make_secure(new, traders)
    expect_all_kept(new.secured(), traders)
    for name in NODES:
        new.stop(name)
        expect_no_start(new, name, "--insecure", advice=("--insecure",))
        new.rialto("verify", name)
        assert old.run("verify", name).returncode == 2, f"the released program reads the file of {name}"
    return sum(map(len, traders.placed.values()))
