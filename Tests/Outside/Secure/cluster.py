"""A secure cluster in a temporary directory, made as docs/security.md says."""

import contextlib
import hmac
import json
import os
import re
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse
from pathlib import Path

# Ends a test that hangs; it judges nothing.
PATIENCE_SECONDS = 120
FOUNDERS = ("n1", "n2", "n3")
TLS = ("--tls-cert", "cert.pem", "--tls-key", "cert.key")


def wait_for(what, is_so):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (answer := is_so()):
        assert time.monotonic() < deadline, f"not within {PATIENCE_SECONDS} s: {what}"
        time.sleep(0.05)
    return answer


def run(*command, key=None):
    environment = {**os.environ, "RIALTO_KEY_FILE": key or ""}
    return subprocess.run(
        command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_SECONDS
    )


def make_certificate(name):
    done = run(
        *"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1".split(),
        *("-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "cert.key", "-out", "cert.pem"),
    )
    assert done.returncode == 0, done.stderr


class Cluster:
    """Three founders, of which n1 serves HTTPS."""

    def __init__(self, program):
        self.program = program
        self.processes = {}
        self.said = {}
        self.secrets = []

    def found(self):
        members = [f"--member={name}={self.rialto('key', name).strip()}" for name in FOUNDERS]
        self.rialto("genesis", *members)
        make_certificate("first")
        self.add_key("admin", 0, "--scopes", "admin")
        common = ("--secure", "--genesis", "genesis.json", "--keys", "keys")
        self.start("n1", "node", "--data", "n1", *common, "--http", "127.0.0.1:0", *TLS)
        for name in FOUNDERS[1:]:
            self.start(name, "node", "--data", name, *common, "--peer", self.address("n1"))
        self.wait_for_members(FOUNDERS)
        self.rialto("instrument", "define", "BTC-USD", "--to", self.address("n1"), key="admin.key")
        wait_for("the gateway knows the instrument", lambda: self.curl("/api/v3/depth?symbol=BTCUSD")[0] == 200)
        for name in FOUNDERS[1:]:
            listing = ("instrument", "list", "--to", self.address(name))
            wait_for(f"{name} knows the instrument", lambda: "BTC-USD" in self.rialto(*listing, key="admin.key"))

    def rialto(self, *arguments, key=None, code=0):
        """What a command prints: its result, or its error if it is to fail."""
        done = run(self.program, *arguments, key=key)
        assert done.returncode == code, (arguments, done)
        return done.stdout if code == 0 else done.stderr + done.stdout

    def start(self, name, *arguments, key=None):
        with open(f"{name}.log", "a") as log:
            self.processes[name] = subprocess.Popen(
                [self.program, *arguments, "--json", "--log-level", "debug"],
                env={**os.environ, "RIALTO_KEY_FILE": key or ""},
                stdout=subprocess.PIPE,
                stderr=log,
            )
        line = self.processes[name].stdout.readline()
        assert line, Path(f"{name}.log").read_text()
        self.said[name] = json.loads(line)

    def stop(self, name):
        with self.processes.pop(name) as process:
            process.terminate()

    def address(self, name):
        return self.said[name]["address"]

    def status(self, name="n1"):
        done = run(self.program, "status", "--to", self.address(name), "--json", key="admin.key")
        return json.loads(done.stdout)["nodes"][0]

    def wait_for_members(self, names):
        def is_so(status):
            return sorted(status["members"]) == list(names) and status["ready"]

        for name in names:
            wait_for(f"the members at {name} are {names}", lambda: is_so(self.status(name)))

    def add_key(self, label, account, *options):
        """The key and its secret, once all nodes have it."""
        file = f"{label}.key"
        self.rialto("account", "add", label, "--account", str(account), "--keys", "keys", "--out", file, *options)
        key = Path(file).read_text().split()[:2]
        self.secrets += key
        for address in (self.address(name) for name in FOUNDERS if name in self.processes):
            wait_for("it is read", lambda: run(self.program, "status", "--to", address, key=file).returncode < 2)
        return key

    def add_http_key(self, label, account, *options):
        """A key that may read, once the gateway of n1 has it, too: that is told after its node."""
        key = self.add_key(label, account, *options)
        wait_for("the gateway has the key", lambda: self.ask("GET", "rateLimit/order", key, self.sign(key))[0] == 200)
        return key

    def curl(self, path, *options, at="n1", scheme="https"):
        """Status, body and headers."""
        url = f"{scheme}://{self.said[at]['http']}{path}"
        done = run("curl", "--silent", "--show-error", "--include", "--cacert", "cert.pem", *options, url)
        assert done.returncode == 0, done.stderr
        head, body = done.stdout.split("\n\n", 1)
        return int(head.split()[1]), json.loads(body) if "application/json" in head else body, head

    def sign(self, key, **parameters):
        query = urllib.parse.urlencode({"timestamp": time.time_ns() // 10**6, "recvWindow": 60_000, **parameters})
        signature = hmac.new(key[1].encode(), query.encode(), "sha256").hexdigest()
        self.secrets.append(signature)
        return f"{query}&signature={signature}"

    def ask(self, method, path, key, query, at="n1"):
        return self.curl(f"/api/v3/{path}?{query}", "-X", method, "-H", f"X-MBX-APIKEY: {key[0]}", at=at)

    def refusals(self, metric, reason):
        return int(re.search(rf'^{metric}{{reason="{reason}"}} (\d+)$', self.curl("/metrics")[1], re.MULTILINE)[1])

    def connect(self):
        """A TLS socket to the gateway of n1."""
        plain = socket.create_connection(self.said["n1"]["http"].split(":"), PATIENCE_SECONDS)
        return ssl.create_default_context(cafile="cert.pem").wrap_socket(plain, server_hostname="127.0.0.1")


@contextlib.contextmanager
def relay(target):
    """The address of somebody in between, with his own certificate. He passes on all that one client says."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain("cert.pem", "cert.key")
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.check_hostname, client.verify_mode = False, ssl.CERT_NONE

    def serve(listener):
        with contextlib.suppress(OSError):
            near = server.wrap_socket(listener.accept()[0], server_side=True)
            far = client.wrap_socket(socket.create_connection(target.split(":")))
            with near, far:
                near.settimeout(0.01)
                far.settimeout(0.01)
                while True:
                    for source, sink in ((near, far), (far, near)):
                        with contextlib.suppress(TimeoutError):
                            if not (data := source.recv(65536)):
                                return
                            sink.sendall(data)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, args=(listener,), daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
