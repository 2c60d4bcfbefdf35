"""`metastore doctor` on real members. doctor_test.cc has the thresholds of its checks."""

import json
import subprocess
import unittest
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient
from tests.integration.servers import Cluster, Server, etcdctl
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.waiting import wait_until

QUOTA = "--quota-backend-bytes=20000000"
CHECKLIST = [QUOTA, "--memory-limit=512MiB", "--auto-compaction-retention=1h", "--auto-disarm-nospace", "--auto-rejoin",
             "--prefix-quotas=/*/=25%", "--archive-dir=archive", "--bcrypt-cost=4"]


def run(*words):
    done = subprocess.run([METASTORE, "doctor", "--command-timeout=50s", "--dial-timeout=50s", *words], env={},
                          capture_output=True, text=True, check=False)
    return done.returncode, done.stdout, done.stderr


def examine(endpoint, *words):
    """The test machine decides how fast syncs are, and runs all members."""
    status, out, err = run(f"--endpoints={endpoint}", "-w", "json", *words)
    report = json.loads(out)
    assert status == (0 if report["ok"] else 1), out + err
    report["findings"] = [one for one in report["findings"] if one["check"] not in ("syncs", "machines")]
    return report


def checks(report, level="problem"):
    return sorted(one["check"] for one in report["findings"] if one["level"] == level)


class Doctor(unittest.TestCase):
    def test_members_that_follow_the_checklist_have_no_finding_until_they_differ_or_fail(self):
        first, second, third = self.enterContext(Cluster(METASTORE, arguments=CHECKLIST)).members
        wait_until(lambda: not (report := examine(first.endpoint))["findings"] and not report["failures"],
                   describe=lambda: run(f"--endpoints={first.endpoint}"))
        self.assertEqual(examine(first.endpoint)["members"], ["m1", "m2", "m3"])
        self.assertEqual(checks(examine(first.endpoint, "--max-backup-age=1ms")), ["backup"])
        self.assertEqual(etcdctl(second.endpoint, "snapshot", "save", second.directory + "/backup")[0], 0)
        self.assertNotIn("backup", str(examine(first.endpoint)["unchecked"]))

        third.terminate()
        third.arguments += ["--memory-limit=64MiB", "--quota-backend-bytes=1000000", "--auto-compaction-retention=0",
                            "--election-timeout=2000"]
        third.start()
        facts = [one["fact"] for one in examine(first.endpoint)["findings"] if one["check"] == "settings"]
        for fact in ("--quota-backend-bytes is 1000000 on m3 and 20000000 on m1,m2",
                     "--auto-compaction-retention is 0 on m3 and 3600s on m1,m2",
                     "--election-timeout is 1000 on m1,m2 and 2000 on m3",
                     "the memory limit is 512 MiB on m1,m2 and 64.0 MiB on m3"):
            self.assertIn(fact, facts)

        second.kill()
        third.kill()
        wait_until(lambda: checks(examine(first.endpoint)) == ["leader", "peers", "peers"])
        status, out, _ = run(f"--endpoints={first.endpoint},{second.endpoint}")
        self.assertEqual(status, 1)
        for member in second, third:
            self.assertEqual(out.count(f"NOT CHECKED  http://{member.endpoint}:"), 1, out)

    def test_a_failing_archive_and_a_leftover_flag_are_named(self):
        # The member's log is a file, so it cannot hold an archive.
        member = self.enterContext(Server(METASTORE, [QUOTA, "--archive-dir=log", "--force-new-cluster"]))
        wait_until(lambda: "the archive fails" in member.log(), describe=member.log)
        self.assertEqual(checks(examine(member.endpoint)), ["archive", "force_new_cluster"])

    def test_an_archive_in_the_data_directory_and_any_origin_are_named(self):
        for flags, found in ((["--archive-dir=./data/archive", "--cors=https://a.example,*"], ["archive", "cors"]),
                             (["--archive-dir=link/archive"], ["archive"]),
                             (["--archive-dir=data-archive", "--cors=*", "--enable-grpc-gateway=false"], [])):
            member = Server(METASTORE, [QUOTA, *flags])
            Path(member.data_directory).mkdir(0o700)
            Path(member.directory, "link").symlink_to("data")
            with self.subTest(flags), member:
                self.assertEqual(checks(examine(member.endpoint)), found)

    def test_one_ca_on_both_ports_is_named_unless_peers_need_a_name(self):
        folder = Path(self.enterContext(temporary_directory()))
        Authority(folder, "peer-ca")
        authority = Authority(folder)
        authority.issue("member")
        (folder / "both.pem").write_text((folder / "peer-ca.pem").read_text() + (folder / "ca.pem").read_text())
        for file, flags, is_shared in (("ca.pem", [], True), ("both.pem", [], True), ("peer-ca.pem", [], False),
                                       ("ca.pem", ["--peer-cert-allowed-cn=member"], False)):
            member = Server(METASTORE, [*authority.flags("member"), *authority.flags("member", "--peer-"), *flags,
                                        f"--trusted-ca-file={folder}/ca.pem",
                                        f"--peer-trusted-ca-file={folder / file}"])
            member.peer_scheme = "https"
            member.initial_cluster = f"m1={member.peer_url}"
            member.arguments.append(f"--listen-client-urls=http://{member.endpoint},https://{member.endpoint}")
            with self.subTest(file, flags=flags), member:
                self.assertEqual("shared_ca" in checks(examine(member.endpoint), "advice"), is_shared)

    def test_only_root_may_look_and_sees_no_secret(self):
        member = self.enterContext(Server(METASTORE, [QUOTA, "--bcrypt-cost=4", "--initial-cluster-token=hidden"]))
        client = HttpClient(self, member.endpoint)
        client.enable_auth("/ann/")
        for words in [], ["--user=ann:pass:word"], ["--user=root:wrong"]:
            status, out, err = run(f"--endpoints={member.endpoint}", *words)
            self.assertEqual((status, out), (1, ""))
            self.assertIn("role root", err)
        report = examine(member.endpoint, "--user=root:pass:word")
        self.assertEqual(checks(report), [])
        self.assertLessEqual({"archive", "auto_disarm", "prefix_quotas", "voters"}, set(checks(report, "advice")))
        token = client.call("auth/authenticate", name="root", password="pass:word")["token"]
        status, page, _ = client.request("GET", "/accounting/setup", None, {"Authorization": token})
        self.assertEqual(status, 200)
        for secret in "hidden", "pass:word", member.directory:
            self.assertNotIn(secret, page.decode())

    def test_a_certificate_near_its_end_and_a_full_store_are_named(self):
        authority = Authority(self.enterContext(temporary_directory()))
        authority.issue("member")
        member = Server(METASTORE, ["--quota-backend-bytes=1000000", *authority.flags("member")])
        member.arguments.append(f"--listen-client-urls=http://{member.endpoint},https://{member.endpoint}")
        self.enterContext(member)
        client = HttpClient(self, member.endpoint)
        for _ in range(9):
            client.put_all(["k"], "v" * 95_000)
        report = examine(member.endpoint)
        self.assertEqual(checks(report), ["certificate", "history", "quota"])
        self.assertRegex(report["findings"][0]["fact"], r"^a certificate of --cert-file expires in 4\d h$")


if __name__ == "__main__":
    unittest.main()
