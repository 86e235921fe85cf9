"""Runs the documented recipe while a node, the export and the database are killed. Every row must arrive once."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

from cluster import Cluster
from programs import output, run
from waiting import wait_for

RECIPE = Path(__file__).resolve().parents[3] / "docs/export/postgres.sh"
TABLES = ("fills", "orders", "transfers")
# Quotes, a statement, psql's own syntax, and the text of an escape.
ODD_ID = "'); DROP TABLE fills;\\q :a \\u0000\"é"

# Each account's money, from the exported rows alone.
BALANCES = """
WITH sides AS (
  SELECT *, taker_account AS account, taker_side = 'buy' AS buys, taker_fee AS fee, taker_fee_asset AS asset FROM fills
  UNION ALL SELECT *, maker_account, taker_side = 'sell', maker_fee, maker_fee_asset FROM fills
), moves (account, asset, amount) AS (
  SELECT account, base_asset, CASE WHEN buys THEN quantity ELSE -quantity END FROM sides
  UNION ALL SELECT account, quote_asset, CASE WHEN buys THEN -value ELSE value END FROM sides
  UNION ALL SELECT account, asset, -fee FROM sides
  UNION ALL SELECT 0, asset, fee FROM sides
  UNION ALL SELECT to_account, asset, amount FROM transfers WHERE status = 'done'
  UNION ALL SELECT from_account, asset, -amount FROM transfers WHERE status = 'done'
)
SELECT account, asset, sum(amount) FROM moves WHERE account IS NOT NULL GROUP BY 1, 2 HAVING sum(amount) <> 0
"""


def result(*arguments: str) -> Any:
    return json.loads(output("rialto", *arguments, "--json").splitlines()[-1])


def sql(statement: str) -> list[list[str]]:
    return [line.split("|") for line in output("psql", "-XAtc", statement).splitlines()]


def count(table: str) -> int:
    """Zero while the recipe has not made the table."""
    return int(sql(f"SELECT count(*) FROM {table}")[0][0]) if sql(f"SELECT to_regclass('{table}')") != [[""]] else 0


def wait_for_more_fills(what: str) -> None:
    before = count("fills")
    wait_for(what, lambda: count("fills") > before + 100)
    print(f"ok: {what}", flush=True)


class Database:
    """Debian's PostgreSQL in a directory of its own, reached by a socket there."""

    def __init__(self, directory: Path) -> None:
        self.programs = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        self.directory = directory
        # It refuses to run as root.
        self.user = "postgres" if os.geteuid() == 0 else None
        directory.mkdir()
        if self.user:
            shutil.chown(directory, self.user)
        initdb = (f"{self.programs}/initdb", "-D", f"{directory}/data")
        output(*initdb, "-U", "rialto", "-E", "UTF8", "--locale=C", "--no-sync", user=self.user)
        os.environ.update(PGHOST=str(directory), PGUSER="rialto", PGDATABASE="postgres")

    def control(self, *arguments: str) -> None:
        output(f"{self.programs}/pg_ctl", "-D", f"{self.directory}/data", *arguments, user=self.user)

    def start(self) -> None:
        self.control("start", "-l", f"{self.directory}/log", "-o", f"-k {self.directory} -h '' -c fsync=off")

    def crash(self) -> None:
        self.control("stop", "-m", "immediate")


@contextlib.contextmanager
def running(log: str, *command: str) -> Iterator[None]:
    """Ends by killing the command and all its children."""
    with open(log, "a") as file:
        process = subprocess.Popen(command, stdout=file, stderr=file, start_new_session=True)
    try:
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def recipe(table: str, nodes: list[str]) -> contextlib.AbstractContextManager[None]:
    return running(f"{table}.log", str(RECIPE), table, "--to", ",".join(nodes))


def trade_through_crashes(database: Database, nodes: list[str]) -> None:
    """The flow avoids the first node, from which the exports read."""
    flow = ("flow", "random", "--funded", "--mix", "all", "--rate", "1000", "--seconds", "600", "--seed", "1")
    with running("flow.log", "rialto", *flow, "--to", ",".join(nodes[1:])):
        with recipe("fills", nodes):
            wait_for_more_fills("fills arrive")
            output("rialto", "cluster", "kill", "n1")
            wait_for("the export moves", lambda: "continuing at" in Path("fills.log").read_text())
            wait_for_more_fills("the export continues after its node was killed")
            output("rialto", "cluster", "restart", "n1")
            database.crash()
            database.start()
            wait_for_more_fills("the export continues after the database has crashed")
        with recipe("fills", nodes):
            wait_for_more_fills("the export continues after it was killed")


