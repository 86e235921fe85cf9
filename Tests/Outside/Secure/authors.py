"""Admin entries name the key that sent them: natively, through a node's gateway, and through a separate one."""

import csv
import json

from cluster import FOUNDERS
from founders import TLS
from waiting import wait_for


def who_changed_what(cluster):
    alice, bob = (cluster.add_http_key(label, 0, "--scopes", "admin") for label in ("alice", "bob"))
    payer = cluster.add_http_key("payer", 70, "--scopes", "read,trade")
    first = ("--to", cluster.address("n1"))
    cluster.start("apart", "gateway", *first, "--secure", "--http=127.0.0.1:0", "--keys=keys", *TLS, key="admin.key")

    def ask(method, path, key, at="n1", **parameters):
        query = cluster.sign(key, **parameters)
        return cluster.curl(f"/rialto/v1/{path}?{query}", "-X", method, "-H", f"X-MBX-APIKEY: {key[0]}", at=at)

    def transfer(key, kind, name, amount=1, **more):
        return ask("POST", "transfers", key, type=kind, id=name, asset="USD", amount=amount, account=70, **more)[0]

    wait_for("the separate gateway serves", lambda: ask("GET", "changes", bob, at="apart")[0] == 200)
    deposit = ("funds", "deposit", "9", "USD", "--account", "70", "--id", "native", "--force")
    cluster.rialto(*deposit, *first, key="alice.key")
    assert transfer(alice, "DEPOSIT", "near") == 200
    assert transfer(bob, "PAYMENT", "far", toAccount=71, at="apart") == 200
    assert transfer(payer, "PAYMENT", "own", toAccount=71, at="apart") == 200
    assert transfer(bob, "PAYMENT", "much", 99, toAccount=71) == 400
    assert ask("PUT", "account", alice, at="apart", account=70, frozen="true")[0] == 200
    cluster.stop("apart")

    export = ("export", "admin", "--format", "csv", "--to")
    (text,) = {cluster.rialto(*export, cluster.address(name), key="bob.key") for name in FOUNDERS}
    rows = [row for row in csv.DictReader(text.splitlines()) if row["account"] == "70"]
    assert [(row["id"] or row["terms"], row["author"], row["via"], row["reason"]) for row in rows] == [
        ("native", "alice", "", ""),
        ("near", "alice", "(node n1)", ""),
        ("far", "bob", "admin", ""),
        ("much", "bob", "(node n1)", "insufficientFunds"),
        ("frozen=yes", "alice", "admin", ""),
    ], text
    newest = ask("GET", "changes", bob, limit=2)[1]
    assert [change["author"] for change in newest["changes"]] == ["alice", "bob"], newest
    assert ask("GET", "changes", payer)[1]["code"] == -2015

    heading = cluster.rialto("account", "list", "--keys", "keys").splitlines()[0]
    assert heading.split() == ["key", "account", "scopes", "limits"], heading
    listed = cluster.rialto("account", "list", "--long", "--keys", "keys").splitlines()
    assert [alice[0] in line for line in listed if rows[0]["author_fingerprint"] in line] == [True], listed
    explained = json.loads(cluster.rialto("explain", rows[2]["entry"], *first, "--json", key="bob.key"))
    assert explained["sent_by"]["author"] == "bob" and explained["batch"]["signed"], explained
    log = cluster.rialto("log", cluster.address("n1"), key="bob.key")
    assert "by bob [" in log and not any(secret in log + text for secret in cluster.secrets), log
