"""Who may include whom, no cycles, and the suffix law: only files whose names say so touch the outside world."""

import os
import re

from tests.tidy.source_tree import (OUTSIDE_SUFFIXES, includes, is_composition_root, is_pure, is_test, outside_suffix,
                                    stem)

# The folders that each folder may include, besides itself. The wire vocabulary may be included by all.
MAY_INCLUDE = {
    "core/proto": [],
    "core/base": [],
    "core/raft": ["core/base"],
    "core/mvcc": ["core/base"],
    "core/lease": ["core/base"],
    "core/watch": ["core/base", "core/mvcc", "core/auth", "core/kv"],
    "core/auth": ["core/base"],
    "core/kv": ["core/base", "core/mvcc", "core/lease", "core/auth"],
    "core/replica": ["core/base", "core/raft", "core/mvcc", "core/lease", "core/watch", "core/auth", "core/kv"],
    "core/host": ["core"],
    "cli": ["core/base"],
    "net": ["core"],
    "storage": ["core"],
    "backup": ["core", "storage"],
    "archive": ["core", "storage", "backup"],
    "recorder": ["core", "storage"],
    "api": ["core"],
    "login": ["core", "net"],
    "server": ["core", "cli", "net", "storage", "backup", "archive", "recorder", "api", "login"],
    "tools": ["core", "cli", "net", "storage", "backup", "archive", "recorder", "api", "login", "server"],
    "explain": ["core", "recorder", "api"],
    "sim": ["core", "cli", "net", "storage", "backup", "archive", "recorder", "api", "login", "server", "tools",
            "explain"],
}

# The system headers of pure code. Another one is welcome if it cannot reach a clock, a file, a socket, a thread or
# entropy, and gives the same results with every standard library.
PURE_HEADERS = {
    "algorithm", "array", "bit", "charconv", "cinttypes", "climits", "compare", "concepts", "cstddef", "cstdint",
    "cstring", "deque", "initializer_list", "iterator", "limits", "list", "map", "memory", "new", "numeric", "optional",
    "queue", "ranges", "set", "span", "string", "string_view", "tuple", "type_traits", "utility", "vector",
    "absl/container/btree_map.h", "absl/container/btree_set.h", "absl/container/inlined_vector.h", "xxhash.h",
}
PURE_HEADERS_OF = {
    "core/base": {
        "absl/time/civil_time.h",  # The calendar, without a clock or a zone.
        "absl/strings/ascii.h", "absl/strings/escaping.h", "absl/strings/str_join.h", "absl/strings/str_split.h",
        "boost/endian/conversion.hpp", "boost/locale/encoding_utf.hpp", "openssl/sha.h",
    },
    "core/replica": {"nlohmann/json.hpp"},  # etcd writes a member into its configuration change as JSON.
    "backup": {"nlohmann/json.hpp"},  # Its v2 store is JSON too.
    "archive": {"zstd.h"},  # The simulator does not compress.
    "server": {"yaml.h", "nlohmann/json.hpp"},  # They parse in memory.
    "tools": {"nlohmann/json.hpp"},
    "api": {"nghttp2/nghttp2.h", "nlohmann/json.hpp", "zlib.h"},
}

# Libraries that only files with one suffix may see. Beast's HTTP/1.1 parser does no I/O of its own.
ONLY_IN = [
    (re.compile(r"boost/asio|ares\.h"), ("asio",)),
    (re.compile(r"boost/beast"), ("asio", "http1", "http1_session")),
    (re.compile(r"lmdb\.h"), ("lmdb",)),
    (re.compile(r"openssl/(?!sha\.h)"), ("openssl", "asio")),
]


# The layers inside a folder, lowest first: its subfolders, and "." for its own files. A layer may include only the
# layers before it. A subfolder with subfolders has a row of its own, such as "core/replica". Tests are exempt.
LAYERS = {
    "sim": ["world", "history", "plan", "transport", "oracles", "page", "cluster", "clients", "faults", "run", "crowd",
            "tools", "shrink"],
    "sim/oracles": [".", "models", "raft", "membership", "storage", "liveness", "calls", "auth", "kv", "watch", "lease",
                    "lock", "memory", "cost", "archive", "suite"],
    "api": ["accounting", "grpc", "calls", "locks", "http", "json", "keys", "console", "routes", "http2", ".",
            "testing"],
    "core/host": ["port", "."],
    "core/replica": ["stored", "boundary", "shared", "snapshots", "values", "requests", "members", "maintenance", "."],
    "net": [".", "tls", "peer"],
    "storage": [".", "posix", "lmdb"],
    "server": ["process", "logging", "client", "flags", "metrics", "accounting", "discovery", "startup", "takeover",
               "."],
    "tools": ["terminal", "client", "archive", "backup", "bench", "doctor", "top", "undo", "."],
}


def layers_of(name: str) -> dict[str, str]:
    """The layer of a file in each folder above it: {"api": "grpc", "api/grpc": "."} for api/grpc/rpc.h."""
    parts = [*name.removeprefix("src/").split("/")[:-1], "."]
    return {"/".join(parts[:depth]): parts[depth] for depth in range(1, len(parts))}


