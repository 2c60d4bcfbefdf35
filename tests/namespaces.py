"""Linux namespaces for a test, or for one of its commands. They vanish with their last process."""

import fcntl
import os
import socket
import struct
import subprocess
import sys
import unittest

INSIDE = "METASTORE_TEST_NETWORK"
SIOCGIFFLAGS, SIOCSIFFLAGS, IFF_UP = 0x8913, 0x8914, 1


def unshared(*words: str) -> list[str]:
    """Returns `unshare WORD...`, to put before a command. Skips the test if this machine does not allow that."""
    wrapper = ["unshare", *words]
    trial = subprocess.run([*wrapper, "true"], capture_output=True, text=True)
    if trial.returncode != 0:
        raise unittest.SkipTest(f"no right to make a namespace: {trial.stderr}")
    return wrapper


def enter_network() -> None:
    """Restarts this test in new network and mount namespaces, with only the loopback device, or skips it."""
    if not os.environ.get(INSIDE):
        # A proxy of the machine cannot be reached from there.
        environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        os.execvpe("unshare", [*unshared("--net", "--mount"), *sys.orig_argv], {**environment, INSIDE: "yes"})
    with socket.socket() as one:
        request = struct.pack("16sh14x", b"lo", 0)
        flags = struct.unpack("16sh14x", fcntl.ioctl(one, SIOCGIFFLAGS, request))[1]
        fcntl.ioctl(one, SIOCSIFFLAGS, struct.pack("16sh14x", b"lo", flags | IFF_UP))
