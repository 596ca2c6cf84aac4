"""An HTTP client that keeps cookies, follows redirects and fills in forms, as a browser does."""

import http.client
import ipaddress
import json
import socket
import ssl
import threading
from dataclasses import dataclass, field
from html.parser import HTMLParser
from typing import Any
from urllib.parse import urlencode, urljoin, urlsplit

Address = tuple[str, int]

# RFC 6265bis section 5.6: a browser ignores a cookie whose name and value are longer.
MAX_COOKIE_BYTES = 4096
MAX_REDIRECTS = 20
TIMEOUT_SECONDS = 60


class Failure(Exception):
    """A case cannot continue."""


@dataclass
class Form:
    action: str
    fields: dict[str, str] = field(default_factory=dict)


class Page(HTMLParser):
    """The forms, links and visible text of a page."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self.forms: list[Form] = []
        self.links: list[str] = []
        self.words: list[str] = []
        self.feed(html)
        self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = {name: value or "" for name, value in attrs}
        if tag == "form":
            self.forms.append(Form(values.get("action", "")))
        elif tag == "input" and self.forms and "name" in values:
            self.forms[-1].fields[values["name"]] = values.get("value", "")
        elif tag == "a" and "href" in values:
            self.links.append(values["href"])

    def handle_data(self, data: str) -> None:
        if self.lasttag not in ("script", "style"):
            self.words += data.split()


@dataclass
class Response:
    url: str
    status: int
    headers: http.client.HTTPMessage
    body: str

    def json(self) -> Any:
        if self.status != 200:
            raise Failure(f"expected 200, got {self}")
        return json.loads(self.body)

    def __str__(self) -> str:
        text = " ".join(Page(self.body).words)
        return f"{self.status} from {self.url.partition('?')[0]}: {text[:200]}"


def send(
    url: str,
    headers: dict[str, str] | None = None,
    body: str | None = None,
    method: str | None = None,
    address: Address | None = None,
    source: str = "127.0.0.1",
) -> Response:
    """One request on a new connection to `address`, or else to the address in the URL."""
    parts = urlsplit(url)
    address = address or (parts.hostname or "", parts.port or 80)
    if not ipaddress.ip_address(address[0]).is_loopback:
        raise Failure(f"{url} is not on loopback")
    stream = socket.create_connection(address, TIMEOUT_SECONDS, (source, 0))
    if parts.scheme == "https":
        # The Gateway has a new self-signed certificate for each case.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        stream = context.wrap_socket(stream, server_hostname=parts.hostname)
    connection = http.client.HTTPConnection(parts.netloc)
    connection.sock = stream
    try:
        target = parts._replace(scheme="", netloc="").geturl()
        connection.request(method or ("GET" if body is None else "POST"), target, body, headers or {})
        response = connection.getresponse()
        return Response(url, response.status, response.headers, response.read().decode(errors="replace"))
    finally:
        connection.close()


def post(url: str, fields: dict[str, str], headers: dict[str, str] | None = None) -> Response:
    return send(url, {"Content-Type": "application/x-www-form-urlencoded"} | (headers or {}), urlencode(fields))


class Browser:
    """`shards` has the address of each shard for a host and port. Other URLs must have an IP address."""

    def __init__(self, shards: dict[str, list[Address]], source: str = "127.0.0.1") -> None:
        self.shards = shards
        self.source = source
        self.cookies: dict[tuple[str, str, str], str] = {}
        self.visited: list[str] = []
        self.lock = threading.Lock()

    def cookie_header(self, url: str) -> str:
        parts = urlsplit(url)
        with self.lock:
            return "; ".join(
                f"{name}={value}"
                for (host, path, name), value in self.cookies.items()
                if host == parts.hostname and parts.path.startswith(path)
            )

    def keep_cookie(self, host: str, line: str) -> None:
        pair, *rest = line.split(";")
        name, _, value = pair.strip().partition("=")
        attributes = {key.lower(): text for key, _, text in (part.strip().partition("=") for part in rest)}
        key = (host, attributes.get("path", "/"), name)
        with self.lock:
            if attributes.get("max-age") == "0" or "1970" in attributes.get("expires", ""):
                self.cookies.pop(key, None)
            elif len(name) + len(value) <= MAX_COOKIE_BYTES:
                self.cookies[key] = value

    def fetch(self, url: str, headers: dict[str, str] | None = None, form: dict[str, str] | None = None, shard: int = 0) -> Response:
        """The request of a script. It follows no redirect."""
        parts = urlsplit(url)
        cookies = self.cookie_header(url)
        headers = ({"Cookie": cookies} if cookies else {}) | (headers or {})
        if form is not None:
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        address = self.shards[parts.netloc][shard] if parts.netloc in self.shards else None
        body = None if form is None else urlencode(form)
        response = send(url, headers, body, address=address, source=self.source)
        self.visited.append(url)
        for line in response.headers.get_all("Set-Cookie", []):
            self.keep_cookie(parts.hostname or "", line)
        return response

    def load(self, url: str, form: dict[str, str] | None = None) -> Response:
        """Loads a page. The shards take turns, so one of them ends the login that the other has begun."""
        for _ in range(MAX_REDIRECTS):
            shard = sum(urlsplit(earlier).netloc in self.shards for earlier in self.visited) % 2
            response = self.fetch(url, {"Accept": "text/html"}, form, shard)
            if response.status not in (301, 302, 303):
                return response
            url, form = urljoin(url, response.headers["Location"]), None
        raise Failure(f"too many redirects, the last one to {url}")

    def submit(self, page: Response, **values: str) -> Response:
        """Fills in the first form of a page."""
        forms = Page(page.body).forms
        if not forms or not values.keys() <= forms[0].fields.keys():
            raise Failure(f"expected a form with {list(values)}, got {page}")
        return self.load(urljoin(page.url, forms[0].action), forms[0].fields | values)

    def click(self, page: Response, text: str) -> Response:
        """Follows the first link whose URL contains `text`."""
        for link in Page(page.body).links:
            if text in link:
                return self.load(urljoin(page.url, link))
        raise Failure(f"expected a link to {text}, got {page}")
