"""The reference pages of commands, flags, limits and metrics are generated from what the programs print.
`./dev bless PAGE` rewrites them."""

import json
import os
import re
import subprocess
import unittest
import urllib.request

from tests import ROOT
from tests.integration.servers import Cluster, etcdctl
from tests.options import METASTORE, SIMULATOR, option

FOLDER = option("--folder", "docs/reference/")

COMMANDS = r"""# Commands

`metastore` is the server with the tools of an operator, and `metastore-sim` is the simulator. This page has the help of
each command. [Flags](flags.md) lists the flags of a member.

## Common rules

- `metastore help COMMAND` and `metastore COMMAND --help` print a command's help.
- A flag with a value is written `--flag value` or `--flag=value`. A boolean is `--flag` or `--flag=false`.
- Flags may stand before or after the other arguments. All words after `--` are arguments.
- MetaStore's own flags take sizes such as `512MiB` or `2GB`, and durations such as `90s` or `7d`. Flags from etcd and
  etcdctl keep their syntax, without size units or days.
- In a key, `\xNN` stands for a byte. A time without a zone is local. The help of a flag names each exception.
- `-w json` prints a command's report as JSON. Errors and progress stay text, on standard error.
- The exit status is 0 for success, 1 for a failure, and 2 for a bad command line. As in etcd, `metastore` exits with 1
  if its first word is neither a command nor a flag, or if the flags of a member do not fit together.
- `metastore explain` and `metastore replay` run `metastore-sim`, which must be in the same directory.
"""

FLAGS = """# Flags of a member

A member takes etcd's flags, and some of its own. `metastore --help` prints the same list.
[Configuration](configuration.md) explains the configuration file, and [commands](commands.md) has the flags of the
tools.

- The syntax is Go's: `-name x`, `--name x` or `--name=x`. A boolean is `--name` or `--name=false`.
- Each flag has an environment variable, such as `ETCD_DATA_DIR` for `--data-dir`. Variables of MetaStore's own flags
  begin with `METASTORE_`. The command line overrides the environment.
- A DURATION is written like `500ms` or `1h30m`. Only MetaStore's own flags also take days, such as `7d`.
- A SIZE is a number of bytes, or has a unit: `512MiB` and `512Mi` are binary, `512MB` and `512M` are decimal.
- URLS and a LIST are separated by commas.
"""
FORMER_EFFECTS = {"renamed": "Sets --{sets}{to}.", "gate": "Sets the feature gate {sets}.",
                  "refused": "Refused: {reason}.", "bootstrap": "Refused at a first start: {reason}.",
                  "ignored": "Ignored, with a warning."}

LIMITS = """# Limits

Queues, buffers and steps of a member have named limits. `metastore --help-limits` prints the same list. `--limits`
changes them, and overrides other flags that set the same limit:

```text
metastore --limits clients_bytes_max=256MiB,client_stall_ms=10s
```

A step is one piece of work of the event loop. Some defaults are lower under a small `--memory-limit`. The default
"by memory" means that only the memory limit bounds it. The metric `metastore_limit_reached_total` counts the refusals
of each limit. The peak demand is an estimate for Kubernetes with 100,000 nodes, or service discovery with 50,000
clients.
"""

# The peak demand, and what a client sees beyond the limit if `--help-limits` does not say it.
DEMANDS = {
    "admission_bytes_max": "15 MB", "backups_max": "2", "checkpoint_waiting_bytes_max": "25 MB a second",
    "connections_max": "50,000", "engine_file_bytes_max": "50 GB", "header_bytes_max": "4 KiB",
    "lock_calls_bytes_max": "10,000 calls", "passwords_pending_max": "2,000", "pinned_bytes_max": "one compaction",
    "probe_connections_max": "10", "proposals_pending_max": "50,000", "reads_pending_max": "50,000",
    "resets_a_second": "1,000", "resets_burst_max": "10,000", "streams_max": "100,000", "tokens_max": "50,000",
    "txn_keys_at_once": "10", "watch_pinned_bytes_max": "10 MB", "watchers_bytes_max": "300,000 watchers"}
