"""--initial-root-password-file on real members. The simulator adds the crashes."""

import contextlib
import shutil
import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.waiting import wait_until

IGNORED = "--initial-root-password-file is ignored"


class RootPassword(unittest.TestCase):
    def flags(self, content):
        file = Path(self.enterContext(temporary_directory()), "password")
        file.write_bytes(content)
        return ["--bcrypt-cost=4", f"--initial-root-password-file={file}"]

    def logs_in(self, member, password):
        login = {"name": "root", "password": password}
        return HttpClient(self, member.endpoint).attempt("auth/authenticate", login)[0] == 200

    def is_open(self, member):
        return HttpClient(self, member.endpoint).attempt("kv/range", {"key": b64("a")})[0] == 200

    def restart(self, member):
        member.terminate()
        member.start()

    def test_a_misspelt_key_refuses_only_a_new_cluster(self):
        with Server(METASTORE) as member:
            member.terminate()
            file = Path(member.directory, "a.yml")
            settings = [word.removeprefix("--").replace("=", ": ", 1) for word in member.command()[1:]]
            file.write_text("\n".join([*settings, "initial_root_password_file: password"]))
            member.arguments.append(f"--config-file={file}")
            member.start()
            self.assertIn("(did you mean initial-root-password-file?)", member.log())
            member.terminate()
            shutil.rmtree(member.data_directory)
            refused = subprocess.run(member.command(), capture_output=True, text=True, timeout=60, check=False)
            self.assertIn("the new cluster would be open to everyone", refused.stderr)

    def test_members_await_each_other_and_agree_on_one_password(self):
        cluster = Cluster(METASTORE)
        self.enterContext(contextlib.ExitStack()).push(cluster)
        first, second, last = cluster.members
        probes = f"{HOST}:{free_ports(1)[0]}"
        for member in first, second:
            member.arguments += self.flags(f"secret of {member.name}".encode())
        first.arguments.append(f"--listen-metrics-urls=http://{probes}")
        for member in cluster.members:
            member.start(wait=False)
        wait_until(lambda: "m3 (lacks the flag)" in first.log())
        for page, status in ("/livez", 200), ("/health?serializable=true", 200), ("/readyz", 503), ("/health", 503):
            self.assertEqual(HttpClient(self, probes).request("GET", page)[0], status, page)
        last.arguments += self.flags(b"secret of m3")
        self.restart(last)
        self.assertFalse(any(map(self.is_open, cluster.members)))
        losers = [one for one in cluster.members if not self.logs_in(first, f"secret of {one.name}")]
        self.assertEqual(len(losers), 2)
        wait_until(lambda: losers == [one for one in cluster.members if "another password" in one.log()])
        for member in cluster.members:
            member.terminate()
            self.assertEqual(subprocess.call(["grep", "-rq", "secret of", member.directory]), 1)

    def test_a_new_password_and_auth_disable_are_never_undone(self):
        member = self.enterContext(Server(METASTORE, self.flags(b"first")))
        self.assertEqual(etcdctl(member.endpoint, "--user=root:first", "role", "list")[1], "root\n")
        etcdctl(member.endpoint, "--user=root:first", "user", "passwd", "root", "--interactive=false", stdin="next\n")
        self.restart(member)
        self.assertEqual(etcdctl(member.endpoint, "--user=root:next", "auth", "disable")[0], 0)
        for count in 1, 2:
            self.restart(member)
            self.assertTrue(self.is_open(member))
            self.assertEqual(member.log().count(IGNORED), count)
            metrics = HttpClient(self, member.endpoint).request("GET", "/metrics")[1]
            self.assertIn(b"\nmetastore_root_password_unused 1", metrics)

    def with_config_file(self, line, flags):
        member = Server(METASTORE)
        file = Path(member.directory, "member.yaml")
        file.write_text("".join(flag[2:].replace("=", ": ", 1) + "\n" for flag in member.command()[1:]) + line)
        member.arguments = [f"--config-file={file}", *flags]
        return member

    def test_the_flag_works_beside_a_config_file(self):
        with self.with_config_file("", self.flags(b"word \n")) as member:
            self.assertFalse(self.is_open(member))
            self.assertTrue(self.logs_in(member, "word "))
            self.assertIn("ends with a space", member.log())

    def test_invisible_characters_stay_in_the_password_and_get_a_warning(self):
        for word in "word\u00a0", "a\u00a0word", "\u3000word", "wo\u200brd", "a\tword", "a w\u00f6rd":
            with self.subTest(word), Server(METASTORE, self.flags(word.encode())) as member:
                self.assertTrue(self.logs_in(member, word))
                self.assertEqual(word != "a w\u00f6rd", "which a login must have too" in member.log())

    def test_blank_lines_are_ignored(self):
        for content in "word\n  ", "word\r\n \t\r\n\r\n", "\n \nword\n", "word\n\u00a0\n":
            with self.subTest(content), Server(METASTORE, self.flags(content.encode())) as member:
                self.assertTrue(self.logs_in(member, "word"))
                self.assertNotIn("which a login must have too", member.log())

    def test_each_form_of_a_dropped_password_refuses_a_new_cluster_and_its_preflight(self):
        flag = ["--initial-root-password-file="]
        variables = [{"METASTORE_INITIAL_ROOT_PASSWORD_FILE": ""}, {"METASTORE_INITIAL_ROOT_PASSWORD": "hidden"},
                     {"ETCD_ROOT_PASSWORD": "hidden"}]
        for member in (Server(METASTORE, flag), self.with_config_file("", flag),
                       self.with_config_file("initial-root-password-file:", []),
                       *(Server(METASTORE, environment=one) for one in variables)):
            self.addCleanup(member.__exit__)
            preflight = subprocess.run([METASTORE, "preflight", *member.command()[1:]], env=member.environment,
                                       capture_output=True, text=True, timeout=60, check=False)
            self.assertRaisesRegex(AssertionError, "exited with 1", member.start)
            for output in preflight.stderr, member.log():
                self.assertIn("the new cluster would be open to everyone", output)
                self.assertNotIn("hidden", output)

    def test_a_cluster_that_has_taken_a_write_is_not_changed(self):
        for route, request in (("kv/put", {"key": b64("a")}), ("auth/user/add", {"name": "root", "password": "own"}),
                               ("lease/grant", {"ID": 7, "TTL": 600})):
            with self.subTest(route), Server(METASTORE) as member:
                http = HttpClient(self, member.endpoint)
                http.call(route, **request)
                member.arguments += self.flags(b"first")
                for _ in range(2):
                    self.restart(member)
                    http.attempt("lease/revoke", {"ID": 7})
                    self.assertTrue(self.is_open(member))
                self.assertIn(IGNORED, member.log())

    def test_files_as_editors_save_them(self):
        for encoding in "utf-8", "utf-8-sig", "utf-16":
            with Server(METASTORE, self.flags("a w\u00f6rd\r\n".encode(encoding))) as member:
                self.assertTrue(self.logs_in(member, "a w\u00f6rd"), encoding)
        for content, words in ((b"\n", "is empty"), (b"a\nb", "one line"), (b"a" * 73, "72 bytes"), (b"p\xff", "UTF-8"),
                               (b"\xff\xfep", "UTF-8"), (b"p\0w\0", "byte-order mark"), (b" \n ", "is empty")):
            self.assertRaisesRegex(AssertionError, words, Server(METASTORE, self.flags(content)).__enter__)
