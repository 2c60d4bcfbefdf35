"""`metastore-sim explain`, `--print` and the page of `merge`, on the traces of real members."""

import concurrent.futures
import contextlib
import datetime
import http.client
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import threading
import time
import unittest
import zoneinfo
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server, etcdctl, eventually
from tests.leftovers import temporary_directory
from tests.options import LOAD_CLIENT, METASTORE, SIMULATOR
from tests.waiting import wait_until

# It would color a terminal, end the page's script and reverse a line.
MARKUP = "\x1b[31m</script><script>document.title='run'</script>\u202eключ"


def run(*words, status=0):
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert done.returncode == status, f"{words}: {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout if status == 0 else done.stderr


def explain(*words):
    return json.loads(run(SIMULATOR, "explain", *words, "-w", "json"))["facts"]


def picked(facts, *names):
    return [tuple(fact.get(name) for name in names) for fact in facts]


def ctl(server, *words, **more):
    code, out, err = etcdctl(server.endpoint, *words, **more)
    assert code == 0, err
    return out


def address_of(connection):
    return "{}:{}".format(*connection.sock.getsockname())


def take(client, key, lease):
    """Asks for a lock as etcd's libraries do."""
    return client.call("kv/txn", compare=[{"key": b64(key), "target": "CREATE", "create_revision": 0}],
                       success=[{"request_put": {"key": b64(key), "lease": lease}}]).get("succeeded", False)


class Connection(http.client.HTTPConnection):
    """One client, whose calls all have one address."""

    def call(self, route, **fields):
        self.request("POST", "/v3/" + route, json.dumps(fields))
        response = self.getresponse()
        body = response.read()
        assert response.status == 200, body
        return json.loads(body)


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory(prefix="metastore-explain-")))

    def ask_without_reading(self, server, route, body, headers=None):
        """The connection takes little of the answer until the test reads it."""
        connection = http.client.HTTPConnection(server.endpoint, timeout=60)
        self.addCleanup(connection.close)
        connection.connect()
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        connection.request("POST", "/v3/" + route, json.dumps(body), headers or {})
        return address_of(connection), connection.getresponse()

    def watch(self, server, key, headers=None, **request):
        body = {"create_request": {"key": b64(key)} | request}
        address, stream = self.ask_without_reading(server, "watch", body, headers)
        self.assertTrue(json.loads(stream.readline())["result"]["created"])
        return address, stream


