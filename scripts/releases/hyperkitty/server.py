"""Serves HyperKitty on a port to one logged-in user. A JSON body is submitted as a form, with `message` as a file."""
# mypy: disable-error-code="import-not-found"

import io
import json
import os
import sys
from wsgiref.simple_server import make_server
from wsgiref.types import StartResponse, WSGIEnvironment

import django
from django.conf import settings
from django.contrib.auth import get_user_model
from django.test import Client

os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
django.setup()
client = Client(HTTP_AUTHORIZATION=f"Token {settings.MAILMAN_ARCHIVER_KEY}", HTTP_ACCEPT="application/json")
client.force_login(get_user_model().objects.create(username="reader"))


def forward(request: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    form = json.loads(request["wsgi.input"].read(int(request["CONTENT_LENGTH"] or 0)) or "{}")
    if "message" in form:
        form["message"] = io.StringIO(form["message"])

    response = client.post(request["PATH_INFO"], form) if form else client.get(request["PATH_INFO"])
    start_response(f"{response.status_code} {response.reason_phrase}", [])
    return [response.content]


make_server("127.0.0.1", int(sys.argv[1]), forward).serve_forever()
