"""Three servers, set up by the commands in docs/operations.md. Run it with .ci/hosts, in namespaces of its own."""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from waiting import PATIENCE_SECONDS, wait_for

PACKAGE, BARE, WORK = (Path(word) for word in sys.argv[1:4])
PAGE = Path(__file__).parents[3] / "docs/operations.md"
KEY_SECONDS_MAX = 2
ENVIRONMENT = ["PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive"]


def say(text: str) -> None:
    print(f"hosts: {text}", file=sys.stderr, flush=True)


def must(*words: str | Path) -> None:
    subprocess.run(words, check=True, timeout=PATIENCE_SECONDS)


@contextlib.contextmanager
def control_groups(name: str) -> Iterator[list[Path]]:
    """New cgroups below this process's own, in each hierarchy that systemd uses: two of them must not share one."""
    own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    places = [("/sys/fs/cgroup", ""), ("/sys/fs/cgroup/unified", ""), ("/sys/fs/cgroup/systemd", "name=systemd")]
    groups = [
        Path(top + own[kind], f"rialto-{os.getpid()}-{name}")
        for top, kind in places
        if kind in own and Path(top, "cgroup.procs").exists()
    ]
    for group in groups:
        group.mkdir()
    try:
        yield groups
    finally:
        for group in groups:
            for folder, _, _ in os.walk(group, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)


class Host:
    """A machine with systemd and a fresh disk."""

    made = 0

    def __init__(self, stack: contextlib.ExitStack, name: str, address: str) -> None:
        Host.made += 1
        self.name, self.address, self.link = name, address, f"v{Host.made}"
        folder = WORK / self.link
        self.root, self.home, network = folder / "root", folder / "root/root", folder / "network"
        for part in ("root", "upper", "work"):
            (folder / part).mkdir(parents=True)
        layers = f"lowerdir={BARE},upperdir={folder}/upper,workdir={folder}/work"
        must("mount", "-t", "overlay", "-o", layers, "overlay", self.root)
        (self.root / "etc/hostname").write_text(name + "\n")
        (self.root / "etc/machine-id").write_text(os.urandom(16).hex() + "\n")
        # All commands run as root here.
        (self.root / "usr/local/bin/sudo").write_text('#!/bin/sh\nexec "$@"\n')
        (self.root / "usr/local/bin/sudo").chmod(0o755)

        network.touch()
        must("unshare", f"--net={network}", "true")
        must("ip", "link", "add", self.link, "type", "veth", "peer", "name", "eth0", "netns", network)
        must("ip", "link", "set", self.link, "master", "br0", "up")
        for line in (f"addr add {address}/24 dev eth0", "link set eth0 up", "link set lo up"):
            must("nsenter", f"--net={network}", "ip", *line.split())

        groups = stack.enter_context(control_groups(self.link))
        enter = "".join(f"echo $$ >'{group}/cgroup.procs' && " for group in groups) + 'exec "$@"'
        boot = ["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--boot", "--link-journal=no"]
        boot += [f"--directory={self.root}", f"--machine={self.link}-{os.getpid()}", f"--hostname={name}"]
        self.log = folder / "boot.log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                ["sh", "-c", enter, "sh", "nsenter", f"--net={network}", *boot],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        stack.callback(self.cut_power)

    def init(self) -> int | None:
        """The container's first process."""
        for status in Path("/proc").glob("[0-9]*/status"):
            with contextlib.suppress(OSError):
                text = status.read_text()
                if f"\nPPid:\t{self.process.pid}\n" in text and re.search(r"^NSpid:.*\t1$", text, re.MULTILINE):
                    return int(status.parent.name)
        return None

    def wait_for_boot(self) -> None:
        def has_booted() -> bool:
            assert self.process.poll() is None, self.log.read_text()
            self.pid = self.init()
            return bool(self.pid) and self.run("systemctl is-system-running").stdout.strip() in ("running", "degraded")

        wait_for(f"{self.name} has booted", has_booted)

    def cut_power(self) -> None:
        if self.process.poll() is None:
            os.kill(self.init() or self.process.pid, signal.SIGKILL)
            self.process.wait(PATIENCE_SECONDS)
            must("ip", "link", "delete", self.link)

    def run(self, script: str) -> subprocess.CompletedProcess[str]:
        enter = ["nsenter", f"--target={self.pid}", "--mount", "--uts", "--ipc", "--net", "--pid", "--root"]
        return subprocess.run(
            [*enter, "env", "-i", *ENVIRONMENT, "bash", "-ec", "cd; " + script],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE_SECONDS,
            check=False,
        )

    def must(self, script: str) -> str:
        done = self.run(script)
        if done.returncode != 0:
            journal = self.run("journalctl --no-pager --unit rialto --lines 30").stdout
            raise AssertionError(f"{self.name}: {script}\n{done.stdout}{done.stderr}\n{journal}")
        return done.stdout

    def status(self) -> dict[str, Any]:
        lines = self.run("sudo rialto status --cluster --json").stdout.splitlines()
        return json.loads(lines[-1]) if lines else {}

    def set_up(self, lines: str) -> None:
        for file in (PACKAGE, WORK / "rialto", WORK / "rialto.secret"):
            shutil.copy(file, self.home)
        self.must(lines)


