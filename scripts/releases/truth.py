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

# The observer's statements must not become part of the load.
OBSERVER = "user=postgres options='-c pg_stat_statements.track=none -c jit=off'"
# A lock must last this much longer than a second to be noticed reliably.
DEPLOYMENT_PAUSE_SECONDS = 0.25
# The effects are observed for at least this long, so that background jobs run.
OBSERVED_SECONDS = 5
# A statement is slower if its buffers per call exceed both limits. Unlike durations, they do not depend on the host.
SLOWER_FACTOR = 3
SLOWER_BUFFERS = 100
# These errors end by themselves. The second occurs once for each connection that has prepared the statement.
TRANSIENT_CAUSES = {"deadlock detected": "deadlocks", "cached plan must not change result type": "invalidates"}
ERROR_MESSAGE = r"ERROR:  (.*?)(?: at character \d+)?\n"

Rows = dict[str, dict[str, Any]]
Statements = dict[str, list[int]]  # the calls, buffers and rows of each text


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

    def compare_errors(self, before: set[str], since: set[str], clients: list[list[Call]], start: float) -> None:
        """Compares the errors in the server's log, which include those of background jobs, and the failed calls."""
        causes = {error: TRANSIENT_CAUSES.get(error, "breaks") for error in sorted(since - before)}
        self.harms += [f"{cause}: {error}" for error, cause in causes.items()]
        is_transient = bool(causes) and "breaks" not in causes.values()

        for calls in clients:
            earlier = [call for call in calls if call.start + call.seconds < start]
            later = calls[len(earlier) :]
            errors = [call.error for call in later if call.error]
            if earlier[-1].error:
                self.notes.append(f"{calls[0].request} failed before the migration")
            elif errors:
                findings = self.notes if is_transient else self.harms
                findings.append(f"breaks: {calls[0].request}, {len(errors)} of {len(later)} calls: {errors[0]}")

    def compare_buffers(self, baselines: list[Statements], start: Statements, end: Statements) -> None:
        baselines = [merge_batches(baseline) for baseline in baselines]
        start = merge_batches(start)
        for text, totals in merge_batches(end).items():
            earlier = start.get(text, [0, 0, 0])
            calls, buffers, rows = (total - part for total, part in zip(totals, earlier, strict=True))
            usual = [baseline[text] for baseline in baselines if text in baseline]
            if not usual or calls <= 0:
                continue

            old = max(expected_buffers(baseline, rows / calls) for baseline in usual)
            new = buffers / calls
            if new > SLOWER_FACTOR * old:
                findings = self.harms if new > old + SLOWER_BUFFERS else self.notes
                findings.append(f"slows: from {old:.0f} to {new:.0f} buffers per call: {' '.join(text.split())}")

    def compare_rows(self, table: str, is_read: bool, before: Rows, after: Rows) -> None:
        losses = Counter("deleted or hidden rows" for key in before if key not in after)
        for key in before.keys() & after.keys():
            # A dropped column is harmful only if a request fails.
            for column in before[key].keys() & after[key].keys():
                if is_lost(before[key][column], after[key][column]):
                    losses[f"values of {column}"] += 1

        findings = self.harms if is_read else self.notes
        for kind, count in losses.items():
            # The application itself can have changed one or two of a thousand rows.
            if count > len(before) / 500:
                findings.append(f"loses: {count} {kind} in {len(before)} rows of {table}")


def merge_batches(statements: Statements) -> Statements:
    """Adds up the statements that differ only in their number of VALUES rows, because each size is rare."""
    merged: Statements = {}
    for text, totals in statements.items():
        unnumbered = re.sub(r"\$\d+", "?", text)
        key = re.sub(r"(\([^()]*\))(, \1)+", r"\1", unnumbered)
        earlier = merged.get(key, [0, 0, 0])
        merged[key] = [total + part for total, part in zip(totals, earlier, strict=True)]

    return merged


def expected_buffers(baseline: list[int], rows_per_call: float) -> float:
    """A batch or a polling UPDATE reads more buffers when it has more rows to write, without being slower."""
    calls, buffers, rows = baseline
    usual_rows = max(1, rows / calls)
    return buffers / calls * max(1, rows_per_call / usual_rows)


