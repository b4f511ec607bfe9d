"""Tests each migration of an application's history, deploys it, and compares the verdict with the effects."""

import argparse
import itertools
import signal
import subprocess
import sys
import time
from pathlib import Path

from applications import Release, read_releases
from clients import Traffic
from deployment import INSTANCE, OWNER, Deployment
from outcomes import Outcome, print_summary
from results import WRONG_VERDICTS, Result
from squawk import run_squawk
from suite import state_directory, test_command
from truth import deploy
from versions import VersionedApplication

APPLICATIONS = ["directus", "mlflow", "prefect", "unleash"]
# The agent observes this many calls of each request before the first test.
OBSERVED_CALLS = 15
UPDATE_SECONDS = 300


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/releases/run history", description=__doc__)
    parser.add_argument("application", nargs="?", choices=APPLICATIONS, help="by default all")
    parser.add_argument("--first", type=int, default=1, help="number of the first migration to test")
    parser.add_argument("--last", type=int, help="number of the last migration to test")
    parser.add_argument("--releases", type=Path, help="file of bad releases to test instead of the history")
    parser.add_argument("--state", type=Path, help="new directory for the databases and results")
    parser.add_argument("--program", type=Path, default="bin/foreshadow", help="the program to test")
    parser.add_argument("--no-agent", action="store_true", help="only deploy, and record the effects")

    arguments = parser.parse_args()
    if arguments.releases and not arguments.application:
        parser.error("--releases needs an application")
    return arguments


class History(Deployment):
    """A deployment whose single instance follows the primary."""

    application: VersionedApplication

    def __init__(self, application: VersionedApplication, arguments: argparse.Namespace) -> None:
        super().__init__(application, arguments.program.resolve())
        self.arguments = arguments
        self.traffic = Traffic(self, application)
        self.results = self.directory / "results"
        self.outcomes: list[Outcome] = []

    def run_migrations(self) -> None:
        """Each version serves requests while the migrations of its successor are tested and deployed."""
        application = self.application
        numbers = itertools.count(1)
        for running, successor in itertools.pairwise(application.versions):
            applied = self.run(application.control("list", running)).split()
            pending = [name for name in self.run(application.control("list", successor)).split() if name not in applied]
            self.traffic.serve(running)

            for name, number in zip(pending, numbers, strict=False):
                command = application.control("migrate", successor, name)
                if number < self.arguments.first:
                    self.run(command, cwd=application.root)
                else:
                    self.test_and_deploy(f"{application.name}/{number:02}-{name}", command)

                if number == self.arguments.last:
                    return

    def test_and_deploy(self, name: str, command: list[str]) -> None:
        wait_seconds = self.wait_until_current()
        test = self.test(name, command)
        truth = deploy(self.traffic, command)
        self.record(Outcome(name, truth, test, wait_seconds))
        if "aborts" in truth.summary():
            raise SystemExit(f"{name} failed on the primary: {truth.output}")

    def run_releases(self, releases: list[Release]) -> None:
        """Tests the releases on the first version, and then deploys each to a separate copy of its database."""
        application = self.application
        self.traffic.serve(application.versions[0])
        tests = {release: self.test(release.name, application.stage(release)) for release in releases}
        if "agent" in self.processes:
            self.stop("agent")

        self.environment |= {"PGDATABASE": "trial", "DATABASE_URL": "postgresql:///trial"}
        for release, test in tests.items():
            self.traffic.close()
            self.query(
                "user=postgres dbname=postgres",
                "DROP DATABASE IF EXISTS trial WITH (FORCE)",
                f"CREATE DATABASE trial TEMPLATE {application.name} OWNER {OWNER} STRATEGY file_copy",
            )
            self.traffic.serve(application.versions[0])
            truth = deploy(self.traffic, application.stage(release))
            self.record(Outcome(release.name, truth, test, squawk=run_squawk(release.code, release.atomic)))

    def test(self, name: str, command: list[str]) -> Result | None:
        if self.arguments.no_agent:
            return None

        if "agent" not in self.processes:
            self.start_agent_and_instance()

        return test_command(self, command, self.results / Path(name).name)

    def start_agent_and_instance(self) -> None:
        self.start_agent()
        self.traffic.wait_for_calls(OBSERVED_CALLS)
        self.approve(f"CREATE PREDICTIVE INSTANCE {INSTANCE} WITH (follow = on)")
        self.approve(f"GRANT TEST ON PREDICTIVE INSTANCE {INSTANCE} TO {OWNER}")
        self.wait_for_instance()

    def wait_until_current(self) -> float:
        """Returns the seconds since the last deployment. `test --wait` would wait too, but not say for how long."""
        if "agent" not in self.processes:
            return 0

        deployed = self.outcomes[-1].truth.end
        while True:
            state = self.query(self.agent_dsn("alice"), "SELECT state, message FROM foreshadow.instance_updates")
            seconds = time.monotonic() - deployed
            if state.startswith("current|"):
                return seconds
            if seconds > UPDATE_SECONDS:
                raise SystemExit(f"the instance is not current after {seconds:.0f} s: {state}")
            time.sleep(0.5)

    def record(self, outcome: Outcome) -> None:
        self.outcomes.append(outcome)
        outcome.report(self.results / Path(outcome.name).name)


def main() -> int:
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    state = state_directory(arguments.state)

    runs: list[tuple[VersionedApplication, list[Release]]] = []
    for name in [arguments.application] if arguments.application else APPLICATIONS:
        if not arguments.releases:
            runs.append((VersionedApplication(state / "history", name), []))

        application = VersionedApplication(state / "bad", name)
        if arguments.releases:
            runs.append((application, read_releases(name, arguments.releases)))
        elif application.releases and not arguments.application:
            runs.append((application, application.releases))

    outcomes = {}
    is_complete = True
    for application, releases in runs:
        if application.directory.exists():
            raise SystemExit(f"a history cannot be resumed; remove {application.directory}")

        with History(application, arguments) as history, history.traffic:
            outcomes[str(application.directory.relative_to(state))] = history.outcomes
            try:
                history.start_primary()
                if releases:
                    history.run_releases(releases)
                else:
                    history.run_migrations()
            except (SystemExit, subprocess.SubprocessError) as error:
                print(f"{application.name} stopped early: {error}")
                is_complete = False

    is_partial = bool(arguments.application or arguments.first > 1 or arguments.last)
    status = 0 if arguments.no_agent else print_summary(outcomes, is_partial)
    return status if is_complete else WRONG_VERDICTS


if __name__ == "__main__":
    sys.exit(main())
