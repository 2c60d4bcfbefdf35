"""Helm installs the chart in a real kube-apiserver, and real members run as its pods. This test does the work of the
StatefulSet controller, the kubelet and the name server. It has its own network, with one address for each pod.

Usage: helm_test.py ROOT METASTORE [OPTION OF UNITTEST...]"""

import base64
import contextlib
import http.client
import itertools
import json
import os
import re
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

ROOT, METASTORE = map(os.path.abspath, sys.argv[1:3])
sys.path.insert(0, os.path.join(ROOT, "tests", "integration"))

from authority import Authority
from http_client import wait_until
from servers import Server, etcdctl, eventually

CHART = os.path.join(ROOT, "packaging/helm/metastore")
INSIDE = "METASTORE_TEST_NETWORK"
# These addresses are for documentation (RFC 5737). They exist only in the test's network.
NODE = "192.0.2.1"
ADDRESSES = (f"192.0.2.{number}" for number in itertools.count(2))
# As in docs/helm.md.
RELEASE = "metastore"
ENTRYPOINT = "/usr/bin/metastore"
TOKEN = "test"
SECONDS = 60
KEYS = {f"key/{number}": f"value {number}" for number in range(10)}
# The pods that exist, by name, and the services of their namespace.
PODS, SERVICES = {}, []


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
    return status_of(http.client.HTTPSConnection(NODE, 6443, context=context, timeout=SECONDS), method, path,
                     body and json.dumps(body),
                     {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})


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
    for command in ("link set lo up", "link add name node type bridge", f"address add {NODE}/24 dev node",
                    "link set node address 02:00:00:00:00:01 up"):
        run("ip", *command.split())
    (WORK / "resolv.conf").write_text(f"nameserver {NODE}\n")
    run("mount", "--bind", WORK / "resolv.conf", "/etc/resolv.conf")
    names = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    names.bind((NODE, 53))
    threading.Thread(target=serve_names, args=[names], daemon=True).start()

    libraries = re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", METASTORE], capture_output=True, text=True).stdout)
    for source, target in [(METASTORE, ENTRYPOINT), *zip(libraries, libraries, strict=True)]:
        run("install", "-D", source, f"{WORK}/image{target}")
    run("install", "-d", WORK / "image/proc", WORK / "image/etc")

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


