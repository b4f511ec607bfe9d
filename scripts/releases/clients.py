"""Serves a version of an application, and sends it the requests of its history.toml."""

import hashlib
import random
import threading
import time
import uuid
from contextlib import ExitStack, closing
from dataclasses import dataclass
from datetime import UTC, datetime
from http.client import HTTPConnection, HTTPException
from string import Template

from deployment import API_TOKEN, TIMEOUT_SECONDS, Deployment, free_port
from versions import VersionedApplication

PAUSE_SECONDS = 2.0


@dataclass
class Call:
    request: str
    start: float
    seconds: float
    error: str


class Traffic(ExitStack):
    """Runs one client for each request, so that a blocked request does not delay the others. It can be restarted."""

    def __init__(self, deployment: Deployment, application: VersionedApplication) -> None:
        super().__init__()
        self.deployment = deployment
        self.application = application
        self.port = free_port()
        self.pause = PAUSE_SECONDS
        self.calls: dict[str, list[Call]] = {}

    def serve(self, version: str) -> None:
        """Replaces the running version, and checks that it answers every request."""
        self.close()
        name = f"server-{version}"
        self.deployment.spawn(name, self.application.control("serve", version, str(self.port)), self.application.root)
        self.callback(self.deployment.stop, name)

        requests = self.application.settings["requests"]
        for old, new in self.application.settings.get("moved", {}).get(version, {}).items():
            requests = [request.replace(old, new) for request in requests]

        deadline = time.monotonic() + TIMEOUT_SECONDS
        while "ConnectionRefusedError" in self.send(requests[0]).error and time.monotonic() < deadline:
            self.deployment.check_processes()
            time.sleep(0.2)

        failures = [call for call in map(self.send, requests) if call.error]
        if failures:
            raise SystemExit(f"{self.application.name} {version} fails on its own schema: {failures}")

        stopped = threading.Event()
        self.calls = {request: [] for request in requests}
        for request in requests:
            client = threading.Thread(target=self.repeat, args=(request, stopped))
            client.start()
            self.callback(client.join)
            self.callback(stopped.set)

    def repeat(self, request: str, stopped: threading.Event) -> None:
        pause = self.pause
        while not stopped.wait(pause * random.uniform(0.5, 1.5)):
            call = self.send(request)
            self.calls[request].append(call)

            # Slow answers reduce the rate, so that the traffic does not starve the migration.
            pause = min(self.pause + 4 * call.seconds, PAUSE_SECONDS)

    def send(self, request: str) -> Call:
        number = str(random.randint(1, 1000))
        text = Template(request).substitute(
            number=number,
            hash=hashlib.md5(number.encode()).hexdigest(),
            unique=uuid.uuid4().hex,
            now=datetime.now(UTC).isoformat(),
            milliseconds=int(time.time() * 1000),
        )
        method, path, *body = text.split(maxsplit=2)
        settings = self.application.settings
        headers = {"Content-Type": "application/json", "Authorization": settings.get("authorization", "") + API_TOKEN}

        start = time.monotonic()
        try:
            with closing(HTTPConnection("127.0.0.1", self.port, timeout=120)) as connection:
                connection.request(method, settings.get("prefix", "") + path, "".join(body) or None, headers)
                response = connection.getresponse()
                content = response.read().decode(errors="replace")
                error = f"status {response.status}: {content[:1000]}" if response.status >= 300 else ""
        except (OSError, HTTPException) as failure:
            error = repr(failure)

        return Call(" ".join(request.split()[:2]), start, time.monotonic() - start, error)

    def wait_for_calls(self, count: int) -> None:
        """Returns when every client has finished this many further calls."""
        for calls, goal in [(calls, len(calls) + count) for calls in self.calls.values()]:
            while len(calls) < goal:
                time.sleep(0.05)
