"""The programs for arm64, emulated by qemu-user, beside those for amd64.

Usage: arm64_test.py AMD64_RELEASE ARM64_RELEASE ARM64_BUILD ARM64_LIBRARIES"""

import json
import struct
import subprocess
import sys
import unittest
from pathlib import Path

from tests.integration.servers import Cluster, Server, etcdctl, eventually
from tests.leftovers import temporary_directory

AMD64_RELEASE, ARM64_RELEASE, ARM64_BUILD, ARM64_LIBRARIES = (Path(sys.argv.pop(1)).resolve() for _ in range(4))
# Around each size of a page.
VALUE_BYTES = (1, 400, 4_000, 4_200, 16_300, 16_500, 32_700, 33_000, 66_000, 1_000_000)
# The allocator gets the true size, because it relies on the alignment of mmap().
SYSCONF = """#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
#include <unistd.h>
long __sysconf(int name);
long sysconf(int name) {
  Dl_info caller;
  if (name != _SC_PAGESIZE || !dladdr(__builtin_return_address(0), &caller)) return __sysconf(name);
  return strstr(caller.dli_fname, "libjemalloc") ? __sysconf(name) : PAGE_BYTES;
}"""


class Machine:
    def __init__(self, folder, *emulator):
        self.folder, self.emulator = folder, list(emulator)

    def take(self, member):
        member.binary, member.wrapper = str(self.folder / "metastore"), self.emulator
        return member

    def simulator(self, *words):
        return subprocess.check_output([*self.emulator, self.folder / "metastore-sim", *words], text=True)


def arm64(*options, folder=ARM64_RELEASE):
    return Machine(folder, "qemu-aarch64", "-cpu", "cortex-a72", *options)


AMD64 = Machine(AMD64_RELEASE)


def ask(member, *words, stdin=""):
    code, out, err = eventually(lambda: etcdctl(member.endpoint, *words, stdin=stdin))
    assert code == 0, err
    return out


def engine_page_bytes(member):
    """LMDB keeps it in its first page, behind the page's header, the magic number, version, address and map size."""
    engine = Path(member.data_directory, "member/db/data.mdb")
    return struct.unpack_from("<I", engine.read_bytes(), 40)[0]


class Arm64(unittest.TestCase):
    def setUp(self):
        self.written = {}

    def write(self, member):
        for size in VALUE_BYTES:
            # Bytes above 127 would show a char of the other sign.
            key = f"{'ké'[len(self.written) % 2]}{len(self.written)}"
            self.written[key] = (f"{len(self.written)}," * size)[:size]
            ask(member, "put", key, stdin=self.written[key])

    def check_values(self, member):
        expected = "".join(f"{key}\n{value}\n" for key, value in sorted(self.written.items()))
        self.assertTrue(expected == ask(member, "get", "", "--prefix"), "the member has other values")

    def test_a_seed_has_the_same_hash(self):
        for seed in range(1, 5):
            first, second = (machine.simulator("run", "--seed", str(seed)).split()[-1]
                             for machine in (AMD64, arm64()))
            print(f"seed={seed}", second, flush=True)
            self.assertIn("hash=", first)
            self.assertEqual(first, second)

    def test_checksums_use_the_instructions(self):
        with arm64("-d", "in_asm").take(Server("metastore")) as member:
            self.assertTrue("crc32cx" in member.log())

    def test_the_allocator_works_with_large_pages(self):
        for page_bytes in 16 << 10, 64 << 10:
            with arm64("-p", str(page_bytes)).take(Server("metastore", ["--engine=memory"])) as member:
                if "deprecated" in member.log():
                    self.skipTest("this qemu cannot change the size of a page")
                self.written.clear()
                self.write(member)
                self.check_values(member)

    def test_a_member_follows_and_leads_in_a_mixed_cluster_and_traces_replay_on_the_other_machine(self):
        cluster, machines = Cluster("metastore"), (arm64(), AMD64, AMD64)
        members = [machine.take(member) for machine, member in zip(machines, cluster.members, strict=True)]
        with cluster:
            for leader, follower in (members[0], members[1]), (members[1], members[0]):
                ask(cluster.leader(), "move-leader", f"{cluster.status(leader)['header']['member_id']:x}")
                self.write(follower)
            hashes = set()
            for member in members:
                self.check_values(member)
                hashes.add(json.loads(ask(member, "endpoint", "hashkv", "-w", "json"))[0]["HashKV"]["hash"])
            self.assertEqual(1, len(hashes))
            for member, other in (members[0], AMD64), (members[1], arm64()):
                self.assertEqual(0, member.terminate(seconds=60))
                self.assertIn("BIT-EXACT", other.simulator("replay", member.data_directory))

    def move_data(self, page_bytes):
        # The log is written directly only on a disk.
        directory = self.enterContext(temporary_directory(dir=ARM64_BUILD))
        # With -p, qemu ends a mapping at the file's end, and LMDB's file grows into its mapping. So only sysconf()
        # is replaced here, in the program with shared libraries.
        subprocess.run(["aarch64-linux-gnu-g++", f"--sysroot={ARM64_LIBRARIES}", "-shared", "-fPIC", "-nostdlib",
                        f"-DPAGE_BYTES={page_bytes}", "-xc", "-", "-o", "pages.so"],
                       input=SYSCONF, text=True, cwd=directory, check=True)
        paged = arm64("-L", ARM64_LIBRARIES, "-E", f"LD_PRELOAD={directory}/pages.so", folder=ARM64_BUILD / "src")
        # With so small a cache, values are read from the engine.
        member = self.enterContext(paged.take(Server("metastore", ["--value-cache-bytes=100000"], directory)))
        self.assertEqual(0, member.terminate(seconds=60))
        # LMDB's pages have at most 32 KiB.
        self.assertEqual(min(page_bytes, 32 << 10), engine_page_bytes(member))
        for machine in paged, AMD64, paged, AMD64:
            self.check_values(machine.take(member).start())
            self.write(member)
            # The new file has this machine's pages. The next machine finds the later writes in the log.
            ask(member, "defrag")
            self.write(member)
            self.check_values(member)
            member.kill()

    def test_data_moves_between_amd64_and_pages_of_4_kib(self):
        self.move_data(4 << 10)

    def test_data_moves_between_amd64_and_pages_of_16_kib(self):
        self.move_data(16 << 10)

    def test_data_moves_between_amd64_and_pages_of_64_kib(self):
        self.move_data(64 << 10)
