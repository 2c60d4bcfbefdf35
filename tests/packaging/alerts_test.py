"""The alert rules. `Rules` takes seconds. `RealPrometheus` waits for the rules' own durations, so it is run by hand."""

import contextlib
import json
import re
import shutil
import subprocess
import time
import unittest
from pathlib import Path

from tests import ROOT
from tests.integration.authority import Authority
from tests.integration.checker import Checker
from tests.integration.http_client import HttpClient
from tests.integration.servers import HOST, Cluster, free_ports
from tests.leftovers import temporary_directory
from tests.options import METASTORE, SIMULATOR
from tests.waiting import wait_until

RULES = Path(ROOT, "packaging/helm/metastore/alerts.yaml")
ALERTS = re.findall(r"- alert: MetaStore(\w+)", RULES.read_text())
PROGRAMS = Path(ROOT, "build/prometheus/usr/bin")
STARTED_LONG_AGO = {"process_start_time_seconds": "-9000x99"}
# The alert, series with a sample a minute, the minutes at which it fires, and those at which no alert fires.
CASES = [
    ("MemoryNearlyFull", {"metastore_memory_store_bytes": "79x9 81x9 50",
                          "metastore_memory_store_limit_bytes": "100x20"}, [12], [9, 11, 20]),
    ("MemoryFull", {"metastore_memory_full": "0 1 0"}, [1], [0, 2]),
    ("PrefixNearlyFull", {'metastore_prefix_quota_used_ratio,rule="1"': "0.79x9 0.8x9 0.5"}, [12], [9, 11, 20]),
    ("ArchiveLagging", {"metastore_archive_lag_seconds": "5x9 65+60x9 0"}, [15], [9, 14, 20]),
    ("ArchiveFailing", {"metastore_archive_failing": "0 1 0 1 1 0"}, [4], [1, 3, 5]),
    ("ArchiveFailing", {"metastore_archive_failing": "0x3", "metastore_archive_name_in_use": "0 1 1 0"}, [2], [1, 3]),
    ("ArchiveGap", {"metastore_archive_gaps_total": "1x9 2x80", **STARTED_LONG_AGO}, [10, 60], [9, 75]),
    # After a second crash, the counter has the same value as before.
    ("ArchiveGap", {"metastore_archive_gaps_total": "1x90", "process_start_time_seconds": "-9000x9 600x80"},
     [10, 60], [9, 75]),
    ("ArchiveGap", {"metastore_archive_gaps_total": "0x9", "process_start_time_seconds": "0x9"}, [], [5]),
    ("ReplacementStuck", {'metastore_replacement,stage="adding"': "1x7 0x22",
                          'metastore_replacement,stage="catching_up"': "0x7 1x12 0x9"}, [15], [14, 25]),
    ("ReplacementStuck", {'metastore_replacement,stage="waiting"': "1x7 stale 1x9"}, [15], [14]),
    ("ScrubFailed", {"metastore_scrub_failed": "0 1 0"}, [1], [0, 2]),
    ("DataDiffers", {"metastore_data_differs": "0 1 0"}, [1], [0, 2]),
    ("LoopNearCeiling", {"metastore_loop_busy_seconds_total": "0+45x19 900+57x19 2040+6x9"}, [35], [19, 28, 45]),
    ("CertificateExpiring", {"metastore_certificate_expiry_timestamp_seconds": f"{14 * 86_400 + 300}x9 9000000"},
     [6], [4, 10]),
    ("CertificateExpiring", {"metastore_certificate_expiry_timestamp_seconds": "60x9"}, [5], []),
    ("SickMember", {"metastore_sends_clients_away": "0 1 0"}, [1], [0, 2]),
    ("SickMember", {"metastore_sends_clients_away": "0x30",
                    'metastore_health_actions_total,action="hand_over"': "0x4 1x25"}, [5, 15], [4, 25]),
    ("AuthenticationOff", {"metastore_root_password_unused": "0 1x3 0"}, [3], [2, 5]),
    ("GuaranteeViolated", {'metastore_checker_violations_total,oracle="kv/members-agree"': "0 1 0"}, [1], [0, 2]),
    ("CheckerStopped", {"metastore_checker_updated_timestamp_seconds": "0+60x9 540x19 1800"}, [20], [9, 19, 30]),
    ("CheckerStopped", {"metastore_checker_covered_timestamp_seconds": "0+60x9 540x19 1800"}, [25], [9, 24, 30]),
    ("CheckerStopped", {"metastore_checker_lag_seconds": "1x9 700x9 0"}, [15], [14, 20]),
    ("CheckerStopped", {"metastore_checker_skipped_seconds_total": "5x9 5+60x19 1145x19"}, [25], [9, 45]),
]


def promtool_case(alert, series, firing, quiet):
    inputs = [{"series": re.sub(r"(\w+)(.*)", r'\1{job="store",instance="one"\2}', name), "values": values}
              for name, values in series.items()]
    sample = {"labels": f'{{alertname="MetaStore{alert}",instance="one"}}', "value": 1}
    checks = [{"expr": 'count by (alertname, instance) (ALERTS{alertstate="firing"})', "eval_time": f"{minute}m",
               "exp_samples": [sample] if minute in firing else []} for minute in firing + quiet]
    return {"name": alert, "interval": "1m", "input_series": inputs, "promql_expr_test": checks}


