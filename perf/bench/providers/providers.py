"""Runs the manual's recipes for Keycloak and Dex with the real programs, against `shardway up` with two shards.

install.sh installs both. The last line is a summary, and the exit code is 0 only if cases ran and all passed.
"""

import argparse
import contextlib
import http.client
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import dex
import gateway
import keycloak
import logins  # noqa: F401 (registers its cases)
import refreshes  # noqa: F401 (registers its cases)
from browser import Failure
from issuer import LONG_TOKEN_SECONDS, SHORT_TOKEN_SECONDS, Issuer
from trial import CASES, Case, Trial

ISSUERS = ("keycloak", "dex")
ERRORS = (Failure, OSError, ValueError, LookupError, http.client.HTTPException, subprocess.SubprocessError)


class Issuers:
    """Starts each issuer when the first case needs it."""

    def __init__(self, folder: Path, work: Path, stack: contextlib.ExitStack) -> None:
        self.folder = folder
        self.work = work
        self.stack = stack
        self.server: keycloak.Server | None = None
        self.started: dict[tuple[str, int], Issuer] = {}

    def get(self, name: str, token_seconds: int) -> Issuer:
        if (name, token_seconds) not in self.started:
            self.started[name, token_seconds] = self.start(name, token_seconds)
        return self.started[name, token_seconds]

    def start(self, name: str, token_seconds: int) -> Issuer:
        if name == "dex":
            return self.stack.enter_context(dex.start(self.folder, self.work, token_seconds))
        self.server = self.server or self.stack.enter_context(keycloak.start(self.folder, self.work))
        return keycloak.Keycloak(self.server, token_seconds)


def run_case(case: Case, issuer: Issuer, programs: Path, work: Path) -> list[str]:
    """Returns what is wrong."""
    differences: list[str] = []
    try:
        with gateway.start(programs, work) as started:
            case.run(Trial(issuer, started, differences))
    except ERRORS as error:
        differences.append(str(error) if isinstance(error, Failure) else repr(error))
    return differences


def run_cases(selected: dict[str, tuple[str, Case]], programs: Path, folder: Path, work: Path) -> list[str]:
    """Returns the names of the cases that have failed."""
    failed = []
    with contextlib.ExitStack() as stack:
        issuers = Issuers(folder, work, stack)
        for title, (name, case) in selected.items():
            issuer = issuers.get(name, SHORT_TOKEN_SECONDS if case.has_short_tokens else LONG_TOKEN_SECONDS)
            began = time.monotonic()
            differences = run_case(case, issuer, programs, work / title)
            print(f"{'FAIL' if differences else 'ok  '} {title} ({time.monotonic() - began:.0f} s)", flush=True)
            for difference in differences:
                print(f"       {difference}", flush=True)
            if differences:
                failed.append(title)
            else:
                shutil.rmtree(work / title)
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, help="folder with shardway, operator and shard-proxy")
    parser.add_argument("--folder", type=Path, required=True, help="folder of install.sh")
    parser.add_argument("filter", nargs="?", default="", help="part of the names of cases, such as dex/ or refresh")
    arguments = parser.parse_args()
    programs, folder = arguments.programs.resolve(), arguments.folder.resolve()

    titles = {f"{name}/{case.run.__name__}": (name, case) for name in ISSUERS for case in CASES if name in case.issuers}
    selected = {title: entry for title, entry in titles.items() if arguments.filter in title}
    if not selected:
        print(f"no case has {arguments.filter!r} in its name")
        return 2

    # The programs have process groups of their own, so only the `finally` blocks stop them.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        names = [name for name in ISSUERS if any(name == used for used, _ in selected.values())]
        versions = [f"{name.title()} {(folder / name / 'installed.txt').read_text().strip()}" for name in names]
        work = Path(tempfile.mkdtemp(prefix="providers-"))
        failed = run_cases(selected, programs, folder, work)
    except (*ERRORS, KeyboardInterrupt) as error:
        print(error, flush=True)
        print(f"the suite did not finish: {type(error).__name__}")
        return 2

    if failed:
        print(f"the manifests and logs of the failed cases are in {work}")
    else:
        shutil.rmtree(work)
    print(f"{len(selected) - len(failed)} of {len(selected)} cases passed with {' and '.join(versions)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
