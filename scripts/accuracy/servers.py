"""Runs a temporary PostgreSQL server, and agents beside it."""

import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

TIMEOUT_SECONDS = 900
# The caller's connection and agent settings must not apply.
ENVIRONMENT = {key: os.environ[key] for key in ("PATH", "HOME", "TMPDIR", "FORESHADOW_PG_BIN") if key in os.environ}
ENVIRONMENT |= {"LANG": "C.UTF-8", "PGTZ": "UTC"}


def run(*command: str | Path, text: str = "", user: str | None = None) -> str:
    done = subprocess.run(command, input=text, user=user, cwd="/", env=ENVIRONMENT, capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(f"{command[0]}: {done.stderr.strip()}")
    return done.stdout


def execute(dsn: str, script: str) -> str:
    return run("psql", "-AtqX", "-vON_ERROR_STOP=1", dsn, text=script).removesuffix("\n")


def select(dsn: str, query: str) -> list[dict]:
    return json.loads(execute(dsn, f"SELECT json_agg(q) FROM ({query}) q") or "[]")


def wait_until(condition: Callable[[], object], subject: str) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise SystemExit(f"timed out waiting for {subject}")
        time.sleep(1)


@contextmanager
def run_service(command: list, log: Path, ready: str, user: str | None = None) -> Iterator[None]:
    with log.open("w") as output:
        process = subprocess.Popen(command, user=user, cwd="/", env=ENVIRONMENT, stdout=output, stderr=output)

    try:
        wait_until(lambda: process.poll() is not None or ready in log.read_text(), str(command[0]))
        if process.poll() is not None:
            raise SystemExit(log.read_text())
        yield
    finally:
        process.send_signal(signal.SIGINT)
        process.wait()


@contextmanager
def run_postgres() -> Iterator[str]:
    """Yields a connection string without a database."""
    account = "postgres" if os.getuid() == 0 else None
    with tempfile.TemporaryDirectory() as directory:
        if account:
            shutil.chown(directory, account)
        run("initdb", "--username=postgres", "--auth=trust", "--no-sync", directory, user=account)

        command = ["postgres", "-F", "-D", directory, "-k", directory, "--listen_addresses=", "--wal_level=logical",
                   "--shared_preload_libraries=pg_stat_statements", "--autovacuum=off", "--jit=off"]
        with run_service(command, Path(directory, "log"), "ready to accept connections", account):
            server = f"host={directory} user=postgres"
            execute(server, "CREATE ROLE analyst LOGIN IN ROLE pg_read_all_data, pg_read_all_stats")
            yield server


def recreate_database(server: str, name: str) -> str:
    execute(server, f"DROP DATABASE IF EXISTS {name} (FORCE); CREATE DATABASE {name}")
    return f"{server} dbname={name}"


@dataclass
class Agent:
    address: str

    def dsn(self, login: str = "alice", database: str = "app") -> str:
        return f"{self.address} user={login} dbname={database}"

    def approve(self, statement: str) -> None:
        """Returns when the statement has been executed."""
        request = execute(self.dsn(), statement).split("|")[0]
        for login in ("alice", "bob"):
            execute(self.dsn(login), f"SHOW REQUEST {request}; APPROVE REQUEST {request}")

        query = f"""SELECT state, message FROM foreshadow.requests
                    WHERE request_id = {request} AND state NOT IN ('PENDING', 'APPROVED', 'EXECUTING')"""
        wait_until(lambda: execute(self.dsn(), query), statement)
        outcome = execute(self.dsn(), query)
        if not outcome.startswith("EXECUTED"):
            raise SystemExit(f"{statement}: {outcome}")

    def forecast_rows(self, days: int) -> dict[str, dict]:
        rows = select(self.dsn(), f"SELECT * FROM foreshadow.predicted_state('{days} days') WHERE measure = 'rows'")
        return {row["relation"].removeprefix("public."): row for row in rows}


@contextmanager
def run_agent(program: Path, primary: str) -> Iterator[Agent]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]

    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o711)  # Under root, instances run as another user.
        command = [program, "dev", "--source", primary, f"--data-dir={directory}/dev", f"--listen=127.0.0.1:{port}"]
        with run_service(command, Path(directory, "log"), "\nready\n"):
            yield Agent(f"host=127.0.0.1 port={port} sslmode=require passfile={directory}/dev/pgpass")


@contextmanager
def run_agent_with_traffic(program: Path, primary: str, calls: dict[str, list[str]]) -> Iterator[Agent]:
    traffic = "\\o /dev/null\n" + "".join(f"{text};\n" for texts in calls.values() for text in texts)
    execute(primary, "CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()")

    with run_agent(program, primary) as agent:
        agent.forecast_rows(1)  # Waits for the first sample, after which calls are counted.
        execute(f"{primary} user=analyst", traffic)
        yield agent
