"""`metastore undo` with a real member and etcdctl."""

import base64
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import unittest

from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports, version_of
from tests.integration.switchboard import Switchboard
from tests.leftovers import temporary_directory
from tests.options import ETCD, METASTORE, MUTANT
from tests.waiting import wait_until

PASSWORD = "pass:word"
NAMESPACE = "/registry/namespaces/team"
UNRELATED = "--ignore-unrelated-history"
LEASE = "/registry/leases/kube-system/kube-controller-manager"
HOSTILE = b"\x1b[2J\x00\xff\xe2\x80\xae\n" + "größe".encode()


def json_object(**metadata):
    return json.dumps({"apiVersion": "v1", "metadata": metadata})


ACTIVE, MARKED = json_object(), json_object(deletionTimestamp="2026-12-30T14:05:00Z")


def printed_flags(preview):
    return re.search("To write, add: (.*)", preview)[1].split()


class Undo(unittest.TestCase):
    def start(self, *flags, **settings):
        flags = ["--bcrypt-cost=4", "--trace-size=0", "--unsafe-no-fsync", *flags]
        self.server = self.enterContext(Server(METASTORE, flags, **settings))
        self.http = HttpClient(self, self.server.endpoint)

    def ctl(self, *words):
        status, out, err = etcdctl(self.server.endpoint, *words)
        self.assertEqual(status, 0, err)
        return out

    def launch(self, *flags, **variables):
        return subprocess.Popen([METASTORE, "undo", *flags], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True,
                                env={"ETCDCTL_ENDPOINTS": self.server.endpoint, "METASTORE_MUTANT": MUTANT,
                                     **variables})

    def undo(self, *flags, status=0, **variables):
        with self.launch(*flags, **variables) as process:
            out = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, status, out)
        return out

    def put(self, key, value="v", **more):
        return int(self.http.call("kv/put", key=b64(key), value=b64(value), **more)["header"]["revision"])

    def records(self, **options):
        return self.http.call("kv/range", key=b64("\0"), range_end=b64("\0"), **options).get("kvs", [])

    def state(self):
        return {base64.b64decode(one["key"]): base64.b64decode(one.get("value", "")) for one in self.records()}

    def snapshot(self):
        path = os.path.join(self.server.directory, "backup.db")
        self.ctl("snapshot", "save", path)
        return path

    def compact(self):
        self.ctl("compact", str(self.put("other")))

    def delete(self, *keys):
        for key in keys:
            self.http.call("kv/deleterange", key=b64(key))

    def purge(self, objects, active=ACTIVE, marked=MARKED):
        """Creates the namespace and deletes it as Kubernetes does. Returns the state before the deletion."""
        for key, value in {NAMESPACE: active, **objects}.items():
            self.put(key, value)
        before = self.state()
        self.put(NAMESPACE, marked)
        self.delete(*objects)
        self.put(NAMESPACE, marked + " ")
        self.delete(NAMESPACE)
        return before

    @contextlib.contextmanager
    def meanwhile(self, action):
        """Repeats the action until the block is left."""
        done = threading.Event()

        def repeat():
            while not done.wait(0.002):
                action()

        thread = threading.Thread(target=repeat)
        action()
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def test_keys_share_a_revision_only_on_request_and_within_the_limit_of_the_cluster(self):
        self.start("--max-txn-ops=10")
        revision = [self.http.put_all([f"app/{batch}{number}" for number in range(10)]) for batch in range(2)][-1]
        self.ctl("del", "--prefix", "app/")
        self.undo("--prefix=app/", f"--revision={revision}", "--max-txn-ops=20", "--apply")
        self.assertEqual([int(one["mod_revision"]) - revision for one in self.records()], [2] * 10 + [3] * 10)

    def test_an_undo_stays_within_a_prefix_quota(self):
        self.start("--prefix-quotas=app/=20keys")
        revision = self.http.put_all([f"app/{number}" for number in range(20)])
        self.ctl("del", "--prefix", "app/")
        self.http.put_all([f"app/new{number}" for number in range(15)])
        self.assertIn("Wrote 5 of 20 keys.", self.undo("--prefix=app/", f"--revision={revision}", "--apply", status=1))

    def test_the_preview_offers_the_start_of_a_purge_and_the_mark_before_it(self):
        self.start()
        before = self.purge({f"/registry/secrets/team/{number}": "v" for number in range(5)}, "active", "terminating")
        preview = self.undo("--prefix=/registry/")
        self.assertIn("use --namespace NAME", preview)
        mark, run = (line.split() for line in re.findall(r"  (--revision=\d+ --until=\d+)  6 keys", preview))
        self.assertIn(f'+ {NAMESPACE}  "terminating"', self.undo("--prefix=/registry/", *run))
        self.assertIn("is a guess", self.undo("--namespace=team"))
        self.undo("--prefix=/registry/", *mark, "--apply")
        self.assertEqual(self.state(), before)

    def test_a_namespace_comes_back_from_before_its_deletion_and_a_wrong_point_is_named(self):
        self.start()
        foreign = "/registry/example.test/team/other/a"
        self.put("/registry/pods/team/stale", "first")
        early = self.put(NAMESPACE, ACTIVE)
        before = self.purge({"/registry/pods/team/stale": ACTIVE, "/registry/persistentvolumeclaims/team/a": ACTIVE,
                             "/registry/example.test/things/team/a": ACTIVE, foreign: ACTIVE})
        del before[foreign.encode()]
        out = self.undo("--namespace=team", f"--revision={early}")
        self.assertRegex(out, r"come back stale.*\n(  .*\n)*  /registry/pods/team/stale\n")
        self.assertRegex(out, r"stay lost.*\n  /registry/example.test/things/team/a\n  /registry/persistent")
        self.assertIn("already terminating", self.undo("--namespace=team", f"--revision={early + 6}", status=1))
        self.assertIn("does not exist", self.undo("--namespace=teem", f"--revision={early}", status=1))
        self.assertIn("would stay deleted", self.undo("--namespace=team", f"--until={early + 8}", status=1))
        self.assertIn("no deletion of the namespace", self.undo("--namespace=teem", status=1))
        self.assertIn("come back with a deletion mark", self.undo("--prefix=/registry/"))
        preview = self.undo("--namespace=team")
        self.assertIn("released or deleted.\n  /registry/persistentvolumeclaims/team/a\n", preview)
        self.assertNotRegex(preview, "stay lost|come back stale")

        snapshot = f"--from-snapshot={self.snapshot()}"
        self.compact()
        self.delete("other")
        self.assertIn("--from-archive", self.undo("--namespace=team", "--apply", status=1))
        self.undo("--namespace=team", snapshot, "--apply")
        self.assertEqual(self.state(), before)
        self.assertIn("nothing to write", self.undo("--namespace=team", snapshot, "--apply"))

    def test_a_snapshot_has_the_deletion_of_a_namespace_that_was_created_again(self):
        self.start()
        before = self.purge({"/registry/secrets/team/a": "k8s:enc:aescbc:v1:old:data"})
        self.put(NAMESPACE, ACTIVE)
        out = self.undo("--namespace=team", f"--from-snapshot={self.snapshot()}", "--apply")
        self.assertEqual(self.state(), before)
        self.assertRegex(out, "v1:old.*has no live value to compare")

        # This file has the first deletion too, but precedes the second one.
        self.put("/registry/pods/team/b", ACTIVE)
        snapshot = f"--from-snapshot={self.snapshot()}"
        before = self.purge({"/registry/pods/team/b": ACTIVE})
        self.compact()
        self.undo("--namespace=team", snapshot, "--apply")
        self.assertEqual(self.state(), before | {b"other": b"v"})

    def test_a_snapshot_has_the_start_of_a_deletion_whose_mark_is_encrypted(self):
        self.start()
        self.put(NAMESPACE, "k8s:enc:aescbc:v1:key:active")
        self.put("/registry/pods/team/a")
        before = self.state()
        self.put(NAMESPACE, "k8s:enc:aescbc:v1:key:terminating")
        self.delete("/registry/pods/team/a")
        self.undo("--namespace=team", f"--from-snapshot={self.snapshot()}", "--apply")
        self.assertEqual(self.state(), before)

    def test_a_deletion_that_the_archive_lacks_is_not_passed_over_in_silence(self):
        self.start("--archive-dir=archive")
        wait_until(lambda: "archived a base" in self.server.log())
        self.purge({"/registry/pods/team/a": ACTIVE})
        self.server.terminate()
        self.server.arguments.remove("--archive-dir=archive")
        self.server.start()
        self.purge({"/registry/pods/team/b": ACTIVE})
        flags = ["--namespace=team", f"--from-archive={self.server.directory}/archive"]
        self.assertIn("leave out --from-archive", self.undo(*flags, status=1))
        self.compact()
        self.assertIn("may not be the last deletion", self.undo(*flags))

    def test_a_number_is_no_time(self):
        self.start()
        self.assertIn("a time such as", self.undo("--prefix=a", "--from-archive=.", "--time=1405", status=2))

    def test_the_printed_flags_work_after_a_namespace_has_gone_on_terminating(self):
        self.start()
        held, gone = "/registry/secrets/team/held", "/registry/secrets/team/gone"
        for key in NAMESPACE, held, gone:
            self.put(key, ACTIVE)
        before = self.state()
        self.put(NAMESPACE, MARKED)
        flags = printed_flags(self.undo("--namespace=team"))
        self.delete(gone)
        until = self.put(held, MARKED)
        self.put(NAMESPACE, MARKED + " ")
        self.assertIn("would stay terminating", self.undo("--namespace=team", *flags, f"--until={until}", status=1))
        self.undo("--namespace=team", *flags)
        self.assertEqual(self.state(), before)

    def test_controllers_and_a_retired_encryption_key_refuse_only_the_undo_of_a_namespace(self):
        self.start()
        self.put("/registry/secrets/other/a", "k8s:enc:aescbc:v1:new:data")
        before = self.purge({"/registry/secrets/team/a": "k8s:enc:aescbc:v1:old:data"})
        flags = printed_flags(self.undo("--namespace=team"))
        with self.meanwhile(lambda: self.put(LEASE)):
            for given, missing in ("controller-manager", "encryption-keys"), ("encryption-keys", "controller-manager"):
                out = self.undo("--namespace=team", *flags, f"--ignore-{given}", status=1)
                self.assertIn(f"nothing was written; resolve the warning, or give --ignore-{missing}", out)
            self.assertRegex(self.undo("--prefix=/registry/secrets/team/", *flags), "(?s)v1:old.*renewed.*Wrote 1 of")
            self.undo("--namespace=team", *flags, "--ignore-controller-manager")
        self.delete(LEASE)
        self.assertEqual(self.state(), before)

        self.delete("/registry/secrets/team/a")
        self.http.enable_auth("/registry/secrets/team/")
        out = self.undo("--prefix=/registry/secrets/team/", flags[0], "--apply", f"--user=ann:{PASSWORD}")
        self.assertRegex(out, f"(?s)may not read /registry/secrets/ .*may not read {LEASE}.*Wrote 1 of")
        self.assertIn("reads all of /registry/", self.undo("--namespace=team", f"--user=ann:{PASSWORD}", status=1))

    def test_compactions_stop_no_preview_but_a_write_that_could_revive_a_later_deletion(self):
        self.start()
        for batch in range(20):
            self.http.put_all([f"app/{batch}/{number}" for number in range(100)])
        flags = ["--prefix=app/", f"--from-snapshot={self.snapshot()}"]
        self.ctl("del", "--prefix", "app/7/")
        with self.meanwhile(lambda: self.http.call("kv/compaction", revision=self.put("other"))):
            flags += printed_flags(self.undo(*flags))
        self.put("other")
        self.compact()
        before = self.state()
        self.assertIn("or give --ignore-unknown-deletions", self.undo(*flags, status=1))
        self.assertEqual(self.state(), before)
        self.assertRegex(self.undo(*flags, "--ignore-unknown-deletions"), "(?s)come back too.*Wrote 100 of 100 keys")

    def replace_cluster(self, token, snapshot=None):
        """The new cluster has the same URLs, so the token "test" gives it the former ids."""
        self.server.terminate()
        shutil.rmtree(self.server.data_directory)
        if snapshot:
            subprocess.run([METASTORE, "snapshot", "restore", snapshot, f"--data-dir={self.server.data_directory}",
                            "--name=m1", f"--initial-advertise-peer-urls={self.server.peer_url}",
                            f"--initial-cluster-token={token}"], check=True, capture_output=True)
        self.server.arguments = ["--trace-size=0", "--unsafe-no-fsync", f"--initial-cluster-token={token}"]
        self.http = HttpClient(self, self.server.start().endpoint)

    def sources(self):
        """The present state in a snapshot, in the archive, and in an export of the archive."""
        snapshot, archive, export = self.snapshot(), f"{self.server.directory}/archive", f"{self.server.directory}/x.db"
        revision = max(int(one["mod_revision"]) for one in self.records())
        self.server.terminate()
        subprocess.check_output([METASTORE, "archive", "export", archive, "--to=latest", export])
        self.http = HttpClient(self, self.server.start().endpoint)
        return [[f"--from-snapshot={snapshot}"], [f"--from-archive={archive}", f"--revision={revision}"],
                [f"--from-snapshot={export}"]]

    def start_archiving(self):
        self.start("--archive-dir=archive")
        wait_until(lambda: "archived a base" in self.server.log())

    def test_a_source_of_another_cluster_is_written_only_with_a_flag(self):
        self.start_archiving()
        self.put("schema", "1")
        self.put("app/db", "staging")
        sources = self.sources()
        for reason, token, keys, compacts in (
                ("has not reached", "test", [], False),
                ("app/db has another past", "test", ["schema", "app/db"], False),
                ("other has another past", "test", ["other", "app/db"], True),
                ("had other keys", "test", ["app/db", None], False),
                ("share no member", "production", ["app/db", "app/db"], True),
                ("share no member", "production", ["schema", "app/db"], True)):
            self.replace_cluster(token)
            for key in keys:
                self.put(key, "1") if key else self.delete("app/db")
            self.delete("app/db")
            if compacts:
                self.compact()
            for flags in sources:
                with self.subTest(reason, flags=flags):
                    out = self.undo("--prefix=app/", *flags, "--apply", status=1)
                    self.assertRegex(out, rf"(?s){reason}.*m1 \(\w+ at {self.server.peer_url}\).*give {UNRELATED}")
                    self.assertEqual(self.http.keys("app/"), [])
        self.undo("--prefix=app/", *sources[0], "--apply", UNRELATED)
        self.assertEqual(self.state()[b"app/db"], b"staging")

    def test_an_own_source_needs_no_flag_although_no_key_of_its_time_is_left(self):
        self.start_archiving()
        self.put("app/db")
        sources = self.sources()
        self.delete("app/db")
        self.compact()
        for flags in sources:
            self.assertNotIn("Warning: This cluster", self.undo("--prefix=app/", *flags))

    def test_a_source_from_before_a_restore_needs_no_flag(self):
        self.start_archiving()
        self.http.put_all(["app/kept", "app/changed", "app/deleted"], "v")
        older = shutil.copy(self.snapshot(), self.server.directory + "/older.db")
        self.put("app/changed", "later")
        self.delete("app/deleted")
        self.put("app/lost")
        sources = self.sources()
        for token in "test", "restored":
            self.replace_cluster(token, older)
            self.ctl("del", "--prefix", "")
            for flags in *sources, [f"--from-snapshot={older}"]:
                self.assertNotIn("Warning: This cluster", self.undo("--prefix=app/", *flags))
        self.undo("--prefix=app/", *sources[0], "--apply")
        self.assertEqual(self.state(), {b"app/kept": b"v", b"app/changed": b"later", b"app/lost": b"v"})

    def test_many_equal_keys_stand_in_for_a_common_member(self):
        self.start()
        self.http.put_all([f"same/{number}" for number in range(100)])
        self.put("app/db")
        snapshot = self.snapshot()
        self.replace_cluster("other")
        self.http.put_all([f"same/{number}" for number in range(100)])
        self.put("app/db")
        self.delete("app/db")
        self.compact()
        self.undo("--prefix=app/", f"--from-snapshot={snapshot}", "--apply")

    def test_unknown_deletions_do_not_stop_an_undo_that_revives_nothing(self):
        self.start()
        self.put("app/a", "before")
        snapshot = self.snapshot()
        until = self.put("app/a", "after")
        self.put("other")
        self.compact()
        self.undo("--prefix=app/", f"--from-snapshot={snapshot}", f"--until={until}", "--revert-changed", "--apply")
        self.assertEqual(self.state()[b"app/a"], b"before")

    def test_a_key_that_is_deleted_again_after_the_preview_stays_deleted(self):
        for compacts in False, True:
            self.start()
            keys, flags = self.delete_keys(600, 500)
            with self.launch(*flags, "--rows=0") as process:
                # The preview exceeds the pipe's buffer, so the first write waits until it is read.
                process.stdout.readline()
                for key in keys[0], keys[400]:
                    self.put(key)
                    self.delete(key)
                if compacts:
                    self.compact()
                out = process.stdout.read()
            self.assertEqual(process.returncode, 1)
            self.assertIn("give --ignore-unknown-deletions" if compacts else "was deleted again meanwhile", out)
            self.assertEqual(self.http.keys("app/"), [] if compacts else keys[1:400] + keys[401:])

    def test_the_archive_has_the_start_and_the_time_of_a_deletion_and_the_later_ones(self):
        self.start("--archive-dir=archive")
        wait_until(lambda: "archived a base" in self.server.log())
        before = self.purge({"/registry/pods/team/a": ACTIVE, "/registry/pods/team/b": ACTIVE})
        self.put("/registry/pods/team/b", ACTIVE)
        self.delete("/registry/pods/team/b")
        self.compact()
        self.server.terminate()
        self.server.start()
        archive = f"--from-archive={self.server.directory}/archive"
        self.assertRegex(self.undo("--prefix=/registry/", archive), r"3 keys, such as /registry/pods/team/a at 2")
        out = self.undo("--namespace=team", archive, "--apply")
        self.assertRegex(out, r"began in the next revision at 2")
        self.assertIn("1 key\n  /registry/pods/team/b\n", out)
        del before[b"/registry/pods/team/b"]
        self.assertEqual(self.state(), before | {b"other": b"v"})

    def test_the_printed_flags_name_the_history_of_an_archive_that_has_several(self):
        self.start("--archive-dir=archive")
        wait_until(lambda: "archived a base" in self.server.log())
        before = self.purge({"/registry/pods/team/a": ACTIVE})
        self.server.terminate()
        archive = f"--from-archive={self.server.directory}/archive"
        self.start(f"--archive-dir={self.server.directory}/archive", name="other")
        wait_until(lambda: "archived a base" in self.server.log())
        for _ in range(3):
            self.put("other")
        self.server.terminate()
        self.server.start()
        self.assertIn("choose one with --history", self.undo("--namespace=team", archive, status=1))
        self.assertIn("another --history than 2", self.undo("--namespace=team", archive, "--history=2", status=1))
        flags = printed_flags(self.undo("--namespace=team", archive, "--history=1"))
        self.undo("--namespace=team", archive, *flags, UNRELATED)
        self.assertEqual(self.state(), before | {b"other": b"v"})

    def test_an_etcd_that_reports_the_progress_of_a_watch_too_early_is_refused(self):
        if version_of(ETCD) >= (3, 4, 31):
            self.skipTest("it needs an etcd before 3.4.31")
        self.server = self.enterContext(Server(ETCD))
        self.assertIn("cannot tell when a watch has all events", self.undo("--prefix=app/", status=1))

    def test_the_last_deletion_is_found_shown_and_undone_once(self):
        self.start()
        for batch in range(5):
            self.http.put_all([f"app/{batch}{number:02}" for number in range(100)], f"batch {batch}")
        self.put(b"app/" + HOSTILE, HOSTILE)
        self.put("app/empty", "")
        self.put("app/former")
        self.ctl("del", "app/former")
        revision = self.put("beside")
        before = self.state()
        self.put("app/lock", lease=self.http.call("lease/grant", TTL=3600)["ID"])
        self.ctl("del", "--prefix", "app/")

        preview = self.undo("--prefix=app/", "--rows=0")
        shown = r"\x1b[2J\x00\xff\xe2\x80\xae\x0agröße"
        for text in ("To bring back: 502 keys", f'+ app/{shown}  "{shown}"\n', "includes them): 1 key\n  app/lock\n",
                     "1 key, such as app/former"):
            self.assertIn(text, preview)
        flags = printed_flags(preview)
        self.assertEqual(flags, [f"--revision={revision + 1}", f"--until={revision + 2}", "--apply"])
        self.assertEqual(list(self.state()), [b"beside"])

        self.assertIn("Wrote 502 of 502 keys.", self.undo("--prefix=app/", *flags))
        self.assertEqual(self.state(), before)
        self.assertEqual(len({one["mod_revision"] for one in self.records()}), 503)
        self.ctl("del", "app/007")
        again = self.undo("--prefix=app/", *flags)
        self.assertIn(f"after revision {revision + 2}: 1 key\n  app/007\n", again)
        self.assertIn("nothing to write", again)

        self.compact()
        self.assertIn("compacted; use --from-snapshot", self.undo("--prefix=app/", flags[0], status=1))
        self.assertIn("no deletion", self.undo("--prefix=app/", status=1))
        self.assertIn("in the future", self.undo("--prefix=app/", "--revision=99999", status=1))

    def test_flags_revert_changes_delete_new_keys_and_revive_leased_ones_in_their_order(self):
        self.start()
        lives, ends = (self.http.call("lease/grant", TTL=3600)["ID"] for _ in range(2))
        self.put("z/1", lease=lives)
        self.put("y/1", lease=ends)
        self.put("x/1")
        self.put("w/1")
        self.put("unselected/2")
        revision = self.put("changed/1", "before")
        self.put("changed/1", "after")
        self.put("created/1")
        self.http.call("lease/revoke", ID=ends)
        self.ctl("del", "--from-key", "u")
        self.undo("--pattern=*/1", f"--revision={revision}", "--revert-changed", "--delete-created", "--with-leased",
                  "--apply")
        self.assertEqual([(one["key"], one["value"], one.get("lease"))
                          for one in self.records(sort_target="CREATE", sort_order="ASCEND")],
                         [(b64("changed/1"), b64("before"), None), (b64("z/1"), b64("v"), lives),
                          *((b64(key), b64("v"), None) for key in ("y/1", "x/1", "w/1"))])

    def test_a_key_that_changes_after_the_comparison_is_left_alone_and_a_restart_is_outlasted(self):
        self.start()
        keys = [f"app/{number:03}" + "-" * 2000 for number in range(128)]
        revision = self.http.put_all(keys, "earlier")
        self.ctl("del", "--prefix", "app/")
        with self.launch("--prefix=app/", f"--revision={revision}", "--rows=0", "--max-txn-ops=128",
                         "--apply") as process:
            # The preview exceeds the pipe's buffer, so the first write waits until it is read.
            process.stdout.readline()
            self.put(keys[70], "newer")
            self.put(keys[90], "earlier")
            self.server.terminate()
            self.server.start()
            out = process.stdout.read()
        self.assertEqual(process.returncode, 1)
        self.assertIn(f"Wrote 127 of 128 keys.\nNot written: 1 key\n  {keys[70]}  (it has changed meanwhile)", out)
        self.assertEqual(self.state(), {key.encode(): b"newer" if key == keys[70] else b"earlier" for key in keys})

    def test_keys_keep_their_order_and_own_revisions_when_the_leader_dies_under_a_window(self):
        cluster = self.enterContext(Cluster(METASTORE, arguments=["--trace-size=0", "--unsafe-no-fsync"]))
        leader = cluster.leader()
        self.server = next(member for member in cluster.members if member is not leader)
        self.http = HttpClient(self, self.server.endpoint)
        keys = [f"app/{number:03}" + "-" * 200 for number in range(600)]
        for first in range(0, 600, 20):
            self.put(keys[first], "large" * 20_000)
            revision = self.http.put_all(keys[first + 1:first + 20])
        self.ctl("del", "--prefix", "app/")
        link = self.enterContext(Switchboard([], 0.05))
        endpoints = f"{HOST}:{link.before(leader.client_port)},{self.server.endpoint}"
        with self.launch("--prefix=app/", f"--revision={revision}", "--apply", ETCDCTL_ENDPOINTS=endpoints) as undo:
            wait_until(lambda: self.http.call("kv/range", key=b64(keys[1])).get("kvs"))
            leader.kill()
            self.assertIn("Wrote 600 of 600 keys.", undo.communicate(timeout=120)[0])
        self.assertEqual([int(one["mod_revision"]) - revision for one in self.records()], list(range(2, 602)))

    def delete_keys(self, count, padding=0, value="v"):
        """Returns the keys, and the flags that bring them back."""
        keys = [f"app/{number:03}" + "-" * padding for number in range(count)]
        for first in range(0, count, 100):
            revision = self.http.put_all(keys[first:first + 100], value)
        self.ctl("del", "--prefix", "app/")
        return keys, ["--prefix=app/", f"--revision={revision}", "--apply"]

    def test_a_conflict_within_a_window_repeats_no_other_write(self):
        self.start()
        keys, flags = self.delete_keys(600, 500)
        with self.launch(*flags, "--rows=0") as process:
            # The preview exceeds the pipe's buffer, so the first write waits until it is read.
            process.stdout.readline()
            self.put(keys[70], "newer")
            self.assertIn("Wrote 599 of 600 keys.", process.stdout.read())
        # Six have made the keys, and only the conflicting one goes twice.
        self.assertIn(b"\netcd_mvcc_txn_total 607\n", self.http.request("GET", "/metrics")[1])

    def test_the_count_includes_the_writes_that_filled_the_store(self):
        self.start("--quota-backend-bytes=6000000")
        _, flags = self.delete_keys(900, value="v" * 4000)
        out = self.undo(*flags, status=1)
        self.assertRegex(out, r"stopped at the key app/\d+: .*database space exceeded")
        self.assertIn(f"Wrote {len(self.records(keys_only=True))} of 900 keys.", out)

    def undo_with_a_lost_response(self, flags, key, meanwhile):
        """Breaks the undo's link once it has written `key`, runs `meanwhile`, and returns the undo's output."""
        with contextlib.ExitStack() as stack:
            with Switchboard([], 0.4) as link:
                endpoints = f"{HOST}:{link.before(self.server.client_port)},{self.server.endpoint}"
                undo = stack.enter_context(self.launch(*flags, "--command-timeout=60s", ETCDCTL_ENDPOINTS=endpoints))
                stack.callback(undo.kill)
                wait_until(lambda: self.http.call("kv/range", key=b64(key)).get("kvs"), 120)
                undo.send_signal(signal.SIGSTOP)
            meanwhile()
            undo.send_signal(signal.SIGCONT)
            return undo.communicate(timeout=120)[0]

    def test_a_write_whose_response_is_lost_is_not_repeated_after_a_client_has_deleted_its_key(self):
        self.start()
        keys, flags = self.delete_keys(300)
        before = self.put("other")
        output = self.undo_with_a_lost_response(flags, keys[100], lambda: self.ctl("del", "--prefix", "app/"))
        self.assertIn("Wrote 300 of 300 keys.", output)
        self.assertEqual(self.put("other") - before, 302)

    def test_a_key_that_goes_alone_is_not_repeated_either(self):
        self.start()
        keys, flags = self.delete_keys(1)
        self.assertIn("Wrote 1 of 1 key.", self.undo_with_a_lost_response(flags, keys[0], lambda: self.delete(*keys)))
        self.assertEqual(self.records(), [])

    def test_an_undo_passes_a_proxy_that_drops_progress_requests(self):
        self.start()
        _, flags = self.delete_keys(3)
        self.put("other")
        address = f"{HOST}:{free_ports(1)[0]}"
        command = [ETCD, "grpc-proxy", "start", f"--listen-addr={address}", f"--endpoints={self.server.endpoint}"]
        with subprocess.Popen(command, cwd=self.server.directory, stderr=subprocess.DEVNULL) as proxy:
            try:
                wait_until(lambda: etcdctl(address, "get", "other")[0] == 0)
                self.assertIn("Wrote 3 of 3 keys.", self.undo(*flags, ETCDCTL_ENDPOINTS=address))
            finally:
                proxy.kill()

    def test_writes_share_syncs_beside_a_prefix_quota(self):
        self.start("--prefix-quotas=app/=1000keys")
        _, flags = self.delete_keys(600)
        self.assertIn("Wrote 600 of 600 keys.", self.undo(*flags))
        metrics = self.http.request("GET", "/metrics")[1]
        self.assertLess(int(re.findall(rb"^etcd_disk_wal_write_duration_seconds_count (\d+)", metrics, re.M)[0]), 500)

    def test_an_undo_with_tls_and_users_goes_on_after_an_interruption(self):
        ca = Authority(self.enterContext(temporary_directory(prefix="metastore-undo-")))
        for name in "server", "client":
            ca.issue(name)
        *ports, port, unused = free_ports(4)
        self.start(f"--listen-client-urls=http://{HOST}:{ports[0]},https://{HOST}:{port}", "--client-cert-auth",
                   f"--trusted-ca-file={ca.path('ca.pem')}", *ca.flags("server"), ports=ports)
        self.put("app/first")
        revision = self.put("apq/second")
        self.ctl("del", "--prefix", "ap")
        self.http.enable_auth("app/")
        self.ctl(f"--user=root:{PASSWORD}", "role", "grant-permission", "ann", "--prefix", "read", "apq/")
        flags = ["--prefix=app/", "--prefix=apq/", f"--revision={revision}", "--apply"]
        tls = {"ETCDCTL_ENDPOINTS": f"{HOST}:{unused},{HOST}:{port}", "ETCDCTL_CACERT": ca.path("ca.pem"),
               "ETCDCTL_CERT": ca.path("client.pem"), "ETCDCTL_KEY": ca.path("client.key")}
        self.assertIn("authentication failed", self.undo(*flags, "--user=ann:wrong", status=1, **tls))
        self.assertIn("permission denied", self.undo("--prefix=app/", "--pattern=ap*", f"--user=ann:{PASSWORD}",
                                                     status=1, **tls))
        out = self.undo(*flags, f"--user=ann:{PASSWORD}", status=1, **tls)
        self.assertIn("Wrote 1 of 2 keys.", out)
        self.assertIn("permission denied; the undo is incomplete", out)
        self.assertIn("Wrote 1 of 1 key.", self.undo(*flags, ETCDCTL_USER=f"root:{PASSWORD}", **tls))
        self.assertEqual(self.ctl(f"--user=root:{PASSWORD}", "get", "--prefix", "--keys-only", "ap").split(),
                         ["app/first", "apq/second"])

    def test_a_snapshot_serves_after_a_compaction_and_its_large_values_stay_out_of_memory(self):
        self.start()
        count, size = 128, 1 << 20
        for number in range(count):
            self.http.request("PUT", f"/keys/app/{number:03}", bytes([number]) * size)
        revision = self.put("app/small", "first")
        self.put("app/small", "second")
        path = self.snapshot()
        self.ctl("del", "--prefix", "app/")
        self.assertIn("a compaction would stop the undo", self.undo("--prefix=app/", f"--revision={revision}"))
        self.compact()
        out = self.undo("--prefix=app/s", f"--from-snapshot={path}", "--skip-hash-check", f"--revision={revision}")
        self.assertIn('+ app/small  "first"', out)
        with self.launch("--prefix=app/", f"--from-snapshot={path}", "--apply") as process:
            out = process.stdout.read()
            peak_bytes = os.wait4(process.pid, 0)[2].ru_maxrss << 10
        self.assertIn(f"Wrote {count + 1} of {count + 1} keys.", out)
        self.assertLess(peak_bytes, count * size * 3 // 4)
        for number in 0, 77, count - 1:
            self.assertTrue(self.http.request("GET", f"/keys/app/{number:03}")[1] == bytes([number]) * size)
        self.assertEqual(self.http.request("GET", "/keys/app/small")[1], b"second")

    def test_a_value_that_fits_no_transaction_is_named_and_holds_up_no_other(self):
        self.start("--max-request-bytes=5000")
        self.put("app/" + "large" * 100, "v" * 4200)
        self.put("app/a", "v" * 3000)
        revision = self.put("app/b", "v" * 3000)
        self.ctl("del", "--prefix", "app/")
        out = self.undo("--prefix=app/", f"--revision={revision}", "--max-txn-ops=128", "--apply", status=1)
        self.assertIn("large  (it is too large", out)
        self.assertEqual(list(self.state()), [b"app/a", b"app/b"])

    def test_a_damaged_snapshot_and_a_revision_that_it_lacks_are_refused(self):
        self.start()
        self.put("app/a", "a value")
        path = self.snapshot()
        self.ctl("del", "app/a")
        flags = ["--prefix=app/", f"--from-snapshot={path}", "--apply"]
        self.assertIn("has the revisions 1 to 2, and not 3", self.undo(*flags, "--revision=3", status=1))
        with open(path, "r+b") as file:
            file.seek(file.read().index(b"a value"))
            file.write(b"A")
        self.assertIn("hash does not match", self.undo(*flags, status=1))
        self.assertEqual(self.state(), {})
