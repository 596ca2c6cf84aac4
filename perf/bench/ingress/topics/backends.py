"""Services, their endpoints, default backends, and protocols other than HTTP."""

import contextlib
import socket
import subprocess
from collections.abc import Iterator

import client
from client import Tls
from harness import MISSING, Reply, Site, scenario, scenarios
from servers import fastcgi
from up import CONTROLLER_NAMESPACE, Flags, eventually

EXTERNAL = "servicebackend/service_externalname.go"
DYNAMIC = "lua/dynamic_configuration.go"
GRPC = "annotations/grpc.go"
NAME = "pod-1.external.test"
EWMA = {"load-balance": "ewma"}
ERRORS = tuple(range(500, 600))


@scenario("servicebackend/service_backend.go")
def missing_service(s: Site) -> None:
    s.ingress(service=MISSING)
    s.get().stopped(503)


@scenario("servicebackend/service_backend.go")
def service_without_endpoints(s: Site) -> None:
    s.service(pods=0)
    s.ingress()
    s.get().stopped(503)


@scenario("servicebackend/service_nil_backend.go")
def resource_as_backend(s: Site) -> None:
    s.ingress()
    path = s.ingress(name="other", host=f"other-{s.host}")["spec"]["rules"][0]["http"]["paths"][0]
    path["backend"] = {"resource": {"apiGroup": "storage.test", "kind": "Bucket", "name": "files"}}
    s.get().ok()
    s.get(host=f"other-{s.host}").stopped(404)


@scenarios(EXTERNAL, {"needs the search path": "pod-1", "has no port": NAME, "ends with a dot": f"{NAME}."})
def name_that(s: Site, name: str) -> None:
    s.external_name("external", name, None)
    s.ingress(service="external", port=s.backend("external"))
    s.get().ok("external")


PORTS: dict[str, int | str] = {"by number": 80, "by name": "http"}


@scenarios(EXTERNAL, PORTS)
def port(s: Site, port: int | str) -> None:
    s.external_name("external", NAME, s.backend("external"))
    s.ingress({"upstream-vhost": NAME}, service="external", port=port)
    s.get().ok("external")


@scenario(EXTERNAL)
def unknown_name(s: Site) -> None:
    s.external_name("external", "unknown.invalid", None)
    s.ingress(service="external")
    s.get().stopped(*ERRORS)


@scenario(EXTERNAL)
def name_changes(s: Site) -> None:
    port = s.backend("external")
    for pod in (1, 2):
        s.external_name("external", f"pod-{pod}.external.test", port)
        s.ingress({"upstream-vhost": NAME}, service="external", port="http")
        reply = s.get().ok().forwarded({"x-forwarded-host": s.host})
        reply.equal("pod", reply.pod, f"127.0.8.{pod}")


@scenario(EXTERNAL)
def service_comes_and_goes(s: Site) -> None:
    s.ingress(service=MISSING)
    s.get().stopped(503)
    s.external_name(MISSING, NAME, s.backend("external"))
    s.get().ok("external")
    s.remove("Service", MISSING)
    s.get().stopped(503)


@scenario("settings/disable_service_external_name.go", Flags(external_names=False))
def external_names_are_disabled(s: Site) -> None:
    s.external_name("external", NAME, s.backend("external"))
    s.ingress()
    s.ingress(name="other", host=f"other-{s.host}", service="external")
    s.get().ok("echo")
    s.get(host=f"other-{s.host}").stopped(*ERRORS)


@scenario("endpointslices/longname.go")
def longest_name_of_a_service(s: Site) -> None:
    s.ingress(service="n" * 63)
    s.get().ok()


@scenario("endpointslices/topology.go")
def service_with_topology_hints(s: Site) -> None:
    s.service(pods=2)
    s.objects["Service", "echo"]["metadata"]["annotations"] = {"service.kubernetes.io/topology-aware-hints": "auto"}
    for zone, endpoint in zip("ab", s.objects["EndpointSlice", "echo"]["endpoints"], strict=True):
        endpoint |= {"zone": zone, "hints": {"forZones": [{"name": zone}]}}
    s.ingress()
    s.get().ok()


@scenarios(DYNAMIC, {"up": [1, 2], "up and to zero": [1, 2, 0], "from zero and back": [0, 2, 0]})
def scaling(s: Site, steps: list[int]) -> None:
    s.ingress(EWMA)
    for pods in steps:
        s.service(pods=pods)
        s.get().status(200 if pods else 503)


@scenario(DYNAMIC)
def algorithm_changes(s: Site) -> None:
    for annotations in (EWMA, {"load-balance": "round_robin"}):
        s.ingress(annotations)
        s.get().ok()


def expect_error_page(s: Site, path: str, code: int, service: str) -> None:
    details = {"x-code": str(code), "x-ingress-name": "main", "x-service-name": service, "x-request-id": "trace-7"}
    s.get(path, {"X-Request-ID": "trace-7"}).ok("pages").forwarded(details)


@scenario("annotations/default_backend.go")
def default_backend_replaces_a_missing_service(s: Site) -> None:
    s.service("pages")
    s.ingress({"default-backend": "pages"}, service=MISSING)
    expect_error_page(s, "/some/page", 503, MISSING)


