"""A release of the chart, and its gateways as a load balancer would offer them."""

import base64
import contextlib
import functools
import http.client
import json
import re
import ssl
import subprocess
import threading
import time
from collections.abc import Iterator
from typing import Any

import waiting
from signing import signed_query
from waiting import PATIENCE_SECONDS

# Most questions here start kubectl, so they are asked less often.
wait_for = functools.partial(waiting.wait_for, pause_seconds=0.5)


def run(*command: str, given: str = "", check: bool = True) -> str:
    done = subprocess.run(
        command, input=given, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False
    )
    assert not check or done.returncode == 0, f"{' '.join(command)}\n{done.stdout}{done.stderr}"
    return done.stdout


class Release:
    def __init__(self, name: str, namespace: str, chart: str, values: dict[str, Any]) -> None:
        self.name, self.namespace, self.chart, self.values = name, namespace, chart, values

    def kubectl(self, *arguments: str, given: str = "", check: bool = True) -> str:
        return run("kubectl", "--namespace", self.namespace, *arguments, given=given, check=check)

    def helm(self, verb: str, *arguments: str, given: str = "", waits: bool = True) -> None:
        waiting = ("--wait", f"--timeout={PATIENCE_SECONDS}s") if waits else ()
        run("helm", "--namespace", self.namespace, verb, self.name, *arguments, *waiting, given=given)

    def install(self, *settings: str) -> None:
        self.helm("install", self.chart, "--values=-", *settings, given=json.dumps(self.values))

    def upgrade(self, *settings: str, waits: bool = True) -> None:
        self.helm("upgrade", self.chart, "--reuse-values", *settings, waits=waits)

    def rialto(self, *arguments: str, pod: int = 0, check: bool = True) -> str:
        return self.kubectl("exec", f"{self.name}-{pod}", "--", "rialto", *arguments, check=check)

    def secret(self, name: str, key: str) -> bytes:
        return base64.b64decode(json.loads(self.kubectl("get", "secret", f"{self.name}-{name}", "-ojson"))["data"][key])

    def secrets(self) -> tuple[bytes, bytes]:
        return self.secret("cluster-secret", "cluster-secret"), self.secret("gateway-tls", "tls.key")

    def set_cluster_secret(self, *lines: str, **other_files: str) -> None:
        change = json.dumps({"stringData": {"cluster-secret": "\n".join(lines), **other_files}})
        self.kubectl("patch", "secret", f"{self.name}-cluster-secret", "--patch", change)
        # The kubelet renews the files of a changed pod at once.
        self.kubectl("annotate", "pods", *self.pods(), "--overwrite", f"changed={time.time_ns()}")

    def refusal(self, file: str, node: int) -> str:
        """Why a node does not answer a client that has this file of the Secret; empty if it answers."""
        options = (f"--to={self.name}-{node}.{self.name}-peers:7001", f"--cluster-secret=/etc/rialto/secret/{file}")
        try:
            self.rialto("instrument", "list", *options)
        except AssertionError as error:
            return str(error)
        return ""

    def pods(self) -> dict[str, tuple[str, int]]:
        """The id of each pod of nodes and gateways, and how often its container was restarted."""
        selector = f"app.kubernetes.io/instance={self.name},app.kubernetes.io/component in (node,gateway)"
        return {
            pod["metadata"]["name"]: (
                pod["metadata"]["uid"],
                sum(container["restartCount"] for container in pod["status"].get("containerStatuses", [])),
            )
            for pod in json.loads(self.kubectl("get", "pods", "-l", selector, "-ojson"))["items"]
            if "deletionTimestamp" not in pod["metadata"]
        }

    @contextlib.contextmanager
    def expecting_clean_exits(self) -> Iterator[None]:
        """Fails if a container fails meanwhile, or ignores SIGTERM until it is killed."""
        codes = '-ojsonpath={.metadata.name} {.status.containerStatuses[*].state.terminated.exitCode}{"\\n"}'
        command = ["kubectl", "--namespace", self.namespace, "get", "pods", "--watch", codes]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watch:
            try:
                yield
            finally:
                watch.kill()
            failed = {line for line in watch.communicate()[0].splitlines() if line.split()[1:] not in ([], ["0"])}
        assert not failed, f"pods and their exit codes: {failed}"

    def wait_for_members(self, count: int) -> str:
        """Waits until just so many nodes are members, and all write and agree. Returns the id of their cluster."""
        names = [f"{self.name}-{number}" for number in range(count)]

        def cluster_id() -> str:
            try:
                nodes = json.loads(self.rialto("status", "--cluster", "--json"))["nodes"]
            except AssertionError:
                return ""
            is_so = len(nodes) == count and all(sorted(node["members"]) == names for node in nodes)
            return str(nodes[0]["cluster_id"]) if is_so else ""

        return wait_for(f"the members are {names}, and agree", cluster_id)


class Tunnel:
    """One TLS connection to a gateway's pod. It goes through the API server, so it works with any cluster."""

    def __init__(self, release: Release, pod: str, context: ssl.SSLContext, target: int = 8443) -> None:
        command = ["kubectl", "--namespace", release.namespace, "port-forward", pod, f":{target}"]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        assert self.process.stdout
        port = re.search(r":(\d+) ->", self.process.stdout.readline())
        assert port, f"no port is forwarded to {pod}"
        self.connection = http.client.HTTPSConnection("localhost", int(port[1]), timeout=30, context=context)

    def close(self) -> None:
        self.connection.close()
        self.process.kill()
        self.process.communicate()


class Gateways:
    """Sends each request to the next ready endpoint of the gateways' service."""

    def __init__(self, release: Release) -> None:
        self.release = release
        self.context = ssl.create_default_context(cadata=release.secret("gateway-tls", "tls.crt").decode())
        self.ready: list[str] = []
        self.tunnels: dict[str, Tunnel] = {}
        self.turn = 0
        pods = '-ojsonpath={.endpoints[?(@.conditions.ready==true)].targetRef.name}{"\\n"}'
        service = f"--selector=kubernetes.io/service-name={release.name}-gateway"
        command = ["kubectl", "--namespace", release.namespace, "get", "endpointslices", service, "--watch", pods]
        self.watch = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self.follow, daemon=True).start()
        wait_for("a gateway is ready", lambda: self.ready)

    def follow(self) -> None:
        for line in self.watch.stdout or ():
            self.ready = line.split()

    def close(self) -> None:
        self.watch.kill()
        self.watch.wait()
        for tunnel in list(self.tunnels.values()):
            tunnel.close()

    def ask(self, method: str, path: str, key: dict[str, str], **parameters: object) -> tuple[int, Any]:
        """Status and body of a signed request; status 0 if there is no answer."""
        if not (ready := self.ready):
            return 0, "the service has no ready endpoint"
        self.turn += 1
        pod = ready[self.turn % len(ready)]
        if pod not in self.tunnels:
            self.tunnels[pod] = Tunnel(self.release, pod, self.context)
        connection = self.tunnels[pod].connection
        query = signed_query(key["secret"], parameters)
        try:
            connection.request(method, f"/api/v3/{path}?{query}", headers={"X-MBX-APIKEY": key["key"]})
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read())
        except (OSError, http.client.HTTPException) as error:
            self.tunnels.pop(pod).close()
            return 0, f"{pod}: {error!r}"
