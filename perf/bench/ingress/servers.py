"""The backends and authorizers of a scenario."""

import base64
import contextlib
import json
import socket
import ssl
import struct
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from email.message import Message
from http.client import HTTPException, parse_headers

PROBE = "X-Probe"


def basic(user: str, password: str) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


SIGNED_IN = basic("ada", "open-sesame")


@dataclass
class Request:
    pod: str
    target: str
    headers: Message


@dataclass
class Response:
    status: int = 200
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""


Handler = Callable[[Request], Response]
Protocol = Callable[[socket.socket], None]


class Server:
    """Listens on all addresses of the private network, so that each loopback address can stand for one pod."""

    def __init__(self, protocol: Protocol, tls: ssl.SSLContext | None = None) -> None:
        self._listener = socket.create_server(("", 0), backlog=64)
        self._sockets = [self._listener]
        self._protocol, self._tls = protocol, tls
        self.port: int = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with self._listener, contextlib.suppress(OSError):
            while True:
                connection, _ = self._listener.accept()
                self._sockets.append(connection)
                threading.Thread(target=self._serve, args=(connection,), daemon=True).start()

    def _serve(self, connection: socket.socket) -> None:
        # Some scenarios send TLS to a plain port, or the reverse.
        with connection, contextlib.suppress(OSError, ValueError, HTTPException, struct.error):
            connection.settimeout(10)
            self._protocol(self._tls.wrap_socket(connection, server_side=True) if self._tls else connection)

    def stop(self) -> None:
        for one in self._sockets:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)


def http(handler: Handler) -> Protocol:
    def serve(connection: socket.socket) -> None:
        with connection.makefile("rb") as stream:
            while line := stream.readline():
                _, target, _ = line.decode().split()
                headers = parse_headers(stream)
                stream.read(int(headers.get("Content-Length", 0)))
                response = handler(Request(connection.getsockname()[0], target, headers))
                fields = response.headers | {"Content-Length": str(len(response.body))}
                head = f"HTTP/1.1 {response.status} -\r\n" + "".join(f"{name}: {value}\r\n" for name, value in fields.items())
                connection.sendall(f"{head}\r\n".encode() + response.body)

    return serve


def fastcgi(connection: socket.socket) -> None:
    """Answers one request with `hello`."""
    stdin, stdout, end = 5, 6, 3
    with connection.makefile("rb") as stream:
        while True:
            version, kind, request, length, padding = struct.unpack("!BBHHBx", stream.read(8))
            if version != 1:
                return
            stream.read(length + padding)
            if kind == stdin and length == 0:
                break
    for kind, content in [(stdout, b"Content-Type: text/plain\r\n\r\nhello"), (stdout, b""), (end, bytes(8))]:
        connection.sendall(struct.pack("!BBHHBx", 1, kind, request, len(content), 0) + content)


def echo(service: str, request: Request) -> Response:
    """Describes the request, except for a few paths that choose the response."""
    match request.target.split("?")[0].split("/")[1:]:
        case ["status", status]:
            return Response(int(status))
        case ["content", kind, subtype, size]:
            return Response(200, {"Content-Type": f"{kind}/{subtype}"}, b"a" * int(size))
        case ["own-hsts"]:
            return Response(200, {"Strict-Transport-Security": "max-age=5"})
    headers = {name.lower(): ", ".join(request.headers.get_all(name, [])) for name in request.headers}
    seen = {"backend": service, "pod": request.pod, "path": request.target, "headers": headers}
    return Response(200, {"Content-Type": "application/json"}, json.dumps(seen).encode())


def authorize(request: Request) -> Response:
    match request.target.split("?")[0]:
        case "/allow":
            return Response()
        case "/cookie":
            return Response(200, {"Set-Cookie": "session=renewed"})
        case "/token":
            return Response(200, {"Authorization": "from-authorizer"})
        case "/password" if request.headers["Authorization"] == SIGNED_IN["Authorization"]:
            return Response()
    return Response(401, {"WWW-Authenticate": 'Basic realm="authorizer"'})
