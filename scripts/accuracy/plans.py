"""Compares plan_changes with the plans that a history really had later."""

import json
from datetime import UTC, datetime, timedelta
from itertools import product
from pathlib import Path
from statistics import mode
from typing import Any, TypedDict

from history import History
from servers import Agent, execute, run_agent_with_traffic, select

CUTS = (0.025, 0.05, 0.1, 0.2, 0.4)  # shares of the rows; few plans change unless tables grow severalfold
LAST_SHARE = 0.95  # ends a horizon early, because an event log thins out at its end
MIN_AGE = timedelta(28)
MAX_DAYS = 365
SAMPLES = 5  # runs of ANALYZE on each real state
SHAPE = ("Node Type", "Strategy", "Join Type", "Relation Name", "Index Name")

# The usual plan of each query's calls, by name.
Plans = dict[str, str]


class Prediction(TypedDict):
    """Holds what one instance shows for a statement."""

    alarm: str | None  # the column "what", if flips_at has a date
    explained: bool  # EXPLAIN with today's real values shows another plan


class Outcome(TypedDict):
    """Describes a normalized statement, which several queries can share."""

    statement: str
    changed: bool  # in the real later state, for most pairs of ANALYZE's samples
    unanimous: bool  # all pairs agree
    forecast: Prediction
    true_counts: Prediction  # of an instance with the real later row counts; it only explains errors


def explain(dsn: str, texts: list[str]) -> list[dict[str, Any]]:
    script = "\\echo ,\n".join(f"EXPLAIN (VERBOSE, FORMAT JSON) {text};\n" for text in texts)
    return [output[0] for output in json.loads(f"[{execute(dsn, script)}]")]


def format_shape(node: dict[str, Any]) -> str:
    children = ", ".join(map(format_shape, node.get("Plans", [])))
    return " ".join(node[key] for key in SHAPE if key in node) + f"({children})"


def format_clock(now: datetime) -> str:
    """Replaces now(). Unlike a constant, the second cast has the cost of that call, which can decide between plans."""
    return f"'{now}'::timestamp::timestamptz"


def read_plans(dsn: str, calls: dict[str, list[str]], now: datetime) -> Plans:
    bound = [text.replace("now()", format_clock(now)) for texts in calls.values() for text in texts]
    outputs = iter(explain(dsn, bound))
    return {name: mode(format_shape(next(outputs)["Plan"]) for _ in texts) for name, texts in calls.items()}


def group_by_statement(primary: str, calls: dict[str, list[str]]) -> dict[str, list[str]]:
    """Returns the names of the queries for each text in pg_stat_statements."""
    known = {row["queryid"]: row["query"] for row in select(primary, "SELECT queryid, query FROM pg_stat_statements")}
    groups: dict[str, list[str]] = {}
    for name, output in zip(calls, explain(primary, [texts[0] for texts in calls.values()]), strict=True):
        groups.setdefault(known[output["Query Identifier"]], []).append(name)
    return groups


def choose_periods(history: History) -> list[tuple[datetime, int]]:
    """Returns each cut, with its horizon in days."""
    earliest = history.date_at(0) + MIN_AGE
    end = history.date_at(LAST_SHARE)
    cuts = sorted({cut for cut in map(history.date_at, CUTS) if earliest <= cut < end})
    return [(cut, min(MAX_DAYS, (end - cut).days)) for cut in cuts]


def sample_plans(dsn: str, calls: dict[str, list[str]], now: datetime) -> dict[str, list[str]]:
    """Returns each query's usual plan after each of several runs of ANALYZE."""
    samples = []
    for _ in range(SAMPLES):
        execute(dsn, f"ANALYZE {', '.join(list_tables(dsn))}")
        samples.append(read_plans(dsn, calls, now))
    return {name: [sample[name] for sample in samples] for name in calls}


def list_tables(dsn: str) -> list[str]:
    return execute(dsn, "SELECT quote_ident(tablename) FROM pg_tables WHERE schemaname = 'public'").splitlines()


def format_volume(dsn: str) -> str:
    return ", ".join(f"{table}={execute(dsn, f'SELECT count(*) FROM {table}')}" for table in list_tables(dsn))


def measure_plans(program: Path, history: History, cut: datetime, days: int) -> list[Outcome]:
    now = datetime.now(UTC)
    horizon = now + timedelta(days)
    future = history.restore("future", cut + timedelta(days), now - cut)
    later = sample_plans(future, history.bind_queries(future, format_clock(horizon)), horizon)

    primary = history.restore("app", cut, now - cut)
    calls = history.bind_queries(primary, "now()")
    today = sample_plans(primary, calls, now)

    def predict(agent: Agent, instance: str, options: str) -> dict[str, Prediction]:
        agent.approve(f"CREATE PREDICTIVE INSTANCE {instance} AT HORIZON '{days} days' WITH ({options})")
        changes = select(agent.dsn("analyst"), f"SELECT * FROM foreshadow.plan_changes('{instance}')")
        alarms = {row["statement"]: row["what"] for row in changes if row["flips_at"]}
        plans = read_plans(agent.dsn("analyst", instance), calls, horizon)
        return {
            text: Prediction(alarm=alarms.get(text), explained=any(plans[name] != mode(today[name]) for name in names))
            for text, names in groups.items()
        }

    with run_agent_with_traffic(program, primary, calls) as agent:
        groups = group_by_statement(primary, calls)
        forecast = predict(agent, "plans", "fidelity = plan")
        true_counts = predict(agent, "counted", f"fidelity = plan, volume = '{format_volume(future)}'")

    outcomes = []
    for text, names in groups.items():
        votes = [any(today[name][i] != later[name][j] for name in names) for i, j in product(range(SAMPLES), repeat=2)]
        outcomes.append(Outcome(statement=text, changed=mode(votes), unanimous=len(set(votes)) == 1,
                                forecast=forecast[text], true_counts=true_counts[text]))
    return outcomes
