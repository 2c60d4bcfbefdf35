"""Helm installs the chart in a real kube-apiserver, with real controllers of StatefulSets and Jobs. Real members run
from the specs of the pods. This test does the work of the scheduler, the kubelet, the storage and the name server. It
has its own network, with one address for each pod. It covers the incidents and refusals, which would take long under
the real kubelet of tests/systems/cluster_test.py."""

import contextlib
import fcntl
import http.client
import itertools
import json
import os
import re
import shlex
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests import ROOT
from tests.integration.authority import Authority
from tests.integration.servers import Server, etcdctl, eventually
from tests.leftovers import temporary_directory
from tests.namespaces import enter_network
from tests.options import METASTORE, SIMULATOR
from tests.waiting import wait_until

CHART = os.path.join(ROOT, "packaging/helm/metastore")
# These addresses are for documentation (RFC 5737). They exist only in the test's network.
NODE = "192.0.2.1"
ADDRESSES = (f"192.0.2.{number}" for number in itertools.count(2))
# As in docs/reference/helm.md.
RELEASE = "metastore"
ENTRYPOINT = "/usr/bin/metastore"
TOKEN = "test"
SECONDS = 180
KEYS = {f"key/{number}": f"value {number}" for number in range(10)}
# The running pods of members and of Jobs, by name, and the services of their namespace.
PODS, JOBS, SERVICES = {}, {}, []
# The containers of these pods do not run.
DOWN = set()


def run(*command):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False)
    assert done.returncode == 0, (command, done.stdout, done.stderr)
    return done.stdout


def status_of(connection, *request):
    """The status and the body of the answer; 0 if there is none."""
    with contextlib.closing(connection):
        try:
            connection.request(*request)
            response = connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException):
            return 0, b""


def call(method, path, body=None):
    context = ssl.create_default_context(cafile=AUTHORITY.path("ca.pem"))
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    return status_of(http.client.HTTPSConnection(NODE, 6443, context=context, timeout=SECONDS), method, path,
                     body and json.dumps(body),
                     {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind})


def api(*request):
    status, body = call(*request)
    assert status in (200, 201), (request, status, body)
    return json.loads(body)


def records():
    """Yields names with their addresses. In place of a proxy, a service's name leads straight to its pods."""
    for service, pod in itertools.product(list(SERVICES), list(PODS.values())):
        spec, name = service["spec"], "{name}.{namespace}.svc.cluster.local".format(**service["metadata"])
        if spec["selector"].items() <= pod.labels.items() and (pod.is_ready or spec.get("publishNotReadyAddresses")):
            yield name, pod.address
            if spec["clusterIP"] == "None" and pod.spec["subdomain"] == service["metadata"]["name"]:
                yield f"{pod.name}.{name}", pod.address


def serve_names(server):
    """It answers no reverse lookup, because their results differ between Kubernetes clusters."""
    while True:
        query, client = server.recvfrom(2048)
        labels, end = [], 12
        while query[end]:
            labels.append(query[end + 1:end + 1 + query[end]].decode().lower())
            end += 1 + query[end]
        found = [address for name, address in records() if name == ".".join(labels)]
        flags = 0x8580 if found else 0x8583
        answers = [struct.pack(">HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
                   for address in found if query[end + 1:end + 3] == b"\0\x01"]
        server.sendto(query[:2] + struct.pack(">5H", flags, 1, len(answers), 0, 0) + query[12:end + 5] +
                      b"".join(answers), client)


def setUpModule():
    # `ip netns` keeps its files here.
    run("mount", "-t", "tmpfs", "none", "/run")
    for command in (f"address add {NODE}/24 dev node", "link set node address 02:00:00:00:00:01 up"):
        run("ip", *command.split())
    (WORK / "resolv.conf").write_text(f"nameserver {NODE}\n")
    run("mount", "--bind", WORK / "resolv.conf", "/etc/resolv.conf")
    names = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    names.bind((NODE, 53))
    threading.Thread(target=serve_names, args=[names], daemon=True).start()

    libraries = re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", METASTORE, SIMULATOR], capture_output=True,
                                                           text=True).stdout)
    # The image lacks the loader's cache, so the loader finds libraries only in its default directories.
    files = {METASTORE: ENTRYPOINT, SIMULATOR: ENTRYPOINT + "-sim",
             **{path: path if "/ld-" in path else f"/usr/lib/{Path(path).name}" for path in libraries}}
    for source, target in files.items():
        run("install", "-D", source, f"{WORK}/image{target}")
    run("install", "-d", WORK / "image/proc", WORK / "image/etc", WORK / "image/sys/fs/cgroup")

    AUTHORITY.issue("apiserver", [f"IP:{NODE}"])
    (WORK / "tokens").write_text(f"{TOKEN},admin,admin,system:masters\n")
    store = unittest.enterModuleContext(Server(METASTORE, ["--unsafe-no-fsync"]))
    certificate, key = AUTHORITY.path("apiserver.pem"), AUTHORITY.path("apiserver.key")
    with open(WORK / "apiserver.log", "wb") as log:
        apiserver = subprocess.Popen([
            "kube-apiserver", f"--etcd-servers=http://{store.endpoint}", f"--bind-address={NODE}",
            f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}",
            f"--token-auth-file={WORK}/tokens", "--service-cluster-ip-range=198.51.100.0/24",
            f"--service-account-issuer=https://{NODE}", f"--service-account-key-file={certificate}",
            f"--service-account-signing-key-file={key}", "--disable-admission-plugins=ServiceAccount"],
            stdout=log, stderr=log)
    unittest.addModuleCleanup(apiserver.wait)
    unittest.addModuleCleanup(apiserver.kill)
    wait_until(lambda: apiserver.poll() is not None or call("GET", "/readyz")[0] == 200, SECONDS)
    assert apiserver.poll() is None, (WORK / "apiserver.log").read_text()[-3000:]

    (WORK / "kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "users": [{"name": "test", "user": {"token": TOKEN}}],
        "clusters": [{"name": "test", "cluster": {
            "server": f"https://{NODE}:6443", "certificate-authority": AUTHORITY.path("ca.pem")}}]}))
    with open(WORK / "controllers.log", "wb") as log:
        controllers = subprocess.Popen([
            "kube-controller-manager", f"--kubeconfig={WORK}/kubeconfig", "--leader-elect=false", "--secure-port=0",
            "--controllers=statefulset,job,garbagecollector,pvc-protection"], stdout=log, stderr=log)
    unittest.addModuleCleanup(controllers.wait)
    unittest.addModuleCleanup(controllers.kill)


