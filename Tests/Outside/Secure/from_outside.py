"""What a secure cluster shows to other people's tools, and to whoever runs its commands."""

import contextlib
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from authors import who_changed_what
from cluster import FOUNDERS
from founders import TLS, Founders, relay
from programs import make_certificate, run
from shared_keys import a_public_key, a_thousand_keys, keys_over_https
from waiting import PATIENCE_SECONDS, wait_for

ORDER = {"symbol": "BTCUSD", "side": "BUY", "type": "LIMIT", "timeInForce": "GTC", "quantity": "1", "price": "1"}


def shake(address, *options):
    """What `openssl s_client` says, and whether it has got a session. It offers whatever it is told to."""
    done = run("openssl", "s_client", "-connect", address, *options)
    return done.returncode == 0, done.stdout + done.stderr


def versions_and_ciphers(cluster):
    node, gateway = cluster.address("n1"), cluster.said["n1"]["http"]
    anything = ("-cipher", "ALL:@SECLEVEL=0")
    for address, good in ((node, {"1_3"}), (gateway, {"1_2", "1_3"})):
        for version in ("1", "1_1", "1_2", "1_3"):
            is_made, text = shake(address, f"-tls{version}", *anything)
            assert is_made == (version in good), (address, version, text)
            assert is_made or "alert protocol version" in text, text
        assert not shake(address, "-tls1_3", "-ciphersuites", "TLS_AES_128_CCM_8_SHA256")[0]
    is_made, text = shake(gateway, "-tls1_2", "-cipher", "ALL:eNULL:!ECDHE+AESGCM:!ECDHE+CHACHA20:@SECLEVEL=0")
    assert not is_made and "handshake failure" in text, text
    assert "Rialto node" in shake(node)[1]


def the_certificate_that_was_given(cluster):
    def is_served():
        return Path("cert.pem").read_text().strip() in shake(cluster.said["n1"]["http"])[1]

    assert is_served()
    assert cluster.curl("/api/v3/ping", "--tls-max", "1.2")[:2] == (200, {})
    assert "<title>Rialto" in cluster.curl("/")[1]
    status, body, _ = cluster.curl("/api/v3/ping", scheme="http")
    assert status == 400 and "https://" in body["msg"], body
    make_certificate("renewed")
    wait_for("the renewed certificate is served", is_served)

    def states():
        return {node["state"] for node in cluster.curl("/rialto/v1/cluster")[1]["members"]}

    # A node that takes 1.5 s to answer is unreachable in that picture.
    wait_for("the gateway reaches all nodes", lambda: states() == {"up"})


def an_expired_certificate(cluster):
    done = run(*"openssl x509 -in cert.pem -key cert.key -days -1 -out expired.pem".split())
    assert done.returncode == 0, done.stderr
    os.replace("expired.pem", "cert.pem")
    wait_for("it is logged", lambda: "expired on" in Path("n1.log").read_text())
    status, body, _ = cluster.curl("/rialto/v1/ready", "--insecure")
    assert status == 503 and "expired on" in body["msg"], body
    assert "\nrialto_certificate_invalid 1\n" in cluster.curl("/metrics", "--insecure")[1]
    assert "expired on" in cluster.curl("/rialto/v1/status", "--insecure")[1]["certificate_fault"]
    make_certificate("valid")
    wait_for("a valid one is served", lambda: "the certificate is valid now" in Path("n1.log").read_text())
    assert "\nrialto_certificate_invalid 0\n" in cluster.curl("/metrics")[1]


def somebody_in_between(cluster):
    with relay(cluster.address("n1")) as address:
        assert "ends TLS" in cluster.rialto("status", "--to", address, key="admin.key", code=2)