EFFECTS = {
    "admission_bytes_max": " with too many requests",
    "checkpoint_waiting_bytes_max": ". Large writes already wait at half of it",
    "connections_max": ", at most `ulimit -Hn` minus up to 460; beyond it: `Unavailable` or 503 for five seconds",
    "header_bytes_max": "; beyond it the call is refused",
    "pinned_bytes_max": " as compacted, or a get of a current value with too many requests",
    "ranges_held_bytes": ". Each operation of an unfinished response takes 384 bytes",
    "reply_bytes_max": "; beyond it: trying to send message larger than max",
    "request_bytes_max": "; beyond it: request is too large",
    "streams_max": " with `Unavailable`",
    "tokens_max": ". A member keeps at most one for each 4 KiB of memory",
    "txn_ops_max": "; beyond it: too many operations in txn request",
    "watchers_bytes_max": ". Watchers with keys over 32 KiB get a sixteenth"}

METRICS = """# Metrics

A member serves these metrics at `/metrics`, in the text format of Prometheus.
[Monitoring](../operating/monitoring.md) says which ones to watch. Metrics whose names do not begin with `metastore_`
have etcd's names, types and labels. `tests/integration/metrics_absent.txt` lists those of etcd's metrics that are
missing, with the reasons.

The metrics of the log, the checkpoints and the scrub are absent with `--engine=memory`.
`grpc_server_handling_seconds` needs `--metrics=extensive`.
"""
# The first pattern that matches a name counts.
METRIC_SECTIONS = {
    "Memory": "metastore_(memory|value)", "Archive, with `--archive-dir`": "metastore_archive",
    "Quotas, with `--prefix-quotas`": "metastore_prefix_quota",
    "Flight recorder": "metastore_trace", "Heaviest users, with `--metrics-heaviest`": "metastore_(prefix|client)",
    "Repairs, limits and load": "metastore_", "Server and Raft": "etcd_(server|cluster)",
    "Keys, watches, leases and users": "etcd_(mvcc|debugging)", "Disk": "etcd_disk", "Network": "etcd_network",
    "gRPC": "grpc_", "Process": "", "Constant, for etcd's dashboards": ""}


def output(*command):
    return subprocess.check_output(command, text=True)


def code(text):
    return f"`{text}`" if text else ""


def prose(text):
    """Sets flags and names with underscores as code."""
    return re.sub(r"--[a-z][\w=-]*|\b[a-z]+_\w+(=[\w=,]*\w)?", lambda found: code(found[0]), text)


def table(title, heads, rows):
    lines = (heads, ["---"] * len(heads), *rows)
    return f"\n## {title}\n\n" + "".join(
        "| " + " | ".join(cell.replace("|", r"\|") for cell in line) + " |\n" for line in lines)


def amount(value, unit):
    if value == 1 << 40:
        return "by memory"
    larger = {"bytes": {"GiB": 1 << 30, "MiB": 1 << 20, "KiB": 1 << 10},
              "milliseconds": {"h": 3_600_000, "min": 60_000, "s": 1000}}.get(unit, {})
    return next(f"{value // size:,} {name}" for name, size in {**larger, unit: 1}.items() if value % size == 0)


def help_of(program, words):
    """`./dev sim --help` prints the simulator's blocks. The others omit what another section says."""
    if program == METASTORE and words in (["explain"], ["replay"]):
        return f"The same as [metastore-sim {words[0]}](#metastore-sim-{words[0]})."
    text = output(program, "help", *words)
    if program == METASTORE and "\nCommands:" in text:
        text = re.sub(rf"\n({'Usage|Commands|Examples' if words else 'Commands'}):\n(  .*\n)+", "", text)
    return f"```text\n{text}```"


def scrape():
    """With every option that adds metrics, and after the requests that give them labels."""
    flags = ["--archive-dir=archive", "--metrics=extensive", "--metrics-heaviest=1", "--prefix-quotas=/=1%"]
    with Cluster(METASTORE, 2, flags) as cluster:
        endpoint = cluster.members[0].endpoint
        assert etcdctl(endpoint, "put", "/a/b", "v")[0] == 0
        urllib.request.urlopen(f"http://{endpoint}/livez", timeout=30).close()
        with urllib.request.urlopen(f"http://{endpoint}/metrics", timeout=30) as response:
            return response.read().decode()


