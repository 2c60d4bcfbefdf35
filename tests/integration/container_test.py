"""A member as a container runs it: as process 1, with a log that may not be read, and with a volume at etcd's path."""

import contextlib
import ctypes
import json
import os
import re
import resource
import shutil
import signal
import socket
import subprocess
import time
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Server, children_of, etcdctl
from tests.leftovers import temporary_directory
from tests.namespaces import unshared
from tests.options import METASTORE, SIMULATOR
from tests.waiting import READY_SECONDS, wait_until


def lines_of(text, message):
    return [line for line in map(json.loads, text.splitlines()) if line["msg"] == message]


def thread_of(pid, name):
    """A thread names itself when it first runs, which may be after the member is ready."""
    return wait_until(lambda: next((int(path.parent.name) for path in Path(f"/proc/{pid}/task").glob("*/comm")
                                    if path.read_text() == name + "\n"), None))


def crash(pid, number, thread="login"):
    """A sleeping thread holds no lock, so the member can still keep its trace."""
    task = thread_of(pid, thread)
    wait_until(lambda: ") S " in Path(f"/proc/{pid}/task/{task}/stat").read_text())
    ctypes.CDLL(None).tgkill(pid, task, number)


def exhaust_memory(member, pid):
    """Use --engine=memory, or LMDB may be the first to fail."""
    limit = (int(re.search(r"VmData:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) << 10) + (20 << 20)
    resource.prlimit(pid, resource.RLIMIT_DATA, (limit, limit))
    while etcdctl(member.endpoint, "--command-timeout=10s", "put", "large", stdin="v" * 1_000_000)[0] == 0:
        pass


class Case(unittest.TestCase):
    def member(self, *flags, wrapper=(), kind=Server):
        # jemalloc crashes if it has no memory for the arena of a thread's first allocation.
        member = kind(METASTORE, flags, wrapper=wrapper, environment={"MALLOC_CONF": "narenas:1"})
        self.addCleanup(member.__exit__)
        self.http = HttpClient(self, member.endpoint)
        return member


class StalledLog(Case):
    def stalled(self, *flags):
        """A member whose standard error is a full pipe. `self.reader` is the other end."""
        member = self.member(*flags, wrapper=["sh", "-c", 'exec "$@" 2>pipe', "sh"])
        path = Path(member.directory, "pipe")
        os.mkfifo(path)
        self.reader = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, self.reader)
        os.set_blocking(self.reader, True)
        with path.open("wb", buffering=0) as pipe:
            os.set_blocking(pipe.fileno(), False)
            while pipe.write(b"\n" * 4096):
                pass
        return member

    def read_log(self, pause=0.0):
        text = b""
        while part := os.read(self.reader, 4096):
            text += part
            time.sleep(pause)
        return text.decode().strip()

    def flood(self):
        self.http.call("auth/role/add", name="r")
        for _ in range(30):
            self.http.call("auth/role/grant", name="r", perm={"key": b64("k" * 50_000)})

    def test_it_serves_counts_dropped_lines_and_fills_its_other_outputs(self):
        member = self.stalled("--log-outputs=stderr,stdout").start()
        self.flood()
        page = self.http.request("GET", "/metrics")[1]
        dropped = int(re.search(rb"\nmetastore_log_lines_dropped_total (\d+)", page)[1])
        self.assertGreater(dropped, 0)
        self.assertEqual(30, member.log().count("granted/updated"))
        member.signal(signal.SIGTERM)
        text = self.read_log()
        self.assertEqual(0, member.process.wait(READY_SECONDS))
        counts = [line["count"] for line in lines_of(text, "dropped log lines")]
        self.assertEqual(len(member.log().splitlines()), len(text.splitlines()) - len(counts) + sum(counts))

    def test_a_slow_reader_gets_the_last_line(self):
        member = self.stalled().start()
        self.flood()
        member.signal(signal.SIGTERM)
        self.assertIn("closed the member", self.read_log(pause=0.03).splitlines()[-1])

    def test_a_crash_waits_for_the_reader(self):
        member = self.stalled("--trace-size=0").start()
        self.http.call("auth/role/add", name="last")
        crash(member.process.pid, signal.SIGSEGV)
        time.sleep(0.1)
        self.assertTrue(lines_of(self.read_log(), "created a role"))

    def test_no_exit_needs_a_reader(self):
        stopped, crashed = (self.stalled().start() for _ in range(2))
        starved = self.stalled("--engine=memory").start()
        refused = self.stalled("--log-outputs=missing/a.log").start(wait=False)
        stopped.signal(signal.SIGTERM)
        crash(crashed.process.pid, signal.SIGABRT)
        exhaust_memory(starved, starved.process.pid)
        self.assertEqual([0, -signal.SIGABRT, 1, 1],
                         [member.process.wait(READY_SECONDS) for member in (stopped, crashed, starved, refused)])


class Process1(Case):
    def setUp(self):
        self.as_process_1 = unshared("--pid", "--fork", "--kill-child", "--mount-proc")

    def inner(self, process):
        return children_of(process.pid)[0]

    def start(self, *flags):
        member = self.member(*flags, wrapper=self.as_process_1).start()
        return member, self.inner(member.process)

    def test_a_crash_of_any_thread(self):
        for number, thread, is_recorded in ((signal.SIGBUS, "bulk-fetch", True), (signal.SIGABRT, "wal", True),
                                            (signal.SIGFPE, "wal", True), (signal.SIGSEGV, "engine", False),
                                            (signal.SIGABRT, "metastore", False)):
            with self.subTest(number=number, thread=thread):
                member, pid = self.start(*([] if is_recorded else ["--trace-size=0"]))
                crash(pid, number, thread)
                self.assertEqual(128 + number, member.process.wait(READY_SECONDS))
                self.assertEqual(is_recorded, "metastore-sim replay" in member.log())

    def test_a_crash_of_a_thread_that_the_exit_would_wait_for(self):
        for thread in "recorder", "log-output":
            member, pid = self.start()
            crash(pid, signal.SIGSEGV, thread)
            self.assertEqual(139, member.process.wait(READY_SECONDS))

    def test_signals_from_outside(self):
        for number, status in (signal.SIGTERM, 0), (signal.SIGINT, 0), (signal.SIGQUIT, 131):
            member, pid = self.start()
            os.kill(pid, number)
            self.assertEqual(status, member.process.wait(READY_SECONDS))

    def test_a_second_signal_cuts_the_drain_short(self):
        member, pid = self.start()
        with socket.create_connection((HOST, member.client_port)) as client:
            client.sendall(b"POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n{")
            self.http.put_all(["k"])
            os.kill(pid, signal.SIGTERM)
            wait_until(lambda: "shutting down" in member.log())
            os.kill(pid, signal.SIGTERM)
            self.assertEqual(143, member.process.wait(READY_SECONDS))

    def test_a_storage_error(self):
        member, _ = self.start("--limits=engine_file_bytes_max=1048576")
        etcdctl(member.endpoint, "put", "k", stdin="v" * 1_200_000)
        self.assertEqual(1, member.process.wait(READY_SECONDS))
        self.assertIn("storage failed", member.log())

    def test_lack_of_memory(self):
        member, pid = self.start("--engine=memory")
        exhaust_memory(member, pid)
        self.assertEqual(1, member.process.wait(READY_SECONDS))
        self.assertIn("out of memory", member.log())

    def test_ctrl_c_in_the_commands(self):
        folder = self.enterContext(temporary_directory())
        silent = self.enterContext(socket.create_server((HOST, 0)))
        silent.settimeout(READY_SECONDS)
        os.mkfifo(fifo := Path(folder, "fifo"))
        for command, await_start in (
                ([METASTORE, "top", f"--endpoints={HOST}:{silent.getsockname()[1]}"], lambda: silent.accept()[0]),
                ([METASTORE, "preflight", "--config-file=fifo"], lambda: fifo.open("w")),
                ([SIMULATOR, "run", "--plan=fifo"], lambda: fifo.open("w"))):
            with self.subTest(command[1]), contextlib.ExitStack() as stack:
                process = stack.enter_context(subprocess.Popen(self.as_process_1 + command, cwd=folder))
                stack.callback(process.kill)
                stack.enter_context(await_start())
                os.kill(self.inner(process), signal.SIGINT)
                self.assertEqual(130, process.wait(READY_SECONDS))


class WithoutDataDir(Server):
    def command(self):
        return [word for word in super().command() if not word.startswith("--data-dir")]


class DefaultDirectory(Case):
    def test_a_volume_at_etcds_path_gets_the_data_and_keeps_it(self):
        member = self.member(kind=WithoutDataDir)
        Path(member.directory, "m1.etcd/lost+found").mkdir(parents=True)
        self.assertNotIn("is ignored", member.start().log())
        self.http.put_all(["k"])
        member.terminate()
        Path(member.directory, "m1.metastore").mkdir()
        self.assertIn("m1.metastore is ignored", member.start().log())
        self.assertEqual(["k"], self.http.keys("k"))

    def test_a_later_volume_does_not_hide_the_data_and_a_restore_fills_a_volume(self):
        member = self.member(kind=WithoutDataDir).start()
        self.http.put_all(["k"])
        member.terminate()
        for name in "m1.etcd", "default.etcd":
            Path(member.directory, name).mkdir()
        self.assertIn("m1.etcd is ignored", member.start().log())
        self.assertEqual(["k"], self.http.keys("k"))
        etcdctl(member.endpoint, "snapshot", "save", member.directory + "/backup")
        subprocess.check_output([METASTORE, "snapshot", "restore", "backup"], cwd=member.directory)
        self.assertTrue(Path(member.directory, "default.etcd/member").exists())

    def test_a_member_in_each_default_directory_is_neither_chosen_nor_created(self):
        def refusal(*command):
            done = subprocess.run(command, cwd=member.directory, capture_output=True, text=True, timeout=60)
            self.assertEqual(1, done.returncode)
            return done.stderr

        member = self.member(kind=WithoutDataDir).start()
        self.http.put_all(["k"])
        etcdctl(member.endpoint, "snapshot", "save", member.directory + "/backup")
        member.terminate()
        ours, etcds = Path(member.directory, "m1.metastore"), Path(member.directory, "m1.etcd")
        restore = METASTORE, "snapshot", "restore", "backup", "--name=m1"
        self.assertIn("rename m1.metastore", refusal(*restore, "--data-dir=m1.etcd/"))
        ours.rename(etcds)
        for command in restore, (*restore, f"--data-dir={ours}"), (METASTORE, "migrate", "--from=m1.etcd", "--name=m1"):
            self.assertIn("m1.etcd holds a member", refusal(*command))
        self.assertFalse(ours.exists())

        shutil.copytree(etcds, ours)
        for command in (METASTORE, "preflight", "--name=m1"), member.command():
            self.assertIn("both m1.metastore and m1.etcd hold a member; choose one with --data-dir", refusal(*command))
        member.environment = {"ETCD_DATA_DIR": "m1.etcd"}
        member.start()
        self.assertEqual(["k"], self.http.keys("k"))

    def test_a_link_to_a_missing_disk_starts_no_member_beside_it(self):
        member = self.member(kind=WithoutDataDir)
        Path(member.directory, "m1.etcd").symlink_to("unmounted/data")
        done = subprocess.run(member.command(), cwd=member.directory, capture_output=True, text=True, timeout=60)
        self.assertEqual(1, done.returncode)
        self.assertIn("m1.etcd", done.stderr)
        self.assertFalse(Path(member.directory, "m1.metastore").exists())

    def test_the_short_form_keeps_its_own_directory(self):
        member = self.member()
        member.command = lambda: [METASTORE, "--id=1", f"--cluster={member.peer_url}", f"--grpc-addr={member.endpoint}"]
        Path(member.directory, "default.etcd").mkdir()
        self.assertTrue(Path(member.start().directory, "m1.metastore/member").exists())


class LogLines(Case):
    def test_the_lines_that_testcontainers_waits_for_come_when_the_member_is_ready(self):
        self.assertRegex(self.member().start().log(), '(?s)ready to serve client requests.*"status":"SERVING".*'
                         "serving client traffic insecurely; this is strongly discouraged!")

    def test_the_debug_level_names_the_client_user_and_key_of_each_call_and_no_secret(self):
        member = self.member("--log-level=debug", "--log-outputs=stderr,a.log").start()
        self.http.headers = token = self.http.enable_auth("app/")
        for _ in range(30):
            self.http.put_all([b'app/"\x1b\n\xff'], "secret")
        self.http.call("kv/put", key=b64("app/" + "k" * 5000), value=b64("secret"))
        self.assertEqual(0, etcdctl(member.endpoint, "--user=ann:pass:word", "del", "app/d")[0])
        calls = [line for line in lines_of(member.log(), "request stats") if ".KV/" in line["response type"]]
        self.assertEqual([r'key:"app/\x22\x1b\x0a\xff"'] * 30 + [f'key:"app/{"k" * 252}"...', 'key:"app/d"'],
                         [line["request content"] for line in calls])
        for line in calls:
            self.assertRegex(line["user"] + " " + line["remote"], r"^ann 127\.[\d.]+:\d+$")
        for secret in "secret", b64("secret"), "pass:word", token["Authorization"]:
            self.assertNotIn(secret, member.log())
        grant, = lines_of(member.log(), "granted/updated a permission to a user")
        self.assertEqual(["ann", "READWRITE", "app/", "app0"],
                         [grant[field] for field in ("role-name", "permission-name", "key", "range-end")])
        self.assertEqual(0o600, Path(member.directory, "a.log").stat().st_mode & 0o777)

    def test_the_line_about_a_list_has_its_end_its_limit_and_its_order(self):
        member = self.member("--log-level=debug").start()
        for key in "a/", "a" * 5000:
            self.http.call("kv/range", key=b64(key), range_end=b64("b"), limit=5, sort_order="DESCEND",
                           sort_target="VALUE", keys_only=True)
        rest = 'range_end:"b" limit:5 sort_order:DESCEND sort_target:VALUE keys_only:true'
        self.assertEqual([f'key:"a/" {rest}', f'key:"{"a" * 256}"... {rest}'],
                         [line["request content"] for line in lines_of(member.log(), "request stats")])

    def test_lines_about_slow_calls_have_a_cap(self):
        member = self.member("--warning-unary-request-duration=1ns").start()
        began = time.monotonic()
        for _ in range(100):
            self.http.call("kv/range", key=b64("k"))
        lines = lines_of(member.log(), "request stats")
        self.assertEqual({("warn", 'key:"k"')}, {(line["level"], line["request content"]) for line in lines})
        self.assertLessEqual(len(lines), 10 * (1 + time.monotonic() - began))


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    # A shell makes its background jobs ignore these signals, and children would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGQUIT, signal.SIG_DFL)
