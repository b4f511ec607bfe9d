"""Compares plan_changes with the plans that a history really had later."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from statistics import mode
from typing import Any, TypedDict

from history import History
from servers import execute, run_agent_with_traffic, select

SHAPE = ("Node Type", "Strategy", "Join Type", "Relation Name", "Index Name")

# The usual plan of each query's calls, by name.
Plans = dict[str, str]


class Outcome(TypedDict):
    """Describes a normalized statement, which several queries can share."""

    statement: str
    changed: bool  # in the real later state
    explained: bool  # on the instance, with today's real values
    flips_at: str | None


def explain(dsn: str, texts: list[str]) -> list[dict[str, Any]]:
    script = "\\echo ,\n".join(f"EXPLAIN (VERBOSE, FORMAT JSON) {text};\n" for text in texts)
    return [output[0] for output in json.loads(f"[{execute(dsn, script)}]")]


def format_shape(node: dict[str, Any]) -> str:
    children = ", ".join(map(format_shape, node.get("Plans", [])))
    return " ".join(node[key] for key in SHAPE if key in node) + f"({children})"


def read_plans(dsn: str, calls: dict[str, list[str]], now: datetime) -> Plans:
    bound = [text.replace("now()", f"'{now}'::timestamptz") for texts in calls.values() for text in texts]
    outputs = iter(explain(dsn, bound))
    return {name: mode(format_shape(next(outputs)["Plan"]) for _ in texts) for name, texts in calls.items()}


def group_by_statement(primary: str, calls: dict[str, list[str]]) -> dict[str, list[str]]:
    """Returns the names of the queries for each text in pg_stat_statements."""
    known = {row["queryid"]: row["query"] for row in select(primary, "SELECT queryid, query FROM pg_stat_statements")}
    groups: dict[str, list[str]] = {}
    for name, output in zip(calls, explain(primary, [texts[0] for texts in calls.values()]), strict=True):
        groups.setdefault(known[output["Query Identifier"]], []).append(name)
    return groups


def measure_plans(program: Path, history: History, cut: datetime, days: int) -> list[Outcome]:
    ahead = timedelta(days)
    now = datetime.now(UTC)
    primary = history.restore("app", cut, now - cut)
    calls = history.bind_queries(primary, "now()")
    today = read_plans(primary, calls, now)

    with run_agent_with_traffic(program, primary, calls) as agent:
        groups = group_by_statement(primary, calls)
        agent.approve(f"CREATE PREDICTIVE INSTANCE plans AT HORIZON '{days} days' WITH (fidelity = plan)")
        changes = select(agent.dsn("analyst"), "SELECT * FROM foreshadow.plan_changes('plans')")
        explained = read_plans(agent.dsn("analyst", "plans"), calls, now + ahead)

    future = history.restore("future", cut + ahead, now - cut)
    real = read_plans(future, history.bind_queries(future, f"'{now + ahead}'::timestamptz"), now + ahead)
    dates = {row["statement"]: row["flips_at"] for row in changes}
    return [
        Outcome(
            statement=statement,
            changed=any(real[name] != today[name] for name in names),
            explained=any(explained[name] != today[name] for name in names),
            flips_at=dates.get(statement),
        )
        for statement, names in groups.items()
    ]
