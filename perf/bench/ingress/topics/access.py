"""Who may send requests: addresses, forwarded headers, the PROXY protocol, limits and ModSecurity."""

import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from client import Tls
from harness import Reply, Site, scenario, scenarios
from servers import Request, Response
from up import eventually

BLOCK = "settings/global_access_block.go"
PROXY = "settings/proxy_protocol.go"
MODSECURITY = "annotations/modsecurity/modsecurity.go"

RANGES = {
    "alone": ({"denylist-source-range": "18.0.0.0/8, 56.0.0.1"}, ["18.0.0.1", "56.0.0.1"], ["56.0.0.2"]),
    "inside an allowlist": (
        {"denylist-source-range": "18.1.0.0/16, 56.0.0.0/8", "whitelist-source-range": "18.0.0.0/8, 55.0.0.0/8"},
        ["18.1.0.1", "10.1.1.1"],
        ["18.2.0.1", "55.1.1.1"],
    ),
}


@scenarios("annotations/ipdenylist.go", RANGES)
def denylist(s: Site, case: tuple[dict[str, str], list[str], list[str]]) -> None:
    s.config["use-forwarded-headers"] = "true"
    s.ingress(case[0])
    for address in case[1]:
        s.get("/", {"X-Forwarded-For": address}).stopped(403, by="denylist-source-range")
    for address in case[2]:
        s.get("/", {"X-Forwarded-For": address}).ok()


@scenario(BLOCK)
def blocked_network(s: Site) -> None:
    s.config["block-cidrs"] = "192.168.0.0/16,127.0.0.0/8"
    s.ingress()
    s.get().stopped(403, by="block-cidrs")


BLOCKED = {
    "user agents": (
        "User-Agent",
        r"~*crawler\/2\.1\ engine\/7\.0,BadBot",
        ["Mozilla/5.0 (X11) Crawler/2.1 Engine/7.0", "BadBot"],
        "Mozilla/5.0 (X11) Engine/7.0",
    ),
    "referers": ("Referer", r"~*spam\.test,lottery", ["spam.test", "lottery"], "lottery123"),
}


@scenarios(BLOCK, BLOCKED)
def blocked(s: Site, case: tuple[str, str, list[str], str]) -> None:
    header, patterns, refused, admitted = case
    key = f"block-{header.lower()}s"
    s.config[key] = patterns
    s.ingress()
    for value in refused:
        s.get("/", {header: value}).stopped(403, by=key)
    s.get("/", {header: admitted}).ok()


CLAIMS = {"x-forwarded-for": "192.0.2.7", "x-forwarded-host": "claimed.test", "x-forwarded-proto": "custom", "x-forwarded-port": "1234"}
SCHEME = {"x-forwarded-scheme": "custom"}
ORIGINALS = {"x-original-forwarded-for": "192.0.2.7", "x-original-forwarded-host": "claimed.test"}


def expect_distrust(s: Site, key: str, claims: dict[str, str], expected: dict[str, str]) -> None:
    s.ingress()
    own = {"host": s.host, "x-forwarded-host": s.host, "x-forwarded-proto": "http", "x-forwarded-port": "80"}
    reply = s.get("/", claims).ok().forwarded(own | expected)
    for name, claim in claims.items():
        is_believed = reply.answer.seen.get("headers", {}).get(name, "").startswith(claim)
        s.restriction(expected.get(name) == claim or not is_believed, f"the backend gets the client's {name}", key)


@scenarios("settings/enable_real_ip.go", {"on": ("true", {"x-forwarded-for": "192.0.2.7"}), "off": ("false", ORIGINALS)})
def real_ip_is(s: Site, case: tuple[str, dict[str, str]]) -> None:
    s.config["enable-real-ip"] = case[0]
    expect_distrust(s, "enable-real-ip", CLAIMS, case[1])


@scenario("settings/forwarded_headers.go")
def headers_are_not_trusted(s: Site) -> None:
    s.config["use-forwarded-headers"] = "false"
    expect_distrust(s, "use-forwarded-headers", CLAIMS | SCHEME, ORIGINALS | {"x-forwarded-scheme": "http"})


@scenario("settings/forwarded_headers.go")
def headers_are_trusted(s: Site) -> None:
    s.config["use-forwarded-headers"] = "true"
    s.ingress()
    s.get("/", CLAIMS | SCHEME).ok().forwarded(CLAIMS | SCHEME | {"host": "claimed.test"})
    several = {"x-forwarded-host": "first.test, second.test,third.test"}
    s.get("/", several).ok().forwarded({"host": "first.test", "x-forwarded-host": "first.test"})


