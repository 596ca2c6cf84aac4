"""Certificates of servers and clients, redirects to HTTPS, HSTS and passthrough."""

import subprocess

from certificates import RSA, Certificate, good_status
from client import Tls
from harness import MISSING, Reply, Site, scenario, scenarios
from servers import Response, http
from up import CONTROLLER_NAMESPACE, DEFAULT_CERTIFICATE, Flags, eventually

CLIENTS = "annotations/authtls.go"
DYNAMIC = "lua/dynamic_certificates.go"
SETTINGS = "settings/tls.go"


def secure_site(s: Site, annotations: dict[str, str] | None = None) -> Certificate:
    certificate = s.certificate()
    s.ingress(annotations, tls="site")
    return certificate


def presents(reply: Reply, certificate: Certificate, expected: bool = True) -> None:
    reply.equal("presents the certificate", reply.answer.certificate == certificate.der, expected)


def require_clients(s: Site, more: dict[str, str]) -> Certificate:
    secure_site(s, {"auth-tls-secret": f"{s.namespace}/site"} | more)
    return s.issue("partner-one", "extendedKeyUsage=clientAuth")


@scenario(CLIENTS)
def client_certificate_becomes_required(s: Site) -> None:
    secure_site(s)
    s.apply()
    client = require_clients(s, {})
    s.https().stopped(400, by="auth-tls-secret")
    s.https(client=client).ok()


@scenario(CLIENTS)
def verification_is_off(s: Site) -> None:
    require_clients(s, {"auth-tls-verify-client": "off", "auth-tls-verify-depth": "2"})
    s.https().ok()


@scenario(CLIENTS)
def error_page(s: Site) -> None:
    page = f"http://{s.up.address}/error"
    client = require_clients(s, {"auth-tls-error-page": page})
    s.https().redirects(302, page, by="auth-tls-secret")
    s.https(client=client).ok()


@scenario(CLIENTS)
def backend_gets_the_certificate(s: Site) -> None:
    client = require_clients(s, {"auth-tls-pass-certificate-to-upstream": "true"})
    s.https().stopped(400, by="auth-tls-secret")
    reply, start = s.https(client=client).ok(), "-----BEGIN%20CERTIFICATE-----%0A"
    reply.equal("start of ssl-client-cert", reply.answer.seen.get("headers", {}).get("ssl-client-cert", "")[: len(start)], start)


@scenario(CLIENTS)
def verification_is_turned_off(s: Site) -> None:
    client = require_clients(s, {"auth-tls-verify-client": "on"})
    s.https(client=client).ok()
    s.https().stopped(400, by="auth-tls-secret")
    require_clients(s, {"auth-tls-verify-client": "off"})
    s.https(client=client).ok()
    s.https().ok()


NAMES = {
    "differs": ["CN=stranger"],
    "matches": ["CN=partner"],
    "changes": ["CN=stranger", "CN=partner"],
    "is one of several": ["CN=(staff|admin|partner)"],
}


@scenarios(CLIENTS, NAMES)
def common_name(s: Site, patterns: list[str]) -> None:
    for pattern in patterns:
        reply = s.https(client=require_clients(s, {"auth-tls-verify-client": "on", "auth-tls-match-cn": pattern}))
        if "partner" in pattern:
            reply.ok()
        else:
            reply.stopped(403, by="auth-tls-match-cn")


BACKEND_TLS = {
    "alone": {},
    "with verification": {"proxy-ssl-verify": "on", "proxy-ssl-verify-depth": "2", "proxy-ssl-server-name": "on"},
    "with ciphers": {"proxy-ssl-ciphers": "HIGH:!AES"},
    "with protocols": {"proxy-ssl-protocols": "TLSv1.2 TLSv1.3"},
}


@scenarios("annotations/proxyssl.go", BACKEND_TLS)
def secret_for_a_plain_backend(s: Site, more: dict[str, str]) -> None:
    secure_site(s, {"proxy-ssl-secret": f"{s.namespace}/site"} | more)
    s.get().stopped(308, by="ssl-redirect")
    s.https().ok()