def wait_until_whole(hosts: list[Host]) -> None:
    def is_whole(host: Host) -> bool:
        status = host.status()
        names = sorted(node["name"] for node in status.get("nodes", []) if node["secure"])
        return bool(status.get("good")) and names == sorted(status["writers"]) == sorted(one.name for one in hosts)

    wait_for("all hosts are writers of a secure cluster", lambda: all(is_whole(host) for host in hosts))


def wait_for_key(client: Host, hosts: list[Host], is_valid: bool) -> float:
    """Returns the seconds until every node takes Alice's key, or refuses it."""

    def agrees(host: Host) -> bool:
        done = client.run(f"RIALTO_KEY_FILE=alice.key rialto instrument list --to {host.address}:7001")
        return done.returncode == 0 if is_valid else done.returncode != 0 and "key" in done.stderr

    began = time.monotonic()
    wait_for("all nodes know of the change", lambda: all(agrees(host) for host in hosts))
    return time.monotonic() - began


def main(stack: contextlib.ExitStack) -> None:
    section = PAGE.read_text().split("## Run a node as a service\n")[1].split("\n#")[0]
    once, on_each, on_any = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)[:3]
    assert len(on_each.splitlines()) <= 3 and not re.search("[;&]", on_each), "three commands a host"

    must("mount", "-t", "tmpfs", "tmpfs", WORK)
    must("ip", "link", "add", "br0", "up", "type", "bridge")
    subprocess.run(["bash", "-ec", once], cwd=WORK, check=True)
    hosts = [Host(stack, f"h{number}", f"10.0.0.{number}") for number in (1, 2, 3)]
    for host in hosts:
        host.wait_for_boot()

    first = hosts[0]
    first.set_up(on_each)
    waiting = first.run("sudo rialto status")
    assert waiting.returncode != 0 and "10.0.0.2" in waiting.stderr, waiting
    for host in hosts[1:]:
        host.set_up(on_each)
    wait_until_whole(hosts)
    say("a secure cluster, with three lines a host")

    first.must(on_any)
    added = wait_for_key(first, hosts, is_valid=True)
    first.must("sudo rialto instrument define BTC-USD --unfunded")
    first.must("RIALTO_KEY_FILE=alice.key rialto order place buy 1 --price 5 --client-id a --wait-final 10s")

    hosts[2].cut_power()
    hosts[2] = Host(stack, "h3", "10.0.0.3")
    hosts[2].wait_for_boot()
    hosts[2].set_up(on_each)
    wait_until_whole(hosts)
    wait_for_key(first, hosts, is_valid=True)
    hosts[2].must("sudo rialto order show --account 7 --client-id a")
    say("a server is replaced, and has the key and the order")

    hosts[2].must("sudo rialto account remove alice")
    removed = wait_for_key(first, hosts, is_valid=False)
    say(f"all nodes took a key after {added:.2f} s, and refused it {removed:.2f} s after its removal")
    assert max(added, removed) < KEY_SECONDS_MAX

    invited = Host(stack, "h4", "10.0.0.4")
    invited.wait_for_boot()
    shutil.copy(PACKAGE, invited.home)
    (invited.home / "rialto.invitation").write_text(first.must("sudo rialto invite --name n4"))
    (invited.home / "rialto").write_text("RIALTO_JOIN=/etc/default/rialto.invitation\n")
    invited.must(on_each.replace("rialto.secret", "rialto.invitation"))
    invited.name = "n4"
    wait_until_whole([*hosts, invited])
    first.must("sudo rialto expel n4")
    wait_for("the expelled node stays down", lambda: invited.run("systemctl is-failed rialto").returncode == 0)
    say("a host has joined by invitation; expelled, it is not restarted")
    say("good")


with contextlib.ExitStack() as everything:
    main(everything)
