"""--prefix-quotas on real members: the flag, the refusals, and the tools that show them."""

import re
import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Server, etcdctl
from tests.options import METASTORE, SIMULATOR

EXCEEDED = "metastore: prefix quota exceeded: "
FULL = EXCEEDED + "r/a/ is limited to 2 keys"


def puts(*keys):
    return [{"request_put": {"key": b64(key)}} for key in keys]


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


class Quotas(unittest.TestCase):
    def start(self, rules="r/*/=2keys"):
        self.server = self.enterContext(Server(METASTORE, ["--quota-backend-bytes=1000000", "--unsafe-no-fsync"],
                                               environment={"METASTORE_PREFIX_QUOTAS": rules}))
        self.client = HttpClient(self, self.server.endpoint)
        self.client.put_all(["r/a/1", "r/a/2"])

    def refusal(self, route, headers=None, **fields):
        return self.client.attempt(route, fields, headers)[1].get("message")

    def tool(self, name, *arguments):
        return run(METASTORE, name, f"--endpoints={self.server.endpoint}", *arguments)

    def test_a_malformed_rule_is_refused_with_its_cause(self):
        for rule, cause in {"/a/": "PREFIX=QUOTA", "/a/=1keys;/b/=1keys": "commas", "=1keys": "empty",
                            "/*/a/=1keys": "last segment", "/a/*=1keys": "last segment", "/a\\q=1keys": "backslash",
                            "/a/=": "unit", "/a/=-1": "unit", "/a/=1.5": "whole", f"/a/={1 << 63}keys": "unit",
                            "/a/=0keys": "more than 0", "/a/=101%": "at most 100", "/a/=1%": "not negative"}.items():
            server = Server(METASTORE, [f"--prefix-quotas=/ok/=1GiB,{rule}", "--quota-backend-bytes=-1"])
            done = run(*server.command())
            self.assertNotEqual(done.returncode, 0)
            self.assertRegex(done.stderr, f"--prefix-quotas: '.*': .*{cause}")

    def test_a_full_prefix_refuses_only_new_keys_and_its_trace_replays(self):
        self.start()
        self.assertIn(f"code = ResourceExhausted desc = {FULL}", etcdctl(self.server.endpoint, "put", "r/a/3", "")[2])
        self.assertEqual(self.client.request("PUT", "/keys/r/a/3", "v")[0], 429)
        for route in ("lock/lock", "election/campaign"):
            self.assertEqual(self.refusal(route, name=b64("r/a")), FULL)
        self.assertIn("lease not found", self.refusal("kv/put", key=b64("r/a/3"), lease=1))
        self.assertIn("key not found", self.refusal("kv/put", key=b64("r/a/3"), ignore_value=True))
        self.client.put_all(["r/a/1", "r/b/1", "r/1", "r/2", "r/3"], "larger")
        self.assertNotIn("alarms", self.client.call("maintenance/alarm"))
        self.client.call("kv/deleterange", key=b64("r/a/1"))
        self.client.put_all(["r/a/3"])
        self.server.terminate()
        self.server.start()
        self.assertEqual(self.refusal("kv/put", key=b64("r/a/1")), FULL)
        self.server.terminate()
        replay = run(SIMULATOR, "replay", self.server.data_directory)
        self.assertEqual(replay.returncode, 0, replay)

    def test_a_transaction_counts_by_its_branch_and_is_refused_whole(self):
        self.start()
        self.client.call("kv/txn", success=puts("r/a/1"), failure=puts("r/a/3"))
        nested = {"compare": [{"key": b64("r/a/1"), "target": "VERSION", "version": 0}], "failure": puts("r/a/3")}
        self.assertEqual(self.refusal("kv/txn", success=[*puts("r/b/1"), {"request_txn": nested}]), FULL)
        self.assertIn("r/b/ is", self.refusal("kv/txn", success=puts("r/b/1", "r/c/1", "r/b/2", "r/b/3")))
        self.assertEqual(self.client.keys("r/"), ["r/a/1", "r/a/2"])
        odd = self.refusal("kv/txn", success=puts(*(f"r/\x1b{'x' * 9000}/{number}" for number in range(3))))
        self.assertRegex(odd, r": r/\\x1bx{297}\.\.\. is limited")

    def test_a_named_rule_replaces_the_star_and_all_others_apply(self):
        self.start("r/*/=2keys, r/big/=1%, r/=6keys, none/*/=1KiB")
        self.client.put_all(["r/big/1", "r/big/2", "r/big/3"], "v" * 2966)
        self.assertEqual(self.refusal("kv/put", key=b64("r/big/4"), value=b64("v" * 967)),
                         EXCEEDED + "r/big/ is limited to 10000 bytes")
        self.client.put_all(["r/b/1"])
        self.assertEqual(self.refusal("kv/put", key=b64("r/b/2")), EXCEEDED + "r/ is limited to 6 keys")
        metrics = self.client.request("GET", "/metrics")[1].decode()
        shares = re.findall(r'^metastore_prefix_quota_used_ratio{rule="(\d)"} (.*)', metrics, re.MULTILINE)
        self.assertEqual({rule: float(share) for rule, share in shares}, {"1": 1, "2": 0.9, "3": 1, "4": 0})
        self.assertRegex(self.tool("top").stdout, r"PREFIX QUOTAS.*\nr/a/ +100% +2 keys +2 keys +1\n.*\nr/big/ +90% ")

    def test_a_caller_without_permission_learns_nothing_of_the_quota(self):
        self.start()
        self.client.put_all(["r/b/1", "r/b/2"])
        ann = self.client.enable_auth("r/a/")
        self.assertEqual(self.refusal("kv/put", ann, key=b64("r/a/3")), FULL)
        self.assertEqual(self.refusal("kv/put", ann, key=b64("r/b/3")), "etcdserver: permission denied")

    def test_undo_names_the_quota_and_completes_once_a_configuration_file_raises_it(self):
        self.start()
        self.client.call("kv/deleterange", key=b64("r/"), range_end=b64("r0"))
        self.client.put_all(["r/a/3"])
        undo = ("undo", "--prefix=r/", "--revision=2", "--until=3", "--apply")
        done = self.tool(*undo)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, f"Wrote 1 of 2 keys.\n.*\n  r/a/2  \\({FULL}")
        self.server.terminate()
        settings = [flag[2:].replace("=", ": ", 1) for flag in self.server.command() if "=" in flag]
        Path(self.server.directory, "settings").write_text("\n".join([*settings, "prefix-quotas: r/*/=3keys"]))
        self.server.arguments, self.server.environment = ["--config-file=settings"], {}
        self.server.start()
        self.assertEqual(self.tool(*undo).returncode, 0)
        self.assertIn("3 keys", self.refusal("kv/put", key=b64("r/a/4")))
