"""Downloads public data, and converts event logs and git repositories to histories."""

import csv
import gzip
import hashlib
import shutil
import subprocess
import urllib.request
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path
from xml.etree import ElementTree

LOGS = "ERamaM/PredictiveMonitoringDatasets/raw/0190735ef440cb444111fee45d469feb31a5d1bc/raw_datasets"
M4 = "Mcompetitions/M4-methods/raw/6c1067e5a57161249b17289a565178dc7a3fb3ca/Dataset"
# The path and SHA-256 checksum of each file.
FILES = {
    "helpdesk": (f"{LOGS}/Helpdesk.xes.gz", "25382c2dff4ff2dbaf54cd58b25943bddf79d12ef4f416c2568aa73066c78092"),
    "sepsis": (f"{LOGS}/SEPSIS.xes.gz", "1a8c8b91088dec44d3afc406d373968e9b47c4bbe643c8349ac0d32d96257190"),
    "m4-train": (f"{M4}/Train/Hourly-train.csv", "ea59b7783573c49077a835ab6465c7d66f1474783360f310988a9a737fbca62f"),
    "m4-test": (f"{M4}/Test/Hourly-test.csv", "71a57fccb15e534d973626ada4fb87febf789e9317715b7cc6dd3b5f90db6f42"),
}
REPOSITORIES = {"redis": ("redis/redis", "4f8cdc2a1ea53e42955af758aabffee67cb455dd")}
# The status to which an activity leads, by its first word. Other activities leave the status unchanged.
STATUSES = {
    "helpdesk": {"Take": "active", "Wait": "waiting", "Resolve": "resolved", "Closed": "closed"},
    "sepsis": {"Admission": "active", "Release": "closed", "Return": "returned"},
}


@dataclass
class Sources:
    cache: Path
    mirror: str

    def download(self, name: str) -> Path:
        path, checksum = FILES[name]
        target = self.cache / checksum
        if target.exists() and hashlib.sha256(target.read_bytes()).hexdigest() == checksum:
            return target

        url = f"{self.mirror}/{path}"
        try:
            with urllib.request.urlopen(url, timeout=60) as response:
                content = response.read()
        except OSError as error:
            raise SystemExit(f"could not download {url}: {error}; see --mirror and --histories") from error

        if hashlib.sha256(content).hexdigest() != checksum:
            raise SystemExit(f"{url} does not have the SHA-256 checksum {checksum}")
        target.write_bytes(content)
        return target

    def make_public_history(self, name: str) -> Path:
        if name in STATUSES:
            return self.write_history(name, "events", read_event_log(self.download(name), STATUSES[name]))

        path, commit = REPOSITORIES[name]
        clone = self.cache / commit
        if not clone.exists():
            subprocess.check_call(["git", "clone", "--bare", "--filter=blob:none", f"{self.mirror}/{path}", clone])
        return self.write_history(name, "commits", read_commit_log(clone, commit))

    def write_history(self, name: str, template: str, tables: dict[str, list[tuple]]) -> Path:
        directory = self.cache / template / name
        shutil.copytree(Path(__file__).parent / template, directory, dirs_exist_ok=True)
        for table, rows in tables.items():
            with gzip.open(directory / f"{table}.csv.gz", "wt", encoding="utf-8", newline="") as output:
                csv.writer(output).writerows([[table], *((key, *row) for key, row in enumerate(rows, 1))])
        return directory


def assign_key(keys: dict[str, int], name: str) -> int:
    return keys.setdefault(name, len(keys) + 1)


def read_event_log(path: Path, statuses: dict[str, str]) -> dict[str, list[tuple]]:
    """Reads a compressed XES file."""
    log = []
    for case, trace in enumerate(ElementTree.fromstring(gzip.decompress(path.read_bytes())).iter("trace")):
        for event in trace.iter("event"):
            fields = {field.attrib["key"]: field.attrib["value"] for field in event}
            worker = fields.get("org:resource") or fields["org:group"]
            log.append((datetime.fromisoformat(fields["time:timestamp"]), str(case), worker, fields["concept:name"]))

    cases, events, case_keys, worker_keys = [], [], {}, {}
    for at, case, worker, activity in sorted(log, key=lambda event: event[0]):
        if case not in case_keys:
            cases.append((at,))
        status = statuses.get(activity.split()[0])
        events.append((assign_key(case_keys, case), assign_key(worker_keys, worker), activity, status, at))
    return {"cases": cases, "events": events}


def read_commit_log(repository: Path, revision: str) -> dict[str, list[tuple]]:
    """Keeps no names, paths or messages."""
    command = ["git", "-C", repository, "log", "--no-merges", "--no-renames", "--name-status", "--format=%x00%ct %ae"]
    log = subprocess.check_output([*command, revision, "--"], encoding="utf-8", errors="replace").split("\0")[1:]

    commits, changes, author_keys, file_keys = [], [], {}, {}
    for entry in sorted(reversed(log), key=lambda entry: int(entry.split()[0])):
        header, *files = filter(None, entry.split("\n"))
        seconds, _, author = header.partition(" ")
        at = datetime.fromtimestamp(int(seconds), timezone.utc)
        commits.append((assign_key(author_keys, author), at))
        for kind, path in (line.split("\t", 1) for line in files):
            changes.append((len(commits), assign_key(file_keys, path), kind, at))
    return {"commits": commits, "changes": changes}
