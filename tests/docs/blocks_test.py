"""The document runner reports a failing block, and starts and stops members."""

import os
import re
import subprocess
import unittest
from pathlib import Path

from tests import RUN
from tests.docs.blocks import VISIBLE, blocks
from tests.leftovers import temporary_directory

HERE = Path(__file__).resolve().parent
RUNNER = HERE / "blocks.py"

# What a test does to cause an incident. A remedy removes only a directory that the reader has named.
SABOTAGE = re.compile(r'kill -(9|KILL)|truncate |/dev/zero|etcdctl del |rm -r (?!"\$\{\w+:\?\})')

# Replaces ./dev: a member that reports to be ready, and a hint that creates a file when it is executed.
DEV = """#!/usr/bin/env bash
echo "Try, in another terminal: touch hinted"
echo "ready to serve client requests on $ETCD_LISTEN_CLIENT_URLS $*"
exec tail -f /dev/null
"""


class Blocks(unittest.TestCase):
    def run_document(self, text, dev=DEV):
        with temporary_directory() as root:
            with open(os.path.join(root, "dev"), "w", encoding="utf-8") as file:
                file.write(dev)
            os.chmod(os.path.join(root, "dev"), 0o755)
            with open(os.path.join(root, "README.md"), "w", encoding="utf-8") as file:
                file.write(text)
            done = subprocess.run([RUN, RUNNER, root, "README.md"],
                                  capture_output=True, text=True, check=False)
            self.assertEqual(sorted(os.listdir(root)), ["README.md", "dev"])
            return done.returncode, done.stdout

    def test_blocks_run_in_order_in_one_shell(self):
        status, _ = self.run_document("# T\n```sh\nx=1\n```\nthen\n```sh\n[[ $x == 1 ]]\ntouch made\n```\n"
                                      "```text\nfalse\n```\n")
        self.assertEqual(status, 0)

    def test_hidden_blocks_run_in_the_same_shell(self):
        text = "# T\n<!-- test\nx=1\n-->\n```sh\ny=$x\n```\n<!-- test\n[[ $y == 2 ]]\n-->\n"
        self.assertIn("README.md:8: a block fails", self.run_document(text)[1])

    def test_no_block_that_an_operator_copies_causes_an_incident(self):
        docs = HERE.parent.parent / "docs"
        # These pages provoke a bug or a mistake on purpose, on a member that the reader starts for that.
        for page in set(docs.rglob("*.md")) - {docs / "internals/simulator.md", docs / "operating/tutorial.md"}:
            for number, source in blocks(page.read_text(encoding="utf-8"), VISIBLE):
                self.assertNotRegex(source, SABOTAGE, f"{page.name}:{number}: move it to a hidden block")

    def test_a_failing_block_is_named_by_its_line(self):
        status, output = self.run_document("# T\n\n```sh\ntrue\n```\n\n```sh\ntrue\nfalse\ntrue\n```\n")
        self.assertEqual(status, 1)
        self.assertIn("README.md:7: a block fails", output)

    def test_a_failing_pipe_is_noticed(self):
        self.assertEqual(self.run_document("# T\n```sh\nfalse | true\n```\n")[0], 1)

    def test_a_member_runs_beside_the_blocks_on_a_port_of_its_own(self):
        status, _ = self.run_document("""# T
```sh
./dev run --name one &
```
```sh
test -e hinted
grep 'ready .* --name one$' member.log
test "$ETCD_LISTEN_CLIENT_URLS" = http://127.0.0.1:2379
! grep 127.0.0.1:23\\79 member.log
./dev run --name two
grep 'ready .* --name two$' member.log
```
""")
        self.assertEqual(status, 0)

    def test_a_member_that_ends_is_noticed(self):
        status, output = self.run_document("# T\n```sh\n./dev run\n```\n",
                                           "#!/usr/bin/env bash\necho port taken\nexit 1\n")
        self.assertEqual(status, 1)
        self.assertIn("port taken", output)

    def test_a_missing_hint_is_noticed(self):
        status, output = self.run_document("# T\n```sh\n./dev run\n```\n", DEV.replace("Try", "Do"))
        self.assertEqual(status, 1)
        self.assertIn("does not say what to type next", output)
