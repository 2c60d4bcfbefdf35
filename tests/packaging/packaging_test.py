"""The ways in which the server is installed: by Meson, and as a Debian package."""

import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from tests import ROOT
from tests.integration.servers import HOST, InitSystem, Server, etcdctl, free_ports
from tests.leftovers import temporary_directory
from tests.options import BUILD
from tests.waiting import READY_SECONDS, wait_until

PACKAGING = os.path.join(ROOT, "packaging")
needs_root = unittest.skipUnless(os.geteuid() == 0, "only root can change the root directory")


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    if done.returncode != 0:
        raise AssertionError(f"{command} ends with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


class Packaging(unittest.TestCase):
    def setUp(self):
        # Programs are started here, which a temporary directory may not allow.
        self.place = self.enterContext(temporary_directory(dir=BUILD, prefix="packaging-"))
        os.chmod(self.place, 0o755)

    def read(self, path):
        with open(os.path.join(self.place, path), encoding="utf-8") as file:
            return file.read()

    def write(self, path, text):
        with open(os.path.join(self.place, path), "w", encoding="utf-8") as file:
            file.write(text)

    def install(self):
        run("meson", "install", "-C", BUILD, "--no-rebuild", f"--destdir={self.place}")

    def verify(self, name, unit, **options):
        self.write(name, re.sub(r"^(Exec\w+=\+?)/", rf"\1{self.place}/", unit, flags=re.MULTILINE))
        return run("systemd-analyze", "verify", "--man=no", os.path.join(self.place, name), **options)

    def prepare_directories(self):
        """Runs the unit's ExecStartPre for the user `nobody`."""
        run("sh", "-c", 'systemctl() { echo nobody; }; . "$0"', f"{PACKAGING}/prepare_directories",
            "metastore.service", f"{self.place}/var/lib")

    def test_an_installed_service_starts_as_an_ordinary_user_and_reports_ready(self):
        self.install()
        unit = self.read("usr/lib/systemd/system/metastore.service")
        program = os.path.join(self.place, re.search(r"^ExecStart=/(.*)$", unit, re.MULTILINE)[1])
        self.verify("metastore.service", unit)
        self.verify("metastore-checker.service", self.read("usr/lib/systemd/system/metastore-checker.service"))

        state = os.path.join(self.place, "state")
        os.mkdir(state)
        user = {}
        if os.geteuid() == 0:
            user = {"user": 65532, "group": 65532, "extra_groups": []}
            os.chown(state, 65532, 65532)
        init_system = InitSystem(f"@metastore-packaging-test-{os.getpid()}")
        self.addCleanup(init_system.heard.close)
        client, peer = (f"http://{HOST}:{port}" for port in free_ports(2))
        # What the unit and its settings give, and no more.
        environment = dict(re.findall(r"^Environment=(\w+)=(.*)$", unit.replace("%S", state), re.MULTILINE))
        environment |= init_system.environment() | {
            "ETCD_LISTEN_CLIENT_URLS": client, "ETCD_ADVERTISE_CLIENT_URLS": client, "ETCD_LISTEN_PEER_URLS": peer,
            "ETCD_INITIAL_ADVERTISE_PEER_URLS": peer, "ETCD_INITIAL_CLUSTER": f"default={peer}"}
        with subprocess.Popen([program], env=environment, cwd="/", stderr=subprocess.DEVNULL, **user) as member:
            self.addCleanup(member.kill)
            init_system.wait_for("READY=1")
            self.assertEqual((0, "OK\n", ""), etcdctl(client, "put", "a", "1"))
            member.terminate()
            self.assertEqual(0, member.wait(timeout=READY_SECONDS))
        self.assertEqual(["metastore"], os.listdir(state))

    @needs_root
    def test_the_documented_archive_is_writable_and_the_unit_waits_for_its_disk(self):
        self.install()
        unit = self.read("usr/lib/systemd/system/metastore.service")
        page = Path(ROOT, "docs/reference/service.md").read_text(encoding="utf-8").partition("## The archive")[2]
        mount, enable, status = (re.sub(r"(?<=[ =>])/(?=etc/|var/)", f"{self.place}/", block)
                                 for block in re.findall(r"```bash\n(.*?)```", page, re.DOTALL))
        shell = {"env": {"PATH": f"{self.place}/usr/bin:{os.environ['PATH']}", "uuid": "1234-ABCD"}}
        run("bash", "-ec", "systemctl() { :; }\n" + (mount + enable) * 2, **shell)
        self.assertEqual(1, self.read("etc/fstab").count("UUID="))

        # In a container, the generator would skip devices.
        self.write("etc/fstab", self.read("etc/fstab").replace(self.place, "").replace("UUID=", "disk"))
        run("/lib/systemd/system-generators/systemd-fstab-generator", *[self.place] * 3,
            env={"SYSTEMD_FSTAB": f"{self.place}/etc/fstab", "SYSTEMD_PROC_CMDLINE": "",
                 "SYSTEMD_LOG_TARGET": "console"})
        loaded = self.verify("metastore.service", unit, env={**os.environ, "SYSTEMD_LOG_LEVEL": "debug"})
        for dependency in "Requires", "After":
            self.assertIn(dependency + r": var-lib-metastore\x2darchive.mount", loaded)

        state = Path(self.place, "var/lib")
        state.mkdir(parents=True)
        self.prepare_directories()
        member = Server(f"{self.place}/usr/bin/metastore", directory=self.place,
                        wrapper=["setpriv", "--reuid=nobody", "--regid=65532", "--clear-groups"],
                        environment=dict(re.findall(r"^(\w+)=(.*)", self.read("etc/default/metastore"), re.MULTILINE)))
        member.data_directory = state / "metastore"
        with member:
            wait_until(lambda: re.search("archived a base|the archive fails", member.log()))
            self.assertEqual(0, etcdctl(member.endpoint, "put", "a", "1")[0])
            member.terminate()
        self.assertIn("to revision 2", run("bash", "-ec", status, **shell))

    @needs_root
    def test_the_service_takes_over_its_former_data_in_place_and_no_other_files(self):
        state = Path(self.place, "var/lib")
        for path in "metastore", "private/metastore/member", "private/metastore/.snapshots", "metastore-archive/other":
            (state / path).mkdir(parents=True)
        (state / "private/metastore/link").symlink_to(state / "metastore-archive/other")
        self.prepare_directories()
        self.assertEqual(Path("private/metastore"), (state / "metastore").readlink())
        self.assertEqual("nobody", (state / "metastore/member").owner())
        self.assertEqual("root", (state / "metastore-archive/other").owner())
        self.assertEqual("root", (state / "metastore/.snapshots").owner())
        shutil.rmtree(state / "private")
        self.assertRaisesRegex(AssertionError, "links to a missing directory", self.prepare_directories)

    def test_the_unit_in_place_of_etcd_reads_the_settings_of_etcd_and_serves_its_data(self):
        self.install()
        self.assertEqual(["metastore-checker.service", "metastore.service"],
                         sorted(os.listdir(os.path.join(self.place, "usr/lib/systemd/system"))))
        unit = self.read("usr/share/metastore/etcd.service")
        self.verify("etcd.service", unit)
        debian = os.path.join(ROOT, "build/etcd")
        if not os.path.isdir(debian):
            self.skipTest("it needs build/etcd")
        theirs = next(Path(debian).rglob("etcd.service")).read_text(encoding="utf-8").replace("%p", "etcd")
        settings = re.compile(r"^(?:Environment|EnvironmentFile|User|Type)=.*$", re.MULTILINE)
        self.assertEqual(sorted(settings.findall(theirs)), sorted(settings.findall(unit)))
        with Server(os.path.join(debian, "usr/bin/etcd")) as member:
            self.assertEqual((0, "OK\n", ""), etcdctl(member.endpoint, "put", "a", "1"))
            member.terminate()
            member.binary = os.path.join(self.place, re.search(r"^ExecStart=/(\S*)", unit, re.MULTILINE)[1])
            self.assertEqual((0, "a\n1\n", ""), etcdctl(member.start().endpoint, "get", "a"))

    def test_a_second_installation_keeps_the_settings(self):
        self.install()
        self.write("etc/default/metastore", "ETCD_NAME=mine\n")
        self.install()
        self.assertEqual("ETCD_NAME=mine\n", self.read("etc/default/metastore"))

    def test_the_manual_has_every_flag_and_bash_completes_them(self):
        self.install()
        program = os.path.join(self.place, "usr/bin/metastore")
        flags = re.findall(r"^  (--\S+)", run(program, "--help").partition("\nMember:")[2], re.MULTILINE)
        self.assertGreater(len(flags), 40)
        page = self.read("usr/share/man/man1/metastore.1").replace(r"\-", "-")
        self.assertEqual(flags, re.findall(r"^\.TP\n\.B \\&(--\S+)", page, re.MULTILINE)[:len(flags)])
        self.assertIn("#compdef metastore-sim\n", self.read("usr/share/zsh/vendor-completions/_metastore-sim"))
        complete = 'source "$1"; COMP_LINE="metastore --" COMP_POINT=12; _metastore "$2"; echo "${COMPREPLY[@]}"'
        completion = os.path.join(self.place, "usr/share/bash-completion/completions/metastore")
        self.assertEqual([*flags, "--help"], run("bash", "-c", complete, "-", completion, program).split())

    @needs_root
    def test_a_package_is_upgraded_and_removed_without_loss(self):
        root = os.path.join(self.place, "root")
        os.makedirs(os.path.join(root, "var/lib/metastore"))
        self.write("root/var/lib/metastore/data", "kept")
        # Its scripts run outside the new root, which has no shell, and are told so.
        dpkg = ["dpkg", f"--root={root}", "--force-script-chrootless", "--force-depends"]
        for folder in ("info", "updates"):
            os.makedirs(os.path.join(root, "var/lib/dpkg", folder))
        self.write("root/var/lib/dpkg/status", "")
        drop_in = Path(root, "etc/systemd/system/metastore.service.d/00-own-archive.conf")
        for version in ("1.0", "2.0"):
            package = run(os.path.join(PACKAGING, "debian_package"), BUILD, self.place, version).strip()
            run(*dpkg, "--install", package)
            if version == "1.0":
                self.assertIn("\nMETASTORE_AUTO_DISARM_NOSPACE=true\n", self.read("root/etc/default/metastore"))
                self.write("root/etc/default/metastore", "ETCD_NAME=mine\n")
                # An earlier package may have left this file. With it, systemd would move the data.
                drop_in.parent.mkdir()
                drop_in.write_text("[Service]\nStateDirectory=\nStateDirectory=metastore\n", encoding="utf-8")
        self.assertFalse(drop_in.exists())
        self.assertRegex(self.read("root/etc/passwd"), r"(?m)^metastore:x:\d{3}:")
        self.assertIn("Version: 2.0\n", run(*dpkg, "--status", "metastore"))
        self.assertTrue(os.path.lexists(
            os.path.join(root, "etc/systemd/system/multi-user.target.wants/metastore.service")))
        self.assertEqual([], list(Path(root, "etc").rglob("metastore-checker.service")))
        run(*dpkg, "--remove", "metastore")
        self.assertFalse(os.path.exists(os.path.join(root, "usr/bin/metastore")))
        self.assertEqual("ETCD_NAME=mine\n", self.read("root/etc/default/metastore"))
        self.assertEqual("kept", self.read("root/var/lib/metastore/data"))
