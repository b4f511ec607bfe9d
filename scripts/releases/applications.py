"""The applications and their releases. Each application takes its database from DATABASE_URL or the PG* variables."""

import shutil
import sys
import tomllib
from dataclasses import dataclass
from pathlib import Path
from string import Template

SOURCE = Path(__file__).resolve().parent


@dataclass(frozen=True)
class Release:
    """An entry of releases.toml, named APPLICATION/ENTRY."""

    name: str
    cause: str = ""
    object: str = ""
    code: str = ""
    own: str = ""
    atomic: bool = True
    repeat: bool = False


def read_releases(application: str, path: Path) -> list[Release]:
    return [Release(f"{application}/{name}", **fields) for name, fields in tomllib.loads(path.read_text()).items()]


class Application:
    """A writable installation of an application. Its commands run in the directory `root`."""

    name: str
    traffic: list[str]
    server: list[str]  # takes a port as its last argument

    def __init__(self, state: Path) -> None:
        self.source = SOURCE / self.name
        self.directory = state / self.name
        self.root = self.directory / "application"
        self.test_options: list[str] = []

        path = self.source / "releases.toml"
        self.releases = read_releases(self.name, path) if path.exists() else []

    def install(self) -> list[list[str]]:
        """Fills `root`, and returns the commands that create the schema without the releases' own migrations."""
        raise NotImplementedError

    def stage(self, release: Release) -> list[str]:
        """Writes the release's migration, and returns the command that applies it."""
        raise NotImplementedError

    def render(self, release: Release) -> str:
        template = Template((self.source / "migration.tmpl").read_text())
        return template.substitute(code=release.code, atomic=int(release.atomic))


class Redmine(Application):
    name = "redmine"
    traffic = ["ruby", "bin/rails", "runner", str(SOURCE / "redmine/traffic.rb")]
    server = ["ruby", "bin/rails", "runner", str(SOURCE / "redmine/server.rb")]
    package = Path("/usr/share/redmine")

    def install(self) -> list[list[str]]:
        system_files = shutil.ignore_patterns("instances", "database.yml", "Gemfile.lock")
        shutil.copytree(self.package, self.root, symlinks=True, ignore=system_files)

        # Debian's Gemfile selects the driver from the system's configuration, which only root can read.
        (self.root / "Gemfile.local").write_text(
            "gem 'pg' unless dependencies.any? { |gem| gem.name == 'pg' }\ngem 'webrick', require: false\n"
        )
        (self.root / "config/additional_environment.rb").write_text(
            "config.secret_key_base = SecureRandom.hex\n"
            "config.log_level = :warn\n"
            "config.active_record.dump_schema_after_migration = false\n"
        )
        self.remove_releases()

        return [
            ["ruby", "bin/rake", "db:migrate"],
            ["ruby", "bin/rake", "redmine:load_default_data", "REDMINE_LANG=en"],
        ]

    def stage(self, release: Release) -> list[str]:
        self.remove_releases()
        if release.own:
            shutil.copy(next(self.package.glob(f"db/migrate/{release.own}_*")), self.root / "db/migrate")
        else:
            (self.root / "db/migrate/20260101000000_release.rb").write_text(self.render(release))

        return ["ruby", "bin/rake", "db:migrate"]

    def remove_releases(self) -> None:
        for version in {release.own or "20260101000000" for release in self.releases}:
            for path in self.root.glob(f"db/migrate/{version}_*"):
                path.unlink()


class HyperKitty(Application):
    name = "hyperkitty"
    traffic = [sys.executable, str(SOURCE / "hyperkitty/traffic.py")]
    server = [sys.executable, str(SOURCE / "hyperkitty/server.py")]
    migrate = [sys.executable, "-m", "django", "migrate", "--settings=settings"]

    def install(self) -> list[list[str]]:
        shutil.copytree("/usr/lib/python3/dist-packages/hyperkitty/migrations", self.root / "migrations")
        shutil.copy(self.source / "settings.py", self.root)

        return [self.migrate, [*self.migrate, "hyperkitty", "0022"], [*self.migrate, "auth", "0009"]]

    def stage(self, release: Release) -> list[str]:
        (self.root / "migrations/0024_release.py").write_text(self.render(release))
        return self.migrate + (release.own or "hyperkitty").split()
