"""Single data directories between etcd and MetaStore.

ETCD is a server, or a Go module with etcd's tools. swap_test.py has whole clusters under load."""

import hashlib
import json
import os
import pwd
import resource
import shutil
import subprocess
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, etcd_programs, etcdctl, eventually, free_ports, ids
from tests.leftovers import temporary_directory
from tests.options import ETCD, LOAD_CLIENT, METASTORE
from tests.waiting import wait_until

ETCD, _, ETCDUTL = etcd_programs(ETCD)
RELEASE = ".".join(subprocess.check_output([ETCD, "--version"], text=True).split()[2].split(".")[:2])
QUICK = ["--heartbeat-interval=20", "--election-timeout=200"]


def only_with(is_fitting_release):
    """For tests that older releases cannot take. That is no skip, because the run with the current etcd has them."""
    return lambda test: test if is_fitting_release else None


def run(*command, **options):
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=60, check=False,
                          **options)


def contents(*directories, suffix=""):
    """Hashes of etcd's files or of ours, by their names without `suffix`."""
    files = [path for directory in directories for path in Path(directory).rglob("*") if path.is_file()]
    return {str(path).replace(suffix, ""): hashlib.sha256(path.read_bytes()).digest() for path in files
            if suffix in str(path) and path.name != "lock"}


def status_of(url):
    try:
        with urllib.request.urlopen(url, timeout=5) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return None


