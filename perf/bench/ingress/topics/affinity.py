"""Session cookies, and the choice of a pod."""

import time
from collections import Counter
from email.utils import parsedate_to_datetime

from harness import Reply, Site, scenario, scenarios

AFFINITY = "annotations/affinity.go"
STICKY = {"affinity": "cookie", "session-cookie-name": "route"}


def cookie(reply: Reply, name: str = "route") -> dict[str, str]:
    """Expects 200 with this cookie. Returns its attributes in lower case, and `NAME=VALUE` as "pair"."""
    pair, *attributes = reply.answer.headers.get("Set-Cookie", "").split(";")
    reply.ok().equal("cookie", pair.partition("=")[0], name)
    return {"pair": pair} | {key.lower(): value for key, _, value in (one.strip().partition("=") for one in attributes)}


def expect_attribute(reply: Reply, attribute: str, expected: str | None, name: str = "route") -> None:
    reply.equal(f"{attribute} of the cookie", cookie(reply, name).get(attribute), expected)


@scenario(AFFINITY)
def named_cookie(s: Site) -> None:
    s.service(pods=2)
    s.ingress(STICKY)
    cookie(s.get())


@scenario(AFFINITY)
def renamed_cookie(s: Site) -> None:
    s.ingress(STICKY)
    cookie(s.get())
    s.ingress(STICKY | {"session-cookie-name": "other"})
    cookie(s.get(), "other")


@scenarios(AFFINITY, {"one path": ["/cart"], "two paths": ["/cart", "/account"]})
def cookie_path_follows(s: Site, paths: list[str]) -> None:
    s.ingress(STICKY, *paths)
    for path in paths:
        expect_attribute(s.get(path), "path", path)


@scenario(AFFINITY)
def cookie_lifetime(s: Site) -> None:
    s.ingress(STICKY | {"session-cookie-expires": "172800", "session-cookie-max-age": "259200"})
    reply = s.get()
    attributes = cookie(reply)
    reply.equal("Max-Age", attributes.get("max-age"), "259200")
    expires = attributes.get("expires")
    reply.equal("hours until Expires", expires and round((parsedate_to_datetime(expires).timestamp() - time.time()) / 3600), 48)


@scenarios(AFFINITY, {"set": "shop.test", "not set": None})
def cookie_domain(s: Site, domain: str | None) -> None:
    s.ingress(STICKY | ({"session-cookie-domain": domain} if domain else {}))
    expect_attribute(s.get(), "domain", domain)


@scenario(AFFINITY)
def expression_with_cookie_path(s: Site) -> None:
    s.ingress(STICKY | {"use-regex": "true", "session-cookie-path": "/shop/cart"}, "/shop/.*")
    expect_attribute(s.get("/shop/cart"), "path", "/shop/cart")


@scenario(AFFINITY)
def expression_without_cookie_path(s: Site) -> None:
    s.ingress(STICKY | {"use-regex": "true"}, "/shop/.*")
    s.get("/shop/cart").ok()


@scenario(AFFINITY)
def no_cookie_for_another_ingress(s: Site) -> None:
    s.ingress({"affinity": "cookie"}, "/shop/cart")
    s.ingress({}, "/shop", name="plain")
    s.get("/shop").ok().header("Set-Cookie", None)
    expect_attribute(s.get("/shop/cart"), "path", "/shop/cart", "INGRESSCOOKIE")


@scenario(AFFINITY)
def cookie_without_host(s: Site) -> None:
    s.ingress(STICKY, host="")
    cookie(s.get(host=s.up.address))


@scenario(AFFINITY)
def cookie_on_aliases(s: Site) -> None:
    aliases = [f"one.{s.host}", f"two.{s.host}"]
    s.ingress(STICKY | {"server-alias": ",".join(aliases)}, "/cart")
    for host in [s.host, *aliases]:
        cookie(s.get("/cart", host=host))


@scenario(AFFINITY)
def secure_cookie_over_http(s: Site) -> None:
    s.ingress(STICKY | {"session-cookie-secure": "true"}, "/cart")
    s.restriction("secure" in cookie(s.get("/cart")), "the cookie is not Secure", "session-cookie-secure")


@scenario(AFFINITY)
def plain_cookie_over_http(s: Site) -> None:
    s.ingress(STICKY | {"session-cookie-secure": "false"}, "/cart")
    expect_attribute(s.get("/cart"), "secure", None)


@scenario(AFFINITY)
def secure_cookie_over_https(s: Site) -> None:
    """The test of ingress-nginx creates no Secret."""
    s.ingress(STICKY | {"session-cookie-secure": "false"}, tls="missing")
    expect_attribute(s.https(), "secure", "")


@scenario("annotations/affinitymode.go")
def persistent_session_while_scaling(s: Site) -> None:
    s.service(pods=5)
    lifetime = {"session-cookie-expires": "172800", "session-cookie-max-age": "172800"}
    s.ingress(STICKY | lifetime | {"affinity-mode": "persistent", "ssl-redirect": "false", "session-cookie-hash": "sha1"})
    first = s.get()
    session = {"Cookie": cookie(first)["pair"]}
    for pods in range(6, 16):
        s.service(pods=pods)
        s.equal(f"the pod among {pods}", s.get("/", session).ok().pod, first.pod)
    s.service(pods=0)
    s.get("/", session).stopped(503)
    s.service(pods=2, first_pod=20)
    s.equal("the old pod answers", s.get("/", session).ok().pod == first.pod, False)


SUBSET = {"upstream-hash-by-subset": "true", "upstream-hash-by-subset-size": "3"}


@scenarios("annotations/upstreamhashby.go", {"one pod": ({}, 1), "a subset": (SUBSET, 3)})
def hash_chooses(s: Site, case: tuple[dict[str, str], int]) -> None:
    s.service(pods=6)
    s.ingress({"upstream-hash-by": "$request_uri"} | case[0])
    s.equal("pods that answer", len({s.get().ok().pod for _ in range(100)}), case[1])


@scenario("loadbalance/ewma.go")
def no_failed_request(s: Site) -> None:
    s.config |= {"worker-processes": "2", "load-balance": "ewma"}
    s.service(pods=3)
    s.ingress()
    for _ in range(30):
        s.get().ok("echo")


@scenario("loadbalance/round_robin.go")
def equal_shares(s: Site) -> None:
    s.config["worker-processes"] = "1"
    s.service(pods=3)
    s.ingress()
    s.equal("requests of each pod", sorted(Counter(s.get().ok().pod for _ in range(600)).values()), [200] * 3)
