//! Exchanges the code of a login for a session. Source: OpenID Connect Core 1.0 section 3.1.3.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_LENGTH, CONTENT_TYPE};
use http::{Method, Request};
use serde_json::Value;

use super::failure::IssuerError;
use super::sealed::PendingLogin;
use super::session::Session;
use super::tokens::{access_token_in, json_of, kept, tokens_in};
use super::user::{Fault, UserSource};
use super::{PreparedLogin, client};
use crate::base::cause::Cause;
use crate::request::phases::steps::issuer::Issuer;
use crate::state::policy::{Discovery, unix_time};

/// The credentials of Shardway at the issuer.
pub(super) struct Client<'a> {
    pub(super) id: &'a str,
    /// Empty for a public client.
    pub(super) secret: &'a str,
}

pub(super) enum Redeemed {
    Session(Session),
    /// The code is used or too old. A new login can succeed.
    Stale(IssuerError),
    /// The issuer refuses the client. The log has the reason.
    Refused(IssuerError),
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
    let client = client(prepared.login, &prepared.data)?;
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
    if tokens["error"].is_string() {
        let error =
            IssuerError::of_response(&tokens, &[client.secret, code, &pending.code_verifier()]);
        if tokens["error"] == "invalid_grant" {
            return Ok(Redeemed::Stale(error));
        }
        issuer.report_refusal(
            &discovery.issuer,
            &error.reason("the token endpoint has answered"),
            // Keycloak sends the second code for a wrong secret.
            tokens["error"] == "invalid_client" || tokens["error"] == "unauthorized_client",
        );
        return Ok(Redeemed::Refused(error));
    }
    let login = prepared.login;
    let source = UserSource {
        issuer,
        discovery,
        login: &login.spec,
        client_id: client.id,
    };
    let id_token = tokens["id_token"]
        .as_str()
        .ok_or_else(|| fail("the response has no ID token"))?;
    let mut claims = source
        .id_token(id_token)
        .await
        .map_err(|fault| fail(fault.reason()))?;
    if claims["nonce"] != pending.nonce() {
        return Err(fail("the ID token belongs to another login"));
    }
    let mut wanted = prepared
        .logins
        .wanted_claims(login, &pending.start.claim_namespaces);
    match source
        .add_user_info(access_token_in(&tokens), &wanted, &mut claims)
        .await
    {
        Ok(()) => {}
        // A rule could deny one of the required claims.
        Err(Fault::Unavailable(_)) if !wanted.lacks_required(&claims) => {
            wanted.drop_unknown(&claims);
        }
        Err(_) => return Err(Cause::IssuerFailed),
    }
    let mut session = Session {
        claims: wanted.select(&claims),
        until: unix_time() + u64::from(login.spec.lifetime_secs),
        id_token: login
            .spec
            .options
            .keeps_id_token
            .then(|| id_token.to_owned()),
        tokens: None,
    };
    if login.spec.keeps_tokens() {
        let tokens = tokens_in(&tokens, &login.spec)
            .ok_or_else(|| fail("the response has no access token"))?;
        session.set_tokens(Arc::new(kept(tokens, &login.spec)));
    }
    Ok(Redeemed::Session(session))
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
    match response["error"] == "invalid_client"
        && !discovery.needs_secret_in_body
        && !client.secret.is_empty()
    {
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
    if client.secret.is_empty() {
        body.append_pair("client_id", client.id);
    } else if has_secret_in_body {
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
