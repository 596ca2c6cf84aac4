"""What a scenario is written with: `scenario` registers it, `Site` holds its objects, and `Reply` checks a response."""

import json
import re
import ssl
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import TypeVar
from urllib.parse import unquote, urljoin

import client
import servers
from certificates import ELLIPTIC, Certificate, issue
from client import Answer, Tls
from servers import PROBE, Handler, Protocol, Request, Response, Server
from up import Flags, Manifest, Up, manifest

PREFIX = "nginx.ingress.kubernetes.io/"
MISSING = "missing"
"""The name of a Service, Secret or ConfigMap that does not exist."""
Strings = Mapping[str, str]
Case = TypeVar("Case")
NO_FLAGS = Flags()


@dataclass
class Outcome:
    differences: list[str] = field(default_factory=list)
    silent_losses: list[str] = field(default_factory=list)
    reported: dict[str, str] = field(default_factory=dict)
    error: str = ""


class Site:
    """The objects of one scenario. Each request first waits until their current state is served."""

    def __init__(self, up: Up, number: int) -> None:
        self.up, self.namespace = up, f"scenario-{number}"
        self.host = f"{self.namespace}.test"
        self.config: dict[str, str] = {}
        self.outcome = Outcome()
        self.probes: set[str] = set()
        self.servers: dict[str, Server] = {}
        self.objects: dict[tuple[str, str], Manifest] = {}
        self._served = ""

    def close(self) -> None:
        for server in self.servers.values():
            server.stop()

    def add(self, version: str, kind: str, name: str, **fields: object) -> Manifest:
        self.objects[kind, name] = manifest(version, kind, self.namespace, name, **fields)
        return self.objects[kind, name]

    def remove(self, kind: str, name: str) -> None:
        del self.objects[kind, name]

    def config_map(self, name: str, data: Strings) -> str:
        self.add("v1", "ConfigMap", name, data=data)
        return f"{self.namespace}/{name}"

    def secret(self, name: str, data: Strings) -> str:
        self.add("v1", "Secret", name, stringData=data, type="Opaque")
        return f"{self.namespace}/{name}"

    def allow_snippets(self) -> None:
        self.config |= {"allow-snippet-annotations": "true", "annotations-risk-level": "Critical"}

    @cached_property
    def authority(self) -> Certificate:
        return issue(self.up.folder / f"{self.namespace}-authority", "authority")

    def issue(self, name: str, *extensions: str, key: tuple[str, ...] = ELLIPTIC) -> Certificate:
        return issue(self.up.folder / uuid.uuid4().hex, name, *extensions, authority=self.authority, key=key)

    def certificate(self, *hosts: str, secret: str = "site", key: tuple[str, ...] = ELLIPTIC) -> Certificate:
        """Stores a new certificate and its authority in a Secret. It has the type Opaque, as in the tests of ingress-nginx."""
        hosts = hosts or (self.host,)
        new = self.issue(hosts[0], "subjectAltName=" + ",".join(f"DNS:{host}" for host in hosts), key=key)
        self.secret(secret, new.as_secret() | {"ca.crt": self.authority.file.read_text()})
        return new

    def listen(self, name: str, protocol: Protocol, certificate: Certificate | None = None) -> int:
        context = None
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.file, certificate.key)
        self.servers[name] = Server(protocol, context)
        return self.servers[name].port

    def backend(self, name: str, handler: Handler | None = None, certificate: Certificate | None = None) -> int:
        """Starts a server that records which requests reach it."""

        def record(request: Request) -> Response:
            self.probes.add(request.headers.get(PROBE, ""))
            return handler(request) if handler else servers.echo(name, request)

        return self.listen(name, servers.http(record), certificate)

    def service(self, name: str = "echo", pods: int = 1, *, first_pod: int = 1, port: int | None = None) -> None:
        """The pods are echo backends, unless a server with this name runs already."""
        port = port or (self.servers[name].port if name in self.servers else self.backend(name))
        self.add("v1", "Service", name, spec={"ports": [{"name": "http", "port": 80, "targetPort": port}]})
        endpoints = [{"addresses": [f"127.0.8.{first_pod + pod}"]} for pod in range(pods)]
        fields = {"addressType": "IPv4", "ports": [{"name": "http", "port": port}], "endpoints": endpoints}
        self.add("discovery.k8s.io/v1", "EndpointSlice", name, **fields)["metadata"]["labels"] = {"kubernetes.io/service-name": name}

    def external_name(self, name: str, target: str, port: int | None) -> None:
        ports = {"ports": [{"name": "http", "port": 80, "targetPort": port}]} if port else {}
        self.add("v1", "Service", name, spec={"type": "ExternalName", "externalName": target, **ports})

    def authorizer(self, path: str, *, as_service: bool = False) -> str:
        """Most tests of ingress-nginx name the authorizer by its address."""
        port = self.listen("authorizer", servers.http(servers.authorize))
        if as_service:
            self.service("authorizer")
            return f"http://authorizer.{self.namespace}.svc.cluster.local:80{path}"
        return f"http://127.0.8.1:{port}{path}"

    def ingress(
        self,
        annotations: Strings | None = None,
        *paths: str,
        name: str = "main",
        host: str | None = None,
        service: str = "echo",
        port: int | str = 80,
        path_type: str = "Prefix",
        tls: str | None = None,
    ) -> Manifest:
        """Adds or replaces an Ingress, and adds its Service. The host "" gives a rule without a host; `tls` names a Secret."""
        if service != MISSING and ("Service", service) not in self.objects:
            self.service(service)
        host = self.host if host is None else host
        backend = {"service": {"name": service, "port": {"number" if isinstance(port, int) else "name": port}}}
        rule: Manifest = {"http": {"paths": [{"path": path, "pathType": path_type, "backend": backend} for path in paths or ["/"]]}}
        spec: Manifest = {"ingressClassName": "nginx", "rules": [rule | ({"host": host} if host else {})]}
        if tls:
            spec["tls"] = [{"hosts": [host], "secretName": tls}]
        ingress = self.add("networking.k8s.io/v1", "Ingress", name, spec=spec)
        age = list(self.objects).index(("Ingress", name))
        ingress["metadata"]["creationTimestamp"] = f"2024-01-01T00:00:{age:02}Z"
        ingress["metadata"]["annotations"] = {PREFIX + key: value for key, value in (annotations or {}).items()}
        return ingress

    def apply(self) -> None:
        objects = list(self.objects.values())
        state = json.dumps([objects, self.config])
        if state != self._served:
            self.up.serve(objects, self.config)
            self._served = state

    def get(
        self,
        path: str = "/",
        headers: Strings | None = None,
        *,
        host: str | None = None,
        tls: Tls | None = None,
        method: str = "GET",
        port: int | None = None,
        preamble: str = "",
        body: str = "",
    ) -> "Reply":
        self.apply()
        host, probe = host or self.host, uuid.uuid4().hex
        fields = {"Host": host, "User-Agent": "scenarios", PROBE: probe, **(headers or {})}
        if body or method == "POST":
            fields["Content-Length"] = str(len(body))
        request = f"{method} {path} HTTP/1.1\r\n" + "".join(f"{name}: {value}\r\n" for name, value in fields.items()) + "\r\n" + body
        answer = client.exchange((self.up.address, port or (443 if tls else 80)), request, tls, preamble)
        url = f"{'https' if tls else 'http'}://{host}{f':{port}' if port else ''}{path}"
        return Reply(self, f"{method} {url} {headers or ''}".strip(), url, answer, probe in self.probes)

    def https(self, path: str = "/", headers: Strings | None = None, *, host: str | None = None, client: Certificate | None = None) -> "Reply":
        return self.get(path, headers, host=host, tls=Tls(host or self.host, client))

    def equal(self, what: str, actual: object, expected: object) -> None:
        """A difference does not end the scenario, so that its other restrictions are still checked."""
        difference = f"{what}: expected {expected!r}, got {actual!r}"
        if actual != expected and difference not in self.outcome.differences:
            self.outcome.differences.append(difference)

    def restriction(self, holds: bool, loss: str, by: str | None) -> None:
        """`by` is the annotation or key that `migrate` must report if the restriction does not hold."""
        if holds or loss in self.outcome.differences:
            return
        self.outcome.differences.append(loss)
        if by not in self.up.reported_losses():
            self.outcome.silent_losses.append(f"{loss}, and migrate does not report {by or 'it'}")


