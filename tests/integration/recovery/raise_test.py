"""A cluster repeats no revision after a restore or a forced start.

Options: [--older METASTORE], which also restores a cluster beside that release."""

import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server, etcdctl, ids
from tests.leftovers import temporary_directory
from tests.options import METASTORE, OLDER, SIMULATOR
from tests.waiting import wait_until

BILLION = 10**9
FORCE = "--force-new-cluster"


def output(*words):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory()))

    def put(self, member, key="key"):
        return HttpClient(self, member.endpoint).put_all([key])

    def revision(self, member):
        return int(HttpClient(self, member.endpoint).call("kv/range", key=b64("key"))["header"]["revision"])

    def assert_compacted(self, member, revision):
        self.assertIn("has been compacted", etcdctl(member.endpoint, "watch", "key", f"--rev={revision}")[2])

    def cluster(self, count=3):
        cluster = Cluster(METASTORE, count, ["--heartbeat-interval=50", "--election-timeout=500"])
        self.addCleanup(cluster.__exit__)
        return cluster.members

    def start(self, members):
        for member in members:
            member.start(wait=False)
        for member in members:
            member.wait_ready()
        return members[0]

    def save(self, member):
        output(METASTORE, "snapshot", "save", self.folder / "backup.db", "--endpoints", member.endpoint)

    def restored(self, members, *flags):
        for member in members:
            own = [word for word in member.command() if word.startswith(("--name", "--data", "--initial"))]
            self.said = output(member.binary, "snapshot", "restore", self.folder / "backup.db", *own, *flags)
        return members

    def save_one_key(self):
        with Server(METASTORE) as source:
            self.put(source)
            self.save(source)


class Restores(Case):
    def test_a_second_restore_of_one_file_passes_the_revisions_of_the_first(self):
        self.save_one_key()
        seen = 2
        for count, running in (1, 1), (3, 2), (3, 3):
            members = self.restored(self.cluster(count))
            self.assertNotIn("clock is wrong", self.said)
            self.start(members[:running])
            self.assert_compacted(members[0], seen + 1)
            seen = self.put(members[0])
            self.assertLess(seen, 10**14)
            # Neither a late member nor a restart raises it again.
            members[0].kill()
            self.start([members[0], *members[running:]])
            self.assertEqual([seen] * count, [self.revision(member) for member in members])

    def test_each_restore_of_old_and_raised_backups_passes_the_one_before(self):
        self.save_one_key()
        backup, old, raised = (self.folder / name for name in ("backup.db", "old.db", "raised.db"))
        backup.copy(old)
        first = self.start(self.restored(self.cluster(1)))
        self.save(first)
        backup.copy(raised)
        seen = self.put(first)
        for source in raised, raised, old:
            source.copy(backup)
            member = self.start(self.restored(self.cluster(1)))
            self.assertEqual(source == raised, "as 0.11 or later" in self.said)
            self.assertGreater(self.revision(member), seen + 1)
            self.assert_compacted(member, seen + 1)
            seen = self.put(member)

    def test_each_forced_start_of_a_restored_cluster_passes_the_one_before(self):
        self.save_one_key()
        members = self.restored(self.cluster())
        seen = self.put(self.start(members))
        for member in members:
            member.kill()
        for member in members:
            member.arguments.append(FORCE)
            self.assertGreater(self.revision(member.start()), seen + 1)
            self.assert_compacted(member, seen + 1)
            seen = self.put(member)
            member.kill()

    def test_a_given_bump_is_the_only_one(self):
        self.save_one_key()
        for bump in 0, 5, BILLION:
            members = self.restored(self.cluster(1), f"--bump-revision={bump}")
            self.assertEqual(2 + bump, self.revision(self.start(members)))

    def test_a_backup_that_is_ahead_of_the_clock_gets_two_billion_and_a_note(self):
        self.save_one_key()
        self.save(self.start(self.restored(self.cluster(1), f"--bump-revision={10**15}")))
        member = self.start(self.restored(self.cluster(1)))
        self.assertEqual(2 + 10**15 + 2 * BILLION, self.revision(member))
        wait_until(lambda: "the clock has not raised the revision" in member.log(), describe=member.log)
        self.assertIn("bumped beyond the clock", self.said)


