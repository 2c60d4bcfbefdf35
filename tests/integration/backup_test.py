"""Backups and migration against a real etcd. Options: [--keys N]

ETCD is Debian's server, which goes with Debian's etcdctl, or a Go module whose tools are etcd, etcdctl and etcdutl.
"""

import json
import os
import re
import resource
import subprocess
import unittest
import urllib.request
from pathlib import Path

from tests.integration.servers import Cluster, Server, etcd_programs, etcdctl, eventually, version_of
from tests.leftovers import temporary_directory
from tests.options import ETCD, LOAD_CLIENT, METASTORE, option

KEYS = ""
ETCDCTL = ETCDUTL = "etcdctl"
QUICK = ["--heartbeat-interval=20", "--election-timeout=200", "--bcrypt-cost=4"]
ROOT = "--user=root:secret"
# With its key and etcd's header, a put of this value is within a few bytes of the largest request.
LARGEST_VALUE = 1_572_864 - 32


def run(*command, stdin=b"", **options):
    return subprocess.run([str(word) for word in command], input=stdin, capture_output=True, timeout=240, check=False,
                          **options)


def output(*command, stdin=b""):
    done = run(*command, stdin=stdin)
    assert done.returncode == 0, (command, done.stderr)
    return done.stdout.decode()


def ctl(server, *arguments, stdin=b""):
    return output(ETCDCTL, f"--endpoints={server.endpoint}", "--dial-timeout=60s", "--command-timeout=120s", *arguments,
                  stdin=stdin)


def ask(server, *arguments):
    return json.loads(ctl(server, "-w", "json", *arguments))


def fill(server):
    """Gives a server some of everything, and returns a revision in its history."""
    filled = json.loads(output(LOAD_CLIENT, server.endpoint, "fill", f"keys={KEYS}", "value=16", "in_flight=4"))
    assert filled["errors"] == 0, filled
    ctl(server, "del", "--prefix", "/bench/00000001")
    ctl(server, "compact", "--physical", ask(server, "put", "/bench/000000001", "again")["header"]["revision"])
    ctl(server, "txn", stdin=b'\nput "\\x00\\xff\\n" "\\x00\\xfe"\nput empty ""\n\n\n')
    ctl(server, "put", "big", stdin=(bytes(range(256)) * 6144)[:LARGEST_VALUE])
    ctl(server, "lease", "grant", 7200)
    past = ask(server, "put", "leased", "v", f"--lease={ask(server, 'lease', 'grant', 3600)['ID']:x}")
    ctl(server, "del", "--prefix", "/bench/00000002")
    ctl(server, "put", "/bench/000000020", "back")
    for command in ("user add root:secret", "role add root", "user grant-role root root", "user add ann:hers",
                    "role add app", "role grant-permission --prefix app readwrite app/", "user grant-role ann app",
                    "auth enable"):
        ctl(server, *command.split())
    return past["header"]["revision"]


def contents(server, past):
    now = ask(server, ROOT, "get", "--prefix", "")
    leases = [ask(server, ROOT, "lease", "timetolive", "--keys", lease)
              for lease in sorted(ctl(server, ROOT, "lease", "list").splitlines()[1:])]
    hashes = [ask(server, ROOT, "endpoint", "hashkv", f"--rev={revision}")[0]["HashKV"] for revision in (0, past)]
    return {"revision": now["header"]["revision"], "keys": now["kvs"],
            "history": ask(server, ROOT, "get", "--prefix", "/bench/0000000", f"--rev={past}")["kvs"],
            "leases": [(lease["id"], lease["granted-ttl"], lease["keys"]) for lease in leases],
            "hashes": [(one["hash"], one["compact_revision"]) for one in hashes],
            "users": ctl(server, ROOT, "user", "list"), "role": ctl(server, "--user=ann:hers", "role", "get", "app"),
            "is closed": etcdctl(server.endpoint, "get", "leased")[0] != 0}


