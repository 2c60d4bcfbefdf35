"""The archive of a release, unpacked into an empty root, and the image that is made of it."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports
from tests.leftovers import temporary_directory
from tests.options import BUILD

TREE = Path(__file__).resolve().parents[2]


needs_root = unittest.skipUnless(os.geteuid() == 0, "only root can change the root directory")


def run(*command, **options):
    return subprocess.check_output(command, text=True, **options)


@unittest.skipUnless(shutil.which("dpkg-query"), "the notices come from Debian's packages")
class Release(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Programs are started here, which a temporary directory may not allow.
        cls.out = Path(cls.enterClassContext(temporary_directory(dir=BUILD, prefix="release-")))
        run(TREE / "packaging/release.py", BUILD, cls.out)
        cls.archive, = cls.out.glob("*.tar.gz")

    def setUp(self):
        self.root = Path(tempfile.mkdtemp(dir=self.out))
        run("tar", "xf", self.archive, "--strip-components=1", "-C", self.root)

    def confine(self, member):
        # These variables would name the authorities of the machine, which the root lacks.
        member.wrapper = ["env", "-u", "SSL_CERT_FILE", "-u", "SSL_CERT_DIR", "chroot", self.root]
        member.data_directory = "/" + member.name

    def test_the_archive_has_a_checksum_the_version_of_its_server_and_notices(self):
        self.assertEqual(f"{self.archive.name}: OK\n", run("sha256sum", "--check", "SHA256SUMS", cwd=self.out))
        self.assertEqual(["NOTICES", "metastore", "metastore-sim", "share"], sorted(os.listdir(self.root)))
        for name in "metastore", "metastore-sim":
            for path, words in ((f"man/man1/{name}.1", "help -w man"),
                                (f"zsh/site-functions/_{name}", "completion zsh"),
                                (f"bash-completion/completions/{name}", "completion bash")):
                self.assertEqual(run(self.root / name, *words.split()), (self.root / "share" / path).read_text())
        said = re.search(r"linux/(\w+)\nmetastore Version: (.*)", run(self.root / "metastore", "--version"))
        self.assertEqual(f"metastore-{said[2]}-linux-{said[1]}.tar.gz", self.archive.name)
        notices = (self.root / "NOTICES").read_text(encoding="utf-8")
        for words in ("\nglibc=", "\nopenssl=", "\nboost1", "OpenLDAP Public License", "Version 2.1, February 1999",
                      "Version 2.0, January 2004"):
            self.assertTrue(words in notices, words)

    @needs_root
    def test_an_empty_root_serves_a_put_and_a_watch_over_tls_and_explains_its_trace(self):
        authority = Authority(self.root)
        authority.issue("server")
        *ports, port = free_ports(3)
        member, url = Server("/metastore", ports=ports), f"https://{HOST}:{port}"
        member.arguments += [f"--listen-client-urls=http://{member.endpoint},{url}", "--cert-file=/server.pem",
                             "--key-file=/server.key"]
        self.confine(member)
        watch = ["etcdctl", f"--endpoints={url}", *authority.client_flags(), "watch", "--rev=1", "greeting"]
        with member, subprocess.Popen(watch, stdout=subprocess.PIPE, text=True) as watcher:
            try:
                self.assertEqual((0, "OK\n", ""), etcdctl(url, *authority.client_flags(), "put", "greeting", "hello"))
                self.assertEqual(["PUT\n", "greeting\n", "hello\n"], [watcher.stdout.readline() for _ in range(3)])
            finally:
                watcher.kill()
            self.assertEqual(0, member.terminate())
        self.assertRegex(run("chroot", self.root, "/metastore-sim", "explain", "/m1", "--key", "greeting"),
                         r"(?s)revision 2.*watch")

    def serve_by_name(self, authority_path, *flags):
        """Two members call each other by names of /etc/hosts, which are the only names in their certificate."""
        authority = Authority(self.root)
        authority.issue("peer", ("DNS:m1.test", "DNS:m2.test", "DNS:caller.test"))
        os.renames(self.root / "ca.pem", self.root / authority_path)
        (self.root / "etc/hosts").write_text(f"{HOST} m1.test m2.test\n127.0.0.1 caller.test\n")
        (self.root / "etc/nsswitch.conf").write_text("hosts: plugin\n")
        cluster = Cluster("/metastore", 2, ["--peer-cert-file=/peer.pem", "--peer-key-file=/peer.key", *flags],
                          peer_scheme="https")
        urls = {member.name: f"https://{member.name}.test:{member.peer_port}" for member in cluster.members}
        for member in cluster.members:
            self.confine(member)
            member.initial_cluster = ",".join(map("=".join, urls.items()))
            member.arguments.append(f"--initial-advertise-peer-urls={urls[member.name]}")
        with cluster:
            self.assertEqual((0, "OK\n", ""), etcdctl(cluster.members[0].endpoint, "put", "a", "1"))

    @needs_root
    def test_members_find_and_verify_each_other_by_the_hosts_file(self):
        self.serve_by_name("etc/ca.pem", "--peer-trusted-ca-file=/etc/ca.pem", "--peer-client-cert-auth")

    @needs_root
    def test_the_authorities_of_another_distribution_are_found(self):
        self.serve_by_name("etc/pki/tls/certs/ca-bundle.crt")

    @needs_root
    def test_the_image_serves_and_replays_as_an_ordinary_user(self):
        run(TREE / "packaging/root_filesystem", self.root, self.root / "image")
        inside = ["chroot", "--userspec=65532:65532", self.root / "image"]
        member = Server("/usr/bin/metastore", wrapper=inside)
        member.data_directory = "/var/lib/metastore/data"
        with member:
            self.assertEqual((0, "OK\n", ""), etcdctl(member.endpoint, "put", "a", "1"))
            self.assertEqual(0, member.terminate())
        self.assertTrue((self.root / "image/var/lib/metastore/data/member/wal").exists())
        run(*inside, "/usr/bin/metastore-sim", "replay", member.data_directory)
