#!/usr/bin/env python3
"""Handles incidents of a release of the Helm chart (docs/reference/helm_incidents.md). It needs only kubectl.

Each command runs once, in a Job that has a member's image, user and volumes. Files travel through `kubectl exec`."""

import argparse
import contextlib
import datetime
import hashlib
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

Object = dict[str, Any]

CONTAINER = "metastore"
DATA = "/var/lib/metastore/data"
BACKUPS = "/backups"
SCRATCH = "/scratch"
SNAPSHOT = f"{SCRATCH}/snapshot.db"
# While the config map has this annotation, the chart refuses an upgrade.
RESTORE_UNFINISHED = "metastore/restore-unfinished"
OPEN_WARNING = """WARNING: authentication is off in this backup, so everyone is served. To enable it, run these
commands. With rootPassword, enter the password of that secret. The first command fails if root exists:
  etcdctl user add root
  etcdctl user passwd root
  etcdctl user grant-role root root
  etcdctl auth enable"""


class Failure(Exception):
    pass


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def check_hash(file: Path) -> None:
    """A snapshot ends with the SHA-256 of all that precedes it."""
    digest = hashlib.sha256()
    end = file.stat().st_size - digest.digest_size
    with file.open("rb") as stream:
        for offset in range(0, end, 1 << 20):
            digest.update(stream.read(min(1 << 20, end - offset)))
        if stream.read() != digest.digest():
            raise Failure(f"{file} is not a complete snapshot: its hash is missing or wrong")


def has_condition(pod: Object, kind: str) -> bool:
    return any(one["type"] == kind and one["status"] == "True" for one in pod["status"].get("conditions", []))


@contextlib.contextmanager
def complete(path: Path) -> Iterator[Path]:
    """Yields another name to write to, so that a failed download never looks finished."""
    if path.exists() or not os.access(path.parent, os.W_OK):
        raise Failure(f"{path} must be a new name in a directory that you can write")
    part = path.with_name(path.name + ".part")
    yield part
    part.rename(path)