class Pod:
    """Runs the container of a pod that the apiserver has accepted. It probes and restarts it as a kubelet does."""

    def __init__(self, pod):
        self.name, self.namespace, self.labels = (pod["metadata"][key] for key in ("name", "namespace", "labels"))
        self.spec = pod["spec"]
        self.container, = self.spec["containers"]
        self.ports = {port["name"]: port["containerPort"] for port in self.container.get("ports", [])}
        self.address = next(ADDRESSES)
        self.host = f"{self.name}.{self.spec.get('subdomain')}.{self.namespace}.svc.cluster.local"
        self.root = WORK / self.namespace / self.address
        self.log_path = WORK / self.namespace / f"{self.name}.log"
        self.entry = self.log_path.with_suffix(".exec")
        # OpenShift assigns such ids.
        self.user = {"runAsUser": 1000680000, "fsGroup": 1000680000, **self.spec["securityContext"]}
        self.volumes = {}
        self.is_started = self.is_ready = False
        self.exits = []
        self.is_deleted = threading.Event()
        self.make_files()
        link = "pod" + self.address.split(".")[-1]
        for command in (f"netns add {self.address}", f"link add {link} type veth peer name eth0 netns {self.address}",
                        f"link set {link} master node up", f"-n {self.address} link set lo up",
                        f"-n {self.address} address add {self.address}/24 dev eth0",
                        f"-n {self.address} link set eth0 up"):
            run("ip", *command.split())
        self.kubelet = threading.Thread(target=self.supervise)
        self.kubelet.start()

    def read(self, kind, name):
        return api("GET", f"/api/v1/namespaces/{self.namespace}/{kind}/{name}")

    def make_files(self):
        """Root owns all files, so the member can write only to its volume."""
        shutil.copytree(WORK / "image", self.root, copy_function=os.link)
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{self.address} {self.host} {self.name}\n")
        (self.root / "etc/resolv.conf").write_text(
            f"search {self.namespace}.svc.cluster.local svc.cluster.local cluster.local\n"
            f"nameserver {NODE}\noptions ndots:5\n")
        limit = self.container["resources"]["limits"]["memory"]
        (self.root / "sys/fs/cgroup/memory.max").write_text(str(int(limit[:-2]) << {"Mi": 20, "Gi": 30}[limit[-2:]]))
        group = self.user["fsGroup"]
        volumes = {volume["name"]: volume for volume in self.spec["volumes"]}
        for mount in self.container["volumeMounts"]:
            volume, place = volumes[mount["name"]], self.root / mount["mountPath"].lstrip("/")
            place.mkdir(parents=True)
            if claim := volume.get("persistentVolumeClaim"):
                uid = self.read("persistentvolumeclaims", claim["claimName"])["metadata"]["uid"]
                disk = self.volumes[mount["name"]] = WORK / self.namespace / uid
                (disk / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
                os.chown(disk, 0, group)
                os.chmod(disk, 0o2775)
                run("mount", "--bind", disk, place)
            else:
                assert "emptyDir" in volume, volume
                os.chmod(place, 0o777)

    def start_container(self):
        """Returns unshare's process, and the id of its child, which is the first process of the container."""
        variables = {}

        def expand(text):
            return re.sub(r"\$\((\w+)\)", lambda found: variables.get(found[1], found[0]), text)

        for service in SERVICES if self.spec["enableServiceLinks"] else []:
            if (address := service["spec"]["clusterIP"]) != "None":
                prefix = service["metadata"]["name"].upper().replace("-", "_")
                variables[prefix + "_SERVICE_HOST"] = address
                variables[prefix + "_PORT"] = f"tcp://{address}:{service['spec']['ports'][0]['port']}"
        for variable in self.container["env"]:
            match variable:
                case {"valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}:
                    variables[variable["name"]] = self.name
                case {"valueFrom": {"configMapKeyRef": {"name": name, "key": key}}}:
                    variables[variable["name"]] = self.read("configmaps", name)["data"][key]
                case _:
                    variables[variable["name"]] = expand(variable["value"])
        user = [f"--setuid={self.user['runAsUser']}", f"--setgid={self.user['fsGroup']}"]
        with open(self.log_path, "ab") as log:
            process = subprocess.Popen([
                shutil.which("nsenter"), f"--net=/run/netns/{self.address}", shutil.which("unshare"), "--mount-proc",
                "--pid", "--fork", f"--root={self.root}", *user,
                *map(expand, self.container.get("command", [ENTRYPOINT]) + self.container["args"])],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=variables)
        child = ""
        while not child and process.poll() is None:
            time.sleep(0.1)
            child = subprocess.run(["pgrep", "-xP", str(process.pid), "metastore"], capture_output=True).stdout
        if child:
            self.entry.write_text(shlex.join([
                "exec", "env", "-i", *map("=".join, variables.items()), shutil.which("nsenter"),
                f"--target={int(child)}", "--net", "--pid", "--mount", "--root", "--wd", *user]) + ' "$@"')
        return process, child and int(child)

    def passes(self, kind):
        probe = self.container[kind + "Probe"]
        port = self.ports[probe["httpGet"]["port"]]
        connection = http.client.HTTPConnection(self.address, port, timeout=probe["timeoutSeconds"])
        return 200 <= status_of(connection, "GET", probe["httpGet"]["path"])[0] < 400

    def probe(self, process):
        """Returns when the container has ended or must end."""
        due = dict.fromkeys(("startup", "liveness", "readiness"), 0)
        failures = dict.fromkeys(due, 0)
        while process.poll() is None and not self.is_deleted.wait(0.1) and self.name not in DOWN:
            for kind in ("liveness", "readiness") if self.is_started else ("startup",):
                if kind + "Probe" not in self.container or time.monotonic() < due[kind]:
                    continue
                probe = self.container[kind + "Probe"]
                due[kind] = time.monotonic() + probe["periodSeconds"]
                failures[kind] = 0 if self.passes(kind) else failures[kind] + 1
                has_failed = failures[kind] >= probe["failureThreshold"]
                if kind == "readiness":
                    self.is_ready = failures[kind] == 0 or (self.is_ready and not has_failed)
                elif has_failed:
                    return
                elif failures[kind] == 0:
                    self.is_started = True

    def supervise(self):
        """The pause before a restart is shorter than a kubelet's."""
        while not self.is_deleted.is_set():
            if self.name not in DOWN:
                process, child = self.start_container()
                self.probe(process)
                self.is_started = self.is_ready = False
                self.entry.unlink(missing_ok=True)
                for number in signal.SIGTERM, signal.SIGKILL:
                    with contextlib.suppress(subprocess.TimeoutExpired, ProcessLookupError):
                        if process.poll() is None:
                            os.kill(child, number)
                        process.wait(self.spec["terminationGracePeriodSeconds"])
                self.exits.append(process.wait())
                if self.spec["restartPolicy"] == "Never":
                    return
            self.is_deleted.wait(1)

    def status(self):
        phase = "Running" if self.entry.exists() or self.exits else "Pending"
        if not self.kubelet.is_alive():
            phase = "Failed" if any(self.exits[-1:]) else "Succeeded"
        return phase, str(self.is_ready)


def schedule(base, pod):
    """Gives a pod its volumes and its node. Returns False if a claim is not there."""
    for volume in pod["spec"]["volumes"]:
        if claim := volume.get("persistentVolumeClaim"):
            status, body = call("PATCH", f"{base}/persistentvolumeclaims/{claim['claimName']}/status",
                                {"status": {"phase": "Bound"}})
            if status != 200 or "deletionTimestamp" in json.loads(body)["metadata"]:
                return False
    name = pod["metadata"]["name"]
    return "nodeName" in pod["spec"] or 201 == call("POST", f"{base}/pods/{name}/binding", {
        "metadata": {"name": name, "uid": pod["metadata"]["uid"]}, "target": {"name": "node"}})[0]


def run_node(base, is_over):
    """Starts and stops the pods that the controllers create and delete, and reports their status."""
    reported = {}
    while not is_over.wait(0.5):
        for pod in api("GET", base + "/pods")["items"]:
            name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
            running = JOBS if "job-name" in pod["metadata"]["labels"] else PODS
            is_deleted = "deletionTimestamp" in pod["metadata"]
            if name not in running and not is_deleted and schedule(base, pod):
                SERVICES[:] = api("GET", base + "/services")["items"]
                running[name] = Pod(pod)
            if name in running:
                if is_deleted:
                    running[name].is_deleted.set()
                    running[name].kubelet.join()
                if reported.get(uid) != (status := running[name].status()):
                    reported[uid] = phase, is_ready = status
                    api("PATCH", f"{base}/pods/{name}/status", {"status": {"phase": phase, "conditions": [
                        {"type": "Ready", "status": is_ready, "lastTransitionTime": "2000-01-01T00:00:00Z"}]}})
            if is_deleted:
                running.pop(name, None)
                call("DELETE", f"{base}/pods/{name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})


class Chart(unittest.TestCase):
    namespaces = (f"space-{number}" for number in itertools.count())

    def setUp(self):
        self.namespace = next(self.namespaces)
        api("POST", "/api/v1/namespaces", {"metadata": {
            "name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.base = f"/api/v1/namespaces/{self.namespace}"
        self.set_path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{RELEASE}"
        self.service = f"{RELEASE}.{self.namespace}.svc.cluster.local"
        self.folder = WORK / self.namespace
        self.folder.mkdir()
        self.environment = {"PATH": f"{ROOT}/tests/packaging:{os.environ['PATH']}", "HOME": str(WORK),
                            "KUBECONFIG": f"{WORK}/kubeconfig", "REAL_KUBECTL": shutil.which("kubectl")}
        self.is_over = threading.Event()
        self.node = self.enterContext(ThreadPoolExecutor()).submit(run_node, self.base, self.is_over)

    def tearDown(self):
        self.is_over.set()
        error = self.node.exception()
        for pod in [*PODS.values(), *JOBS.values()]:
            pod.is_deleted.set()
            pod.kubelet.join()
        for collection in PODS, JOBS, DOWN:
            collection.clear()
        self.assertIsNone(error)

    def attempt(self, *command):
        """Returns the exit status and the output."""
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=self.folder,
                              env=self.environment)
        return done.returncode, done.stdout

    def output(self, *command, status=0):
        found, output = self.attempt(*command)
        self.assertEqual(status, found, output + self.logs())
        return output

    def kubectl(self, line):
        return self.output("kubectl", f"--namespace={self.namespace}", *shlex.split(line))

    def incident(self, line, status=0):
        command, *words = shlex.split(line)
        output = self.output(sys.executable, f"{ROOT}/packaging/helm/incident.py", command, "-n", self.namespace,
                             f"--timeout={SECONDS}", *words, status=status)
        self.assertEqual([], api("GET", f"/apis/batch/v1/namespaces/{self.namespace}/jobs")["items"])
        return output

    def helm(self, *settings, release=RELEASE, chart=CHART):
        """A setting is a value or a flag."""
        settings = ("image.repository=metastore", "image.tag=test", *settings)
        return self.attempt("helm", "upgrade", "--install", release, chart, f"--namespace={self.namespace}",
                            *(one if one.startswith("--") else f"--set={one}" for one in settings))

    def install(self, *settings, **options):
        status, output = self.helm(*settings, **options)
        self.assertEqual(0, status, output)
        return output

    def check_refusal(self, reason, *settings, **options):
        status, output = self.helm(*settings, **options)
        self.assertNotEqual(0, status, settings)
        self.assertIn(reason, output)

    def wait_for_ready(self, count, updated=None):
        """Waits until the controller counts so many ready pods, and so many with the current template."""
        def has_them():
            time.sleep(0.5)
            found = api("GET", self.set_path)
            ready = sum(pod.is_ready for pod in list(PODS.values()))
            return (found["status"].get("observedGeneration") == found["metadata"]["generation"]
                    and found["status"].get("readyReplicas", 0) == count == ready
                    and found["spec"]["replicas"] == len(PODS)
                    and updated in (None, found["status"].get("updatedReplicas", 0)))
        self.wait(has_them)

    def delete(self, name):
        """Returns when the next pod of that name is there."""
        former = PODS[name]
        api("DELETE", f"{self.base}/pods/{name}")
        self.wait(lambda: PODS.get(name, former) is not former)

    def lose_volume(self, name):
        api("DELETE", f"{self.base}/persistentvolumeclaims/data-{name}")
        self.delete(name)

    def logs(self):
        paths = [WORK / "controllers.log", *sorted(self.folder.glob("*.log"))]
        return "".join(f"\n{path.name}:\n{path.read_text()[-1500:]}" for path in paths)

    def wait(self, condition):
        try:
            wait_until(lambda: (self.node.done() and self.node.result()) or condition(), SECONDS, interval=0.1)
        except AssertionError as error:
            self.fail(f"{error}{self.logs()}")

    def etcdctl(self, *words, host=None):
        """Repeats the command until it succeeds."""
        endpoint = f"http://{host or self.service}:2379"
        status, output, errors = eventually(lambda: etcdctl(endpoint, *words))
        self.assertEqual(0, status, errors + self.logs())
        return output

    def members(self):
        listed = json.loads(self.etcdctl("member", "list", "-w", "json", host=PODS[f"{RELEASE}-0"].host))
        return {member.get("name"): member for member in listed["members"]}

    def begin(self, *settings, **options):
        self.install(*settings, **options)
        self.wait_for_ready(api("GET", self.set_path)["spec"]["replicas"])
        for key, value in KEYS.items():
            self.etcdctl("put", key, value)

    def check_whole(self, count):
        """Each pod is a ready voter with all keys."""
        self.wait_for_ready(count, updated=count)
        voters = {name: not member.get("isLearner") for name, member in self.members().items()}
        self.assertEqual({f"{RELEASE}-{ordinal}": True for ordinal in range(count)}, voters)
        for pod in PODS.values():
            lines = self.etcdctl("get", "--prefix", "key/", host=pod.host).splitlines()
            self.assertEqual(KEYS, dict(zip(lines[::2], lines[1::2], strict=True)))
            self.assertNotIn("environment variable", pod.log_path.read_text())

    def wipe(self, name):
        """Deletes a pod with its volume. The next pod has another address, and must become a new member."""
        before = self.members()
        self.lose_volume(name)
        self.check_whole(len(before))
        self.assertEqual([name], [one for one, member in self.members().items() if member["ID"] != before[one]["ID"]])

    def resize(self, *settings):
        """The pod template must stay the same, or Kubernetes would restart the members."""
        template = api("GET", self.set_path)["spec"]["template"]
        notes = self.install(*settings)
        self.assertEqual(template, api("GET", self.set_path)["spec"]["template"])
        return notes

    def grow(self, count):
        former = len(PODS)
        commands = re.findall(r"^ +etcdctl (member add .*)", self.resize(f"replicas={count}"), re.MULTILINE)
        self.wait(lambda: sum(pod.is_started for pod in list(PODS.values())) == count)
        for name in sorted(PODS)[former:]:
            self.assertEqual((True, False), (PODS[name].passes("liveness"), PODS[name].passes("readiness")))
        self.assertEqual(former, len(self.members()))
        for command in commands:
            added = json.loads(self.etcdctl(*command.split(), "-w", "json"))["member"]
            self.etcdctl("member", "promote", f"{added['ID']:x}")
        self.check_whole(count)

    def shrink(self, count):
        self.check_refusal("can cost the quorum", f"replicas={count}")
        removed = [PODS[name] for name in sorted(PODS)[count:]]
        for pod in reversed(removed):
            self.etcdctl("member", "remove", f"{self.members()[pod.name]['ID']:x}", host=PODS[f"{RELEASE}-0"].host)
        self.wait(lambda: all(pod.exits and pod.is_started for pod in removed))
        self.assertEqual([([0], False)] * len(removed), [(pod.exits, pod.passes("readiness")) for pod in removed])
        self.resize(f"replicas={count}", f"shrinkTo={count}")
        self.check_whole(count)

    def undo(self, flags):
        preview = self.incident(f"run metastore-0 metastore undo {flags}")
        self.incident(f"run metastore-0 metastore undo {flags} " + re.search(r"To write, add: (.*)", preview)[1])
        self.check_whole(3)

    def backup(self):
        self.etcdctl("snapshot", "save", f"{self.folder}/backup.db")
        return "backup.db"

    def revision(self):
        return json.loads(self.etcdctl("get", "/", "-w", "json"))["header"]["revision"]

    def test_an_upgrade_never_stops_a_second_member(self):
        self.begin()
        DOWN.add("metastore-0")
        self.wait_for_ready(2)
        before = dict(PODS)
        self.check_refusal("only 2 of 3 members are ready", "memory=2Gi")
        self.install()
        self.install("memory=2Gi", "updateStrategy=OnDelete")
        self.wait_for_ready(2, updated=0)
        self.check_refusal("only 2 of 3 members are ready", "memory=2Gi")
        self.assertEqual(before, PODS)
        self.etcdctl("put", "still", "serving")

        self.delete("metastore-0")
        DOWN.clear()
        self.wait_for_ready(3, updated=1)
        self.install("memory=2Gi")

        def has_rolled():
            pods = list(PODS.values())
            self.assertGreaterEqual(sum(pod.is_ready for pod in pods), 2)
            return sum(pod.is_ready and pod not in before.values() for pod in pods) == 3
        self.wait(has_rolled)
        self.check_whole(3)

    def released_chart(self):
        if self.attempt("git", "-C", ROOT, "archive", "-o", self.folder / "chart.tar", "208c840:packaging/helm")[0]:
            self.skipTest("this clone does not have the commit 208c840")
        self.output("tar", "xf", "chart.tar")
        return self.folder / "metastore"

    def test_a_release_of_the_previous_chart_upgrades_and_gets_an_archive(self):
        values = ("global.imageRegistry=elsewhere", "global.storageClass=other")
        self.begin(*values, chart=self.released_chart())

        def state():
            return (api("GET", self.set_path)["spec"], self.members(),
                    self.kubectl("get sts,svc,cm,pdb,pvc -o custom-columns=:metadata.name,:metadata.uid"))
        expected = state()
        for flags in ("--reuse-values",), values:
            notes = self.install(*flags)
            self.assertIn("global.imageRegistry is ignored. This chart uses image.repository", notes)
            self.assertIn("global.storageClass is ignored. This chart uses storage.className", notes)
            self.check_whole(3)
            self.assertEqual(expected, state())

        self.check_refusal("Add the archive to a release", "archive.enabled=true")
        self.kubectl("delete statefulset metastore --cascade=orphan --ignore-not-found")
        self.check_refusal("the StatefulSet is gone", "archive.enabled=true")
        self.install("archive.enabled=true", "updateStrategy=OnDelete")
        for name in sorted(PODS):
            self.delete(name)
            self.wait(lambda name=name: PODS[name].is_ready and "archived a base" in PODS[name].log_path.read_text())
        self.check_whole(3)
        self.install("archive.enabled=true")
        self.assertEqual(expected[1], self.members())

    def test_a_backup_and_a_point_in_time_are_restored(self):
        self.begin("archive.enabled=true", "openShift=true")
        self.assertNotIn("runAsUser", PODS["metastore-0"].spec["securityContext"])
        self.wait(lambda: all("archived a base" in pod.log_path.read_text() for pod in PODS.values()))
        self.backup()
        self.incident("export metastore-1 point.db --to now")
        self.etcdctl("del", "--prefix", "key/")
        self.etcdctl("compact", str(self.revision()))
        log = [METASTORE, "archive", "log", PODS["metastore-0"].volumes["archive"]]
        self.wait(lambda: time.sleep(1) or "delete" in run(*log))
        self.undo("--prefix key/ --from-archive /var/lib/metastore-archive")

        before = dict(PODS)
        (self.folder / "torn.db").write_bytes((self.folder / "backup.db").read_bytes()[:-4096])
        self.assertIn("not a complete snapshot", self.incident("restore metastore torn.db", status=1))
        self.assertIn("No member's data was", self.incident("restore metastore backup.db --bump-revision=-1", status=1))
        self.assertIn("the cluster is serving", self.incident("save metastore-0 saved.db", status=1))
        self.assertEqual(before, PODS)
        for file in "backup.db", "point.db":
            self.etcdctl("put", "key/later", f"before {file}")
            seen = self.revision()
            self.incident(f"restore metastore {file}")
            self.check_whole(3)
            self.assertGreater(self.revision(), seen)
            self.install("archive.enabled=true", "openShift=true")
        self.incident("save metastore-2 former.db --data-dir /var/lib/metastore/data.former-1")
        self.assertIn(b"before backup.db", (self.folder / "former.db").read_bytes())

    def test_a_backup_without_authentication_opens_the_cluster_only_with_a_flag(self):
        self.begin("replicas=1")
        self.backup()
        self.etcdctl("user", "add", "root:word")
        self.etcdctl("auth", "enable")
        data = PODS["metastore-0"].volumes["data"] / "data"
        self.wait(lambda: "is on" in run(METASTORE, "pod", "auth", data))
        before = dict(PODS)
        refusal = self.incident("restore metastore backup.db", status=1)
        self.assertIn("it is on in the data of metastore-0", refusal)
        self.assertEqual((before, ["data"]), (PODS, [path.name for path in data.parent.glob("data*")]))
        self.assertIn("everyone is served", self.incident("restore metastore backup.db --allow-no-authentication"))
        self.check_whole(1)

    def test_no_upgrade_starts_the_members_of_an_unfinished_restore(self):
        self.begin()
        self.backup()
        self.etcdctl("put", "key/later", "after the backup")
        pod = PODS["metastore-1"]
        DOWN.add(pod.name)
        self.wait(lambda: pod.exits)
        # The lock ends the restore between the first member and the second.
        with open(pod.volumes["data"] / "data/lock", "w") as lock:
            os.fchmod(lock.fileno(), 0o666)
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertIn("A restore is unfinished", self.incident("restore metastore backup.db", status=1))
        DOWN.clear()
        self.check_refusal("a restore is unfinished")
        self.assertIn("A restore is unfinished", self.incident("save metastore-2 saved.db"))
        self.assertEqual({}, PODS)
        kept = re.findall(r"metastore-(.): .*data.former-(.)", self.incident("restore metastore backup.db"))
        self.assertEqual([("0", "2"), ("1", "1"), ("2", "1")], kept)
        self.check_whole(3)
        self.install()

    def test_the_last_pod_brings_back_a_lost_majority(self):
        self.begin()
        self.check_whole(3)
        DOWN.update(("metastore-0", "metastore-1"))
        for name in sorted(DOWN):
            self.lose_volume(name)
        DOWN.clear()
        self.wait_for_ready(0)
        self.incident("save metastore-0 survivor.db", status=1)
        self.assertIn("The log ends at term", self.incident("save metastore-2 survivor.db"))
        self.incident("restore metastore survivor.db")
        self.check_whole(3)
        self.wipe("metastore-2")

    def test_a_lone_member_gives_its_recording_and_is_salvaged(self):
        self.begin("replicas=1")
        self.assertIn("key/1", self.incident(
            "run metastore-0 metastore-sim explain /var/lib/metastore/data --key key/1"))
        self.incident("recording metastore-0 running")
        pod = PODS["metastore-0"]
        DOWN.add(pod.name)
        self.wait(lambda: pod.exits)
        self.incident("recording metastore-0 stopped")
        for name in "running", "stopped":
            self.assertIn("BIT-EXACT", run(SIMULATOR, "replay", self.folder / name / "current"))
            self.assertEqual(0o700, (self.folder / name).stat().st_mode & 0o777)

        os.truncate(pod.volumes["data"] / "data/member/db/data.mdb", 5000)
        DOWN.clear()
        self.wait(lambda: 1 in pod.exits)
        self.incident("save metastore-0 salvaged.db --salvage")
        self.assertIn("no member's data shows", self.incident("restore metastore salvaged.db", status=1))
        self.incident("restore metastore salvaged.db --allow-no-authentication")
        self.check_whole(1)
        self.assertEqual(5000, (pod.volumes["data"] / "data.former-1/member/db/data.mdb").stat().st_size)

    def test_a_parent_chart_gets_the_endpoint_the_extras_and_the_monitoring(self):
        self.is_over.set()
        for kind in "ServiceMonitor", "PrometheusRule":
            schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
            api("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
                "metadata": {"name": f"{kind.lower()}s.monitoring.coreos.com"},
                "spec": {"group": "monitoring.coreos.com", "names": {"kind": kind, "plural": f"{kind.lower()}s"},
                         "scope": "Namespaced",
                         "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})
        self.kubectl("wait crd --all --for=condition=Established")
        parent = self.folder / "parent"
        shutil.copytree(CHART, parent / "charts/metastore")
        (parent / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
        (parent / "templates").mkdir()
        (parent / "templates/NOTES.txt").write_text('{{ include "metastore.endpoint" .Subcharts.metastore }}')
        (parent / "values.yaml").write_text(json.dumps({"global": {"any": 1}, "metastore": {
            "image": {"repository": "metastore", "tag": "test"}, "nameOverride": "etcd",
            "commonLabels": {"team": "blue", "release": "shop"},
            "podLabels": {"tier": "store", "app.kubernetes.io/name": "other"},
            "extraEnvVars": [{"name": "ETCD_LOG_LEVEL", "value": "warn"}], "serviceAccountName": "store",
            "extraVolumes": [{"name": "more", "emptyDir": {}}],
            "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}],
            "sidecars": [{"name": "copy", "image": "copy"}], "initContainers": [{"name": "first", "image": "first"}],
            "monitoring": {"serviceMonitor": True, "prometheusRule": True, "labels": {"release": "watcher"},
                           "runbookUrl": "https://manual.test/docs/"}}}))
        self.assertIn(f"http://shop-etcd.{self.namespace}.svc", self.install(release="shop", chart=parent))
        stateful_set, monitor, rule = json.loads(self.kubectl(
            "get sts,servicemonitors,prometheusrules -l team=blue -o json"))["items"]
        labels, spec = stateful_set["spec"]["template"]["metadata"]["labels"], stateful_set["spec"]["template"]["spec"]
        self.assertEqual({**monitor["spec"]["selector"]["matchLabels"], "team": "blue", "release": "shop",
                          "tier": "store"}, labels)
        member, sidecar = spec["containers"]
        self.assertEqual(["ETCD_LOG_LEVEL", "more", "more", "copy", "first"], [one["name"] for one in (
            member["env"][-1], member["volumeMounts"][-1], *spec["volumes"], sidecar, *spec["initContainers"])])
        self.assertEqual(("store", "watcher"), (spec["serviceAccountName"], rule["metadata"]["labels"]["release"]))
        for alert in rule["spec"]["groups"][0]["rules"]:
            self.assertEqual({f'{{namespace="{self.namespace}",pod=~"shop-etcd-[0-9]+"}}'},
                             set(re.findall(r"\w+_\w+\b(?!\()(\{.*?\})?", alert["expr"])))
            self.assertRegex(alert["annotations"]["runbook_url"], "^https://manual.test/docs/operating/incidents.md#")

    def test_one_member_grows_to_three_also_on_the_volumes_of_removed_members(self):
        self.begin("replicas=1")
        # incident.py scales too. That must not keep Helm from changing the number.
        self.incident(f"restore metastore {self.backup()}")
        self.grow(3)
        self.shrink(1)
        self.grow(3)
        self.assertEqual([], PODS[f"{RELEASE}-0"].exits)

    def test_the_volume_of_the_backups_is_judged_and_its_job_does_not_stay(self):
        self.is_over.set()
        jobs = f"/apis/batch/v1/namespaces/{self.namespace}/jobs"
        backups = ("backup.enabled=true", "backup.size=16e9")
        self.assertIn("too small for a full store", self.install(*backups))
        self.assertEqual(1, len(api("GET", jobs)["items"]))
        api("PATCH", f"{self.base}/persistentvolumeclaims/{RELEASE}-backups/status", {"status": {"phase": "Bound"}})
        self.assertNotIn("too small", self.install(*backups, "backup.keep=3"))
        self.assertEqual([], api("GET", jobs)["items"])

    def test_values_reach_the_pod_and_harmful_ones_are_refused(self):
        self.is_over.set()
        self.check_refusal("52 characters", release="x" * 43)
        self.install("nodeSelector.disk=fast", "tolerations[0].operator=Exists", "image.pullSecrets={login}",
                     "podAnnotations.team=blue", "storage.className=fast", "extraArgs={--console}",
                     "compaction.mode=revision", "compaction.retention=1000000", "tls.client.secretName=clients",
                     "tls.client.requireCertificate=false", r"prefixQuotas=/*/=25%\,/*/=9keys")
        self.wait(lambda: call("GET", f"{self.base}/pods/{RELEASE}-0")[0] == 200)
        spec = api("GET", f"{self.base}/pods/{RELEASE}-0")["spec"]
        self.assertEqual(({"disk": "fast"}, [{"name": "login"}]), (spec["nodeSelector"], spec["imagePullSecrets"]))
        arguments = set(spec["containers"][0]["args"])
        self.assertLess({"--console", "--auto-compaction-retention=1000000"}, arguments)
        self.assertIn("--prefix-quotas=/*/=25%,/*/=9keys", arguments)
        self.assertNotIn("--client-cert-auth", arguments)

        api("PATCH", self.set_path, {"spec": {"replicas": 0}})
        for reason, *settings in (
                ("image.repository is required", "image.repository="), ("schema", "replicas=2"),
                ("schema", "replica=5"), ("schema", "compaction.mode=revision"),
                ("can cost the quorum", "replicas=1"), ("set shrinkTo=0", "replicas=5", "shrinkTo=3"),
                ("cannot change", "tls.peer.secretName=peers"), ("cannot change", "clusterDomain=other.test"),
                ("identity", "extraArgs={--initial-cluster-token=other}"),
                ("identity", "extraEnvVars[0].name=ETCD_FORCE_NEW_CLUSTER"),
                ("the name cannot change", "fullnameOverride=other"),
                ("cluster of its own", "extraArgs={--force-new-cluster}")):
            self.check_refusal(reason, *settings)


if __name__ == "__main__":
    if not all(map(shutil.which, ("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "ip"))):
        raise unittest.SkipTest("it needs helm, kubectl, kube-apiserver, kube-controller-manager and ip on the path")
    enter_network()
    if subprocess.run(["ip", "link", "add", "name", "node", "type", "bridge"], capture_output=True).returncode != 0:
        raise unittest.SkipTest("no right to make a bridge")
    os.umask(0o022)
    with temporary_directory() as directory, contextlib.ExitStack() as mounts:
        # Programs are started here, which a temporary directory may not allow.
        run("mount", "-t", "tmpfs", "none", directory)
        mounts.callback(run, "umount", "--lazy", directory)
        WORK, AUTHORITY = Path(directory), Authority(directory)
        unittest.main()
