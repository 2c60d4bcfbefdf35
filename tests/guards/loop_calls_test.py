"""The event loop never waits for the host. Under strace, the loop of a serving member makes only the system calls of a
short list. If a change adds another call, move that work to a thread instead of extending the list."""

import contextlib
import http.client
import re
import signal
import socket
import ssl
import unittest
from pathlib import Path

from tests.host import require
from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient
from tests.integration.servers import HOST, Server, free_ports
from tests.leftovers import temporary_directory
from tests.namespaces import unshared
from tests.options import METASTORE
from tests.waiting import wait_until

# With -y, strace shows what each descriptor is: "write(5<anon_inode:[eventfd]>, ...".
ALLOWED = re.compile(r"""
    (epoll_p?wait|epoll_ctl|timerfd_settime|futex|sched_yield|rt_sigreturn|socket)\(
  | (mmap\(.*MAP_ANONYMOUS|munmap|madvise|mprotect|brk)
  | (clock_gettime|gettimeofday|getpid|getcpu|getrandom|prlimit64)\(
  | (accept4?|connect|recvfrom|recvmsg|sendto|sendmsg|shutdown|close|ioctl|fcntl|[gs]etsockopt|get(sock|peer)name)
    \(\d+<socket:
  | poll\(.*,\ 0\) | ppoll\(.*tv_sec=0,\ tv_nsec=0
  | (read|write)\(\d+<(anon_inode:\[eventfd\]|pipe:)  # Wakeups by threads and signals. The log is in files here.
  | pread64\(\d+</proc/[\w/]+/(statm|schedstat)>
""", re.VERBOSE)


class LoopCalls(unittest.TestCase):
    def setUp(self):
        require("strace")
        self.folder = Path(self.enterContext(temporary_directory()))

    @contextlib.contextmanager
    def guarded(self, *flags, wrapper=()):
        calls = self.folder / "calls"
        # Without -f, only the first thread is traced. It runs the loop.
        strace = [*wrapper, "strace", "-D", "-y", "-s0", "-e", "signal=none", "-o", str(calls)]
        # Without a memory limit, the member keeps reading that of its cgroup.
        environment = {"NOTIFY_SOCKET": str(self.folder / "notify"), "WATCHDOG_USEC": "200000",
                       "METASTORE_MEMORY_LIMIT": ""}
        with Server(METASTORE, flags, str(self.folder), strace, environment) as member:
            of_start = calls.read_text().count("\n")
            yield member, HttpClient(self, member.endpoint)
            made = calls.read_text().splitlines()[of_start:-1]
        self.assertTrue(any(call.startswith("accept") for call in made))
        self.assertEqual([], sorted({call for call in made if not ALLOWED.match(call)}))

    def test_while_it_logs_is_scraped_reloads_certificates_and_rotates_files(self):
        ca = Authority(str(self.folder))
        for name in "member", "client", "former":
            ca.issue(name)
        ca.revoke("former")
        context = ssl.create_default_context(cafile=ca.path("ca.pem"))
        context.verify_flags = ssl.VERIFY_DEFAULT
        context.load_cert_chain(ca.path("client.pem"), ca.path("client.key"))
        port, = free_ports(1)
        (self.folder / "a.log").write_bytes(b"\n" * ((1 << 20) - 15_000))
        with self.guarded(*ca.flags("member"), "--trusted-ca-file=ca.pem", "--client-cert-auth",
                          "--client-crl-file=crl.pem", f"--listen-metrics-urls=https://{HOST}:{port}",
                          "--log-level=debug", "--log-outputs=stderr,a.log", "--enable-log-rotation",
                          '--log-rotation-config-json={"maxsize":1,"compress":true}', "--archive-dir=archive",
                          "--trace-size=1000000", "--snapshot-count=20",
                          "--limits=wal_segment_bytes=262144,scrub_interval_ms=1000") as (member, client):
            scraper = self.enterContext(contextlib.closing(http.client.HTTPSConnection(HOST, port, context=context)))
            scraper.request("GET", "/metrics")
            self.assertIn(b"process_open_fds", scraper.getresponse().read())
            ca.issue("member")
            ca.revoke("client")
            self.assertFalse(any(self.folder.glob("a-*")))
            revisions = [client.put_all([f"k{number}"], "v" * 20_000) for number in range(80)]
            client.call("kv/compaction", revision=revisions[-1])
            client.call("maintenance/defragment")
            self.assertEqual(200, client.request("POST", "/v3/maintenance/snapshot", {})[0])
            for page in "/debug/vars", "/readyz", "/accounting/top":
                self.assertEqual(200, client.request("GET", page)[0], page)
            client.enable_auth("app/")
            member.process.send_signal(signal.SIGUSR1)
            for words in " the trace", "archived a base", "the scrub found no damage", "rejected connection":
                wait_until(lambda words=words: words in member.log())
            wait_until(lambda: any(self.folder.glob("a-*.gz")))

    def test_while_clients_leave_in_the_middle_of_a_response(self):
        with self.guarded() as (member, client):
            client.put_all(["large"], "v" * 1_000_000)
            client.put_all(["medium"], "v" * 50_000)
            # The socket takes only a part of one value, and the whole other one.
            for key in b"large", b"medium":
                with socket.socket() as reader:
                    reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                    reader.connect((HOST, member.client_port))
                    reader.sendall(b"GET /keys/%s HTTP/1.1\r\nHost: a\r\n\r\n" % key)
                    self.assertEqual(b"HTTP/1.1 200", reader.recv(12))
                    client.put_all(["meanwhile"])
            client.put_all(["last"])

    def test_while_it_resolves_and_dials_a_peer(self):
        (self.folder / "hosts").write_text(f"{HOST} peer.test\n")
        own_hosts = unshared("--mount", "sh", "-c", 'mount --bind "$0/hosts" /etc/hosts && exec "$@"', str(self.folder))
        with self.guarded(wrapper=own_hosts) as (member, client):
            port, = free_ports(1)
            client.call("cluster/member/add", peerURLs=[f"http://peer.test:{port}"], isLearner=True)
            wait_until(lambda: f"{HOST}:{port}" in member.log())
