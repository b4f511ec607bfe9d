"""Measures instances, their baselines and the product's own backtest at one cut of a history."""

import json
import re
from datetime import datetime, timedelta, timezone
from pathlib import Path
from statistics import fmean

from history import History
from servers import execute, run_agent, run_agent_with_traffic, select

SEEDS = (1, 2, 3)
MEASURES = ("rows", "buffers")
NOISE_PERIOD = timedelta(days=7)
# Instances derive these settings from their resources.
PLANNER = "SET jit = 0; SET max_parallel_workers_per_gather = 0; SET work_mem = 4096; SET effective_cache_size = '4GB';"

# The mean work of each query's calls, by name.
Work = dict[str, dict]


def measure_queries(history: History, dsn: str, now: datetime) -> Work:
    calls = history.bind_queries(dsn, f"'{now}'::timestamptz")
    explain = "EXPLAIN (ANALYZE, BUFFERS, TIMING OFF, FORMAT JSON) "
    script = "\\echo ,\n".join(f"{explain}{text};\n" for texts in calls.values() for text in texts)
    outputs = iter(json.loads(f"[{execute(dsn, PLANNER + script)}]"))

    work = {}
    for name, texts in calls.items():
        plans = [next(outputs)[0]["Plan"] for _ in texts]
        work[name] = {
            # A ratio needs a positive value, so all calls together count as at least one row.
            "rows": max(1, sum(plan["Actual Rows"] for plan in plans)) / len(plans),
            "buffers": max(1, fmean(plan["Shared Hit Blocks"] + plan["Shared Read Blocks"] for plan in plans)),
        }
    return work


def scale_factor(query: str, forecast: dict[str, dict]) -> float:
    """Returns the forecast growth of a query's largest table, or 1 for a page, a recent window or a normal parent."""
    if re.search(r"\bLIMIT\b|(>=?|BETWEEN) :now|(?<!:):(?!now|hot)\w", query, re.IGNORECASE):
        return 1

    tables = [forecast[word] for word in re.findall(r"\w+", query) if word in forecast]
    largest = max(tables, key=lambda table: table["now"], default=None)
    return largest["p50"] / largest["now"] if largest and largest["now"] else 1


def measure_instances(program: Path, history: History, cut: datetime, days: int) -> dict:
    ahead = timedelta(days)
    now = datetime.now(timezone.utc)
    primary = history.restore("app", cut, now - cut)

    seeds = []
    with run_agent(program, primary) as agent:
        forecast = agent.forecast_rows(days)
        for seed in SEEDS:
            agent.approve(f"CREATE PREDICTIVE INSTANCE seed{seed} AT HORIZON '{days} days' WITH (seed = {seed})")
            seeds.append(measure_queries(history, agent.dsn("analyst", f"seed{seed}"), now + ahead))

    result = {"seeds": seeds, "copy": measure_queries(history, primary, now), "scaled": {}}
    for name, work in result["copy"].items():
        factor = scale_factor(history.queries[name], forecast)
        result["scaled"][name] = {measure: factor * work[measure] for measure in MEASURES}

    for name, offset in (("real", ahead), ("later", ahead + NOISE_PERIOD)):
        result[name] = measure_queries(history, history.restore("future", cut + offset, now - cut), now + offset)
    return result


def run_backtest(program: Path, history: History, cut: datetime, days: int) -> list[dict]:
    """Installs an agent at the horizon, shows it the queries, and lets it predict that day from the cut."""
    today = cut + timedelta(days)
    primary = history.restore("app", today, datetime.now(timezone.utc) - today)
    with run_agent_with_traffic(program, primary, history.bind_queries(primary, "now()")) as agent:
        agent.approve(f"CREATE PREDICTIVE INSTANCE trial AT HORIZON '{days} days' WITH (backtest = on)")
        return select(agent.dsn("analyst"), "SELECT * FROM foreshadow.instance_backtests")
