"""A secure cluster in a temporary directory, made as docs/security.md says."""

import contextlib
import json
import re
import socket
import ssl
import threading

from cluster import FOUNDERS, Cluster
from programs import make_certificate, run
from signing import signed_query
from waiting import PATIENCE_SECONDS, wait_for

TLS = ("--tls-cert", "cert.pem", "--tls-key", "cert.key")


class Founders(Cluster):
    """Three founders, of which n1 serves HTTPS."""

    def __init__(self, program):
        super().__init__(program)
        self.secrets = []

    def found(self):
        self.write_genesis()
        make_certificate("first")
        self.add_key("admin", 0, "--scopes", "admin")
        common = ("--genesis", "genesis.json", "--keys", "keys")
        self.start("n1", "node", "--data", "n1", *common, "--http", "127.0.0.1:0", *TLS)
        for name in FOUNDERS[1:]:
            self.start(name, "node", "--data", name, *common, "--peer", self.address("n1"))
        self.wait_for_members(FOUNDERS)
        self.rialto("instrument", "define", "BTC-USD", "--unfunded", "--to", self.address("n1"), key="admin.key")
        wait_for("the gateway knows the instrument", lambda: self.curl("/api/v3/depth?symbol=BTCUSD")[0] == 200)
        for name in FOUNDERS[1:]:
            listing = ("instrument", "list", "--to", self.address(name))
            wait_for(f"{name} knows the instrument", lambda: "BTC-USD" in self.rialto(*listing, key="admin.key"))

    def start(self, name, *arguments, key=None):
        return super().start(name, *arguments, "--log-level", "debug", key=key)

    def statuses(self, names=FOUNDERS, key=None):
        return super().statuses(names, key or "admin.key")

    def status(self, name="n1"):
        return self.statuses([name])[0]

    def add_key(self, label, account, *options):
        """The key and its secret, once all nodes have it."""
        file = f"{label}.key"
        key = self.write_key(label, account, *options)[1:]
        self.secrets += key
        for address in (self.address(name) for name in FOUNDERS if name in self.processes):
            wait_for("it is read", lambda: self.run("status", "--to", address, key=file).returncode < 2)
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
        query = signed_query(key[1], parameters)
        self.secrets.append(query.rpartition("=")[2])
        return query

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