class Pod:
    """Runs the container of a pod that the apiserver has accepted. It probes and restarts it as a kubelet does."""

    def __init__(self, pod):
        self.name, self.namespace, self.labels = (pod["metadata"][key] for key in ("name", "namespace", "labels"))
        self.spec = pod["spec"]
        self.container, = self.spec["containers"]
        self.ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        self.address = next(ADDRESSES)
        self.host = f"{self.name}.{self.spec['subdomain']}.{self.namespace}.svc.cluster.local"
        self.root = WORK / self.namespace / self.address
        self.log_path = WORK / self.namespace / f"{self.name}.log"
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
        return api("GET", f"/api/v1/namespaces/{self.namespace}/{kind}/{name}")["data"]

    def make_files(self):
        """Root owns all files, so the member can write only to its volume."""
        shutil.copytree(WORK / "image", self.root, copy_function=os.link)
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{self.address} {self.host} {self.name}\n")
        (self.root / "etc/resolv.conf").write_text(
            f"search {self.namespace}.svc.cluster.local svc.cluster.local cluster.local\n"
            f"nameserver {NODE}\noptions ndots:5\n")
        group = self.spec["securityContext"].get("fsGroup", 0)
        volumes = {volume["name"]: volume for volume in self.spec["volumes"]}
        for mount in self.container["volumeMounts"]:
            volume, place = volumes[mount["name"]], self.root / mount["mountPath"].lstrip("/")
            place.mkdir(parents=True)
            if secret := volume.get("secret"):
                for name, content in self.read("secrets", secret["secretName"]).items():
                    (place / name).write_bytes(base64.b64decode(content))
                    os.chown(place / name, 0, group)
                    os.chmod(place / name, secret["defaultMode"])
            else:
                self.volume = WORK / self.namespace / volume["persistentVolumeClaim"]["claimName"]
                (self.volume / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
                os.chown(self.volume, 0, group)
                os.chmod(self.volume, 0o2775)
                run("mount", "--bind", self.volume, place)

    def start_container(self):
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
                    variables[variable["name"]] = self.read("configmaps", name)[key]
                case _:
                    variables[variable["name"]] = expand(variable["value"])
        user = self.spec["securityContext"]
        with open(self.log_path, "ab") as log:
            return subprocess.Popen([
                shutil.which("nsenter"), f"--net=/run/netns/{self.address}", shutil.which("unshare"), "--mount-proc",
                f"--root={self.root}", f"--setuid={user['runAsUser']}", f"--setgid={user['runAsGroup']}",
                *map(expand, self.container.get("command", [ENTRYPOINT]) + self.container["args"])],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=variables)

    def passes(self, kind):
        probe = self.container[kind + "Probe"]
        port = self.ports[probe["httpGet"]["port"]]
        connection = http.client.HTTPConnection(self.address, port, timeout=probe["timeoutSeconds"])
        return 200 <= status_of(connection, "GET", probe["httpGet"]["path"])[0] < 400

    def probe(self, process):
        """Returns when the container has ended or must end."""
        due = dict.fromkeys(("startup", "liveness", "readiness"), 0)
        failures = dict.fromkeys(due, 0)
        while process.poll() is None and not self.is_deleted.wait(0.05):
            for kind in ("liveness", "readiness") if self.is_started else ("startup",):
                if time.monotonic() < due[kind]:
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
        while True:
            process = self.start_container()
            self.probe(process)
            self.is_started = self.is_ready = False
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(self.spec["terminationGracePeriodSeconds"])
            process.kill()
            self.exits.append(process.wait())
            if self.is_deleted.wait(1):
                return


class Chart(unittest.TestCase):
    namespaces = (f"space-{number}" for number in itertools.count())

    def setUp(self):
        self.namespace = next(self.namespaces)
        api("POST", "/api/v1/namespaces", {"metadata": {
            "name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.base = f"/api/v1/namespaces/{self.namespace}"
        self.set_path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{RELEASE}"
        self.service = f"{RELEASE}.{self.namespace}.svc.cluster.local"
        self.peers = f"{RELEASE}-peers.{self.namespace}.svc.cluster.local"
        self.scheme, self.client_flags = "http", []
        self.addCleanup(lambda: self.delete(*PODS))

    def helm(self, *settings, release=RELEASE):
        """Returns the exit status and the output."""
        environment = {"PATH": os.environ["PATH"], "HOME": str(WORK), "HELM_KUBEAPISERVER": f"https://{NODE}:6443",
                       "HELM_KUBETOKEN": TOKEN, "HELM_KUBECAFILE": AUTHORITY.path("ca.pem")}
        settings = ("image.repository=metastore", "image.tag=test", *settings)
        done = subprocess.run(["helm", "upgrade", "--install", release, CHART, f"--namespace={self.namespace}",
                               *(f"--set={setting}" for setting in settings)],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment)
        return done.returncode, done.stdout

    def install(self, *settings):
        status, output = self.helm(*settings)
        self.assertEqual(0, status, output)
        return output

    def check_refusal(self, reason, *settings, **options):
        status, output = self.helm(*settings, **options)
        self.assertNotEqual(0, status, settings)
        self.assertIn(reason, output)

    def pod_of(self, stateful_set, name):
        """The apiserver checks the pod, also against the security profile `restricted`, and adds its defaults."""
        template, spec = stateful_set["template"], stateful_set["template"]["spec"]
        claims = [{"name": claim, "persistentVolumeClaim": {"claimName": f"{claim}-{name}"}}
                  for claim in (one["metadata"]["name"] for one in stateful_set["volumeClaimTemplates"])]
        return api("POST", self.base + "/pods?dryRun=All", {
            "metadata": {**template["metadata"], "name": name},
            "spec": {**spec, "hostname": name, "subdomain": stateful_set["serviceName"],
                     "volumes": spec.get("volumes", []) + claims}})

    def reconcile(self):
        """Creates and deletes pods until they match the StatefulSet."""
        stateful_set = api("GET", self.set_path)["spec"]
        self.assertEqual("Parallel", stateful_set["podManagementPolicy"])
        SERVICES[:] = api("GET", self.base + "/services")["items"]
        names = [f"{RELEASE}-{ordinal}" for ordinal in range(stateful_set["replicas"])]
        self.delete(*(PODS.keys() - names))
        for name in names:
            if name not in PODS:
                PODS[name] = Pod(self.pod_of(stateful_set, name))

    def delete(self, *names):
        for name in names:
            PODS[name].is_deleted.set()
        for name in names:
            PODS[name].kubelet.join()
            del PODS[name]

    def logs(self):
        return "".join(f"\n{name}:\n{pod.log_path.read_text()[-4000:]}" for name, pod in PODS.items())

    def wait(self, condition):
        try:
            wait_until(condition, SECONDS)
        except AssertionError as error:
            self.fail(f"{error}{self.logs()}")

    def etcdctl(self, *words, host=None):
        """Repeats the command until it succeeds."""
        endpoint = f"{self.scheme}://{host or self.service}:2379"
        status, output, errors = eventually(lambda: etcdctl(endpoint, *self.client_flags, *words))
        self.assertEqual(0, status, errors + self.logs())
        return output

    def members(self):
        listed = json.loads(self.etcdctl("member", "list", "-w", "json", host=PODS[f"{RELEASE}-0"].host))
        return {member.get("name"): member for member in listed["members"]}

    def begin(self, *settings):
        self.install(*settings)
        self.reconcile()
        self.wait(lambda: all(pod.is_ready for pod in PODS.values()))
        for key, value in KEYS.items():
            self.etcdctl("put", key, value)

    def check_whole(self, count):
        """Each pod is a ready voter with all keys."""
        self.wait(lambda: all(pod.is_ready for pod in PODS.values()))
        voters = {name: not member.get("isLearner") for name, member in self.members().items()}
        self.assertEqual({f"{RELEASE}-{ordinal}": True for ordinal in range(count)}, voters)
        for pod in PODS.values():
            lines = self.etcdctl("get", "--prefix", "key/", host=pod.host).splitlines()
            self.assertEqual(KEYS, dict(zip(lines[::2], lines[1::2], strict=True)))
            self.assertNotIn("environment variable", pod.log_path.read_text())

    def wipe(self, name):
        """Deletes a pod with its volume. The next pod has another address, and must become a new member."""
        before, volume = self.members(), PODS[name].volume
        self.delete(name)
        shutil.rmtree(volume)
        self.reconcile()
        self.check_whole(len(before))
        self.assertEqual([name], [one for one, member in self.members().items() if member["ID"] != before[one]["ID"]])

    def resize(self, *settings):
        """The pod template must stay the same, or Kubernetes would restart the members."""
        template = api("GET", self.set_path)["spec"]["template"]
        notes = self.install(*settings)
        self.assertEqual(template, api("GET", self.set_path)["spec"]["template"])
        self.reconcile()
        return notes

    def grow(self, count):
        former = len(PODS)
        commands = re.findall(r"^ +etcdctl (member add .*)", self.resize(f"replicas={count}"), re.MULTILINE)
        self.wait(lambda: all(pod.is_started for pod in PODS.values()))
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

    def make_secret(self, name, hosts):
        """Each secret has its own authority, which is returned."""
        authority = Authority(str(WORK), f"{name}-ca")
        authority.issue(name, [f"DNS:{host}" for host in hosts])
        files = {"tls.crt": f"{name}.pem", "tls.key": f"{name}.key", "ca.crt": f"{name}-ca.pem"}
        api("POST", self.base + "/secrets", {
            "metadata": {"name": name}, "stringData": {key: (WORK / file).read_text() for key, file in files.items()}})
        return authority

    def test_a_member_with_tls_replaces_itself_after_the_loss_of_its_volume(self):
        self.make_secret("peers", [f"*.{self.peers}", self.peers])
        authority = self.make_secret("clients", [f"*.{self.peers}", self.service])
        authority.issue("user")
        self.scheme, self.client_flags = "https", authority.client_flags("user")
        self.begin("tls.client.secretName=clients", "tls.peer.secretName=peers", "memory=512Mi")
        self.wipe(f"{RELEASE}-0")
        self.assertEqual([[], [], []], [pod.exits for pod in PODS.values()])

        pod = PODS[f"{RELEASE}-0"]
        _, metrics = status_of(http.client.HTTPConnection(pod.address, pod.ports["metrics"]), "GET", "/metrics")
        self.assertEqual(512 << 20, float(re.search(rb"\nmetastore_memory_limit_bytes (.*)", metrics)[1]))
        context = ssl.create_default_context(cafile=authority.path("clients-ca.pem"))
        self.assertEqual(0, status_of(http.client.HTTPSConnection(pod.host, 2379, context=context), "GET", "/livez")[0])
        budget = api("GET", f"/apis/policy/v1/namespaces/{self.namespace}/poddisruptionbudgets/{RELEASE}")["spec"]
        self.assertEqual({"maxUnavailable": 1, "selector": {"matchLabels": pod.labels}}, budget)

    def test_three_members_grow_to_five_and_shrink_again(self):
        self.begin()
        self.grow(5)
        # It starts with another --initial-cluster than the founders had.
        self.wipe(f"{RELEASE}-1")
        self.shrink(3)
        self.assertEqual([[], [], []], [pod.exits for pod in PODS.values()])

    def test_one_member_grows_to_three_also_on_the_volumes_of_removed_members(self):
        self.begin("replicas=1")
        self.grow(3)
        self.shrink(1)
        self.grow(3)
        self.assertEqual([], PODS[f"{RELEASE}-0"].exits)

    def test_values_reach_the_pod_and_harmful_ones_are_refused(self):
        self.check_refusal("52 characters", release="x" * 43)
        self.install("nodeSelector.disk=fast", "tolerations[0].operator=Exists", "image.pullSecrets={login}",
                     "podAnnotations.team=blue", "storage.className=fast", "extraArgs={--console}",
                     "compaction.mode=revision", "compaction.retention=1000000", "tls.client.secretName=clients",
                     "tls.client.requireCertificate=false")
        stateful_set = api("GET", self.set_path)
        spec = self.pod_of(stateful_set["spec"], f"{RELEASE}-0")["spec"]
        self.assertEqual(({"disk": "fast"}, [{"name": "login"}]), (spec["nodeSelector"], spec["imagePullSecrets"]))
        arguments = set(spec["containers"][0]["args"])
        self.assertLess({"--console", "--auto-compaction-retention=1000000"}, arguments)
        self.assertNotIn("--client-cert-auth", arguments)

        stateful_set["spec"]["replicas"] = 0
        api("PUT", self.set_path, stateful_set)
        for reason, *settings in (
                ("image.repository is required", "image.repository="), ("schema", "replicas=2"),
                ("schema", "replica=5"), ("schema", "compaction.mode=revision"),
                ("can cost the quorum", "replicas=1"), ("set shrinkTo=0", "replicas=5", "shrinkTo=3"),
                ("cannot change", "tls.peer.secretName=peers"), ("cannot change", "clusterDomain=other.test"),
                ("identity", "extraArgs={--initial-cluster-token=other}"),
                ("cluster of its own", "extraArgs={--force-new-cluster}")):
            self.check_refusal(reason, *settings)


if __name__ == "__main__":
    if not all(map(shutil.which, ("helm", "kube-apiserver", "ip"))):
        raise unittest.SkipTest("it needs helm, kube-apiserver and ip on the path")
    if not os.environ.get(INSIDE):
        trial = ["unshare", "-n", "-m", "ip", "link", "add", "name", "node", "type", "bridge"]
        if subprocess.run(trial, check=False, capture_output=True).returncode != 0:
            raise unittest.SkipTest("no right to make a network namespace with a bridge")
        # A proxy of the machine cannot be reached from there.
        environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        os.execvpe("unshare", ["unshare", "-n", "-m", *sys.orig_argv], {**environment, INSIDE: "yes"})
    os.umask(0o022)
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as mounts:
        # Programs are started here, which a temporary directory may not allow.
        run("mount", "-t", "tmpfs", "none", directory)
        mounts.callback(run, "umount", "--lazy", directory)
        WORK, AUTHORITY = Path(directory), Authority(directory)
        unittest.main(argv=sys.argv[:1] + sys.argv[3:])