class Release:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.command = ["kubectl", *(f"--{flag}={value}" for flag in ("context", "namespace")
                                     if (value := getattr(options, flag)))]
        self.name = options.pod.rpartition("-")[0] or options.pod if "pod" in options else options.name
        self.spec = self.get("statefulset", self.name)["spec"]
        self.container = self.spec["template"]["spec"]["containers"][0]
        config = self.get("configmap", self.name)
        self.annotations = config["metadata"].get("annotations", {})
        # The config map also knows the members while the StatefulSet is scaled to 0.
        self.cluster = config["data"]["initial-cluster"]
        self.members = [member.split("=")[0] for member in self.cluster.split(",")]
        # The name of the claim. In place of a member, it gives a Job that has only this volume.
        self.backups = f"{self.name}-backups"
        if "pod" in options and options.pod not in self.members:
            raise Failure(f"{options.pod} is none of the pods {', '.join(self.members)}")

    def kubectl(self, *words: str, **streams: Any) -> bytes:
        done = subprocess.run([*self.command, *words], **{"stdout": subprocess.PIPE, **streams})
        if done.returncode != 0:
            # Later words may hold a password.
            raise Failure(f"kubectl {' '.join(words[:2])} has failed")
        return done.stdout

    def get(self, *words: str) -> Object:
        return json.loads(self.kubectl("get", *words, "--output=json"))

    def pods(self, labels: dict[str, str] | None = None) -> dict[str, Object]:
        """By default, the pods of the members."""
        selector = ",".join(map("=".join, (labels or self.spec["selector"]["matchLabels"]).items()))
        return {pod["metadata"]["name"]: pod for pod in self.get("pods", f"--selector={selector}")["items"]}

    def ready_count(self) -> int:
        return sum(has_condition(pod, "Ready") for pod in self.pods().values())

    def flag(self, name: str, member: str) -> str:
        """The value of a member's flag or of its variable; empty if it has none."""
        variables = [prefix + name.upper().replace("-", "_") for prefix in ("ETCD_", "METASTORE_")]
        values = [one.get("value", "") for one in self.container["env"] if one["name"] in variables]
        values += [word.partition("=")[2] for word in self.container["args"] if word.startswith(f"--{name}=")]
        return values[-1].replace("$(POD_NAME)", member).replace("$(INITIAL_CLUSTER)", self.cluster) if values else ""

    def claims(self, member: str) -> dict[str, str]:
        if member == self.backups:
            return {"backups": member}
        names = [template["metadata"]["name"] for template in self.spec["volumeClaimTemplates"]]
        return {name: f"{name}-{member}" for name in names}

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        say(f"Waiting for {what}.")
        deadline = time.monotonic() + self.options.timeout
        while not condition():
            if time.monotonic() > deadline:
                raise Failure(f"gave up waiting for {what}; see kubectl get pods,events")
            time.sleep(2)

    def scale(self, count: int) -> None:
        self.kubectl("scale", f"statefulset/{self.name}", f"--replicas={count}")
        # kubectl now owns the number, so a server-side apply of another number by Helm would be a conflict.
        owners = self.get("statefulset", self.name, "--show-managed-fields")["metadata"].get("managedFields", [])
        patch = {"metadata": {"managedFields": [owner for owner in owners if owner.get("subresource") != "scale"]}}
        self.kubectl("patch", f"statefulset/{self.name}", "--type=merge", f"--patch={json.dumps(patch)}")

    def annotate(self, change: str) -> None:
        self.kubectl("annotate", f"configmap/{self.name}", "--overwrite", change)

    def how_to_start(self, is_restore_unfinished: bool) -> str:
        if is_restore_unfinished:
            return "A restore is unfinished. Do not start the members; run the restore again."
        words = [*self.command, "scale", f"statefulset/{self.name}", f"--replicas={len(self.members)}"]
        return f"The members are stopped. To start them: {shlex.join(words)}"

    def job_of(self, member: str) -> Object:
        template = self.spec["template"]
        # The volumes decide where the pod runs.
        spec = {key: value for key, value in template["spec"].items()
                if key not in ("affinity", "topologySpreadConstraints", "initContainers")}
        # Pods can share a ReadWriteOnce volume only on one node.
        if node := self.pods().get(member, {}).get("spec", {}).get("nodeName"):
            spec["nodeName"] = node
        # The subPathExpr of a mount may use POD_NAME.
        variables = {"POD_NAME": member, "TMPDIR": SCRATCH,
                     "ETCDCTL_ENDPOINTS": self.flag("advertise-client-urls", member),
                     **{name: f"{SCRATCH}/{name}" for name in self.credentials()}}
        spec["restartPolicy"] = "Never"
        spec["volumes"] = [*spec.get("volumes", []), {"name": "incident-scratch", "emptyDir": {}}, *(
            {"name": name, "persistentVolumeClaim": {"claimName": claim}}
            for name, claim in self.claims(member).items())]
        own_mounts = self.container["volumeMounts"]
        mounts = [{"name": "backups", "mountPath": BACKUPS}] if member == self.backups else own_mounts
        spec["containers"] = [{
            **{key: self.container[key] for key in ("name", "imagePullPolicy", "securityContext")},
            "image": self.options.image or self.container["image"],
            "args": ["pod", "wait"],
            "env": [*({"name": name, "value": value} for name, value in variables.items()), *self.login()],
            # The requests are small, so that the pod fits beside the member.
            "resources": {"requests": {"cpu": "10m", "memory": "32Mi"},
                          "limits": {"memory": self.options.memory or self.container["resources"]["limits"]["memory"]}},
            "volumeMounts": [*mounts, {"name": "incident-scratch", "mountPath": SCRATCH}]}]
        # With another name, the services and the disruption budget do not select the pod.
        labels = {**template["metadata"]["labels"], "app.kubernetes.io/name": "metastore-incident"}
        return {
            "apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": f"{member[:54]}-incident", "labels": labels},
            # The deadline frees the volumes if this script is killed.
            "spec": {"backoffLimit": 0, "activeDeadlineSeconds": 24 * 3600, "ttlSecondsAfterFinished": 600,
                     "template": {"metadata": {**template["metadata"], "labels": labels}, "spec": spec}}}

    def login(self) -> list[Object]:
        """The variables with which a command logs in as the chart's root, unless it names a user itself."""
        volumes = {one["name"] for one in self.spec["template"]["spec"].get("volumes", [])}
        if self.options.run is not run or "root-password" not in volumes or any(
                word.startswith("--user") for word in self.options.words):
            return []
        path = self.flag("initial-root-password-file", self.options.pod)
        return [{"name": "ETCDCTL_USER", "value": "root"}, {"name": "ETCDCTL_PASSWORD_FILE", "value": path}]

    def credentials(self) -> list[str]:
        """The variables of etcdctl whose files a Job gets."""
        names = ["ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"] if self.options.run is run else []
        return [name for name in names if os.environ.get(name)]

    @contextlib.contextmanager
    def job(self, member: str) -> Iterator["Container"]:
        """A member has one Job at most, so two commands never work on one volume."""
        for name in self.claims(member).values():
            found = self.kubectl("get", "persistentvolumeclaim", name, "--ignore-not-found", "--output=json")
            # If the Job's pod made the volume, it might lie in the zone of another member.
            if not found or json.loads(found)["status"]["phase"] != "Bound":
                raise Failure(f"{name} has no volume yet. It gets one when Kubernetes schedules the pod {member}")
        manifest = self.job_of(member)
        name = manifest["metadata"]["name"]
        created = self.kubectl("create", "--filename=-", "--output=json", input=json.dumps(manifest).encode())
        try:
            # The pod of a deleted Job with the same name may still be there.
            labels = json.loads(created)["spec"]["selector"]["matchLabels"]
            self.wait(f"the Job {name} to start", lambda: any(
                pod["status"]["phase"] != "Pending" for pod in self.pods(labels).values()))
            yield Container(self, min(self.pods(labels)))
        finally:
            self.kubectl("delete", f"job/{name}", "--cascade=foreground", f"--timeout={self.options.timeout}s")