class ForcedStarts(Case):
    def survivor_of(self, count):
        """Returns it, and the last revision of its cluster. One of three lacks that revision."""
        members = self.cluster(count)
        survivor = self.start(members)
        last = self.put(survivor)
        if count == 3:
            survivor.terminate()
            wait_until(lambda: etcdctl(members[1].endpoint, "put", "key", "lost")[0] == 0)
            last = self.revision(members[1])
        for member in members:
            member.kill()
        return survivor, last

    def test_one_of_three_cancels_watchers_and_raises_only_once(self):
        survivor, last = self.survivor_of(3)
        archive = self.folder / "archive"
        survivor.arguments += [FORCE, f"--archive-dir={archive}"]
        self.assert_compacted(survivor.start(), last + 1)
        written = self.put(survivor, "other")
        self.assertGreater(written, last + BILLION - 10)
        wait_until(lambda: "archived a base" in survivor.log(), describe=survivor.log)
        survivor.terminate()
        survivor.arguments.pop()
        self.assertEqual(written, self.revision(survivor.start()))
        survivor.terminate()

        self.assertIn("BIT-EXACT", output(SIMULATOR, "replay", survivor.data_directory))
        self.assertIn("all their hashes agree", output(METASTORE, "archive", "verify", archive))
        exported = output(METASTORE, "archive", "export", archive, "--to=latest", self.folder / "exported.db")
        self.assertRegex(exported, f"Saved revision {written} .*keys 2,")
        output(METASTORE, "revert", "--data-dir", survivor.data_directory, "--etcd-version=3.7")
        self.assertEqual(written + 1, self.put(survivor.start()))

    def test_a_member_that_every_quorum_has_needed_keeps_its_history(self):
        for count in 1, 2:
            survivor, last = self.survivor_of(count)
            survivor.arguments.append(FORCE)
            self.assertEqual(last, self.revision(survivor.start()))

    def test_a_known_older_copy_of_one_of_two_raises(self):
        survivor, last = self.survivor_of(2)
        Path(survivor.data_directory, "member/outdated").touch()
        survivor.arguments.append(FORCE)
        self.assert_compacted(survivor.start(), last + 1)

    def test_an_amount_replaces_the_raise(self):
        for count, amount in (3, 0), (3, 1000), (1, 7):
            survivor, _ = self.survivor_of(count)
            survivor.arguments += [FORCE, f"--force-new-cluster-bump-amount={amount}"]
            self.assertEqual(2 + amount, self.revision(survivor.start()))
            self.assertEqual(amount == 0, etcdctl(survivor.endpoint, "get", "key", "--rev=1")[0] == 0)

    def test_a_removed_member_is_refused_and_keeps_its_history(self):
        members = self.cluster(2)
        removed = self.start(members)
        last = self.put(removed)
        # The other voter cannot commit the removal before this one has it.
        own_id = ids(removed)[removed.name]
        wait_until(lambda: etcdctl(members[1].endpoint, "member", "remove", own_id)[0] == 0)
        removed.process.wait(60)
        members[1].kill()
        removed.arguments.append(FORCE)
        self.assertEqual(1, removed.start(wait=False).process.wait(60))
        self.assertIn("it has been removed", removed.log())
        saved = output(METASTORE, "snapshot", "save", self.folder / "saved.db", "--data-dir", removed.data_directory)
        self.assertIn(f"evision {last}", saved)

    def test_a_wrong_amount_is_refused(self):
        for amount in "-1", "1e9", 2**62:
            done = subprocess.run([METASTORE, f"--force-new-cluster-bump-amount={amount}"], cwd=self.folder,
                                  capture_output=True, text=True, timeout=60, check=False)
            self.assertIn("must be a number from 0 to", done.stderr)


if OLDER:
    class BesideARelease(Case):
        def test_no_raise_is_proposed(self):
            self.save_one_key()
            for older in 1, 2:
                members = self.cluster()
                for member in members[:older]:
                    member.binary = OLDER
                # The older members are part of the first quorum.
                self.start(self.restored(members)[:2])
                self.start(members[2:])
                self.assertEqual([2 + BILLION] * 3, [self.revision(member) for member in members])


if __name__ == "__main__":
    unittest.main()
