"""An application with several versions, as described by its history.toml and its script `control`."""

import os
import subprocess
from pathlib import Path

import tomllib
from applications import SOURCE, Application, Release

CACHE = Path(os.environ["RELEASES_CACHE"])


class VersionedApplication(Application):
    def __init__(self, state: Path, name: str) -> None:
        self.name = name
        super().__init__(state)
        self.settings = tomllib.loads((SOURCE / name / "history.toml").read_text())
        self.test_options = self.settings.get("test_options", [])
        self.versions: list[str] = self.settings["versions"]
        self.server = self.control("serve", self.versions[0])

    def control(self, action: str, version: str, *arguments: str) -> list[str]:
        return [str(self.source / "control"), action, str(CACHE / f"{self.name}-{version}"), *arguments]

    def install(self) -> list[list[str]]:
        for version in self.versions:
            installed = CACHE / f"{self.name}-{version}/installed"
            if not installed.exists():
                print(f"installing {self.name} {version} (once; kept in {CACHE})")
                subprocess.check_call(self.control("install", version, version))
                installed.touch()

        self.root.mkdir()
        return [self.control("create", self.versions[0])]

    def stage(self, release: Release) -> list[str]:
        (self.root / "release.sql").write_text(release.code)
        command = ["psql", "-qX", "-vON_ERROR_STOP=1", "--file=release.sql"]
        return [*command, "--single-transaction"] if release.atomic else command
