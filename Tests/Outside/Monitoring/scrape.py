"""A real Prometheus scrapes a local cluster, with the rules and the dashboard's queries of docs/monitoring."""

import contextlib
import json
import pathlib
import re
import socket
import subprocess
import sys
import urllib.parse
import urllib.request

from cluster import Cluster
from programs import running
from waiting import wait_for

RIALTO = sys.argv[1]
DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs"
RULES = DOCS / "monitoring" / "alerts.yml"
ODD_NAME = '<b a="\\">\U0001f600'
ORDERS = 200


def run(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def get(address, path):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}{path}", timeout=60) as got:
        return got.read().decode()


def eventually(what, ask):
    def is_so():
        with contextlib.suppress(OSError):
            return ask()

    wait_for(what, is_so, pause_seconds=0.2)
    print(f"good: {what}")


class Prometheus:
    def __init__(self):
        with socket.create_server(("127.0.0.1", 0)) as probe:
            self.address = f"127.0.0.1:{probe.getsockname()[1]}"

    def scraping(self, targets):
        configuration = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(RULES)],
            "scrape_configs": [{"job_name": "rialto", "static_configs": [{"targets": targets}]}],
        }
        pathlib.Path("prometheus.yml").write_text(json.dumps(configuration))
        return running(
            "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series",
            f"--web.listen-address={self.address}", "--log.level=error",
        )

    def query(self, expression):
        answer = get(self.address, "/api/v1/query?" + urllib.parse.urlencode({"query": expression}))
        return json.loads(answer)["data"]["result"]

    def value(self, expression):
        return next((float(series["value"][1]) for series in self.query(expression)), None)

    def firing(self, alert):
        return {s["metric"]["instance"] for s in self.query(f'ALERTS{{alertname="{alert}", alertstate="firing"}}')}


def check_texts(metrics):
    """promtool finds nothing, and rules, dashboard and manual name the metrics that there are."""
    assert run("promtool", "check", "metrics", input=metrics, stderr=subprocess.STDOUT) == ""
    run("promtool", "check", "rules", str(RULES))
    run("promtool", "test", "rules", str(pathlib.Path(__file__).with_name("alerts.yml")))
    run("promtool", "test", "rules", str(pathlib.Path(__file__).with_name("backups.yml")))
    names = set(re.findall(r"^# TYPE (\w+)", metrics, re.MULTILINE))
    rules, manual = RULES.read_text(), (DOCS / "reference/monitoring.md").read_text()
    assert {name.removesuffix("_bucket") for name in re.findall(r"rialto_\w+", rules)} <= names
    assert rules.count("- alert:") == rules.count("action:") > 0
    unlisted = [name for name in [*names, *re.findall(r"- alert: (\w+)", rules)] if f"`{name}`" not in manual]
    assert not unlisted, f"docs/reference/monitoring.md lacks {unlisted}"


def check_flow(prometheus, nodes):
    eventually("three nodes are scraped", lambda: prometheus.value("sum(rialto_node_up)") == 3)
    run(RIALTO, "flow", "random", "--to", nodes[0]["address"], "--count", str(ORDERS), "--rate", "50")
    # The flow has defined its instrument, too.
    for name in ("accepted", "final"):
        counted = f"sum(rialto_{name}_latency_seconds_count)"
        eventually(f"every command is counted once as {name}", lambda: prometheus.value(counted) == ORDERS + 1)
    # A scrape that takes over a second fails, and its series are gone until the next one.
    later = "sum(rialto_final_latency_seconds_sum) - sum(rialto_accepted_latency_seconds_sum) > 0"
    eventually("commands are final later than accepted", lambda: prometheus.query(later))
    for panel in json.loads((DOCS / "monitoring" / "dashboard.json").read_text())["panels"]:
        for target in panel["targets"]:
            expression = target["expr"].replace("$instance", ".*").replace("$__rate_interval", "1m")
            eventually(f"the panel {panel['title']} has data", lambda: prometheus.query(expression))


