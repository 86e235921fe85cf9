"""Starts and ends the nodes and gateways of a test."""

import contextlib
import copy
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Self

from programs import run, running
from signing import Key
from waiting import PATIENCE_SECONDS, wait_for

FOUNDERS = ("n1", "n2", "n3")


class Cluster:
    """Processes of `rialto` on loopback. Each has a name, and writes to NAME.log.

    Within `with`, the working directory is a temporary one. The end of the block ends all processes, and prints the
    last lines of their logs if the block has failed.

    A `key` is the path of a key file. Commands see none of the caller's RIALTO_ variables.
    """

    def __init__(self, program: str = "rialto") -> None:
        self.program = program
        # For commands that name no key.
        self.default_key: str | None = None
        # A command through which all lasting processes start, for example to set their limits.
        self.launcher: Sequence[str] = ()
        self.processes: dict[str, subprocess.Popen] = {}
        # The JSON that each process printed at its start.
        self.said: dict[str, dict[str, Any]] = {}
        self.cleanup = contextlib.ExitStack()

    def __enter__(self) -> Self:
        directory = self.cleanup.enter_context(tempfile.TemporaryDirectory())
        self.cleanup.enter_context(contextlib.chdir(directory))
        try:
            self.found()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, *failure: object) -> None:
        with self.cleanup:
            if any(failure):
                self.print_logs()

    def found(self) -> None:
        """A subclass starts its nodes here."""

    def using(self, program: str) -> Self:
        """The same cluster, for a call that runs another version of `rialto`."""
        other = copy.copy(self)
        other.program = program
        return other

    def run(self, *words: object, at: str | None = None, key: str | None = None) -> subprocess.CompletedProcess[str]:
        """Runs a command that may fail. `at` names the node that it connects to."""
        return run(self.program, *words, *(("--to", self.address(at)) if at else ()), env=self._environment(key))

    def rialto(self, *words: object, at: str | None = None, key: str | None = None, code: int = 0) -> str:
        """Expects this exit code of a command. Returns its result, preceded by its error if it must fail."""
        done = self.run(*words, at=at, key=key)
        assert done.returncode == code, done
        return done.stdout if code == 0 else done.stderr + done.stdout

    def up(self, *options: str) -> dict[str, Any]:
        """Runs `rialto cluster up`, which starts those nodes in rialto-cluster that do not run."""
        if not Path("rialto-cluster").exists():
            self.cleanup.callback(self.rialto, "cluster", "down", "--remove")
        done = run(*self.launcher, self.program, "cluster", "up", "--json", *options, env=self._environment(None))
        assert done.returncode == 0, done
        return json.loads(done.stdout.splitlines()[-1])

    def write_genesis(self, names: Sequence[str] = FOUNDERS) -> None:
        """Writes genesis.json, and a directory with a node key for each member."""
        self.rialto("genesis", *(f"--member={name}={self.rialto('key', name).strip()}" for name in names))

    def write_key(self, label: str, account: int, *options: str) -> Key:
        """Adds an account's key to the file `keys`, and writes it to LABEL.key."""
        self.rialto("account", "add", label, "--account", account, "--keys", "keys", "--out", f"{label}.key", *options)
        return Key(account, *Path(f"{label}.key").read_text().split()[:2])

    def spawn(self, name: str, *words: object, key: str | None = None) -> subprocess.Popen:
        """Starts a process that ends with the cluster."""
        command = (*self.launcher, self.program, *words)
        with open(f"{name}.log", "a") as log:
            process = running(*command, env=self._environment(key), stdout=subprocess.PIPE, stderr=log)
            self.processes[name] = self.cleanup.enter_context(process)
        return self.processes[name]

    def start(self, name: str, *words: object, key: str | None = None) -> dict[str, Any]:
        """Starts a node, a gateway or a demo, and returns its addresses once it listens."""
        line = self.spawn(name, *words, "--json", key=key).stdout.readline()
        assert line, f"{name} did not start: {Path(f'{name}.log').read_text()}"
        self.said[name] = json.loads(line)
        return self.said[name]

    def start_founder(self, name: str, *options: str) -> dict[str, Any]:
        """Its peers are the other founders that have started. It keeps its address through a restart."""
        peers = [f"--peer={self.address(other)}" for other in FOUNDERS if other != name and other in self.said]
        listen = self.address(name) if name in self.said else "127.0.0.1:0"
        return self.start(name, "node", "--data", name, "--genesis=genesis.json", "--listen", listen, *peers, *options)

    def stop(self, name: str) -> int:
        """Ends a process cleanly, and returns its exit code."""
        process = self.processes.pop(name)
        process.terminate()
        process.communicate(timeout=PATIENCE_SECONDS)
        return process.returncode

    def address(self, name: str) -> str:
        return self.said[name]["address"]

    def statuses(self, names: Sequence[str] = FOUNDERS, key: str | None = None) -> list[dict[str, Any]]:
        done = self.run("status", "--json", "--to", ",".join(map(self.address, names)), key=key)
        nodes = json.loads(done.stdout or "{}").get("nodes", [])
        assert len(nodes) == len(names), f"a node does not answer: {done.stderr}"
        return nodes

    def wait_for_members(self, names: Sequence[str] = FOUNDERS, key: str | None = None) -> None:
        """Waits until each of these nodes is ready, and has exactly them as members."""

        def is_so() -> bool:
            return all(node["ready"] and sorted(node["members"]) == list(names) for node in self.statuses(names, key))

        wait_for(f"the members are {names}", is_so)

    def logs(self) -> dict[Path, str]:
        return {path: path.read_text(errors="replace") for path in sorted(Path().rglob("*.log"))}

    def print_logs(self) -> None:
        for path, text in self.logs().items():
            print(f"--- {path}", *text.splitlines()[-15:], sep="\n", file=sys.stderr)

    def _environment(self, key: str | None) -> dict[str, str]:
        environment = {name: value for name, value in os.environ.items() if not name.startswith("RIALTO_")}
        if file := key or self.default_key:
            environment["RIALTO_KEY_FILE"] = file
        return environment
