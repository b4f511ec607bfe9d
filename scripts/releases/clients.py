"""Serves a version of an application, and sends it the requests of its history.toml."""

import hashlib
import json
import random
import re
import threading
import time
import uuid
from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass
from datetime import UTC, datetime
from http.client import HTTPConnection, HTTPException
from http.cookies import SimpleCookie
from string import Template
from typing import Any

from deployment import API_TOKEN, OWNER, TIMEOUT_SECONDS, Deployment, free_port
from versions import VersionedApplication

PAUSE_SECONDS = 2.0
# GraphQL reports failures with the status 200. Vendure returns those that it expects as results with an `errorCode`.
GRAPHQL_ERROR = r'"(errors|errorCode)":'


@dataclass
class Call:
    request: str
    start: float
    seconds: float
    error: str


class Client:
    """Sends requests to an application on a free port. The settings are those of a history.toml."""

    def __init__(self, settings: dict[str, Any]) -> None:
        self.settings = settings
        self.port = free_port()

    def wait_for_server(self, deployment: Deployment, steps: list[str]) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while "ConnectionRefusedError" in self.send(steps).error and time.monotonic() < deadline:
            deployment.check_processes()
            time.sleep(0.2)

    def send(self, steps: list[str], row: dict[str, str] | None = None) -> Call:
        """Sends the steps of a request in order, until one fails. They can name the columns of the row."""
        number = str(random.randint(1, 1000))
        values = {"number": number, "hash": hashlib.md5(number.encode()).hexdigest(), "unique": uuid.uuid4().hex}
        values |= row or {}
        start = time.monotonic()
        error = ""
        cookies = SimpleCookie()
        try:
            for position, step in enumerate(steps, 1):
                now = datetime.now(UTC)
                text = Template(step).substitute(values, now=now.isoformat(), milliseconds=int(now.timestamp() * 1000))
                content = self.exchange(cookies, *text.split(maxsplit=2))
                if any(f"$id{position}" in later for later in steps):
                    values[f"id{position}"] = json.loads(content)["id"]
        except (OSError, HTTPException) as failure:
            error = repr(failure)

        return Call(" ".join(steps[0].split()[:2]), start, time.monotonic() - start, error)

    def exchange(self, cookies: SimpleCookie, method: str, path: str, body: str | None = None) -> str:
        """On the public path, the session's cookies take the place of the token."""
        settings = self.settings
        headers = {"Content-Type": "application/json"}
        is_public = path.partition("?")[0] == settings.get("public")
        if is_public:
            headers["Cookie"] = "; ".join(f"{name}={cookie.value}" for name, cookie in cookies.items())
        else:
            headers["Authorization"] = settings.get("authorization", "") + API_TOKEN

        is_graphql = settings.get("graphql", False)
        if is_graphql:
            body = json.dumps({"query": body})

        with closing(HTTPConnection("127.0.0.1", self.port, timeout=120)) as connection:
            connection.request(method, settings.get("prefix", "") + path, body, headers)
            response = connection.getresponse()
            content = response.read().decode(errors="replace")

        if response.status >= 300 or (is_graphql and re.search(GRAPHQL_ERROR, content)):
            raise HTTPException(f"status {response.status}: {content[:1000]}")

        if is_public:
            for cookie in response.headers.get_all("Set-Cookie", []):
                cookies.load(cookie)

        return content


class Traffic(ExitStack):
    """Runs one client for each request, so that a blocked request does not delay the others. It can be restarted."""

    def __init__(self, deployment: Deployment, application: VersionedApplication) -> None:
        super().__init__()
        self.deployment = deployment
        self.application = application
        self.client = Client(application.settings)
        self.reader = Client(application.settings)  # of a second server, which uses the standby
        self.pause = PAUSE_SECONDS
        self.role = OWNER
        self.calls: list[list[Call]] = []  # for each client
        self.log = deployment.directory / "primary.log"
        self.log_offset = 0  # where the primary's log of the current version and database begins

    def serve(self, version: str, wrapper: Sequence[str] = ()) -> None:
        """Replaces the running version, and checks that it answers every request. The wrapper runs the server."""
        self.close()
        self.start_server(f"server-{version}", version, self.client, wrapper)
        if self.deployment.standby:
            self.start_server("reader", version, self.reader, [f"PGHOST={self.deployment.standby}"])
        self.log_offset = self.log.stat().st_size

        requests = [[entry] if isinstance(entry, str) else entry for entry in self.application.settings["requests"]]
        for old, new in self.application.settings.get("moved", {}).get(version, {}).items():
            requests = [[step.replace(old, new) for step in steps] for steps in requests]

        for client, steps in {self.client_for(steps): steps for steps in reversed(requests)}.items():
            client.wait_for_server(self.deployment, steps)
        failures = [call for call in (self.client_for(steps).send(steps) for steps in requests) if call.error]
        if failures:
            raise SystemExit(f"{self.application.name} {version} fails on its own schema: {failures}")

        stopped = threading.Event()
        self.calls = [[] for _ in requests]
        self.callback(self.calls.clear)
        for steps, calls in zip(requests, self.calls, strict=True):
            thread = threading.Thread(target=self.repeat, args=(steps, calls, stopped))
            thread.start()
            self.callback(thread.join)
            self.callback(stopped.set)

    def start_server(self, name: str, version: str, client: Client, wrapper: Sequence[str]) -> None:
        server = self.application.control("serve", version, str(client.port))
        self.deployment.spawn(name, ["env", f"PGUSER={self.role}", *wrapper, *server], self.application.root)
        self.callback(self.deployment.stop, name)

    def client_for(self, steps: list[str]) -> Client:
        only_reads = all(step.startswith("GET ") or step.split()[1].endswith("/search") for step in steps)
        return self.reader if self.deployment.standby and only_reads else self.client

    def repeat(self, steps: list[str], calls: list[Call], stopped: threading.Event) -> None:
        pause = self.pause
        while not stopped.wait(pause * random.uniform(0.5, 1.5)):
            call = self.client_for(steps).send(steps)
            calls.append(call)

            # Slow answers reduce the rate, so that the traffic does not starve the migration.
            pause = min(self.pause + 4 * call.seconds / len(steps), PAUSE_SECONDS)

    def wait_for_calls(self, count: int) -> None:
        """Returns when every client has finished this many further calls."""
        for calls, goal in [(calls, len(calls) + count) for calls in self.calls]:
            while len(calls) < goal:
                time.sleep(0.05)

    def recovers(self) -> bool:
        """Returns whether the application answers every request again after its database was replaced."""
        for _ in range(3 if self.calls else 0):
            self.wait_for_calls(1)
            if not any(calls[-1].error for calls in self.calls):
                self.log_offset = self.log.stat().st_size
                return True

        return False