def check_ledger(prometheus: Prometheus, nodes: list[dict[str, str]]) -> None:
    """A repeated transfer uses no second id."""
    to = ["--account", "7", "--to", nodes[0]["address"]]
    for asset, name in [("USD", "d1"), ("USD", "d1"), ("USD", "d2"), ("EUR", "d3")]:
        run(RIALTO, "funds", "deposit", "1", asset, "--id", name, *to)
    run(RIALTO, "order", "cancel-after", "1h", *to)
    counted = "rialto_transfer_ids == 3 and rialto_assets == 2 and rialto_cancel_afters == 1"
    eventually("all nodes count transfer ids, assets and cancel-afters", lambda: len(prometheus.query(counted)) == 3)
    for limit, used in [("transfer_ids", 3), ("instruments", 1), ("members", 3)]:
        gauges = f'rialto_limit_used{{limit="{limit}"}} == {used} and rialto_limit_max > {used}'
        eventually(f"all nodes report the limit {limit}", lambda: len(prometheus.query(gauges)) == 3)
    assert not prometheus.query('ALERTS{alertname=~"RialtoLimitNearlyUsedUp|RialtoSnapshotOverdue"}')


def check_backup(prometheus: Prometheus, nodes: list[dict[str, str]]) -> None:
    overdue = 'ALERTS{alertname="RialtoBackupOverdue"}'
    eventually("a cluster without a backup has a pending alert", lambda: prometheus.query(overdue))
    run(RIALTO, "backup", "backup.rialto", "--to", nodes[2]["address"])
    eventually("a backup from one node ends it", lambda: not prometheus.query(overdue))


def check_names(prometheus, nodes):
    """A name comes out of the metrics as it went in."""
    joining = ["node", "--insecure", "--data", "odd", "--genesis", "rialto-cluster/genesis.json", "--peer", nodes[0]["address"]]
    with running(RIALTO, *joining, "--name", ODD_NAME, "--json", stdout=subprocess.PIPE) as node:
        eventually(
            "a name with quotes is a label's value",
            lambda: ODD_NAME in [series["metric"]["peer"] for series in prometheus.query("rialto_peer_connected")],
        )
        address = json.loads(node.stdout.readline())["address"]
        eventually("it leaves again", lambda: subprocess.run([RIALTO, "leave", "--to", address]).returncode == 0)


def check_alerts(prometheus, nodes):
    assert not prometheus.firing("RialtoNodeDown")
    run(RIALTO, "cluster", "kill", "n3")
    eventually("a killed node fires its alert", lambda: prometheus.firing("RialtoNodeDown") == {nodes[2]["http"]})
    missing = 'ALERTS{alertname="RialtoNodeMissing", alertstate="firing"}'
    eventually(
        "the others miss it, and not the node that has left",
        lambda: [series["metric"]["peer"] for series in prometheus.query(missing)] == ["n3"],
    )
    assert prometheus.value("max(rialto_view_members)") == 3 and prometheus.value("max(rialto_view_writers)") == 2
    assert not prometheus.query('ALERTS{alertname="RialtoMemberNotWriting"}'), "a missing member has its own alert"
    run(RIALTO, "cluster", "kill", "n2")
    eventually("no majority fires its alert", lambda: prometheus.firing("RialtoFinalityStopped") == {nodes[0]["http"]})
    run(RIALTO, "cluster", "up")
    eventually(
        "the alerts end when the nodes are back",
        lambda: not prometheus.firing("RialtoNodeDown") and not prometheus.firing("RialtoFinalityStopped"),
    )
    eventually("no node is missed", lambda: not prometheus.query(missing))
    eventually("all write again", lambda: prometheus.value("sum(rialto_writer)") == 3)
    remembered = "count(rialto_last_backup_timestamp_seconds > 0)"
    eventually("the killed node remembers its backup", lambda: prometheus.value(remembered) == 1)


def main(nodes):
    for node in nodes:
        eventually(f"{node['name']} is ready", lambda: get(node["http"], "/rialto/v1/ready"))
    check_texts(get(nodes[0]["http"], "/metrics"))
    prometheus = Prometheus()
    with prometheus.scraping([node["http"] for node in nodes]):
        check_flow(prometheus, nodes)
        check_ledger(prometheus, nodes)
        check_backup(prometheus, nodes)
        check_names(prometheus, nodes)
        check_alerts(prometheus, nodes)


with Cluster(RIALTO) as cluster:
    main(cluster.up()["nodes"])