CIPHERS = {
    "in the order of the client": ("ALL:!aNULL:!EXPORT56:RC4+RSA:+HIGH:+MEDIUM:+LOW", "false"),
    "with a security level": ("ALL:!aNULL:RC4+RSA@STRENGTH:+HIGH@SECLEVEL=0:+MEDIUM", "true"),
}


@scenarios("annotations/sslciphers.go", CIPHERS)
def ciphers_of_a_host_without_tls(s: Site, case: tuple[str, str]) -> None:
    s.ingress({"ssl-ciphers": case[0], "ssl-prefer-server-ciphers": case[1]}, "/page")
    s.get("/page", tls=Tls(None)).ok()


@scenario(SETTINGS)
def protocol_and_cipher(s: Site) -> None:
    cipher = "ECDHE-RSA-AES256-GCM-SHA384"
    s.config |= {"ssl-ciphers": f"{cipher}:ECDHE-RSA-AES256-SHA", "ssl-protocols": "TLSv1.2"}
    s.certificate(key=RSA)
    s.ingress(tls="site")
    answer = s.https().ok().answer
    s.restriction(answer.tls_version in (None, "TLSv1.2"), f"the protocol is {answer.tls_version}", "ssl-protocols")
    s.restriction(answer.cipher in (None, cipher), f"the cipher is {answer.cipher}", "ssl-ciphers")


PRELOAD = {"hsts-include-subdomains": "false", "hsts-preload": "true"}
HSTS = {
    "with an age": ({}, "/", "max-age=86400; includeSubDomains"),
    "without subdomains": ({"hsts-include-subdomains": "false"}, "/", "max-age=86400"),
    "with preload": (PRELOAD, "/", "max-age=86400; preload"),
    "replaces that of the backend": (PRELOAD, "/own-hsts", "max-age=86400; preload"),
}


@scenarios(SETTINGS, HSTS)
def hsts(s: Site, case: tuple[dict[str, str], str, str]) -> None:
    s.config |= {"hsts-max-age": "86400"} | case[0]
    secure_site(s)
    s.https(case[1]).ok().header("Strict-Transport-Security", case[2])


@scenario(SETTINGS)
def redirect_has_no_port(s: Site) -> None:
    secure_site(s)
    s.get().redirects(308, f"https://{s.host}", by="ssl-redirect")


@scenario(SETTINGS)
def redirect_to_the_forwarded_host(s: Site) -> None:
    s.config["use-forwarded-headers"] = "true"
    secure_site(s)
    s.get("/", {"X-Forwarded-Host": "public.test:80"}).redirects(308, "https://public.test", by="ssl-redirect")


@scenario("annotations/forcesslredirect.go")
def redirect_without_tls(s: Site) -> None:
    s.ingress({"force-ssl-redirect": "true"})
    s.get().redirects(308, f"https://{s.host}", by="force-ssl-redirect")


@scenario("annotations/preservetrailingslash.go")
def redirect_keeps_the_slash(s: Site) -> None:
    s.ingress({"ssl-redirect": "true", "preserve-trailing-slash": "true"}, tls=MISSING)
    s.get().stopped(308, by="ssl-redirect").header("Location", f"https://{s.host}/")


@scenario("ssl/http_redirect.go")
def redirect_without_the_secret(s: Site) -> None:
    s.ingress(tls=MISSING)
    s.get().redirects(308, f"https://{s.host}", by="ssl-redirect")


@scenario("ssl/secret_update.go")
def empty_secret_gives_a_fallback_certificate(s: Site) -> None:
    s.secret("site", {})
    s.ingress(tls="site")
    s.https().ok()


@scenario("defaultbackend/ssl.go")
def fallback_certificate_for_unknown_hosts(s: Site) -> None:
    for host in (s.up.address, s.host):
        reply = s.get(host=host, tls=Tls(None))
        reply.equal("has a certificate", reply.answer.certificate is not None, True)


@scenario(DYNAMIC)
def tls_is_added(s: Site) -> None:
    s.ingress()
    s.get().ok()
    certificate = secure_site(s)
    presents(s.https().ok(), certificate)


@scenario(DYNAMIC)
def secret_arrives_late(s: Site) -> None:
    s.ingress(tls="site")
    s.https().ok()
    certificate = s.certificate()
    presents(s.https().ok(), certificate)


