"""Records a stopped cluster of a release, with its backup and keys, and what that release answers from them.

README.md in this folder has the command, and describes the files.
"""

import argparse
import json
import os
import shutil
import signal
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from cluster import FOUNDERS, Cluster
from programs import output
from waiting import PATIENCE_SECONDS, wait_for

FINAL = "--wait-final 60s"
# The first release with each feature. The two releases of 0.1.0 differ, so `Recorder` asks them for their commands.
MONEY, CONTROLS, RETENTION, COVERED_BUYS = (0, 3), (0, 4), (0, 6), (0, 7)


class Recorder(Cluster):
    """A cluster that trades, stops with tentative entries, and is written to the folder `out`."""

    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__(options.rialto)
        self.out: Path = options.out
        self.held_by: str | None = options.held_by
        self.founders = FOUNDERS[:2] if options.members == "two" else FOUNDERS
        self.members = FOUNDERS if options.members == "three" else FOUNDERS[:2]
        # The oldest program decides what the cluster can do.
        oldest = self.held_by or self.program
        self.version = tuple(map(int, output(oldest, "--version").split(".")[:2]))
        self.has_keys = "\n  account " in output(oldest, "--help")
        self.is_secure = self.has_keys and not options.open
        # The account of each file with a valid key, and the files with a removed key.
        self.keys: dict[str, int] = {}
        self.removed_keys: list[str] = []

    def program_of(self, name: str) -> str:
        return self.held_by if self.held_by and name == FOUNDERS[-1] else self.program

    def do(self, line: str, at: str = "n1") -> str:
        return self.rialto(*line.split(), at=at)

    def found(self) -> None:
        self.write_genesis(self.founders)
        options = ["--snapshot", "2s"]
        if self.has_keys:
            self.write_key_file()
            options += ["--keys", "keys"]
        if self.is_secure:
            self.default_key = "admin.key"
            options.append("--secure")
        for name in self.founders:
            self.using(self.program_of(name)).start_founder(name, *options)
        self.wait_for_members(self.founders)

    def write_key_file(self) -> None:
        self.write_key("admin", 0, "--scopes", "admin")
        self.write_key("filed", 1, "--scopes", "read,trade", "--orders-per-second", "1000", "--comment", "in the file")
        self.keys |= {"admin.key": 0, "filed.key": 1}
        if self.version >= CONTROLS:
            self.rialto(*self.public_key_line("filed-signer").split(), "--keys", "keys")

    @staticmethod
    def public_key_line(label: str) -> str:
        private = output("openssl", "genpkey", "-algorithm", "ed25519")
        output("openssl", "pkey", "-pubout", "-out", f"{label}.pem", input=private, stdin=None)
        return f"account add {label} --account 3 --scopes read,orders --public-key {label}.pem"

    def share_keys(self) -> None:
        """Fills each member's file `accounts` with keys, a limit and a removal."""
        self.do("account add shared --account 2 --scopes read,trade --open-orders 500 --out shared.key")
        self.do("account add removed --account 2 --scopes read,trade --out removed.key", at="n2")
        self.do("account remove removed")
        self.keys["shared.key"] = 2
        self.removed_keys.append("removed.key")
        if self.version >= CONTROLS:
            self.do(self.public_key_line("shared-signer"))

    def trade(self) -> None:
        """Every founder logs orders, before and after a snapshot."""
        funded = "--funded --maker-fee 0.001 --taker-fee 0.002" if self.version >= MONEY else ""
        self.do(f"instrument define BTC-USD --tick 1 --lot 0.01 {funded}")
        unfunded = "--unfunded" if self.version >= COVERED_BUYS else ""
        self.do(f"instrument define ETH-EUR --tick 1 --lot 1 {unfunded}")
        wait_for("the instruments", lambda: all("ETH-EUR" in self.do("instrument list", at) for at in self.founders))
        if self.version >= MONEY:
            self.do("funds deposit 10 BTC --account 1 --id coins")
            self.do("funds deposit 10000 USD --account 2 --id dollars", at="n2")
        self.do(f"order place sell 2 BTC-USD --price 1000 --display 0.5 --account 1 --client-id iceberg {FINAL}")
        for name in self.founders:
            self.do(f"order place buy 0.2 BTC-USD --price 1000 --account 2 --client-id at-{name} {FINAL}", at=name)
        if self.members != self.founders:
            self.stop_by(signal.SIGKILL, self.founders[-1])
            self.wait_for_members(self.members)
        wait_for("a snapshot", lambda: all(node["snapshot_entries"] for node in self.statuses(self.members)))
        self.do(f"order place buy 1 BTC-USD --price 900 --account 2 --client-id bid {FINAL}", at="n2")
        self.do(f"order amend --client-id bid --price 910 --account 2 {FINAL}")
        self.do(f"order place sell 0.1 BTC-USD --market --stop 800 --account 1 --client-id stop {FINAL}")
        self.do(f"order place buy 0.1 BTC-USD --price 1000 --account 2 --client-id later {FINAL}", at="n2")
        if self.version >= MONEY:
            self.do("funds transfer 5 USD --account 2 --to-account 1 --id paid")
            self.do("funds withdraw 7 USD --account 2 --id withdrawn")
        if self.version >= CONTROLS:
            self.do("account set --account 1 --max-open-orders 50")
            self.do(f"order oco sell 1 BTC-USD --price 1200 --stop 700 --account 1 {FINAL}")
        if self.version >= COVERED_BUYS:
            self.buy_too_much()

    def buy_too_much(self) -> None:
        """Protocol version 7 rejects this market buy. Earlier versions would fill what the balance covers."""
        self.do("funds deposit 150 USD --account 7 --id too-little")
        line = f"order place buy 0.5 BTC-USD --market --account 7 --client-id uncovered --json {FINAL}"
        order = json.loads(self.run(*line.split(), at="n1").stdout)
        assert (order["state"], order["reason"]) == ("rejected", "insufficientFunds"), order

    def forget_transfers(self) -> None:
        """The book forgets the transfers so far, and remembers the next one for a century."""
        self.do("funds retention 1s --force")
        wait_for("the book forgets", lambda: json.loads(self.do("funds retention --json"))["remembered"] == 0)
        self.do("funds retention 36500d")
        self.do("funds deposit 3 USD --account 2 --id remembered")

    def is_at_rest(self) -> bool:
        nodes = self.statuses(self.members)
        is_busy = any(node["tentative"] or node["audit_lag"] for node in nodes)
        return len({node["entries"] for node in nodes}) == 1 and not is_busy

    def record_answers(self) -> None:
        """The tentative orders change none of these answers, because they have another instrument and account."""
        lines = ["instrument list", "trades BTC-USD --count 100", "book BTC-USD --final"]
        lines += [f"order show --final --account {account}" for account in (1, 2)]
        lines.append("order show --client-id later --final --account 2")
        if self.version >= MONEY:
            lines += [f"funds show --final --account {account}" for account in (1, 2)]
            lines.append("funds history --account 2")
        if self.version >= RETENTION:
            lines.append("funds retention")
        if self.version >= COVERED_BUYS:
            lines += ["order show --client-id uncovered --final --account 7", "funds show --final --account 7"]
        if self.version >= MONEY and self.is_secure:
            lines.append("account list")
        self.write_answers("answers.json", ((line, self.do(f"{line} --json")) for line in lines))

    def record_exports(self) -> str:
        """Returns the cursor of the first fill."""
        for table in ("fills", "orders", "transfers", *(["admin"] if self.version >= CONTROLS else [])):
            (self.out / f"{table}.csv").write_text(self.do(f"export {table} --format csv"))
        cursor = str(json.loads(self.do("export fills").splitlines()[0])["cursor"])
        (self.out / "resumed.csv").write_text(self.do(f"export fills --format csv --after {cursor}"))
        return cursor

    def stop_by(self, number: signal.Signals, name: str) -> None:
        process = self.processes.pop(name)
        process.send_signal(number)
        process.communicate(timeout=PATIENCE_SECONDS)

    def stop_with_tentative_orders(self) -> dict[str, str]:
        """Each member accepts an order while the others are paused. Returns the id of each member's order."""
        for name in self.members:
            self.processes[name].send_signal(signal.SIGSTOP)
        orders = {}
        for price, name in enumerate(self.members, 100):
            self.processes[name].send_signal(signal.SIGCONT)
            line = f"order place buy 1 ETH-EUR --price {price} --account 4 --client-id tentative-{name} --json"
            if self.version >= COVERED_BUYS:
                line += " --tentative"
            orders[name] = json.loads(self.do(line, at=name))["id"]
            if name != self.members[-1]:
                self.processes[name].send_signal(signal.SIGSTOP)
        for name in self.members[:-1]:
            self.stop_by(signal.SIGKILL, name)
        # On SIGTERM, a node of the first release would leave its cluster.
        self.stop_by(signal.SIGINT, self.members[-1])
        return orders

    def archive(self) -> None:
        others = (path for path in ("keys", "backup", *self.keys, *self.removed_keys) if Path(path).exists())
        Path("sparse").mkdir()
        # A journal is long and nearly empty: holes keep the archive small.
        output("cp", "-a", "--sparse=always", "genesis.json", *self.members, *others, "sparse")
        # The members' files are nearly equal. Unlike gzip, xz finds that.
        options = ("--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-I", "xz -9e")
        output("tar", "-cf", self.out / "cluster.tar.xz", *options, "-C", "sparse", *sorted(os.listdir("sparse")))

    def record_files(self, orders: dict[str, str]) -> None:
        """Runs the commands that need no node on the archive's own files."""
        answers: list[tuple[str, str]] = []
        for name, order in orders.items():
            lines = (f"verify {name}", f"replay {name}", f"replay {name} --until {order}")
            printed = [self.using(self.program_of(name)).rialto(*line.split(), "--json") for line in lines]
            final, whole = (json.loads(text)["book_hash"] for text in printed[1:])
            assert final != whole, f"the order of {name} is not tentative"
            answers += zip(lines, printed, strict=True)
        if self.version >= MONEY:
            answers.append(("verify backup", self.rialto("verify", "backup", "--json")))
        self.write_answers("files.json", answers)

    def write_answers(self, file: str, answers: Iterable[tuple[str, str]]) -> None:
        rows = ({"arguments": line.split(), "answer": json.loads(text)} for line, text in answers)
        (self.out / file).write_text("".join(json.dumps(row, separators=(",", ":")) + "\n" for row in rows))

    def record(self) -> None:
        self.trade()
        if self.version >= MONEY and self.is_secure:
            self.share_keys()
        if self.version >= RETENTION:
            self.forget_transfers()
        wait_for("the members are at rest", self.is_at_rest)
        self.record_answers()
        facts: dict[str, Any] = {"members": self.members, "secure": self.is_secure}
        facts |= {"rules": self.statuses(["n1"])[0].get("rules", 1), "keys": self.keys, "removed": self.removed_keys}
        if self.version >= MONEY:
            facts["cursor"] = self.record_exports()
            self.do("backup backup")
        wait_for("the members are at rest", self.is_at_rest)
        orders = self.stop_with_tentative_orders()
        self.archive()
        for name in self.members:
            shutil.rmtree(name)
        output("tar", "-xJf", self.out / "cluster.tar.xz")
        self.record_files(orders)
        (self.out / "cluster.json").write_text(json.dumps(facts) + "\n")


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rialto", type=os.path.abspath, help="the released program")
    parser.add_argument("out", type=lambda path: Path(path).absolute(), help="a folder that does not exist yet")
    parser.add_argument("--members", choices=("three", "two", "two-of-three"), default="three")
    parser.add_argument("--open", action="store_true", help="do not make the cluster secure")
    parser.add_argument("--held-by", type=os.path.abspath, metavar="RIALTO", help="an older program, which runs n3")
    return parser.parse_args()


def main() -> None:
    options = parse()
    # This fails for an existing folder, which is evidence and must stay as it is.
    options.out.mkdir()
    try:
        with Recorder(options) as recorder:
            recorder.record()
    except BaseException:
        shutil.rmtree(options.out)
        raise


if __name__ == "__main__":
    main()
