"""An admin manages the cluster's keys over HTTPS."""

import base64
import http.client
import json
import ssl
import time
import urllib.parse
from pathlib import Path

from programs import run
from signing import signed_query
from waiting import PATIENCE_SECONDS

KEYS = "/rialto/v1/keys"
ORDER = {"symbol": "BTCUSD", "side": "BUY", "type": "LIMIT", "timeInForce": "GTC", "quantity": "1", "price": "1"}


class Session:
    """One connection to the gateway of n1."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.admin = Path("admin.key").read_text().split()[:2]
        trust = ssl.create_default_context(cafile="cert.pem")
        self.https = http.client.HTTPSConnection(cluster.said["n1"]["http"], timeout=PATIENCE_SECONDS, context=trust)

    def send(self, method, path, name, signed):
        self.https.request(method, f"{path}?{signed}", headers={"X-MBX-APIKEY": name})
        answer = self.https.getresponse()
        if path == KEYS and answer.status == 200:
            assert answer.headers["Cache-Control"] == "no-store" and "X-Rialto-Warning" not in answer.headers
        return json.load(answer)

    def ask(self, method, path=KEYS, by=None, /, **parameters):
        key = by or self.admin
        # In microseconds, so that two equal requests never look like a replay.
        query = signed_query(key[1], {"timestamp": time.time_ns() // 1000, **parameters})
        return self.send(method, path, key[0], query)


def keys_over_https(cluster):
    session = Session(cluster)
    terms = {"label": "bot", "account": 72, "comment": "für Zoë", "ordersPerSecond": 9, "openOrders": 8, "sockets": 7}
    wrong = {"label": "?", "account": -1, "scopes": "pay", "sockets": 0, "comment": "c" * 201, "publicKey": "", "x": 1}
    for name, value in wrong.items():
        assert f"'{name}'" in session.ask("POST", **{**terms, "scopes": "read", name: value})["msg"], name
    signed = cluster.sign(session.admin, scopes="read,orders", **terms)
    added = session.send("POST", KEYS, session.admin[0], signed)
    assert terms.items() <= added.items() and len(added["storedBy"]) >= 2, added
    assert session.send("POST", KEYS, session.admin[0], signed)["code"] == -1022
    bot = [added["key"], added["secret"]]
    cluster.secrets += bot
    (listed,) = session.ask("GET", account=72)["keys"]
    assert listed.items() <= added.items() and "secret" not in listed

    assert session.ask("POST", "/api/v3/order", bot, finalWithin=10_000, **ORDER)["status"] == "NEW"
    assert len(session.ask("DELETE", "/api/v3/openOrders", bot, finalWithin=10_000, symbol="BTCUSD")) == 1
    payment = {"type": "PAYMENT", "id": "p", "asset": "USD", "amount": 1, "toAccount": 8}
    assert session.ask("POST", "/rialto/v1/transfers", bot, **payment)["code"] == -2015
    rights = session.ask("GET", "/sapi/v1/account/apiRestrictions", bot)
    assert rights["enableSpotAndMarginTrading"] and not rights["enableInternalTransfer"]
    assert session.ask("GET", "/api/v3/account", bot)["canTrade"]
    assert all(session.ask(method, KEYS, bot)["code"] == -2015 for method in ("GET", "POST", "DELETE"))

    assert "itself" in session.ask("DELETE", key=session.admin[0])["msg"]
    assert "no such key" in session.ask("DELETE", key="bot")["msg"]
    assert session.ask("DELETE", key=bot[0])["removed"]
    assert session.ask("GET", "/api/v3/account", bot)["code"] == -2015
    lines = [line for line in Path("n1.log").read_text().splitlines() if added["fingerprint"] in line]
    assert len(lines) == 2 and all("admin" in line for line in lines), lines


def a_public_key(cluster):
    session = Session(cluster)
    run("openssl", "genpkey", "-algorithm", "ed25519", "-out", "private.pem")
    public = run("openssl", "pkey", "-in", "private.pem", "-pubout").stdout
    terms = {"label": "signer", "account": 71, "scopes": "orders"}
    assert "private key" in session.ask("POST", publicKey=Path("private.pem").read_text(), **terms)["msg"]
    added = session.ask("POST", publicKey=public, **terms)
    assert (added["kind"], added["secret"]) == ("ed25519", None), added
    for secret in ("", public, public.split("\n")[1]):
        assert session.ask("POST", "/api/v3/order", (added["key"], secret), **ORDER)["code"] == -1022

    def in_all_spellings(method, path, **parameters):
        times = {"timestamp": time.time_ns() // 1000, "recvWindow": 60_000, "finalWithin": 10_000}
        query = urllib.parse.urlencode({**times, **parameters})
        Path("query").write_text(query)
        run("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", "private.pem", "-in", "query", "-out", "signature")
        text = base64.b64encode(Path("signature").read_bytes()).decode()
        spellings = (urllib.parse.quote_plus(text), text, "".join(f"%{ord(digit):02x}" for digit in text))
        return [session.send(method, path, added["key"], f"{query}&signature={one}") for one in spellings]

    assert len({answer["orderId"] for answer in in_all_spellings("POST", "/api/v3/order", **ORDER)}) == 1
    first, *replays = in_all_spellings("DELETE", "/api/v3/openOrders", symbol="BTCUSD")
    assert len(first) == 1 and [answer["code"] for answer in replays] == [-1022, -1022]


def a_thousand_keys(cluster):
    """Prints the times, and does not judge them."""
    session = Session(cluster)
    start = time.monotonic()
    for account in range(1001, 2001):
        added = session.ask("POST", label="web", account=account, scopes="read,orders")
        assert "code" not in session.ask("GET", "/api/v3/rateLimit/order", (added["key"], added["secret"]))
    middle = time.monotonic()
    add = ("account", "add", "web", "--account", "2001-3000", "--scopes", "read,orders", "--to", cluster.address("n1"))
    assert len(cluster.rialto(*add, key="admin.key").splitlines()) == 1000
    print(f"1,000 keys: {middle - start:.1f} s one by one over HTTPS, {time.monotonic() - middle:.1f} s by one command")
    assert [key["account"] for key in session.ask("GET")["keys"] if key["label"] == "web"] == list(range(1001, 3001))
