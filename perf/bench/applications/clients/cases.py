"""What the Python clients share: where they connect, and how they report."""

import json
import os
import signal
import time
from collections.abc import Callable
from urllib.parse import urlsplit

URL = urlsplit(os.environ["SUITE_URL"])
IP = os.environ["SUITE_IP"]
VERSION = os.environ["SUITE_VERSION"]
AUTHORITY_FILE = os.environ["SUITE_AUTHORITY_FILE"]
DEADLINE_S = int(os.environ["SUITE_DEADLINE_S"])


def case(function: Callable[[], object]) -> None:
    """Runs a case at once, and prints its result or its error."""
    name = function.__name__.replace("_", " ")
    try:
        line = {"case": name, "result": function()}
    except Exception as error:  # noqa: BLE001 - the other cases must still run
        line = {"case": name, "error": repr(error)}
    print(json.dumps(line, default=repr), flush=True)


def expect(actual: object, expected: object) -> None:
    if actual != expected:
        raise AssertionError(f"expected {expected!r:.200}, got {actual!r:.200}")


def stop_shard() -> None:
    """Begins the drain of the shard, if there is one. So only the last case can call it."""
    if pid := os.environ.get("SUITE_SHARD_PID"):
        os.kill(int(pid), signal.SIGTERM)
        time.sleep(1)
