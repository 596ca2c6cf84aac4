"""curl against a server that stores files with HTTP/2. Each request is another client, so only the shard shares a connection."""

import hashlib
import random
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from cases import AUTHORITY_FILE, DEADLINE_S, IP, URL, VERSION, case, expect, stop_shard

HTTP2 = "--http2" if URL.scheme == "https" else "--http2-prior-knowledge"
LARGE = random.Random(1).randbytes(12_000_000)


def start(path: str, *flags: str | bytes) -> "subprocess.Popen[bytes]":
    command: list[str | bytes] = [
        *("curl", "--silent", "--show-error", "--fail"),
        *("--max-time", str(DEADLINE_S), "--cacert", AUTHORITY_FILE),
        *("--resolve", f"{URL.netloc}:{IP}"),
        HTTP2 if VERSION == "2" else "--http1.1",
        *flags,
        URL.geturl() + path,
    ]
    pipe = subprocess.PIPE
    return subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe)


def curl(path: str, *flags: str, body: bytes = b"") -> bytes:
    process = start(path, *flags)
    output, error = process.communicate(body)
    expect((process.returncode, error), (0, b""))
    return output


def store(name: str, body: bytes) -> None:
    curl(f"/files/{name}", "--request", "PUT", "--data-binary", "@-", body=body)


class PausedDownload:
    """It reads no more after its first byte, until `finish`."""

    def __init__(self) -> None:
        self.process = start("/files/large")
        assert self.process.stdout is not None
        self.output = self.process.stdout
        self.first = self.output.read(1)

    def finish(self) -> str:
        body = self.first + self.output.read()
        expect((self.process.wait(), len(body)), (0, len(LARGE)))
        return hashlib.sha256(body).hexdigest()


@case
def upload_and_download() -> object:
    store("large", LARGE)
    return PausedDownload().finish()


@case
def empty_post() -> object:
    return curl("/length", "--data", "")


@case
def many_uploads_while_the_server_ends_connections() -> object:
    def round_trip(number: int) -> bool:
        body = LARGE[number : number + 100_000]
        store(str(number), body)
        return curl(f"/files/{number}") == body

    with ThreadPoolExecutor(6) as pool:
        return list(pool.map(round_trip, range(30)))


@case
def download_beside_heads_that_the_server_refuses() -> object:
    download = PausedDownload()
    heads = [
        [b"cookie: a=" + b"x" * 40_000],
        [b"cookie: a=\xe9"],
        [b"x-%d: 1" % number for number in range(250)],
    ]
    for lines in heads:
        flags = [word for line in lines for word in (b"--header", line)]
        start("/length", "--data", "", *flags).communicate()
    return download.finish()


@case
def download_beside_a_stalled_upload() -> object:
    download = PausedDownload()
    upload = start("/files/stalled", "--upload-file", "-", "--header", "expect:")
    assert upload.stdin is not None
    upload.stdin.write(b"x")
    upload.stdin.flush()
    # Kestrel tolerates a slow body for 5 s.
    time.sleep(8)
    upload.communicate()
    return download.finish()


@case
def download_during_a_drain() -> object:
    download = PausedDownload()
    stop_shard()
    return download.finish()
