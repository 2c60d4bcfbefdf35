"""Installs the client libraries, and builds their programs."""

import fcntl
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
GO = ["go", "-C", str(HERE.parent / "bench" / "etcd")]
PIP = [[sys.executable, "-m", "venv", "venv"],
       ["venv/bin/python", "-m", "pip", "install", "--no-compile", "-r", "requirements.txt"]]
DOWNLOADS = {
    "go": [[*GO, "mod", "download"]],
    "java": [["mvn", "-B", "-q", "enforcer:enforce", "dependency:copy-dependencies"]],
    "node": [["npm", "install", "--ignore-scripts"]],
    "rust": [["cargo", "fetch"]],
    "python": PIP,
    "patroni": PIP,
}


def install(library: str, build: str) -> Path:
    """Returns a copy of the library's folder, which keeps downloads for the next run. A failed download is a skip."""
    folder, commands = Path(build, "tests/clients", library), DOWNLOADS[library]
    if not shutil.which(commands[0][0]):
        raise unittest.SkipTest(f"{commands[0][0]} is not installed")
    folder.mkdir(parents=True, exist_ok=True)
    sources = "".join(path.read_text() for path in sorted((HERE / library).glob("*.*")))
    # Another test may install or use the library at the same time.
    with open(folder / "installed", "a+", encoding="utf-8") as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)
        if (folder / "installed").read_text() != sources:
            stamp.truncate(0)
            # Maven would leave the jars of earlier versions on the class path.
            shutil.rmtree(folder / "target/dependency", ignore_errors=True)
            shutil.copytree(HERE / library, folder, dirs_exist_ok=True)
            for command in commands:
                done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
                if done.returncode != 0:
                    raise unittest.SkipTest("the library cannot be installed: " + (done.stdout + done.stderr)[-500:])
            stamp.write(sources)
    return folder


def drill_command(library: str, build: str) -> list[str]:
    if library == "websocket":
        return [sys.executable, str(HERE / library / "drill.py")]
    if library == "pick_first":
        java, *words = drill_command("java", build)
        return [java, f"-Dpolicy={library}", *words]
    folder = install(library, build)
    match library:
        case "go":
            subprocess.run([*GO, "build", "-o", folder / "drill", HERE / "go" / "drill.go"], check=True)
            return [f"{folder}/drill"]
        case "rust":
            subprocess.run(["cargo", "build", "--quiet", "--target-dir=target"], cwd=folder, check=True)
            return [f"{folder}/target/debug/drill"]
        case "java":
            return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Djava.io.tmpdir=.",
                    "-cp", f"{folder}/target/dependency/*", f"{folder}/Drill.java"]
        case "node":
            return ["node", f"{folder}/drill.js"]
    return [f"{folder}/venv/bin/python", f"{folder}/drill.py"]