class OneMember(Case):
    def start(self, *flags, **more):
        self.server = self.enterContext(Server(METASTORE, ["--bcrypt-cost=4", *flags], **more))
        self.http = HttpClient(self, self.server.endpoint)
        self.trace = self.server.data_directory
        return self.server

    def test_a_key_has_its_changes_with_their_authors_and_watchers(self):
        server = self.start()
        token = self.http.enable_auth("app/")
        ann, root = "--user=ann:pass:word", "--user=root:pass:word"
        watcher, _ = self.watch(server, "app/", token, range_end=b64("app0"), filters=["NODELETE"])
        writer, _ = self.ask_without_reading(server, "kv/put", {"key": b64("app/k"), "value": b64("one")}, token)
        ctl(server, root, "txn", stdin='value("app/k") = "other"\n\nput app/k two\n\n\n')
        ctl(server, ann, "txn", stdin='value("app/k") = "one"\n\nput app/k two\nput app/l x\n\n\n')
        ctl(server, root, "del", "--prefix", "app/")
        lease = ctl(server, ann, "lease", "grant", "600").split()[1]
        ctl(server, ann, "put", "app/k", "three", "--lease", lease)
        ctl(server, root, "lease", "revoke", lease)
        server.terminate()
        facts = explain(self.trace, "--key", "app/k")
        failed = facts.pop(1)
        self.assertEqual(picked([failed], "kind", "revision", "user"), [("comparison_failed", 2, "root")])
        self.assertIn("value of key app/k = other, by root at ", failed["text"])
        self.assertEqual(picked(facts, "revision", "kind", "value", "cause", "user", "lease"), [
            (2, "put", "one", "request", "ann", None), (3, "put", "two", "txn", "ann", None),
            (4, "delete", None, "range", "root", None), (5, "put", "three", "request", "ann", lease),
            (6, "delete", None, "lease_revoked", "root", lease)])
        self.assertEqual(facts[0]["address"], writer)
        sent = [("sent", "ann", watcher)]
        self.assertEqual([picked(fact["details"], "kind", "user", "address") for fact in facts],
                         [sent, sent, [], sent, []])
        self.assertEqual(len(explain(self.trace, "--key", "app/", "--prefix")), 8)
        later = facts[3]["time"][:-1] + "999Z"
        for first in facts[1]["time"], facts[1]["time"][11:]:
            self.assertEqual(explain(self.trace, "--key", "app/k", "--from", first, "--to", later), facts[1:4])
        for first in facts[0]["time"][11:16] + " UTC", "1 day ago":
            self.assertEqual(explain(self.trace, "--key", "app/k", "--from", first, "--to", later),
                             [facts[0], failed, *facts[1:4]])
        self.assertIn(f"revision 2: put app/k=one, by ann at {writer} through m1\n",
                      run(SIMULATOR, "explain", self.trace, "--key", "app/k"))
        self.assertEqual(picked(explain(self.trace, "--lease", lease), "kind", "user"),
                         [("granted", "ann"), ("revoked", "root")])
        printed = run(SIMULATOR, "replay", self.trace, "--print")
        for line in (f": put key=app/k value=one, from ann at {writer}\n", " to delete_range: revision=4 deleted=2\n",
                     " to watch: revision=2 events={kv={key=app/k create_revision=2 mod_revision=2 "):
            self.assertIn(line, printed)

    def test_a_key_has_its_refused_writes_and_a_client_has_its_calls(self):
        self.start()
        ann = self.http.enable_auth("app/")
        self.watch(self.server, "app/k", ann)
        for route, body, status in [("kv/put", {"key": b64("app/k"), "value": b64("one")}, 200),
                                    ("kv/put", {"key": b64("app/k"), "lease": 7}, 404),
                                    ("kv/deleterange", {"key": b64("a"), "range_end": b64("z")}, 403),
                                    ("kv/put", {"key": b64("other")}, 403),
                                    ("kv/range", {"key": b64("app/k"), "revision": 99}, 400)]:
            self.assertEqual(self.http.attempt(route, body, ann)[0], status)
        ctl(self.server, "--user=root:pass:word", "put", "app/l", "v")
        self.server.terminate()
        self.assertEqual(picked(explain(self.trace, "--key", "app/k"), "kind", "user", "error"), [
            ("put", "ann", None), ("refused", "ann", "etcdserver: requested lease not found"),
            ("refused", "ann", "etcdserver: permission denied")])
        stream, *calls = explain(self.trace, "--client", "ann")
        self.assertEqual(picked(stream["details"], "kind", "responses"), [("asked", None), ("ended", 2)])
        self.assertEqual([(call["method"], "error" in call) for call in calls],
                         [("put", False), ("put", True), ("delete_range", True), ("put", True), ("range", True)])
        self.assertRegex(calls[0]["text"], r"^ann at \S+: put key=app/k value=one; it gets, after \S+: revision=2$")
        self.assertEqual(explain(self.trace, "--client", calls[1]["address"]), calls[1:2])
        self.assertEqual(explain(self.trace, "--client", "ann", "--from", calls[4]["time"]), [
            stream | {"details": stream["details"][1:]}, calls[4]])
        everything = run(SIMULATOR, "explain", self.trace, "--client", calls[0]["address"].rpartition(":")[0])
        self.assertIn("authenticate name=ann", everything)
        for secret in "pass:word", ann["Authorization"], "$2a$":
            self.assertNotIn(secret, everything)

    def test_a_lock_of_one_key_is_taken_over_by_another_lease(self):
        self.start()
        for lease in 1, 2:
            self.http.call("lease/grant", ID=lease, TTL=600)
        self.assertEqual([take(self.http, "leader", lease) for lease in (1, 2, 1)], [True, False, False])
        for lease in 1, 2:
            self.http.call("kv/put", key=b64("leader"), lease=lease)
        self.http.put_all(["leader2"])
        self.server.terminate()
        self.assertEqual(picked(explain(self.trace, "--lock", "leader"), "kind", "revision", "cause"), [
            ("holds", 2, None), ("acquired_again", 2, None), ("lost", 4, "overwritten"), ("holds", 4, None)])

    def test_the_keys_of_a_lock_below_another_are_no_contenders_but_make_them_wait(self):
        self.start()
        for lease, key in enumerate(("jobs/a/1", "jobs/b/2", "jobs/3"), 1):
            self.http.call("lease/grant", ID=lease, TTL=600)
            take(self.http, key, lease)
        for lease in 1, 2:
            self.http.call("lease/revoke", ID=lease)
        self.server.terminate()
        self.assertEqual(picked(explain(self.trace, "--lock", "jobs"), "kind", "key"), [
            ("other_lock", "jobs/a/1"), ("other_lock", "jobs/b/2"), ("waits", "jobs/3"), ("left", "jobs/a/1"),
            ("left", "jobs/b/2"), ("holds", "jobs/3")])

    def test_a_time_without_a_zone_is_local_and_an_empty_answer_shows_the_period(self):
        self.start()
        self.http.put_all(["k"])
        self.server.terminate()
        put, = explain(self.trace, "--key", "k")
        local = datetime.datetime.fromisoformat(put["time"]).astimezone(zoneinfo.ZoneInfo("Asia/Kolkata"))

        def ask(*words):
            return run("env", "TZ=Asia/Kolkata", SIMULATOR, "explain", self.trace, "--key", "k", *words)
        for form in "%H:%M:%S", "%Y-%m-%d %H:%M:%S":
            self.assertIn("put k", ask("--from", local.strftime(form), "--to", local.strftime(form) + ".999999999"))
        self.assertIn("about the time from 2020-01-02 10:00:00 +05:30 (2020-01-02T04:30:00.000000Z) to 2020-01-03 ",
                      ask("--from", "2020-01-02 10:00", "--to", "2020-01-03"))
        unknown = subprocess.run([SIMULATOR, "explain", self.trace, "--key", "k", "--from", "11:00"],
                                 env={"TZ": "JST-9"}, capture_output=True, text=True, check=False)
        self.assertIn("if $TZ names no installed zone", unknown.stderr)

    def test_a_lease_has_its_keep_alives_its_gap_and_its_keys(self):
        server = self.start()
        self.http.call("lease/grant", ID=7587, TTL=5)
        self.http.call("lease/keepalive", ID=7587)
        self.http.call("kv/put", key=b64("k"), lease=7587)
        self.http.call("lease/keepalive", ID=7587)
        wait_until(lambda: not self.http.keys("k"))
        self.http.call("lease/keepalive", ID=7587)
        server.terminate()
        facts = explain(self.trace, "--lease", f"{7587:016x}")
        self.assertEqual(explain(self.trace, "--lease", "7587"), facts)
        *_, gap, end, late = facts
        self.assertEqual([fact["kind"] for fact in (facts[0], gap, end, late)],
                         ["granted", "gap", "expired", "too_late"])
        self.assertEqual(sum(fact.get("count", 0) for fact in facts), 2)
        self.assertGreaterEqual(gap["duration_us"], 5_000_000)
        self.assertEqual(picked(end["details"], "key", "revision"), [("k", 3)])
        self.assertEqual(explain(self.trace, "--key", "k")[-1]["cause"], "lease_expired")

    def test_a_watcher_that_is_not_read_lags_and_loses_events_to_a_compaction(self):
        server = self.start("--limits=stream_credit_bytes=65536,watch_pinned_bytes_max=1")
        address, stream = self.watch(server, "k")
        self.watch(server, "other")
        self.watch(server, "b", range_end=b64("a"))
        for _ in range(10):
            revision = self.http.put_all(["k"], "v" * 300_000)
        self.http.call("kv/compaction", revision=revision)
        events = 0
        while "canceled" not in (response := json.loads(stream.readline())["result"]):
            events += len(response["events"])
        server.terminate()
        [watcher] = explain(self.trace, "--watch", "k")
        for words in [address], ["--client", address], ["--key", "k"]:
            self.assertEqual(explain(self.trace, "--watch", *words), [watcher])
        self.assertEqual(sum(detail.get("events", 0) for detail in watcher["details"]), events)
        self.assertTrue(any("are unsent (not seen: " in detail["text"] for detail in watcher["details"]))
        self.assertIn(f"compaction at revision {revision}", watcher["details"][-1]["reason"])
        self.assertEqual([fact["details"][0]["kind"] for fact in explain(self.trace, "--key", "k")],
                         ["sent"] * events + ["not_sent"] * (10 - events))
        _, other, refused = explain(self.trace, "--watch")
        self.assertIn("server stopped", other["details"][-1]["reason"])
        self.assertIn("range is empty", refused["details"][-1]["reason"])

    def test_slow_requests_wait_for_the_disk_or_their_client(self):
        slow_disk = ["strace", "-f", "--seccomp-bpf", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync", "-e",
                     "inject=fdatasync:delay_enter=150000"]
        server = self.start("--limits=stream_credit_bytes=65536", wrapper=slow_disk)
        self.http.put_all([f"k{number}" for number in range(100)], "v" * 14_000)
        address, answer = self.ask_without_reading(server, "kv/range", {"key": b64("k"), "range_end": b64("l")})
        time.sleep(0.5)
        answer.read()
        slowest = json.loads(self.http.request("GET", "/accounting/top")[1])["slowest"]
        server.terminate()
        write, = (fact for fact in explain(self.trace, "--slower-than", "100ms") if fact.get("method") == "txn")
        # On a busy machine, the member may not run for a part of the time.
        self.assertGreaterEqual(write["disk_us"] + write["frozen_us"], 150_000)
        self.assertEqual(write["client_us"] + write["quorum_us"], 0)
        read, = (fact for fact in explain(self.trace, "--slower-than", "1us", "--client", address)
                 if fact["kind"] == "request")
        self.assertGreater(read["client_us"], 0)
        self.assertEqual(read["disk_us"] + read["quorum_us"], 0)
        self.assertEqual(explain(self.trace, "--slower-than", "3600s"), [])
        self.assertEqual(list(read["waits_us"]), list(slowest[0]["waits_us"]))
        self.assertGreaterEqual(read["waits_us"]["answer"], read["client_us"])
        self.assertEqual(write["waits_us"]["disk"], write["disk_us"])
        self.assertIn(re.search(r"\((\w+) ", read["text"])[1], read["waits_us"])

    def test_a_large_delete_takes_a_few_lines(self):
        server = self.start("--max-txn-ops=500")
        revision = self.http.put_all([f"app/{number:03}" for number in range(500)], "v")
        _, stream = self.watch(server, "app/1", range_end=b64("app/2"))
        self.http.call("kv/deleterange", key=b64("app/"), range_end=b64("app0"))
        stream.readline()
        server.terminate()
        self.assertEqual(len(explain(self.trace, "--key", "app/", "--prefix")), 1000)
        lines = run(SIMULATOR, "explain", self.trace, "--key", "app/", "--prefix").splitlines()
        summary, sent, end = lines[500:503]
        self.assertIn(f"revision {revision + 1}: delete 500 keys, from app/000 to app/499, in a delete of ", summary)
        self.assertRegex(sent, "sent after .* to watcher .*: 100 events$")
        self.assertEqual(end, "")
        self.assertIn(": delete app/007, ", run(SIMULATOR, "explain", self.trace, "--key", "app/007"))

    def test_a_running_member_is_explained_while_it_writes_and_compacts(self):
        server = self.start("--trace-size=4000000", "--limits=wal_segment_bytes=262144", "--value-cache-bytes=50000",
                            "--unsafe-no-fsync")
        self.http.put_all(["k"], "old" * 1000)
        is_over = threading.Event()

        def churn():
            for number in itertools.takewhile(lambda _: not is_over.wait(0.01), itertools.count()):
                revision = self.http.put_all([f"pods/{number}"], "v" * 20_000)
                self.http.call("kv/deleterange", key=b64(f"pods/{number - 10}"))
                self.http.keys("pods/")
                if number % 10 == 9:
                    self.http.call("kv/compaction", revision=revision)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            churning = pool.submit(churn)
            try:
                wait_until(lambda: not Path(self.trace, f"member/trace/{1:016x}.trace").exists())
                self.assertEqual(picked(explain(self.trace, "--key", "k")[:1], "kind", "value"),
                                 [("older", "old" * 1000)])
                self.http.call("kv/deleterange", key=b64("k"))
                is_over.set()
                wait_until(lambda: ": delete k, " in run(SIMULATOR, "explain", self.trace, "--key", "k"))
            finally:
                is_over.set()
            churning.result()
        self.assertRegex(run(SIMULATOR, "explain", self.trace, "--elections"), "and then runs on\n$")
        server.signal(signal.SIGUSR1)
        wait_until(lambda: "kept the trace" in server.log())
        self.assertEqual(explain(f"{self.trace}/member/trace/kept-signal", "--key", "k")[-1]["kind"], "delete")

    def test_large_values_stay_on_disk(self):
        server = self.start("--limits=wal_segment_bytes=4194304", "--value-cache-bytes=2000000", "--unsafe-no-fsync",
                            "--memory-limit=128MiB")
        for first_key in 0, 40:
            run(LOAD_CLIENT, server.endpoint, "put", "requests=40", "keys=40", f"first_key={first_key}",
                "value=1000000", "in_flight=2")
            self.http.call("maintenance/hashkv")
            server.terminate()
            # The second run has the values of the first one in its anchor.
            if first_key == 0:
                server.start()
        with subprocess.Popen([SIMULATOR, "explain", self.trace, "--key", "/bench/", "--prefix"],
                              stdout=subprocess.PIPE, text=True) as process:
            self.assertEqual(process.stdout.read().count(": put /bench/"), 80)
            _, status, usage = os.wait4(process.pid, 0)
        self.assertEqual(status, 0)
        self.assertLess(usage.ru_maxrss * 1024, 70_000_000)

    def test_an_anchor_keeps_addresses_and_redaction_replaces_them(self):
        server = self.start("--trace-size=1000000", "--limits=wal_segment_bytes=65536")
        self.http.put_all(["k"], "old")
        address, _ = self.watch(server, "k")
        while Path(self.trace, f"member/trace/{1:016x}.trace").exists():
            self.http.put_all(["filler"], "v" * 30_000)
            time.sleep(0.02)
        self.http.put_all(["k"], "new")
        server.terminate()
        host, port = address.split(":")
        run(METASTORE, "trace", "redact", self.trace, self.folder / "redacted")
        for trace, shown in (self.trace, address), (self.folder / "redacted", "host1:" + port):
            older, change = explain(trace, "--key", "k")
            self.assertEqual((older["kind"], older["revision"]), ("older", 2))
            self.assertEqual(picked(change["details"], "kind", "address"), [("sent", shown)])
            self.assertEqual(picked(explain(trace, "--watch"), "older", "address"), [(True, shown)])
        for path in (self.folder / "redacted").iterdir():
            self.assertNotIn(host.encode() + b":", path.read_bytes())

    def test_keys_stay_text_and_mistakes_are_named(self):
        server = self.start()
        self.watch(server, MARKUP)
        self.http.put_all([MARKUP, b"\xff\x00"], MARKUP)
        server.terminate()
        for words in (("explain", self.trace, "--key", "", "--prefix"), ("explain", self.trace, "--watch", "-wjson"),
                      ("explain", self.trace, "--watch"), ("replay", self.trace, "--print")):
            output = run(SIMULATOR, *words)
            self.assertIn("ключ", output)
            self.assertNotRegex(output, "[\x00-\x09\x0b-\x1f\u202e]")
        self.assertEqual(picked(explain(self.trace, "--key", "", "--prefix"), "key", "key_base64"),
                         [(MARKUP, None), (None, b64(b"\xff\x00"))])
        run(SIMULATOR, "merge", self.trace, "-o", self.folder / "page.html")
        self.assertEqual((self.folder / "page.html").read_text().count("</script>"), 3)
        for words, complaint in (([], "one question"), (["--elections", "--key", "k"], "one question"),
                                 (["--lease", "xyz"], "not the id"), (["--slower-than", "5"], "not a duration"),
                                 (["--elections", "--from", "2026-02-30T00:00:00Z"], "not a time"),
                                 (["--elections", "--from", "2026-01-01T01:00:00Z",
                                   "--to", "2026-01-01T01:30:00+01:00"], "later than")):
            self.assertRegex(run(SIMULATOR, "explain", self.trace, *words, status=2), f"^metastore-sim: .*{complaint}")
        path, = Path(self.trace, "member/trace").glob("*.trace")
        path.write_bytes(path.read_bytes()[:-1])
        self.assertIn("DAMAGED", run(SIMULATOR, "explain", self.trace, "--elections", status=1))
        path.write_bytes(path.read_bytes()[:40])
        self.assertRegex(run(SIMULATOR, "explain", self.trace, "--elections", status=2),
                         "no usable anchor: .*truncated")