def identity(server):
    return [f"--data-dir={server.data_directory}", f"--name={server.name}", "--initial-cluster-token=test",
            f"--initial-advertise-peer-urls={server.peer_url}"]


def restore(tool, file, server, *flags):
    return output(tool, "snapshot", "restore", file, *identity(server), f"--initial-cluster={server.initial_cluster}",
                  *flags)


def stamps(directory):
    return {path: (path.stat().st_size, path.stat().st_ctime_ns) for path in Path(directory).rglob("*")}


class Backups(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory(prefix="metastore backup-")))

    def server(self, binary, *arguments, name="m1"):
        server = Server(binary, [*QUICK, *arguments], name=name)
        self.addCleanup(server.__exit__)
        return server

    def save(self, server, *flags):
        file = self.folder / f"{server.client_port}.db"
        ctl(server, *flags, "snapshot", "save", file)
        return file

    def small_snapshot(self):
        server = self.server(METASTORE).start()
        ctl(server, "put", "greeting", "hello")
        return self.save(server)

    def same(self, expected, found):
        for part, value in expected.items():
            # assertEqual would take minutes to show the difference of long lists.
            self.assertTrue(value == found[part], f"{part}: {str(value)[:500]} != {str(found[part])[:500]}")

    def refused(self, sentence, *command, status=1, **options):
        done = run(*command, **options)
        self.assertEqual((done.returncode, len(done.stderr.splitlines())), (status, 1), done.stderr)
        self.assertIn(sentence, done.stderr.decode())

    def check_status(self, file):
        def both(form):
            return [output(tool, "-w", form, "snapshot", "status", file) for tool in (ETCDUTL, METASTORE)]

        theirs, ours = map(json.loads, both("json"))
        # The tools of etcd 3.4 and 3.5 count rows instead of keys, and know no version.
        for field in ("hash", "revision", "totalSize"):
            self.assertEqual(theirs[field], ours[field])
        if not IS_OLD:
            self.assertEqual(theirs, {field: ours[field] for field in ours.keys() - {"authEnabled", "members"}})
            for form in ("simple", "table", "fields"):
                self.assertEqual(*both(form))

    def move(self, source, target, past, expected):
        file = self.save(source, ROOT)
        source.kill()
        self.check_status(file)
        if target.binary == METASTORE:
            restore(METASTORE, file, target, "--bump-revision=0")
        else:
            restore(ETCDUTL, file, target)
        self.same(expected, contents(target.start(), past))
        return target

    def test_data_of_etcd_comes_here_and_goes_back(self):
        etcd = self.server(ETCD).start()
        past = fill(etcd)
        expected = contents(etcd, past)
        self.assertEqual(len(expected["keys"]), int(KEYS) - 15)
        ours = self.move(etcd, self.server(METASTORE), past, expected)
        self.refused_to_save(ours)
        back = self.move(ours, self.server(ETCD), past, expected)
        # bbolt rebalances and frees the pages that we wrote.
        ctl(back, ROOT, "compact", "--physical", ask(back, ROOT, "del", "--prefix", "/bench/")["header"]["revision"])
        self.check_status(self.save(back, ROOT))

    def refused_to_save(self, server):
        for flags, error in ((["--user=ann:hers"], "permission denied"), ([], "user name is empty")):
            self.assertIn(error, etcdctl(server.endpoint, *flags, "snapshot", "save", str(self.folder / "no.db"))[2])

    def test_data_of_the_memory_engine_goes_to_etcd_and_comes_back(self):
        ours = self.server(METASTORE, "--engine=memory").start()
        past = fill(ours)
        expected = contents(ours, past)
        self.move(self.move(ours, self.server(ETCD), past, expected), self.server(METASTORE), past, expected)

    def test_a_killed_etcd_is_migrated_with_its_log_and_another_member_joins(self):
        log = self.folder / "log"
        v2 = ["--enable-v2"] if IS_OLD else []
        etcd = self.server(ETCD, f"--wal-dir={log}", "--snapshot-count=20", *v2).start()
        past = fill(etcd)
        etcd.terminate(60)
        etcd.arguments.append("--snapshot-count=10000")
        # This database is put back below, so that the following is only in the log.
        database = Path(etcd.data_directory, "member/snap/db")
        earlier = database.read_bytes()
        etcd.start()
        ctl(etcd, ROOT, "user", "add", "late:clear-text")
        ctl(etcd, ROOT, "user", "grant-role", "late", "app")
        lease = ask(etcd, "--user=ann:hers", "lease", "grant", 5000)["ID"]
        ctl(etcd, "--user=ann:hers", "put", "app/late", "v", f"--lease={lease:x}")
        self.assertIn("permission denied", etcdctl(etcd.endpoint, "--user=ann:hers", "put", "forbidden", "v")[2])
        if v2:
            request = urllib.request.Request(f"http://{etcd.endpoint}/v2/keys/k", b"value=v", method="PUT")
            urllib.request.urlopen(request, timeout=60).close()
        expected = contents(etcd, past)
        status = ask(etcd, ROOT, "endpoint", "status")[0]["Status"]
        ours = self.server(METASTORE)
        migrate = [METASTORE, "migrate", "--from", etcd.data_directory, *identity(ours)]
        self.refused("is in use; stop etcd first", *migrate)
        etcd.kill()
        database.write_bytes(earlier)

        before = stamps(etcd.data_directory) | stamps(log)
        self.refused("--from-wal-dir", *migrate)
        migrate.append(f"--from-wal-dir={log}")
        self.refused("is within etcd's directory", *migrate, f"--data-dir={etcd.data_directory}/inner")
        self.assertIn(f"term {status['raftTerm']}, index {status['raftIndex']}.", output(*migrate, "--dry-run"))
        self.assertFalse(os.path.exists(ours.data_directory))
        said = output(*migrate)
        self.assertGreater(int(re.search(r"lacked: (\d+)", said)[1]), 4)
        self.assertEqual("v2 API (1); they stay behind" in said, bool(v2))
        self.assertEqual(before, stamps(etcd.data_directory) | stamps(log))
        self.assertNotIn(b"clear-text", Path(ours.data_directory, "member/db/data.mdb").read_bytes())

        self.same(expected, contents(ours.start(), past))
        second = self.server(METASTORE, "--initial-cluster-state=existing", name="m2")
        second.initial_cluster += "," + ours.initial_cluster
        ctl(ours, ROOT, "member", "add", "m2", f"--peer-urls={second.peer_url}")
        second.start()
        read = eventually(lambda: etcdctl(second.endpoint, "--user=late:clear-text", "get", "app/late"))
        self.assertEqual(read[1], "app/late\nv\n")

    def test_a_restore_of_three_bumps_the_revision_and_an_empty_member_gets_the_state(self):
        file = self.small_snapshot()
        cluster = Cluster(METASTORE, arguments=QUICK)
        self.addCleanup(cluster.__exit__)
        for member in cluster.members[:2]:
            self.assertIn("bumped by 1000000000 and marked compacted", restore(METASTORE, file, member))
        with cluster:
            for member in cluster.members:
                read = ask(member, "get", "greeting")
                self.assertEqual(read["kvs"][0]["mod_revision"], 2)
                self.assertGreaterEqual(revision := read["header"]["revision"], 2_000_000_002)
            self.assertIn("compacted", etcdctl(member.endpoint, "watch", "greeting", "--rev=3")[2])
            etcd = self.server(ETCD)
            saved = self.save(member)
            restore(ETCDUTL, saved, etcd)
        status = subprocess.check_output([ETCDUTL, "snapshot", "status", saved, "-wjson"], stderr=subprocess.DEVNULL)
        self.assertEqual(json.loads(status)["revision"], revision)
        self.assertEqual(ask(etcd.start(), "put", "k", "v")["header"]["revision"], revision + 1)

    def test_a_directory_that_etcdutl_has_bumped_is_migrated(self):
        if IS_OLD:
            self.skipTest("this etcdctl cannot bump")
        etcd, ours = self.server(ETCD), self.server(METASTORE)
        restore(ETCDUTL, self.small_snapshot(), etcd, "--bump-revision=100", "--mark-compacted")
        output(METASTORE, "migrate", "--from", etcd.data_directory, *identity(ours))
        read = ask(ours.start(), "get", "--prefix", "")
        self.assertEqual((read["header"]["revision"], read["count"]), (102, 1))

    def test_the_log_has_a_directory_of_its_own(self):
        flag = f"--wal-dir={self.folder / 'log'}"
        ours = self.server(METASTORE, flag)
        restore(METASTORE, self.small_snapshot(), ours, flag)
        ctl(ours.start(), "put", "greeting", "again")
        self.refused("another process", *self.server(METASTORE, flag).command())
        ours.kill()
        self.assertEqual(list(Path(ours.data_directory).rglob("*.wal")), [])
        self.refused("--wal-dir is missing", *ours.command(), "--wal-dir=")
        self.assertEqual(ctl(ours.start(), "get", "greeting"), "greeting\nagain\n")

    def test_a_log_in_the_data_directory_stays_there(self):
        ours = self.server(METASTORE).start()
        ctl(ours, "put", "k", "v")
        ours.kill()
        ours.arguments.append(f"--wal-dir={self.folder / 'log'}")
        self.assertEqual(ctl(ours.start(), "get", "k"), "k\nv\n")
        self.assertIn("--wal-dir is ignored", ours.log())

    def test_mistakes_are_refused_with_one_sentence(self):
        file, bad, ours = self.small_snapshot(), self.folder / "bad.db", self.server(METASTORE)
        whole = file.read_bytes()
        command = [METASTORE, "snapshot", "restore", *identity(ours)]
        for sentence, content in (("is not a snapshot", b""), ("is not a snapshot", b"SQLite format 3\0" * 1024),
                                  ("is cut short", whole[:-1]), ("is cut short", whole[:12288] + whole[16384:]),
                                  ("hash does not match", whole.replace(b"hello", b"hallo"))):
            bad.write_bytes(content)
            self.refused(sentence, METASTORE, "snapshot", "status", bad)
            self.refused(sentence, *command, bad)
        bad.write_bytes(whole[:-32])
        self.refused("--skip-hash-check", *command, bad)
        self.refused("No such file", *command, self.folder / "none")
        self.refused("not a regular file", *command, self.folder)
        for bump in 2**64 - 1, 2**62 - 10**9:
            self.refused("can be at most", *command, file, f"--bump-revision={bump}")
        self.refused("couldn't find local name", *command, file, "--initial-cluster=other=" + ours.peer_url)
        for sentence, *flags in (("exactly one argument", file), ("unknown flag", "--nothing"),
                                 ("invalid argument", "--bump-revision=-1"), ("needs an argument", "--name"),
                                 ("has no flag --from", "--from=x"), ("unsupported output format", "-wyaml"),
                                 ("--mark-compacted", "--bump-revision=0", "--mark-compacted")):
            self.refused(sentence, *command, file, *flags, status=2)
        self.assertFalse(os.path.exists(ours.data_directory))
        self.assertIn("Revision 2, keys 1", output(*command, bad, "--skip-hash-check", "--mark-compacted=false"))
        self.refused("not empty", *command, file)

    def test_a_member_refuses_an_interrupted_restore(self):
        ours = self.server(METASTORE)
        self.refused(f"empty {ours.data_directory}, and run this command again",
                     METASTORE, "snapshot", "restore", self.small_snapshot(), *identity(ours),
                     preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (16384, 16384)))
        self.refused("restore or migration was interrupted", *ours.command())


if __name__ == "__main__":
    KEYS = option("--keys", "2000")
    ETCD, ETCDCTL, ETCDUTL = etcd_programs(ETCD)
    IS_OLD = version_of(ETCD) < (3, 6)
