"""Passwords and external authorizers, from annotations and from the ConfigMap."""

from urllib.parse import quote

from harness import MISSING, Site, scenario, scenarios
from servers import SIGNED_IN, basic

AUTH = "annotations/auth.go"
GLOBAL = "settings/global_external_auth.go"
# The tests of ingress-nginx use bcrypt with the cost 14. A shard pauses for seconds after such a check, so these scenarios run alone.
HASH = "$2b$14$S.W0SVRl43stmeN7Zzz8QO6Rx6vADpWIwzYf1zocuGsOA3OuoRmC."
USER = basic("grace", "secret")
PASSWORDS = {"auth-type": "basic", "auth-secret": "passwords", "auth-realm": "staff only"}
SIGN_IN = {"auth-signin": "http://$host/auth/start"}
CACHE = {"auth-cache-key": "fixed", "auth-cache-duration": "200 201 401 30m"}


def passwords(s: Site) -> dict[str, str]:
    s.secret("passwords", {"auth": f"grace:{HASH}\n"})
    return PASSWORDS


def external(s: Site, path: str = "/password") -> dict[str, str]:
    return {"auth-url": s.authorizer(path)} | SIGN_IN


def expect_sign_in(s: Site, parameter: str = "rd") -> None:
    target = f"http://{s.host}/auth/start?{parameter}=http://{s.host}{quote('/?a=1&b=2', safe='')}"
    s.get("/?a=1&b=2").redirects(302, target, by="auth-url")


@scenario(AUTH)
def no_authentication(s: Site) -> None:
    s.ingress()
    s.get().ok().forwarded({"host": s.host})


@scenario(AUTH)
def missing_secret(s: Site) -> None:
    s.ingress(PASSWORDS | {"auth-secret": MISSING})
    s.get().stopped(503, by="auth-secret")


@scenarios(AUTH, {"no password": {}, "a wrong password": basic("eve", "guess")}, alone=True)
def basic_refuses(s: Site, headers: dict[str, str]) -> None:
    s.ingress(passwords(s))
    s.get("/", headers).stopped(401, by="auth-type")


@scenario(AUTH)
def refusal_has_cors_headers(s: Site) -> None:
    s.ingress(passwords(s) | {"enable-cors": "true"})
    s.get().stopped(401, by="auth-type").header("Access-Control-Allow-Origin", "*")


@scenario(AUTH, alone=True)
def basic_accepts_a_password(s: Site) -> None:
    s.ingress(passwords(s))
    s.get("/", USER).ok()


@scenario(AUTH, alone=True)
def basic_accepts_a_password_from_a_map(s: Site) -> None:
    s.secret("passwords", {"grace": HASH})
    s.ingress(PASSWORDS | {"auth-secret-type": "auth-map"})
    s.get("/", USER).ok()


@scenario(AUTH)
def user_without_a_hash(s: Site) -> None:
    s.secret("passwords", {"auth": "grace:"})
    s.ingress(PASSWORDS)
    s.get("/", USER).stopped(401, by="auth-secret")


# The test of an error without the annotation accepts any Set-Cookie, so that scenario checks only the status.
COOKIES = {"with a success": (200, False), "with an error": (503, False), "always": (503, True)}


def expect_cookie(s: Site, annotations: dict[str, str], status: int, always: bool) -> None:
    s.ingress(annotations)
    s.ingress(annotations, "/status", name="errors")
    reply = s.get(f"/status/{status}?a=1" if status != 200 else "/?a=1").status(status)
    reply.equal("reaches the backend", reply.reached_backend, True)
    if always or status == 200:
        reply.header("Set-Cookie", "session=renewed")


@scenarios(AUTH, COOKIES)
def cookie_of_the_authorizer(s: Site, case: tuple[int, bool]) -> None:
    expect_cookie(s, external(s, "/cookie") | ({"auth-always-set-cookie": "true"} if case[1] else {}), *case)


@scenarios(GLOBAL, COOKIES)
def cookie_of_the_global_authorizer(s: Site, case: tuple[int, bool]) -> None:
    s.config |= {"global-auth-url": s.authorizer("/cookie")} | ({"global-auth-always-set-cookie": "true"} if case[1] else {})
    expect_cookie(s, {}, *case)


PARAMETERS = {"with rd": {}, "with another parameter": {"auth-signin-redirect-param": "back"}}


@scenarios(AUTH, PARAMETERS)
def signed_in(s: Site, more: dict[str, str]) -> None:
    s.ingress(external(s) | more)
    s.get("/", SIGNED_IN).ok()


@scenarios(AUTH, PARAMETERS)
def redirect_to_sign_in(s: Site, more: dict[str, str]) -> None:
    s.ingress(external(s) | more)
    expect_sign_in(s, more.get("auth-signin-redirect-param", "rd"))


@scenarios(AUTH, PARAMETERS)
def broken_ingress_spares_others(s: Site, more: dict[str, str]) -> None:
    s.ingress(external(s) | more | PASSWORDS | {"auth-secret": MISSING})
    s.apply()
    s.ingress(name="other", host=f"other.{s.host}")
    s.get(host=f"other.{s.host}").ok()