class Elections(Case):
    def check_elections(self):
        """Returns the traces, the elections by term, the leader that was frozen, and a lease."""
        cluster = self.enterContext(Cluster(METASTORE))
        traces = [member.data_directory for member in cluster.members]
        causes = {}

        def others(member):
            return [other for other in cluster.members if other is not member]

        def succeed(former, cause):
            leader = cluster.leader(others(former))
            causes[cluster.status(leader)["raftTerm"]] = leader.name, former.name, cause
            return leader

        first = cluster.leader()
        follower, _ = others(first)
        self.watch(follower, MARKUP)
        lease = ctl(follower, "lease", "grant", "600").split()[1]
        ctl(follower, "lease", "keep-alive", "--once", lease)
        writer, _ = self.ask_without_reading(follower, "kv/put", {"key": b64(MARKUP)})
        ctl(first, "move-leader", f"{cluster.status(follower)['header']['member_id']:x}")
        second = succeed(first, "moved")
        second.signal(signal.SIGSTOP)
        # The leader never confirms it.
        reader, _ = self.ask_without_reading(first, "kv/range", {"key": b64("k")})
        third = succeed(second, "frozen")
        second.signal(signal.SIGCONT)
        self.assertEqual(eventually(lambda: etcdctl(second.endpoint, "put", "k", "v"))[0], 0)
        # A kill loses the end of a trace.
        wait_until(lambda: explain(third.data_directory, "--key", "k"))
        third.kill()
        succeed(third, "killed")
        for member in others(third):
            member.terminate()

        elections = {fact["term"]: fact for fact in explain(*traces, "--elections") if fact["kind"] == "election"}
        self.assertEqual(picked([elections[term] for term in causes], "leader", "former_leader", "cause"),
                         list(causes.values()))
        self.assertEqual([elections[term]["planned"] for term in causes], [True, False, False])
        self.assertLessEqual(set(causes), {fact.get("term") for fact in explain(*traces, "--lease", lease)})
        self.assertIn((follower.name, 1), picked(explain(traces[cluster.members.index(first)], "--lease", lease),
                                                 "through", "count"))
        [change] = explain(*traces, "--key", MARKUP)
        self.assertEqual((change["address"], change["through"]), (writer, follower.name))
        self.assertEqual(picked(change["details"], "kind", "member"), [("sent", follower.name)])
        read, = (fact for fact in explain(*traces, "--slower-than", "1us", "--client", reader) if "method" in fact)
        self.assertGreater(read["quorum_us"], read["disk_us"] + read["client_us"])
        return traces, elections, second, lease


