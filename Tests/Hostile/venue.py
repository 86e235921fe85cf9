"""Three secure nodes in the current directory, each with its gateway."""

import json
import os
import subprocess
import time
from decimal import Decimal
from pathlib import Path

from clients import Key
from raw import PATIENCE_SECONDS

ADMIN, POOR, RICH, HONEST = 0, 66, 67, (11, 12)
MAKER_FEE, TAKER_FEE = Decimal("0.001"), Decimal("0.002000001")
# Low limits, which a short flood reaches. The files bound the connections of a node and of its gateway.
FILES, CLIENT_IDS, REQUESTS_PER_MINUTE = 400, 1000, 1000


class Venue:
    def __init__(self, program):
        self.program, self.processes, self.nodes, self.keys = program, [], [], {}
        self.environment = dict(os.environ)

    def rialto(self, *words):
        command = [self.program, *map(str, words)]
        done = subprocess.run(
            command, env=self.environment, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False
        )
        assert done.returncode == 0, done
        return done.stdout

    def admin(self, *words):
        return self.rialto(*words, "--to", self.nodes[0]["address"])

    def start(self, *words):
        limited = ["sh", "-c", f'ulimit -n {FILES} && exec "$@"', "sh", self.program]
        options = ["--secure", "--keys", "keys", "--http", "127.0.0.1:0", "--json"]
        with open("log", "a") as log:
            process = subprocess.Popen(
                [*limited, *words, *options], env=self.environment, stdout=subprocess.PIPE, stderr=log
            )
        self.processes.append(process)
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
        terms = ["--tick", 1, "--lot", "0.00001", "--maker-fee", MAKER_FEE, "--taker-fee", TAKER_FEE]
        defined = json.loads(self.admin("instrument", "define", "BTC-USD", "--funded", *terms, "--json"))
        self.instrument = [int(part) for part in defined["dot"].split("-")]
        self.admin("client-ids", "--max", CLIENT_IDS)

    def wait_until_ready(self):
        deadline = time.monotonic() + PATIENCE_SECONDS
        command = [self.program, "status", "--json", "--to", ",".join(node["address"] for node in self.nodes)]
        while True:
            told = subprocess.run(command, env=self.environment, capture_output=True, check=False).stdout
            if all(node.get("ready") for node in json.loads(told)["nodes"]):
                return
            assert time.monotonic() < deadline, told
            time.sleep(0.1)

    def export(self, table):
        return [json.loads(line) for line in self.admin("export", table).splitlines()]

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()
