"""Snippets, added headers, compression, and settings that must not disturb a request."""

from harness import MISSING, Site, scenario, scenarios

CUSTOM = "annotations/customheaders.go"
WORDS = "settings/badannotationvalues.go"
TWO_HEADERS = 'more_set_headers "Team: shop";\nmore_set_headers "Stage: live";'
NO_SNIPPETS = {"allow-snippet-annotations": "false", "annotations-risk-level": "Critical"}
SNIPPET_SWITCH = {"allowed": True, "not allowed": False}


def switch_snippets(s: Site, allowed: bool) -> None:
    s.config |= NO_SNIPPETS
    if allowed:
        s.allow_snippets()


def expect_snippet(s: Site, annotation: str, allowed: bool) -> None:
    switch_snippets(s, allowed)
    s.ingress({annotation: TWO_HEADERS})
    s.get().ok().header("Team", "shop" if allowed else None).header("Stage", "live" if allowed else None)


@scenarios("annotations/snippet.go", SNIPPET_SWITCH)
def configuration_snippet_is(s: Site, allowed: bool) -> None:
    expect_snippet(s, "configuration-snippet", allowed)


@scenarios("annotations/serversnippet.go", SNIPPET_SWITCH)
def server_snippet_is(s: Site, allowed: bool) -> None:
    expect_snippet(s, "server-snippet", allowed)


@scenarios("settings/server_snippet.go", SNIPPET_SWITCH)
def global_snippet_beside_an_annotation_that_is(s: Site, allowed: bool) -> None:
    s.config["server-snippet"] = 'more_set_headers "Company: acme";'
    s.ingress(name="plain", host=f"plain-{s.host}")
    expect_snippet(s, "server-snippet", allowed)
    s.get().ok().header("Company", "acme")
    s.get(host=f"plain-{s.host}").ok().header("Company", "acme").header("Team", None)


@scenarios("settings/proxy_host.go", {"alone": {}, "with upstream-vhost": {"upstream-vhost": "inner.test"}})
def variable_proxy_host(s: Site, more: dict[str, str]) -> None:
    s.allow_snippets()
    s.ingress({"configuration-snippet": 'more_set_headers "Upstream: $proxy_host";'} | more)
    s.get().ok().header("Upstream", f"{s.namespace}-echo-80")


@scenario("ingress/multiple_rules.go")
def variable_service_name(s: Site) -> None:
    s.allow_snippets()
    second = s.ingress(host=f"second-{s.host}", service="second")["spec"]["rules"]
    s.ingress({"configuration-snippet": 'more_set_input_headers "Service: $service_name";'}, service="first")["spec"]["rules"] += second
    s.get().ok("first").forwarded({"service": "first"})
    s.get(host=f"second-{s.host}").ok("second").forwarded({"service": "second"})


FORBIDDEN = {
    "a character": ("banned,{", "# braces { }"),
    "a directive": ("banned,content_by_lua_block", 'default_type text/plain;\ncontent_by_lua_block { ngx.say("hi") }'),
    "a word in a comment": ("banned,barred", "# banned"),
}


@scenarios(WORDS, FORBIDDEN)
def ingress_is_dropped_for(s: Site, case: tuple[str, str]) -> None:
    s.allow_snippets()
    s.config["annotation-value-word-blocklist"] = case[0]
    s.ingress({"configuration-snippet": case[1]})
    s.get().stopped(404, by="annotation-value-word-blocklist")


@scenario(WORDS)
def no_word_is_forbidden_by_default(s: Site) -> None:
    s.allow_snippets()
    s.ingress({"configuration-snippet": "# nothing_by_lua"})
    s.get().ok()


def expect_stream(s: Site, annotations: dict[str, str], is_global: bool) -> None:
    """The snippet opens a port that passes TCP to the port of HTTP."""
    snippet = f"server {{listen 8000; proxy_pass {s.up.address}:80;}}"
    s.config |= {"stream-snippet": snippet} if is_global else {}
    s.ingress({} if is_global else {"stream-snippet": snippet})
    s.ingress(annotations, name="other", host=f"other-{s.host}")
    s.get(port=8000).ok()


@scenario("annotations/streamsnippet.go")
def port_from_an_annotation(s: Site) -> None:
    s.allow_snippets()
    expect_stream(s, {}, False)


@scenario("annotations/streamsnippet.go")
def port_from_the_config_map_beside_a_dropped_annotation(s: Site) -> None:
    s.config["allow-snippet-annotations"] = "false"
    expect_stream(s, {"stream-snippet": f"server {{listen 8001; proxy_pass {s.up.address}:80;}}"}, True)


@scenario("settings/stream_snippet.go")
def port_from_the_config_map(s: Site) -> None:
    expect_stream(s, {}, True)


@scenario(CUSTOM)
def no_custom_headers(s: Site) -> None:
    s.ingress()
    s.get().ok().forwarded({"host": s.host})