def check_rows(table: str, nodes: list[str]) -> None:
    texts = {output("rialto", "export", table, "--to", node) for node in nodes}
    assert len(texts) == 1, f"the nodes export different {table}"
    rows = [json.loads(line) for line in texts.pop().splitlines()]
    wait_for(f"all {table} arrive", lambda: count(table) >= len(rows))
    assert sql(f"SELECT count(*), min(number), max(number) FROM {table}") == [[str(len(rows)), "1", str(len(rows))]]
    assert list(json.loads(output("psql", "-XAtc", f"SELECT to_json(t) FROM {table} t LIMIT 1"))) == list(rows[0])
    # The other format, by COPY, must give the same table.
    Path("rows.csv").write_text(output("rialto", "export", table, "--format=csv", "--data=rialto-cluster/n2"))
    sql(f"CREATE TABLE copied_{table} (LIKE {table})")
    sql(f"\\copy copied_{table} FROM rows.csv CSV HEADER")
    assert sql(f"(TABLE {table} EXCEPT TABLE copied_{table}) LIMIT 3") == []
    print(f"ok: {len(rows)} {table}, each once, and the same from every node", flush=True)


def check_sums(node: str) -> None:
    summed = {(int(account), asset): Decimal(amount) for account, asset, amount in sql(BALANCES)}
    shown = {
        (account, balance["asset"]): Decimal(balance["total"])
        for account in range(6)
        for balance in result("funds", "show", "--account", str(account), "--to", node)["balances"]
    }
    assert summed == shown, (summed, shown)
    supplies = sql(f"SELECT asset, sum(sum) FROM ({BALANCES}) b GROUP BY 1")
    audit = {asset["asset"]: Decimal(asset["supply"]) for asset in result("funds", "audit", "--to", node)["assets"]}
    assert {asset: Decimal(supply) for asset, supply in supplies} == audit
    print(f"ok: {len(summed)} balances and the supplies equal the sums of the rows", flush=True)


def check_quiet_cluster(database: Database, nodes: list[str]) -> None:
    """No later row comes to wake the recipe."""

    def deposit(name: str) -> None:
        result("funds", "deposit", "1", "USD", "--account", "5", "--id", name)

    def expect(name: str, what: str) -> None:
        wait_for(what, lambda: sql(f"SELECT id FROM transfers WHERE id = '{name}'") == [[name]])
        print(f"ok: {what}", flush=True)

    with recipe("transfers", nodes):
        deposit("first")
        expect("first", "a single row arrives")
        database.crash()
        database.start()
        deposit("second")
        expect("second", "the first row after a restart of the database arrives")
        sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'INSERT%'")
        deposit("third")
        expect("third", "the first row after a lost connection arrives")
        # As if its commit had not reached the disk.
        sql("DELETE FROM transfers WHERE id = 'third'")
        database.crash()
        database.start()
        expect("third", "a row that a crash has lost arrives again")


def check(cluster: Cluster, database: Database) -> None:
    nodes = [node["address"] for node in cluster.up("--no-http")["nodes"]]
    trade_through_crashes(database, nodes)
    nodes = [node["address"] for node in result("cluster", "status")["nodes"]]
    result("funds", "deposit", "1", "BTC", "--account", "4", "--id", "protected")
    result("order", "oco", "sell", "1", "--price", "9000000", "--trail", "20%", "--account", "4")
    # Open orders could still expire while the nodes are compared.
    for account in range(1, 5):
        run("rialto", "order", "cancel-all", "--account", account)
    result("funds", "transfer", "1.5", "USD", "--account", "1", "--to-account", "5", "--id", "paid")
    result("funds", "withdraw", "0.25", "USD", "--account", "5", "--id", ODD_ID)
    with recipe("fills", nodes), recipe("orders", nodes), recipe("transfers", nodes):
        for table in TABLES:
            check_rows(table, nodes)
    assert count("fills") == result("status", "--to", nodes[1])["nodes"][0]["fills"]
    assert sql("SELECT id FROM transfers WHERE type = 'withdrawal'") == [[ODD_ID]]
    legs = sql("SELECT list_kind, trail_bps FROM orders WHERE list NOTNULL ORDER BY 2")
    assert legs == [["oco", "2000"], ["oco", ""]], legs
    check_quiet_cluster(database, nodes)
    check_sums(nodes[1])


def main(program: str) -> None:
    for name in [name for name in os.environ if name.startswith(("RIALTO_", "PG"))]:
        del os.environ[name]
    with Cluster(program) as cluster:
        directory = Path.cwd()
        directory.chmod(0o711)
        (directory / "rialto").symlink_to(program)
        os.environ.update(PATH=f"{directory}:{os.environ['PATH']}", RIALTO_CLUSTER="rialto-cluster")
        database = Database(directory / "database")
        database.start()
        cluster.cleanup.callback(database.crash)
        check(cluster, database)


if __name__ == "__main__":
    main(sys.argv[1])