def folder_of(path):
    """core/raft for src/core/raft/x.h; host/port belongs to host."""
    parts = path.removeprefix("src/").split("/")
    if len(parts) == 1:
        return ""
    return "/".join(parts[:2]) if parts[0] == "core" else parts[0]


def include_directions(tree):
    for path in tree.cpp("src/"):
        source = folder_of(path)
        if is_composition_root(path):
            continue
        if source not in MAY_INCLUDE:
            yield path, 1, f"the folder {source!r} has no row in MAY_INCLUDE of tests/tidy/include_rules.py"
            continue
        allowed = [source, "core/proto"] + MAY_INCLUDE[source]
        if is_test(path):
            # Scripts are read by tests/script; outside core, tests run on the simulator's files and sockets.
            allowed += ["tests"] if source.startswith("core/") else ["tests", "sim"]
        for number, name, quoted in includes(tree, path):
            target = folder_of("src/" + name)
            if quoted and not any(target == one or target.startswith(one + "/") for one in allowed):
                yield path, number, f"{source} may not include {name}"


def include_layers(tree):
    for path in tree.cpp("src/"):
        if is_test(path) or is_composition_root(path):
            continue
        for folder, layer in layers_of(path).items():
            if folder not in LAYERS:
                continue
            order = LAYERS[folder]
            if layer not in order:
                yield path, 1, f"{layer!r} is missing from the row {folder!r} in LAYERS of tests/tidy/include_rules.py"
                continue
            for number, name, quoted in includes(tree, path):
                if quoted and layers_of(name).get(folder) in order[order.index(layer) + 1:]:
                    yield path, number, f"a lower layer of {folder} may not include {name}"


def includes_resolve(tree):
    """A quoted include is a path from src/ of a file that exists or is generated."""
    for path in tree.cpp():
        for number, name, quoted in includes(tree, path):
            generated = re.sub(r"(\.grpc)?\.pb\.h$", ".proto", name).replace("field_numbers.h", "field_numbers.py")
            if quoted and "src/" + name not in tree and "src/" + generated not in tree and name not in tree:
                yield path, number, f'"{name}" is no file below src/; system headers go in angle brackets'


def _cycles(graph):
    """Yields at least one cycle if there is any, as a list that ends with its first node."""
    done, trail = set(), []

    def visit(node):
        if node in trail:
            yield trail[trail.index(node):] + [node]
            return
        if node in done or node not in graph:
            return
        done.add(node)
        trail.append(node)
        for target in graph[node]:
            yield from visit(target)
        trail.pop()

    for node in graph:
        yield from visit(node)


def include_cycles(tree):
    graph = {path: ["src/" + name for _, name, quoted in includes(tree, path) if quoted] for path in tree.cpp()}
    for cycle in _cycles(graph):
        yield cycle[-2], 1, "an include cycle: " + " -> ".join(cycle)


def folder_cycles(tree):
    """No folder includes one that includes it, whatever the tables allow. A parent's own files count as a folder."""
    graph: dict[str, dict[str, tuple[str, int]]] = {}
    for path in tree.cpp("src/"):
        for number, name, quoted in includes(tree, path):
            source, target = os.path.dirname(path), os.path.dirname("src/" + name)
            if quoted and source != target and not is_test(path):
                graph.setdefault(source, {}).setdefault(target, (path, number))
    for cycle in _cycles(graph):
        yield *graph[cycle[-2]][cycle[-1]], "a cycle of folders: " + " -> ".join(cycle)


def suffix_law(tree):
    for path in tree.cpp("src/"):
        suffix = outside_suffix(path)
        if suffix and path.startswith("src/core/"):
            yield path, 1, "the core has no files that touch the outside world"
        for number, name, quoted in includes(tree, path):
            for library, homes in ONLY_IN:
                if library.match(name) and not quoted and not is_composition_root(path) and not is_test(path):
                    if not any(stem(path) == home or stem(path).endswith("_" + home) for home in homes):
                        yield path, number, f"<{name}> belongs into files named {' or '.join('*_' + h for h in homes)}"
            if not is_pure(path):
                continue
            if quoted and outside_suffix(name):
                yield path, number, f"{name} touches the outside world; only a file that ends in " \
                    f"{', '.join('_' + s for s in OUTSIDE_SUFFIXES)}, a test or a main may include it"
            if quoted and stem(name).endswith("_sim") and not path.startswith("src/sim/"):
                yield path, number, f"{name} is a simulated twin; only the simulator and tests may include it"
            if not quoted and not _is_pure_header(path, name):
                yield path, number, f"<{name}> is not among the headers of pure code (PURE_HEADERS of " \
                    "tests/tidy/include_rules.py); what touches the world goes into a file whose suffix says so"


def _is_pure_header(path, name):
    return (name in PURE_HEADERS or name in PURE_HEADERS_OF.get(folder_of(path), ())
            or name.startswith("google/protobuf/")
            or (name.startswith("boost/beast/") and stem(path).startswith("http1")))