def commands_with_and_without_keys(cluster):
    cluster.add_key("trader", 7)
    cluster.add_key("reader", 7, "--scopes", "read")
    place = ("order", "place", "buy", "1", "BTC-USD", "--price", "2", "--to", cluster.address("n2"))
    assert "RIALTO_KEY_FILE" in cluster.rialto(*place, code=2)
    assert "scope orders" in cluster.rialto(*place, key="reader.key", code=1)
    assert "account 7" in cluster.rialto(*place, "--account", "8", key="trader.key", code=1)
    placed = json.loads(cluster.rialto(*place, "--json", key="trader.key"))["id"]
    shown = cluster.rialto("order", "show", placed, "--to", cluster.address("n2"), "--json", key="reader.key")
    assert json.loads(shown)["account"] == 7, shown
    cluster.add_key("blind", 7, "--scopes", "trade")
    cluster.rialto("order", "cancel", placed, "--to", cluster.address("n2"), key="blind.key")
    at = ("--to", cluster.address("n2"), "--wait-final", "60s")
    legs = ("sell", "1", "BTC-USD", "--price", "9000000", "--trail", "20%")
    cluster.rialto("order", "oco", *legs, "--client-id", "exit", *at, key="blind.key")
    cluster.rialto("order", "cancel", "--client-id", "exit", *at, key="blind.key")
    assert "cancelled" in cluster.rialto("order", "show", "--client-id", "exit", *at[:2], key="reader.key")
    cluster.rialto("order", "cancel", "--client-id", "unknown", *at, key="blind.key", code=1)
    cluster.rialto("order", "cancel", "--client-id", "future", "--in-advance", *at, key="blind.key")
    gateway = ("gateway", "--http=127.0.0.1:0", "--to", cluster.address("n2"))
    assert "scope admin" in cluster.rialto(*gateway, key="trader.key", code=2)
    assert "scope admin" in cluster.rialto("invite", "--name=x", "--to", cluster.address("n2"), key="trader.key", code=2)


def signed_requests(cluster):
    key, reader = cluster.add_http_key("bot", 20), cluster.add_http_key("viewer", 20, "--scopes", "read")
    cluster.start("front", "gateway", "--keys=keys", "--http=127.0.0.1:0", *TLS, "--to", cluster.address("n2"), key="admin.key")
    for bad, code in (((key[0], "guess"), -1022), (reader, -2015), (("demo-20", "demo-20"), -2015)):
        assert cluster.ask("POST", "order", bad, cluster.sign(bad, **ORDER))[1]["code"] == code, bad
    assert cluster.refusals("rialto_http_refusals_total", "signature") == 1

    recorded = cluster.sign(key, **ORDER)
    first = cluster.ask("POST", "order", key, recorded)[1]["orderId"]
    wait_for("the gateway in front has a node", lambda: cluster.curl("/rialto/v1/ready", at="front")[0] == 200)
    for gateway in ("n1", "front"):
        assert cluster.ask("POST", "order", key, recorded, at=gateway)[1]["orderId"] == first, gateway
    other = cluster.add_http_key("other", 21)
    assert cluster.ask("DELETE", "order", other, cluster.sign(other, symbol="BTCUSD", orderId=first))[0] == 400
    recorded = cluster.sign(key, symbol="BTCUSD")
    assert len(cluster.ask("DELETE", "openOrders", key, recorded)[1]) == 1
    assert cluster.ask("POST", "order", key, cluster.sign(key, **ORDER))[0] == 200
    assert cluster.ask("DELETE", "openOrders", key, recorded)[1]["code"] == -1022
    assert cluster.ask("DELETE", "openOrders", key, recorded, at="front")[1]["code"] == -1007
    cluster.stop("front")


def follow(cluster, key, stack):
    """The status with which a stream of the account's orders begins, and its socket."""
    connection = stack.enter_context(cluster.connect())
    query = cluster.sign(key, orders="true", apiKey=key[0])
    connection.sendall(f"GET /rialto/v1/events?{query} HTTP/1.1\r\nHost: node\r\n\r\n".encode())
    return int(connection.recv(65536).split()[1]), connection


def limits_and_removal(cluster):
    key = cluster.add_http_key("small", 30, "--open-orders", "2", "--sockets", "1")
    answers = [cluster.ask("POST", "order", key, cluster.sign(key, **ORDER, newClientOrderId=name)) for name in "abc"]
    assert [answer[0] for answer in answers] == [200, 200, 429], answers
    assert "2 open orders" in answers[2][1]["msg"] and "Retry-After: 1" in answers[2][2], answers[2]
    assert cluster.refusals("rialto_refusals_total", "open_orders") == 1
    with contextlib.ExitStack() as stack:
        status, stream = follow(cluster, key, stack)
        assert (status, follow(cluster, key, stack)[0]) == (200, 429)
        cluster.rialto("account", "remove", "small", "--keys", "keys")
        wait_for("the stream of a key that is gone ends", lambda: not stream.recv(65536))
    assert cluster.ask("GET", "account", key, cluster.sign(key))[1]["code"] == -2015


