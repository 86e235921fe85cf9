"""A cluster whose nodes and gateways may run different programs, and may be open or secure."""

from collections.abc import Sequence
from typing import Any, Self

from cluster import FOUNDERS, Cluster
from raw import ask, signed
from waiting import wait_for

ACCOUNTS = (1, 2, 3, 4)
ORDER = {"symbol": "BTCUSD", "type": "LIMIT", "timeInForce": "GTC", "quantity": "1"}
ADMIN_KEY = "admin.key"
SECURE = ("--secure", "--keys", "keys")


class MixedCluster(Cluster):
    """Three members that know BTC-USD. One program founds them, and others come to work beside it."""

    def __init__(self, program: str, is_secure: bool) -> None:
        super().__init__(program)
        # What commands and new processes are, unless a call says otherwise.
        self.is_secure = is_secure

    def found(self) -> None:
        self.write_genesis()
        self.write_key("admin", 0, "--scopes", "admin")
        self.keys = {a: self.write_key(f"a{a}", a, "--scopes", "read,trade") for a in ACCOUNTS}
        self.set_secure(self.is_secure)
        for name in FOUNDERS:
            self.start_member(name)
        self.wait_for_members()
        self.rialto("instrument", "define", "BTC-USD", "--unfunded", at="n1")
        wait_for("BTC-USD", lambda: all("BTC" in self.rialto("instrument", "list", at=name) for name in FOUNDERS))

    def set_secure(self, is_secure: bool) -> None:
        self.is_secure = is_secure
        self.default_key = ADMIN_KEY if is_secure else None
        self.launcher = () if is_secure else ("env", "RIALTO_INSECURE=true")

    def secured(self) -> Self:
        """The same cluster, for a call that presents the admin key or starts a secure process."""
        other = self.using(self.program)
        other.set_secure(True)
        return other

    def start_member(self, name: str) -> None:
        self.start_founder(name, *(SECURE if self.is_secure else ()))

    def start_observer(self, name: str, *more: str) -> None:
        listen = self.address(name) if name in self.said else "127.0.0.1:0"
        peers = (f"--peer={self.address(member)}" for member in FOUNDERS)
        options = (*(SECURE if self.is_secure else ()), *more)
        self.start(name, "node", "--observe", "--data", name, "--listen", listen, *peers, *options)

    def start_gateway(self, name: str, nodes: Sequence[str], *more: str) -> str:
        """Returns its HTTP address, which it keeps through a restart."""
        listen = self.said[name]["http"] if name in self.said else "127.0.0.1:0"
        options = ("--to", ",".join(map(self.address, nodes)), *(SECURE if self.is_secure else ("--keys", "keys")))
        http: str = self.start(name, "gateway", "--http", listen, *options, *more)["http"]
        depth = b"GET /api/v3/depth?symbol=BTCUSD HTTP/1.1\r\nHost: node\r\n\r\n"
        wait_for("the gateway knows the instrument", lambda: ask(http, depth)[0] == 200)
        return http

    def request(self, account: int, method: str, path: str, **parameters: Any) -> bytes:
        key = self.keys[account]
        return signed(method, path, key.name, parameters, key.secret)
