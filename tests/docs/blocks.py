"""Runs the commands in the documents: `blocks.py ROOT DOCUMENT...`.

Every block fenced as ```sh is executed, in order, in one shell per document, in a copy of the tree that shares build/.
So is every comment from a line `<!-- test` to a line `-->`: it holds the set-up, the sabotage and the checks, which a
reader must not copy. `./dev run` starts a member on free ports, waits until it serves and leaves it running, as in a
reader's other terminal. The command that it suggests to type next is executed too. A member started later replaces the
first one. In these blocks, `./dev` installs and builds nothing, because other tests are using build/.
"""

import os
import re
import shutil
import subprocess
import sys

from tests.host import OPTIONAL_PROGRAMS, require
from tests.integration.servers import HOST, free_ports
from tests.leftovers import temporary_directory
from tests.options import ETCD

ADDRESS = re.compile(r"127\.0\.0\.1:\d+")
# Where `./dev run` serves.
DOCUMENTED_ADDRESS = "127.0.0.1:2379"
# The first and the last line of a block.
VISIBLE = {"```sh": "```"}
HIDDEN = {"<!-- test": "-->"}

_PRELUDE = r"""
set -euo pipefail
block=0 member=
finish() {
  local status=$?
  stop_member
  [[ $status == 0 ]] || printf '%s:%s: a block fails (%s)\n' "$DOCUMENT" "$block" "$status"
}
stop_member() {
  [[ -n $member ]] || return 0
  kill "$member" 2>/dev/null || true
  wait "$member" 2>/dev/null || true
  member=
}
start_member() {
  stop_member
  # Emptied here, not by the child: otherwise the former member's lines could pass for the new one's.
  : >member.log
  "$@" >>member.log 2>&1 &
  member=$!
  until grep -q 'ready to serve client requests' member.log; do
    if ! kill -0 "$member" 2>/dev/null; then cat member.log; echo "the member ends: $*"; exit 1; fi
    sleep 0.05
  done
  local hint
  hint=$(sed -n 's/^Try, in another terminal: //p' member.log)
  [[ $1 != ./dev || -n $hint ]] || { echo "./dev run does not say what to type next"; exit 1; }
  eval "$hint"
}
# etcdctl refuses an endpoint that is given both by flag and by environment.
etcdctl() {
  case " $* " in
    *' --endpoints'*) env -u ETCDCTL_ENDPOINTS etcdctl "$@" ;;
    *) command etcdctl "$@" ;;
  esac
}
trap finish EXIT
set -x
"""


def blocks(text, fences):
    """(line number, source) of each block with one of these fences."""
    found, began, end, lines = [], None, None, []
    for number, line in enumerate(text.splitlines(), 1):
        if began is None and line.strip() in fences:
            began, end, lines = number, fences[line.strip()], []
        elif began is not None and line.strip() == end:
            found.append((began, "\n".join(lines)))
            began = None
        elif began is not None:
            lines.append(line)
    return found


def script(text, places):
    """One shell script of all blocks. `places` has a free address for each documented one."""
    parts = [_PRELUDE]
    for number, source in blocks(text, VISIBLE | HIDDEN):
        source = re.sub(r"^(\./dev run\b.*?)(\s*&)?$", r"start_member \1", source, flags=re.MULTILINE)
        source = ADDRESS.sub(lambda found: places[found[0]], source)
        # Certificates name the addresses that members connect from, and here also the one that they listen at.
        source = source.replace("IP:127.0.0.1", f"IP:127.0.0.1,IP:{HOST}")
        parts.append(f"block={number}\n{source}\n")
    return "\n".join(parts)


def copy_of_tree(root, place):
    """A copy of the tree, as a reader has it. It shares build/ with the original."""
    shutil.copytree(root, place, symlinks=True, ignore=lambda folder, names: [
        name for name in names if (folder == root and name in ("build", ".git")) or name.endswith(".metastore")])
    for name in ("build", ".git"):
        if os.path.exists(os.path.join(root, name)):
            os.symlink(os.path.join(root, name), os.path.join(place, name))


def run(root, document):
    """Runs the blocks of a document and returns the exit status. Their output goes to ours."""
    with open(os.path.join(root, document), encoding="utf-8") as file:
        text = file.read()
    words = {word for _, source in blocks(text, VISIBLE | HIDDEN) for word in re.split(r"[\s(]", source)}
    require(*(ETCD if program == "etcd" else program for program in sorted(words & OPTIONAL_PROGRAMS)))
    documented = sorted({DOCUMENTED_ADDRESS, *ADDRESS.findall(text)})
    peers, *free = (f"{HOST}:{port}" for port in free_ports(1 + len(documented)))
    places = dict(zip(documented, free, strict=True))
    address = places[DOCUMENTED_ADDRESS]
    environment = dict(
        os.environ, DOCUMENT=document, ETCDCTL_ENDPOINTS=address,
        METASTORE_DOCS_TEST="yes",
        ETCD_LISTEN_CLIENT_URLS=f"http://{address}", ETCD_ADVERTISE_CLIENT_URLS=f"http://{address}",
        ETCD_LISTEN_PEER_URLS=f"http://{peers}", ETCD_INITIAL_ADVERTISE_PEER_URLS=f"http://{peers}",
        ETCD_INITIAL_CLUSTER=f"default=http://{peers}")
    with temporary_directory() as folder:
        place = os.path.join(folder, "metastore")
        copy_of_tree(root, place)
        return subprocess.call(["bash", "-c", script(text, places)], cwd=place, env=environment,
                               stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT, start_new_session=True)


def main():
    root = os.path.abspath(sys.argv[1])
    statuses = [run(root, document) for document in sys.argv[2:]]
    sys.exit(0 if not any(statuses) else 1)


if __name__ == "__main__":
    main()
