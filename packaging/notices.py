"""The copyright notices and licences of the libraries in a static program. They come from the libraries' packages."""

import re
import subprocess
from pathlib import Path

PACKAGE_OF_LIBRARY = {
    "absl": "libabsl-dev", "cares": "libc-ares-dev", "crypt": "libcrypt-dev", "crypto": "libssl-dev", "dl": "libc6-dev",
    "jemalloc": "libjemalloc-dev", "lmdb": "liblmdb-dev", "nghttp2": "libnghttp2-dev", "protobuf": "libprotobuf-dev",
    "ssl": "libssl-dev", "yaml": "libyaml-dev", "z": "zlib1g-dev", "zstd": "libzstd-dev", "rt": "libc6-dev"}
# A link command does not name the C library, and those that consist of headers.
IMPLICIT_PACKAGES = {"libc6-dev", "libboost1.*-dev", "libxxhash-dev", "nlohmann-json3-dev"}
LICENCES = Path("/usr/share/common-licenses")
PREFACE = """\
metastore and metastore-sim contain the libraries below. Each heading names the source package and its version;
`apt-get source NAME=VERSION` fetches it. The licences that the notices refer to are at the end.

glibc and libxcrypt, and their use here, are covered by the GNU Lesser General Public License, version 2.1 or later. To
link with changed versions of them, install those and run `./dev release` in MetaStore's sources. If you pass these
programs on, section 6 of that licence applies: offer the sources of both libraries, and the means to link again.

The programs also contain libstdc++, libgcc and libatomic of GCC, copyright Free Software Foundation, Inc. They are
covered by the GNU General Public License, version 3, with the GCC Runtime Library Exception, version 3.1.
"""


def section(title: str, path: Path) -> str:
    return f"\n{'=' * 80}\n{title}\n{'=' * 80}\n\n{path.read_text(encoding='utf-8')}"


def notices(libraries: set[str], root: Path) -> str:
    """`libraries` has names as they follow -l. Their packages are installed or unpacked in `root`."""
    families = {name.split("_")[0] for name in libraries} - {"atomic"}
    if unknown := families - PACKAGE_OF_LIBRARY.keys():
        raise SystemExit(f"release: add the packages of these libraries to {__file__}: {', '.join(sorted(unknown))}")
    packages = IMPLICIT_PACKAGES | {PACKAGE_OF_LIBRARY[name] for name in families}
    rows = subprocess.check_output(
        ["dpkg-query", f"--admindir={root}/var/lib/dpkg", "--show",
         "--showformat=${db:Status-Status} ${Package} ${source:Package}=${source:Version}\n", *packages], text=True)
    sources = {source: package for package, source in re.findall(r"^installed (\S+) (\S+)$", rows, re.MULTILINE)}
    text = "".join(section(name, root / "usr/share/doc" / sources[name] / "copyright") for name in sorted(sources))
    cited = {name.rstrip(".") for name in re.findall(r"common-licenses/([\w.-]+)", text)}
    return PREFACE + text + "".join(section(str(LICENCES / name), LICENCES / name) for name in sorted(cited))
