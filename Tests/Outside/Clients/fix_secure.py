"""Over FIX with TLS, a secure cluster enforces keys, scopes, limits and freezes, and reveals no secret."""

import contextlib
import json
import secrets
import ssl
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from fix_client import timestamp
from fix_cluster import FIXCluster, Market, numbers, run
from fix_socket import Socket
from programs import make_certificate, output
from signing import Key, demo_key
from waiting import wait_for

OPTIONS = ("--cluster-secret=secret", "--tls-cert=cert.pem", "--tls-key=cert.key", "--log-level=debug")


def openssl(arguments):
    return output("openssl", *arguments.split())


class SecureCluster(FIXCluster):
    """A node, and a gateway in front of it."""

    def found(self):
        make_certificate("rialto")
        self.tls = ssl.create_default_context(cafile="cert.pem")
        Path("secret").touch(0o600)
        Path("secret").write_text(secrets.token_hex(32))
        self.write_genesis(["n1"])
        node = self.serve("n1", "node", "--data=n1", "--genesis=genesis.json", "--listen=127.0.0.1:0", *OPTIONS)
        node.wait_until_it_serves("/rialto/v1/ready")
        admin = ("admin", "--account=0", "--scopes=admin", "--json", "--cluster-secret=secret", "--to", node.address)
        added = json.loads(self.rialto("account", "add", *admin))
        self.admin = Key(0, added["key"], added["secret"])
        self.keys, self.nodes = [self.admin], [node]
        self.nodes.insert(0, self.gateway("front", "--secure", *OPTIONS))
        for each in self.nodes:
            each.wait_until_it_serves("/rialto/v1/keys", self.admin)

    def new_key(self, account=None, scopes="read,orders", **terms):
        account = account or next(numbers)
        added = self.administer("POST", "keys", label=f"key{next(numbers)}", account=account, scopes=scopes, **terms)
        key = Key(account, added["key"], added["secret"] or secrets.token_hex(32))
        self.keys.append(key)
        # A gateway that knows the key complains about the signature instead.
        method, path = ("GET", "account") if "read" in scopes else ("POST", "order/test")
        probe = (method, path, key._replace(secret="wrong"))
        wait_for("all have the key", lambda: all(node.attempt(*probe)[1]["code"] == -1022 for node in self.nodes))
        return key


def at_node_and_gateway(scenario):
    def at_both(cluster):
        for node in cluster.nodes:
            scenario(cluster, node, Market(cluster))

    at_both.__name__ = scenario.__name__
    return at_both


@at_node_and_gateway
def wrong_keys(cluster, node, market):
    key = market.other
    openssl("genpkey -algorithm ed25519 -out private.pem")
    pair = cluster.new_key(publicKey=openssl("pkey -in private.pem -pubout"))
    wrong = (key._replace(secret=key.secret + "0"), key._replace(secret=key.secret[:-1]), key._replace(name="nobody"))
    texts = {Socket(node).send_logon(each).expect_logout()[58] for each in wrong}
    assert len(texts) == 1, f"the refusal tells whether a key exists: {texts}"
    for each in (pair, demo_key(key.account), key._replace(name=key.secret, secret=key.name)):
        assert key.secret not in Socket(node, name="a%0AFORGED%1B").send_logon(each).expect_logout().text
    plain = Socket(node._replace(tls=None)).send_logon(key)
    with contextlib.suppress(ConnectionResetError):
        answer = plain.input.read()
        assert b"\x0135=A\x01" not in answer and key.secret.encode() not in answer, answer


