"""The accounting and `metastore top` on real members: a runaway client, who may look, a lost quorum, a healing quota.
"""

import json
import os
import pty
import re
import signal
import ssl
import subprocess
import termios
import unittest
import urllib.parse
import urllib.request

from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, free_ports
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.waiting import wait_until

ROOT = {"Authorization": "Basic " + b64("root:pass:word")}
HOSTILE = b"/\x1b[2J\x07<b>\n\xff\xc2\x9b%\x7f/"


def top(*words, **variables):
    done = subprocess.run([METASTORE, "top", *words], env=variables, capture_output=True, timeout=60, check=False)
    return done.returncode, done.stdout.decode(), done.stderr.decode("ascii")


def first_row(screen, heading):
    return re.search(f"^{heading}.*\n(.*)", screen, re.M)[1]


class Accounting(unittest.TestCase):
    def serve(self, *flags, **more):
        self.member = self.enterContext(Server(METASTORE, ["--bcrypt-cost=4", *flags], **more))
        self.client = HttpClient(self, self.member.endpoint)

    def page(self, target, headers=None, client=None):
        status, body, _ = (client or self.client).request("GET", "/accounting/" + target, None, headers)
        self.assertEqual(status, 200, body)
        return json.loads(body)

    def status(self, target, headers=None, client=None):
        return (client or self.client).request("GET", "/accounting/" + target, None, headers)[0]

    def screen(self, *words):
        code, out, err = top(f"--endpoints={self.member.endpoint}", "--command-timeout=50s", "--dial-timeout=50s",
                             *words)
        self.assertEqual((code, err), (0, ""))
        return out

    def login(self, name, client=None):
        token = (client or self.client).call("auth/authenticate", name=name, password="pass:word")["token"]
        return {"Authorization": token}

    def test_a_runaway_client_among_ten_is_named_first_and_the_quota_heals(self):
        self.serve("--quota-backend-bytes=1000000", "--metrics-heaviest=2",
                   environment={"METASTORE_AUTO_DISARM_NOSPACE": "true"})
        names = [f"team{i}" for i in range(10)]
        for name in names:
            self.client.call("auth/user/add", name=name, password="pass:word")
            self.client.call("auth/user/grant", user=name, role="root")
        self.client.enable_auth("/ann/")
        tokens = {name: self.login(name) for name in names}

        def put(name, key):
            return self.client.attempt("kv/put", {"key": b64(f"/apps/{name}/{key}"), "value": b64("v" * 2000)},
                                       tokens[name])[0]
        for name in names:
            for key in range(8):
                self.assertEqual(put(name, key), 200)
        written = 8
        while put("team6", written) == 200:
            written += 1

        screen = self.screen("--user=root:pass:word", "--window=5m")
        self.assertIn("m1: leader, ALARM NOSPACE", screen)
        self.assertRegex(first_row(screen, "LARGEST PREFIXES"), f"^/apps/team6/ +8\\d% +{written} ")
        # The checks of the passwords are work too, of a client without a user.
        self.assertEqual(re.search(r"team\d", screen.partition("BUSIEST CLIENTS")[2])[0], "team6")
        self.assertRegex(first_row(screen, "BUSIEST PREFIXES"), "^/apps/team6/ ")
        page, = json.loads(self.screen("--user=root", "--password=pass:word", "--window=5m", "-w", "json"))
        first, *others = (row for row in page["clients"] if row["user"])
        self.assertEqual((first["user"], first["requests"], first["errors"]), ("team6", written + 1, 1))
        self.assertEqual({row["user"]: row["requests"] for row in others if row["user"] in names},
                         {name: 8 for name in names if name != "team6"})
        self.assertEqual(sum(row["live_bytes"] for row in page["largest"]) + 16384, page["cluster"]["size_bytes"])
        self.assertRegex(self.member.log(), r'"alarm raised".*"largest-prefixes":"/apps/team6/ \(\d+ bytes\)'
                                            r'(, /apps/team\d/ \(\d+ bytes\)){2}"')
        metrics = self.client.request("GET", "/metrics")[1].decode()
        self.assertIn(f'metastore_prefix_keys{{prefix="/apps/team6/"}} {written}\n', metrics)
        self.assertEqual(metrics.count("\nmetastore_client_requests_per_minute{"), 2)

        admin = HttpClient(self, self.member.endpoint, tokens["team0"])
        deleted = admin.call("kv/deleterange", key=b64("/apps/team6/"), range_end=b64("/apps/team60"))
        gone = self.page("keys?prefix=/apps/", ROOT)["children"][0]
        self.assertEqual((gone["name"], gone["keys"], gone["live_bytes"]), ("/apps/team6/", 0, 0))
        self.assertEqual(put("team1", "next"), 429)
        admin.call("kv/compaction", revision=deleted["header"]["revision"])
        wait_until(lambda: not self.page("cluster", ROOT)["alarms"])
        self.assertEqual(put("team1", "next"), 200)

    def test_a_client_with_few_costly_calls_comes_before_one_with_many_cheap_ones(self):
        self.serve("--max-txn-ops=1000")
        for first in range(0, 20_000, 1_000):
            self.client.put_all([f"/catalog/{i}" for i in range(first, first + 1_000)], "v")
        everything = {"key": b64("/catalog/"), "range_end": b64("/catalog0")}
        calls = {
            "sorter": ("kv/range", everything | {"limit": 1, "sort_order": "DESCEND", "sort_target": "VALUE"}),
            "comparer": ("kv/txn", {"compare": [everything | {"target": "VERSION", "result": "GREATER"}]}),
            "hasher": ("maintenance/hashkv", {}),
            "deleter": ("kv/deleterange", everything),
            "getter": ("kv/range", {"key": b64("/catalog/1")})}
        for name in [*calls, "watcher"]:
            self.client.call("auth/user/add", name=name, password="pass:word")
            self.client.call("auth/user/grant", user=name, role="root")
        self.client.enable_auth("/ann/")
        watch = {"create_request": {"key": b64("/catalog/19999"), "start_revision": 2}}
        events = self.client.open("POST", "/v3/watch", watch, self.login("watcher"))
        while b'"events"' not in events.readline():
            pass
        for name, (route, body) in calls.items():
            token = self.login(name)
            for _ in range(200 if name == "getter" else 1):
                self.assertEqual(self.client.attempt(route, body, token)[0], 200)
        users = [row["user"] for row in self.page("top?seconds=300", ROOT)["clients"] if row["user"]]
        self.assertCountEqual(users[:5], ["sorter", "comparer", "hasher", "deleter", "watcher"])
        rows = self.screen("--user=root:pass:word", "--window=5m").partition("BUSIEST CLIENTS")[2]
        self.assertLess(rows.index("sorter"), rows.index("getter"))

    def test_the_check_of_a_password_counts_as_work(self):
        self.serve()
        self.client.enable_auth("/ann/")
        before = self.page("top?seconds=300", ROOT)["total"]["work_bytes"]
        self.assertNotEqual(self.client.attempt("auth/authenticate", {"name": "root", "password": "wrong"})[0], 200)
        self.assertGreater(self.page("top?seconds=300", ROOT)["total"]["work_bytes"], before)

    def test_levels_and_leases_are_paged_and_history_falls_with_a_compaction(self):
        self.serve("--compaction-batch-limit=500")
        for _ in range(2):
            for part in range(25):
                revision = self.client.put_all([f"/flat/{part}-{i}" for i in range(100)])
        self.client.put_all(["/flat/big/one"], "v" * 50_000)
        level = self.page("keys?prefix=/flat/&limit=10")
        self.assertEqual((level["keys"], level["is_complete"], level["children"][0]["name"]),
                         (2501, False, "/flat/big/"))
        self.assertGreater(level["history_bytes"], 2500 * 30)
        names, start = [], ""
        while start is not None:
            level = self.page(f"keys?prefix=/flat/&order=key&limit=500&from={start}")
            names += [child["name"] for child in level["children"]]
            start = level["next"]
        self.assertEqual(names, self.client.keys("/flat/")[:-1] + ["/flat/big/"])
        self.client.call("kv/compaction", revision=revision)
        wait_until(lambda: not self.page("keys")["is_compacting"])
        self.assertEqual(self.page("keys")["history_bytes"], 0)

        for lease in (-255, 7, 16):
            self.client.call("lease/grant", ID=lease, TTL=600)
        self.client.call("kv/put", key=b64("held"), lease=7)
        self.assertEqual(self.page("leases?limit=1")["leases"][0]["id"], "-ff")
        self.assertEqual(self.page("leases?from=-fe&limit=1"), {
            "count": 3, "next": "10", "leases": [{"id": "7", "ttl_seconds": 600, "keys": 1, "first_keys": ["held"]}]})
        wait_until(lambda: sum(self.page("rates")["writes"]) == 52)
        self.assertNotIn("metastore_prefix", self.client.request("GET", "/metrics")[1].decode())
        for target in ("keys?limit=0", "keys?limit=501", "keys?prefix=%", "keys?order=age", "keys?from=a",
                       "top?seconds=301", "cluster?x", "leases?from=g"):
            self.assertEqual(self.status(target), 400, target)
        self.assertEqual(self.status("none"), 404)
        self.assertEqual(self.client.request("POST", "/accounting/top")[0], 405)

    def test_a_watcher_that_does_not_read_is_named_with_its_lag(self):
        self.serve("--limits=stream_credit_bytes=65536")
        for prefix in ("/quiet/", "/busy/"):
            stalled = self.client.open("GET", f"/keys/{prefix}?prefix&watch")
            self.assertEqual(stalled.status, 200)

        def lags():
            self.client.put_all(["/busy/key"], "v" * 500_000)
            return self.page("top")["watchers"][0]["lag_revisions"] >= 3
        wait_until(lags)
        self.assertEqual([(row["watchers"], row["slow_watchers"], row["key"]) for row in self.page("top")["watchers"]],
                         [(1, 1, "/busy/"), (1, 0, "")])
        self.assertRegex(first_row(self.screen(), "WATCHING CLIENTS"), r"^127\.\S+ +m1 +1 +1 +\d+ .* /busy/$")

    def test_watch_traffic_counts_for_the_prefix_of_its_events(self):
        self.serve()
        stream = self.client.open("GET", "/keys//apps/?prefix&watch")
        self.client.put_all(["/apps/web/key"], "v" * 100_000)
        while len(stream.readline()) < 100_000:
            pass
        sent = {row["prefix"]: row["sent_bytes"] for row in self.page("top")["prefixes"]}
        self.assertGreater(sent["/apps/web/"], 100_000)

    def test_top_shows_visible_utf8_as_text_in_straight_columns(self):
        self.serve()
        self.client.put_all(["größe/k", "名前/k", "a\u202eb\u0085/k", "%C3%B6/k"], "v")
        rows = self.screen().split("\n")
        columns = {row.split()[0]: row.index("% ") for row in rows[3:7]}
        self.assertEqual(set(columns), {"größe/", "名前/", "a%E2%80%AEb%C2%85/", "%25C3%25B6/"})
        # Each of these two characters takes two columns.
        self.assertEqual(columns["größe/"], columns["名前/"] + 2)
        self.assertEqual(columns["größe/"], columns["%25C3%25B6/"])
        self.assertIn("größe/k", self.screen("--prefix=größe/"))

    def test_top_shows_any_bytes_as_text_and_refreshes_on_a_terminal(self):
        self.serve("--name=m\x1b[1", name="m\x1b[1")
        self.client.put_all([HOSTILE + b"key"], "v")
        encoded = urllib.parse.quote(HOSTILE)
        for words in ([], ["--prefix=/"], ["--prefix", encoded], ["-wjson"]):
            screen = self.screen(*words)
            self.assertIn(encoded, screen)
            self.assertRegex(screen, r"\A[ -~\n]*\Z")
        master, terminal = pty.openpty()
        self.addCleanup(os.close, master)
        with subprocess.Popen([METASTORE, "top", "--interval=10ms", "--command-timeout=50s", "--dial-timeout=50s"],
                              stdin=terminal, stdout=terminal,
                              env={"ETCDCTL_ENDPOINTS": self.member.endpoint}) as process:
            self.addCleanup(process.kill)
            os.close(terminal)
            shown = os.read(master, 65536)
            self.client.put_all(["/later/key"])
            while b"/later/" not in shown:
                shown += os.read(master, 65536)
            process.terminate()
        self.assertRegex(re.sub(rb"\x1b\[(H|1m|m|K|J)", b"", shown[:shown.rindex(b"\n")]), rb"\A[ -~\r\n]*\Z")

    def test_q_quits_top_and_every_end_restores_the_terminal(self):
        self.serve()
        for status in 0, -signal.SIGTERM:
            master, terminal = pty.openpty()
            self.addCleanup(os.close, master)
            self.addCleanup(os.close, terminal)
            mode = termios.tcgetattr(terminal)
            process = subprocess.Popen(
                [METASTORE, "top", "--interval=1h", "--command-timeout=50s", "--dial-timeout=50s",
                 "--endpoints", self.member.endpoint], stdin=terminal, stdout=terminal)
            self.addCleanup(process.kill)
            os.read(master, 65536)
            process.terminate() if status else os.write(master, b"xq")
            self.assertEqual((process.wait(timeout=60), termios.tcgetattr(terminal)), (status, mode))

    def test_top_names_memory_as_the_cause_of_an_alarm(self):
        self.serve("--memory-limit=32MiB", "--unsafe-no-fsync")
        for number in range(10_000):
            if self.client.attempt("kv/put", {"key": b64(f"{number:<50000}")})[0] == 429:
                break
        self.assertRegex(self.screen(), r"ALARM NOSPACE, MEMORY FULL at 32[.0]* MiB, revision \d+, [\d.]+ MiB, keys")

    def test_top_says_what_is_wrong(self):
        for words in (["--what"], ["--window=1h"], ["-w", "yaml"], ["--cert=x"], ["--endpoints=ftp://a:1"], ["--rows"]):
            code, _, err = top(*words)
            self.assertEqual((code, err.endswith("see 'metastore top --help'\n")), (2, True), err)
        self.serve()
        code, _, err = top(f"--endpoints={HOST}:{self.member.peer_port}", "--command-timeout=50s", "--dial-timeout=50s")
        self.assertEqual((code, "this server has no accounting" in err), (1, True), err)

    def test_only_root_may_look_by_token_password_or_certificate(self):
        directory = self.enterContext(temporary_directory(prefix="metastore-accounting-"))
        ca = Authority(directory)
        for name in ("server", "root", "ann", "nobody"):
            ca.issue(name)
        ports = free_ports(4)
        self.serve(f"--listen-client-urls=http://{HOST}:{ports[0]},https://{HOST}:{ports[2]}", *ca.flags("server"),
                   "--client-cert-auth", "--trusted-ca-file=" + ca.path("ca.pem"),
                   f"--listen-metrics-urls=http://{HOST}:{ports[3]}", ports=ports[:2])
        self.assertEqual(self.status("top", ROOT), 200)
        ann = self.client.enable_auth("/ann/")
        callers = [({}, 401), (ann, 403), (self.login("root"), 200), ({"Authorization": "made.1"}, 401), (ROOT, 200)]
        callers += [({"Authorization": "Basic " + b64(login)}, status) for login, status in (
            ("ann:pass:word", 403), ("root:wrong", 401), ("none:pass:word", 401), (":", 401), ("root", 400))]
        applied = self.page("cluster", ROOT)["applied_index"]
        for target in ("top", "keys", "leases", "cluster", "rates"):
            for headers, status in callers:
                self.assertEqual(self.status(target, headers), status, (target, headers))
        self.assertEqual(self.page("cluster", ROOT)["applied_index"], applied)
        self.assertEqual(self.status("top", ROOT, HttpClient(self, f"{HOST}:{ports[3]}")), 404)
        for name, complaint in (("root", ""), ("ann", "permission denied"), ("nobody", "permission denied")):
            code, _, err = top(ETCDCTL_ENDPOINTS=f"{HOST}:{ports[2]}", ETCDCTL_CACERT=ca.path("ca.pem"),
                               ETCDCTL_CERT=ca.path(f"{name}.pem"), ETCDCTL_KEY=ca.path(f"{name}.key"),
                               ETCDCTL_DIAL_TIMEOUT="50s", ETCDCTL_COMMAND_TIMEOUT="50s")
            self.assertEqual((code, complaint in err), (1 if complaint else 0, True), err)
            tls = ssl.create_default_context(cafile=ca.path("ca.pem"))
            tls.load_cert_chain(ca.path(f"{name}.pem"), ca.path(f"{name}.key"))
            with urllib.request.urlopen(f"https://{HOST}:{ports[2]}/accounting/user", context=tls) as page:
                self.assertEqual(json.load(page), {"user": name})
        self.assertEqual([self.page("user", headers)["user"] for headers in (ann, ROOT, {})], ["ann", "root", ""])
        self.assertEqual(self.status("user", {"Authorization": "made.1"}), 401)
        root = HttpClient(self, self.member.endpoint, self.login("root"))
        root.call("auth/user/changepw", name="root", password="another")
        self.assertEqual([self.status("top", headers) for headers in (ROOT, root.headers)], [401, 401])

    def test_the_pages_do_not_prolong_a_token(self):
        self.serve("--auth-token-ttl=1")
        ann = self.client.enable_auth("/ann/")
        wait_until(lambda: self.status("cluster", ann) == 401)

    def test_the_pages_work_without_a_quorum_and_say_where_requests_wait(self):
        with Cluster(METASTORE, arguments=["--bcrypt-cost=4"]) as cluster:
            self.member = cluster.leader()
            self.client = HttpClient(self, self.member.endpoint)
            wait_until(lambda: self.client.attempt("auth/role/add", {"name": "first"})[0] == 200)
            self.client.enable_auth("/ann/")
            token = self.login("root")
            screen = self.screen("--user=root:pass:word", "--cluster")
            self.assertEqual(sorted(re.findall(r"^(m\d): ", screen, re.M)), ["m1", "m2", "m3"])
            for other in cluster.members:
                if other is not self.member:
                    other.signal(signal.SIGSTOP)
            status, _ = self.client.attempt("kv/put", {"key": b64("/stuck/key")}, token | {"grpc-timeout": "200m"})
            self.assertEqual(status, 504)
            slow, = [row for row in self.page("top?limit=100", token)["slowest"] if row["prefix"] == "/stuck/"]
            self.assertEqual((slow["method"], slow["user"], slow["status"]), ("Put", "root", "DeadlineExceeded"))
            self.assertEqual(sum(slow["waits_us"].values()), slow["time_us"])
            self.assertEqual((slow["waits_us"]["apply"], slow["waits_us"]["answer"]), (0, 0))
            wait_until(lambda: self.page("cluster", token)["leader_id"] is None)
            self.assertIn("NO LEADER", self.screen("--user=root:pass:word"))
            self.assertEqual(self.status("top", {"Authorization": "Basic " + b64("root:wrong")}), 401)
