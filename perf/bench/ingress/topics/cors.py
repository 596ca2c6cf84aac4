"""Cross-origin requests."""

from harness import Site, scenario, scenarios

CORS = "annotations/cors.go"
ALLOW_ORIGIN = "Access-Control-Allow-Origin"
PORTS = "http://app.one.test:8080, http://two.test:8080"
WILDCARDS = "http://*.app.one.test, http://*.two.test:8080"
WILDCARD_WITH_PORT = "http://app.one.test:8080, http://*.two.test:8080"

# The value of cors-allow-origin, the origins that it admits, and those that it does not.
Origins = tuple[str, list[str], list[str]]
LISTS: dict[str, Origins] = {
    "alone": ("https://one.test:8080", ["https://one.test:8080"], []),
    "in a list": ("https://one.test:8080, https://two.test", ["https://one.test:8080"], []),
    "outside the list": ("http://one.test, https://two.test", [], ["http://no.two.test"]),
    "beside an item without a scheme": (
        "one.test:8080, https://two.test, https://three.test",
        ["https://two.test", "https://three.test"],
        ["one.test:8080"],
    ),
    "with a letter for a dot": ("https://app.one.test", [], ["https://appxone.test"]),
    "with the right port": (PORTS, ["http://two.test:8080"], []),
    "with an extra port": ("https://one.test, http://two.test", [], ["http://two.test:8080"]),
    "without the port": (PORTS, [], ["http://two.test"]),
    "one label below a wildcard": (WILDCARDS, ["http://a.app.one.test", "http://a-b.app.one.test"], []),
    "two labels below a wildcard": (WILDCARDS, [], ["http://a.b.app.one.test"]),
    "below a wildcard with the port": (WILDCARD_WITH_PORT, ["http://a.two.test:8080"], []),
    "below a wildcard without the port": (WILDCARD_WITH_PORT, [], ["http://a.two.test"]),
    "at the parent of a wildcard": (WILDCARD_WITH_PORT, ["http://b.two.test:8080"], ["http://two.test:8080"]),
    "between empty items": (
        "https://app-1.test:8080, ,https://app-2.test:8080,",
        ["https://app-1.test:8080", "https://app-2.test:8080"],
        ["https://app-3.test:8080"],
    ),
    "with another scheme": ("test://localhost, tauri://localhost:3000", ["test://localhost", "tauri://localhost:3000"], []),
}


@scenarios(CORS, LISTS)
def origin(s: Site, case: Origins) -> None:
    value, admitted, others = case
    s.ingress({"enable-cors": "true", "cors-allow-origin": value})
    for one in admitted:
        s.get("/", {"Origin": one}).ok().header(ALLOW_ORIGIN, one)
    for one in others:
        reply = s.get("/", {"Origin": one}).ok()
        s.restriction(ALLOW_ORIGIN not in reply.answer.headers, f"{value!r} admits {one}", "cors-allow-origin")


@scenario(CORS)
def enabled(s: Site) -> None:
    s.ingress({"enable-cors": "true"})
    s.get().ok()


@scenarios(CORS, {"by default": None, "with a star": "*", "with a star in a list": "*, app.one.test"})
def star_for_a_request_without_origin(s: Site, value: str | None) -> None:
    s.ingress({"enable-cors": "true"} | ({"cors-allow-origin": value} if value else {}))
    s.get().ok().header(ALLOW_ORIGIN, "*")


@scenario(CORS)
def blank_list_admits_all(s: Site) -> None:
    s.ingress({"enable-cors": "true", "cors-allow-origin": "    "})
    for one in ("http://one.test", "http://app.one.test", "app.one.test"):
        s.get("/", {"Origin": one}).ok().header(ALLOW_ORIGIN, "*")
