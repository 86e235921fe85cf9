"""Operates the chart under an order flow, in a namespace of its own in the cluster of $KUBECONFIG.

Usage: operate.py CHART IMAGE:TAG
"""

import contextlib
import json
import re
import secrets
import signal
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from flow import Flow
from release import Gateways, Release, Tunnel, run, wait_for
from waiting import PATIENCE_SECONDS

TIMEOUT = f"--timeout={PATIENCE_SECONDS}s"
# Version 0.3.0.
RELEASED_CHART = "8891448b:Packaging/helm"


def say(text: str) -> None:
    print(f"kubernetes: {text}", file=sys.stderr, flush=True)


@contextlib.contextmanager
def step(name: str, flow: Flow, may_fail: bool = False) -> Iterator[None]:
    began = time.monotonic()
    with contextlib.nullcontext() if may_fail else flow.gateways.release.expecting_clean_exits():
        yield
    failures, slowest = flow.take_failures()
    say(f"{name}: {time.monotonic() - began:.0f} s, {len(failures)} failed requests, slowest order {slowest:.2f} s")
    assert may_fail or not failures, "\n".join(failures)


def restart(release: Release) -> None:
    pods, before = release.pods(), release.secrets()
    release.upgrade("--set=node.podAnnotations.restart=now,gateway.podAnnotations.restart=now")
    for workload in (f"statefulset/{release.name}", f"deployment/{release.name}-gateway"):
        release.kubectl("rollout", "status", workload, TIMEOUT)
    assert not set(pods.values()) & set(release.pods().values()), "a pod was not replaced"
    assert release.secrets() == before, "the upgrade has changed a Secret"


def lose_volume(release: Release, pod: str) -> None:
    claim = ("get", "pvc", f"data-{pod}", "--ignore-not-found", "-ojsonpath={.metadata.uid}")
    old = release.kubectl(*claim)
    release.kubectl("delete", "pvc", f"data-{pod}", "--wait=false")
    release.kubectl("delete", "pod", pod, TIMEOUT)
    wait_for("the pod has a new volume", lambda: release.kubectl(*claim) not in ("", old))


def is_rotated(release: Release) -> bool:
    return all("another cluster secret" in release.refusal("old", node) for node in range(3))


def rotate(release: Release) -> None:
    """Skips the manual's pauses, so a gateway may be locked out for a moment."""
    old, new = release.secret("cluster-secret", "cluster-secret").decode(), secrets.token_hex(32)
    release.set_cluster_secret(old, new, old=old, new=new)
    wait_for("the nodes admit the new secret", lambda: not any(release.refusal("new", node) for node in range(3)))
    release.set_cluster_secret(new)
    wait_for("the nodes refuse the old secret", lambda: is_rotated(release))


def take_down(release: Release, pod: str) -> None:
    # No image can have this name, so the kubelet stops the container and asks no registry.
    release.kubectl("set", "image", f"pod/{pod}", "node=DOWN")
    release.kubectl("wait", f"pod/{pod}", "--for=condition=Ready=false", TIMEOUT)


def refused_upgrade(release: Release, setting: str) -> str:
    """Returns the setting that the refusal offers."""
    try:
        release.upgrade(setting)
    except AssertionError as error:
        if offer := re.search(r"not ready: .* --set (forceRevision=\d+)", str(error)):
            return f"--set={offer[1]}"
        raise
    raise AssertionError("the upgrade was not refused")


def upgrade_with_a_node_down(release: Release, flow: Flow) -> None:
    change = "--set=node.podAnnotations.restart=again"
    with step("a refused upgrade with a node down", flow):
        take_down(release, f"{release.name}-0")
        pods = release.pods()
        # This one restarts no node.
        release.upgrade("--set=backup.deadlineSeconds=600", waits=False)
        force = refused_upgrade(release, change)
        assert release.pods() == pods, "a pod was replaced"
    with step("the same upgrade, forced", flow, may_fail=True):
        # Helm 4 stops waiting when it sees the failed pod.
        release.upgrade(change, force, waits=False)
        release.kubectl("rollout", "status", f"statefulset/{release.name}", TIMEOUT)
        release.wait_for_members(3)
    with step("the next upgrade with a node down, refused again", flow):
        take_down(release, f"{release.name}-1")
        refused_upgrade(release, "--set=node.podAnnotations.restart=never")
    with step("the node's return", flow, may_fail=True):
        release.kubectl("delete", "pod", f"{release.name}-1", TIMEOUT)
        release.wait_for_members(3)


