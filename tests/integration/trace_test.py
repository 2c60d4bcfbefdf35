"""The flight recorder of real members, and the commands that read their traces.

METASTORE_TRACE_SECONDS is the time of the cluster's load."""

import base64
import contextlib
import ctypes
import http.client
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import threading
import time
import unittest
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.checker import Checker
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports
from tests.integration.switchboard import Switchboard
from tests.leftovers import temporary_directory
from tests.options import LOAD_CLIENT, METASTORE, SIMULATOR
from tests.waiting import wait_until

SECONDS = float(os.environ.get("METASTORE_TRACE_SECONDS", "3"))
SECRET = "top secret value"


def run(*words, status=0):
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert done.returncode == status, f"{words}: {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout or done.stderr


def replay(path, *options, status=0):
    return run(SIMULATOR, "replay", path, *options, status=status)


def last_event(output):
    return int(re.findall(r" event=(\d+)", output)[-1])


def keys_in(path, *options):
    return {one["key"]: one["value"] for one in json.loads(replay(path, "--dump", *options))["keys"]}


def ring_of(server):
    return Path(server.data_directory, "member/trace")


def contents(folder):
    return b"".join(path.read_bytes() for path in folder.iterdir())


def ctl(server, *words):
    code, out, err = etcdctl(server.endpoint, *words)
    assert code == 0, err
    return out


def metric(test, server, name):
    page = HttpClient(test, server.endpoint).request("GET", "/metrics")[1].decode()
    return float(re.findall(rf"^metastore_trace_{name} (\S+)", page, re.M)[0])


def abort_between_turns(pid):
    """Unlike an assertion, a signal can come within a statement. So the loop gets it while it is in a system call."""
    while True:
        os.kill(pid, signal.SIGSTOP)
        os.waitpid(pid, os.WUNTRACED)
        is_waiting = Path(f"/proc/{pid}/syscall").read_text()[0].isdigit()
        if is_waiting:
            ctypes.CDLL(None).tgkill(pid, pid, signal.SIGABRT)
        os.kill(pid, signal.SIGCONT)
        if is_waiting:
            return


