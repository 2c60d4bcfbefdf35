"""The command lines of both programs: those of release 0.9, the examples of the help, JSON, mistakes and completion."""

import doctest
import itertools
import json
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from tests.integration.servers import Server, etcdctl
from tests.leftovers import temporary_directory
from tests.options import METASTORE, SIMULATOR
from tests.waiting import wait_until

PROGRAMS = {"metastore": METASTORE, "metastore-sim": SIMULATOR}


class Shell(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory()))
        (self.folder / "other").mkdir()
        for name, path in PROGRAMS.items():
            (self.folder / "other" / name).symlink_to(path)
        self.member = Server(PROGRAMS["metastore"], ["--archive-dir=archive"], self.folder, name="default")
        # These variables keep every command away from the default ports.
        self.spare = Server(PROGRAMS["metastore"], directory=self.folder)
        client, peer = f"http://{self.spare.endpoint}", self.spare.peer_url
        self.environment = self.spare.environment = {
            "PATH": f"{self.folder}/other:{os.environ['PATH']}", "TZ": "UTC", "TMPDIR": str(self.folder),
            "ETCDCTL_ENDPOINTS": self.member.endpoint, "ETCD_LISTEN_CLIENT_URLS": client, "CLIENT": client,
            "ETCD_ADVERTISE_CLIENT_URLS": client, "ETCD_LISTEN_PEER_URLS": peer, "PEER": peer,
            "ETCD_INITIAL_ADVERTISE_PEER_URLS": peer}

    def shell(self, line, status=0, stderr=subprocess.PIPE):
        done = subprocess.run(["bash", "-o", "pipefail", "-c", line], cwd=self.folder, env=self.environment, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, timeout=120)
        self.assertIn(status, (None, done.returncode), f"{line}\n{done.stdout}{done.stderr}")
        return done

    def serve(self, line):
        """The line must start a healthy member."""
        self.spare.command = lambda: ["bash", "-c", "exec " + line]
        with self.spare:
            self.assertEqual(0, self.spare.terminate())

    def make_data(self):
        """Two keys are put, and deleted in revision 4. Leaves a running member in `live`, its stopped copies
        default.metastore and one.etcd, its archive, and backup.db of revision 3."""
        self.member.data_directory = self.folder / "live"
        self.member.arguments.insert(0, "--limits=wal_segment_bytes=65536")
        self.enterContext(self.member)
        for line in "put config/a 1", "put config/b 2", f"snapshot save {self.folder}/backup.db", "del --prefix config":
            wait_until(lambda: "archived a base" in self.member.log())
            self.assertEqual(0, etcdctl(self.member.endpoint, *line.split())[0])
        self.assertEqual(0, self.member.terminate())
        self.shell("cp -r live default.metastore && cp -r live one.etcd &&"
                   "metastore revert --data-dir one.etcd --etcd-version 3.6")
        self.member.arguments.remove("--archive-dir=archive")
        self.member.start()
        self.environment["PID"] = str(self.member.process.pid)

    def commands(self):
        return [one for name in PROGRAMS for one in json.loads(self.shell(f"{name} help -w json").stdout)["commands"]]


def without_hash_width(text):
    """Removes the padding of a table's first column. It holds a hash without leading zeros, so its width varies."""
    return re.sub(r"(?m)^([┌│├└])[─ ]*([\w.]*) *", r"\1\2", text)


class Released(Shell):
    def transcript(self, line):
        if line.endswith("&"):
            self.serve(line[:-1])
            return ""
        done = self.shell(line, None, subprocess.STDOUT)
        return done.stdout + (f"[status {done.returncode}]\n" if done.returncode else "")

    def test_the_command_lines_of_release_0_9_behave_as_before(self):
        self.make_data()
        text = (Path(__file__).parent / "released/command_lines.txt").read_text(encoding="utf-8")
        for block in re.split(r"(?m)^\$ ", re.sub(r"(?m)^#.*\n|\\\n", "", text))[1:]:
            line, _, wanted = block.partition("\n")
            with self.subTest(line):
                wanted, got = map(without_hash_width, (wanted, self.transcript(line)))
                self.assertEqual("[status" in wanted, "[status" in got, got)
                self.assertTrue(doctest.OutputChecker().check_output(wanted, got, doctest.ELLIPSIS), got)


