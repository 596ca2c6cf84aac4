//! Exchanges the code of a login for a session. Source: OpenID Connect Core 1.0 sections 3.1.3 and 5.3.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE};
use http::{Method, Request};
use serde_json::Value;
use shard_proxy_table::head::Response;
use shard_proxy_table::step::WantedClaims;

use super::sealed::PendingLogin;
use super::session::Session;
use super::tokens::tokens_in;
use super::{PreparedLogin, client};
use crate::cause::Cause;
use crate::policy::{Discovery, Expected, unix_time};
use crate::request::steps::authenticate::{reason, verify_remotely};
use crate::request::steps::issuer::Issuer;

/// Tolerance for the clock of the issuer.
const SKEW_SECS: u64 = 60;

/// The credentials of Shardway at the issuer.
pub(super) struct Client<'a> {
    pub(super) id: &'a str,
    pub(super) secret: &'a str,
}

pub(super) enum Redeemed {
    Session(Session),
    /// The code is used or too old. A new login can succeed.
    Stale,
}

/// # Errors
/// [`Cause::IssuerFailed`]; the log has the reason.
pub(super) async fn redeem(
    issuer: &Issuer,
    discovery: &Discovery,
    prepared: &PreparedLogin<'_>,
    pending: &PendingLogin,
    code: &str,
    callback_url: &str,
) -> Result<Redeemed, Cause> {
    let client = client(&prepared.data)?;
    let fail = |reason: &str| {
        issuer.report(&discovery.issuer, reason);
        Cause::IssuerFailed
    };
    let form = [
        ("grant_type", "authorization_code"),
        ("code", code),
        ("redirect_uri", callback_url),
        ("code_verifier", &pending.code_verifier()),
    ];
    let tokens = request_tokens(issuer, discovery, &client, &form)
        .await
        .map_err(|reason| fail(&reason))?;
    let token = match (tokens["id_token"].as_str(), tokens["error"].as_str()) {
        (Some(token), None) => token,
        (_, Some("invalid_grant")) => return Ok(Redeemed::Stale),
        (_, error) => {
            return Err(fail(&format!(
                "the response has no ID token, and the error {:.64?}",
                error.unwrap_or_default()
            )));
        }
    };
    let expected = Expected {
        issuer: &discovery.issuer,
        audiences: &[client.id.to_owned()],
        algorithms: &[],
        skew_secs: SKEW_SECS,
    };
    let verified =
        verify_remotely(issuer, &discovery.keys_url, token.as_bytes(), &expected).await?;
    let (mut claims, ..) = verified.map_err(|error| fail(reason(error)))?;
    let is_ours = claims["nonce"] == pending.nonce()
        && claims.get("azp").is_none_or(|party| party == client.id);
    if !is_ours || !claims["sub"].is_string() {
        return Err(fail("the ID token has no sub, or belongs to another login"));
    }
    let login = prepared.login;
    let mut wanted = prepared
        .logins
        .wanted_claims(login, &pending.start.claim_namespaces);
    // Many issuers put only the subject into the ID token.
    if let (Some(url), Some(token)) = (&discovery.userinfo_url, tokens["access_token"].as_str())
        && wanted.lacks_any(&claims)
        && let Err(reason) = add_user_info(issuer, url, token, &wanted, &mut claims).await
    {
        issuer.report(url, &reason);
        // A rule could deny one of the missing claims.
        if wanted.lacks_required(&claims) {
            return Err(Cause::IssuerFailed);
        }
        wanted.drop_unknown(&claims);
    }
    let tokens = login
        .spec
        .forwards_access_token
        .then(|| tokens_in(&tokens).ok_or_else(|| fail("the response has no access token")));
    Ok(Redeemed::Session(Session {
        claims: wanted.select(&claims),
        until: unix_time() + u64::from(login.spec.lifetime_secs),
        tokens: tokens.transpose()?.map(Arc::new),
    }))
}

/// Adds the claims that the ID token lacks.
async fn add_user_info(
    issuer: &Issuer,
    url: &str,
    access_token: &str,
    wanted: &WantedClaims<'_>,
    claims: &mut Value,
) -> Result<(), String> {
    let request = Request::builder().header(AUTHORIZATION, format!("Bearer {access_token}"));
    let response = issuer.call(url, request, Bytes::new()).await?;
    // Entra ID always refuses an access token that was requested for another API.
    if matches!(response.status().as_u16(), 401 | 403) {
        wanted.withhold_absent(claims);
        return Ok(());
    }
    let user = json_of(&response)?;
    let user = user
        .as_object()
        .filter(|user| user.get("sub") == claims.get("sub"));
    for (name, value) in user.ok_or("the UserInfo endpoint has not described this user")? {
        if claims.get(name).is_none() {
            claims[name] = value.clone();
        }
    }
    Ok(())
}

/// Calls the token endpoint. Source: RFC 6749 section 2.3.1.
pub(super) async fn request_tokens(
    issuer: &Issuer,
    discovery: &Discovery,
    client: &Client<'_>,
    form: &[(&str, &str)],
) -> Result<Value, String> {
    let url = discovery
        .token_url
        .as_deref()
        .ok_or("the discovery document has no token_endpoint")?;
    let call = async |has_secret_in_body| {
        let (request, body) = token_request(client, has_secret_in_body, form);
        json_of(&issuer.call(url, request, body).await?)
    };
    let response = call(discovery.needs_secret_in_body).await?;
    // The document does not say for which method this client is registered, and some issuers do not decode the secret in the header.
    match response["error"] == "invalid_client" && !discovery.needs_secret_in_body {
        true => call(true).await,
        false => Ok(response),
    }
}

fn token_request(
    client: &Client<'_>,
    has_secret_in_body: bool,
    form: &[(&str, &str)],
) -> (http::request::Builder, Bytes) {
    let mut request = Request::builder().method(Method::POST);
    let mut body = form_urlencoded::Serializer::new(String::new());
    body.extend_pairs(form);
    if has_secret_in_body {
        body.extend_pairs([("client_id", client.id), ("client_secret", client.secret)]);
    } else {
        let [id, secret] = [client.id, client.secret]
            .map(|text| String::from_iter(form_urlencoded::byte_serialize(text.as_bytes())));
        request = request.header(
            AUTHORIZATION,
            format!("Basic {}", STANDARD.encode(format!("{id}:{secret}"))),
        );
    }
    let body = body.finish();
    let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    (request.header(CONTENT_LENGTH, body.len()), body.into())
}

fn json_of(response: &Response<Bytes>) -> Result<Value, String> {
    let status = response.status().as_u16();
    if status == 429 || status >= 500 {
        return Err(format!("the response has status {status}"));
    }
    serde_json::from_slice(response.body())
        .map_err(|_| format!("the response has status {status}, and is not JSON"))
}
