"""The same etcdctl session against MetaStore and Debian's etcd must print the same: output, errors, exit status.

A session is a text file. Each line is one etcdctl command. Following lines that begin with "< " are its input. A line
that begins with "--" is a flag for both servers, and one that begins with "#" is a comment. Ids differ between the
servers, as they depend on ports or are random, so they are replaced by names before comparing. Later commands can use
the ids of granted leases as $LEASE1, $LEASE2, ..."""

import glob
import os
import re
import shlex
import unittest

from tests.integration.servers import HOST, Server, etcdctl
from tests.options import ETCD, METASTORE

SESSIONS = sorted(glob.glob(f"{os.path.dirname(__file__)}/sessions/*.txt"))


def read_session(path):
    flags, commands = [], []
    with open(path, encoding="utf-8") as lines:
        for line in lines:
            if line.startswith("< ") or line.rstrip("\n") == "<":
                commands[-1][1].append(line[2:].rstrip("\n"))
            elif line.startswith("--"):
                flags.append(line.strip())
            elif line.strip() and not line.startswith("#"):
                commands.append((shlex.split(line), []))
    return flags, [(arguments, "".join(text + "\n" for text in stdin)) for arguments, stdin in commands]


def normalized(text, server, ids):
    text = text.replace(server.endpoint, "CLIENT").replace(f"{HOST}:{server.peer_port}", "PEER")
    for name, number in ids.items():
        # In hexadecimal an id has 15 or 16 digits. Some commands pad it with a zero.
        text = re.sub(f"{number}|0*{number:x}", name, text)
    text = re.sub(r'"(ts|caller|target|peer)":"[^"]*"', "", text)
    # The width of a table depends on the length of its ids.
    text = re.sub(r"(?m)^[+|].*", lambda row: re.sub(r"([- ])\1+", r"\1", row[0]), text)
    text = re.sub(r"took (= )?[0-9.]+[mµn]?s", "took TIME", text)
    # etcdctl's log lines contain a random request id.
    return re.sub(r"endpoint://client-[0-9a-f-]+", "endpoint://client", text)


def identifiers(server):
    status, out, err = etcdctl(server.endpoint, "get", "nothing", "-w", "json")
    assert status == 0, err
    return {"CLUSTER": int(re.search(r'"cluster_id":(\d+)', out)[1]),
            "MEMBER": int(re.search(r'"member_id":(\d+)', out)[1])}


def run(server, ids, arguments, stdin):
    """Runs a command. Returns its status and output, with names for ids. Names the lease that it granted, too."""
    def named(text):
        return re.sub(r"\$(LEASE\d+)", lambda name: format(ids[name[1]], "x"), text)

    status, out, err = etcdctl(server.endpoint, *map(named, arguments), stdin=named(stdin))
    granted = re.match(r"lease ([0-9a-f]+) granted", out)
    if granted:
        ids[f"LEASE{sum(name.startswith('LEASE') for name in ids) + 1}"] = int(granted[1], 16)
    return status, normalized(out, server, ids), normalized(err, server, ids)


class EtcdctlSession(unittest.TestCase):
    maxDiff = None

    def test_ours_prints_what_etcd_prints(self):
        for path in SESSIONS:
            flags, commands = read_session(path)
            with Server(METASTORE, flags) as ours, Server(ETCD, flags) as theirs:
                our_ids, their_ids = identifiers(ours), identifiers(theirs)
                for arguments, stdin in commands:
                    with self.subTest(session=path, command=" ".join(arguments)):
                        got = run(ours, our_ids, arguments, stdin)
                        expected = run(theirs, their_ids, arguments, stdin)
                        self.assertEqual(expected, got)