def log_on_with_fix(release: Release, flow: Flow) -> None:
    key, now = flow.keys["BUY"], time.strftime("%Y%m%d-%H:%M:%S", time.gmtime())
    body = f"35=A|49=TEST|56=RIALTO|34=1|52={now}|98=0|108=30|141=Y|553={key['key']}|554={key['secret']}|"
    logon = f"8=FIX.4.4|9={len(body)}|{body}".replace("|", "\x01").encode()
    with contextlib.closing(Tunnel(release, f"service/{release.name}-gateway", flow.gateways.context, 9878)) as tunnel:
        tunnel.connection.send(logon + b"10=%03d\x01" % (sum(logon) % 256))
        answer = tunnel.connection.sock.recv(4096)
    assert b"\x0135=A\x01" in answer, answer
    say("a FIX client has logged on")


def upgrade_released_chart(current: Release) -> None:
    """The released chart runs today's image."""
    with tempfile.TemporaryDirectory() as folder:
        run("git", "-C", str(Path(__file__).resolve().parents[3]), "archive", f"-o{folder}/chart.tgz", RELEASED_CHART)
        release = Release("released", current.namespace, f"{folder}/chart.tgz", current.values)
        release.install("--set=replicas=1,gateway.minReplicas=1,gateway.maxReplicas=1")
    cluster, before = release.wait_for_members(1), release.secrets()
    release.chart = current.chart
    release.upgrade()
    assert release.secrets() == before, "the upgrade has changed a Secret"
    assert release.wait_for_members(1) == cluster, "this is another cluster"
    release.kubectl("delete", "secret", f"{release.name}-gateway-tls")
    release.upgrade()
    renewed = release.secrets()
    assert renewed[0] == before[0] and renewed[1] != before[1], "only the certificate must be new"
    release.helm("rollback")
    release.helm("uninstall")
    assert release.secrets() == renewed, "the rollback has changed a Secret"
    say("an upgrade from the chart 0.3.0 keeps the Secrets, and a rollback keeps a new certificate")


def operate(release: Release, flow: Flow, cluster: str) -> None:
    def expect_members(count: int) -> None:
        assert release.wait_for_members(count) == cluster, "this is another cluster"

    with step("a rolling restart of nodes and gateways", flow):
        restart(release)
        expect_members(3)
    # Gateways use the first node, so these two steps hit that one.
    with step("a deleted pod", flow, may_fail=True):
        release.kubectl("delete", "pod", f"{release.name}-0", "--force", "--grace-period=0")
        expect_members(3)
    with step("a deleted volume", flow, may_fail=True):
        lose_volume(release, f"{release.name}-0")
        expect_members(3)
    pods = release.pods()
    for count in (5, 3):
        with step(f"scaling to {count}", flow):
            release.upgrade(f"--set=replicas={count}")
            expect_members(count)
    with step("scaling to 4, on a volume that has left", flow):
        release.upgrade("--set=replicas=4")
        expect_members(4)
    with step("a rotation of the cluster secret", flow, may_fail=True):
        rotate(release)
        expect_members(4)
    with step("a rollback to 3, and to before the rotation", flow):
        rotated = release.secrets()
        release.helm("rollback")
        expect_members(3)
        assert release.secrets() == rotated and is_rotated(release), "the old secret is back"
    assert release.pods() == pods, "scaling has restarted a pod"
    upgrade_with_a_node_down(release, flow)
    expect_members(3)


def expect_fills(release: Release, count: int) -> None:
    def whole(pod: int) -> str:
        rows = release.rialto("export", "fills", pod=pod, check=False)
        return rows if len(rows.splitlines()) >= count else ""

    exports = {wait_for(f"node {pod} exports all fills", lambda pod=pod: whole(pod)) for pod in range(3)}
    assert len(exports) == 1, "the nodes export different fills"
    assert len(exports.pop().splitlines()) == count, "the nodes have fills that no account has"