@at_node_and_gateway
def misplaced_secrets(_, node, market):
    """The client checks every answer for the secret."""
    key = market.other
    for options in (f"554={key.secret}", f"925={key.secret}", "8013=maybe"):
        Socket(node).send_logon(key, options).receive()
    client = Socket(node, market.symbol, name="b%0AFORGED%1B").log_on(key)
    client.ask(f"BE 923=user 924=1 553={key.name} 554={key.secret}", "j 380=3")
    client.request(f"D 11=a 38=1 44=1 554={key.secret}")
    assert not client.receive().matches("8 150=0")
    client.socket.sendall(f"8=FIX.4.4\x019=5\x0135=A\x01554={key.secret}\x0110=000\x01".encode())
    client.ask("5 58=bye%0AFORGED%1B", "5")
    Socket(node).log_on(key).send_logon(key).receive()


@at_node_and_gateway
def scopes(cluster, node, market):
    key = market.customer()
    reader = Socket(node, market.symbol).log_on(cluster.new_key(key.account, "read"))
    writer = Socket(node, market.symbol).log_on(cluster.new_key(key.account, "orders"))
    market.order("BUY", 1, 50, key, newClientOrderId="web")
    writer.place("11=own 38=2 44=100")
    reader.expect("8 11=web 150=0", "8 11=own 150=0")

    reader.ask("D 11=a 38=1 44=1", "8 150=8 37=NONE 58=~scope")
    reader.ask("F 11=b 41=own", "9 434=1 102=99 58=~scope")
    reader.ask("G 11=c 41=own 38=1 44=1", "9 434=2 102=99 58=~scope")
    reader.ask(f"q 11=d 530=7 60={timestamp()}", "r 531=0 58=~scope")
    Socket(node).send_logon(cluster.new_key(key.account, "read"), "8013=Y").expect_logout("scope")
    assert reader.open_orders() == ["own", "web"]

    market.order("SELL", "2.5", 50)
    reader.expect("8 11=own 150=F", "8 11=web 150=F")
    assert len(reader.captured_trades()) == 2
    writer.expect("8 11=own 150=F")
    writer.ask("D 11=web 38=7 44=1", "8 150=8 103=6 37=NONE")
    writer.ask("H 11=web", "j 372=H 380=6")
    writer.ask("AF 584=all 585=7", "j 372=AF 379=all 380=6")
    writer.ask("AD 568=all 569=0", "AQ 750=2 749=9")
    writer.ask("F 11=cancel 41=web", "8 11=cancel 41=web 150=4")
    reader.expect("8 11=web 150=4")
    for client in (reader, writer):
        client.ask(f"V 262=book 263=0 264=0 267=1 269=0 146=1 55={market.symbol}", "W")


@at_node_and_gateway
def account_limits(cluster, node, market):
    key = market.customer(cluster.new_key(openOrders=2, sockets=1))
    client = Socket(node, market.symbol).log_on(key)
    Socket(node).send_logon(key).expect_logout()
    assert node.attempt("GET", "/rialto/v1/events", key, orders="true", apiKey=key.name)[0] == 429
    client.place("11=a 38=1 44=1")
    client.place("11=b 38=1 44=1")
    client.ask("D 11=c 38=1 44=1", "8 11=c 150=8 37=NONE 103=99 58=~open")
    client.ask("F 11=cancel 41=a", "8 150=4")
    client.log_out()
    wait_for("the socket is free", lambda: Socket(node).send_logon(key).receive().matches("A"))

    client = Socket(node, market.symbol).log_on(market.customer(cluster.new_key(ordersPerSecond=1)))
    for number in range(50):
        client.request(f"D 11=order{number} 38=1 44=1")
    answers = [client.expect("8") for _ in range(50)]
    assert any(answer.matches("8 150=8 37=NONE 103=99") for answer in answers), answers
    assert client.open_orders() == sorted(answer[11] for answer in answers if answer[150] == "0")
    client.ask("F 11=cancel 41=order0", "8 150=4")


