"""A network of its own for a test, with nothing but the loopback device."""

import fcntl
import os
import socket
import struct
import subprocess
import sys

INSIDE = "METASTORE_TEST_NETWORK"
UNSHARE = ["unshare", "--net", "--mount"]
SIOCGIFFLAGS, SIOCSIFFLAGS, IFF_UP = 0x8913, 0x8914, 1


def enter_network() -> bool:
    """Restarts this test in new network and mount namespaces. Returns False if this machine does not allow that."""
    if not os.environ.get(INSIDE):
        if subprocess.run([*UNSHARE, "true"], check=False, capture_output=True).returncode != 0:
            return False
        os.environ[INSIDE] = "yes"
        os.execvp(UNSHARE[0], [*UNSHARE, *sys.orig_argv])
    with socket.socket() as one:
        request = struct.pack("16sh14x", b"lo", 0)
        flags = struct.unpack("16sh14x", fcntl.ioctl(one, SIOCGIFFLAGS, request))[1]
        fcntl.ioctl(one, SIOCSIFFLAGS, struct.pack("16sh14x", b"lo", flags | IFF_UP))
    return True
