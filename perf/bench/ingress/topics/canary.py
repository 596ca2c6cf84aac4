"""Canaries by header, cookie and weight."""

from collections import Counter

from harness import Site, scenario, scenarios

from .affinity import STICKY, cookie

CANARY = "annotations/canary.go"
BY_HEADER = {"canary-by-header": "Trial"}
BY_VALUE = BY_HEADER | {"canary-by-header-value": "Please"}
BY_PATTERN = {"canary-by-header-pattern": "^P[a-z]+e$"}
BY_COOKIE = {"canary-by-cookie": "Trial-Cookie"}


def main(s: Site, annotations: dict[str, str] | None = None) -> None:
    s.ingress(annotations, "/info", service="stable")


def canary(s: Site, annotations: dict[str, str]) -> None:
    s.ingress({"canary": "true"} | annotations, "/info", name="canary", service="canary")


def expect_header_decides(s: Site, header: str = "Trial") -> None:
    s.get("/info", {header: "never"}).ok("stable")
    s.get("/info", {header: "always"}).ok("canary")


def expect_halves(s: Site) -> None:
    """The bounds are 40% as in ingress-nginx, with more requests so that chance does not fail the run."""
    counts = Counter(s.get("/info").ok().answer.seen.get("backend") for _ in range(600))
    s.equal(f"both get 40% of {dict(counts)}", min(counts["stable"], counts["canary"]) >= 240, True)


@scenario(CANARY)
def no_main_ingress(s: Site) -> None:
    canary(s, BY_HEADER)
    s.get("/info", {"Trial": "always"}).stopped(404, by="canary")


@scenario(CANARY)
def main_ingress_first(s: Site) -> None:
    main(s)
    s.apply()
    canary(s, BY_HEADER)
    expect_header_decides(s)


@scenario(CANARY)
def canary_first(s: Site) -> None:
    canary(s, BY_HEADER)
    s.apply()
    main(s)
    expect_header_decides(s)


@scenario(CANARY)
def main_ingress_changes(s: Site) -> None:
    main(s)
    canary(s, BY_HEADER)
    s.apply()
    s.ingress({}, "/info", service="stable")["metadata"]["annotations"]["team"] = "shop"
    expect_header_decides(s)


@scenario(CANARY)
def canary_changes(s: Site) -> None:
    main(s)
    canary(s, BY_HEADER)
    s.apply()
    canary(s, {"canary-by-header": "Trial2"})
    expect_header_decides(s, "Trial2")


Requests = list[tuple[dict[str, str], str]]
CHOICES: dict[str, tuple[dict[str, str], Requests]] = {
    "without the header": (BY_HEADER, [({}, "stable")]),
    "by header": (BY_HEADER, [({"Trial": "always"}, "canary"), ({"Trial": "never"}, "stable"), ({"Trial": "maybe"}, "stable")]),
    "by value": (BY_VALUE, [({"Trial": "Please"}, "canary"), *[({"Trial": other}, "stable") for other in ("always", "never", "maybe")]]),
    "by pattern": (BY_HEADER | BY_PATTERN, [({"Trial": "Please"}, "canary"), ({"Trial": "PLease"}, "stable")]),
    "by value before pattern": (BY_VALUE | BY_PATTERN, [({"Trial": "Promise"}, "stable")]),
    "with an invalid pattern": (
        BY_HEADER | BY_COOKIE | {"canary-by-header-pattern": "[][**x?$&*"},
        [({"Trial": "Please", "Cookie": "Trial-Cookie=always"}, "stable")],
    ),
    "by cookie after another value": (BY_VALUE | BY_COOKIE, [({"Trial": "maybe", "Cookie": "Trial-Cookie=always"}, "canary")]),
    "by cookie": (
        BY_COOKIE,
        [({"Cookie": f"Trial-Cookie={value}"}, to) for value, to in [("always", "canary"), ("never", "stable"), ("maybe", "stable")]],
    ),
    "with weight 0": ({"canary-weight": "0"}, [({}, "stable")]),
    "with weight 100": ({"canary-weight": "100"}, [({}, "canary")]),
    "with the whole total": ({"canary-weight": "1000", "canary-weight-total": "1000"}, [({}, "canary")]),
}


@scenarios(CANARY, CHOICES)
def choice(s: Site, case: tuple[dict[str, str], Requests]) -> None:
    main(s)
    canary(s, case[0])
    for headers, service in case[1] * 20:
        s.get("/info", headers).ok(service)


@scenarios(CANARY, {"of 100": {"canary-weight": "50"}, "of 200": {"canary-weight": "100", "canary-weight-total": "200"}})
def half(s: Site, weights: dict[str, str]) -> None:
    main(s)
    canary(s, weights)
    expect_halves(s)


@scenarios(CANARY, {"by default": {}, "if sticky": {"affinity-canary-behavior": "sticky"}})
def session_stays_on_the_canary(s: Site, behaviour: dict[str, str]) -> None:
    main(s, STICKY)
    canary(s, BY_VALUE | {"canary-weight": "1"} | behaviour)
    session = {"Cookie": cookie(s.get("/info", {"Trial": "Please"}).ok("canary"))["pair"]}
    for _ in range(50):
        s.get("/info", session).ok("canary")


@scenario(CANARY)
def legacy_canary_has_no_session(s: Site) -> None:
    main(s, STICKY)
    canary(s, BY_VALUE | {"canary-weight": "50", "affinity-canary-behavior": "legacy"})
    s.get("/info", {"Trial": "Please"}).ok("canary").header("Set-Cookie", None)
    expect_halves(s)
