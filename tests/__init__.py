"""The tests and their tools. `tests/run.py` runs each script of this package."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
RUN = ROOT / "tests/run.py"
