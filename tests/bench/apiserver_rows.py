"""The benchmark's rows under a real kube-apiserver, which must be on the path: three members with mutual TLS, one
product after the other. The apiserver needs most of two CPUs, so the rate is a fifth of that of 5,000 nodes."""

import concurrent.futures
import contextlib
import http.client
import json
import random
import shutil
import ssl
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.bench.cluster_rows import end
from tests.bench.failures import Failed, attempt, cells
from tests.bench.field_rows import put
from tests.bench.floor import FLOOR
from tests.bench.kubernetes_rows import FIXED_RATE, KubernetesRows
from tests.bench.process_figures import cpu_seconds
from tests.integration.servers import HOST, free_ports
from tests.waiting import wait_until

RATE = FIXED_RATE // 5
CLIENTS = 10
OBJECTS_A_CLIENT = 20
MEAN_VALUE_BYTES = 2_500
READY_SECONDS = 120
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
PODS = "/api/v1/namespaces/default/pods"
EVENTS = "/api/v1/namespaces/default/events"
QUIET_RESOURCES = [f"{group}/namespaces/default/{resource}" for group, resources in {
    "/api/v1": "configmaps secrets endpoints limitranges persistentvolumeclaims podtemplates replicationcontrollers "
               "resourcequotas serviceaccounts services",
    "/apis/apps/v1": "controllerrevisions daemonsets deployments replicasets statefulsets",
    "/apis/batch/v1": "cronjobs jobs",
    "/apis/networking.k8s.io/v1": "ingresses networkpolicies",
    "/apis/policy/v1": "poddisruptionbudgets"}.items() for resource in resources.split()]
# The apiserver collects garbage every few seconds, so its CPU needs many lists.
LISTS_A_RESOURCE = 150
MIX = (*[LEASES] * 10, PODS, PODS, EVENTS)


def new_object(path: str, name: str) -> dict[str, Any]:
    if path == EVENTS:
        return {"metadata": {"name": name}, "involvedObject": {"kind": "Pod", "namespace": "default", "name": name},
                "reason": "Pulled", "message": "Container image already present on machine"}
    if path == LEASES:
        return {"metadata": {"name": name}, "spec": {"holderIdentity": name, "leaseDurationSeconds": 40}}
    variables = [{"name": f"SERVICE_{number}_ADDRESS", "value": random.randbytes(16).hex()} for number in range(100)]
    return {"metadata": {"name": name}, "spec": {"containers": [{"name": "main", "image": "main", "env": variables}]}}


