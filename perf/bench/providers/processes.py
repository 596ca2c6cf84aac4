"""Starts programs, waits for them, and stops them."""

import contextlib
import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from browser import Failure


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


def becomes_true(condition: Callable[[], bool], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.1)
    return True


@contextlib.contextmanager
def running(
    command: Sequence[str | Path], log: Path, is_ready: Callable[[], bool], environment: dict[str, str] | None = None
) -> Iterator[None]:
    """Runs a program in the folder of its log. `is_ready` may fail while the program does not listen."""
    with log.open("w") as output:
        process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            cwd=log.parent,
            env=os.environ | (environment or {}),
            start_new_session=True,
        )

    def has_started_or_ended() -> bool:
        with contextlib.suppress(OSError):
            return process.poll() is not None or is_ready()
        return False

    try:
        # Keycloak needs minutes on a busy machine.
        if not becomes_true(has_started_or_ended, 300) or process.poll() is not None:
            raise Failure(f"{log.stem} did not start: {log.read_text()[-2000:]}")
        yield
    finally:
        process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(10)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