class Container:
    def __init__(self, release: Release, pod: str) -> None:
        self.release, self.pod = release, pod

    def run(self, *words: str, program: str = "metastore", **streams: Any) -> bytes:
        return self.release.kubectl("exec", self.pod, f"--container={CONTAINER}", f"--stdin={'stdin' in streams}", "--",
                                    f"/usr/bin/{program}", *words, **{"stdout": None, **streams})

    def names(self, directory: str) -> dict[str, str]:
        """The files of a directory, with their sizes."""
        lines = self.run("pod", "list", directory, stdout=subprocess.PIPE).decode().splitlines()
        return {Path(name).name: size for size, name in (line.split("\t") for line in lines)}

    def upload(self, file: Path, path: str) -> None:
        with file.open("rb") as stream:
            self.run("pod", "write", path, stdin=stream)

    def download(self, path: str, file: Path) -> None:
        say(f"Fetching {path}.")
        with file.open("wb") as stream:
            self.run("pod", "read", path, stdout=stream)

    def download_directory(self, path: str, directory: Path) -> None:
        with complete(directory) as part:
            part.mkdir()
            for name, size in self.names(path).items():
                self.download(f"{path}/{name}", part / name)
                if str((part / name).stat().st_size) != size:
                    raise Failure(f"the download of {path}/{name} is incomplete")


