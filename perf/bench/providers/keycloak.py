"""Keycloak, with realms that are set up as the manual's recipe says."""

import contextlib
import json
import secrets
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from browser import Browser, Failure, Response, post, send
from issuer import APP, CALLBACK, CLIENT, CLIENT_SECRET, LOCAL_APP, PASSWORD, PUBLIC_CLIENT, Issuer, User
from processes import free_port, running

ROLE = "admin"


class Server:
    """The admin API."""

    def __init__(self, url: str, password: str) -> None:
        self.url = url
        self.password = password
        self.token = ""

    def call(self, method: str, path: str, body: object = None) -> Response:
        def attempt() -> Response:
            headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
            return send(f"{self.url}/admin/realms{path}", headers, None if body is None else json.dumps(body), method)

        response = attempt()
        # A token lasts for a minute, and lacks the roles for realms that are newer than itself.
        if response.status in (401, 403):
            login = {"grant_type": "password", "client_id": "admin-cli", "username": "admin", "password": self.password}
            self.token = post(f"{self.url}/realms/master/protocol/openid-connect/token", login).json()["access_token"]
            response = attempt()
        if response.status >= 300:
            raise Failure(f"Keycloak refused {method} {path}: {response}")
        return response


@contextlib.contextmanager
def start(folder: Path, work: Path) -> Iterator[Server]:
    port = free_port()
    server = Server(f"http://127.0.0.1:{port}", secrets.token_urlsafe())
    command = [str(folder / "keycloak/bin/kc.sh"), "start", "--optimized", "--cache=local", f"--hostname={server.url}"]
    command += ["--http-enabled=true", "--http-host=127.0.0.1", f"--http-port={port}"]
    environment = {
        "KC_BOOTSTRAP_ADMIN_USERNAME": "admin",
        "KC_BOOTSTRAP_ADMIN_PASSWORD": server.password,
        # The optimising compiler costs more CPU than it saves in a run of a few minutes.
        "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1",
        "JAVA_OPTS_KC_HEAP": "-Xms256m -Xmx1g",
    }
    with running(command, work / "keycloak.log", lambda: send(f"{server.url}/realms/master").status == 200, environment):
        yield server


def mapper(kind: str, config: dict[str, str]) -> dict[str, Any]:
    return {"name": kind, "protocol": "openid-connect", "protocolMapper": f"oidc-{kind}-mapper", "config": config}


def client(name: str, app: str) -> dict[str, Any]:
    in_id_token, in_access_token = {"id.token.claim": "true"}, {"access.token.claim": "true"}
    return {
        "clientId": name,
        "redirectUris": [app + CALLBACK],
        # For `bearer_token`.
        "directAccessGrantsEnabled": True,
        "attributes": {"pkce.code.challenge.method": "S256"},
        "protocolMappers": [
            mapper("group-membership", {"claim.name": "groups", "full.path": "false"} | in_id_token | in_access_token),
            mapper("usermodel-realm-role", {"claim.name": "realm_access.roles", "multivalued": "true"} | in_id_token),
            mapper("audience", {"included.client.audience": name} | in_access_token),
        ],
    }


class Keycloak(Issuer):
    """One realm."""

    name = "Keycloak"
    example_url = "https://keycloak.example.com/realms/shop"
    wrong_secret = ("unauthorized_client", "Invalid client or Invalid client credentials")

    def __init__(self, server: Server, token_seconds: int) -> None:
        self.server = server
        self.realm = f"shop-{secrets.token_hex(4)}"
        self.url = f"{server.url}/realms/{self.realm}"
        self.groups: dict[str, str] = {}
        realm = {
            "realm": self.realm,
            "enabled": True,
            "accessTokenLifespan": token_seconds,
            "revokeRefreshToken": True,
            "refreshTokenMaxReuse": 0,
            "eventsEnabled": True,
            "enabledEventTypes": ["REFRESH_TOKEN"],
            "roles": {"realm": [{"name": ROLE}]},
            "clients": [
                client(CLIENT, APP) | {"secret": CLIENT_SECRET},
                client(PUBLIC_CLIENT, LOCAL_APP) | {"publicClient": True},
            ],
        }
        server.call("POST", "", realm)

    def call(self, method: str, path: str, body: object = None) -> Response:
        return self.server.call(method, f"/{self.realm}/{path}", body)

    def create(self, path: str, body: object) -> str:
        """Returns the ID of the new object."""
        return self.call("POST", path, body).headers["Location"].rpartition("/")[2]

    def add_user(self, groups: list[str], domain: str = "example.com") -> User:
        user = User(groups, domain)
        for group in groups:
            if group not in self.groups:
                self.groups[group] = self.create("groups", {"name": group})
        # Without both names, the first login would ask for them.
        profile = {"username": user.name, "firstName": "Test", "lastName": "User", "email": user.email}
        credentials = [{"type": "password", "value": PASSWORD}]
        user.id = self.create("users", profile | {"enabled": True, "emailVerified": True, "groups": groups, "credentials": credentials})
        return user

    def add_role(self, user: User) -> None:
        self.call("POST", f"users/{user.id}/role-mappings/realm", [self.call("GET", f"roles/{ROLE}").json()])

    def remove_group(self, user: User, group: str) -> None:
        self.call("DELETE", f"users/{user.id}/groups/{self.groups[group]}")

    def block(self, user: User) -> None:
        self.call("PUT", f"users/{user.id}", {"enabled": False})

    def log_in(self, browser: Browser, page: Response, user: User) -> Response:
        return browser.submit(page, username=user.name, password=PASSWORD)

    def bearer_token(self, user: User, client: str = CLIENT) -> str:
        fields = {"grant_type": "password", "client_id": client, "username": user.name, "password": PASSWORD}
        secret = {"client_secret": CLIENT_SECRET} if client == CLIENT else {}
        return str(post(f"{self.url}/protocol/openid-connect/token", fields | secret).json()["access_token"])

    def refreshes(self, user: User) -> int:
        return len(self.call("GET", f"events?type=REFRESH_TOKEN&user={user.id}").json())

    def sessions(self, user: User) -> int:
        return len(self.call("GET", f"users/{user.id}/sessions").json())
