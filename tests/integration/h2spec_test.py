"""h2spec, the conformance suite of HTTP/2, against the real process. Usage: h2spec_test.py METASTORE"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

from servers import HOST, Server

METASTORE = os.path.abspath(sys.argv[1])
GO = ["go", "-C", pathlib.Path(__file__).with_name("h2spec")]
# docs/decisions.md has the reasons: a wrong preface, closed streams, priorities, malformed headers.
DEVIATIONS = ("3.5 Sends invalid", "5.1 closed:", "5.1.1 Sends stream identifier that is numerically smaller", "5.3.1",
              "8.1.2")


@unittest.skipUnless(shutil.which("go"), "there is no Go toolchain")
class H2spec(unittest.TestCase):
    def test_only_the_documented_cases_fail(self):
        fetched = subprocess.run([*GO, "mod", "download"], capture_output=True, text=True, check=False)
        if fetched.returncode != 0:
            self.skipTest(f"h2spec cannot be fetched: {fetched.stderr.strip()}")
        with Server(METASTORE, ["--max-concurrent-streams=100"]) as server, tempfile.NamedTemporaryFile() as report:
            subprocess.run([*GO, "tool", "h2spec", "-h", HOST, "-p", str(server.client_port), "-P", "/version",
                            "-o", "5", "-j", report.name], stdout=subprocess.DEVNULL, check=False)
            cases = list(ElementTree.parse(report.name).iter("testcase"))
        failed = [f"{case.get('package').removeprefix('http2/')} {case.get('classname')}"
                  for case in cases if len(case)]
        self.assertEqual([name for name in failed if not name.startswith(DEVIATIONS)], [])
        self.assertGreaterEqual(len(cases) - len(failed), 122)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
