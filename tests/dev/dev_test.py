"""./dev on machines that we do not have: packages missing, no root, apt that would remove something.

The script runs in a folder of its own, on a PATH that holds stand-ins for apt and the compilers, and what it calls is
read from their log.
"""

import os
import re
import shutil
import subprocess
import sys
import unittest

from tests import ROOT
from tests.leftovers import temporary_directory
from tests.namespaces import unshared

TOOLS = ["awk", "basename", "bash", "cat", "dirname", "chmod", "env", "find", "grep", "ln", "mkdir", "nproc", "rm",
         "sed", "tail", "tee", "tr", "xargs"]
LOGGED = '#!/usr/bin/env bash\necho "$(basename "$0") $*" >>"$LOG"\n'
STAND_INS = {
    # Everything is installed but what $MISSING names.
    "dpkg-query": '#!/usr/bin/env bash\nfor name in "${@:3}"; do\n'
                  '  [[ " ${MISSING:-} " == *" $name "* ]] || printf "installed=%s " "$name"\n'
                  'done\n[[ -z ${MISSING:-} ]]\n',
    "apt-get": LOGGED + '[[ $1 != -s ]] || printf "Inst %s\\n${REMOVED:-}" "${@: -1}"\n',
    "clang-format-22": LOGGED,
    "g++": '#!/usr/bin/env bash\necho "${GCC:-16.1.0}"\n',
    "python3": f'#!/usr/bin/env bash\n[[ $2 != *version_info* ]] || exit "${{IS_PYTHON_OLD:-0}}"\n'
               f'exec {sys.executable} "$@"\n',
    "meson": LOGGED + 'for word in "$@"; do [[ $word != build/* ]] || mkdir -p "$word"; done\n',
    "ninja": LOGGED + 'echo "ninja: no work to do."\n',
}


