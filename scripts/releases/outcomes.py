"""Compares the verdicts of a history with what happened on the primary."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from results import Result, Row, print_table, time_goal
from truth import Truth


@dataclass
class Outcome:
    name: str
    truth: Truth
    test: Result | None  # None without an agent
    wait_seconds: float = 0  # from the previous deployment until the instance was current
    squawk: list[str] | None = None  # the rules that a bad release violates; None for a real migration
    code: str = ""  # the text of a generated migration

    @property
    def passed(self) -> bool:
        return self.test is not None and self.test.verdict == "pass"

    def __str__(self) -> str:
        line = f"{self.name}: {self.truth.summary()} in {self.truth.seconds:.1f} s"
        if self.squawk is not None:
            line += f" | squawk: {', '.join(self.squawk) or 'pass'}"
        if self.test:
            line += f" | {self.test.verdict} | current after {self.wait_seconds:.0f} s"
            line += f" | {self.test.overhead:.0f} s beyond | {' '.join(self.test.reason.split())[:300]}"
        return line

    def report(self, directory: Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "outcome.json").write_text(json.dumps(asdict(self), indent=2))
        print(self)


def print_summary(histories: dict[str, list[Outcome]], is_partial: bool) -> int:
    """Prints the wrong verdicts and a table. Returns the exit status."""
    outcomes = [outcome for history in histories.values() for outcome in history]
    real = [outcome for outcome in outcomes if outcome.squawk is None]
    bad = [outcome for outcome in outcomes if outcome.squawk is not None]
    for outcome in real:
        if outcome.passed == bool(outcome.truth.harms):
            print(f"unexpected: {outcome}")

    finished = [outcome.test is not None and outcome.test.verdict != "error" for outcome in outcomes]
    rows = [("tests with a verdict", fraction(finished), "all", bool(finished) and all(finished))]
    if not is_partial:
        rows.append(("consecutive real migrations", str(len(real)), "at least 60", len(real) >= 60))
    if real:
        harmless = [outcome.passed for outcome in real if not outcome.truth.harms]
        harmful = [outcome.passed for outcome in real if outcome.truth.harms]
        rows.append(("harmless migrations that pass", fraction(harmless), "95%", sum(harmless) >= 0.95 * len(harmless)))
        rows.append(("harmful migrations that pass", fraction(harmful), "0", not any(harmful)))
    if bad:
        passes = [outcome.passed for outcome in bad]
        measured = f"{fraction(passes)}; squawk: {fraction([not outcome.squawk for outcome in bad])}"
        rows.append(("bad releases that pass", measured, "at most 1", sum(passes) <= 1))

    return print_table(rows, time_goals(histories))


def time_goals(groups: dict[str, list[Outcome]]) -> list[Row]:
    rows = []
    for name, outcomes in groups.items():
        rows += time_goal(name, [outcome.test.overhead for outcome in outcomes if outcome.test])

    return rows


def fraction(conditions: list[bool]) -> str:
    return f"{sum(conditions)} of {len(conditions)}"