class Table(Shell):
    def test_each_command_has_help_with_an_example(self):
        for command in self.commands():
            program, _, words = command["name"].partition(" ")
            shown = self.shell(f"{program} {words} --help").stdout
            self.assertRegex(shown, rf"\nExamples:\n  .*{command['name']}")
            self.assertNotIn("./dev", shown)
            self.assertTrue(shown.startswith(self.shell(f"{program} help {words}").stdout), words)

    def test_the_help_flag_may_stand_before_the_command(self):
        self.assertEqual(self.shell("metastore wal dump --help").stdout, self.shell("metastore --help wal dump").stdout)

    def test_each_example_works_and_each_report_has_json(self):
        self.make_data()
        self.shell("metastore snapshot restore backup.db --data-dir data.restoring && mkdir data")
        server, *others = self.commands()
        self.serve(f"env -C other {server['examples'][0]}")
        self.shell("cp -r default.metastore one.metastore")
        for command in others:
            has_json = command["examples"] and any(flag["name"] == "write-out" for flag in command["flags"])
            if command["name"] == "metastore-sim":
                shutil.rmtree(self.folder / "one.metastore")
            for line in command["examples"]:
                line = line.replace("keep-trace 1 data", "keep-trace $PID live")
                line += " --set operations=20" if re.search(" (swarm|compare) ", line) else ""
                line = re.sub(" bench .*", " bench --dir . --duration 1s --force", line)
                with self.subTest(line):
                    if line.endswith("pod wait"):
                        self.shell("timeout 0.1 " + line, 124)
                    elif not has_json or re.search(" help | --dump", line):
                        self.shell(line)
                    else:
                        printed = self.shell(line + " -w json").stdout
                        parts = [printed] if re.search(" (explain|top) ", line) else printed.splitlines()
                        self.assertTrue([json.loads(part) for part in parts])

    def test_json_has_the_figures_of_the_text(self):
        self.make_data()
        for line, status, wanted in (
                ("metastore snapshot restore backup.db --data-dir r", 0, {"revision": 1_000_000_003, "keys": 2}),
                ("metastore snapshot save s --data-dir default.metastore --salvage", 0, {"lost_entries": 0}),
                ("metastore archive log archive --key=config/a --from=4", 0, {"revision": 4, "type": "delete"}),
                ("metastore preflight --data-dir live", 1, {"ok": False}),
                ("metastore undo --prefix config/", 0, {"flags": "--revision=3 --until=4", "planned": 2, "written": 0}),
                ("metastore --endpoints $ETCDCTL_ENDPOINTS undo --prefix config/", 0, {"planned": 2}),
                ("metastore undo --prefix config/ --revision 3 --apply", 0, {"written": 2, "unwritten": []}),
                ("metastore explain default.metastore --watch", 0, {"facts": []}),
                ("metastore replay default.metastore", 0, {"result": "BIT-EXACT", "member": "default"}),
                ("metastore-sim --seed=010 --until=0.1", 0, {"result": "STOPPED", "seed": 10}),
                ("metastore-sim --speed --cpu-seconds 1ms", 1, {"reproduce": "metastore-sim --speed"})):
            printed = json.loads(self.shell(line + " -w json", status).stdout)
            self.assertEqual(wanted, {name: printed[name] for name in wanted}, line)

    def test_an_error_names_the_mistake_and_suggests_a_remedy(self):
        for line, status, words in (
                ("metastore snapshto status f", 1, "Did you mean 'metastore snapshot'?"),
                ("metastore restore f", 1, "'metastore snapshot restore'"),
                ("metastore get k", 1, "'etcdctl get'"),
                ("metastore member list", 1, "'etcdctl member'"),
                ("ETCD_MAX_WALS=$'5\\r' metastore", 1, r'"5\x0d"'),
                ("metastore swarm", 1, "'metastore-sim swarm'"),
                ("metastore --datadir x", 2, "not defined: -datadir\nDid you mean --data-dir?"),
                ("metastore --pre-vote false", 1, "--NAME=false"),
                ("metastore --data-dir d snapshot restore f", 1, "command before its flags"),
                ("metastore --apply undo", 2, "not defined: -apply"),
                ("metastore snapshot status f -o json", 2, "did you mean --write-out?"),
                ("metastore version >/dev/full", 1, "cannot write to standard output"),
                ("metastore-sim version >/dev/full", 2, "cannot write to standard output"),
                ("metastore-sim --seed 1 >/dev/full", 2, "cannot write to standard output"),
                ("metastore-sim --seed 1 -w json >/dev/full", 2, "cannot write to standard output"),
                ("metastore help tpo", 2, "'metastore top'"),
                ("metastore snapshot", 2, "save, status or restore"),
                ("metastore archive exprot a --to 1", 2, "'metastore archive export'"),
                ("metastore archive export a b", 2, "needs --to"),
                ("metastore snapshot save f", 2, "give --endpoints"),
                ("metastore snapshot save - --data-dir d", 2, "'-' does not stand for standard input or output"),
                ("metastore wal dump", 2, "exactly one argument (DIR)"),
                ("metastore wal dump -- --help", 1, "--help"),
                ("metastore undo --aply", 2, "did you mean --apply?"),
                ("metastore top --dial-timeout 1d", 2, "without days"),
                ("ETCDCTL_ROWS=x metastore top", 2, '"x" for ETCDCTL_ROWS'),
                ("metastore completion fish", 2, "bash or zsh"),
                ("metastore-sim swram --seeds 1..2", 2, "'metastore-sim swarm'"),
                ("metastore-sim swarm --seed 1", 2, "did you mean --seeds?"),
                ("metastore-sim --seed 1 --profile x", 2, "kubernetes, "),
                ("metastore-sim --seed 1 --set x=1", 2, "no such setting: x"),
                ("metastore-sim --seed 1 --set keys=x", 2, "no such value: keys=x"),
                ("metastore-sim --seed 1 --set keys=0", 2, "keys: at least 1"),
                ("metastore-sim --plan p --set keys=1", 2, "--set does not work with --plan"),
                ("metastore-sim --plan p --print-plan", 2, "--print-plan does not work with --plan"),
                ("metastore-sim --seed 1 --print-plan -w json", 2, "leave out -w json")):
            done = self.shell(line, status)
            self.assertEqual("", done.stdout)
            self.assertIn(words, done.stderr)

    def test_no_command_creates_a_directory_with_a_slip_of_the_shell(self):
        self.make_data()
        lines = [f"metastore {words} --name new {flag}=PATH" for words in ("", "preflight")
                 for flag in ("--data-dir", "--wal-dir", "--archive-dir", "--trace-dir")]
        lines += ["metastore --name new --enable-log-rotation --log-outputs=PATH/log", "metastore trace save PATH",
                  "metastore trace redact default.metastore PATH",
                  "metastore replay default.metastore --follow --keep-dir PATH"]
        lines += [f"metastore {words} {flag}=PATH" for flag in ("--data-dir", "--data-dir new --wal-dir")
                  for words in ("snapshot restore backup.db", "migrate --from one.etcd")]
        before = set(os.listdir(self.folder))
        for line, path in itertools.product(lines, ("'\"volume\"'", "$'volume\\r'")):
            with self.subTest(line, path=path):
                done = self.shell("timeout 60 " + line.replace("PATH", path), None)
                self.assertIn(done.returncode, (1, 2))
                self.assertIn("will not create the directory", done.stderr)
                self.assertEqual(before, set(os.listdir(self.folder)))
        self.serve("metastore --data-dir $(mkdir '\"meant\"' && echo '\"meant\"') --archive-dir '\"meant\"/archive'")

    def test_replay_runs_the_simulator_beside_the_server(self):
        # A temporary directory may not allow programs.
        folder = self.enterContext(temporary_directory(dir=os.path.dirname(PROGRAMS["metastore"])))
        os.link(PROGRAMS["metastore"], f"{folder}/metastore")
        self.assertIn("install metastore-sim", self.shell(f"'{folder}/metastore' replay a", 2).stderr)
        os.symlink(shutil.which("echo"), f"{folder}/metastore-sim")
        self.assertEqual("replay a --print\n", self.shell(f"'{folder}/metastore' replay a --print").stdout)

    def test_bash_completes_what_the_command_takes(self):
        for line, wanted in (
                ("metastore sn", "snapshot"), ("metastore snapshot ", "save status restore"),
                ("metastore help wal ", "dump"), ("metastore --data", "--data-dir"), ("metastore --name ", ""),
                ("metastore snapshot status f --", "--skip-hash-check --write-out --help"),
                ("metastore top --endpoints=a:1 -w j", "json"), ("metastore --engine=", "lmdb memory"),
                ("metastore -w json --endpoints a:1 to", "top"), ("metastore --name a to", ""),
                ("metastore wal dump ", "files"), ("metastore --data-dir=a", "files"),
                ("metastore completion ", "bash zsh"), ("metastore-sim --see", "--seed"),
                ("metastore-sim swarm --profile ku", "kubernetes")):
            program = line.split()[0]
            script = f"""source <({program} completion bash); compopt() {{ echo files; }}
                COMP_LINE='{line}' COMP_POINT={len(line)}; _{program} {program}; echo "${{COMPREPLY[@]}}" """
            self.assertEqual(wanted, self.shell(script).stdout.strip(), line)