def canonical(url: str) -> str:
    """Removes what makes no difference to a client: a default port, an empty path, and escapes in values."""
    url = re.sub(r"^(http://[^/]+):80\b|^(https://[^/]+):443\b", r"\1\2", url)
    url, _, query = url.partition("?")
    url += "/" if url.count("/") == 2 else ""
    return url + "".join(f" [{unquote(pair)}]" for pair in query.split("&") if pair)


@dataclass
class Reply:
    """Each check returns the reply. After a wrong status, the checks of its content would only repeat the difference."""

    site: Site
    request: str
    url: str
    answer: Answer
    reached_backend: bool
    has_wrong_status: bool = False

    def equal(self, what: str, actual: object, expected: object) -> "Reply":
        if not self.has_wrong_status:
            self.site.equal(f"{self.request}: {what}", actual, expected)
        return self

    def status(self, *expected: int) -> "Reply":
        if self.answer.status not in expected:
            self.equal("status", self.answer.status or self.answer.error, expected[0])
            self.has_wrong_status = True
        return self

    def ok(self, service: str | None = None) -> "Reply":
        self.status(200)
        return self.equal("backend", self.answer.seen.get("backend"), service) if service else self

    def stopped(self, *expected: int, by: str | None = None) -> "Reply":
        """ingress-nginx answers this request itself, so it must not reach a backend."""
        self.site.restriction(not self.reached_backend, f"{self.request} reaches the backend", by)
        return self.status(*expected)

    def redirects(self, status: int, location: str, *, by: str | None = None) -> "Reply":
        self.stopped(status, by=by)
        return self.equal("Location", canonical(urljoin(self.url, self.answer.headers.get("Location", ""))), canonical(location))

    def header(self, name: str, expected: str | None) -> "Reply":
        return self.equal(name, ", ".join(self.answer.headers.get_all(name, [])) or None, expected)

    def forwarded(self, headers: Mapping[str, str | None]) -> "Reply":
        """Checks the headers that the backend has got; None stands for no header."""
        for name, expected in headers.items():
            self.equal(f"{name} at the backend", self.answer.seen.get("headers", {}).get(name), expected)
        return self

    def path(self, expected: str) -> "Reply":
        return self.equal("path at the backend", self.answer.seen.get("path"), expected)

    @property
    def pod(self) -> str | None:
        return self.answer.seen.get("pod")


@dataclass(frozen=True)
class Scenario:
    name: str
    run: Callable[[Site], object]
    flags: Flags
    alone: bool
    """Whether it needs an `up` of its own. In ingress-nginx, each test has a new controller."""


SCENARIOS: list[Scenario] = []


def scenario(source: str, flags: Flags = NO_FLAGS, *, alone: bool = False) -> Callable[[Callable[[Site], None]], None]:
    """Registers one test of `source`, a file below test/e2e of ingress-nginx."""

    def register(function: Callable[[Site], None]) -> None:
        SCENARIOS.append(Scenario(f"{source}: {function.__name__.replace('_', ' ')}", function, flags, alone))

    return register


def scenarios(source: str, cases: Mapping[str, Case], *, alone: bool = False) -> Callable[[Callable[[Site, Case], None]], None]:
    """Registers several tests of `source` that differ only in their data."""

    def register(function: Callable[[Site, Case], None]) -> None:
        def run(case: Case, site: Site) -> None:
            function(site, case)

        for name, case in cases.items():
            SCENARIOS.append(Scenario(f"{source}: {function.__name__.replace('_', ' ')} {name}", partial(run, case), NO_FLAGS, alone))

    return register
