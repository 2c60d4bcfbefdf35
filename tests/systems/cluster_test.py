"""The Helm chart in a complete Kubernetes cluster of one node (guest/cluster). $VM is the guest's directory."""

import json
import os
import re
import shlex
import subprocess
import time
import unittest
from pathlib import Path

from tests import ROOT
from tests.integration.authority import Authority
from tests.leftovers import temporary_directory
from tests.options import METASTORE, OLDER
from tests.waiting import wait_until

GUEST = Path(ROOT, "tests/systems/guest")
CHART = Path(ROOT, "packaging/helm/metastore")
SERVICE, PEERS = "metastore.secure.svc.cluster.local", "metastore-peers.secure.svc.cluster.local"
PASSWORD = "first-word"
CERTIFICATE = "--cacert=ca.pem --cert=user.pem --key=user.key"
SECURE = "image.tag=test,tls.client.secretName=tls,tls.peer.secretName=tls,rootPassword.secretName=root"


def run(*command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=WORK, **options).stdout


def inside(line):
    print(time.strftime("%T"), line[:110], flush=True)
    return run(GUEST / "cluster", "inside", *shlex.split(line))


def in_guest(script):
    return run(GUEST / "vm", "run", input=script)


def setUpModule():
    # The guest's clock falls behind, so the certificates must be older than the guest.
    authority = Authority(WORK)
    hosts = [host.replace("secure", name) for host in (f"*.{PEERS}", PEERS, SERVICE) for name in ("secure", "saved")]
    authority.issue("member", [f"DNS:{host}" for host in hosts] +
                    [f"IP:203.0.113.{number}" for number in range(256)])
    authority.issue("user")
    run("go", "-C", Path(ROOT, "tests/bench/etcd"), "build", "-o", f"{WORK}/leases", GUEST.parent / "leases.go")
    unittest.addModuleCleanup(run, GUEST / "cluster", "down")
    run(GUEST / "cluster", "up", METASTORE)
    for tag, server in ("test", METASTORE), ("0.10", os.path.abspath(OLDER)):
        run(GUEST / "cluster", "add_image", tag, server)
    run(GUEST / "vm", "put", "leases", "ca.pem", "user.pem", "user.key")


