"""Calls of a gRPC service whose messages are plain bytes."""

import hashlib
import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import grpc  # type: ignore[import-untyped]
from cases import AUTHORITY_FILE, DEADLINE_S, IP, URL


class Channel:
    """A connection of its own."""

    grpc: Any

    def __init__(self) -> None:
        options = [
            ("grpc.default_authority", URL.hostname),
            ("grpc.use_local_subchannel_pool", 1),
            # With growing windows, the client would buffer the whole of a paused stream.
            ("grpc.http2.bdp_probe", 0),
            ("grpc.enable_retries", 0),
            ("grpc.max_metadata_size", 64 << 10),
            ("grpc.absolute_max_metadata_size", 64 << 10),
        ]
        target = f"ipv4:{IP}:{URL.port}"
        if URL.scheme == "https":
            self.grpc = grpc.secure_channel(
                target,
                grpc.ssl_channel_credentials(Path(AUTHORITY_FILE).read_bytes()),
                options,
            )
        else:
            self.grpc = grpc.insecure_channel(target, options)

    def call(self, method: str, message: bytes, **options: Any) -> bytes:
        return bytes(
            self.grpc.unary_unary(f"/suite.Bytes/{method}")(
                message, **{"timeout": DEADLINE_S, **options}
            )
        )

    def stream(self, method: str, message: bytes) -> Any:
        return self.grpc.unary_stream(f"/suite.Bytes/{method}")(
            message, timeout=DEADLINE_S
        )

    def download(self, count: int, size: int, name: str) -> Any:
        return self.stream("Download", json.dumps([name, count, size]).encode())

    def upload(self, method: str, messages: Iterable[bytes], **options: Any) -> Any:
        return self.grpc.stream_unary(f"/suite.Bytes/{method}").future(
            iter(messages), timeout=DEADLINE_S, **options
        )


def digest(messages: Iterable[bytes]) -> str:
    return hashlib.sha256(b"".join(messages)).hexdigest()