class Dev(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(temporary_directory())
        self.tools = os.path.join(self.folder, "bin")
        os.makedirs(self.tools)
        for tool in TOOLS:
            os.symlink(shutil.which(tool), os.path.join(self.tools, tool))
        for name, text in STAND_INS.items():
            self.stand_in(os.path.join("bin", name), text)
        for name in ("packaging", "src", "tests"):
            os.makedirs(os.path.join(self.folder, name))
        for name in ("dev", "packaging/dependencies.sh", "packaging/jobs.sh", "packaging/toolchain.sh",
                     "tests/stages.sh"):
            self.stand_in(name, (ROOT / name).read_text(encoding="utf-8"))
        self.stand_in("build/etcd/usr/bin/etcd", "#!/usr/bin/env bash\n")
        self.add_to_stages("want_grpc_modules() { :; }\n")

    def stand_in(self, name, text):
        path = os.path.join(self.folder, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o755)

    def dev(self, *words, as_nobody=False, **environment):
        """(exit status, what it printed, the calls of the stand-ins)."""
        log = os.path.join(self.folder, "log")
        open(log, "w", encoding="utf-8").close()
        identity = {}
        if as_nobody:
            os.chmod(log, 0o666)
            for folder, _, _ in os.walk(self.folder):
                os.chmod(folder, 0o777)
            if os.geteuid() == 0:
                identity = {"user": 65534, "group": 65534, "extra_groups": []}
        done = subprocess.run([os.path.join(self.folder, "dev"), *words], capture_output=True, text=True, check=False,
                              env={"PATH": self.tools, "LOG": log, **environment}, **identity)
        with open(log, encoding="utf-8") as file:
            return done.returncode, done.stdout + done.stderr, file.read().splitlines()

    def add_to_stages(self, text):
        with open(os.path.join(self.folder, "tests/stages.sh"), "a", encoding="utf-8") as file:
            file.write(text)

    def test_apt_is_not_called_when_nothing_is_missing(self):
        status, _, calls = self.dev("fix")
        self.assertEqual((status, calls), (0, ["clang-format-22 -i"]))

    @unittest.skipUnless(os.geteuid() == 0, "it needs root")
    def test_what_is_missing_is_installed_after_apt_was_asked_what_it_would_do(self):
        status, _, calls = self.dev("fix", MISSING="clang-format-22")
        install = "install -y --no-install-recommends clang-format-22"
        self.assertEqual(status, 0)
        self.assertEqual(calls[:3], ["apt-get update -qq", f"apt-get -s {install}", f"apt-get {install}"])

    @unittest.skipUnless(os.geteuid() == 0, "it needs root")
    def test_nothing_is_installed_if_a_package_would_be_removed(self):
        status, output, calls = self.dev("fix", MISSING="clang-format-22", REMOVED="Remv vim [2:9.0]\n")
        self.assertEqual(status, 1)
        self.assertIn("apt would remove vim to install clang-format-22", output)
        self.assertFalse([call for call in calls if call.startswith("apt-get install")])

    def test_either_of_two_packages_will_do(self):
        self.assertIn("meson setup", self.dev("build", MISSING="libboost-dev")[2][0])

    def test_an_older_compiler_or_python_is_named_before_anything_is_built(self):
        for environment, needed in ({"GCC": "14"}, "GCC 16"), ({"IS_PYTHON_OLD": "1"}, "Python 3.15"):
            status, output, calls = self.dev("run", **environment)
            self.assertEqual((status, calls), (1, []))
            self.assertIn(f"MetaStore needs {needed}", output)

    def test_micromamba_fetches_a_newer_compiler_once(self):
        self.stand_in("bin/micromamba", LOGGED)
        machine = os.uname().machine
        self.stand_in(f"build/toolchain/{machine}/bin/{machine}-conda-linux-gnu-g++", "#!/bin/sh\necho 16\n")
        self.assertRegex(self.dev("build", GCC="12")[2][0], "^micromamba create .*gxx.*>=16$")
        self.assertNotIn("micromamba", str(self.dev("build", GCC="12")[2]))

    def test_micromamba_gets_certificates_and_its_failure_is_named(self):
        self.stand_in("bin/micromamba", LOGGED + "exit 1\n")
        status, output, calls = self.dev("build", GCC="12", MISSING="ca-certificates")
        self.assertEqual(status, 1)
        self.assertRegex(calls[-2], "^apt-get install .* ca-certificates$")
        self.assertIn("cannot install GCC 16", output)

    def test_without_root_and_sudo_the_line_is_printed(self):
        status, output, calls = self.dev("fix", as_nobody=True, MISSING="clang-format-22")
        self.assertEqual((status, calls), (1, []))
        self.assertIn("apt-get update && apt-get install -y --no-install-recommends clang-format-22\n", output)

    def test_without_root_sudo_is_used(self):
        self.stand_in("bin/sudo", LOGGED + 'exec "$@"\n')
        status, _, calls = self.dev("fix", as_nobody=True, MISSING="clang-format-22")
        self.assertEqual(status, 0)
        self.assertEqual(calls[:2], ["sudo apt-get update -qq", "apt-get update -qq"])
        self.assertIn("sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "
                      "clang-format-22", calls)

    def test_without_dpkg_missing_tools_are_named_and_the_others_used(self):
        os.remove(os.path.join(self.tools, "dpkg-query"))
        os.remove(os.path.join(self.tools, "g++"))
        status, output, calls = self.dev("run")
        self.assertEqual((status, calls), (1, []))
        self.assertIn("please install g++ pkg-config protoc.", output)
        self.stand_in("bin/g++", STAND_INS["g++"])
        for name in ("bin/pkg-config", "bin/protoc", "build/gcc/src/metastore"):
            self.stand_in(name, LOGGED)
        status, _, calls = self.dev("run")
        self.assertEqual((status, calls[-1]), (0, "metastore --console"))

    def test_a_linter_that_cannot_be_installed_is_a_skip_and_in_ci_a_failure(self):
        os.remove(os.path.join(self.tools, "clang-format-22"))
        self.stand_in("bin/python3", "#!/usr/bin/env bash\n[[ $1 != -m ]]\n")
        self.stand_in("bin/apt-get", "#!/usr/bin/env bash\nexit 100\n")
        self.add_to_stages("verify_stages=(format lint_shell lint_python unit)\n"
                           "stage_unit() { check one true; }\n")
        for ci, expected in ("", (0, "1 passed, 0 failed, 3 skipped")), ("true", (1, "1 passed, 3 failed, 0 skipped")):
            status, output, _ = self.dev("verify", MISSING="clang-format-22", CI=ci)
            self.assertEqual(status, expected[0], output)
            self.assertIn(expected[1], output)

    def test_ci_fails_on_a_skip_that_is_not_listed(self):
        self.add_to_stages("verify_stages=(chart unit)\n"
                           "stage_unit() { echo 'SKIPPED seed 7: a known failure of O8'; }\n")
        for ci, expected, summary in ("", 0, "0 failed, 2 skipped"), ("true", 1, "1 failed, 1 skipped"):
            status, output, _ = self.dev("verify", CI=ci)
            self.assertEqual(status, expected, output)
            self.assertIn(summary, output)

    def test_without_root_the_server_starts_although_optional_packages_are_missing(self):
        self.stand_in("build/gcc/src/metastore", LOGGED)
        self.stand_in("bin/sudo", LOGGED + "exit 1\n")
        status, output, calls = self.dev("run", as_nobody=True, MISSING="ccache etcd-client")
        self.assertEqual((status, calls[-1]), (0, "metastore --console"), output)
        self.assertIn("--no-install-recommends ccache etcd-client\n", output)
        self.assertEqual(["sudo -n true"], [call for call in calls if call.startswith("sudo")])

    def test_offline_the_tests_run_unless_a_required_package_is_missing(self):
        shutil.rmtree(os.path.join(self.folder, "build"))
        self.stand_in("bin/apt-get", "#!/usr/bin/env bash\nexit 100\n")
        self.add_to_stages("stage_unit() { check one true; }\n")
        status, output, _ = self.dev("test", "unit", "models", "unit_asan", MISSING="valgrind strace rumur clang-22")
        self.assertEqual(status, 0, output)
        for words in "without Debian's etcd", "models: it needs rumur", "1 passed, 0 failed, 2 skipped":
            self.assertIn(words, output)
        status, output, _ = self.dev("test", MISSING="doctest-dev")
        self.assertEqual(status, 1)
        self.assertIn("cannot install doctest-dev", output)

    def test_only_the_first_run_of_a_single_test_looks_for_optional_packages(self):
        self.add_to_stages("stage_unit() { check one true; }\n")
        self.dev("build")
        status, output, calls = self.dev("test", "unit", MISSING="valgrind")
        self.assertEqual((0, [], False), (status, calls, "valgrind" in output))

    def test_a_build_that_has_lost_its_ccache_names_the_remedy(self):
        self.stand_in("build/gcc/build.ninja", " command = ccache g++ $ARGS\n")
        self.assertIn("or remove build/gcc", self.dev("build")[1])

    def test_meson_looks_again_when_a_program_was_installed_but_not_for_ci(self):
        self.dev("build")
        self.assertNotIn("meson setup", self.dev("build", CI="true")[2][0])
        self.stand_in("bin/valgrind", LOGGED)
        self.assertIn("meson setup", self.dev("build")[2][0])

    def test_ci_fails_on_a_warning_of_the_compiler(self):
        self.stand_in("bin/ninja", LOGGED + "echo '../../src/a.cc:3:7: warning: unused variable [-Wunused-variable]'\n")
        self.add_to_stages("verify_stages=(build_all)\n")
        self.assertEqual([0, 1], [self.dev("verify", CI=ci)[0] for ci in ("", "true")])

    def test_the_commands_of_the_documents_install_and_build_nothing(self):
        for name in "metastore", "sim/metastore-sim":
            self.stand_in("build/gcc/src/" + name, "#!/usr/bin/env bash\n")
        for command in "run", "sim", "build", "test":
            self.assertEqual((0, []), self.dev(command, METASTORE_DOCS_TEST="yes", MISSING="g++ ccache")[::2])

    def test_the_jobs_fit_the_cores_and_the_memory_of_the_host_and_of_each_cgroup_above(self):
        def jobs_after(files):
            for name, text in files.items():
                self.stand_in(name, f"{text}\n")
            return int(self.dev("test")[1])

        self.add_to_stages("command_test() { usable_jobs .; }\n")
        os.remove(os.path.join(self.tools, "nproc"))
        self.stand_in("bin/nproc", "#!/usr/bin/env bash\necho 64\n")
        top = "sys/fs/cgroup/"
        self.assertEqual(64, jobs_after({"proc/meminfo": "MemTotal: 900000000 kB\nMemAvailable: 800000000 kB"}))
        self.assertEqual(10, jobs_after({"proc/meminfo": "MemTotal: 900000000 kB\nMemAvailable: 16000000 kB"}))
        self.assertEqual(5, jobs_after({"proc/self/cgroup": "0::/a/b", top + "a/b/memory.max": "max",
                                        top + "a/memory.max": 8 << 30, top + "a/cpu.max": "max 100000"}))
        self.assertEqual(4, jobs_after({top + "a/memory.stat": f"anon {2 << 30}\nfile {6 << 30}"}))
        self.assertEqual(3, jobs_after({top + "a/cpu.max": "250000 100000"}))
        self.assertEqual(10, jobs_after({"proc/self/cgroup": "4:memory:/hidden\n3:cpu,cpuacct:/hidden",
                                         top + "memory/memory.limit_in_bytes": 2**63 - 4096,
                                         top + "cpu/cpu.cfs_quota_us": -1, top + "cpu/cpu.cfs_period_us": 100000}))
        self.assertEqual(2, jobs_after({top + "cpu/cpu.cfs_quota_us": 200000}))
        self.assertEqual(1, jobs_after({top + "memory/memory.limit_in_bytes": 1 << 30}))

    def test_a_given_number_of_jobs_counts(self):
        self.assertIn(" -j 99 ", self.dev("build", JOBS="99")[2][-1])
        self.assertEqual((1, []), self.dev("build", JOBS="0")[::2])

    def test_the_tests_avoid_a_directory_in_which_no_program_can_run(self):
        mount = ["--map-root-user", "--mount", f"--wd={self.folder}", "sh", "-c",
                 'mount -t tmpfs -o "$0" test src && exec "$@"']
        self.add_to_stages("usable_bytes() { echo $((64 << 30)); }\ncommand_test() { can_hold_tests src; }\n")
        for options, can_hold in ("size=8g", True), ("size=8g,noexec", False), ("size=64m", False):
            status = subprocess.call([*unshared(*mount, options), "./dev", "test"], cwd=self.folder)
            self.assertEqual(can_hold, status == 0, options)

    def test_a_stage_fails_at_its_first_failing_command(self):
        self.add_to_stages("verify_stages=(unit)\nstage_unit() { check one false; check two true; }\n")
        status, output, _ = self.dev("verify")
        self.assertEqual(status, 1)
        self.assertIn("0 passed, 1 failed", output)

    def test_an_unknown_architecture_or_stage_is_refused_before_any_work(self):
        self.stand_in("bin/dpkg", "#!/usr/bin/env bash\necho amd64\n")
        self.assertEqual(self.dev("release", "amd64", "mips"), (1, "dev: cannot build for mips on amd64\n", []))
        self.assertEqual(self.dev("systems", "mips")[::2], (1, []))

    def test_the_server_needs_no_compiler_of_the_tests(self):
        self.stand_in("build/gcc/src/metastore", '#!/usr/bin/env bash\necho "member $*"\n')
        status, output, calls = self.dev("run", "--name", "a", MISSING="clang-22 libgrpc++-dev doctest-dev")
        self.assertEqual(status, 0)
        self.assertFalse([call for call in calls if call.startswith("apt-get")])
        self.assertIn("-Dpart=product", calls[0])
        self.assertIn("member --console --name a\n", output)

    def test_the_line_about_what_to_type_next_follows_the_address(self):
        self.stand_in("build/gcc/src/metastore", "#!/usr/bin/env bash\n")
        for words, environment, address in (
                ([], {}, "127.0.0.1:2379"),
                (["--listen-client-urls=http://127.0.0.1:1,http://[::1]:2"], {}, "127.0.0.1:1"),
                (["-listen-client-urls", "http://10.0.0.1:3"], {}, "10.0.0.1:3"),
                ([], {"ETCD_LISTEN_CLIENT_URLS": "http://0.0.0.0:4"}, "127.0.0.1:4"),
                (["--listen-client-urls", "https://a:5"], {"ETCD_LISTEN_CLIENT_URLS": "http://b:6"}, "https://a:5")):
            _, output, _ = self.dev("run", *words, **environment)
            self.assertIn(f"etcdctl --endpoints={address} put greeting hello", output)
        self.assertNotIn("etcdctl", self.dev("run", "--version")[1])

    def test_the_console_is_turned_on_and_its_address_printed_unless_the_words_rule_it_out(self):
        self.stand_in("build/gcc/src/metastore", '#!/usr/bin/env bash\necho "member $*"\n')
        self.assertIn("The console: http://127.0.0.1:2379/console/\n", self.dev("run", "--tls-min-version=TLS1.3")[1])
        self.assertIn("https://a:5/console/\n", self.dev("run", "--listen-client-urls=https://a:5")[1])
        self.assertIn("http://127.0.0.1:9123/console/\n", self.dev("cluster")[1])
        for words in ["snapshot", "status"], ["--version"], ["--config-file", "a"], ["--console=false"]:
            output = self.dev("run", *words)[1]
            self.assertIn(f"member {' '.join(words)}\n", output)
            self.assertNotIn("/console/", output)

    def test_a_directory_that_holds_the_tests_stays_as_it_is(self):
        self.stand_in("build/gcc/src/metastore", "#!/usr/bin/env bash\n")
        self.dev("build")
        _, _, calls = self.dev("run")
        self.assertFalse([call for call in calls if call.startswith("meson")])

    def test_the_simulator_gets_all_words(self):
        self.stand_in("build/gcc/src/sim/metastore-sim", '#!/usr/bin/env bash\necho "sim $*"\n')
        self.assertIn("sim --seed 1\n", self.dev("sim", "--seed", "1")[1])
        self.assertIn("sim swarm --seeds 1..2\n", self.dev("sim", "swarm", "--seeds", "1..2")[1])

    def test_help_of_the_simulator_needs_no_build(self):
        shutil.copytree(os.path.join(ROOT, "docs/reference"), os.path.join(self.folder, "docs/reference"))
        for words, usage in ((["--help"], "[flags]"), (["--seed", "1", "--help"], "run"),
                             (["swarm", "--seeds", "1..2", "-h"], "swarm"), (["explain", "-h"], "explain")):
            status, output, calls = self.dev("sim", *words)
            self.assertEqual((status, calls, output.count("Usage:")), (0, [], 1))
            self.assertIn(f"Usage:\n  ./dev sim {usage}", output)
        self.assertEqual(1, self.dev("sim", "walk", "--help")[0])

    def test_help_of_a_command_needs_no_package_and_no_build(self):
        for command in ("run", "cluster", "build", "verify", "test", "hunt", "fuzz", "mutants", "crash", "kills",
                        "bench", "fix", "bless", "release", "systems", "demo", "drill"):
            for words in (["--help"], ["-h"], ["--quick", "--help"]):
                status, output, calls = self.dev(command, *words, MISSING="g++ meson")
                self.assertEqual((status, calls), (0, []))
                self.assertTrue(output.startswith(f"usage: ./dev {command}"), output)
                self.assertEqual(output.count("./dev"), 1 + output.count("`./dev"), output)

    def test_debug_runs_a_build_with_variables_under_gdb(self):
        self.stand_in("bin/gdb", LOGGED)
        status, output, calls = self.dev("debug", "replay", "trace", "--break", "28")
        self.assertEqual(0, status, output)
        self.assertRegex(calls[0], "^meson setup build/debug .*-Dbuildtype=debug")
        self.assertRegex(calls[-1], "^gdb .* build/debug/src/sim/metastore-sim replay trace --break 28$")

    def test_the_quick_tests_need_no_package_of_the_deep_ones(self):
        missing = "clang-22 clang-tidy-22 libclang-rt-22-dev"
        self.assertFalse([call for call in self.dev("build", MISSING=missing)[2] if call.startswith("apt-get")])

    def test_each_listed_stage_has_a_function(self):
        with open(os.path.join(ROOT, "tests/stages.sh"), encoding="utf-8") as file:
            text = file.read()
        for words in (["verify"], ["test"], ["test", "--deep"], ["systems"]):
            status, output, calls = self.dev(*words, "--list", MISSING="g++")
            self.assertEqual((status, calls), (0, []))
            for stage in output.split():
                self.assertIn(f"\nstage_{stage}() {{", text)

    def test_an_unknown_option_of_test_is_refused(self):
        status, output, calls = self.dev("test", "--depe")
        self.assertEqual((status, calls), (1, []))
        self.assertIn("unknown option --depe", output)

    def test_three_members_are_started_that_know_each_other(self):
        self.stand_in("build/gcc/src/metastore", '#!/usr/bin/env bash\necho "member $*" >>"$LOG"\n')
        status, output, calls = self.dev("cluster", "--log-level=debug")
        peers = ",".join(f"http://127.0.0.1:{port}" for port in (9021, 9022, 9023))
        self.assertEqual(status, 0)
        self.assertEqual(sorted(call for call in calls if call.startswith("member")),
                         [f"member --id={n} --cluster={peers} --grpc-addr=127.0.0.1:{9120 + n} "
                          f"--data-dir=build/cluster/m{n} --console --log-level=debug" for n in (1, 2, 3)])
        self.assertIn("ETCDCTL_ENDPOINTS=127.0.0.1:9121,127.0.0.1:9122,127.0.0.1:9123\n", output)

    def test_help_names_the_everyday_commands_and_help_all_names_every_command(self):
        def named(*words):
            status, output, calls = self.dev(*words)
            self.assertEqual((status, calls), (0, []))
            return set(re.findall(r"^  ([a-z]+)", output, re.MULTILINE))

        self.assertEqual(named("help"), {"run", "cluster", "sim", "verify", "test"})
        self.assertEqual(named("help", "hunt"), {"hunt"})
        with open(os.path.join(ROOT, "dev"), encoding="utf-8") as file:
            self.assertLessEqual(set(re.findall(r"^command_(\w+)\(", file.read(), re.MULTILINE)), named("help", "all"))

    def test_an_unknown_command_is_refused_with_the_usage(self):
        status, output, _ = self.dev("rnu")
        self.assertEqual(status, 2)
        self.assertIn("usage: ./dev COMMAND", output)
