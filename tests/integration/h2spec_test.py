"""h2spec, the conformance suite of HTTP/2, against the real process."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from xml.etree import ElementTree

from tests.integration.servers import HOST, Server
from tests.options import METASTORE

GO = ["go", "-C", pathlib.Path(__file__).with_name("h2spec")]
# docs/internals/decisions.md has the reasons: a wrong preface, closed streams, priorities, malformed headers.
DEVIATIONS = ("3.5 Sends invalid", "5.1 closed:", "5.1.1 Sends stream identifier that is numerically smaller", "5.3.1",
              "8.1.2")
# These send a frame behind a complete request. If the answer has ended by then, the stream is closed and the frame is
# dropped. So they run on their own, against watches.
HALF_CLOSED = ("5.1 half closed (remote): Sends a DATA", "5.1 half closed (remote): Sends a HEADERS",
               "6.1 Sends a DATA frame on the stream that is not")


@unittest.skipUnless(shutil.which("go"), "there is no Go toolchain")
class H2spec(unittest.TestCase):
    def verdicts(self, path, *sections):
        """The name of each case, and whether it has passed."""
        fetched = subprocess.run([*GO, "mod", "download"], capture_output=True, text=True, check=False)
        if fetched.returncode != 0:
            self.skipTest(f"h2spec cannot be fetched: {fetched.stderr.strip()}")
        with Server(METASTORE, ["--max-concurrent-streams=100"]) as server, tempfile.NamedTemporaryFile() as report:
            subprocess.run([*GO, "tool", "h2spec", *sections, "-h", HOST, "-p", str(server.client_port), "-P", path,
                            "-o", "5", "-j", report.name], stdout=subprocess.DEVNULL, check=False)
            return [(f"{case.get('package').removeprefix('http2/')} {case.get('classname')}", len(case) == 0)
                    for case in ElementTree.parse(report.name).iter("testcase")]

    def test_only_the_documented_cases_fail(self):
        cases = [case for case in self.verdicts("/version") if not case[0].startswith(HALF_CLOSED)]
        self.assertEqual([name for name, passes in cases if not passes and not name.startswith(DEVIATIONS)], [])
        self.assertGreaterEqual(sum(passes for _, passes in cases), 122 - len(HALF_CLOSED))

    def test_a_frame_on_a_half_closed_stream_resets_it(self):
        cases = self.verdicts("/keys/a?watch", "http2/5.1/5", "http2/5.1/6") + self.verdicts("/v3/watch", "http2/6.1/2")
        self.assertEqual([(name.startswith(HALF_CLOSED), passes) for name, passes in cases], [(True, True)] * 3)
