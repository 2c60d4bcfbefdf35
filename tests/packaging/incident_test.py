"""The parts of incident.py that need no cluster."""

import argparse
import contextlib
import hashlib
import io
import json
import os
import runpy
import time
import unittest
from pathlib import Path
from unittest import mock

from tests.leftovers import temporary_directory

INCIDENT = runpy.run_path(str(Path(__file__).resolve().parents[2] / "packaging/helm/incident.py"))


class Times(unittest.TestCase):
    def in_zone(self, zone, point):
        self.addCleanup(time.tzset)
        with mock.patch.dict(os.environ, TZ=zone):
            time.tzset()
            return INCIDENT["with_zone"](point)

    def test_a_time_without_a_zone_gets_the_local_one(self):
        for point, wanted in {"14:05": "14:05+05:30", "yesterday 9:05:01": "yesterday 9:05:01+05:30",
                              "2026-12-30 14:05": "2026-12-30T14:05:00+05:30",
                              "2026-12-30": "2026-12-30T00:00:00+05:30"}.items():
            self.assertEqual(self.in_zone("IST-5:30", point), wanted)
        for point in "latest", "42", "10 minutes ago", "14:05 UTC", "2026-12-30T14:05:00+01:00":
            self.assertEqual(self.in_zone("IST-5:30", point), point)

    def test_a_date_has_the_zone_of_its_season_and_a_repeated_hour_is_refused(self):
        berlin = "CET-1CEST,M3.5.0,M10.5.0/3"
        self.assertEqual(self.in_zone(berlin, "2026-07-01 12:00"), "2026-07-01T12:00:00+02:00")
        with self.assertRaisesRegex(INCIDENT["Failure"], "add its zone"):
            self.in_zone(berlin, "2026-10-25 02:30")


class Restore(unittest.TestCase):
    def restore(self, *, members=(False,), backup=False, root_password="", version="0.11.0", bump=None, allows=False):
        """`members` and `backup` say whether authentication is on. None stands for damaged files."""
        self.commands = []

        def job(has_authentication):
            def run(*words, **_):
                self.commands.append(words)
                if words[:2] == ("pod", "auth") and has_authentication is None:
                    raise INCIDENT["Failure"]("damaged")
                report = {"revision": 1, "keys": 0, "leases": 0, "notes": [], "alarm": False,
                          "authentication": backup if words[0] == "snapshot" else has_authentication}
                return (f"metastore Version: {version}" if words == ("--version",) else json.dumps(report)).encode()
            return contextlib.nullcontext(mock.Mock(run=run))

        jobs = {f"metastore-{number}": job(one) for number, one in enumerate(members)}
        self.release = mock.Mock(members=list(jobs), annotations={}, job=jobs.get, how_to_start=lambda **_: "",
                                 flag=lambda name, _: root_password if "password" in name else "")
        file = Path(self.enterContext(temporary_directory()), "backup.db")
        file.write_bytes(hashlib.sha256().digest())
        with contextlib.redirect_stderr(io.StringIO()) as said:
            INCIDENT["restore"](self.release, argparse.Namespace(file=file, bump_revision=bump,
                                                                 allow_no_authentication=allows))
        return said.getvalue()

    def bumps(self):
        return [word for words in self.commands for word in words if word.startswith("--bump")]

    def test_a_backup_without_authentication_opens_no_cluster_without_the_flag(self):
        for cluster in ({"members": (False, None, True)}, {"members": (None,)}, {"root_password": "file"}):
            with self.subTest(cluster):
                with self.assertRaisesRegex(INCIDENT["Failure"], "add --allow-no-authentication"):
                    self.restore(**cluster)
                self.release.scale.assert_not_called()
                self.release.annotate.assert_not_called()
                self.assertIn("WARNING", self.restore(**cluster, allows=True))
                self.assertNotIn("WARNING", self.restore(**cluster, backup=True))
        self.assertNotIn("WARNING", self.restore(members=(None, None, False)))

    def test_only_the_operator_gives_a_bump_and_an_older_image_needs_one(self):
        for version in "0.11.0", "1.0.0":
            self.restore(version=version)
            self.assertEqual([], self.bumps())
        with self.assertRaisesRegex(INCIDENT["Failure"], "give a --bump-revision"):
            self.restore(version="0.10.0")
        self.restore(version="0.10.0", bump=0)
        self.assertEqual(["--bump-revision=0"], self.bumps())


if __name__ == "__main__":
    unittest.main()
