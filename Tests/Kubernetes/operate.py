"""Operates the chart under an order flow, in a namespace of its own in the cluster of $KUBECONFIG.

Usage: operate.py CHART IMAGE:TAG
"""

import contextlib
import json
import secrets
import signal
import sys
import time
from collections.abc import Iterator

from flow import Flow
from release import PATIENCE_SECONDS, Gateways, Release, run, wait_for

TIMEOUT = f"--timeout={PATIENCE_SECONDS}s"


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
    def secrets_now() -> tuple[bytes, bytes]:
        return release.secret("cluster-secret", "cluster-secret"), release.secret("gateway-tls", "tls.key")

    pods, before = release.pods(), secrets_now()
    release.upgrade("--set=node.podAnnotations.restart=now,gateway.podAnnotations.restart=now")
    for workload in (f"statefulset/{release.name}", f"deployment/{release.name}-gateway"):
        release.kubectl("rollout", "status", workload, TIMEOUT)
    assert not set(pods.values()) & set(release.pods().values()), "a pod was not replaced"
    assert secrets_now() == before, "the upgrade has changed a Secret"


def lose_volume(release: Release, pod: str) -> None:
    claim = ("get", "pvc", f"data-{pod}", "--ignore-not-found", "-ojsonpath={.metadata.uid}")
    old = release.kubectl(*claim)
    release.kubectl("delete", "pvc", f"data-{pod}", "--wait=false")
    release.kubectl("delete", "pod", pod, TIMEOUT)
    wait_for("the pod has a new volume", lambda: release.kubectl(*claim) not in ("", old))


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
    with step("a rollback to 3", flow):
        release.helm("rollback")
        expect_members(3)
    assert release.pods() == pods, "scaling has restarted a pod"


def expect_fills(release: Release, count: int) -> None:
    def whole(pod: int) -> str:
        rows = release.rialto("export", "fills", pod=pod, check=False)
        return rows if len(rows.splitlines()) >= count else ""

    exports = {wait_for(f"node {pod} exports all fills", lambda pod=pod: whole(pod)) for pod in range(3)}
    assert len(exports) == 1, "the nodes export different fills"
    assert len(exports.pop().splitlines()) == count, "the nodes have fills that no account has"


def back_up_and_restore(release: Release, flow: Flow, cluster: str, fills: int) -> None:
    began = time.monotonic()
    release.kubectl("create", "job", "backup", f"--from=cronjob/{release.name}-backup-daily")
    release.kubectl("wait", "job/backup", "--for=condition=Complete", TIMEOUT)
    release.helm("uninstall")
    restored = Release("restored", release.namespace, release.chart, release.values)
    restored.install("--set=restore.claim=backups,restore.path=daily.rialto")
    assert restored.wait_for_members(3) != cluster, "the restored cluster has the old id"
    expect_fills(restored, fills)
    with contextlib.closing(Gateways(restored)) as gateways:
        flow.judge(gateways)
        flow.gateways = gateways
        flow.place("after-the-restore", "BUY", price=1, quantity=1)
    say(f"a backup, and a new release from it: {time.monotonic() - began:.0f} s, the same keys, orders and fills")


def check(release: Release) -> None:
    # The claim is bound when its first pod comes, so Helm must not wait for it.
    terms = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"}, "spec": terms}
    release.kubectl("create", "--filename=-", given=json.dumps(claim))
    began = time.monotonic()
    release.install()
    cluster = release.wait_for_members(3)
    say(f"helm install: {time.monotonic() - began:.0f} s")
    wait_for("the autoscaler has added a gateway", lambda: len(release.pods()) == 5)
    release.kubectl("rollout", "status", f"deployment/{release.name}-gateway", TIMEOUT)
    assert not any(restarts for _, restarts in release.pods().values()), "a container has ended by itself"
    flow = Flow(release)
    with contextlib.closing(flow.gateways):
        flow.start()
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
