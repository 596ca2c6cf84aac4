"""Cases for logins, claims, logouts and bearer tokens."""

import json
import uuid
from urllib.parse import parse_qsl, urlsplit

import dex
from browser import Page, Response
from gateway import policy, route
from issuer import APP, LOCAL_APP, PUBLIC_CLIENT
from keycloak import ROLE, Keycloak
from processes import becomes_true
from trial import Trial, case, forwarded, groups, with_oidc

STAFF = "{name: groups, values: [staff]}"
# As long as the groups of Entra ID, and as hard to compress.
MANY_GROUPS = ["staff", *(str(uuid.uuid5(uuid.NAMESPACE_OID, str(number))) for number in range(199))]


def call_api(trial: Trial, token: str) -> Response:
    return trial.gateway.browser().fetch(f"{APP}/api", {"Authorization": f"Bearer {token}"})


@case()
def confidential_client(trial: Trial) -> None:
    trial.serve()
    user = trial.issuer.add_user(["staff", "ops"])
    trial.status("a script without a session", 401, trial.gateway.browser().fetch(f"{APP}/data"))
    browser = trial.session(user)
    for shard in (0, 1):
        response = browser.fetch(f"{APP}/data", {"X-Groups": "root"}, shard=shard)
        trial.equal("X-Email", user.email, forwarded(response, "x-email"))
        trial.equal("X-Groups", ["ops", "staff"], groups(response))
        trial.equal("the backend's cookies", "", forwarded(response, "cookie"))
        trial.equal("the backend's token", "", forwarded(response, "authorization"))


@case()
def public_client(trial: Trial) -> None:
    trial.serve(("secretRef: {name: client}", f"clientID: {PUBLIC_CLIENT}"))
    browser = trial.session(trial.issuer.add_user(["staff"]), LOCAL_APP)
    trial.equal("X-Groups", ["staff"], groups(browser.fetch(f"{LOCAL_APP}/data")))


@case()
def explicit_endpoints(trial: Trial) -> None:
    document = trial.issuer.discovery()
    keys = {"authorization": "authorization_endpoint", "token": "token_endpoint", "jwks": "jwks_uri"}
    trial.serve(with_oidc(f"endpoints: {json.dumps({name: document[key] for name, key in keys.items()})}"))
    trial.session(trial.issuer.add_user(["staff"]))


@case("keycloak")
def parameters(trial: Trial) -> None:
    trial.serve(with_oidc('parameters: [{name: login_hint, value: "a+b&c@example.com"}]'))
    forms = Page(trial.gateway.browser().load(f"{APP}/").body).forms
    trial.equal("the name in the login form", ["a+b&c@example.com"], [form.fields.get("username") for form in forms])


@case("dex")
def password_form(trial: Trial) -> None:
    trial.serve((STAFF, f"{{name: email, values: [{dex.LOCAL_EMAIL}]}}"))
    browser = trial.gateway.browser()
    trial.equal("X-Email", dex.LOCAL_EMAIL, forwarded(dex.log_in_locally(browser, browser.load(f"{APP}/")), "x-email"))


@case()
def other_groups_are_denied(trial: Trial) -> None:
    trial.serve()
    for names in (["guests", "staff-alumni"], []):
        trial.status(f"a user in {names}", 403, trial.log_in(trial.issuer.add_user(names))[1])


@case("keycloak")
def roles(trial: Trial) -> None:
    assert isinstance(trial.issuer, Keycloak)
    trial.serve()
    user = trial.issuer.add_user([])
    trial.issuer.add_role(user)
    roles = forwarded(trial.session(user).fetch(f"{APP}/data"), "x-roles")
    trial.equal(f"{ROLE} in X-Roles: {roles}", True, ROLE in roles.split(","))
    trial.status("a bearer token with the role", 200, call_api(trial, trial.issuer.bearer_token(user)))


@case()
def patterns_for_claims(trial: Trial) -> None:
    trial.serve((STAFF, '{name: email, type: Wildcard, values: ["*@example.com"]}, {name: email_verified, values: ["true"]}'))
    for domain, status in (("example.com", 200), ("example.com.test", 403)):
        trial.status(f"a user of {domain}", status, trial.log_in(trial.issuer.add_user([], domain))[1])


@case()
def conditions_on_addresses(trial: Trial) -> None:
    office = "127.0.0.9"
    rule = f"{{action: Allow, clientIPs: [{office}/32], claims: [{{name: groups, values: [guests]}}]}}"
    trial.serve(("  rules:\n", f"  rules:\n  - {rule}\n"))
    guest = trial.issuer.add_user(["guests"])
    browser, page = trial.log_in(guest, source=office)
    trial.status("a guest in the office", 200, page)
    browser.source = "127.0.0.1"
    trial.status("the same session elsewhere", 403, browser.fetch(f"{APP}/data"))


@case()
def login_with_200_groups(trial: Trial) -> None:
    trial.serve()
    browser = trial.session(trial.issuer.add_user(MANY_GROUPS))
    for shard in (0, 1):
        trial.equal("X-Groups", sorted(MANY_GROUPS), groups(browser.fetch(f"{APP}/data", shard=shard)))
    trial.status("the logout", 200, browser.load(f"{APP}/oauth2/logout"))
    trial.status("a script after it", 401, browser.fetch(f"{APP}/data"))
    # Only a short cookie stays, which ties a login to its browser.
    trial.equal("the session's cookies are gone", True, len(browser.cookie_header(f"{APP}/")) < 100)


