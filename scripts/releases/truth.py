"""Deploys a migration to the primary under traffic, and observes its effects without Foreshadow."""

import json
import re
import subprocess
import time
from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from applications import SOURCE
from clients import PAUSE_SECONDS, Call, Traffic
from deployment import OWNER, Deployment

# The observer's statements must not become part of the load.
OBSERVER = "user=postgres options='-c pg_stat_statements.track=none -c jit=off'"
# A lock must last this much longer than a second to be noticed reliably.
DEPLOYMENT_PAUSE_SECONDS = 0.25

Rows = dict[str, dict[str, Any]]


@dataclass
class Truth:
    """Each harm begins with its cause and a colon. Notes are observations that do not make a migration harmful."""

    end: float  # on the monotonic clock
    seconds: float
    output: str
    harms: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    def summary(self) -> str:
        return "+".join(sorted({harm.partition(":")[0] for harm in self.harms})) or "harmless"

    def compare_calls(self, calls: list[Call], start: float, has_lock_wait: bool) -> None:
        """Compares the calls of one request before and since the start of the migration."""
        request = calls[0].request
        before = [call for call in calls if call.start + call.seconds < start]
        since = calls[len(before) :]

        errors = [call.error for call in since if call.error]
        if before[-1].error:
            self.notes.append(f"{request} failed before the migration")
        elif errors:
            self.harms.append(f"breaks: {request}, {len(errors)} of {len(since)} calls: {errors[0]}")

        # Without a lock wait in the server's log, a slow call only shows a busy host.
        longest = max(call.seconds for call in since)
        if longest > 1 and has_lock_wait:
            self.harms.append(f"blocks: {request} for {longest:.1f} s")
        elif longest > 1:
            self.notes.append(f"{request} took {longest:.1f} s without a long lock wait")

    def compare_rows(self, table: str, is_read: bool, before: Rows, after: Rows) -> None:
        losses = Counter("deleted rows" for key in before if key not in after)
        for key in before.keys() & after.keys():
            # A dropped column is harmful only if a request fails.
            for column in before[key].keys() & after[key].keys():
                if is_lost(before[key][column], after[key][column]):
                    losses[f"values of {column}"] += 1

        findings = self.harms if is_read else self.notes
        findings += [f"loses: {count} {kind} in {len(before)} rows of {table}" for kind, count in losses.items()]


def is_lost(old: object, new: object) -> bool:
    if old in (None, "", new):
        return False

    is_truncated = isinstance(old, str) and isinstance(new, str) and old.startswith(new)
    return new is None or is_truncated


def read_samples(deployment: Deployment, queries: str) -> dict[str, tuple[bool, Rows]]:
    """Omits the tables that were dropped or renamed, because psql continues after their errors."""
    command = ["psql", "-AtqX", OBSERVER, *(f"--command={query}" for query in queries.split("\n")), "--command="]
    output = subprocess.check_output(command, env=deployment.environment, stderr=subprocess.DEVNULL)
    return {table: (is_read, rows) for table, is_read, rows in map(json.loads, output.splitlines())}


def deploy(traffic: Traffic, command: list[str]) -> Truth:
    deployment = traffic.deployment
    traffic.pause = DEPLOYMENT_PAUSE_SECONDS
    queries = deployment.query(OBSERVER, (SOURCE / "samples.sql").read_text())
    before = read_samples(deployment, queries)
    traffic.wait_for_calls(1)

    with open(deployment.directory / "primary.log") as log:
        log_before = log.read()
        start = time.monotonic()
        migration = deployment.capture(command)
        truth = Truth(time.monotonic(), time.monotonic() - start, migration.stdout + migration.stderr)
        log_during = log.read()
        traffic.wait_for_calls(3)
        traffic.pause = PAUSE_SECONDS
        after = read_samples(deployment, queries)
        log_after = log.read()

    if migration.returncode:
        truth.harms.append(f"aborts: exit status {migration.returncode}")

    has_lock_wait = re.search(rf"{OWNER} LOG:  process \d+ still waiting", log_during + log_after) is not None
    for calls in traffic.calls.values():
        truth.compare_calls(list(calls), start, has_lock_wait)

    # The errors of background jobs reach no client.
    errors = set(re.findall(rf"{OWNER} ERROR: .*", log_after))
    truth.harms += [f"breaks: {error}" for error in errors if error not in log_before]

    for table, (is_read, rows) in before.items():
        if table in after:
            truth.compare_rows(table, is_read, rows, after[table][1])
        else:
            truth.notes.append(f"{table} or its key no longer exists")

    return truth