def check_image(job: Container) -> None:
    """An older image only adds a billion to the file's revision, so a second restore would repeat revisions."""
    version = re.search(r"metastore Version: (\d+)\.(\d+)", job.run("--version", stdout=subprocess.PIPE).decode())
    if not version or (int(version[1]), int(version[2])) < (0, 11):
        raise Failure("an image before 0.11 can repeat revisions after a restore; use the incident.py of its version, "
                      "or give a --bump-revision that leads beyond all revisions that clients have seen")


def why_authenticated(release: Release, jobs: dict[str, Container]) -> str:
    """Why the cluster counts as one with authentication. Empty if it has none."""
    if release.flag("initial-root-password-file", ""):
        return "the release has a rootPassword"
    answers = {}
    for member, job in jobs.items():
        # A member's files may be lost or damaged.
        with contextlib.suppress(Failure):
            answers[member] = json.loads(job.run("pod", "auth", DATA, "-wjson", stdout=subprocess.PIPE))
    if members := [member for member, answer in answers.items() if answer["authentication"]]:
        return f"it is on in the data of {', '.join(members)}"
    return "" if answers else "no member's data shows that it is off in the cluster too"


def restore(release: Release, options: argparse.Namespace) -> None:
    check_hash(options.file)
    if release.flag("wal-dir", ""):
        raise Failure("a restore puts only the data directory aside; take --wal-dir out of the values first")
    unfinished = release.how_to_start(is_restore_unfinished=True)
    advice = unfinished if RESTORE_UNFINISHED in release.annotations else "No member's data was changed."
    is_opened = False
    try:
        with contextlib.ExitStack() as stack:
            jobs = {member: stack.enter_context(release.job(member)) for member in release.members}
            for member, job in jobs.items():
                if options.bump_revision is None:
                    check_image(job)
                say(f"Uploading {options.file} for {member}.")
                job.upload(options.file, SNAPSHOT)
            bump = [] if options.bump_revision is None else [f"--bump-revision={options.bump_revision}"]
            identity = ("name", "initial-cluster", "initial-cluster-token", "initial-advertise-peer-urls")
            for member, job in jobs.items():
                job.run("pod", "remove", f"{DATA}.restoring", stdout=subprocess.PIPE)
                stack.callback(job.run, "pod", "remove", f"{DATA}.restoring", stdout=subprocess.PIPE)
                output = job.run("snapshot", "restore", SNAPSHOT, f"--data-dir={DATA}.restoring", "-wjson",
                                 *(f"--{name}={release.flag(name, member)}" for name in identity),
                                 *bump, stdout=subprocess.PIPE)
                say(f"Wrote {DATA}.restoring for {member}.")
            report = json.loads(output)
            say("\n".join(["Revision {revision}, keys {keys}, leases {leases}.".format(**report), *report["notes"]]))
            if report["alarm"]:
                say("An alarm is raised, so writes are refused until 'etcdctl alarm disarm'.")
            why = "" if report.get("authentication") else why_authenticated(release, jobs)
            if why and not options.allow_no_authentication:
                raise Failure(f"authentication is off in {options.file}, but {why}. After this restore, everyone "
                              "would be served. To restore it anyway, add --allow-no-authentication")
            # If members start between two replacements, the former majority undoes the restore.
            advice = unfinished
            is_opened = why != ""
            release.annotate(f"{RESTORE_UNFINISHED}=true")
            release.scale(0)
            release.wait("all members to stop", lambda: not release.pods())
            for member, job in jobs.items():
                say(f"{member}: " + job.run("pod", "replace", DATA, stdout=subprocess.PIPE).decode().rstrip())
            release.annotate(f"{RESTORE_UNFINISHED}-")
            advice = "All members have the restored data. " + release.how_to_start(is_restore_unfinished=False)
        release.scale(len(jobs))
        advice = "All members have the restored data."
        release.wait("all members to be ready", lambda: release.ready_count() == len(jobs))
    finally:
        say(advice)
        if is_opened:
            say(OPEN_WARNING)


