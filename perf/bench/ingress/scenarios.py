"""Runs the behavioural scenarios of the e2e tests of ingress-nginx 1.15 against `shardway up`.

A test is behavioural if it checks a response, or what a backend has got. Each scenario has the input and the expectation
of one such test, apart from the pages and the Server header of nginx. differences.toml lists those that fail or do not run.

`up` has the settings of the chart values `ingress.exact`, `ingress.sharedHosts` and `operator.externalNames`.
"""

import argparse
import importlib
import itertools
import pkgutil
import sys
import tempfile
import tomllib
import traceback
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import network
from harness import SCENARIOS, Outcome, Scenario, Site
from up import Flags, Up

HERE = Path(__file__).resolve().parent
REQUIRED_PERCENT = 90
PARALLEL_UPS = 3


def run_one(up: Up, number: int, scenario: Scenario, verbose: bool) -> Outcome:
    site = Site(up, number)
    try:
        scenario.run(site)
        if verbose and site.outcome.differences:
            site.outcome.reported = up.reported_losses()
    except Exception:  # noqa: BLE001 - the other scenarios must still run
        site.outcome.error = traceback.format_exc()
    finally:
        site.close()
    return site.outcome


def run_all(programs: Path, folder: Path, selected: list[Scenario], verbose: bool) -> dict[str, Outcome]:
    outcomes: dict[str, Outcome] = {}

    def work(number: int, flags: Flags, queue: Iterator[tuple[int, Scenario]]) -> None:
        up = Up(programs, folder, number, flags)
        try:
            for index, scenario in queue:
                outcomes[scenario.name] = run_one(up, index, scenario, verbose)
        finally:
            up.stop()

    numbers = itertools.count()
    with ThreadPoolExecutor(PARALLEL_UPS) as pool:
        workers = []
        for flags in dict.fromkeys(scenario.flags for scenario in selected if not scenario.alone):
            group = [(index, scenario) for index, scenario in enumerate(selected) if scenario.flags == flags and not scenario.alone]
            queue = iter(group)
            workers += [pool.submit(work, next(numbers), flags, queue) for _ in range(min(PARALLEL_UPS, 1 + len(group) // 20))]
        workers += [pool.submit(work, next(numbers), one.flags, iter([(index, one)])) for index, one in enumerate(selected) if one.alone]
        for worker in workers:
            worker.result()
    return outcomes


def judge(name: str, outcome: Outcome, reason: str | None, verbose: bool) -> bool:
    """Prints what is notable about a scenario, and returns whether the run can still succeed."""
    if outcome.error:
        print(f"ERROR {name}\n{outcome.error}")
        return False
    if not outcome.differences:
        if reason:
            print(f"FAIL  {name}: it passes, so remove it from differences.toml")
        elif verbose:
            print(f"pass  {name}")
        return not reason
    print(f"known {name}: {reason}" if reason else f"FAIL  {name}")
    if verbose or not reason:
        for line in outcome.differences + [f"migrate: {setting} is {verdict}" for setting, verdict in outcome.reported.items()]:
            print(f"        {line}")
    for loss in outcome.silent_losses:
        print(f"LOST  {name}: {loss}")
    return bool(reason) and not outcome.silent_losses


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, help="the folder with shardway, operator, shard-proxy and echo-backend")
    parser.add_argument("--verbose", action="store_true", help="also print passed scenarios, details of known differences, and the report of migrate")
    parser.add_argument("--defaults", action="store_true", help="run without ingress.exact, and print only the count")
    parser.add_argument("filter", nargs="?", default="", help="run the scenarios with this text in their name; their share can be any")
    arguments = parser.parse_args()
    network.enter_namespace()

    for topic in pkgutil.iter_modules([str(HERE / "topics")]):
        importlib.import_module(f"topics.{topic.name}")
    listed = tomllib.loads((HERE / "differences.toml").read_text())
    known = {name: group["reason"] for group in listed["difference"] for name in group["scenarios"]}
    names = [scenario.name for scenario in SCENARIOS]
    if wrong := sorted({name for name in [*names, *known] if names.count(name) != 1}):
        parser.error(f"not the name of exactly one scenario: {wrong}")
    selected = [scenario for scenario in SCENARIOS if arguments.filter in scenario.name]
    if not selected:
        parser.error(f"no scenario has {arguments.filter!r} in its name")
    if arguments.defaults:
        selected = [replace(one, flags=replace(one.flags, exact=False)) for one in selected]

    with tempfile.TemporaryDirectory(prefix="ingress-") as folder:
        network.prepare(Path(folder))
        outcomes = run_all(arguments.programs.resolve(), Path(folder), selected, arguments.verbose)

    if arguments.defaults:
        verdicts = [judge(name, outcome, None, verbose=False) for name, outcome in outcomes.items() if outcome.error]
    else:
        verdicts = [judge(one.name, outcomes[one.name], known.get(one.name), arguments.verbose) for one in selected]
    passed = sum(not outcome.differences and not outcome.error for outcome in outcomes.values())
    if not arguments.filter and not arguments.defaults:
        for group in listed["not-run"]:
            print(f"not run: {group['count']} of {group['source']}: {group['reason']}")
        verdicts.append(100 * passed >= REQUIRED_PERCENT * len(selected))
    print(f"{passed} of {len(selected)} scenarios pass ({100 * passed // len(selected)}%)")
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
