"""What starts on etcd starts here, and means the same. Both servers get the same drawn settings in a network namespace.
The test compares whether they start, what they listen on, and what they advertise.

Options: [--seeds FIRST LAST]. ETCD is a server of 3.7, or a Go module with etcd's tools."""

import collections
import dataclasses
import http.client
import ipaddress
import json
import os
import re
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tests import ROOT
from tests.integration.authority import Authority
from tests.integration.drawn_settings import ADDRESS, ADDRESS_6, HOSTS_FILE, SECOND_ADDRESS, Drawing
from tests.integration.servers import etcd_programs
from tests.leftovers import temporary_directory
from tests.namespaces import enter_network
from tests.options import ETCD, METASTORE, MUTANT, option
from tests.waiting import wait_until

FIRST, LAST = option("--seeds", (1, 200), nargs=2, type=int)
# Go may have to download it, which is impossible in the namespace.
ETCD = etcd_programs(ETCD)[0]
FIRST_CHOSEN_PORT = 32_768

# The deliberate differences, by their words in the manual. Each pattern matches the case, a line break and the refusal.
ONLY_ETCD_REFUSES = {
    "a comma at the end": r"URL scheme must be http, https, unix, or unixs: (\"}|$)",
    "a space after a comma": r", [\w.]+=[hH].*\n.*but missing from",
    "two listen URLs cover one address": r"address already in use|(0\.0\.0\.0|\[::\]):.*\n.*cannot assign",
    "the default route has only IPv6": r"too many colons in address",
    "keeps its default, or lists the default peer URL": r"has [\w.]+=http://localhost:2380 but missing from",
    "a file for peer TLS is missing": r"open absent.pem",
    'a file has `""`': r'(name|initial-cluster)"?: "".*\n.*find local name',
}
ONLY_WE_REFUSE = {
    "a user name": r"has a user name",
    "`--data-dir=` is empty": r"--data-dir is empty",
    "`localhost` also means `::1`": r"\n.*(\[::1\].*localhost|localhost.*\[::1\]).*a port of its own",
}
OTHER_MEANING = {
    'a file has `""`': r'initial-cluster-token"?: ""',
    "`--auto-tls` stands beside `--client-cert-auth`": r"(?i)(?<!peer.)auto.tls.{,20}(?<!peer.)client.cert.auth",
}


@dataclasses.dataclass
class Outcome:
    refusal: str = ""
    # For each socket: its address, whether it demands TLS, and the pages that it serves.
    listens: frozenset = frozenset()
    members: str = ""