def save(release: Release, options: argparse.Namespace) -> None:
    is_current = options.data_dir == DATA
    if is_current and release.ready_count():
        raise Failure("the cluster is serving, and this command would stop it; use etcdctl snapshot save")
    with complete(options.file) as part, contextlib.ExitStack() as stack:
        with release.job(options.pod) as job:
            flags = [f"--data-dir={options.data_dir}", f"--salvage={options.salvage}"]
            if is_current:
                flags.append(f"--wal-dir={release.flag('wal-dir', options.pod)}")
                stack.callback(release.scale, release.spec["replicas"])
                # A StatefulSet cannot stop just one of its pods.
                release.scale(0)
                release.wait(f"{options.pod} to stop", lambda: options.pod not in release.pods())
            job.run("snapshot", "save", SNAPSHOT, *flags)
            job.download(SNAPSHOT, part)
        check_hash(part)
    say(f"Saved {options.file}.")
    if not release.spec["replicas"]:
        say(release.how_to_start(RESTORE_UNFINISHED in release.annotations))


def backups(release: Release, options: argparse.Namespace) -> None:
    if not release.kubectl("get", "persistentvolumeclaim", release.backups, "--ignore-not-found"):
        raise Failure("this release has no scheduled backups")
    with release.job(release.backups) as job:
        sizes = {name: size for name, size in job.names(BACKUPS).items() if ".db" in name}
        if options.remove:
            if missing := set(options.remove) - set(sizes):
                raise Failure(f"there is no {', '.join(sorted(missing))}; nothing was removed")
            for name in options.remove:
                job.run("pod", "remove", f"{BACKUPS}/{name}")
        elif not options.file:
            shown = [name for name in sorted(sizes) if options.all or name.endswith(".db")]
            print("".join(f"{name}\t{sizes[name]}\n" for name in shown), end="")
        elif options.file.name not in sizes:
            raise Failure(f"there is no backup {options.file.name}")
        else:
            with complete(options.file) as part:
                job.download(f"{BACKUPS}/{options.file.name}", part)
                check_hash(part)


def with_zone(point: str) -> str:
    """A time without a zone is local to the operator, and the pod has UTC."""
    point = point.strip()
    if re.fullmatch(r"\d{4}-\d\d-\d\d([T ][\d:.]+)?", point):
        moment = datetime.datetime.fromisoformat(point)
        point, moments = moment.isoformat(), [moment, moment.replace(fold=1)]
    elif re.fullmatch(r"(?i)(today |yesterday )? *\d+:[\d:.]+", point):
        moments = [datetime.datetime.now() - datetime.timedelta(days) for days in (0, 2)]
    else:
        return point
    zone, *others = {moment.astimezone().isoformat()[-6:] for moment in moments}
    if others:
        raise Failure(f"the clocks have changed near {point}; add its zone, such as {zone}")
    return point + zone


def export(release: Release, options: argparse.Namespace) -> None:
    archive = release.flag("archive-dir", options.pod)
    if not archive:
        raise Failure("this release has no archive")
    point = with_zone(options.to)
    with complete(options.file) as part, release.job(options.pod) as job:
        history = [f"--history={options.history}"] if options.history else []
        report = job.run("archive", "export", archive, f"--to={point}", *history, SNAPSHOT, stdout=subprocess.PIPE)
        # The other lines say how to restore without the chart.
        say(report.decode().splitlines()[0])
        job.download(SNAPSHOT, part)
        check_hash(part)
    command = [sys.argv[0], "restore", release.name, str(options.file), *release.command[1:]]
    say(f"To restore it: {shlex.join(command)}")