def the_file_of_keys(cluster):
    def add(number):
        cluster.rialto("account", "add", f"many{number}", "--account", "9", "--keys", "keys", "--comment", "one of 8")

    with open("keys", "a") as file:
        file.write("# written by hand\n")
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(add, range(8)))
    cluster.rialto("account", "remove", "many0", "--keys", "keys")
    good = Path("keys").read_text()
    assert "# written by hand" in good and good.count("# one of 8") == 7 and os.stat("keys").st_mode & 0o77 == 0
    listed = cluster.rialto("account", "list", "--keys", "keys")
    assert "many7" in listed and Path("admin.key").read_text().split()[1] not in listed
    with open("keys", "a") as file:
        file.write("half a-secret\n")
    cluster.secrets.append("a-secret")
    wait_for("a broken file is logged", lambda: "2 words" in Path("n1.log").read_text())
    assert cluster.status()["secure"]
    # In one step: a node that read the file while it is empty would know no key.
    Path("keys.new").touch(0o600)
    Path("keys.new").write_text(good)
    os.replace("keys.new", "keys")


def joining_and_expelling(cluster):
    uninvited = ("node", "--data", "n5", "--genesis", "genesis.json", "--peer", cluster.address("n1"))
    assert "rialto invite" in cluster.rialto(*uninvited, code=2)
    line = cluster.rialto("invite", "--name", "n4", "--expires", "1h", "--data", "n2").strip()
    secret = line[8:48]
    cluster.secrets.append(secret)
    assert secret not in cluster.rialto("node", "--data", "n4", "--join", line[:-9], code=2)
    cluster.start("n4", "node", "--data", "n4", "--join", line, "--keys", "keys")
    assert secret.encode() not in Path(f"/proc/{cluster.processes['n4'].pid}/cmdline").read_bytes()
    cluster.wait_for_members((*FOUNDERS, "n4"))
    assert "has used the invitation" in cluster.rialto("node", "--data", "second", "--join", line, code=2)

    cluster.stop("n4")
    cluster.start("n4", "node", "--data", "n4", "--keys", "keys")
    cluster.wait_for_members((*FOUNDERS, "n4"))
    assert cluster.status("n4")["secure"]
    assert "the members are" in cluster.rialto("expel", "n4", "--data", "n1")
    assert cluster.processes["n4"].wait(PATIENCE_SECONDS) == 2
    # `expel` has waited for n1 alone, and n4 may ask any member.
    cluster.wait_for_members(FOUNDERS)
    assert "was expelled" in cluster.rialto("node", "--data", "n4", "--join", line, code=2)
    cluster.wait_for_members(FOUNDERS)


def a_forgotten_flag(cluster):
    cluster.stop("n3")
    cluster.start("n3", "node", "--data=n3", "--genesis=genesis.json", "--keys=keys", "--peer", cluster.address("n1"))
    assert cluster.status("n3")["secure"]


def no_secret_in_a_log(cluster):
    logs = "".join(path.read_text() for path in Path().glob("*.log"))
    assert "refused: " in logs and "the gateway has refused: " in logs
    assert [secret for secret in cluster.secrets if secret in logs] == []


def main(program):
    with Founders(program) as cluster:
        for case in (
            versions_and_ciphers,
            the_certificate_that_was_given,
            an_expired_certificate,
            somebody_in_between,
            commands_with_and_without_keys,
            signed_requests,
            who_changed_what,
            limits_and_removal,
            the_file_of_keys,
            keys_over_https,
            a_public_key,
            a_thousand_keys,
            joining_and_expelling,
            a_forgotten_flag,
            no_secret_in_a_log,
        ):
            case(cluster)
            print("good:", case.__name__.replace("_", " "), flush=True)


main(sys.argv[1])