def is_reconciled(release: Release) -> bool:
    try:
        release.rialto("funds", "reconcile")
    except AssertionError:
        return False
    return True


def back_up_and_restore(release: Release, flow: Flow, cluster: str, fills: int) -> None:
    began = time.monotonic()
    release.kubectl("create", "job", "backup", f"--from=cronjob/{release.name}-backup-daily")
    release.kubectl("wait", "job/backup", "--for=condition=Complete", TIMEOUT)
    release.helm("uninstall")
    restored = Release("restored", release.namespace, release.chart, release.values)
    restored.install("--set=restore.claim=backups,restore.path=daily.rialto")
    wait_for("the funds are reconciled", lambda: is_reconciled(restored))
    founded = restored.wait_for_members(3)
    assert founded != cluster, "the restored cluster has the old id"
    expect_fills(restored, fills)
    with contextlib.closing(Gateways(restored)) as gateways:
        flow.judge(gateways)
        flow.gateways = gateways
        flow.place("after-the-restore", "BUY", price=1, quantity=1)
    say(f"a backup, and a new release from it: {time.monotonic() - began:.0f} s, the same keys, orders and fills")
    lose_volume(restored, f"{restored.name}-0")
    assert restored.wait_for_members(3) == founded, "this is another cluster"
    expect_fills(restored, fills)
    say("the restored node has lost its volume, and is back with all fills")


def check(release: Release) -> None:
    # The claim is bound when its first pod comes, so Helm must not wait for it.
    terms = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"}, "spec": terms}
    release.kubectl("create", "--filename=-", given=json.dumps(claim))
    upgrade_released_chart(release)
    began = time.monotonic()
    release.install("--set=gateway.fix.enabled=true")
    cluster = release.wait_for_members(3)
    say(f"helm install: {time.monotonic() - began:.0f} s")
    wait_for("the autoscaler has added a gateway", lambda: len(release.pods()) == 5)
    release.kubectl("rollout", "status", f"deployment/{release.name}-gateway", TIMEOUT)
    assert not any(restarts for _, restarts in release.pods().values()), "a container has ended by itself"
    flow = Flow(release)
    with contextlib.closing(flow.gateways):
        flow.start()
        log_on_with_fix(release, flow)
        operate(release, flow, cluster)
        flow.stop()
        fills = flow.judge(flow.gateways)
    expect_fills(release, fills)
    say(f"all {len(flow.told)} orders and {fills} fills are as the clients were told, on every node")
    back_up_and_restore(release, flow, cluster, fills)


def describe(release: Release) -> None:
    for arguments in (
        ("get", "pods,pvc,jobs", "-owide"),
        ("get", "events", "--field-selector=type=Warning"),
        ("logs", "--selector=app.kubernetes.io/name=rialto", "--all-containers", "--prefix", "--tail=25"),
    ):
        print(release.kubectl(*arguments, check=False), file=sys.stderr)


def main(chart: str, image: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("kubernetes: stopped"))
    repository, _, tag = image.rpartition(":")
    # All pods fit on a small machine.
    small = {"resources": {"requests": {"cpu": "50m", "memory": "128Mi"}}}
    values = {
        "image": {"repository": repository, "tag": tag},
        "node": {**small, "minReadySeconds": 5, "storage": {"size": "1Gi"}},
        "gateway": {**small, "maxReplicas": 3, "targetCPUPercent": 10_000},
        "jobs": small,
        "backup": {"claim": "backups"},
    }
    release = Release("rialto", f"rialto-test-{secrets.token_hex(4)}", chart, values)
    run("kubectl", "create", "namespace", release.namespace)
    try:
        run("kubectl", "label", "namespace", release.namespace, "pod-security.kubernetes.io/enforce=restricted")
        check(release)
    except BaseException:
        describe(release)
        raise
    finally:
        run("kubectl", "delete", "namespace", release.namespace, "--wait=false")
    say("good")


if __name__ == "__main__":
    main(*sys.argv[1:])
