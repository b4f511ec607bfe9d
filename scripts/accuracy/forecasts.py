"""Measures forecasts of load, growth and key dates."""

import csv
import time
from bisect import bisect
from datetime import datetime
from pathlib import Path
from statistics import fmean

from history import History
from servers import execute, recreate_database, run, run_agent, select

DAY = 86400
LINE_DAYS = 91
ORIGINS = 8
MAX_ROWS = 10_000
MIN_GROWTH = 20


def read_series(path: Path) -> dict[str, list[float]]:
    rows = csv.reader(path.read_text().splitlines()[1:])
    return {name: [float(cell) for cell in cells if cell] for name, *cells in rows}


def measure_load(program: Path, train: Path, test: Path) -> dict[str, dict[str, float]]:
    """Scores hourly series by the definitions of the M4 competition."""
    past, future = read_series(train), read_series(test)
    scales = {name: fmean(abs(a - b) for a, b in zip(values, values[24:])) for name, values in past.items()}

    model, baseline = [], []
    for point in csv.DictReader(run(program, "forecast", "--input", train, "--horizon=48").splitlines()):
        name, step = point["id"], int(point["h"]) - 1
        real = future[name][step]
        for scores, value in ((model, float(point["mean"])), (baseline, past[name][step % 24 - 24])):
            error = abs(value - real)
            scores.append({"smape": 200 * error / (abs(value) + abs(real)), "mase": error / scales[name]})
        model[-1]["coverage"] = float(point["lo"]) <= real <= float(point["hi"])

    return {name: {key: fmean(score[key] for score in scores) for key in scores[0]}
            for name, scores in (("Foreshadow", model), ("repeating the last day", baseline))}


def measure_growth(program: Path, history: History, cut: datetime, days: int) -> list[dict]:
    """Forecasts each table's inserts from origins up to the cut. Each key really runs out at the horizon."""
    primary = recreate_database(history.server, "app")
    outcomes = {}
    for arrivals in history.arrivals:
        times = arrivals[::len(arrivals) // MAX_ROWS + 1]
        for origin in (cut.timestamp() - n * days * DAY for n in range(ORIGINS)):
            earlier, rows, real = (bisect(times, origin + offset * DAY) for offset in (-LINE_DAYS, 0, days))
            if not earlier or real - rows < MIN_GROWTH:
                continue

            table = f"origin{len(outcomes)}"
            outcomes[table] = {"rows": rows, "real": real, "line": rows + (rows - earlier) * days / LINE_DAYS}
            execute(primary, f"""CREATE TABLE {table} (
                  id int GENERATED ALWAYS AS IDENTITY (MAXVALUE {real}) PRIMARY KEY, created_at timestamptz NOT NULL);
                INSERT INTO {table} (created_at)
                  SELECT to_timestamp(unnest(ARRAY{times[:rows]}) + {time.time() - origin});
                ANALYZE {table}""")

    if not outcomes:
        return []

    with run_agent(program, primary) as agent:
        forecast = agent.forecast_rows(days)
        limits = select(agent.dsn(), f"""SELECT object, date_part('epoch', p10 - now()) / {days * DAY} AS early,
                date_part('epoch', p50 - now()) / {days * DAY} AS median
            FROM foreshadow.limits_forecast WHERE limit_kind = 'integer_key' ORDER BY run_id""")

    keys = {limit["object"].split(".")[1]: limit for limit in limits}
    return [outcome | forecast[table] | keys[table] for table, outcome in outcomes.items()]
