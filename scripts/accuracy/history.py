"""Reads a history in the format of README.md, and restores its state at any time."""

import gzip
import re
from datetime import datetime, timedelta, timezone
from functools import cached_property
from pathlib import Path

from servers import execute, recreate_database, run, select

COLUMNS = "information_schema.columns WHERE table_schema = 'public'"


class History:
    def __init__(self, directory: Path, server: str) -> None:
        self.directory = directory
        self.server = server
        self.values = self.read_blocks("values")
        self.queries = self.read_blocks("query")
        if not self.queries:
            raise SystemExit(f"{directory}/queries.sql contains no query")

    def read_blocks(self, kind: str) -> dict[str, str]:
        blocks = (self.directory / "queries.sql").read_text().split(f"-- {kind}: ")[1:]
        return dict(re.split(r";\s*$", block, flags=re.MULTILINE)[0].split("\n", 1) for block in blocks)

    @cached_property
    def dsn(self) -> str:
        """The database with the whole history, which is loaded on first use."""
        dsn = recreate_database(self.server, "history")
        execute(dsn, """CREATE SCHEMA state;
            CREATE FUNCTION cut() RETURNS timestamptz STABLE RETURN current_setting('history.cut')::timestamptz""")
        execute(dsn, (self.directory / "history.sql").read_text())

        for path in self.directory.glob("*.csv.gz"):
            copy = f"COPY {path.name.removesuffix('.csv.gz')} FROM STDIN CSV HEADER"
            run("psql", "-X", dsn, "-c", copy, "-c", "ANALYZE", "-vON_ERROR_STOP=1",
                text=gzip.decompress(path.read_bytes()).decode())
        return dsn

    @cached_property
    def arrivals(self) -> list[list[int]]:
        """The sorted creation times of each table, in seconds since 1970."""
        tables = execute(self.dsn, f"SELECT table_name FROM {COLUMNS} AND column_name = 'created_at' ORDER BY 1")
        query = "SELECT date_part('epoch', created_at)::bigint FROM {} ORDER BY 1"
        return [list(map(int, execute(self.dsn, query.format(table)).split())) for table in tables.split()]

    def date_at(self, share: float) -> datetime:
        """Returns the day on which the largest table reached a share of its rows."""
        times = max(self.arrivals, key=len)
        reached = datetime.fromtimestamp(times[int(share * (len(times) - 1))], timezone.utc)
        return reached.replace(hour=0, minute=0, second=0)

    def restore(self, database: str, cut: datetime, shift: timedelta) -> str:
        """Creates a database with the state at the cut, in which shift is added to all times."""
        dsn = recreate_database(self.server, database)
        tables, _, constraints = (self.directory / "schema.sql").read_text().partition("-- after the rows")
        execute(dsn, tables)

        addition = f" + make_interval(secs => {shift.total_seconds()})"
        for table in select(dsn, f"""SELECT quote_ident(table_name) AS name, string_agg(concat(quote_ident(column_name),
                CASE udt_name WHEN 'timestamptz' THEN '{addition}' END), ',' ORDER BY ordinal_position) AS columns
                FROM {COLUMNS} GROUP BY 1"""):
            rows = execute(self.dsn, f"""SET history.cut = '{cut}';
                COPY (SELECT {table['columns']} FROM state.{table['name']}) TO STDOUT""")
            execute(dsn, f"COPY {table['name']} FROM STDIN;\n{rows}")

        execute(dsn, constraints + ";\nVACUUM ANALYZE")
        return dsn

    def bind_queries(self, dsn: str, now: str) -> dict[str, list[str]]:
        """Returns the calls of each query, with values from the database's own rows. now is an SQL expression."""
        calls = {name: [text.replace(":now", now)] for name, text in self.queries.items()}
        for variable, query in self.values.items():
            values = execute(dsn, query.replace(":now", now)).splitlines() or ["NULL"]
            placeholder = re.compile(rf"(?<!:):{variable}\b")
            for name, texts in calls.items():
                if placeholder.search(texts[0]):
                    calls[name] = [value.join(placeholder.split(text)) for text in texts for value in values]
        return calls
