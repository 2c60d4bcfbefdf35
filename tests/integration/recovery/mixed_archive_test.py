"""A release and this version take turns on one data directory and one archive.

Options: --older METASTORE"""

import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient
from tests.integration.servers import Server
from tests.options import METASTORE, OLDER
from tests.waiting import wait_until


class MixedArchive(unittest.TestCase):
    def test_each_version_continues_and_reads_the_archive_of_the_other(self):
        member = self.enterContext(Server(OLDER, ["--archive-dir=archive"]))
        wait_until(lambda: "archived a base" in member.log())
        self.assertEqual(0, member.terminate())
        for turn, binary in enumerate([OLDER, METASTORE] * 2):
            member.binary = binary
            HttpClient(self, member.start().endpoint).put_all([f"key{turn}"])
            self.assertEqual(0, member.terminate())
        archive = Path(member.directory) / "archive"
        self.assertTrue(any(archive.glob("*.mark")))
        self.assertEqual(1, len(list(archive.glob("*.base"))))
        for binary in OLDER, METASTORE:
            verified = subprocess.check_output([binary, "archive", "verify", archive], text=True)
            self.assertRegex(verified, r"^History 1.*\n  from revision 1 .* to revision 5 .*\n  applied .*\n$")
            export = [binary, "archive", "export", archive, "--to=latest", archive.parent / "out"]
            self.assertIn("keys 4,", subprocess.check_output(export, text=True))
