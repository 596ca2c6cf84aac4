"""Cases in which tokens expire. Both issuers accept each refresh token only once."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

from browser import Browser
from issuer import APP, LOCAL_APP, PUBLIC_CLIENT
from keycloak import Keycloak
from logins import MANY_GROUPS
from trial import Trial, case, forwarded, groups, outlive_token, with_oidc


def fetch_in_parallel(browser: Browser, shards: list[int]) -> list[int]:
    """As the scripts of a page after a pause: all requests leave before a response brings new cookies."""
    url = f"{APP}/data"
    cookies, barrier = {"Cookie": browser.cookie_header(url)}, Barrier(len(shards))

    def fetch(shard: int) -> int:
        barrier.wait()
        return browser.fetch(url, cookies, shard=shard).status

    with ThreadPoolExecutor(len(shards)) as pool:
        return list(pool.map(fetch, shards))


def check_parallel_refreshes(trial: Trial, shards: list[int]) -> None:
    trial.serve()
    user = trial.issuer.add_user(["staff"])
    browser = trial.session(user)
    # The second round shows that the browser has kept a refresh token that is still valid.
    for pause in (1, 2):
        outlive_token()
        before = trial.issuer.refreshes(user)
        trial.equal(f"the requests after pause {pause}", [200] * len(shards), fetch_in_parallel(browser, shards))
        trial.equal(f"the refreshes after pause {pause}", 1, trial.issuer.refreshes(user) - before)


@case(short_tokens=True)
def one_refresh_on_one_shard(trial: Trial) -> None:
    check_parallel_refreshes(trial, [0] * 6)


@case(short_tokens=True)
def one_refresh_on_two_shards(trial: Trial) -> None:
    check_parallel_refreshes(trial, [0, 1] * 3)


@case(short_tokens=True)
def old_cookie_on_the_other_shard(trial: Trial) -> None:
    """A request that left before the new cookies arrived reaches its shard after the refresh has ended."""
    trial.serve()
    browser = trial.session(trial.issuer.add_user(["staff"]))
    url = f"{APP}/data"
    outlive_token()
    old = {"Cookie": browser.cookie_header(url)}
    trial.status("the first request", 200, browser.fetch(url, shard=0))
    trial.status("the late request", 200, browser.fetch(url, old, shard=1))
    outlive_token()
    trial.status("the next refresh", 200, browser.fetch(url, shard=1))


@case(short_tokens=True)
def removed_group(trial: Trial) -> None:
    trial.serve()
    user = trial.issuer.add_user(["staff", "ops", "sales"])
    browser = trial.session(user)
    trial.issuer.remove_group(user, "ops")
    outlive_token()
    trial.equal("X-Groups without ops", ["sales", "staff"], groups(browser.fetch(f"{APP}/data", shard=0)))
    trial.issuer.remove_group(user, "staff")
    outlive_token()
    for shard in (1, 0):
        trial.status(f"shard {shard} without staff", 403, browser.fetch(f"{APP}/data", shard=shard))


@case(short_tokens=True)
def removed_last_group(trial: Trial) -> None:
    """Both issuers then omit the claim. Without a UserInfo endpoint to confirm that, the session ends."""
    trial.serve()
    user = trial.issuer.add_user(["staff"])
    browser = trial.session(user)
    trial.issuer.remove_group(user, "staff")
    outlive_token()
    trial.status("a script", 403 if "userinfo_endpoint" in trial.issuer.discovery() else 401, browser.fetch(f"{APP}/data"))


@case(short_tokens=True)
def refresh_with_200_groups(trial: Trial) -> None:
    trial.serve()
    user = trial.issuer.add_user(MANY_GROUPS)
    browser = trial.session(user)
    trial.issuer.remove_group(user, MANY_GROUPS[-1])
    outlive_token()
    for shard in (0, 1):
        trial.equal("X-Groups", sorted(MANY_GROUPS[:-1]), groups(browser.fetch(f"{APP}/data", shard=shard)))


@case(short_tokens=True)
def forwarded_token_of_a_public_client(trial: Trial) -> None:
    trial.serve(("secretRef: {name: client}", f"clientID: {PUBLIC_CLIENT}"), with_oidc("forwardAccessToken: true"))
    browser = trial.session(trial.issuer.add_user(["staff"]), LOCAL_APP)
    first = forwarded(browser.fetch(f"{LOCAL_APP}/data"), "authorization")
    outlive_token()
    second = forwarded(browser.fetch(f"{LOCAL_APP}/data"), "authorization")
    trial.equal("the schemes", ["Bearer", "Bearer"], [value.partition(" ")[0] for value in (first, second)])
    trial.equal("the token is new", True, first != second)


@case("keycloak", short_tokens=True)
def blocked_user(trial: Trial) -> None:
    assert isinstance(trial.issuer, Keycloak)
    trial.serve()
    user = trial.issuer.add_user(["staff"])
    browser = trial.session(user)
    trial.issuer.block(user)
    outlive_token()
    trial.status("a script", 401, browser.fetch(f"{APP}/data"))


@case("keycloak", short_tokens=True)
def logout_with_an_expired_id_token(trial: Trial) -> None:
    assert isinstance(trial.issuer, Keycloak)
    trial.serve()
    user = trial.issuer.add_user(["staff"])
    browser = trial.session(user)
    outlive_token()
    trial.status("a refresh", 200, browser.fetch(f"{APP}/data"))
    outlive_token()
    trial.status("the logout", 200, browser.load(f"{APP}/oauth2/logout"))
    trial.equal("Keycloak's sessions", 0, trial.issuer.sessions(user))
