"""`snapshot save --keep` and `undo` in the random drill. Under a fault they may fail, but they may not lie."""

import base64
import json
import subprocess
import time
from collections import Counter

from tests.drill.application import PREFIX, Application
from tests.drill.deployment import PATIENCE_SECONDS, Deployment, Stuck
from tests.drill.judge import Stored, misstated_keys
from tests.integration.servers import Server, etcdctl

KEPT = 2
UNDONE_KEYS = 100


def keys_in(response: str) -> Stored:
    return {base64.b64decode(one["key"]).decode(): (one["create_revision"], one["mod_revision"])
            for one in json.loads(response).get("kvs", [])}


class Tools:
    def __init__(self, site: Deployment, program: str, links: list[str]) -> None:
        self.site, self.program = site, program
        self.counts: Counter[str] = Counter()
        self.routes = [links, Application(site, "tools", "HAProxy").open_route(links, "")]
        self.backups = site.folder / "backups"
        self.backups.mkdir()

    def run(self, route: int, *words: str) -> subprocess.CompletedProcess[str]:
        endpoints = ",".join(f"https://{one}" for one in self.routes[route % len(self.routes)])
        done = subprocess.run([self.program, *words, f"--endpoints={endpoints}", "--cacert=both.pem", "--cert=root.pem",
                               "--key=root.key"], cwd=self.site.folder, capture_output=True, text=True, check=False,
                              timeout=4 * PATIENCE_SECONDS)
        with open(self.site.folder / "tools.log", "a", encoding="utf-8") as log:
            print(*words, f"gave {done.returncode}:", done.stdout[-500:], done.stderr, file=log)
        self.counts[f"{words[0]} {'failed' if done.returncode else 'succeeded'}"] += 1
        if done.returncode < 0:
            raise Stuck(f"{' '.join(words)} has crashed: {done.stderr}")
        return done

    def files(self) -> dict[int, str]:
        return {int(one.stem.rpartition("-r")[2]): str(one) for one in self.backups.glob("*.db")}

    def save(self, number: int) -> bool:
        acknowledged = self.site.revision()
        if self.run(number, "snapshot", "save", "backups/drill.db", f"--keep={KEPT}").returncode != 0:
            return False
        if max(files := self.files()) < acknowledged or len(files) > KEPT:
            raise Stuck(f"after revision {acknowledged}, snapshot save has left {sorted(files.values())}")
        return True

    def undo(self, number: int) -> None:
        """The watchers do not see these keys. Each must return by one write, and in its order."""
        prefix = f"/undo/{number}/"
        keys = [f"{prefix}{one:03}" for one in range(UNDONE_KEYS)]
        self.site.ctl("txn", stdin="\n" + "".join(f"put {key} v\n" for key in keys) + "\n\n")
        point = self.site.revision()
        self.site.ctl("del", "--prefix", prefix)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while (done := self.run(number, "undo", f"--prefix={prefix}", f"--revision={point}", "--apply")).returncode:
            if "compacted" in done.stderr:
                return
            if time.monotonic() > deadline:
                raise Stuck(f"undo: {done.stderr}")
        found = keys_in(self.site.ctl("get", "--prefix", prefix, "-w", "json"))
        if sorted(found, key=found.__getitem__) != keys or any(made != changed for made, changed in found.values()):
            raise Stuck(f"undo has reported success, and left {found}")

    def failures(self, stored: Stored) -> list[str]:
        """Restores the last file. `stored` has the cluster's keys."""
        if not self.files() and not self.save(1):
            return ["snapshot save fails without a fault"]
        revision, file = max(self.files().items())
        (self.site.folder / "restored").mkdir()
        member = Server(self.program, [], self.site.folder / "restored")
        subprocess.run([self.program, "snapshot", "restore", file, f"--data-dir={member.data_directory}",
                        f"--name={member.name}", f"--initial-advertise-peer-urls={member.peer_url}",
                        f"--initial-cluster={member.name}={member.peer_url}", "--bump-revision=0"],
                       check=True, capture_output=True)
        with member:
            status, response, error = etcdctl(member.endpoint, "get", "--prefix", PREFIX, "--user=app:first", "-wjson")
        if status != 0:
            return [f"the cluster from {file} does not serve: {error}"]
        if (found := json.loads(response)["header"]["revision"]) != revision:
            return [f"{file} has revision {found}"]
        wrong = misstated_keys(keys_in(response), revision, stored)
        return [f"{file} does not have the keys of its revision: {wrong[:5]}"] if wrong else []
