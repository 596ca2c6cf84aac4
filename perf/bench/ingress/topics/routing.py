"""Hosts, paths, rewrites and redirects."""

from client import Tls
from harness import MISSING, Site, scenario, scenarios
from up import Manifest

ALIAS = "annotations/alias.go"
REWRITE = "annotations/rewrite.go"
ECHO = {"service": {"name": "echo", "port": {"number": 80}}}


@scenario(ALIAS)
def no_alias(s: Site) -> None:
    s.ingress()
    s.get().ok().forwarded({"host": s.host})
    s.get(host=f"alias-{s.host}").stopped(404)


@scenarios(ALIAS, {"of the ingress": "/a", "of another ingress of the host": "/b"})
def alias(s: Site, path: str) -> None:
    s.ingress({}, "/a")
    s.ingress({"server-alias": f"alias-{s.host}"}, path, name="main" if path == "/a" else "other")
    for host in (s.host, f"alias-{s.host}"):
        s.get("/a", host=host).ok().forwarded({"host": host})


PATHS = {
    "of whole segments": ("/cart", ["/cart", "/cart/", "/cart/items"], ["/cartoon"]),
    "as an open expression": ("/id/[0-9]+", ["/id/1", "/id/12", "/id/123", "/id/123a"], ["/id/abc"]),
    "as an expression with an end": ("/id/[0-9]+$", ["/id/1"], ["/id/abc", "/id/123a"]),
    "as an expression with a count": ("/id/[0-9]{3}$", ["/id/123"], ["/id/12", "/id/1234", "/id/123a"]),
    "as an expression with segments": ("/id/[0-9]+/tag/[a-zA-Z]+$", ["/id/1/tag/new"], ["/id/1/tag/new1", "/id/a/tag/new"]),
}


@scenarios("ingress/pathtype_prefix.go", PATHS)
def prefix(s: Site, case: tuple[str, list[str], list[str]]) -> None:
    path, served, others = case
    s.ingress({"use-regex": "true"} if "[" in path else {}, path)
    for one in served:
        s.get(one).ok()
    for one in others:
        s.get(one).stopped(404)


def tagged(s: Site, name: str, path: str, path_type: str) -> None:
    s.allow_snippets()
    s.ingress({"configuration-snippet": f'more_set_input_headers "Chosen: {name}";'}, path, name=name, path_type=path_type)


@scenario("ingress/pathtype_exact.go")
def exact_before_prefix_and_older_before_newer(s: Site) -> None:
    tagged(s, "exact", "/cart", "Exact")
    tagged(s, "prefix", "/cart", "Prefix")
    s.get("/cart").ok().forwarded({"chosen": "exact"})
    s.get("/cart/items").ok().forwarded({"chosen": "prefix"})
    tagged(s, "duplicate", "/cart", "Prefix")
    s.get("/cart/items").ok().forwarded({"chosen": "prefix"})


@scenario("ingress/pathtype_mixed.go")
def exact_and_prefix_at_two_levels(s: Site) -> None:
    tagged(s, "exact-root", "/", "Exact")
    tagged(s, "prefix-root", "/", "Prefix")
    s.get().ok().forwarded({"chosen": "exact-root"})
    s.get("/other").ok().forwarded({"chosen": "prefix-root"})
    tagged(s, "exact-cart", "/cart", "Exact")
    tagged(s, "prefix-cart", "/cart", "Prefix")
    for path, chosen in {"/cart": "exact-cart", "/cart/items": "prefix-cart", "/cartoon": "prefix-root"}.items():
        s.get(path).ok().forwarded({"chosen": chosen})


@scenario("ingress/deep_inspection.go")
def path_with_directives_is_dropped(s: Site) -> None:
    s.ingress({}, "/files{alias /var/run/secrets/;}location ~* ^/more", name="invalid")
    s.ingress({}, "/valid")
    s.get("/valid").ok()
    s.get("/files").stopped(404)
    s.get("/more/").stopped(404)


@scenario("ingress/without_host.go")
def rule_without_host(s: Site) -> None:
    s.ingress(host="")
    s.get(host=s.up.address).ok()


def only_default_backend(s: Site, annotations: dict[str, str]) -> None:
    s.ingress(annotations)["spec"] |= {"defaultBackend": ECHO, "rules": [{"host": s.host}]}


@scenario("ingress/without_host.go")
def host_without_paths(s: Site) -> None:
    only_default_backend(s, {})
    s.get().ok()
    s.get(host=f"other-{s.host}").stopped(404)


@scenario("defaultbackend/with_hosts.go")
def default_backend_with_an_annotation(s: Site) -> None:
    only_default_backend(s, {"proxy-buffer-size": "8k"})
    s.get().ok()


@scenario("defaultbackend/default_backend.go")
def unknown_hosts(s: Site) -> None:
    for tls in (None, Tls(None)):
        for host in (s.up.address, s.host):
            for method in ("GET", "POST"):
                for path in ("/", "/page"):
                    s.get(path, host=host, tls=tls, method=method).stopped(404)