class OneMember(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory(prefix="metastore-trace-")))

    def start(self, *flags, **more):
        self.server = self.enterContext(Server(METASTORE, ["--limits=wal_segment_bytes=262144", *flags], **more))
        self.http = HttpClient(self, self.server.endpoint)
        return self.server

    def load(self, requests):
        run(LOAD_CLIENT, self.server.endpoint, "put", f"requests={requests}", "keys=50", "in_flight=8")

    def compact(self):
        self.http.call("kv/compaction", revision=self.http.put_all(["last"]), physical=True)

    def save(self):
        self.server.terminate()
        run(METASTORE, "trace", "save", self.folder / "saved", "--data-dir", self.server.data_directory)
        return self.folder / "saved"

    def test_a_replay_stops_at_an_event_or_a_time(self):
        server = self.start()
        self.http.put_all(["k"], "one")
        ctl(server, "put", "k", "two")
        self.assertIn("BIT-EXACT", replay(server.data_directory))
        saved = self.save()
        shutil.rmtree(server.data_directory)
        printed = replay(saved, "--print")
        moment, event = re.findall(r"(\S+) m1 > event (\d+): request #\d+: put key=k value=two, from 127", printed)[0]
        self.assertEqual(keys_in(saved), {"k": "two"})
        for until, keys in (event, {"k": "one"}), (moment, {"k": "one"}), ("0s", {}):
            self.assertEqual(keys_in(saved, "--until", until), keys)
        self.assertIn("ends before", replay(saved, "--until", "assert", status=1))
        self.assertIn("is not an event", replay(saved, "--until", "noon", status=2))
        replay(saved, "--break", event, status=2)
        self.assertEqual({path.stat().st_mode & 0o777 for path in saved.iterdir()}, {0o600})
        self.assertIn("is not empty", run(METASTORE, "trace", "save", saved, status=1))

    def test_the_ring_is_bounded_and_keeps_what_its_anchors_need(self):
        size = 4 << 20
        server = self.start(f"--trace-size={size}", "--snapshot-count=100", "--snapshot-catchup-entries=50",
                            f"--trace-dir={self.folder}/ring", f"--wal-dir={self.folder}/wal",
                            "--backend-batch-limit=200")
        for number in range(30):
            if number == 27:
                server.terminate()
                server.start()
            self.load(300)
            self.http.put_all([f"new/{number % 2}"], "v" * 200_000)
            self.compact()
        server.terminate()
        files, links = (sorted(self.folder.glob(name + "/*.trace")) for name in ("ring", "wal"))
        bases = list(self.folder.glob("ring/*.base"))
        self.assertGreater(int(files[0].stem, 16), 1)
        self.assertLessEqual(sum(path.stat().st_size for path in [*files, *links, *bases]), size)
        self.assertFalse(links[0].with_suffix("").exists())
        self.assertEqual({path.stat().st_mode & 0o777 for path in files}, {0o600})
        output = replay(self.folder / "ring")
        self.assertNotIn("skipped", output)
        self.assertEqual(output.count("anchor of m1"), 2)
        server.arguments.append("--trace-size=0")
        server.start().terminate()
        self.assertEqual([*self.folder.rglob("*.trace"), *self.folder.rglob("*.base")], [])

    def test_the_default_size_follows_the_disk(self):
        server = self.start()
        line, = (json.loads(line) for line in server.log().splitlines() if "the flight recorder is on" in line)
        twentieth = shutil.disk_usage(server.data_directory).total // 20
        self.assertEqual(line["trace-size"], min(max(twentieth, 512 << 20), 8 << 30))

    def test_a_small_member_keeps_the_trace_across_a_compaction_of_many_records(self):
        server = self.start("--memory-limit=128MiB", "--unsafe-no-fsync", "--max-txn-ops=1000")
        keys = [str(number) for number in range(1_000)]
        self.http.put_all(keys)
        server.terminate()
        server.start()
        for _ in range(120):
            self.http.put_all(keys)
        self.compact()
        # Each checkpoint may release erases.
        for _ in range(3):
            ctl(server, "snapshot", "save", str(self.folder / "backup"))
            self.http.put_all(["later"])
        server.terminate()
        server.start().terminate()
        self.assertEqual(replay(server.data_directory, "--no-oracles").count("anchor of m1"), 3)

    def test_anchors_do_not_wait_for_a_moment_without_lists(self):
        server = self.start("--trace-size=4194304", "--limits=stream_credit_bytes=65536")
        for number in range(10):
            self.http.put_all([f"large/{number}"], "v" * 1_000_000)
        ring, lists = ring_of(server), []
        anchors = set(ring.glob("*.trace"))
        for _ in range(2):
            lists.append(self.http.open("POST", "/v3/kv/range", {"key": b64("large/"), "range_end": b64("large0")}))
            self.compact()
            wait_until(lambda before=anchors: self.load(1_000) or set(ring.glob("*.trace")) - before)
            anchors = set(ring.glob("*.trace"))
        self.assertEqual([len(json.load(one)["kvs"]) for one in lists], [10] * 2)
        server.terminate()
        self.assertIn("BIT-EXACT", replay(server.data_directory))

    def test_payloads_stay_in_the_log(self):
        server = self.start()
        self.load(5_000)
        events = metric(self, server, "events_total")
        server.terminate()
        self.assertLess(len(contents(ring_of(server))), 64 * events)

    def test_a_compaction_a_start_and_a_backup_keep_the_history_and_a_backup_has_none_of_it(self):
        server = self.start("--bootstrap-defrag-threshold-megabytes=1")
        self.http.put_all(["first"], "v" * 1_200_000)
        self.http.put_all(["first"])
        self.load(5_000)
        server.terminate()
        server.start()
        self.compact()
        ctl(server, "snapshot", "save", str(self.folder / "backup"))
        self.assertLess((self.folder / "backup").stat().st_size, 200_000)
        self.http.put_all(["after"])
        server.terminate()
        server.start().terminate()
        output = replay(server.data_directory)
        self.assertNotIn("skipped", output)
        self.assertEqual(output.count("anchor of m1"), 3)

    def test_defragment_frees_the_records_without_a_base_also_under_nospace(self):
        for is_full in False, True:
            server = self.start("--trace-size=536870912")
            for key in "abcdefgh":
                self.http.put_all([key], "v" * 1_000_000)
            # Its checkpoint writes the records to the file.
            ctl(server, "defrag")
            server.terminate()
            server.start()
            ctl(server, "del", "a", "c")
            self.compact()
            if is_full:
                self.http.call("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID=1)
            ctl(server, "defrag")
            self.assertLess(Path(server.data_directory, "member/db/data.mdb").stat().st_size, 7_000_000)
            ctl(server, "alarm", "disarm")
            self.http.put_all(["after"])
            server.terminate()
            self.assertEqual(list(ring_of(server).glob("*.base")), [])
            self.assertNotRegex(server.log(), "loses reach|nothing to replay|drops turns")
            self.assertNotIn("skipped", replay(server.data_directory))
            self.assertIn("after", keys_in(server.data_directory))

    def test_a_signal_and_an_alarm_keep_the_trace_of_a_running_member(self):
        server = self.start()
        for count, value in enumerate(("one", "two"), 1):
            self.http.put_all(["k"], value)
            server.signal(signal.SIGUSR1)
            wait_until(lambda count=count: server.log().count("kept the trace") == count)
            self.assertEqual(keys_in(ring_of(server) / "kept-signal"), {"k": value})
        self.http.call("maintenance/alarm", action="ACTIVATE", memberID=1, alarm="CORRUPT")
        wait_until((ring_of(server) / "kept-corrupt").exists)
        self.assertIn("noted 'corrupt'", replay(ring_of(server) / "kept-corrupt"))

    def test_a_member_that_dies_again_keeps_the_first_trace(self):
        server = self.start()
        for value in "first", "second":
            self.http.put_all(["k"], value)
            abort_between_turns(server.process.pid)
            self.assertEqual(server.process.wait(), -signal.SIGABRT)
            line = json.loads(server.log().splitlines()[-1])
            self.assertEqual(line["replay"], "metastore-sim replay " + line["path"])
            server.start()
            self.assertEqual(keys_in(line["path"]), {"k": "first"})

    def test_a_start_removes_the_kept_traces_of_failures_after_the_retention(self):
        server = self.start()
        ring = ring_of(server)
        failures = {"kept-assertion", "kept-crash", "kept-error", "kept-corrupt"}
        others = {"kept-signal", "kept-violation", "kept-crash-of-monday"}
        for flag, days, left in (("--trace-retention=0", 8, failures), ("--trace-retention=168h", 6, failures),
                                 ("--trace-retention=168h", 8, set()), ("--trace-size=0", 8, set())):
            server.terminate()
            for name in failures | others:
                (ring / name).mkdir(exist_ok=True)
                (ring / name / "file").touch()
                os.utime(ring / name, (time.time() - days * 86_400,) * 2)
            server.arguments.append(flag)
            server.start()
            self.assertEqual(left | others, {path.name for path in ring.glob("kept-*")}, flag)

    def test_the_kept_trace_of_a_failure_outlives_a_purge_and_expires_while_the_member_runs(self):
        server = self.start()
        kept = ring_of(server) / "kept-corrupt"
        self.http.call("maintenance/alarm", action="ACTIVATE", memberID=1, alarm="CORRUPT")
        wait_until(kept.exists)
        ctl(server, "alarm", "disarm")
        self.compact()
        ctl(server, "defrag")
        self.assertIn("noted 'corrupt'", replay(kept))
        server.terminate()
        shutil.rmtree(kept)
        server.arguments.append("--trace-retention=1s")
        server.start()
        self.http.call("maintenance/alarm", action="ACTIVATE", memberID=1, alarm="CORRUPT")
        wait_until(lambda: "removed a kept trace" in server.log())
        self.assertEqual([], list(ring_of(server).glob("kept-*")))

    def test_a_fatal_error_keeps_the_trace(self):
        server = self.start("--limits=engine_file_bytes_max=1048576")
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.http.attempt("kv/put", {"key": b64("k"), "value": b64("v" * 1_200_000)})
        self.assertEqual(server.process.wait(), 1)
        self.assertEqual(len(keys_in(json.loads(server.log().splitlines()[-1])["path"])["k"]), 1_200_000)

    def test_damage_is_named_and_what_stands_before_it_replays(self):
        ring = ring_of(self.start())
        # On a fast machine, all turns would lie in one block, and nothing would stand before the damage.
        self.load(2_000)
        wait_until(lambda: (ring / f"{1:016x}.trace").stat().st_size > 16_000)
        self.load(8_000)
        saved = self.save()
        events = last_event(replay(saved))
        for path in saved / f"{1:016x}.trace", sorted(saved.glob("*.wal*"))[1]:
            whole = path.read_bytes()
            # Within a record: neither padding nor a boundary.
            at = re.compile(rb"[^\0]{12}").search(whole, len(whole) * 3 // 4).end() - 4
            without_records = [whole[:16]] if ".wal" in path.name else []
            for damaged in (whole[:at], whole[:at] + bytes(len(whole) - at), *without_records,
                            whole[:at] + bytes([whole[at] ^ 4]) + whole[at + 1:]):
                path.write_bytes(damaged)
                output = replay(saved, status=1)
                self.assertRegex(output, rf"damage after event \d+: .*{path.name}.* at offset \d+")
                self.assertIn("DAMAGED", output)
                self.assertTrue(0 < last_event(output) < events, output)
            path.write_bytes(whole)

    def test_no_password_or_token_is_recorded(self):
        server = self.start("--bcrypt-cost=4")
        ctl(server, "user", "add", "root:" + SECRET)
        ctl(server, "auth", "enable")
        token = self.http.call("auth/authenticate", name="root", password=SECRET)["token"]
        HttpClient(self, server.endpoint, {"Authorization": token}).put_all(["k"], "v")
        saved = self.save()
        for secret in SECRET.encode(), base64.b64encode(SECRET.encode()), token.split(".")[0].encode():
            self.assertNotIn(secret, contents(saved))
        self.assertEqual(keys_in(saved), {"k": "v"})
        event = re.findall(r"event (\d+): request #\d+: txn", replay(saved, "--print"))[0]
        run(SIMULATOR, "fork", saved, "--at", event, "--seed", "1")

    def test_a_redacted_trace_has_no_password_hash_and_replays(self):
        (self.folder / "password").write_text("first")
        server = self.start("--bcrypt-cost=4", f"--initial-root-password-file={self.folder}/password")
        for name in "ann", "bob":
            ctl(server, "--user=root:first", "user", "add", f"{name}:word")
            changed = etcdctl(server.endpoint, "--user=root:first", "user", "passwd", name, "--interactive=false",
                              stdin="next\n")
            self.assertEqual(0, changed[0])
            ctl(server, f"--user={name}:next", "user", "get", name)
            ctl(server, "--user=root:first", "snapshot", "save", str(self.folder / name))
            # The next anchor has the users.
            server.terminate()
            server.start()
        saved, redacted = self.save(), self.folder / "redacted"
        self.assertRegex(run(METASTORE, "trace", "redact", saved, redacted), r"Replaced [1-9]\d* hashes of passwords")
        for start in b"$2a$04$", base64.b64encode(b"$2a$04"):
            self.assertIn(start, contents(saved))
            self.assertNotIn(start, contents(redacted))
        self.assertEqual(last_event(replay(redacted)), last_event(replay(saved)))

    def test_each_command_escapes_the_names_in_a_trace(self):
        name = "m\x1b[2J\x9b\u202e\nforged"
        server = self.start("--bcrypt-cost=4", name=name)
        self.http.call("auth/user/add", name=name, password="word")
        self.http.put_all([name], name)
        token = self.http.enable_auth("app/")
        self.http.attempt("auth/authenticate", {"name": name, "password": "wrong"})
        HttpClient(self, server.endpoint, token).put_all(["app/a"], "v")
        with Checker(SIMULATOR, server.data_directory, self.folder) as checker:
            checker.catch_up()
        saved = self.save()
        outputs = [checker.log(), checker.metrics_path.read_text()]
        for words in (["replay", "--print"], ["replay", "-wjson"], ["replay", "--dump"], ["explain", "--elections"],
                      ["explain", "--key=m", "--prefix"], ["merge", "-o", self.folder / "page.html"],
                      ["fork", "--at=1", "--seed=1", "--print"], ["shrink", "-o", self.folder / "bug.txt"]):
            done = subprocess.run([SIMULATOR, *words, saved], capture_output=True, text=True, check=False)
            self.assertEqual(2 if words[0] == "shrink" else 0, done.returncode, done.stderr)
            outputs.append(done.stdout + done.stderr)
        for output in outputs:
            self.assertNotRegex(output, "[\x1b\x9b\u202e]|\nforged")
        self.assertIn(r"member=m\x1b[2J\xc2\x9b\xe2\x80\xae\x0aforged ", replay(saved))
        self.assertEqual(name, json.loads(replay(saved, "-wjson"))["member"])

    def test_no_private_key_or_jwt_is_recorded(self):
        ca = Authority(self.folder)
        ca.issue("server")
        key = ca.path("server.key")
        *ports, port = free_ports(3)
        url = f"https://{HOST}:{port}"
        server = self.start(f"--listen-client-urls=http://{HOST}:{ports[0]},{url}", *ca.flags("server"),
                            "--bcrypt-cost=4", f"--auth-token=jwt,sign-method=ES256,priv-key={key}", ports=ports)
        token = self.http.enable_auth("app/")["Authorization"]
        HttpClient(self, server.endpoint, {"Authorization": token}).put_all(["app/a"], "v")
        self.assertEqual(0, etcdctl(url, *ca.client_flags(None), "--user=ann:pass:word", "put", "app/b", "v")[0])
        saved = self.save()
        self.assertEqual(set(keys_in(saved)), {"app/a", "app/b"})
        lines = Path(key).read_bytes().splitlines()[1:-1]
        scalar = re.findall(r"priv:(.*)pub:", run("openssl", "pkey", "-in", key, "-text", "-noout"), re.S)[0]
        for secret in lines[1], bytes.fromhex(scalar.replace(":", "")), token.split(".")[2].encode(), b"pass:word":
            self.assertNotIn(secret, contents(saved))

    def test_the_memory_engine_is_recorded_from_its_start_until_the_size_is_reached(self):
        size, ring = 200_000, self.folder / "ring"
        server = self.start("--engine=memory", f"--trace-dir={ring}", f"--trace-size={size}")
        self.http.put_all(["first"], "v")
        ctl(server, "snapshot", "save", str(self.folder / "backup"))
        server.signal(signal.SIGUSR1)
        wait_until(lambda: "kept the trace" in server.log())
        self.assertEqual(keys_in(ring / "kept-signal"), {"first": "v"})
        self.load(2_000)
        self.assertIn("the flight recorder stops", server.log())
        self.assertGreater(metric(self, server, "replayable_seconds"), 0)
        server.terminate()
        self.assertAlmostEqual(sum(path.stat().st_size for path in ring.glob("*.trace")), size, delta=size / 10)
        output = replay(ring)
        self.assertIn("noted 'full'", output)
        run(SIMULATOR, "fork", ring, "--at", str(last_event(output) // 2), "--seed", "1")

    def test_a_metric_says_how_much_can_be_replayed_and_a_warning_that_it_is_nothing(self):
        # No anchor can be taken while a compaction frees records, and this one is slow.
        server = self.start("--trace-size=1048576", "--compaction-batch-limit=10", "--compaction-sleep-interval=1h")
        for _ in range(3):
            self.http.put_all(["k"], "v" * 400_000)
        # Records that no checkpoint has need no room.
        ctl(server, "defrag")
        # Only the first anchor, with its empty store, needs no base.
        server.terminate()
        shutil.rmtree(ring_of(server))
        server.start()
        self.assertGreater(metric(self, server, "replayable_seconds"), 0)
        self.assertNotIn("nothing to replay", server.log())
        for _ in range(20):
            revision = self.http.put_all(["k"], "v")
        self.http.call("kv/compaction", revision=revision)
        wait_until(lambda: self.http.put_all(["k"], "v") and "the trace has nothing to replay" in server.log())
        self.assertEqual(metric(self, server, "drops_total"), 1)
        self.assertEqual(metric(self, server, "replayable_seconds"), 0)

    def test_a_trace_of_another_format_names_its_build(self):
        self.start()
        path, = self.save().glob("*[0-9a-f].trace")
        path.write_bytes(b"metastore-trace 1" + path.read_bytes()[17:])
        self.assertRegex(replay(path.parent, status=2), r"replay it with the build \w{16}")

    def test_requests_at_the_edge_of_the_model_raise_no_false_alarm(self):
        server = self.start("--bcrypt-cost=4")
        everything = {"key": b64("a"), "range_end": b64("\0")}
        watch = self.http.open("POST", "/v3/watch", {"create_request": everything | {"prev_kv": True}})
        watch.readline()
        for key, value in zip("abc", "312", strict=True):
            self.http.put_all([key], value)
        put, delete = {"request_put": {"key": b64("b")}}, {"request_delete_range": everything}
        for route, body in [("kv/range", everything | {"sort_target": "VALUE", "limit": 1, "revision": -1}),
                            ("kv/txn", {"compare": [{"key": b64("a"), "result": 9, "target": 7}], "success": [put]}),
                            ("kv/txn", {"compare": [{"key": b64("a"), "target": "MOD", "version": 2}],
                                        "failure": [put]}),
                            ("kv/txn", {"success": [{"request_range": everything | {"serializable": True}}]}),
                            ("kv/txn", {"success": [put, delete]}), ("kv/txn", {"success": [put, {}]}),
                            ("kv/txn", {"success": [delete, put]}), ("kv/compaction", {"revision": 3}),
                            ("kv/txn", {"success": [{"request_range": everything | {"revision": -1}}, put]}),
                            ("lease/grant", {"TTL": 10**10}), ("auth/role/add", {"name": "r" * 600})]:
            self.http.attempt(route, body)
        server.terminate()
        self.assertRegex(replay(server.data_directory), r"the oracles pass .* watch_events=1\d")

    def test_the_memory_engine_records_nothing_by_default(self):
        server = self.start("--engine=memory")
        server.signal(signal.SIGUSR1)
        self.assertEqual(server.terminate(), 0)
        self.assertIn("--engine=memory records only with --trace-dir", server.log())
        self.assertFalse(ring_of(server).exists())


def mixed_load(member, is_over):
    """Errors do not matter: members die and are cut off."""
    draw, revision = random.Random(member.name), 1
    while not is_over.is_set():
        key, value, lease = b64(f"k{draw.randrange(20)}"), b64(f"{SECRET} {draw.randrange(999)}"), draw.randint(1, 3)
        everything = {"key": b64("k"), "range_end": b64("l")}
        route, body = draw.choice([
            *[("kv/put", {"key": key, "value": value})] * 5, ("kv/put", {"key": key, "value": value, "lease": lease}),
            ("kv/range", everything | {"sort_target": "VALUE", "limit": 3}), ("kv/deleterange", {"key": key}),
            ("kv/txn", {"compare": [{"key": key, "target": "VALUE", "result": "LESS", "value": value}],
                        "success": [{"request_put": {"key": key, "value": value}}]}),
            ("lease/grant", {"ID": lease, "TTL": 2}), ("lease/keepalive", {"ID": lease}), ("maintenance/hashkv", {}),
            ("watch", {"create_request": everything | {"start_revision": revision}}),
            ("kv/compaction", {"revision": revision - 20})])
        with contextlib.closing(http.client.HTTPConnection(member.endpoint, timeout=0.5)) as connection:
            with contextlib.suppress(OSError, http.client.HTTPException, ValueError, KeyError):
                connection.request("POST", "/v3/" + route, json.dumps(body))
                revision = int(json.loads(connection.getresponse().readline())["header"]["revision"])
        is_over.wait(0.002)


def kubernetes_load(member, is_over):
    """As an apiserver: a list in pages and a watch behind it, updates that compare, events with leases, compactions."""
    draw = random.Random(member.name)
    registry = {"key": b64("/registry/"), "range_end": b64("/registry0")}

    def send(stack, route, body):
        connection = stack.enter_context(contextlib.closing(http.client.HTTPConnection(member.endpoint, timeout=1)))
        connection.request("POST", "/v3/" + route, json.dumps(body))
        return connection.getresponse()

    def call(route, **body):
        with contextlib.ExitStack() as stack:
            return json.load(send(stack, route, body))

    def serve(stack):
        page = call("kv/range", **registry, limit=10)
        revision, known = int(page["header"]["revision"]), page.get("kvs", [])
        while page.get("more"):
            behind = b64(base64.b64decode(known[-1]["key"]) + b"\0")
            page = call("kv/range", **registry | {"key": behind}, limit=10, revision=revision)
            known += page["kvs"]
        changed = {kv["key"]: kv["mod_revision"] for kv in known}
        create = registry | {"start_revision": revision + 1, "prev_kv": True, "progress_notify": True}
        send(stack, "watch", {"create_request": create}).readline()
        lease = call("lease/grant", TTL=2)["ID"]
        for _ in range(100):
            kind = draw.choice(["pods", "events"])
            key = b64(f"/registry/{kind}/default/{draw.randrange(20)}")
            put = {"key": key, "value": b64(f"{SECRET} {draw.random()}"), "lease": lease if kind == "events" else 0}
            change = {"request_put": put} if draw.randrange(10) else {"request_delete_range": {"key": key}}
            answer = call("kv/txn", compare=[{"key": key, "target": "MOD", "mod_revision": changed.get(key, 0)}],
                          success=[change], failure=[{"request_range": {"key": key}}])
            found = answer["responses"][0].get("response_range", {}).get("kvs", [{"mod_revision": 0}])
            changed[key] = answer["header"]["revision"] if answer.get("succeeded") else found[0]["mod_revision"]
            if is_over.wait(0.005):
                return
        call("kv/compaction", revision=revision)

    while not is_over.wait(0.01):
        with contextlib.suppress(OSError, http.client.HTTPException, ValueError, KeyError):
            with contextlib.ExitStack() as stack:
                serve(stack)


class ThreeMembers(unittest.TestCase):
    """One run under load. The leader is killed and returns by a snapshot; the next leader is cut off."""

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(temporary_directory(prefix="metastore-trace-")))
        cluster = Cluster(METASTORE, directory=cls.folder, arguments=[
            "--snapshot-catchup-entries=20", "--limits=wal_segment_bytes=1048576,state_hash_entries=50"])
        cls.traces = [member.data_directory for member in cluster.members]
        is_over = threading.Event()
        with Switchboard(cluster.members) as network, cluster, contextlib.ExitStack() as stack:
            for member, load in itertools.product(cluster.members, (mixed_load, kubernetes_load)):
                thread = threading.Thread(target=load, args=(member, is_over))
                thread.start()
                stack.callback(thread.join)
            stack.callback(is_over.set)
            time.sleep(SECONDS / 3)
            first = cluster.leader()
            first.kill()
            second = cluster.leader([member for member in cluster.members if member is not first])
            run(LOAD_CLIENT, second.endpoint, "put", "requests=500", "keys=10")
            time.sleep(SECONDS / 3)
            first.start()
            wait_until(lambda: "applied snapshot" in first.log())
            second = cluster.leader()
            network.isolate(second)
            third = cluster.leader([member for member in cluster.members if member is not second])
            cls.election = f"member {third.name[1]}", f"leads in term {cluster.status(third)['raftTerm']}"
            network.heal()
            time.sleep(SECONDS / 3)
            for member in cluster.members:
                member.terminate()
        cls.killed = first.data_directory

    def test_each_member_replays_bit_exactly_and_passes_the_oracles(self):
        for trace in self.traces:
            output = replay(trace)
            print(output)
            self.assertIn("BIT-EXACT", output)
            self.assertRegex(output, r"the oracles pass .* entries=[1-9]\d* replies=[1-9]")
            self.assertNotIn("skipped", output)
            self.assertEqual(output.count("by a kill"), trace == self.killed)

    def test_the_merged_page_shows_the_election(self):
        page = self.folder / "page.html"
        self.assertNotIn("not compared", run(SIMULATOR, "merge", *self.traces, "-o", page))
        self.assertEqual(0o600, page.stat().st_mode & 0o777)
        data = json.loads(re.findall(r"const data = (.*?);\n</script>", page.read_text(), re.S)[0])
        landmarks = [data["happenings"][number] for number in data["landmarks"]]
        self.assertIn(self.election, [(data["lanes"][one[1]], one[3]) for one in landmarks])
        self.assertTrue(any("is killed" in one[3] for one in landmarks))
        self.assertTrue(any(text.startswith("vote granted") and to > at for at, to, _, _, text in data["arrows"]))

    def test_a_redacted_trace_has_no_value_and_replays(self):
        for number, trace in enumerate(self.traces):
            redacted = self.folder / f"redacted{number}"
            self.assertIn("Keys are not replaced", run(METASTORE, "trace", "redact", trace, redacted))
            self.assertNotIn(SECRET.encode(), contents(redacted))
            self.assertEqual(last_event(replay(redacted)), last_event(replay(trace)))
            self.assertEqual(*({key: len(value) for key, value in keys_in(one).items()} for one in (trace, redacted)))
        merged = run(SIMULATOR, "merge", *self.folder.glob("redacted?"), "-o", self.folder / "redacted.html")
        self.assertEqual(len(self.traces), merged.count("was not compared"))

    def test_a_fork_goes_on_with_drawn_or_given_faults(self):
        faults = self.folder / "faults"
        faults.write_bytes(b"\xef\xbb\xbf# the recorded member\r\n \r\n0.5s\tkill member=1\r\n2s boot member=1\r\n")
        for trace in self.traces:
            fork = SIMULATOR, "fork", trace, "--at", str(last_event(replay(trace)) // 2), "--seed", "1"
            self.assertEqual(*(run(*fork).split("hash=")[1] for _ in range(2)))
            # Before the members have applied each other's data ids.
            run(SIMULATOR, "fork", trace, "--at", "28", "--seed", "2")
        self.assertIn("[0.500000s] nemesis > kills the member", run(*fork, "--faults", faults, "--print"))
        faults.write_text("".join(f"1ms kill member={number}\n" for number in (1, 2, 3)))
        self.assertIn("PASS", run(*fork, "--faults", faults))
        faults.write_text("1s kill member=4\n")
        run(*fork, "--faults", faults, status=2)
