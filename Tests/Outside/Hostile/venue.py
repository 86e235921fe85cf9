"""Three secure nodes in a temporary directory, each with its gateway."""

import contextlib
import json
import os
import re
import subprocess
import tempfile
import time
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path

from clients import Key
from raw import PATIENCE_SECONDS

ADMIN, POOR, RICH, HONEST = 0, 66, 67, (11, 12)
MAKER_FEE, TAKER_FEE = Decimal("0.001"), Decimal("0.002000001")
# Low limits, which a short flood reaches. The files bound the connections of a node and of its gateway.
FILES, CLIENT_IDS, REQUESTS_PER_MINUTE = 400, 1000, 1000
# The Helm chart's limit. `ulimit -d` holds a process to it, and unlike a cgroup needs no privileges.
MEMORY_MIB = 1024


class Venue:
    def __init__(self, program, memory_mib, log_level):
        self.memory_kib, self.log_level = memory_mib << 10, log_level
        self.program, self.processes, self.nodes, self.keys = program, [], [], {}
        self.environment = dict(os.environ)

    def environment_of(self, account: int | None) -> dict[str, str]:
        return self.environment if account is None else {**self.environment, "RIALTO_KEY_FILE": f"key{account}"}

    def rialto(self, *words, account=None):
        command, environment = [self.program, *map(str, words)], self.environment_of(account)
        done = subprocess.run(
            command, env=environment, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False
        )
        assert done.returncode == 0, done
        return done.stdout

    def admin(self, *words):
        return self.rialto(*words, "--to", self.nodes[0]["address"])

    def spawn(self, *words: str, account: int | None = None) -> subprocess.Popen:
        limited = ["sh", "-c", f'ulimit -n {FILES} && ulimit -d {self.memory_kib} && exec "$@"', "sh", self.program]
        with open("log", "a") as log:
            process = subprocess.Popen(
                [*limited, *words], env=self.environment_of(account), stdout=subprocess.PIPE, stderr=log
            )
        self.processes.append(process)
        return process

    def start(self, *words):
        options = ["--secure", "--keys", "keys", "--http", "127.0.0.1:0", "--json", "--log-level", self.log_level]
        process = self.spawn(*words, *options)
        return json.loads(process.stdout.readline())

    def open(self):
        names = ["n1", "n2", "n3"]
        self.rialto("genesis", *(f"--member={name}={self.rialto('key', name).strip()}" for name in names))
        for account in (ADMIN, POOR, RICH, *HONEST):
            label, scopes = f"key{account}", ["--scopes", "admin"] if account == ADMIN else []
            self.rialto("account", "add", label, "--account", account, "--keys", "keys", "--out", label, *scopes)
            self.keys[account] = Key(account, *Path(label).read_text().split()[:2])
        for name in names:
            peers = [f"--peer={node['address']}" for node in self.nodes]
            self.nodes.append(
                self.start("node", "--data", name, "--genesis", "genesis.json", "--listen", "127.0.0.1:0", *peers)
            )
        self.environment["RIALTO_KEY_FILE"] = f"key{ADMIN}"
        self.wait_until_ready()
        self.instrument = self.define("BTC-USD")

    def define(self, symbol: str) -> list[int]:
        terms = ["--tick", 1, "--lot", "0.00001", "--maker-fee", MAKER_FEE, "--taker-fee", TAKER_FEE]
        defined = json.loads(self.admin("instrument", "define", symbol, "--funded", *terms, "--json"))
        return [int(part) for part in defined["dot"].split("-")]

    def statuses(self) -> list[dict]:
        command = [self.program, "status", "--json", "--to", ",".join(node["address"] for node in self.nodes)]
        done = subprocess.run(command, env=self.environment, capture_output=True, check=False)
        nodes = json.loads(done.stdout or "{}").get("nodes", [])
        assert len(nodes) == len(self.nodes), f"a node does not answer: {done.stderr}"
        return nodes

    def wait_until_ready(self):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not all(status.get("ready") for status in self.statuses()):
            assert time.monotonic() < deadline, self.statuses()
            time.sleep(0.1)

    def peak_mib(self) -> int:
        """The most memory that any node has had."""
        nodes = self.processes[: len(self.nodes)]
        peaks = [re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{node.pid}/status").read_text()) for node in nodes]
        assert all(peaks), f"a node has ended; exit codes: {[node.poll() for node in nodes]}"
        return max(int(peak[1]) for peak in peaks) >> 10

    def export(self, table):
        return [json.loads(line) for line in self.admin("export", table).splitlines()]

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()


@contextlib.contextmanager
def new_venue(program: str, memory_mib: int = MEMORY_MIB, log_level: str = "warning") -> Iterator[Venue]:
    venue = Venue(program, memory_mib, log_level)
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work), contextlib.closing(venue):
        venue.open()
        yield venue
