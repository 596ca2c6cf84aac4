"""Sends one request on a new connection, by HTTP/1.1 or as a gRPC call."""

import contextlib
import json
import socket
import ssl
import struct
from dataclasses import dataclass, field
from email.message import Message
from http.client import HTTPException, HTTPResponse
from typing import Any

from certificates import Certificate

TIMEOUT_S = 10


@dataclass(frozen=True)
class Tls:
    server_name: str | None
    certificate: Certificate | None = None


@dataclass
class Answer:
    status: int = 0
    error: str = ""
    headers: Message = field(default_factory=Message)
    body: bytes = b""
    certificate: bytes | None = None
    tls_version: str | None = None
    cipher: str | None = None

    @property
    def seen(self) -> dict[str, Any]:
        """What an echo backend says about the request; empty for any other body."""
        with contextlib.suppress(ValueError):
            return dict(json.loads(self.body[self.body.index(b"{") :]))
        return {}


def connect(address: tuple[str, int], tls: Tls | None, preamble: str = "", protocol: str = "http/1.1") -> socket.socket:
    connection = socket.create_connection(address, TIMEOUT_S)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(preamble.encode())
    if not tls:
        return connection
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols([protocol])
    if tls.certificate:
        context.load_cert_chain(tls.certificate.file, tls.certificate.key)
    return context.wrap_socket(connection, server_hostname=tls.server_name)


def exchange(address: tuple[str, int], request: str, tls: Tls | None, preamble: str) -> Answer:
    answer = Answer()
    try:
        with connect(address, tls, preamble) as connection:
            if isinstance(connection, ssl.SSLSocket):
                answer.certificate, answer.tls_version = connection.getpeercert(binary_form=True), connection.version()
                answer.cipher = (connection.cipher() or [None])[0]
            connection.sendall(request.encode())
            with HTTPResponse(connection) as response:
                response.begin()
                answer.body, answer.status, answer.headers = response.read(), response.status, response.headers
    except (OSError, HTTPException) as error:
        answer.error = getattr(error, "reason", None) or type(error).__name__
    return answer


def call(address: tuple[str, int], headers: dict[str, str], tls: Tls | None) -> Answer:
    """Has the status 200 if the response has data and ends. It decodes no headers, which would need all of HPACK."""
    data, head, reset, settings, goaway = 0, 1, 3, 4, 7
    end_stream, end_headers = 1, 4

    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3) + struct.pack("!BBI", kind, flags, stream) + payload

    block = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode() for name, value in headers.items())
    request = frame(settings, 0, 0, b"") + frame(head, end_headers, 1, block) + frame(data, end_stream, 1, bytes(5))
    answer = Answer(error="no message")
    with contextlib.suppress(OSError), connect(address, tls, protocol="h2") as connection, connection.makefile("rb") as stream:
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + request)
        while start := stream.read(9):
            kind, flags, payload = start[3], start[4], stream.read(int.from_bytes(start[:3]))
            if kind == settings and not flags:
                connection.sendall(frame(settings, 1, 0, b""))
            if kind == data:
                answer.body += payload
            if kind in (data, head) and flags & end_stream and answer.body:
                answer.status, answer.error = 200, ""
            if kind in (reset, goaway) or (kind in (data, head) and flags & end_stream):
                break
    return answer