class Chart(unittest.TestCase):
    def begin(self, namespace, scheme="http", client_flags=""):
        self.namespace, self.scheme, self.client_flags = namespace, scheme, client_flags
        self.kubectl(f"create namespace {namespace}")
        self.kubectl(f"label namespace {namespace} pod-security.kubernetes.io/enforce=restricted")
        self.addCleanup(self.kubectl, f"delete namespace {namespace} --wait=false")

    def kubectl(self, line):
        return inside(f"kubectl -n {self.namespace} {line}")

    def helm(self, values, chart=CHART):
        return inside(f"helm upgrade --install -n {self.namespace} --reuse-values metastore --set {values} "
                      f"--set image.repository=localhost/metastore,cpu=100m,memory=256Mi {chart}")

    def await_pods(self):
        self.kubectl("rollout status statefulset metastore --timeout 20m")
        self.kubectl("wait pod -l app.kubernetes.io/name=metastore --for condition=Ready --timeout 20m")

    def endpoint(self):
        return f"{self.scheme}://{self.kubectl('get service metastore -o jsonpath={.spec.clusterIP}')}:2379"

    def etcdctl(self, line):
        """It is repeated, as the runbooks say."""
        command = f"etcdctl {line} --endpoints={self.endpoint()} --dial-timeout=30s --command-timeout=30s"
        for _ in range(60):
            try:
                return inside(f"{command} {self.client_flags}")
            except subprocess.CalledProcessError:
                in_guest("sleep 3")  # The DNS cache expires by the guest's clock.
        raise AssertionError(line + self.kubectl("logs -l app.kubernetes.io/name=metastore --prefix"))

    def voters(self):
        members = json.loads(self.etcdctl("member list -w json"))["members"]
        return {one["name"]: one["ID"] for one in members if not one.get("isLearner")}

    def roll_under_clients(self):
        in_guest("systemd-run --quiet --same-dir --unit leases -p StandardOutput=truncate:/root/leases.log "
                 f"./leases {self.endpoint()} {SERVICE} {PASSWORD}; until grep ready leases.log; do sleep 1; done")
        for number in range(3):
            self.helm(f"podAnnotations.roll=r{number}")
            self.await_pods()
        log = in_guest("sleep 11; systemctl is-active leases && systemctl stop leases && cat leases.log")
        self.assertNotIn("lost at", log)

    def lose_volume(self):
        before = self.voters()
        self.kubectl("delete pvc/data-metastore-1 pod/metastore-1")
        self.await_pods()
        self.assertEqual(["metastore-1"], [name for name, _ in self.voters().items() - before.items()])

    def scale_to_five_and_back(self):
        for command in re.findall(r"^ +etcdctl (member add .*)", self.helm("replicas=5"), re.MULTILINE):
            self.etcdctl(f"member promote {json.loads(self.etcdctl(command + ' -w json'))['member']['ID']:x}")
        self.await_pods()
        voters = self.voters()
        self.assertEqual(5, len(voters))
        for name in "metastore-4", "metastore-3":
            self.etcdctl(f"member remove {voters[name]:x}")
        self.helm("replicas=3,shrinkTo=3")
        self.kubectl("wait pod/metastore-3 pod/metastore-4 --for delete --timeout 20m")
        self.assertEqual(3, len(self.voters()))

    def undo_a_deletion(self):
        self.etcdctl("del key")
        command = ("env ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=user.pem ETCDCTL_KEY=user.key "
                   f"{CHART.parent}/incident.py run -n secure metastore-0 metastore undo --prefix key ")
        preview = inside(f"sh -c {shlex.quote(command + '2>&1')}")
        inside(command + re.search(r"To write, add: (.*)", preview)[1])

    def await_backup(self, condition):
        """Returns the log of the next scheduled Job."""
        def suspend(value):
            self.kubectl(f"""patch cronjob metastore-backup -p '{{"spec": {{"suspend": {value}}}}}'""")
        suspend("true")
        self.kubectl("delete jobs --all --cascade=foreground")
        suspend("false")
        job = wait_until(lambda: self.kubectl("get jobs -o name").split(), 600, interval=10)[0]
        suspend("true")
        self.kubectl(f"wait {job} --for condition={condition} --timeout 20m")
        return self.kubectl(f"logs {job}")

    def add_secrets(self):
        self.kubectl("create secret generic tls --from-file=tls.crt=member.pem,tls.key=member.key,ca.crt=ca.pem")
        self.kubectl(f"create secret generic root --from-literal='password={PASSWORD}\n'")

    def test_a_scheduled_backup_restores_a_release_that_has_lost_all_data(self):
        self.begin("saved", "https", f"{CERTIFICATE} --user=root:{PASSWORD}")
        self.add_secrets()
        values = f"{SECURE},backup.enabled=true,backup.keep=1,networkPolicy.enabled=true --wait --timeout 20m"
        self.helm(values + " --set backup.schedule=@yearly")
        self.etcdctl("put key kept")
        values += " --set 'backup.schedule=* * * * *'"
        self.helm(values)
        self.assertIn("Snapshot saved", self.await_backup("Complete"))
        inside("helm uninstall -n saved metastore --wait --timeout 20m")
        self.kubectl("delete pvc -l app.kubernetes.io/name=metastore")
        self.helm(values)
        self.assertEqual("", self.etcdctl("get key"))
        self.assertIn("the revision has fallen", self.await_backup("Failed"))
        incident = f"{CHART.parent}/incident.py"
        name, _ = inside(f"{incident} backups -n saved metastore").split()
        for command in "backups", "restore":
            inside(f"{incident} {command} -n saved metastore {name}")
        self.assertIn("kept", self.etcdctl("get key"))
        self.assertIn("Snapshot saved", self.await_backup("Complete"))

    def test_a_secure_cluster_rolls_loses_a_volume_and_scales(self):
        self.begin("secure", "https", f"{CERTIFICATE} --user=root:{PASSWORD}")
        self.add_secrets()
        self.helm(SECURE)
        self.await_pods()
        self.etcdctl("put key kept")
        self.assertIn("permission denied", inside(
            f"sh -c '! etcdctl get key --endpoints={self.endpoint()} --command-timeout=30s {CERTIFICATE} 2>&1'"))
        for step in self.roll_under_clients, self.lose_volume, self.scale_to_five_and_back, self.undo_a_deletion:
            with self.subTest(step.__name__):
                step()
                self.assertIn("kept", self.etcdctl("get key"))

    def test_the_chart_of_0_10_upgrades(self):
        self.begin("upgraded")
        run("git", "-C", ROOT, "archive", "-o", f"{WORK}/chart.tar", "208c840:packaging/helm")
        run("tar", "xf", "chart.tar")
        self.helm("image.tag=0.10", "./metastore")
        self.await_pods()
        self.etcdctl("put key kept")
        before = self.voters()
        self.helm("image.tag=test")
        self.await_pods()
        self.assertEqual(before, self.voters())
        self.assertIn("kept", self.etcdctl("get key"))


if __name__ == "__main__":
    with temporary_directory() as WORK:
        unittest.main()