class ApiserverRows(KubernetesRows):
    def __init__(self, bench: Any) -> None:
        super().__init__(bench)
        self.port = 0
        self.context = ssl.create_default_context(cafile=self.authority.path("ca.pem"))
        self.context.load_cert_chain(self.certificate)

    def run(self) -> None:
        if not shutil.which("kube-apiserver"):
            raise SystemExit("bench: kube-apiserver is not on the path")
        found = {side: attempt(self.measure, side) for side in self.bench.binaries}
        cores = cells(found, "cores") | cells({FLOOR: found[self.bench.sides[0]]}, FLOOR)
        name = f"kube-apiserver, {RATE} writes/s"
        self.bench.add(f"{name}: CPU of all members", cores, "cores", 0.4, smaller_is_better=True)
        for row, figure, unit, target in (
                (f"{name}: writes: p50", "p50", "ms", None),
                (f"{name}: anonymous memory of a member", "memory", "MiB", 1),
                ("consistent lists of a quiet resource: p50", "list", "ms", 0.1),
                (f"lists of {len(QUIET_RESOURCES)} resources in a loop: p50", "lists", "ms", None),
                ("the same: the apiserver's CPU for a list", "list CPU", "ms", 1)):
            self.bench.add(row, cells(found, figure), unit, target, smaller_is_better=True)

    def measure(self, side: str) -> dict[str, float]:
        cluster, endpoints = self.cluster(side)
        try:
            cluster.__enter__()
            pids = [member.process.pid for member in cluster.members if member.process]
            with self.apiserver(endpoints) as apiserver, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
                list(pool.map(self.fill, range(CLIENTS)))
                self.say(f"{side}: {RATE} writes a second for {self.fixed_seconds} s")
                began, before = time.monotonic(), sum(map(cpu_seconds, pids))
                times = [one for some in pool.map(self.write, range(CLIENTS)) for one in some]
                cores = (sum(map(cpu_seconds, pids)) - before) / (time.monotonic() - began)
                figures = {"cores": cores, "p50": statistics.median(times) * 1e3,
                           "memory": max(member.resident("RssAnon") for member in cluster.members) / 2**20}
                self.say(f"{side}: consistent lists")
                figures["list"], _ = self.lists(cluster.members[0], QUIET_RESOURCES[:1], apiserver)
                figures["lists"], figures["list CPU"] = self.lists(cluster.members[0], QUIET_RESOURCES, apiserver)
                if side == self.bench.sides[0]:
                    figures[FLOOR] = self.floor_cores(pool)
            return figures
        finally:
            end(cluster)

    def lists(self, member: Any, paths: list[str], apiserver: int) -> tuple[float, float]:
        """The median time of a list and the apiserver's CPU for it, in milliseconds. Other keys change all the time."""
        is_over = threading.Event()

        def write() -> None:
            while not is_over.wait(0.002):
                if not put(member):
                    raise Failed("a put beside the lists has failed")

        with self.connection() as connection, concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            times = []
            before = cpu_seconds(apiserver)
            try:
                for number in range(LISTS_A_RESOURCE * len(paths)):
                    began = time.monotonic()
                    self.ask(connection, "GET", paths[number % len(paths)])
                    times.append(time.monotonic() - began)
                    time.sleep(0.02 / len(paths))
            finally:
                is_over.set()
            writer.result()
            return statistics.median(times) * 1e3, (cpu_seconds(apiserver) - before) / len(times) * 1e3

    def floor_cores(self, pool: concurrent.futures.Executor) -> float:
        """Each member must receive, sync and acknowledge each write. Three floors do only that, over TLS. The
        apiserver's load runs again beside them, so that they share the CPUs' caches with it, as the members do."""
        self.say(f"{FLOOR}: the same again")
        writes = int(RATE * self.fixed_seconds)
        with contextlib.ExitStack() as stack:
            floors = [self.bench.server(FLOOR, arguments=self.authority.flags("member", "--")) for _ in range(3)]
            for floor in floors:
                floor.client_scheme = "https"
                self.bench.encrypted[stack.enter_context(floor)] = f"https://{floor.endpoint}"
            before = sum(cpu_seconds(floor.process.pid) for floor in floors)
            loads = [self.bench.load(floor, "put", f"requests={writes}", "in_flight=1", f"value={MEAN_VALUE_BYTES}",
                                     f"interval_ms={1_000 // RATE}") for floor in floors]
            list(pool.map(self.write, range(CLIENTS)))
            for load in loads:
                self.bench.seen_by(load)
            return (sum(cpu_seconds(floor.process.pid) for floor in floors) - before) / self.fixed_seconds

    @contextlib.contextmanager
    def apiserver(self, endpoints: str) -> Iterator[int]:
        """Yields its process id."""
        [self.port] = free_ports(1)
        path = self.authority.path
        flags = {"etcd-servers": endpoints, "etcd-cafile": path("ca.pem"), "etcd-certfile": path("apiserver.pem"),
                 "etcd-keyfile": path("apiserver.key"), "bind-address": HOST, "advertise-address": HOST,
                 "endpoint-reconciler-type": "none", "secure-port": self.port, "client-ca-file": path("ca.pem"),
                 "tls-cert-file": path("member.pem"), "tls-private-key-file": path("member.key"),
                 "service-account-key-file": path("member.pem"), "service-account-signing-key-file": path("member.key"),
                 "service-account-issuer": "bench", "disable-admission-plugins": "ServiceAccount"}
        log = Path(self.bench.scratch, "apiserver.log")
        with log.open("wb") as out, subprocess.Popen(
                ["kube-apiserver", *(f"--{name}={value}" for name, value in flags.items())], stderr=out) as process:
            try:
                wait_until(lambda: process.poll() is not None or self.is_ready(), READY_SECONDS, interval=0.2,
                           describe=lambda: f"kube-apiserver is not ready:\n{log.read_text()[-2_000:]}")
                if process.poll() is not None:
                    raise Failed(f"kube-apiserver has exited:\n{log.read_text()[-2_000:]}")
                yield process.pid
            finally:
                process.kill()

    def connection(self) -> contextlib.closing[http.client.HTTPSConnection]:
        return contextlib.closing(http.client.HTTPSConnection(HOST, self.port, timeout=60, context=self.context))

    @staticmethod
    def ask(connection: http.client.HTTPSConnection, method: str, path: str, body: object = None) -> None:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": kind})
        response = connection.getresponse()
        text = response.read()
        if response.status >= 300:
            raise ConnectionError(f"{method} {path}: {text[:500]!r}")

    def is_ready(self) -> bool:
        with contextlib.suppress(ConnectionError), self.connection() as connection:
            for path in ("/readyz", "/api/v1/namespaces/default"):
                self.ask(connection, "GET", path)
            return True
        return False

    def fill(self, client: int) -> None:
        with self.connection() as connection:
            for path in (LEASES, PODS):
                for number in range(OBJECTS_A_CLIENT):
                    self.ask(connection, "POST", path, new_object(path, f"object-{client}-{number}"))

    def write(self, client: int) -> list[float]:
        """Returns the seconds that each write took."""
        times = []
        began = time.monotonic()
        with self.connection() as connection:
            for number in range(client, int(RATE * self.fixed_seconds), CLIENTS):
                due = began + number / RATE
                time.sleep(max(0, due - time.monotonic()))
                path = MIX[number % len(MIX)]
                if path == EVENTS:
                    self.ask(connection, "POST", path, new_object(path, f"event-{client}-{time.monotonic_ns()}"))
                else:
                    self.ask(connection, "PATCH", f"{path}/object-{client}-{number // CLIENTS % OBJECTS_A_CLIENT}",
                             {"metadata": {"labels": {"write": str(due)}}})
                times.append(time.monotonic() - due)
        return times