@case("keycloak")
def login_with_200_groups_and_no_stored_tokens(trial: Trial) -> None:
    """Keycloak's tokens contain the groups too, so each token that a session keeps is large."""
    trial.serve(("  refreshClaims: true\n", ""), ("  logoutWithIDToken: true\n", ""))
    browser = trial.session(trial.issuer.add_user(MANY_GROUPS))
    trial.equal("X-Groups", sorted(MANY_GROUPS), groups(browser.fetch(f"{APP}/data")))


@case()
def bearer_token_with_200_groups(trial: Trial) -> None:
    trial.serve()
    token = trial.issuer.bearer_token(trial.issuer.add_user(MANY_GROUPS))
    trial.equal("X-Groups", sorted(MANY_GROUPS), groups(call_api(trial, token)))


@case()
def bearer_tokens(trial: Trial) -> None:
    trial.serve()
    user = trial.issuer.add_user(["staff"])
    token, guest = trial.issuer.bearer_token(user), trial.issuer.bearer_token(trial.issuer.add_user(["guests"]))
    trial.equal("X-Groups", ["staff"], groups(call_api(trial, token)))
    trial.status("a guest", 403, call_api(trial, guest))
    trial.status("another audience", 401, call_api(trial, trial.issuer.bearer_token(user, PUBLIC_CLIENT)))
    trial.status("another signature", 401, call_api(trial, f"{token.rpartition('.')[0]}.{guest.rpartition('.')[2]}"))


@case("keycloak")
def logout_with_the_id_token(trial: Trial) -> None:
    assert isinstance(trial.issuer, Keycloak)
    trial.serve()
    user = trial.issuer.add_user(["staff"])
    browser = trial.session(user)
    trial.equal("Keycloak's sessions before", 1, trial.issuer.sessions(user))
    page = browser.load(f"{APP}/oauth2/logout")
    trial.status("the logout", 200, page)
    trial.equal("id_token_hint is sent", True, "id_token_hint" in dict(parse_qsl(urlsplit(page.url).query)))
    # Without a valid ID token, Keycloak would keep the session until the user confirms.
    trial.equal("Keycloak's sessions after", 0, trial.issuer.sessions(user))
    trial.status("a script", 401, browser.fetch(f"{APP}/data"))
    trial.status("the next login", 200, trial.issuer.log_in(browser, browser.load(f"{APP}/"), user))


@case("dex")
def logout_without_a_logout_page(trial: Trial) -> None:
    trial.serve()
    browser = trial.session(trial.issuer.add_user(["staff"]))
    trial.status("the logout", 200, browser.load(f"{APP}/oauth2/logout"))
    trial.status("a script", 401, browser.fetch(f"{APP}/data"))


@case()
def wrong_secret_on_the_page_and_in_the_log(trial: Trial) -> None:
    trial.gateway.serve(trial.recipe(), client_secret="wrong")
    code, description = trial.issuer.wrong_secret
    _, page = trial.log_in(trial.issuer.add_user(["staff"]))
    trial.status("the login", 503, page)
    trial.contains("the page", code, page.body)
    becomes_true(lambda: description in trial.gateway.run("logs"), 5)
    trial.contains("shardway logs", description, trial.gateway.run("logs"))


@case()
def wrong_secret_in_the_status(trial: Trial) -> None:
    trial.gateway.serve(trial.recipe(), client_secret="wrong")
    code, description = trial.issuer.wrong_secret
    trial.log_in(trial.issuer.add_user(["staff"]))
    becomes_true(lambda: code in trial.gateway.run("status"), 15)
    status = trial.gateway.run("status")
    trial.contains("shardway status", code, status)
    if code in status:
        trial.contains("shardway status", description, status)


@case()
def unknown_scope(trial: Trial) -> None:
    spec = trial.recipe()
    trial.serve(("scopes: [", "scopes: [unknown, ") if "scopes:" in spec else with_oidc("scopes: [unknown]"))
    trial.contains("the page", "invalid_scope", str(trial.gateway.browser().load(f"{APP}/")))


@case()
def unrelated_edits(trial: Trial) -> None:
    spec = trial.recipe()
    trial.gateway.serve(spec)
    browser = trial.session(trial.issuer.add_user(["staff"]))
    other_claim = trial.recipe((STAFF, "{name: azp, values: [billing]}"))
    edits = {
        "a new route": [spec, route("api")],
        "its policy with another claim": [spec, route("api"), policy("api", other_claim)],
        "one more allowed group": [trial.recipe(("[staff]", "[staff, sales]"))],
        "one more audience of jwt": [trial.recipe(("audiences: [shop]", "audiences: [shop, reports]"))],
        "a list of addresses": [spec + "clientIPs: {deny: [192.0.2.0/24]}\n"],
    }
    for edit, documents in edits.items():
        trial.gateway.serve(*documents)
        for shard in (0, 1):
            trial.status(f"a script after {edit}", 200, browser.fetch(f"{APP}/data", shard=shard))
            form = browser.fetch(f"{APP}/save", {"Accept": "text/html"}, {"text": "1"}, shard)
            trial.status(f"a form after {edit}", 200, form)