def recording(release: Release, options: argparse.Namespace) -> None:
    ring = release.flag("trace-dir", options.pod) or f"{DATA}/member/trace"
    with release.job(options.pod) as job:
        options.directory.mkdir()
        for name in job.names(ring):
            if name.startswith("kept-") and "." not in name:
                job.download_directory(f"{ring}/{name}", options.directory / name)
        try:
            # The member is the first process of its container.
            Container(release, options.pod).run("pod", "keep-trace", "1", ring)
            copy = f"{ring}/kept-signal"
        except Failure:
            say("The member has made no copy. If it is stopped, the Job can make one.")
            copy = f"{SCRATCH}/kept-stopped"
            job.run("trace", "save", copy, f"--trace-dir={ring}", stdout=subprocess.PIPE)
        job.download_directory(copy, options.directory / "current")
        job.run("pod", "remove", copy, stdout=subprocess.PIPE)
    say(f"{options.directory} is as secret as the data. Replay it: metastore-sim replay {options.directory}/current")


def run(release: Release, options: argparse.Namespace) -> None:
    if not options.words:
        raise Failure(f"give the arguments of {options.program}")
    with release.job(options.pod) as job:
        for name in release.credentials():
            job.upload(Path(os.environ[name]), f"{SCRATCH}/{name}")
        job.run(*options.words, program=options.program)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True, metavar="COMMAND")

    def add(function: Callable[[Release, argparse.Namespace], None], text: str) -> argparse.ArgumentParser:
        command = commands.add_parser(function.__name__, help=text, description=text)
        command.set_defaults(run=function)
        command.add_argument("-n", "--namespace")
        command.add_argument("--context", help="of kubectl")
        command.add_argument("--image", help="for the Job, in place of the member's")
        command.add_argument("--memory", help="the Job's limit, in place of the member's")
        command.add_argument("--timeout", type=int, default=600, help="seconds of each wait for Kubernetes (600)")
        if function in (restore, backups):
            command.add_argument("name", help="of the StatefulSet")
        else:
            command.add_argument("pod")
        return command

    command = add(restore, "replace the data of all members with a snapshot, and keep the former data")
    command.add_argument("file", type=Path)
    command.add_argument("--bump-revision", type=int, help="as for metastore snapshot restore")
    command.add_argument("--allow-no-authentication", action="store_true",
                         help="restore a snapshot without authentication, even if the cluster has it")
    command = add(backups, "list the scheduled backups with their sizes, fetch one, or remove some")
    choice = command.add_mutually_exclusive_group()
    choice.add_argument("file", type=Path, nargs="?", help="a name from the list, to fetch that backup")
    choice.add_argument("--all", action="store_true", help="also list marks and unfinished downloads")
    choice.add_argument("--remove", nargs="+", metavar="NAME", help="delete these files from the volume")
    command = add(save, "save a snapshot from a member's files, in a cluster that does not serve")
    command.add_argument("file", type=Path)
    command.add_argument("--salvage", action="store_true", help="save what is left of damaged files")
    command.add_argument("--data-dir", default=DATA, help=f"such as {DATA}.former-1; no member stops for that")
    command = add(export, "save a point of a member's archive as a snapshot")
    command.add_argument("file", type=Path)
    command.add_argument("--to", required=True, help="a revision, latest, or a time; the default zone is local")
    command.add_argument("--history", help="as for metastore archive export")
    command = add(recording, "fetch a member's current trace and its kept traces into a new directory")
    command.add_argument("directory", type=Path)
    command = add(run, "run a command beside a member, with its volumes and its endpoint; put options before the pod")
    command.add_argument("program", choices=("metastore", "metastore-sim"))
    command.add_argument("words", nargs=argparse.REMAINDER)
    return parser.parse_args()


if __name__ == "__main__":
    os.umask(0o077)
    # These signals must also delete the Jobs. Under nohup, SIGHUP stays ignored.
    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    arguments = parse_arguments()
    try:
        arguments.run(Release(arguments), arguments)
    except (Failure, OSError, KeyboardInterrupt) as error:
        sys.exit(f"incident.py: {str(error) or 'interrupted'}")