def ip(*commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def refusal_in(log):
    """The last message, without etcd's usage and stack traces."""
    lines = [line for line in log.splitlines() if not line.startswith((" ", "\t", "Usage", "Start", "etcd "))]
    return re.sub(r',"stacktrace".*', "", "".join([line for line in lines if line][-1:])) or "no message"


def is_listening(log):
    """etcd opens the listeners for metrics last, and may be ready before that."""
    is_etcd = "etcdmain" in log
    return "ready to serve client requests" in log and (not is_etcd or "successfully notified init daemon" in log)


def listening_sockets(folder):
    """The addresses of all listeners in the namespace, as connect() takes them."""
    for table in "tcp", "tcp6":
        for row in Path(f"/proc/net/{table}").read_text().splitlines()[1:]:
            _, local, _, state, *_ = row.split()
            words, port = local.split(":")
            packed = b"".join(int(word, 16).to_bytes(4, sys.byteorder) for word in re.findall(".{8}", words))
            if state == "0A":
                yield str(ipaddress.ip_address(packed)), int(port, 16)
    yield from (str(path) for path in folder.iterdir() if path.is_socket())


def get(address, path, context):
    """The response and its body, or None."""
    client = http.client.HTTPConnection("localhost")
    try:
        if isinstance(address, str):
            client.sock = socket.socket(socket.AF_UNIX)
            client.sock.connect(address)
        else:
            client.sock = socket.create_connection(address)
        client.sock.settimeout(20)
        if context:
            client.sock = context.wrap_socket(client.sock)
        client.request("GET", path)
        response = client.getresponse()
        return response, response.read()
    except (OSError, http.client.HTTPException):
        return None
    finally:
        client.close()


class Settings(unittest.TestCase):
    def setUp(self):
        self.top = Path(self.enterContext(temporary_directory()))
        authority = Authority(self.top)
        authority.issue("member", ["DNS:localhost", "IP:127.0.0.1", "IP:::1", f"IP:{ADDRESS}", f"IP:{ADDRESS_6}"])
        self.tls = ssl.create_default_context()
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        self.tls.load_cert_chain(authority.path("member.pem"), authority.path("member.key"))
        for name, text in ("hosts", HOSTS_FILE), ("resolv.conf", "nameserver 127.0.0.1\n"):
            (self.top / name).write_text(text)
            subprocess.run(["mount", "--bind", self.top / name, f"/etc/{name}"], check=True)
        ip("link add eth0 type veth peer name other", "link set eth0 up", "link set other up",
           f"address add {ADDRESS}/24 dev eth0", f"address add {SECOND_ADDRESS}/24 dev eth0",
           f"address add {ADDRESS_6}/64 dev eth0 nodad", "address add fe80::1/64 dev eth0 nodad")

    def inspect(self, folder):
        listens, members = set(), ""
        for address in listening_sockets(folder):
            pages = {}
            for context in None, self.tls:
                for path in "/members", "/version", "/health":
                    if (answer := get(address, path, context)) and answer[0].status == 200:
                        pages[path] = answer
                if pages:
                    break
            if "/members" in pages:
                response, body = pages["/members"]
                keys = "id", "name", "peerURLs", "clientURLs"
                fields = [[one.get(key) for key in keys] for one in json.loads(body)]
                members = f"{response.getheader('X-Etcd-Cluster-ID')} {fields}"
            if isinstance(address, str):
                place = os.path.basename(address)
            else:
                place = address[0], address[1] if address[1] < FIRST_CHOSEN_PORT else 0
            listens.add((place, bool(pages and context), tuple(pages)))
        return Outcome(listens=frozenset(listens), members=members)

    def start(self, program, case, folder):
        (folder / "etcd.conf").write_text(case.file)
        log = folder / "log"
        # etcd's releases are built without cgo.
        environment = {"GODEBUG": "netdns=go", "METASTORE_MUTANT": MUTANT, **case.variables}
        with log.open("w") as output, subprocess.Popen([program, *case.flags], env=environment, cwd=folder,
                                                       stdout=output, stderr=output) as process:
            def has_failed():
                # etcd would repeat that lookup for 30 s.
                return process.poll() is not None or "failed to resolve URL Host" in log.read_text()
            try:
                wait_until(lambda: has_failed() or is_listening(log.read_text()), interval=0.005,
                           describe=lambda: f"{case}\n{log.read_text()}")
                outcome = Outcome() if has_failed() else self.inspect(folder)
                return Outcome(refusal_in(log.read_text())) if has_failed() else outcome
            finally:
                process.kill()

    def compare(self, case):
        """Returns the kind of the result."""
        ip(*(f"route add {route}" for route in case.routes))
        try:
            with tempfile.TemporaryDirectory(dir=self.top) as one, tempfile.TemporaryDirectory(dir=self.top) as other:
                theirs, ours = self.start(ETCD, case, Path(one)), self.start(METASTORE, case, Path(other))
        finally:
            ip(*(f"route delete {route}" for route in case.routes))
        if theirs.refusal and ours.refusal:
            return "both refuse"
        for refusal, known in (theirs.refusal, ONLY_ETCD_REFUSES), (ours.refusal, ONLY_WE_REFUSE):
            if refusal:
                found = [words for words, pattern in known.items() if re.search(pattern, f"{case}\n{refusal}")]
                self.assertTrue(found, f"{case}\n{'etcd' if theirs.refusal else 'MetaStore'}: {refusal}")
                return found[0]
        settings = str(case)
        # Two more differences: localhost also means ::1, and etcd opens no file for unix:NAME.
        more = {(place, *rest) for place, *rest in ours.listens if f"unix:{place}" in settings}
        has_peer_port = theirs.members or not more
        more |= {(("::1", place[1]), *rest) for place, *rest in theirs.listens if place[0] == "127.0.0.1"}
        if ours.listens == theirs.listens | (more & ours.listens) and (ours.members == theirs.members or
                                                                       not has_peer_port):
            return "both serve alike"
        found = [words for words, pattern in OTHER_MEANING.items() if re.search(pattern, settings)]
        self.assertTrue(found, f"{case}\netcd: {theirs}\nMetaStore: {ours}")
        return found[0]

    def test_drawn_settings_mean_the_same(self):
        counts: collections.Counter[str] = collections.Counter()
        for seed in range(FIRST, LAST + 1):
            with self.subTest(seed=seed):
                counts[self.compare(Drawing(seed).case())] += 1
            if seed % 100 == 0:
                print(f"seed {seed} of {LAST}", flush=True)
        print("\n".join(f"{count:6} {kind}" for kind, count in counts.most_common()))
        manual = Path(ROOT, "docs/reference/configuration.md").read_text()
        for words in ONLY_ETCD_REFUSES | ONLY_WE_REFUSE | OTHER_MEANING:
            self.assertTrue(words in manual, words)


if __name__ == "__main__":
    enter_network()
    unittest.main()
