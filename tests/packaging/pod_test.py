"""The commands for a container without a shell. helm_test.py runs them in pods."""

import os
import subprocess
import unittest
from pathlib import Path

from tests.integration.servers import Server, etcdctl
from tests.options import METASTORE
from tests.waiting import wait_until


class PodCommands(unittest.TestCase):
    def setUp(self):
        self.member = self.enterContext(Server(METASTORE))
        self.folder = Path(self.member.directory)

    def metastore(self, line, status=0, stdin=b""):
        done = subprocess.run([METASTORE, *line.split()], input=stdin, capture_output=True, cwd=self.folder)
        self.assertEqual(status, done.returncode, done.stderr)
        return done.stdout + done.stderr

    def test_files_are_copied_whole_and_never_overwritten(self):
        content = bytes(range(256)) * 1000
        self.metastore("pod write file", stdin=content)
        self.metastore("pod write file", status=1)
        self.assertEqual(content, self.metastore("pod read file"))
        self.assertEqual(0o600, (self.folder / "file").stat().st_mode & 0o777)
        self.assertIn(b"-\tdata\n256000\tfile\n", self.metastore("pod list ."))
        for line in "read data", "read missing", "list file":
            self.metastore("pod " + line, status=1)
        for line in "pod", "pod read", "pod read a b":
            self.metastore(line, status=2)

    def test_only_a_stopped_member_is_replaced_and_its_data_is_kept(self):
        self.assertEqual(0, etcdctl(self.member.endpoint, "snapshot", "save", f"{self.folder}/backup")[0])
        self.assertIn(b"holds no member", self.metastore("pod replace data", status=1))
        for number in 1, 2:
            self.metastore("snapshot restore backup --data-dir data.restoring")
            if number == 1:
                self.assertIn(b"another process", self.metastore("pod replace data", status=1))
                self.member.terminate()
            identity = (self.folder / "data/member/identity").read_bytes()
            self.metastore("pod replace data")
            self.assertEqual(identity, (self.folder / f"data.former-{number}/member/identity").read_bytes())
        for path in "data", "data/member/wal", "data.former-1/../data":
            self.metastore(f"pod remove {path}", status=1)
        self.metastore("pod remove data.former-1")
        self.assertEqual(["data", "data.former-2"], sorted(path.name for path in self.folder.glob("data*")))

    def test_a_backup_is_removed_by_its_name(self):
        names = "old-20270102T030405Z-r7.db", "old-20270102T030405Z-r7.db.keep", "old.db.unfinished-1.part"
        for name in names:
            (self.folder / name).touch()
        for name in names:
            self.assertTrue((self.folder / name).exists())
            self.metastore(f"pod remove {name}")
        self.assertEqual([], list(self.folder.glob("old*")))
        (self.folder / "directory.db").mkdir()
        for path in "directory.db", "data/member/snap/db", "data/member/db/data.mdb":
            self.metastore(f"pod remove {path}", status=1)

    def test_the_files_that_a_conversion_has_kept_are_removed(self):
        self.member.terminate()
        self.metastore("revert --data-dir data --etcd-version 3.6")
        self.member.start()
        kept = [path.relative_to(self.folder) for path in self.folder.glob("data/**/*.etcd-1")]
        self.assertIn(Path("data/member/snap.etcd-1"), kept)
        for path in kept:
            self.metastore(f"pod remove {path}")
        self.assertEqual([], list(self.folder.glob("data/**/*.etcd-*")))
        (self.folder / "name.etcd-0").mkdir()
        self.metastore("pod remove name.etcd-0", status=1)

    def test_the_files_of_a_member_show_whether_authentication_is_on(self):
        self.assertEqual(b"Authentication is off.\n", self.metastore("pod auth data"))
        for line in "user add root:word", "auth enable":
            self.assertEqual(0, etcdctl(self.member.endpoint, *line.split())[0])
        wait_until(lambda: self.metastore("pod auth data -wjson") == b'{"authentication":true}\n')
        self.member.kill()
        self.assertEqual(b"Authentication is on.\n", self.metastore("pod auth data"))
        self.member.start()
        self.assertEqual(0, etcdctl(self.member.endpoint, "--user=root:word", "auth", "disable")[0])
        wait_until(lambda: self.metastore("pod auth data") == b"Authentication is off.\n")
        self.member.terminate()
        os.truncate(self.folder / "data/member/db/data.mdb", 5000)
        for path in "data", "missing":
            self.metastore(f"pod auth {path}", status=1)

    def test_each_request_for_a_trace_gets_a_new_copy(self):
        for value in "the first value", "the second value":
            self.assertEqual(0, etcdctl(self.member.endpoint, "put", "k", value)[0])
            self.metastore(f"pod keep-trace {self.member.process.pid} data/member/trace")
            files = (self.folder / "data/member/trace/kept-signal").iterdir()
            self.assertTrue(any(value.encode() in path.read_bytes() for path in files))
        self.assertIn(b"does not run", self.metastore(f"pod keep-trace {os.getpid()} data/member/trace", status=1))
