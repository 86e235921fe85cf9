"""Three machines form a cluster with one command each, and by the manual's recipes: three_machines.py RIALTO"""

import contextlib
import json
import re
import secrets
import sys
import tempfile
import time
from functools import partial
from pathlib import Path

from network import Machine, Switch, Terminal
from waiting import wait_for

REPOSITORY = Path(__file__).absolute().parents[3]
PEER = "peer --every 500ms"
# Prints the status of an HTTP request with a demo key, or 0 if nothing listens.
REQUEST = """
import http.client, sys
connection = http.client.HTTPConnection(sys.argv[1])
try:
    connection.request("POST" if "Stream" in sys.argv[2] else "GET", sys.argv[2], headers={"X-MBX-APIKEY": "demo-7"})
    print(connection.getresponse().status)
except ConnectionRefusedError:
    print(0)
"""


def found(pattern: str, peer: Terminal, after: int = 0) -> str:
    """Waits until the peer has printed the pattern, and returns its group."""

    def search() -> re.Match | None:
        assert peer.process.poll() is None, f"{peer.log.name} has ended"
        return re.search(pattern, peer.text[after:])

    return wait_for(f"{peer.log.name} has '{pattern}'", search, pause_seconds=0.02)[1]


def name(peer: Terminal) -> str:
    return found(r"(?m)^(\S+) (?:creates|found|joins|resumes)", peer)


def line_of(peer: Terminal) -> str:
    return found(r"rialto peer --join (\S+)\n", peer)


def trades(*peers: Terminal) -> None:
    """Waits for a new final order of each."""
    for peer, length in [(peer, len(peer.text)) for peer in peers]:
        found(r"(order \S+ (?:buy|sell) \S+ at [\d.]+)\n", peer, after=length)


def agree(machine: Machine, count: int, options: str = "") -> None:
    """Waits until this many members answer a command on the machine, and have the same book."""

    def is_so() -> bool:
        done = machine.run("env", *options.split(), machine.program, "status", "--cluster", "--json")
        return done.returncode == 0 and len(json.loads(done.stdout)["members"]) == count

    wait_for(f"{count} members agree, seen from {machine.host}", is_so, pause_seconds=0.2)


def leave(peer: Terminal) -> None:
    own = name(peer)
    peer.interrupt()
    assert peer.exit_code() == 0 and f"{own} left the cluster\n" in peer.text, peer.text


def one_command_each(a: Machine, b: Machine, c: Machine) -> list[Terminal]:
    line = line_of(first := a.start(f"{PEER} --share"))
    assert line.startswith(f"rialto-peers:{a.host}:7001/")
    peers = [first, b.start(f"{PEER} --join {line}"), c.start(f"{PEER} --join", typed=line + "\n")]
    start = time.monotonic()
    trades(*peers)
    print(f"all three had a final order {time.monotonic() - start:.2f} s after the last start")
    for peer in peers:
        found(r"fill.* (?:from|to) (n1|lab-\w+)", peer)
    assert len({name(peer) for peer in peers}) == len({found(r"as account (\d+)", peer) for peer in peers}) == 3
    secret = line.split("/")[1]
    assert secret not in Path(f"/proc/{peers[1].process.pid}/cmdline").read_text()
    holders = [path.name for path in b.folder.rglob("*") if path.is_file() and secret.encode() in path.read_bytes()]
    assert holders == ["cluster.secret"], holders
    assert not any("warning" in peer.text for peer in peers)
    return peers


def commands_need_no_options(machines: list[Machine], peers: list[Terminal]) -> None:
    for machine in machines:
        agree(machine, 3)
    machine = machines[1]
    for words in ("book", "trades", "top --once", "cluster status", "diff", f"status --to {name(peers[2])}"):
        # A verdict may be "behind" for a moment.
        wait_for(f"`rialto {words}` works", partial(machine.succeeds, words))
    assert "final" in machine.rialto("order place buy 0.5 --price 100 --account 7")
    further = machine.start(PEER)
    trades(further)
    agree(machines[2], 4)
    leave(further)


def a_stranger_gets_nothing(stranger: Machine, a: Machine, first: Terminal) -> None:
    node = f"{a.host}:7001"
    assert "needs a key" in stranger.rialto(f"book --to {node}", code=2)
    assert "asks for a key" in stranger.rialto(f"node --data open --insecure --peer {node}", code=2)
    assert "another cluster secret" in stranger.rialto(f"peer --join rialto-peers:{node}/{'0' * 48}", code=2)
    assert not (stranger.folder / "rialto-cluster").exists()
    port = found(r"page http://127.0.0.1:(\d+)/", first)

    def status(machine: Machine, host: str, path: str) -> int:
        return int(machine.run(sys.executable, "-c", REQUEST, f"{host}:{port}", path).stdout)

    assert status(stranger, a.host, "/") == 0
    assert status(a, "127.0.0.1", "/") == 200
    assert status(a, "127.0.0.1", "/api/v3/userDataStream") == 401


