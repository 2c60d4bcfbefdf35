"""The parts of incident.py that need no cluster."""

import os
import runpy
import time
import unittest
from pathlib import Path
from unittest import mock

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


if __name__ == "__main__":
    unittest.main()