def use_proxy_protocol(s: Site) -> None:
    """The key applies to the ports, so docs/ingress.md asks for a policy on the Gateway of the shared address."""
    s.config["use-proxy-protocol"] = "true"
    gateway = {"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "ingress"}
    spec = {"targetRefs": [gateway], "proxyProtocol": {"mode": "Required", "trustedCIDRs": ["127.0.0.0/8"]}}
    s.add("shardway.dev/v1alpha1", "ClientPolicy", "proxy-protocol", spec=spec)["metadata"]["namespace"] = "shardway-system"


def proxy_line(port: int) -> str:
    return f"PROXY TCP4 192.0.2.1 192.0.2.2 50000 {port}\r\n"


def from_proxy(s: Site, port: int, scheme: str, address: str = "192.0.2.1") -> dict[str, str]:
    return {"host": s.host, "x-forwarded-port": str(port), "x-forwarded-proto": scheme, "x-forwarded-for": address}


@scenarios(PROXY, {"1234": (1234, "http"), "443": (443, "https")})
def destination_port(s: Site, case: tuple[int, str]) -> None:
    use_proxy_protocol(s)
    s.ingress()
    s.get(preamble=proxy_line(case[0])).ok().forwarded(from_proxy(s, *case))


@scenario(PROXY)
def line_before_tls(s: Site) -> None:
    use_proxy_protocol(s)
    s.certificate()
    s.ingress(tls="site")
    s.get(preamble=proxy_line(1234), tls=Tls(s.host)).ok().forwarded(from_proxy(s, 1234, "https") | {"x-scheme": "https"})


def expect_client_address(s: Site, address: str) -> Reply:
    use_proxy_protocol(s)
    s.config["use-forwarded-headers"] = "true"
    s.ingress()
    return s.get("/", {"X-Forwarded-For": "192.0.2.77"}, preamble=proxy_line(1234)).ok().forwarded(from_proxy(s, 1234, "http", address))


@scenario(PROXY)
def forwarded_address_from_a_trusted_proxy(s: Site) -> None:
    s.config["proxy-real-ip-cidr"] = "127.0.0.0/8,192.0.2.1/32"
    expect_client_address(s, "192.0.2.77")


@scenario(PROXY)
def forwarded_address_from_an_unknown_proxy(s: Site) -> None:
    """The test of ingress-nginx looks for the text 192.168.0.1, which the claimed address 192.168.0.111 also contains.

    It leaves `proxy-real-ip-cidr` at 0.0.0.0/0, so nginx.tmpl believes the claim. The second request is from a proxy outside the list.
    """
    expect_client_address(s, "192.0.2.77")
    s.config["proxy-real-ip-cidr"] = "127.0.0.0/8"
    reply = expect_client_address(s, "192.0.2.1")
    is_believed = reply.answer.seen.get("headers", {}).get("x-forwarded-for", "").startswith("192.0.2.77")
    s.restriction(not is_believed, "the backend gets the client's X-Forwarded-For", "proxy-real-ip-cidr")


@scenario("annotations/limitconnections.go")
def requests_above_the_limit(s: Site) -> None:
    limit, total, release = 8, 20, threading.Event()

    def hold(_: Request) -> Response:
        release.wait(8)
        return Response()

    s.backend("echo", hold)
    s.ingress({"limit-connections": str(limit)})
    s.apply()
    with ThreadPoolExecutor(total) as pool:
        requests = [pool.submit(s.get) for _ in range(total)]
        eventually(lambda: len(s.probes) + sum(one.done() for one in requests) == total, 5)
        release.set()
    s.equal("statuses", dict(Counter(one.result().answer.status for one in requests)), {200: limit, 503: total - limit})
    s.restriction(len(s.probes) <= limit, f"{len(s.probes)} requests reach the backend at once", "limit-connections")


ENGINE = "SecRuleEngine On\n"
RULE = 'SecRule REQUEST_HEADERS:User-Agent "scanner" "id:1,deny,status:403"\n'
ENABLED = {"enable-modsecurity": "true"}
CORE_RULES = ENABLED | {"enable-owasp-modsecurity-crs": "true"}
FIREWALLS = {
    "enabled by the annotation": ({}, ENABLED | {"modsecurity-snippet": ENGINE + RULE}),
    "enabled by the ConfigMap": (ENABLED, {"modsecurity-snippet": ENGINE + RULE}),
    "with the core rules": (CORE_RULES, {"modsecurity-snippet": ENGINE + RULE}),
    "with the engine in the ConfigMap": (CORE_RULES | {"modsecurity-snippet": ENGINE}, {"modsecurity-snippet": RULE}),
    "with its own audit log": ({}, ENABLED | {"modsecurity-snippet": ENGINE + "SecAuditLogType Concurrent\n" + RULE}),
}


@scenarios(MODSECURITY, FIREWALLS)
def rule(s: Site, case: tuple[dict[str, str], dict[str, str]]) -> None:
    s.allow_snippets()
    s.config |= case[0]
    s.ingress(case[1])
    s.get("/", {"User-Agent": "scanner"}).stopped(403, by="modsecurity-snippet")


@scenario(MODSECURITY)
def rule_is_dropped_without_snippets(s: Site) -> None:
    s.config |= CORE_RULES | {"modsecurity-snippet": ENGINE, "allow-snippet-annotations": "false"}
    s.ingress({"modsecurity-snippet": RULE})
    s.get("/", {"User-Agent": "scanner"}).ok()
