"""Dex. Its own users have no groups, so most users come from an imitation of GitLab."""

import contextlib
import json
import threading
from collections import Counter
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlencode, urlsplit

from browser import Browser, Failure, Page, Response, post
from issuer import APP, CALLBACK, CLIENT, CLIENT_SECRET, LOCAL_APP, PASSWORD, PUBLIC_CLIENT, Issuer, User
from processes import free_port, running

# A user in Dex's own list, and the bcrypt hash of PASSWORD.
LOCAL_EMAIL = "admin@example.com"
PASSWORD_HASH = "$2a$10$uQlM19Ou7uQ8yEzwTWpxP.KLFDSRGWUteGrmrkLKxd5h2hW.V3kxS"
# The redirect URI of a program that gets tokens for itself.
PROGRAM = "http://localhost:1/callback"


class GitLab(ThreadingHTTPServer):
    """An imitation of the calls that Dex makes. The name of a user is also its code and its token."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), GitLabRequest)
        self.users: dict[str, User] = {}
        # Dex reads the user once for each login and once for each refresh.
        self.logins: Counter[str] = Counter()
        self.reads: Counter[str] = Counter()


class GitLabRequest(BaseHTTPRequestHandler):
    server: GitLab

    def do_GET(self) -> None:
        path = urlsplit(self.path).path
        user = self.server.users.get(self.headers.get("Authorization", "").removeprefix("Bearer "))
        if path == "/oauth/authorize":
            self.reply(200, '<form method="post"><input name="username"></form>', {"Content-Type": "text/html"})
        elif user is None:
            self.reply(401, "{}")
        elif path == "/api/v4/user":
            self.server.reads[user.name] += 1
            self.reply(200, json.dumps({"id": int(user.id), "name": user.name, "email": user.email}))
        else:
            self.reply(200, json.dumps([{"name": group} for group in user.groups]))

    def do_POST(self) -> None:
        url = urlsplit(self.path)
        fields = dict(parse_qsl(url.query) + parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if url.path == "/oauth/authorize":
            query = urlencode({"code": fields["username"], "state": fields["state"]})
            self.reply(302, "", {"Location": f"{fields['redirect_uri']}?{query}"})
        else:
            self.server.logins[fields["code"]] += 1
            self.reply(200, json.dumps({"access_token": fields["code"], "token_type": "Bearer"}))

    def reply(self, status: int, body: str, headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in (headers or {"Content-Type": "application/json"}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, format: str, *args: object) -> None:
        pass


class Dex(Issuer):
    name = "Dex"
    example_url = "https://dex.example.com"
    wrong_secret = ("invalid_client", "Invalid client credentials")

    def __init__(self, url: str, gitlab: GitLab) -> None:
        self.url = url
        self.gitlab = gitlab

    def add_user(self, groups: list[str], domain: str = "example.com") -> User:
        user = User(list(groups), domain)
        user.id = str(int(user.name.removeprefix("user-"), 16))
        self.gitlab.users[user.name] = user
        return user

    def remove_group(self, user: User, group: str) -> None:
        user.groups.remove(group)

    def log_in(self, browser: Browser, page: Response, user: User) -> Response:
        approval = browser.submit(browser.click(page, "/auth/gitlab"), username=user.name)
        return browser.submit(approval, approval="approve")

    def bearer_token(self, user: User, client: str = CLIENT) -> str:
        browser = Browser({})
        request = {"client_id": client, "redirect_uri": PROGRAM}
        query = urlencode(request | {"response_type": "code", "scope": "openid email groups"})
        approval = browser.submit(browser.click(browser.load(f"{self.url}/auth?{query}"), "/auth/gitlab"), username=user.name)
        redirect = browser.fetch(approval.url, form=Page(approval.body).forms[0].fields)
        if redirect.status != 303:
            raise Failure(f"expected a code, got {redirect}")
        request["code"] = dict(parse_qsl(urlsplit(redirect.headers["Location"]).query))["code"]
        secret = {"client_secret": CLIENT_SECRET} if client == CLIENT else {}
        return str(post(f"{self.url}/token", request | secret | {"grant_type": "authorization_code"}).json()["id_token"])

    def refreshes(self, user: User) -> int:
        return self.gitlab.reads[user.name] - self.gitlab.logins[user.name]


@contextlib.contextmanager
def start(folder: Path, work: Path, token_seconds: int) -> Iterator[Dex]:
    address = f"127.0.0.1:{free_port()}"
    with GitLab() as gitlab:
        threading.Thread(target=gitlab.serve_forever, daemon=True).start()
        dex = Dex(f"http://{address}", gitlab)
        upstream = {"baseURL": f"http://127.0.0.1:{gitlab.server_port}", "redirectURI": f"{dex.url}/callback"}
        config = {
            "issuer": dex.url,
            "storage": {"type": "memory"},
            "web": {"http": address},
            "frontend": {"dir": str(folder / "dex/web")},
            "expiry": {"idTokens": f"{token_seconds}s"},
            "staticClients": [
                {"id": CLIENT, "name": CLIENT, "secret": CLIENT_SECRET, "redirectURIs": [APP + CALLBACK, PROGRAM]},
                {"id": PUBLIC_CLIENT, "name": PUBLIC_CLIENT, "public": True, "redirectURIs": [LOCAL_APP + CALLBACK, PROGRAM]},
            ],
            "connectors": [{"type": "gitlab", "id": "gitlab", "name": "GitLab", "config": upstream}],
            "enablePasswordDB": True,
            "staticPasswords": [{"email": LOCAL_EMAIL, "hash": PASSWORD_HASH, "username": "admin", "userID": "1"}],
        }
        file = work / f"dex-{token_seconds}.json"
        file.write_text(json.dumps(config))

        def is_ready() -> bool:
            return bool(dex.discovery())

        try:
            with running([folder / "dex/dex", "serve", file], file.with_suffix(".log"), is_ready):
                yield dex
        finally:
            gitlab.shutdown()


def log_in_locally(browser: Browser, page: Response) -> Response:
    """Uses Dex's own form for passwords."""
    approval = browser.submit(browser.click(page, "/auth/local"), login=LOCAL_EMAIL, password=PASSWORD)
    return browser.submit(approval, approval="approve")