class Reference(unittest.TestCase):
    def check(self, name, source, body):
        command = f"./dev bless {FOLDER}{name}"
        page, path = f"{body}\n<!-- Generated from `{source}` by {command} -->\n", ROOT / FOLDER / name
        if "METASTORE_BLESS" in os.environ:
            path.write_text(page, encoding="utf-8")
        self.assertEqual(page, path.read_text(encoding="utf-8"), f"the page is stale; run {command}")

    def test_commands(self):
        index, sections = [], ""
        for program in METASTORE, SIMULATOR:
            for command in json.loads(output(program, "help", "-w", "json"))["commands"]:
                name = command["name"]
                index.append((f"[{name}](#{name.replace(' ', '-')})", prose(command["summary"])))
                sections += f"\n## {name}\n\n{help_of(program, name.split()[1:])}\n"
        self.check("commands.md", "src/cli/table.cc", COMMANDS + table("Index", ("command", "does"), index) + sections)

    def test_flags(self):
        described, sections = json.loads(output(METASTORE, "help", "-w", "json")), []
        for flag in described["commands"][0]["flags"]:
            if flag["begins_section"]:
                sections.append((flag["begins_section"], []))
            usage = f"--{flag['name']} {flag['value']}".strip()
            sections[-1][1].append((code(usage), code(flag["default"]), prose(flag["help"])))
        page = FLAGS + "".join(table(title, ("flag", "default", "meaning"), rows) for title, rows in sections)
        former = [(code("--" + flag["name"]),
                   prose(FORMER_EFFECTS[flag["effect"]].format_map(flag | {"to": flag["to"] and "=" + flag["to"]})))
                  for flag in described["former_flags"]]
        page += table("Former flags of etcd", ("flag", "effect"), former)
        self.check("flags.md", "src/cli/member_flags.h", page)

    def test_limits(self):
        lines = output(METASTORE, "--help-limits").splitlines()
        limits = sorted(re.fullmatch(r"(\w+) = (\d+) (\w+): (.*)", line).groups() for line in lines)
        self.assertLessEqual({*DEMANDS, *EFFECTS}, {name for name, *_ in limits})
        rows = [(code(name), amount(int(value), unit), DEMANDS.get(name, ""), prose(meaning) + EFFECTS.get(name, ""))
                for name, value, unit, meaning in limits]
        page = LIMITS + table("All limits", ("limit", "default", "peak demand", "meaning"), rows)
        self.check("limits.md", "src/core/base/limits.h", page)

    def test_metrics(self):
        families = sorted(re.findall(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n(\w.*)?", scrape(), re.MULTILINE))
        sections = {title: [] for title in METRIC_SECTIONS}
        for name, text, kind, sample in families:
            meaning, _, declared = text.partition(" Label: ")
            self.assertTrue(sample or declared, f"{name} has no sample, so its help must end in 'Label: NAME.'")
            labels = re.findall(r"\w+", declared) or [one for one in re.findall(r'(\w+)="', sample) if one != "le"]
            titles = [title for title, pattern in METRIC_SECTIONS.items() if re.match(pattern, name)]
            sections[titles[-1 if text.startswith("Always") else 0]].append(
                (code(name), kind, ", ".join(map(code, labels)), prose(meaning)))
        in_sources = {name for path in (ROOT / "src/server").rglob("*.cc") if not path.stem.endswith("_test")
                      for name in re.findall(r'"((?:etcd|metastore|grpc_server|process|os|promhttp)_\w+)"',
                                             path.read_text(encoding="utf-8"))}
        self.assertEqual(in_sources, {name for name, *_ in families}, "scrape() must reach every metric")
        self.check("metrics.md", "src/server/metrics/", METRICS + "".join(
            table(title, ("metric", "type", "labels", "meaning"), rows) for title, rows in sections.items()))