class Directories(unittest.TestCase):
    def server(self, binary, *arguments, **options):
        server = Server(binary, [*QUICK, *arguments], **options)
        self.addCleanup(server.__exit__)
        return server

    def cluster(self, binary):
        return self.enterContext(Cluster(binary, arguments=QUICK))

    def ctl(self, server, *words):
        code, out, err = eventually(lambda: etcdctl(server.endpoint, *words))
        self.assertEqual(0, code, err + server.log()[-2000:])
        return out

    def written(self, binary, *arguments):
        server = self.server(binary, *arguments).start()
        self.ctl(server, "put", "key", "value")
        return server

    def swap(self, server, binary, wait=True):
        server.kill()
        server.binary = binary
        server.start(wait)

    def holds(self, server, key="key", value="value"):
        self.assertEqual(value + "\n", self.ctl(server, "get", key, "--print-value-only"))

    def succeeds(self, *command):
        done = run(*command)
        self.assertEqual(0, done.returncode, done.stderr)
        return done.stdout

    def revert(self, server, *flags):
        server.kill()
        return self.succeeds(METASTORE, "revert", f"--data-dir={server.data_directory}", *flags)

    def refused(self, sentence, *command, **options):
        done = run(*command, **options)
        self.assertEqual(1, done.returncode, done.stderr)
        self.assertIn(sentence, done.stderr.splitlines()[-1])

    def etcd_fails(self, server):
        before = contents(server.directory)
        done = run(ETCD, *server.command()[1:])
        self.assertNotEqual(0, done.returncode)
        self.assertEqual(before, contents(server.directory))

    def preflight(self, server, *flags):
        return [METASTORE, "preflight", *server.command()[1:], *flags]

    def stays_with_etcd(self, server, sentence, *flags):
        """Preflight refuses beside the running etcd, and the conversion refuses before its first change."""
        self.refused(sentence, *self.preflight(server, *flags))
        server.kill()
        before = sorted(Path(server.data_directory).rglob("*"))
        self.refused(sentence, METASTORE, *server.command()[1:], *flags)
        self.assertEqual(before, sorted(Path(server.data_directory).rglob("*")))
        self.holds(server.start())

    def mount(self, path, options):
        os.makedirs(path, exist_ok=True)
        mounted = run("mount", "-t", "tmpfs", "-o", f"mode=700,{options}", "metastore-test", path)
        if mounted.returncode != 0:
            self.skipTest(f"no file system can be mounted here: {mounted.stderr.strip()}")
        self.addCleanup(run, "umount", "--lazy", path)

    def leave_free(self, path, mebibytes):
        self.succeeds("mount", "-o", f"remount,size={shutil.disk_usage(path).used + (mebibytes << 20)}", path)

    def restore(self, file, member, *flags):
        self.succeeds(ETCDUTL, "snapshot", "restore", file, *flags,
                      *(word for word in member.command() if word.startswith(("--name", "--data-dir", "--initial"))))

    def hash_of(self, server):
        self.holds(server)
        return HttpClient(self, server.endpoint).call("maintenance/hashkv")["hash"]

    def without_guard(self, server):
        """Makes the directory like that of a released version."""
        server.kill()
        self.etcd_fails(server)
        Path(server.data_directory, "member/snap").unlink()

    def test_the_files_of_etcd_are_kept_unchanged_and_etcd_cannot_come_back_by_mistake(self):
        server = self.server(ETCD)
        log = f"{server.directory}/wal"
        server.arguments.append(f"--wal-dir={log}")
        self.ctl(server.start(), "put", "key", "value")
        self.refused("is in use; stop etcd first", METASTORE, *server.command()[1:])
        server.terminate()
        self.refused("if etcd ran with --wal-dir", METASTORE, *server.command()[1:-1])
        before = contents(server.data_directory, log)
        self.swap(server, METASTORE)
        self.holds(server)
        self.assertEqual(before, contents(server.data_directory, log, suffix=".etcd-1"))
        self.assertIn(f"{server.data_directory}/member/*.etcd-1 {log}/*.etcd-1", server.log())
        server.kill()
        self.etcd_fails(server)
        self.succeeds("sh", "-c", 'rm -r "$0"/member/*.etcd-1 "$1"/*.etcd-1', server.data_directory, log)
        self.holds(server.start())

    def test_the_default_directory_of_etcd_is_found(self):
        server = self.server(ETCD)
        command = server.command
        server.command = lambda: [word for word in command() if not word.startswith("--data-dir")]
        self.ctl(server.start(), "put", "key", "value")
        self.swap(server, METASTORE)
        self.holds(server)

    def test_a_restore_by_the_tool_of_etcd_serves(self):
        source = self.written(METASTORE)
        file = f"{source.directory}/backup.db"
        self.ctl(source, "snapshot", "save", file)
        cluster = Cluster(METASTORE, arguments=QUICK)
        self.addCleanup(cluster.__exit__)
        *restored, forgotten = cluster.members
        for member in restored:
            self.restore(file, member)
            member.start(wait=False)
        for member in restored:
            self.holds(member)
        self.refused("has already been bootstrapped", *forgotten.command())

    def test_etcd_goes_on_after_a_conversion_that_found_no_space(self):
        server = self.written(ETCD)
        server.kill()
        self.refused("cannot convert", METASTORE, *server.command()[1:],
                     preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (16384, 16384)))
        self.ctl(server.start(), "put", "later", "too")
        self.swap(server, METASTORE)
        self.holds(server, "later", "too")

    def test_preflight_changes_nothing_and_finds_what_a_start_would(self):
        server = self.written(ETCD)
        self.assertIn("MiB of disk space", self.succeeds(*self.preflight(server)))
        for flag in ("--engine=memory", "--wal-dir=/dev/null", "--log-outputs=/dev/null/log", "--proxy=on"):
            self.refused(flag.partition("=")[0], *self.preflight(server, flag))
        self.stays_with_etcd(server, "/dev/null/trace", "--trace-dir=/dev/null/trace")
        authority = Authority(server.directory)
        authority.openssl("req", "-x509", "-newkey", "rsa:1024", "-nodes", "-keyout", "ca.key", "-out", "ca.pem",
                          "-subj", "/CN=weak")
        authority.issue("peer")
        secure = f"--listen-peer-urls=https://{HOST}:{server.peer_port}"
        self.stays_with_etcd(server, "fewer than 2048 bits", secure, *authority.flags("peer", "--peer-"),
                             f"--peer-trusted-ca-file={authority.path('ca.pem')}")
        server.kill()
        before = contents(server.directory)
        self.succeeds(*self.preflight(server, secure, "--peer-auto-tls", f"--log-outputs={server.directory}/new"))
        self.assertEqual(before, contents(server.directory))

    def test_a_mount_point_stops_neither_program(self):
        etcd = self.server(ETCD)
        self.mount(f"{etcd.data_directory}/member/snap", "size=64m")
        self.ctl(etcd.start(), "put", "key", "value")
        self.stays_with_etcd(etcd, "member/snap is a mount point")
        ours = self.written(METASTORE)
        ours.kill()
        self.mount(f"{ours.data_directory}/member/trace", "size=64m")
        before = contents(ours.data_directory)
        self.refused("former names", METASTORE, "revert", f"--data-dir={ours.data_directory}", "--etcd-version=3.7")
        self.assertEqual(before, contents(ours.data_directory))
        self.holds(ours.start())

    def test_a_swap_needs_room_for_running(self):
        server = self.server(ETCD)
        self.mount(server.data_directory, "size=256m")
        self.ctl(server.start(), "put", "key", "value")
        # etcd allocates its next segment in the background. Without that one, it could not start again.
        spare = Path(server.data_directory, "member/wal")
        wait_until(lambda: any(path.stat().st_size >= 64_000_000 for path in spare.glob("*.tmp")))
        self.leave_free(server.data_directory, 20)
        self.stays_with_etcd(server, "MiB are free")
        self.leave_free(server.data_directory, 100)
        self.swap(server, METASTORE)
        server.kill()
        self.leave_free(server.data_directory, 20)
        self.refused("etcd would lack", METASTORE, "revert", f"--data-dir={server.data_directory}",
                     "--etcd-version=3.7")
        self.holds(server.start())

    @only_with(RELEASE in ("3.4", "3.5"))
    def test_keys_of_v2_are_lost_only_with_the_flag(self):
        server = self.written(ETCD, "--enable-v2", "--snapshot-count=10")
        http = HttpClient(self, server.endpoint)
        self.assertEqual(201, http.request("PUT", "/v2/keys/a/logged?value=v")[0])
        self.refused("such as /a/logged", *self.preflight(server))
        self.assertEqual(200, http.request("DELETE", "/v2/keys/a/logged")[0])
        self.succeeds(*self.preflight(server))
        self.assertEqual(201, http.request("PUT", "/v2/keys/a/_saved?value=v")[0])
        for _ in range(25):
            http.call("kv/put", key=b64("other"))
        self.stays_with_etcd(server, "--discard-v2-keys")
        server.arguments.append("--discard-v2-keys")
        self.swap(server, METASTORE)
        self.assertIn("/a/_saved, are not converted", server.log())

    @only_with(RELEASE != "3.4")
    def test_members_of_a_bumped_cluster_go_back_with_the_hash_of_etcd(self):
        source = self.written(ETCD)
        self.ctl(source, "snapshot", "save", f"{source.directory}/backup.db")
        check = "--experimental-initial-corrupt-check" if RELEASE == "3.5" else "--feature-gates=InitialCorruptCheck=1"
        cluster = Cluster(ETCD, arguments=[*QUICK, check])
        for member in cluster.members:
            self.restore(f"{source.directory}/backup.db", member, "--bump-revision=1000", "--mark-compacted")
        first, second, third = self.enterContext(cluster).members
        self.ctl(first, "put", "later", "too")
        self.ctl(first, "compact", "--physical", "1003")
        self.ctl(first, "put", "later", "again")
        expected = self.hash_of(first)
        self.swap(first, METASTORE, wait=False)
        wait_until(lambda: "converted etcd's" in first.log())
        self.revert(first, f"--etcd-version={RELEASE}")
        self.swap(first, ETCD)
        self.assertEqual([expected] * 3, [self.hash_of(member) for member in cluster.members])

        for member in cluster.members:
            member.arguments.append("--strict-reconfig-check=false")
            self.swap(member, METASTORE, wait=member is not first)
        joined = self.server(METASTORE, "--initial-cluster-state=existing", name="joined")
        joined.initial_cluster += "," + second.initial_cluster
        self.ctl(third, "member", "add", "joined", f"--peer-urls={joined.peer_url}")
        self.ctl(joined.start(), "defrag")
        self.swap(joined, METASTORE)
        self.assertEqual(expected, self.hash_of(joined))
        self.ctl(joined, "snapshot", "save", f"{source.directory}/ours.db")
        restored = self.server(ETCD)
        self.restore(f"{source.directory}/ours.db", restored)
        self.assertEqual(expected, self.hash_of(restored.start()))

    def test_the_tool_of_etcd_finds_the_directory_empty_after_a_clean_stop(self):
        server = self.written(METASTORE)
        self.swap(server, METASTORE)
        self.assertEqual(1, run("flock", "--nonblock", f"{server.data_directory}/lock", "true").returncode)
        self.assertEqual(0, server.terminate())
        self.succeeds(METASTORE, "snapshot", "save", f"{server.directory}/db", f"--data-dir={server.data_directory}")
        self.assertEqual(["member"], os.listdir(server.data_directory))

    def test_etcd_fails_between_the_renames_and_the_next_start_finishes_them(self):
        server = self.server(ETCD)
        server.arguments.append(f"--wal-dir={server.directory}/wal")
        self.ctl(server.start(), "put", "key", "value")
        server.kill()
        # Each start is killed at its third rename, so it gets two further.
        killed = ["strace", "-f", "-o", "/dev/null", "-e", "trace=renameat,renameat2", "-e",
                  "inject=renameat,renameat2:signal=KILL:when=3", METASTORE, *server.command()[1:]]
        journal, cuts = Path(server.data_directory, "proxy"), 0
        while cuts == 0 or not Path(server.data_directory, "member/identity").exists():
            self.assertEqual(-9, run(*killed).returncode)
            cuts += journal.exists()
            self.etcd_fails(server)
            if cuts == 1:
                self.refused("give the same --wal-dir", METASTORE, *server.command()[1:-1])
        self.assertGreaterEqual(cuts, 2)
        self.swap(server, METASTORE)
        self.holds(server)

    def test_probes_are_answered_during_a_conversion(self):
        url = f"http://{HOST}:{free_ports(1)[0]}"
        server = self.written(ETCD, f"--listen-metrics-urls={url}")
        server.kill()
        # The conversion waits when it opens this pipe, until the test opens the other end.
        pipe = Path(server.data_directory, "member/snap/ffffffffffffffff-ffffffffffffffff.snap")
        waits_at = pipe if RELEASE in ("3.4", "3.5") else pipe.parent.parent / "reverted"
        os.mkfifo(waits_at)
        self.swap(server, METASTORE, wait=False)
        wait_until(lambda: status_of(url + "/livez") == 200)
        self.assertEqual([200, 503, 503], [status_of(url + page) for page in
                                           ("/health?serializable=true", "/readyz", "/health")])
        wait_until(lambda: '"percent"' in server.log())
        self.assertNotIn("converted etcd's", server.log())

    def test_a_directory_in_which_etcd_never_began_counts_as_empty(self):
        server = self.server(ETCD, "--initial-cluster-state=existing")
        self.assertNotEqual(0, run(*server.command()).returncode)
        self.assertTrue(Path(server.data_directory, "member/snap/db").exists())
        server.arguments.pop()
        self.swap(server, METASTORE)
        self.ctl(server, "put", "key", "value")

    def test_a_directory_without_guard_opens_again(self):
        member = self.cluster(METASTORE).members[0]
        self.ctl(member, "put", "key", "value")
        self.without_guard(member)
        # Older releases of etcd fail at our entries, and the current one waits for its peers.
        self.swap(member, ETCD, wait=False)
        wait_until(lambda: member.process.poll() is not None or "starting etcd server" in member.log())
        self.swap(member, METASTORE)
        self.holds(member)
        self.assertIn("etcd was started on this data directory and wrote no entry", member.log())
        member.kill()
        self.etcd_fails(member)

    @only_with(RELEASE == "3.7")
    def test_a_log_to_which_etcd_has_appended_is_refused(self):
        alone = self.written(METASTORE)
        self.without_guard(alone)
        self.swap(alone, ETCD)
        self.ctl(alone, "put", "later", "by etcd")
        last = json.loads(self.ctl(alone, "endpoint", "status", "-w", "json"))[0]["Status"]["raftIndex"]
        alone.kill()
        self.refused(f" to {last} to its log", METASTORE, *alone.command()[1:])
        Path(alone.data_directory, "member/identity").unlink()
        self.swap(alone, METASTORE)
        self.holds(alone, "later", "by etcd")

    def test_a_member_that_ran_under_etcd_cannot_come_back_empty(self):
        first, second, third = self.cluster(ETCD).members
        self.ctl(first, "put", "key", "value")
        first.kill()
        shutil.rmtree(first.data_directory)
        first.binary = METASTORE
        for state in ("new", "existing"):
            self.refused("has already been bootstrapped", *first.command(), f"--initial-cluster-state={state}")
        # No member answers its inquiry now, so it begins anew. The converted members refuse it.
        second.kill()
        third.kill()
        first.start(wait=False)
        wait_until(lambda: "starting a new member" in first.log())
        self.swap(second, METASTORE, wait=False)
        wait_until(lambda: "runs on another data directory" in second.log())
        self.assertNotIn("2 of 3", second.log())
        self.swap(third, METASTORE)
        self.holds(second)
        self.assertNotIn("ready to serve", first.log().partition("starting a new member")[2])

    def test_learners_and_removed_members_are_kept(self):
        voter = self.written(ETCD, "--strict-reconfig-check=false")
        learner = self.server(ETCD, "--initial-cluster-state=existing", name="learner")
        learner.initial_cluster += "," + voter.initial_cluster
        self.ctl(voter, "member", "add", "gone", "--learner", f"--peer-urls=http://{HOST}:{free_ports(1)[0]}")
        self.ctl(voter, "member", "remove", next(id for name, id in ids(voter).items() if name != voter.name))
        self.ctl(voter, "member", "add", "learner", "--learner", f"--peer-urls={learner.peer_url}")
        learner.start(wait=False)
        wait_until(lambda: "learner" in ids(voter))
        self.ctl(learner, "get", "key", "--consistency=s")
        members = self.ctl(voter, "member", "list")
        for server in (voter, learner):
            self.swap(server, METASTORE)
        self.assertEqual(members, self.ctl(voter, "member", "list"))
        if RELEASE != "3.4":
            for server in (voter, learner):
                self.revert(server)
                self.swap(server, ETCD, wait=False)
            self.assertEqual(members, self.ctl(voter, "member", "list"))
        self.ctl(voter, "member", "promote", ids(voter)["learner"])
        self.holds(learner)

    @only_with(RELEASE != "3.4")
    def test_a_reverted_member_rejoins_those_that_never_ran_etcd(self):
        cluster = self.enterContext(Cluster(METASTORE, arguments=QUICK))
        member, other, _ = cluster.members
        self.ctl(member, "put", "key", "value")
        self.refused("another process is using", METASTORE, "revert", f"--data-dir={member.data_directory}")
        member.kill()
        self.refused("give --etcd-version", METASTORE, "revert", f"--data-dir={member.data_directory}")
        self.assertIn(f"data directory of etcd {RELEASE}", self.revert(member, f"--etcd-version={RELEASE}"))
        self.assertIn("nothing to do", self.revert(member))
        self.swap(member, ETCD, wait=False)
        wait_until(lambda: "the caller runs etcd" in other.log())
        self.ctl(other, "put", "later", "too")
        member.arguments.append("--feature-gates=InitialCorruptCheck=true")
        self.swap(member, METASTORE)
        self.holds(member, "later", "too")
        self.assertIn("took users and members from the leader", member.log())
        self.assertIn("initial corruption checking passed", member.log())

    @only_with(RELEASE != "3.4")
    def test_root_reverts_as_the_owner(self):
        if os.geteuid() != 0:
            self.skipTest("it needs root")
        server = self.written(ETCD)
        self.swap(server, METASTORE)
        server.kill()
        self.succeeds("chown", "-R", "65532:65532", server.directory)
        self.revert(server)
        self.assertEqual({(65532, 65532)},
                         {(path.stat().st_uid, path.stat().st_gid) for path in Path(server.directory).rglob("*")})

    @unittest.skipUnless(os.geteuid() == 0, "it needs root")
    def test_root_writes_as_the_owner_below_a_directory_that_is_closed_to_the_owner(self):
        server = self.written(METASTORE)
        server.kill()
        closed = Path(self.enterContext(temporary_directory()))
        self.succeeds("mv", server.data_directory, closed / "old")
        self.succeeds("mkdir", closed / "empty", closed / "parent")
        self.succeeds("chown", "-R", "65532:65532", *closed.iterdir())
        self.succeeds(METASTORE, "snapshot", "save", closed / "saved.db", f"--data-dir={closed}/old")
        self.succeeds(METASTORE, "revert", f"--data-dir={closed}/old", "--etcd-version=3.6")
        self.succeeds(METASTORE, "migrate", f"--from={closed}/old", f"--data-dir={closed}/parent/missing")
        self.succeeds(METASTORE, "snapshot", "restore", closed / "saved.db", f"--data-dir={closed}/empty",
                      f"--wal-dir={closed}/wal")
        for path in closed.rglob("*"):
            owner = 0 if path.name == "saved.db" else 65532
            self.assertEqual((owner, owner), (path.stat().st_uid, path.stat().st_gid), path)

    @unittest.skipUnless(os.geteuid() == 0, "it needs root")
    def test_root_gives_a_restore_only_to_the_owner_of_the_directory_or_to_a_service(self):
        server = self.written(METASTORE)
        snapshot = Path(server.directory, "saved.db")
        self.ctl(server, "snapshot", "save", str(snapshot))
        # Debian's base system has both accounts. The shell of sync is neither nologin nor false.
        person, service, unknown = pwd.getpwnam("sync").pw_uid, pwd.getpwnam("daemon").pw_uid, 65532
        for owner, data_dir, expected in [
                (person, "", 0), (person, "new", 0), (person, "{}/new/", 0), (person, "empty", person),
                (service, "", 0), (service, "new/", service), (service, "{}/new", service), (service, "new/deep", 0),
                (unknown, "new", 0), (unknown, "empty", unknown)]:
            with self.subTest(owner=owner, data_dir=data_dir), temporary_directory() as folder:
                Path(folder, "empty").mkdir()
                self.succeeds("chown", "-R", f"{owner}:{owner}", folder)
                done = run(METASTORE, "snapshot", "restore", snapshot, "--data-dir=" + data_dir.format(folder),
                           cwd=folder)
                self.assertIn("Its owner is root" if expected == 0 else "Wrote", done.stdout)
                self.assertEqual({expected}, {path.stat().st_uid for path in Path(folder).glob("**/member/**/*")})

    def test_a_stopped_member_gives_a_snapshot(self):
        server = self.written(METASTORE, "--backend-batch-interval=1h")
        folder = self.enterContext(temporary_directory())
        save = [METASTORE, "snapshot", "save", f"{folder}/saved.db", f"--data-dir={server.data_directory}"]
        self.refused("another process is using", *save)
        self.succeeds(LOAD_CLIENT, server.endpoint, "fill", "keys=3000", "value=500", "in_flight=4")
        expected = self.ctl(server, "endpoint", "hashkv").split(", ")[1]
        server.kill()
        before = contents(server.data_directory)
        self.refused("File too large", *save,
                     preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (9999, 9999)))
        self.refused("No such file", *save, f"--data-dir={folder}/none")
        self.assertEqual([], os.listdir(folder))
        self.assertIn("Snapshot saved", self.succeeds(*save))
        self.assertEqual(before, contents(server.data_directory))
        etcd = self.server(ETCD)
        self.restore(f"{folder}/saved.db", etcd)
        self.assertEqual(expected, self.ctl(etcd.start(), "endpoint", "hashkv").split(", ")[1])
