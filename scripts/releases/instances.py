"""Runs each application on an instance 90 days ahead and on a plain copy, and compares their errors."""

import json
import re
import shutil
import signal
import subprocess
import sys
from collections import Counter
from typing import Any

import tomllib
from applications import HyperKitty, Redmine
from clients import Client
from deployment import INSTANCE, OWNER, Deployment
from history import APPLICATIONS
from queries import new_parser, on_database
from results import Row, print_table
from suite import state_directory
from truth import ERROR_MESSAGE
from versions import VersionedApplication

PACKAGED = {"hyperkitty": HyperKitty, "redmine": Redmine}
NEWEST_ROWS = 20
SERVER = "user=postgres dbname=postgres options=--client_min_messages=warning"
REPORTS = [
    "SELECT 'message: ' || coalesce(nullif(message, ''), 'none') FROM foreshadow.instances",
    """SELECT kind || ': ' || object || ' ' || detail FROM foreshadow.instance_differences
       WHERE kind IN ('broken rule', 'not grown')""",
    """SELECT relation || ': ' || source_rows || ' rows, gained ' || (actual_rows - source_rows)
       FROM foreshadow.instance_reports WHERE check_name = 'rows' AND source_rows >= 1000 ORDER BY relation""",
]


class Comparison(Deployment):
    """The application runs on the databases `plain` and `future`, so the primary's rows never change."""

    def create_databases(self) -> None:
        self.query(SERVER, "DROP DATABASE IF EXISTS plain", "DROP DATABASE IF EXISTS future")
        self.query(SERVER, f"CREATE DATABASE plain TEMPLATE {self.application.name} OWNER {OWNER} STRATEGY file_copy")
        self.query(SERVER, f"CREATE DATABASE future OWNER {OWNER}")

        # Each run builds a new instance, because the program may have changed.
        shutil.rmtree(self.directory / "dev", ignore_errors=True)
        self.query(SERVER, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
        self.start_agent()
        self.approve(f"CREATE PREDICTIVE INSTANCE {INSTANCE} AT HORIZON '90 days' WITH (clock = application)")
        self.wait_for_instance()
        print(self.query(self.agent_dsn("alice"), *REPORTS))

        dump = self.directory / "instance.dump"
        self.run(["pg_dump", "-Fc", "-Z0", f"--file={dump}", f"{self.agent_dsn(OWNER)} dbname={INSTANCE}"])
        self.stop("agent")
        self.run(["pg_restore", "--username=postgres", "--dbname=future", "--jobs=2", dump])
        self.query("user=postgres dbname=future", "ANALYZE")
        dump.unlink()

    def read_rows(self, database: str, query: str) -> list[dict[str, str]]:
        lines = self.query(f"dbname={database}", f"SELECT to_json(r) FROM ({query} LIMIT {NEWEST_ROWS}) r")
        return [json.loads(line, parse_int=str) for line in lines.splitlines()]

    def count_generated(self, query: str) -> int:
        """Returns how many of the instance's newest keys do not exist on the primary."""
        keys = {row["key"] for row in self.read_rows("future", query)}
        return len(keys - set(self.query(f"user={OWNER}", f"SELECT key FROM ({query}) r").splitlines()))

    def find_errors(self, database: str, subjects: dict[str, Any]) -> Counter[str]:
        """Counts the failed requests, and the errors in PostgreSQL's log, which include those of background jobs."""
        application = self.application
        client = Client(application.settings if isinstance(application, VersionedApplication) else {})
        calls = [
            ([request] if isinstance(request, str) else request, row)
            for subject in subjects.values()
            for row in self.read_rows(database, subject["rows"])
            for request in subject["requests"]
        ]
        log = self.directory / "primary.log"
        offset = log.stat().st_size

        self.spawn(database, [*on_database(database), *application.server, str(client.port)], application.root)
        client.wait_for_server(self, ["GET /"])
        failures = [(call, row) for steps, row in calls if (call := client.send(steps, row)).error]
        self.stop(database)

        messages = re.findall(f":{OWNER} {ERROR_MESSAGE}", log.read_bytes()[offset:].decode(errors="replace"))
        errors = Counter([f"{call.request}: {call.error.partition(':')[0]}" for call, _ in failures] + messages)
        print(f"{database}: {len(calls)} requests, {len(failures)} failed, {len(messages)} errors in the log")
        for error, count in errors.items():
            print(f"  {count} times: {error}")

        details = "".join(f"{call.request} {row}: {call.error}\n" for call, row in failures)
        (self.directory / f"{database}-failures.log").write_text(details)
        return errors

    def compare(self) -> list[Row]:
        name = self.application.name
        subjects = tomllib.loads((self.application.source / "instances.toml").read_text())
        self.start_primary()
        for path in self.application.source.glob("instances.sql"):
            self.query(f"user={OWNER}", path.read_text())
        self.create_databases()

        goals = []
        for table, subject in subjects.items():
            count = self.count_generated(subject["rows"])
            goals.append((f"{name}: generated rows of {table}", str(count), str(NEWEST_ROWS), count == NEWEST_ROWS))

        plain = self.find_errors("plain", subjects)
        future = self.find_errors("future", subjects)
        new = sum(count for error, count in future.items() if error not in plain)
        goals.append((f"{name}: errors that the plain copy lacks", str(new), "0", new == 0))

        # A request that always fails would test nothing.
        goals.append((f"{name}: errors on the plain copy", str(plain.total()), "0", not plain))
        return goals


def main() -> int:
    names = [*APPLICATIONS, *PACKAGED]
    arguments = new_parser("instances", __doc__, names).parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    state = state_directory(arguments.state) / "instances"

    goals = []
    for name in [arguments.application] if arguments.application else names:
        print(f"\nstarting {name}")
        application = PACKAGED[name](state) if name in PACKAGED else VersionedApplication(state, name)
        with Comparison(application, arguments.program.resolve()) as comparison:
            try:
                goals += comparison.compare()
            except (SystemExit, subprocess.SubprocessError) as error:
                goals.append((f"{name}: run", str(error), "complete", False))

    return print_table(goals, [])


if __name__ == "__main__":
    sys.exit(main())
