"""Three secure nodes in a temporary directory, each with its gateway."""

import json
import re
from decimal import Decimal
from pathlib import Path

from cluster import FOUNDERS, Cluster

ADMIN, POOR, RICH, HONEST = 0, 66, 67, (11, 12)
MAKER_FEE, TAKER_FEE = Decimal("0.001"), Decimal("0.002000001")
# Low limits, which a short flood reaches. The files bound the connections of a node and of its gateway.
FILES, CLIENT_IDS, REQUESTS_PER_MINUTE = 400, 1000, 1000
# The Helm chart's limit. `ulimit -d` holds a process to it, and unlike a cgroup needs no privileges.
MEMORY_MIB = 1024


class Venue(Cluster):
    """An account's key is in the file ACCOUNT.key."""

    def __init__(self, program: str, memory_mib: int = MEMORY_MIB, log_level: str = "warning") -> None:
        super().__init__(program)
        self.launcher = ("sh", "-c", f'ulimit -n {FILES} && ulimit -d {memory_mib << 10} && exec "$@"', "sh")
        self.options = ("--secure", "--keys", "keys", "--http", "127.0.0.1:0", "--log-level", log_level)

    def found(self):
        self.write_genesis()
        self.keys = {ADMIN: self.write_key(str(ADMIN), ADMIN, "--scopes", "admin")}
        for account in (POOR, RICH, *HONEST):
            self.keys[account] = self.write_key(str(account), account, "--scopes", "read,trade")
        self.nodes = [self.start_founder(name, *self.options) for name in FOUNDERS]
        self.default_key = f"{ADMIN}.key"
        self.wait_for_members()
        self.instrument = self.define("BTC-USD")

    def start_gateway(self, *options: str) -> dict:
        return self.start("gateway", "gateway", "--to", self.address("n1"), *self.options, *options)

    def admin(self, *words):
        return self.rialto(*words, at="n1")

    def define(self, symbol: str) -> list[int]:
        terms = ["--tick", 1, "--lot", "0.00001", "--maker-fee", MAKER_FEE, "--taker-fee", TAKER_FEE]
        defined = json.loads(self.admin("instrument", "define", symbol, "--funded", *terms, "--json"))
        return [int(part) for part in defined["dot"].split("-")]

    def peak_mib(self) -> int:
        """The most memory that any node has had."""
        nodes = [self.processes[name] for name in FOUNDERS]
        peaks = [re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{node.pid}/status").read_text()) for node in nodes]
        assert all(peaks), f"a node has ended; exit codes: {[node.poll() for node in nodes]}"
        return max(int(peak[1]) for peak in peaks) >> 10

    def export(self, table):
        return [json.loads(line) for line in self.admin("export", table).splitlines()]
