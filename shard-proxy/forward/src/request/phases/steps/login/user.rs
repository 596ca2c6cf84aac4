//! The claims of a user, from an ID token and the UserInfo endpoint. Source: OpenID Connect Core 1.0 sections 3.1.3.7 and 5.3.

use api_snapshot::config::OidcLogin;
use bytes::Bytes;
use http::Request;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use serde_json::Value;
use shard_proxy_table::step::WantedClaims;

use super::tokens::json_of;
use crate::request::phases::steps::authenticate::{reason, verify_remotely};
use crate::request::phases::steps::issuer::Issuer;
use crate::state::policy::{Discovery, Expected};

/// Tolerance for the clock of the issuer.
const SKEW_SECS: u64 = 60;

/// The issuer of one login.
#[derive(Clone, Copy)]
pub(super) struct UserSource<'a> {
    pub(super) issuer: &'a Issuer,
    pub(super) discovery: &'a Discovery,
    pub(super) login: &'a OidcLogin,
    pub(super) client_id: &'a str,
}

/// Each has the reason for the log.
pub(super) enum Fault {
    /// A later attempt can succeed.
    Unavailable(String),
    Invalid(&'static str),
}

impl Fault {
    pub(super) fn reason(&self) -> &str {
        match self {
            Self::Unavailable(reason) => reason,
            Self::Invalid(reason) => reason,
        }
    }
}

impl From<String> for Fault {
    fn from(reason: String) -> Self {
        Self::Unavailable(reason)
    }
}

impl UserSource<'_> {
    /// The claims of a valid ID token. The caller checks the nonce.
    pub(super) async fn id_token(self, token: &str) -> Result<Value, Fault> {
        let claims = self.verify(token.as_bytes(), true).await?;
        match claims["sub"].is_string()
            && claims
                .get("azp")
                .is_none_or(|party| party == self.client_id)
        {
            true => Ok(claims),
            false => Err(Fault::Invalid(
                "the ID token has no sub, or belongs to another client",
            )),
        }
    }

    /// Adds the wanted claims that the ID token lacks. Many issuers put only the subject into it.
    pub(super) async fn add_user_info(
        self,
        access_token: Option<&str>,
        wanted: &WantedClaims<'_>,
        claims: &mut Value,
    ) -> Result<(), Fault> {
        match (&self.discovery.userinfo_url, access_token) {
            (Some(url), Some(token)) if wanted.lacks_any(claims) => {
                let added = self.call_user_info(url, token, wanted, claims).await;
                added.inspect_err(|fault| self.issuer.report(url, fault.reason()))
            }
            _ => Ok(()),
        }
    }

    async fn call_user_info(
        self,
        url: &str,
        access_token: &str,
        wanted: &WantedClaims<'_>,
        claims: &mut Value,
    ) -> Result<(), Fault> {
        let request = Request::builder().header(AUTHORIZATION, format!("Bearer {access_token}"));
        let response = self.issuer.call(url, request, Bytes::new()).await?;
        // Entra ID always refuses an access token that was requested for another API.
        if matches!(response.status().as_u16(), 401 | 403) {
            wanted.withhold_absent(claims);
            return Ok(());
        }
        let is_signed = response
            .headers()
            .get(CONTENT_TYPE)
            .is_some_and(|name| name.as_bytes().starts_with(b"application/jwt"));
        let user = match is_signed {
            true => self
                .verify(response.body().trim_ascii(), false)
                .await
                .map_err(|fault| fault.reason().to_owned())?,
            false => json_of(&response)?,
        };
        if user["sub"].is_null() {
            return Err(Fault::Unavailable(
                "the UserInfo endpoint has described no user".into(),
            ));
        }
        let user = user
            .as_object()
            .filter(|user| user.get("sub") == claims.get("sub"));
        for (name, value) in user.ok_or(Fault::Invalid(
            "the UserInfo endpoint has described another user",
        ))? {
            if claims.get(name).is_none() {
                claims[name] = value.clone();
            }
        }
        Ok(())
    }

    async fn verify(self, token: &[u8], needs_expiry: bool) -> Result<Value, Fault> {
        let expected = Expected {
            issuer: &self.discovery.issuer,
            tenants: self.login.options.tenants.as_deref(),
            needs_expiry,
            audiences: &[self.client_id.to_owned()],
            algorithms: &[],
            skew_secs: SKEW_SECS,
        };
        let verified =
            verify_remotely(self.issuer, &self.discovery.keys_url, token, &expected).await;
        let (claims, ..) = verified
            .map_err(|_| "the keys of the issuer are not available".to_owned())?
            .map_err(|error| Fault::Invalid(reason(error)))?;
        Ok(claims)
    }
}