@scenario(CUSTOM)
def missing_config_map(s: Site) -> None:
    s.ingress({"custom-headers": f"{s.namespace}/{MISSING}"})
    s.get().stopped(503, by="custom-headers")


@scenario(CUSTOM)
def custom_headers_are_literal(s: Site) -> None:
    s.config["global-allowed-response-headers"] = "Team,Price"
    s.ingress({"custom-headers": s.config_map("headers", {"Team": "42", "Price": "$remote_addr"})})
    s.get().ok().header("Team", "42").header("Price", "$remote_addr")


@scenarios("settings/custom_header.go", {"one header": {"X-Team": "shop"}, "two headers": {"X-One": "Good morning!", "X-Two": "Good night!"}})
def config_map_adds(s: Site, headers: dict[str, str]) -> None:
    s.config["add-headers"] = s.config_map("headers", headers)
    s.ingress()
    reply = s.get().ok()
    for name, value in headers.items():
        reply.header(name, value)


@scenario("annotations/connection.go")
def connection_header(s: Site) -> None:
    s.ingress({"connection-proxy-header": "keep-alive"})
    s.get().ok().forwarded({"connection": "keep-alive"})


GZIP = {"use-gzip": "true"}
XML, HTML, BYTES = "/content/application/xml/600", "/content/text/html/600", "/content/application/octet-stream"
OLD_EXPLORER = "Mozilla/4.0 (compatible; MSIE 6.0; Windows NT 5.1)"
# The keys, and for each request its path, its user agent and whether the response is compressed.
Compression = tuple[dict[str, str], list[tuple[str, str, bool]]]
COMPRESSION: dict[str, Compression] = {
    "is off by default": ({}, [(XML, "scenarios", False)]),
    "with the defaults": (GZIP, [(XML, "scenarios", True)]),
    "with a level": (GZIP | {"gzip-level": "4"}, [(XML, "scenarios", True)]),
    "spares a browser": (GZIP | {"gzip-disable": "msie6"}, [(XML, "Mozilla/4.8", True), (XML, OLD_EXPLORER, False)]),
    "with a minimum length": (
        GZIP | {"gzip-min-length": "100", "gzip-types": "application/octet-stream"},
        [(f"{BYTES}/99", "scenarios", False), (f"{BYTES}/100", "scenarios", True)],
    ),
    "for one type": (GZIP | {"gzip-types": "text/html"}, [(XML, "scenarios", False), (HTML, "scenarios", True)]),
}


@scenarios("settings/gzip.go", COMPRESSION)
def gzip(s: Site, case: Compression) -> None:
    s.config |= case[0]
    s.ingress()
    for path, agent, is_compressed in case[1]:
        s.get(path, {"Accept-Encoding": "gzip", "User-Agent": agent}).ok().header("Content-Encoding", "gzip" if is_compressed else None)


@scenario("settings/brotli.go")
def brotli_with_a_minimum_length(s: Site) -> None:
    s.config |= {"enable-brotli": "true", "brotli-types": "application/octet-stream", "brotli-min-length": "24"}
    s.ingress()
    for size, encoding in [(24, "br"), (23, None)]:
        reply = s.get(f"{BYTES}/{size}", {"Accept-Encoding": "br"}).ok()
        reply.header("Content-Type", "application/octet-stream").header("Content-Encoding", encoding)


# The following tests check a part of nginx.conf or of the log, and that a request still gets 200.
Settings = tuple[dict[str, str], dict[str, str]]


def is_served(s: Site, case: Settings) -> None:
    s.config |= case[0]
    s.ingress(case[1])
    s.get("/", {"Note": 'with "quotes"'}).ok("echo")


FORMAT = {"log-format-upstream": '{"note":"$http_note", "other":"$http_other"}'}
HARMLESS: dict[str, dict[str, Settings]] = {
    "annotations/clientbodybuffersize.go": {
        f"with {size}": ({}, {"client-body-buffer-size": size}) for size in ("1000", "1K", "1k", "1m", "1M", "1b")
    },
    "annotations/disableaccesslog.go": {
        f"with {key}": ({key: "true"}, {}) for key in ("disable-access-log", "disable-http-access-log", "disable-stream-access-log")
    },
    "annotations/serviceupstream.go": {
        "with the annotation": ({}, {"service-upstream": "true"}),
        "with the key": ({"service-upstream": "true"}, {}),
        "with an exception": ({"service-upstream": "true"}, {"service-upstream": "false"}),
    },
    "settings/log-format.go": {
        "with escapes for JSON": (FORMAT | {"log-format-escape-json": "true"}, {}),
        "with the default escapes": (FORMAT | {"log-format-escape-json": "false"}, {}),
        "without escapes": (FORMAT | {"log-format-escape-none": "true"}, {}),
    },
    "settings/geoip2.go": {"with reloads of the database": ({"use-geoip2": "true", "geoip2-autoreload-in-minutes": "5"}, {})},
}
for source, cases in HARMLESS.items():
    scenarios(source, cases)(is_served)