def a_pulled_cable(c: Machine, peers: list[Terminal]) -> None:
    c.set_cable(False)
    peers[0].prints(f"{name(peers[2])} is unreachable")
    peers[2].prints("no quorum")
    trades(*peers[:2])
    c.set_cable(True)
    trades(*peers)
    agree(c, 3)


def a_changed_address(a: Machine, b: Machine, newcomer: Machine, peers: list[Terminal]) -> None:
    old = a.host
    a.set_address("10.0.0.9")
    # The new link may replace the old one before a peer misses that, so no peer need print a line.
    addresses = b.folder / "rialto-cluster" / name(peers[1]) / "addresses"
    wait_for("the new address is stored", lambda: a.host in addresses.read_text())
    trades(*peers)
    agree(b, 3)
    line = line_of(further := b.start(f"{PEER} --share"))
    assert f"{a.host}:" in line and f"{old}:" not in line, line
    (newcomer.folder / "line").touch(mode=0o600)
    (newcomer.folder / "line").write_text(further.text)
    trades(last := newcomer.start(f"{PEER} --join line"))
    leave(last)
    leave(further)


def restarts_and_leaves(machines: list[Machine], peers: list[Terminal]) -> None:
    a, b, _ = machines
    leave(peers[0])
    assert not (a.folder / "rialto-cluster/n1").exists()
    agree(b, 2)
    trades(again := a.start(PEER))
    peers = [again, *peers[1:]]
    names = [name(peer) for peer in peers]
    for peer in peers:
        peer.process.kill()
        peer.exit_code()
    peers = [machine.start(PEER) for machine in machines]
    trades(*peers)
    assert [name(peer) for peer in peers] == names
    agree(a, 3)
    for peer in peers:
        peer.interrupt()
    assert [peer.exit_code() for peer in peers] == [0, 0, 0]
    stayed = [machine for machine, peer in zip(machines, peers, strict=True) if "left the cluster\n" not in peer.text]
    peers = [machine.start(PEER) for machine in stayed]
    trades(*peers)
    agree(stayed[0], len(stayed))
    assert "100.00" in stayed[0].rialto("order show --account 7")
    for machine in machines:
        machine.rialto("cluster down --remove")
        assert not (machine.folder / "rialto-cluster").exists()


def an_open_cluster_is_shared(a: Machine, b: Machine) -> None:
    a.rialto("cluster up --nodes 2")
    a.cleanup.callback(a.succeeds, "cluster down --remove")
    a.rialto("instrument define BTC-USD")
    a.rialto("order place buy 0.5 --price 123 --account 7")
    a.rialto("cluster down")
    line = line_of(first := a.start(f"{PEER} --share"))
    a.rialto("cluster up")
    trades(first, b.start(f"{PEER} --join {line}"))
    agree(b, 3)
    assert "123.00" in b.rialto("order show --account 7")
    for machine in (a, b):
        machine.rialto("cluster down --remove")


def the_manuals_nodes(machines: list[Machine]) -> None:
    def lines(page: str) -> list[str]:
        text = (REPOSITORY / page).read_text()
        text = re.sub(r"--peer 10\.0\.0\.([123])", lambda found: f"--peer {machines[int(found[1]) - 1].host}", text)
        return re.findall(r"(?m)^rialto (node .*)$", text)

    secret = secrets.token_hex(32)
    (same,) = lines("README.md")
    for machine, host in zip(machines, "abc", strict=True):
        machine.set_name(host)
        same = same.replace(f"--peer {host} ", f"--peer {machine.host} ")
        (machine.folder / "secret").touch(mode=0o600)
        (machine.folder / "secret").write_text(secret)
    (by_address,) = lines("docs/machines.md")
    for words, data in ((by_address.replace("--data data", "--data other"), "other"), (same, "data")):
        nodes = [machine.start(words) for machine in machines]
        agree(machines[0], 3, f"RIALTO_DATA={data}")
        for node in nodes:
            node.interrupt()
            assert node.exit_code() == 0, node.text


def main(program: str) -> None:
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder), contextlib.ExitStack() as cleanup:
        switch = Switch(cleanup)
        a, b, c, d = (Machine(cleanup, switch, number, program) for number in range(1, 5))
        # Machines from one image have the same name.
        for machine in (a, b, c, d):
            machine.set_name("lab")
        try:
            peers = one_command_each(a, b, c)
            commands_need_no_options([a, b, c], peers)
            a_stranger_gets_nothing(d, a, peers[0])
            a_pulled_cable(c, peers)
            a_changed_address(a, b, d, peers)
            restarts_and_leaves([a, b, c], peers)
            an_open_cluster_is_shared(a, b)
            the_manuals_nodes([a, b, c])
        except BaseException:
            for log in sorted(Path().glob("*.log")):
                print(f"--- {log}", *log.read_text().splitlines()[-15:], sep="\n", file=sys.stderr)
            raise


if __name__ == "__main__":
    main(str(Path(sys.argv[1]).absolute()))