class Locks(Case):
    def test_a_lock_has_its_holders_their_losses_and_their_later_writes(self):
        members = self.enterContext(Cluster(METASTORE)).members
        first, second, third = (self.enterContext(contextlib.closing(Connection(member.endpoint, timeout=60)))
                                for member in members)
        for lease, client in enumerate((first, second, third), 1):
            client.call("lease/grant", ID=lease, TTL=600)
        first.call("lock/lock", name=b64("job"), lease=1)
        first.call("kv/put", key=b64("result"), value=b64("in time"))
        first.call("lock/lock", name=b64("job"), lease=1)
        take(second, "job/2", 2)
        take(third, "job/3", 3)
        third.call("kv/deleterange", key=b64("job/3"))
        third.call("lease/revoke", ID=1)
        first.call("kv/put", key=b64("result"), value=b64("too late"))
        third.call("kv/put", key=b64("result"), value=b64("never held"))
        second.call("kv/put", key=b64("result"), value=b64("rightful"))
        second.call("lock/unlock", key=b64("job/2"))
        first.call("lease/grant", ID=4, TTL=2)
        first.call("election/campaign", name=b64("job"), lease=4)
        wait_until(lambda: "kvs" not in second.call("kv/range", key=b64("job/4")))
        one, two, three = map(address_of, (first, second, third))
        for member in members:
            member.terminate()
        traces = [member.data_directory for member in members]
        facts = explain(*traces, "--lock", "job")
        self.assertEqual(picked(facts, "kind", "key", "address", "cause"), [
            ("holds", "job/1", one, None), ("acquired_again", "job/1", one, None), ("waits", "job/2", two, None),
            ("waits", "job/3", three, None), ("left", "job/3", three, "deleted"),
            ("lost", "job/1", one, "lease_revoked"), ("holds", "job/2", two, None), ("lost", "job/2", two, "deleted"),
            ("holds", "job/4", one, None), ("lost", "job/4", one, "lease_expired")])
        self.assertIn(f"is revoked by {three} through m3", facts[5]["text"])
        late, = (detail for fact in facts for detail in fact["details"])
        self.assertEqual((facts[5]["details"], late["holder"], late["address"]), ([late], "job/2", one))
        self.assertIn("too late", late["text"])
        self.assertEqual(explain(*traces, "--lock", "job/"), facts)
        self.assertEqual(picked(explain(*traces, "--lock", "job", "--from", facts[8]["time"]), "key"), [("job/4",)] * 2)
        self.assertEqual(picked(explain(traces[1], "--lock", "job"), "kind"), picked(facts, "kind"))


class ThreeMembers(Elections):
    def test_elections_have_their_causes(self):
        self.check_elections()
