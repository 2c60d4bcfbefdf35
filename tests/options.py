"""The command line of a test: which programs it runs, and its own options. unittest gets the remaining arguments."""

import argparse
import os
import shutil
import sys
from typing import Any

from tests import ROOT


def option(name: str, default: Any = None, **settings: Any) -> Any:
    """Removes an option from the command line, and returns its value. The settings are those of argparse."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument(name, dest="value", default=default, **settings)
    parsed, sys.argv[1:] = parser.parse_known_args()
    return parsed.value


def path_option(name: str, default: str | None = None) -> Any:
    return option(name, default, type=os.path.abspath)


# Meson runs the tests in their build directory.
BUILD = path_option("--build", "." if os.path.exists("build.ninja") else f"{ROOT}/build/gcc")
METASTORE = path_option("--metastore", f"{BUILD}/src/metastore")
SIMULATOR = path_option("--simulator", f"{BUILD}/src/sim/metastore-sim")
LOAD_CLIENT = f"{BUILD}/tests/bench/load_client"
GRPC_CLIENT = f"{BUILD}/tests/integration/grpc_client"
CROWD = f"{BUILD}/tests/integration/crowd"
DESCRIPTORS = f"{BUILD}/tests/integration/rpc.descriptors"
# A server. Tests that call etcd_programs() also accept a Go module, such as tests/bench/etcd.
ETCD = path_option("--etcd", shutil.which(f"{ROOT}/build/etcd/usr/bin/etcd") or shutil.which("etcd") or "etcd")
# A released metastore, for the tests of mixed clusters.
OLDER = path_option("--older")
# For a program that gets an environment of its own.
MUTANT = os.environ.get("METASTORE_MUTANT", "")