@scenario(DYNAMIC)
def host_with_a_final_dot(s: Site) -> None:
    """The client of ingress-nginx's test sends the dot only in Host."""
    certificate = secure_site(s)
    presents(s.get(host=f"{s.host}.", tls=Tls(s.host)).ok(), certificate)


@scenario(DYNAMIC)
def certificate_is_renewed(s: Site) -> None:
    for _ in range(2):
        certificate = secure_site(s)
        presents(s.https().ok(), certificate)


@scenario(DYNAMIC)
def secret_is_deleted(s: Site) -> None:
    certificate = secure_site(s)
    presents(s.https().ok(), certificate)
    s.remove("Secret", "site")
    presents(s.https().ok(), certificate, False)


@scenario(DYNAMIC)
def host_leaves_its_certificate(s: Site) -> None:
    certificate, ingress = s.certificate(), s.ingress(tls="site")
    s.apply()
    ingress["spec"]["rules"][0]["host"] = f"new-{s.host}"
    presents(s.https(host=f"new-{s.host}").ok(), certificate, False)


@scenario(DYNAMIC)
def tls_is_removed(s: Site) -> None:
    secure_site(s)
    s.apply()
    s.ingress()
    s.get().ok()


def default_certificate(s: Site) -> Certificate:
    certificate = s.issue("default", "subjectAltName=DNS:*")
    secret = s.add("v1", "Secret", DEFAULT_CERTIFICATE, type="kubernetes.io/tls", stringData=certificate.as_secret())
    secret["metadata"]["namespace"] = CONTROLLER_NAMESPACE
    return certificate


@scenario("settings/default_ssl_certificate.go", Flags(default_certificate=True))
def default_certificate_for_a_catch_all(s: Site) -> None:
    certificate, spec = default_certificate(s), s.ingress()["spec"]
    spec["defaultBackend"] = spec.pop("rules")[0]["http"]["paths"][0]["backend"]
    presents(s.https().ok(), certificate)


@scenario("settings/default_ssl_certificate.go", Flags(default_certificate=True))
def default_certificate_replaces_one_for_another_name(s: Site) -> None:
    certificate = default_certificate(s)
    s.certificate("other.test")
    s.ingress(tls="site")
    presents(s.https().ok(), certificate)


@scenario("settings/listen_nondefault_ports.go")
def forwarded_port_of_https(s: Site) -> None:
    secure_site(s)
    s.https().ok().forwarded({"x-forwarded-port": "443"})


@scenario("settings/ssl_passthrough.go")
def unknown_host_beside_passthrough(s: Site) -> None:
    s.get().stopped(404)


@scenario("settings/ssl_passthrough.go")
def only_the_annotated_host_passes_through(s: Site) -> None:
    """The other host must end TLS itself. Its status is not checked: it is the backend's reaction to plain HTTP."""
    certificate, other = s.certificate(), f"other-{s.host}"
    s.backend("echo", certificate=certificate)
    s.ingress({"ssl-passthrough": "true"}, tls="site")
    own = s.certificate(other, secret="other")
    s.ingress(name="other", host=other, tls="other")
    presents(s.https().ok("echo"), certificate)
    reply = s.https(host=other)
    presents(reply, own)
    s.restriction(not reply.reached_backend, "a host without the annotation passes through", None)


@scenario("settings/ocsp/ocsp.go")
def stapled_status(s: Site) -> None:
    s.config["enable-ocsp"] = "true"
    port = s.listen("responder", http(lambda _: Response(200, {"Content-Type": "application/ocsp-response"}, status)))
    certificate = s.issue(s.host, f"subjectAltName=DNS:{s.host}", f"authorityInfoAccess=OCSP;URI:http://127.0.8.1:{port}")
    status = good_status(certificate, s.authority)
    s.secret("site", certificate.as_secret() | {"tls.crt": certificate.file.read_text() + s.authority.file.read_text()})
    s.ingress(tls="site")
    s.https().ok()

    def is_stapled() -> bool:
        command = ["openssl", "s_client", "-status", "-connect", f"{s.up.address}:443", "-servername", s.host]
        return b"Cert Status: good" in subprocess.run(command, check=False, input=b"", capture_output=True, timeout=10).stdout

    s.equal("the handshake has a good status", eventually(is_stapled, 1), True)