def program(name):
    if not (PROGRAMS / name).exists():
        raise unittest.SkipTest(f"it needs {PROGRAMS / name}")
    return PROGRAMS / name


class Rules(unittest.TestCase):
    def test_each_alert_fires_and_resolves_in_time(self):
        self.assertEqual(set(ALERTS), {alert for alert, _, firing, _ in CASES if firing})
        file = Path(self.enterContext(temporary_directory()), "cases.json")
        file.write_text(json.dumps({"rule_files": [str(RULES)], "tests": [promtool_case(*case) for case in CASES]}))
        subprocess.run([program("promtool"), "test", "rules", file], check=True)

    def test_each_alert_is_documented_and_links_to_a_section_of_the_runbook(self):
        headings = re.findall(r"^## (.*)", Path(ROOT, "docs/operating/incidents.md").read_text(), re.MULTILINE)
        links = re.findall(r"runbook_url: docs/operating/incidents.md#(.*)", RULES.read_text())
        for alert, link in zip(ALERTS, links, strict=True):
            self.assertIn(link, [heading.lower().replace(" ", "-") for heading in headings])
            self.assertIn(f"[MetaStore{alert}](incidents.md#{link})",
                          Path(ROOT, "docs/operating/monitoring.md").read_text())

    def test_a_member_has_every_metric_that_the_rules_read(self):
        authority = Authority(self.enterContext(temporary_directory()))
        authority.issue("peer")
        flags = ["--archive-dir=archive", "--prefix-quotas=/*/=25%", *authority.flags("peer", "--peer-")]
        with Cluster(METASTORE, 1, flags, peer_scheme="https") as cluster:
            page = HttpClient(self, cluster.members[0].endpoint).request("GET", "/metrics")[1].decode()
            checker = Checker(SIMULATOR, cluster.members[0].data_directory, cluster.members[0].directory)
            checker.finish()
            page += checker.metrics_path.read_text()
        read = set(re.findall(r"\b(?:metastore|process|etcd)_\w+", RULES.read_text()))
        self.assertEqual(set(), read - set(re.findall(r"^\w+", page, re.MULTILINE)))


class RealPrometheus(unittest.TestCase):
    def start_prometheus(self, members):
        folder = Path(self.enterContext(temporary_directory()))
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "5s", "evaluation_interval": "5s"}, "rule_files": [str(RULES)],
            "scrape_configs": [{"job_name": "etcd", "static_configs": [
                {"targets": [member.endpoint], "labels": {"instance": member.name}} for member in members]}]}))
        self.address = f"{HOST}:{free_ports(1)[0]}"
        prometheus = self.enterContext(subprocess.Popen([
            program("prometheus"), f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data",
            f"--web.listen-address={self.address}", "--log.level=warn"]))
        self.addCleanup(prometheus.terminate)

        def scrapes_all():
            with contextlib.suppress(OSError, ValueError):
                return len(self.query("up%3D%3D1")) == len(members)
        wait_until(scrapes_all, 600)

    def query(self, expression):
        body = HttpClient(self, self.address).request("GET", f"/api/v1/query?query={expression}")[1]
        return [series["metric"] for series in json.loads(body)["data"]["result"]]

    def firing(self):
        return {(one["alertname"].removeprefix("MetaStore"), one["instance"])
                for one in self.query("ALERTS") if one["alertstate"] == "firing"}

    def test_it_is_quiet_in_good_times_and_fires_for_three_incidents(self):
        cluster = self.enterContext(Cluster(METASTORE, arguments=[
            "--archive-dir=archive", "--auto-rejoin", "--memory-limit=64MiB"]))
        one, two, three = cluster.members
        self.start_prometheus(cluster.members)
        client = HttpClient(self, three.endpoint)
        for second in range(180):
            client.put_all([f"key/{second}"])
            if second == 60:
                one.terminate()
                one.start()
            time.sleep(1)
        self.assertEqual([], self.query("ALERTS[1h]"), "no alert was even pending")

        def expect(alert, member):
            began = time.monotonic()
            wait_until(lambda: time.sleep(1) or (alert, member.name) in self.firing(), 600)
            print(f"{alert} after {time.monotonic() - began:.0f} s; firing: {sorted(self.firing())}", flush=True)

        for file in Path(one.directory, "archive").iterdir():
            file.unlink()
        expect("ArchiveGap", one)

        shutil.rmtree(Path(two.directory, "archive"))
        Path(two.directory, "archive").touch()
        client.put_all(["not archived"])
        expect("ArchiveFailing", two)

        def filled():
            page = client.request("GET", "/metrics")[1].decode()
            used, limit = re.findall(r"^metastore_memory_store_(?:limit_)?bytes (.*)", page, re.MULTILINE)
            return float(used) / float(limit)
        revision = 0
        while filled() < 0.85:
            revision = client.put_all([f"{revision}/{number}/" + "k" * 1000 for number in range(100)])
        expect("MemoryNearlyFull", three)
        self.assertEqual({"MemoryNearlyFull"}, {alert for alert, name in self.firing() if name == three.name})
        client.put_all(["the alert comes while writes still succeed"])