@scenario(AUTH)
def client_cannot_set_a_header_of_the_authorizer(s: Site) -> None:
    s.ingress(external(s) | {"auth-response-headers": "Role"})
    reply = s.get("/", SIGNED_IN | {"Role": "admin"}).ok()
    s.restriction("role" not in reply.answer.seen.get("headers", {}), "the backend gets the client's Role", "auth-response-headers")


def fill_cache(s: Site) -> None:
    """Gives two hosts two paths each, signs in to one of the four, and stops the authorizer."""
    annotations = external(s) | CACHE
    for number, host in enumerate([s.host, f"other.{s.host}"]):
        for path in ("cart", "account"):
            s.ingress(annotations, f"/{path}", name=f"{path}-{number}", host=host)
    s.get("/cart", SIGNED_IN).ok()
    s.servers["authorizer"].stop()
    s.get("/cart", SIGNED_IN).ok()


@scenario(AUTH)
def cache_outlives_the_authorizer(s: Site) -> None:
    fill_cache(s)


@scenario(AUTH)
def cache_is_for_one_path(s: Site) -> None:
    fill_cache(s)
    s.get("/account", SIGNED_IN).stopped(500, by="auth-url")


@scenario(AUTH)
def cache_is_for_one_host(s: Site) -> None:
    fill_cache(s)
    s.get("/cart", SIGNED_IN, host=f"other.{s.host}").stopped(500, by="auth-url")


@scenario(AUTH)
def redirect_to_sign_in_outside_the_paths(s: Site) -> None:
    s.ingress(external(s) | CACHE, "/cart")
    expect_sign_in(s)


@scenario(AUTH)
def invalid_url_of_the_authorizer(s: Site) -> None:
    s.ingress({"auth-url": "https://two..dots.test"}, "/private")
    s.get("/private").stopped(503, by="auth-url")


def global_authorizer(s: Site, path: str, public: dict[str, str] | None = None) -> None:
    s.config["global-auth-url"] = s.authorizer(path, as_service=True)
    s.ingress({}, "/private")
    s.ingress(public, "/public", name="public")


@scenario(GLOBAL)
def all_paths_are_protected(s: Site) -> None:
    global_authorizer(s, "/deny")
    for path in ("/private", "/public"):
        s.get(path).stopped(401, by="global-auth-url")


@scenarios(GLOBAL, {"in the ConfigMap": ({"no-auth-locations": "/public"}, {}), "by annotation": ({}, {"enable-global-auth": "false"})})
def exception(s: Site, case: tuple[dict[str, str], dict[str, str]]) -> None:
    s.config |= case[0]
    global_authorizer(s, "/deny", case[1])
    s.get("/private").stopped(401, by="global-auth-url")
    s.get("/public").ok()


@scenario(GLOBAL)
def global_cache_outlives_the_authorizer(s: Site) -> None:
    s.config |= {f"global-{key}": value for key, value in CACHE.items()}
    global_authorizer(s, "/allow")
    s.get("/private", SIGNED_IN).ok()
    s.servers["authorizer"].stop()
    s.get("/private", SIGNED_IN).ok()


REQUESTS = {"without a password": ("/", {}), "with a password": ("/", USER), "to the exception": ("/open", USER)}


@scenarios("settings/no_auth_locations.go", REQUESTS, alone=True)
def request(s: Site, case: tuple[str, dict[str, str]]) -> None:
    s.config["no-auth-locations"] = "/open"
    s.ingress(passwords(s), "/", "/open")
    if case[1]:
        s.get(*case).ok()
    else:
        s.get(*case).stopped(401, by="auth-type")


@scenario("annotations/satisfy.go")
def nothing_to_satisfy(s: Site) -> None:
    for value in ("all", "any"):
        s.ingress({"satisfy": value})
        s.get().ok().forwarded({"host": s.host})


@scenario("annotations/satisfy.go", alone=True)
def password_or_authorizer(s: Site) -> None:
    s.ingress(passwords(s) | external(s) | {"satisfy": "any"})
    s.get("/", USER).ok()
    expect_sign_in(s)


@scenario("settings/listen_nondefault_ports.go")
def forwarded_port_behind_an_authorizer(s: Site) -> None:
    s.certificate()
    s.ingress(external(s), tls="site")
    s.https("/", SIGNED_IN).ok().forwarded({"x-forwarded-port": "443"})


@scenario("security/request_smuggling.go")
def body_of_a_refused_request_is_no_request(s: Site) -> None:
    s.config["http-snippet"] = "server { listen 80; server_name inner.test; location /hidden { return 200 'top secret'; } }"
    s.ingress(external(s))
    reply = s.get(body="GET /hidden HTTP/1.1\r\nHost: inner.test\r\n\r\n")
    reply.equal("has an answer", reply.answer.status != 0, True)
    s.restriction(b"top secret" not in reply.answer.body and not s.probes, "a refused request or its body is served", None)
