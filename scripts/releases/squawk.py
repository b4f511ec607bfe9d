"""Checks migrations with the linter squawk, for comparison with the verdicts."""

import json
import subprocess

from versions import CACHE

# These rules ask for timeouts, for statements that can be repeated, or for other column types.
TIMEOUT_AND_STYLE_RULES = {
    "require-lock-timeout",
    "require-statement-timeout",
    "prefer-robust-stmts",
    "prefer-bigint-over-int",
    "prefer-bigint-over-smallint",
    "prefer-identity",
    "prefer-text-field",
    "prefer-timestamp-tz",
    "ban-char-field",
}


def run_squawk(code: str, is_atomic: bool) -> list[str]:
    """Returns the default rules that the code violates."""
    program = CACHE / "squawk/node_modules/.bin/squawk"
    if not program.exists():
        subprocess.check_call(["npm", "install", f"--prefix={CACHE}/squawk", "--no-audit", "squawk-cli@2.74.0"])

    command = [str(program), "--reporter=json", *(["--assume-in-transaction"] if is_atomic else [])]
    squawk = subprocess.run(command, input=code, stdout=subprocess.PIPE, text=True, check=False)
    return sorted({finding["rule_name"] for finding in json.loads(squawk.stdout)})
