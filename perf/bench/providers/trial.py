"""The steps and checks that the cases share."""

import time
from collections.abc import Callable
from dataclasses import dataclass, field

from browser import Browser, Failure, Response
from gateway import Gateway, recipe, replace
from issuer import APP, SHORT_TOKEN_SECONDS, Issuer, User


@dataclass
class Trial:
    """One case with one issuer and a Gateway of its own."""

    issuer: Issuer
    gateway: Gateway
    differences: list[str] = field(default_factory=list)

    def recipe(self, *changes: tuple[str, str]) -> str:
        spec = recipe(self.issuer)
        for old, new in changes:
            spec = replace(spec, old, new)
        return spec

    def serve(self, *changes: tuple[str, str]) -> None:
        self.gateway.serve(self.recipe(*changes))

    def log_in(self, user: User, app: str = APP, source: str = "127.0.0.1") -> tuple[Browser, Response]:
        browser = self.gateway.browser(source)
        return browser, self.issuer.log_in(browser, browser.load(f"{app}/page?a=1"), user)

    def session(self, user: User, app: str = APP) -> Browser:
        browser, page = self.log_in(user, app)
        if page.status != 200 or page.url != f"{app}/page?a=1":
            raise Failure(f"the login: expected the first page, got {page}")
        return browser

    def equal(self, what: str, expected: object, actual: object) -> None:
        if actual != expected:
            self.differences.append(f"{what}: expected {expected!r:.200}, got {actual!r:.200}")

    def status(self, what: str, expected: int, response: Response) -> None:
        if response.status != expected:
            self.differences.append(f"{what}: expected {expected}, got {response}")

    def contains(self, what: str, expected: str, text: str) -> None:
        if expected not in text:
            self.differences.append(f"{what}: expected {expected!r} in {text[-400:]!r}")


@dataclass
class Case:
    run: Callable[[Trial], None]
    issuers: tuple[str, ...]
    has_short_tokens: bool


CASES: list[Case] = []


def case(*issuers: str, short_tokens: bool = False) -> Callable[[Callable[[Trial], None]], None]:
    """Registers a case for these issuers, or else for all."""
    return lambda run: CASES.append(Case(run, issuers or ("keycloak", "dex"), short_tokens))


def with_oidc(line: str) -> tuple[str, str]:
    """The change that adds a field to `oidc`."""
    return "oidc:\n", f"oidc:\n  {line}\n"


def forwarded(response: Response, header: str) -> str:
    """A header that the echo backend has received."""
    return str(response.json()["headers"].get(header, ""))


def groups(response: Response) -> list[str]:
    return sorted(forwarded(response, "x-groups").split(","))


def outlive_token() -> None:
    time.sleep(SHORT_TOKEN_SECONDS + 1)