def is_lost(old: object, new: object) -> bool:
    if old in (None, "", new):
        return False

    is_truncated = isinstance(old, str) and isinstance(new, str) and old.startswith(new)
    return new is None or is_truncated


def read_samples(traffic: Traffic, queries: str) -> dict[str, tuple[bool, Rows]]:
    """Reads the rows that the application's role can see. psql continues after an error, which omits that table."""
    # In the tables' counters, these scans would look like those of an unknown statement of the application.
    statements = ["SET track_counts = off", f"SET ROLE {traffic.role}", *queries.split("\n"), ""]
    command = ["psql", "-AtqX", OBSERVER, *(f"--command={statement}" for statement in statements)]
    output = subprocess.check_output(command, env=traffic.deployment.environment, stderr=subprocess.DEVNULL)
    return {table: (is_read, rows) for table, is_read, rows in map(json.loads, output.splitlines())}


def read_statements(traffic: Traffic) -> Statements:
    query = f"""SELECT coalesce(json_object_agg(query, totals), '{{}}')
                FROM (SELECT query, ARRAY[sum(calls), sum(shared_blks_hit + shared_blks_read), sum(rows)] AS totals
                      FROM pg_stat_statements WHERE userid = '{traffic.role}'::regrole GROUP BY query) texts"""
    statements: Statements = json.loads(traffic.deployment.query(OBSERVER, query))
    return statements


def find_messages(log: str, role: str, pattern: str) -> set[str]:
    """Searches the messages of the application's sessions. The log's prefix has the application name and the role."""
    return set(re.findall(rf"(?<!migration):{role} {pattern}", log))


def deploy(traffic: Traffic, command: list[str], baseline: Statements | None = None) -> Truth:
    """The baseline supplements the statistics of a database that has had few calls."""
    deployment = traffic.deployment
    traffic.pause = DEPLOYMENT_PAUSE_SECONDS
    queries = deployment.query(OBSERVER, (SOURCE / "samples.sql").read_text())
    before = read_samples(traffic, queries)
    traffic.wait_for_calls(1)
    baselines = [baseline or {}, read_statements(traffic)]

    with open(traffic.log, errors="replace") as log:
        log.seek(traffic.log_offset)
        log_before = log.read()
        start = time.monotonic()
        migration = deployment.capture(["env", "PGAPPNAME=migration", *command])
        truth = Truth(time.monotonic(), time.monotonic() - start, migration.stdout + migration.stderr)
        log_during = log.read()

        # The first calls also pay for loading the changed catalog.
        traffic.wait_for_calls(1)
        statements = read_statements(traffic)
        observed = time.monotonic() + OBSERVED_SECONDS
        after = read_samples(traffic, queries)
        if not migration.returncode:
            traffic.wait_for_calls(3)
            time.sleep(max(0, observed - time.monotonic()))
            truth.compare_buffers(baselines, statements, read_statements(traffic))

        traffic.pause = PAUSE_SECONDS
        log_since = log_during + log.read()

    if migration.returncode:
        truth.harms.append(f"aborts: exit status {migration.returncode}")
    if "ERROR:  deadlock detected" in log_during:
        truth.harms.append("deadlocks: the server canceled a transaction")
    if find_messages(log_during, traffic.role, r"LOG:  process \d+ still waiting"):
        waits = find_messages(log_since, traffic.role, r"LOG:  process \d+ acquired .* after (\d+)")
        truth.harms.append(f"blocks: a lock wait of at least {max(map(int, waits), default=1000)} ms")

    errors_before = find_messages(log_before, traffic.role, ERROR_MESSAGE)
    errors_since = find_messages(log_since, traffic.role, ERROR_MESSAGE)
    truth.compare_errors(errors_before, errors_since, [list(calls) for calls in traffic.calls], start)

    for table, (is_read, rows) in before.items():
        if table in after:
            truth.compare_rows(table, is_read, rows, after[table][1])
        else:
            truth.notes.append(f"{table} or its key can no longer be read")

    return truth