@scenario("annotations/disableproxyintercepterrors.go")
def errors_of_the_backend_are_kept_and_then_replaced(s: Site) -> None:
    s.service("pages")
    pages = {"custom-http-errors": "404", "default-backend": "pages"}
    s.ingress(pages | {"disable-proxy-intercept-errors": "true"})
    reply = s.get("/status/404").status(404)
    reply.equal("body", reply.answer.body, b"")
    s.ingress(pages | {"disable-proxy-intercept-errors": "false"})
    expect_error_page(s, "/status/404", 404, "echo")


@scenario("annotations/fastcgi.go")
def fastcgi_backend(s: Site) -> None:
    s.listen("echo", fastcgi)
    s.ingress({"backend-protocol": "FCGI"}, "/hello")
    reply = s.get("/hello").ok()
    reply.equal("body", reply.answer.body, b"hello")


@scenarios("tcpudp/tcp.go", {"a Service": False, "an external name": True})
def tcp_port_for(s: Site, is_external: bool) -> None:
    if is_external:
        s.external_name("echo", NAME, s.backend("echo"))
    else:
        s.service()
    s.add("v1", "ConfigMap", "tcp-services", data={"8080": f"{s.namespace}/echo:80"})["metadata"]["namespace"] = CONTROLLER_NAMESPACE
    s.get(port=8080).ok("echo")


@contextlib.contextmanager
def grpc_backend(s: Site) -> Iterator[int]:
    """The standard library has no server for HTTP/2, so this runs `echo-backend`. Yields its port."""
    with socket.create_server(("127.0.8.1", 0)) as free:
        port = free.getsockname()[1]

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.8.1", port)) == 0

    command = [str(s.up.programs / "echo-backend"), "--exit-with-parent", f"grpc=127.0.8.1:{port}"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            if not eventually(listens, 10):
                raise RuntimeError("echo-backend did not start")
            yield port
        finally:
            process.kill()


def call(s: Site, tls: Tls | None, metadata: dict[str, str], path: str = "/delay/0") -> Reply:
    """For the default path, `echo-backend` describes the call instead of sending a message."""
    s.apply()
    head = {":method": "POST", ":scheme": "https" if tls else "http", ":authority": s.host, ":path": path}
    headers = head | {"content-type": "application/grpc", "te": "trailers"} | metadata
    answer = client.call((s.up.address, 443 if tls else 80), headers, tls)
    return Reply(s, f"gRPC call {path}", path, answer, bool(answer.seen))


def expect_call(s: Site, tls: Tls | None, metadata: dict[str, str]) -> Reply:
    reply = call(s, tls, metadata, "/shop.Cart/List").ok()
    if reply.equal("message", reply.answer.body, bytes(5)).has_wrong_status:
        return reply
    return call(s, tls, metadata).ok("grpc").forwarded({"content-type": "application/grpc"})


def call_over_tls(s: Site, annotations: dict[str, str], metadata: dict[str, str]) -> Reply:
    """The tests of ingress-nginx reach the server by an ExternalName, and create no Secret for the host."""
    with grpc_backend(s) as port:
        s.external_name("grpc", NAME, port)
        s.ingress({"backend-protocol": "GRPC"} | annotations, service="grpc", tls=MISSING)
        return expect_call(s, Tls(s.host), metadata)


def expect_authority(reply: Reply) -> None:
    reply.equal("authority at the backend", reply.answer.seen.get("host"), reply.site.host)


@scenario(GRPC)
def plain_backend(s: Site) -> None:
    expect_authority(call_over_tls(s, {}, {}))


@scenario("settings/grpc.go")
def call_with_a_buffer_size(s: Site) -> None:
    s.config["grpc-buffer-size-kb"] = "8"
    expect_authority(call_over_tls(s, {}, {}))


@scenario(GRPC)
def authorizer_replaces_metadata(s: Site) -> None:
    annotations = {"auth-url": s.authorizer("/token?for=grpc"), "auth-response-headers": "Authorization"}
    reply = call_over_tls(s, annotations, {"authorization": "from-client"}).forwarded({"authorization": "from-authorizer"})
    s.restriction(b"from-client" not in reply.answer.body, "the backend gets the client's authorization", "auth-response-headers")


@scenario(GRPC)
def backend_with_tls(s: Site) -> None:
    s.allow_snippets()
    snippet = f"grpc_ssl_name {NAME};\ngrpc_ssl_server_name on;\ngrpc_ssl_ciphers HIGH:!aNULL:!MD5;"
    call_over_tls(s, {"backend-protocol": "GRPCS", "configuration-snippet": snippet}, {})


@scenarios(GRPC, {"within the timeout": False, "beyond the timeout": True})
def call_without_tls(s: Site, is_slow: bool) -> None:
    with grpc_backend(s) as port:
        s.service("grpc", port=port)
        s.ingress({"backend-protocol": "GRPC"} | {f"proxy-{step}-timeout": "1" for step in ("connect", "send", "read")}, service="grpc")
        expect_authority(expect_call(s, None, {}))
        if is_slow:
            s.equal("the slow call has a result", call(s, None, {}, "/delay/2500").reached_backend, False)
