"""What the cases need from Keycloak and from Dex."""

import secrets
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import Any

from browser import Browser, Response, send

CLIENT = "shop"
PUBLIC_CLIENT = "shop-public"
CLIENT_SECRET = secrets.token_urlsafe()
PASSWORD = "password"

APP = "https://app.test:8443"
# Dex 2.13 sends the users of a public client only to http://localhost.
LOCAL_APP = "http://localhost:8080"
CALLBACK = "/oauth2/callback"

LONG_TOKEN_SECONDS = 600
SHORT_TOKEN_SECONDS = 6


@dataclass
class User:
    groups: list[str]
    domain: str = "example.com"
    name: str = field(default_factory=lambda: f"user-{secrets.token_hex(4)}")
    id: str = ""

    @property
    def email(self) -> str:
        return f"{self.name}@{self.domain}"


class Issuer(ABC):
    """An issuer with the clients CLIENT and PUBLIC_CLIENT. It accepts each refresh token once."""

    url: str
    # The heading of its recipe in the manual, and the issuer's URL in that recipe.
    name: str
    example_url: str
    # Its `error` and `error_description` for a wrong client secret.
    wrong_secret: tuple[str, str]

    def discovery(self) -> Any:
        return send(f"{self.url}/.well-known/openid-configuration").json()

    @abstractmethod
    def add_user(self, groups: list[str], domain: str = "example.com") -> User: ...

    @abstractmethod
    def remove_group(self, user: User, group: str) -> None: ...

    @abstractmethod
    def log_in(self, browser: Browser, page: Response, user: User) -> Response:
        """Fills in the forms that begin with `page`, and returns the page after them."""

    @abstractmethod
    def bearer_token(self, user: User, client: str = CLIENT) -> str:
        """The token that a program of this user would send to an API."""

    @abstractmethod
    def refreshes(self, user: User) -> int:
        """The number of refreshes for the user. Keycloak counts only those that succeed."""