@scenarios("defaultbackend/default_backend.go", {"on": "true", "off": "false"})
def unknown_host_with_its_log(s: Site, value: str) -> None:
    s.config["enable-access-log-for-default-backend"] = value
    s.get("/page").stopped(404)


@scenario("disableleaderelection/disable_leader.go")
def paths_stay_with_their_host(s: Site) -> None:
    hosts = {"/one": s.host, "/two": f"other-{s.host}"}
    for path, host in hosts.items():
        s.ingress({}, path, name=path[1:], host=host)
    for own, host in hosts.items():
        s.get(own, host=host).ok()
        for other in {"/one", "/two", "/three"} - {own}:
            s.get(other, host=host).stopped(404)


def class_as_annotation(ingress: Manifest) -> None:
    ingress["metadata"]["annotations"]["kubernetes.io/ingress.class"] = ingress["spec"].pop("ingressClassName")


@scenarios("settings/ingress_class.go", {"as field and as annotation": False, "moves between field and annotation": True})
def own_class(s: Site, swap: bool) -> None:
    hosts = {"one": s.host, "two": f"other-{s.host}"}
    for annotated in ["one", "two"] if swap else ["one"]:
        ingresses = {name: s.ingress(name=name, host=host) for name, host in hosts.items()}
        class_as_annotation(ingresses[annotated])
        for host in hosts.values():
            s.get(host=host).ok()


@scenario(REWRITE)
def rewrite_with_its_log(s: Site) -> None:
    s.ingress({"rewrite-target": "/", "enable-rewrite-log": "true"}, "/old")
    s.get("/old").ok().path("/")


@scenario(REWRITE)
def longer_path_is_not_rewritten(s: Site) -> None:
    path = "/.well-known/acme/challenge"
    s.ingress({}, path)
    s.get(path).ok().path(path)
    s.ingress({"rewrite-target": "/new"}, name="rewriting")
    s.get(path).ok().path(path)


@scenario(REWRITE)
def expression_beside_a_prefix(s: Site) -> None:
    s.ingress({}, "/old")
    s.ingress({"use-regex": "true", "rewrite-target": "/new"}, "/old.+", name="rewriting")
    s.get("/old").ok().path("/old")
    s.get("/old/page").ok().path("/new")


@scenario(REWRITE)
def longer_expression_hides_a_literal_path(s: Site) -> None:
    s.ingress({}, "/old/abc")
    s.ingress({"use-regex": "true", "rewrite-target": "/new"}, "/old/[a-z]{3}", name="rewriting")
    s.get("/old/abc").ok().path("/new")


@scenario(REWRITE)
def group_in_the_target(s: Site) -> None:
    s.ingress({"use-regex": "true", "rewrite-target": "/new/$1"}, "/old/(.+)")
    s.get("/old/page").ok().path("/new/page")


@scenarios("annotations/xforwardedprefix.go", {"with a value": "/shop/v1", "without a value": ""})
def forwarded_prefix(s: Site, value: str) -> None:
    s.ingress({"x-forwarded-prefix": value, "rewrite-target": "/new"})
    s.get().ok().forwarded({"x-forwarded-prefix": value or None})


@scenario("annotations/approot.go")
def root_redirects(s: Site) -> None:
    s.ingress({"app-root": "/start"})
    s.get().redirects(302, f"http://{s.host}/start", by="app-root")


@scenarios("annotations/redirect.go", {"by default": 301, "with a code": 302})
def permanent_redirect(s: Site, status: int) -> None:
    code = {"permanent-redirect-code": str(status)} if status != 301 else {}
    s.ingress({"permanent-redirect": "http://elsewhere.test"} | code, "/old", service=MISSING)
    s.get("/old").redirects(status, "http://elsewhere.test", by="permanent-redirect")


@scenarios("annotations/relativeredirects.go", {"is absolute": False, "is relative": True})
def redirect_to_a_path(s: Site, relative: bool) -> None:
    s.ingress({"permanent-redirect": "/new", "relative-redirects": str(relative).lower()}, "/old")
    s.get("/old").stopped(301, by="permanent-redirect").header("Location", "/new" if relative else f"http://{s.host}/new")


@scenario("annotations/fromtowwwredirect.go")
def www_over_http(s: Site) -> None:
    s.ingress({"from-to-www-redirect": "true"})
    s.get("/page", host=f"www.{s.host}").redirects(308, f"http://{s.host}/page")


@scenario("annotations/fromtowwwredirect.go")
def www_over_https(s: Site) -> None:
    s.allow_snippets()
    hosts = [s.host, f"www.{s.host}"]
    s.certificate(*hosts)
    annotations = {"from-to-www-redirect": "true", "configuration-snippet": 'more_set_headers "Asked-Host: $http_host";'}
    s.ingress(annotations, tls="site")["spec"]["tls"][0]["hosts"] = hosts
    s.https(host=hosts[1]).redirects(308, f"https://{s.host}")
    s.https().ok().header("Asked-Host", s.host)