def stops_move_at_a_limit(cluster):
    """The gateway in front does not know that the account has just used its orders at the node."""
    market, (front, node) = Market(cluster), cluster.nodes
    key = market.customer(cluster.new_key(ordersPerSecond=2))
    stop = {"symbol": market.symbol, "side": "SELL", "type": "STOP_LOSS", "quantity": 1, "stopPrice": 90}

    def place():
        return node.attempt("POST", "order", key, **stop, newClientOrderId=next(numbers))[1].get("orderId")

    def move(order):
        old = {"cancelReplaceMode": "STOP_ON_FAILURE", "cancelOrderId": order}
        return front.attempt("POST", "order/cancelReplace", key, **stop, **old)[0]

    orders = [wait_for("the limit admits a stop", place) for _ in range(6)]
    with ThreadPoolExecutor(len(orders)) as pool:
        statuses = list(pool.map(move, orders))
    assert set(statuses) <= {200, 429}, statuses
    # The node refuses a replacement as a whole, so it may refuse all of them.
    if 200 not in statuses:
        wait_for("the limit admits a move", lambda: move(orders[0]) == 200, pause_seconds=0.5)
        statuses[0] = 200
    stops = [order["orderId"] for order in market.call("GET", "openOrders", key, at=0)]
    assert len(stops) == len(orders), (statuses, stops)
    assert [order in stops for order in orders] == [status == 429 for status in statuses], (statuses, orders, stops)


@at_node_and_gateway
def freezes_and_caps(cluster, node, market):
    key = market.customer()
    client = Socket(node, market.symbol).log_on(key)
    client.place("11=a 38=1 44=1")
    cluster.administer("PUT", "account", account=key.account, frozen="true")
    client.expect("8 11=a 150=4 58=~frozen")
    client.ask("D 11=b 38=1 44=1", "8 11=b 150=8 103=99 58=~frozen")
    node.call("PUT", "/rialto/v1/account", cluster.admin, account=key.account, frozen="false", maxOpenOrders=1)
    client.place("11=c 38=1 44=1")
    client.ask("D 11=d 38=1 44=1", "8 11=d 150=8 103=99")


@at_node_and_gateway
def removed_keys(cluster, node, market):
    key = market.customer()
    client = Socket(node, market.symbol).log_on(key)
    client.place("11=stays 38=1 44=1")
    successor = Socket(node).log_on(cluster.new_key(key.account))
    guarded_key = market.customer()
    guarded = Socket(node, market.symbol).log_on(guarded_key, "8013=Y")
    guarded.place("11=goes 38=1 44=1")
    copy = Socket(node).log_on(cluster.new_key(guarded_key.account, "read"))
    for each, session in ((key, client), (guarded_key, guarded)):
        cluster.administer("DELETE", "keys", key=each.name)
        session.expect_logout("key")
        Socket(node).send_logon(each).expect_logout()
    copy.expect("8 11=goes 150=4")
    assert successor.open_orders() == ["stays"]


@at_node_and_gateway
def duplicate_names(cluster, node, market):
    key = market.customer()
    first = Socket(node, market.symbol, name="DESK").log_on(key)
    for _ in range(2):
        Socket(node, name="DESK").send_logon(key).expect_close()
    Socket(node, name="DESK").log_on(cluster.new_key(key.account)).log_out()
    first.place("11=a 38=1 44=1")
    first.log_out()
    Socket(node, name="DESK").log_on(key)


def clean_logs(cluster):
    for name in ("front", "n1"):
        assert cluster.stop(name) == 0
        log = Path(f"{name}.log").read_text()
        refusals = [line for line in log.splitlines() if "refused a FIX Logon from 127.0.0.1" in line]
        for cause in ("API-key", "speaks TLS", "925", "8013", "scope", "SenderCompID"):
            assert any(cause in line for line in refusals), (cause, log)
        forbidden = ["\nFORGED", "\x1b", "\x01", *(part[:-1] for key in cluster.keys for part in key[1:])]
        assert [text for text in forbidden if text in log] == [], name


run(
    __doc__,
    [wrong_keys, misplaced_secrets, scopes, account_limits, freezes_and_caps, removed_keys, duplicate_names],
    [stops_move_at_a_limit],
    [clean_logs],
    kind=SecureCluster,
)
