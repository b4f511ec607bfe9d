"""Records the statements of an application, and reads what a test has found about them."""

import argparse
import json
import time
from dataclasses import dataclass, fields
from pathlib import Path

from clients import Traffic
from history import History
from truth import DEPLOYMENT_PAUSE_SECONDS, OBSERVED_SECONDS

RECORDED_CALLS = 3


@dataclass
class Finding:
    """An element of the field `queries` in a test's JSON report."""

    statement: str
    verdict: str
    cause: str | None
    ordinary_buffers: int | None
    busiest_buffers: int | None
    fix: str | None
    fixed_buffers: int | None

    @property
    def buffers(self) -> int:
        return max(self.ordinary_buffers or 0, self.busiest_buffers or 0)


def read_findings(directory: Path) -> list[Finding]:
    report = json.loads((directory / "report.json").read_text() or "{}")
    return [Finding(*(query[field.name] for field in fields(Finding))) for query in report.get("queries") or []]


def on_database(name: str) -> list[str]:
    """Returns the prefix of a command that uses another database of the primary's server."""
    return ["env", f"PGDATABASE={name}", f"DATABASE_URL=postgresql:///{name}"]


def record_queries(history: History, version: str, database: str) -> Path:
    """Runs a version under `foreshadow record` until it has answered its requests and run its background jobs."""
    output = history.directory / f"queries-{version}.sql"
    output.unlink(missing_ok=True)
    recorder = [*on_database(database), str(history.program), "record", f"--output={output}", "--"]

    with Traffic(history, history.application) as traffic:
        traffic.pause = DEPLOYMENT_PAUSE_SECONDS
        traffic.serve(version, recorder)
        end = time.monotonic() + history.application.settings.get("recorded_seconds", OBSERVED_SECONDS)
        traffic.wait_for_calls(RECORDED_CALLS)
        time.sleep(max(0, end - time.monotonic()))

    return output


def new_parser(part: str, description: str | None, applications: list[str]) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=f"scripts/releases/run {part}", description=description)
    parser.add_argument("application", nargs="?", choices=applications, help="by default all")
    parser.add_argument("--state", type=Path, help="directory of the databases and results; by default a new one")
    parser.add_argument("--program", type=Path, default="bin/foreshadow", help="the program to test")
    return parser
