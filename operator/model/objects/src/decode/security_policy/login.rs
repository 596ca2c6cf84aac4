//! The field `oidc`.

use api::{RouteKind, problem};
use api_pool::security_policy as crd;
use api_snapshot::config::{
    IssuerEndpoints, LoginOptions, NameValue, OidcLogin, PolicyField, TENANT_ID,
};
use api_snapshot::policy_facts::DataContent;

use super::{Decoder, Result, check_url, claim_headers, path};
use crate::decode::policy::duration;

/// Parameters of the authorization request on which the flow depends.
const OWN_PARAMETERS: &str = "client_id code_challenge code_challenge_method nonce redirect_uri request request_uri response_mode response_type scope state";

impl Decoder<'_> {
    pub(super) fn oidc(&mut self, spec: crd::Oidc) -> Result {
        check_url("oidc.issuer", &spec.issuer, spec.backend_ref.is_some())?;
        let options = options(&spec)?;
        let callback_path = path(
            "oidc.callbackPath",
            spec.callback_path.as_deref().unwrap_or("/oauth2/callback"),
        )?;
        let logout_path = path(
            "oidc.logoutPath",
            spec.logout_path.as_deref().unwrap_or("/oauth2/logout"),
        )?;
        if callback_path == logout_path {
            return Err(problem!(
                "spec.oidc.logoutPath",
                "is equal to callbackPath; use another path"
            ));
        }
        let mut scopes = match spec.scopes.is_empty() {
            true => vec!["profile".to_owned(), "email".to_owned()],
            false => spec.scopes,
        };
        scopes.retain(|scope| scope != "openid");
        scopes.insert(0, "openid".into());
        let content = match spec.client_id {
            Some(_) => DataContent::OidcSecret,
            None => DataContent::OidcClient,
        };
        let lifetime = spec.session_lifetime.as_deref().unwrap_or("8h");
        Ok(PolicyField::Oidc(Box::new(OidcLogin {
            issuer: spec.issuer,
            backend: spec
                .backend_ref
                .map(|backend| self.backend("oidc", backend, RouteKind::HttpRoute)),
            client: spec.secret_ref.map(|secret| self.secret(&secret, content)),
            options,
            scopes,
            callback_path,
            logout_path,
            logout_url: spec.logout_url,
            lifetime_secs: duration("oidc.sessionLifetime", lifetime, ["1m", "720h"])? / 1000,
            claim_headers: claim_headers("oidc", spec.claim_headers)?,
            forwards_access_token: spec.forward_access_token.unwrap_or_default(),
        })))
    }
}

fn options(spec: &crd::Oidc) -> Result<LoginOptions> {
    let mut names = spec
        .parameters
        .iter()
        .map(|parameter| parameter.name.as_str());
    if let Some(name) = names.find(|name| OWN_PARAMETERS.split(' ').any(|own| own == *name)) {
        return Err(problem!(
            "spec.oidc.parameters",
            "the login itself decides about {name}; remove it"
        ));
    }
    let endpoints = spec.endpoints.as_ref();
    // Only browsers call the other two.
    for (field, url) in [
        ("discoveryURL", spec.discovery_url.as_ref()),
        ("endpoints.token", endpoints.map(|urls| &urls.token)),
        ("endpoints.jwks", endpoints.map(|urls| &urls.jwks)),
        (
            "endpoints.userInfo",
            endpoints.and_then(|urls| urls.user_info.as_ref()),
        ),
    ] {
        url.map(|url| check_url(&format!("oidc.{field}"), url, spec.backend_ref.is_some()))
            .transpose()?;
    }
    let has_urls = endpoints.is_some() || spec.discovery_url.is_some();
    let parameters = spec.parameters.iter().cloned();
    Ok(LoginOptions {
        parameters: parameters
            .map(|crd::Parameter { name, value }| NameValue { name, value })
            .collect(),
        discovery_url: spec.discovery_url.clone(),
        endpoints: endpoints.cloned().map(|urls| IssuerEndpoints {
            authorization: urls.authorization,
            token: urls.token,
            keys: urls.jwks,
            user_info: urls.user_info,
            logout: urls.end_session,
        }),
        tenants: tenants(
            "oidc",
            &spec.issuer,
            spec.tenants.clone(),
            (!has_urls).then_some("discoveryURL"),
        )?,
        client_id: spec.client_id.clone(),
        refreshes_claims: spec.refresh_claims.unwrap_or_default(),
        keeps_id_token: spec.logout_with_id_token.unwrap_or_default(),
    })
}

/// The field `tenants` below `at`. Such an issuer is not a URL, so another field must lead to its keys; `missing` names it if it is not set.
pub(super) fn tenants(
    at: &str,
    issuer: &str,
    tenants: Vec<String>,
    missing: Option<&str>,
) -> Result<Option<Vec<String>>> {
    match missing {
        _ if tenants.is_empty() => Ok(None),
        _ if !issuer.contains(TENANT_ID) => Err(problem!(
            "spec.{at}.tenants",
            "the issuer has only one tenant; write {TENANT_ID} in place of its ID"
        )),
        Some(field) => Err(problem!(
            "spec.{at}.tenants",
            "an issuer with {TENANT_ID} has no discovery document; set {field}"
        )),
        None => Ok(Some(tenants)),
    }
}
