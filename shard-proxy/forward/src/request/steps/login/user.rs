//! The claims of a user, from an ID token and the UserInfo endpoint. Source: OpenID Connect Core 1.0 sections 3.1.3.7 and 5.3.

use api_snapshot::config::OidcLogin;
use bytes::Bytes;
use http::Request;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use serde_json::Value;
use shard_proxy_table::step::{SessionClaims, WantedClaims};

use super::redeem::json_of;
use crate::policy::{Discovery, Expected};
use crate::request::steps::authenticate::{reason, verify_remotely};
use crate::request::steps::issuer::Issuer;

/// Tolerance for the clock of the issuer.
const SKEW_SECS: u64 = 60;

/// The issuer of one login. Its errors are reasons for the log.
#[derive(Clone, Copy)]
pub(super) struct UserSource<'a> {
    pub(super) issuer: &'a Issuer,
    pub(super) discovery: &'a Discovery,
    pub(super) login: &'a OidcLogin,
    pub(super) client_id: &'a str,
}

enum UserInfoFault {
    /// With the reason for the log.
    Unavailable(String),
    /// The access token belongs to someone else than the ID token, so the login fails.
    OtherUser,
}

impl From<String> for UserInfoFault {
    fn from(reason: String) -> Self {
        Self::Unavailable(reason)
    }
}

impl UserSource<'_> {
    /// The claims of a valid ID token. The caller checks the nonce.
    pub(super) async fn id_token(self, token: &str) -> Result<Value, String> {
        let claims = self.verify(token.as_bytes(), true).await?;
        match claims["sub"].is_string()
            && claims
                .get("azp")
                .is_none_or(|party| party == self.client_id)
        {
            true => Ok(claims),
            false => Err("the ID token has no sub, or belongs to another client".into()),
        }
    }

    /// The part of an ID token for a session. `None` if a rule could deny a claim that the issuer has not revealed.
    pub(super) async fn session_claims(
        self,
        mut wanted: WantedClaims<'_>,
        mut claims: Value,
        access_token: Option<&str>,
    ) -> Option<SessionClaims> {
        // Many issuers put only the subject into the ID token.
        if let (Some(url), Some(token)) = (&self.discovery.userinfo_url, access_token)
            && wanted.lacks_any(&claims)
            && let Err(fault) = self.add_user_info(url, token, &wanted, &mut claims).await
        {
            let UserInfoFault::Unavailable(reason) = fault else {
                self.issuer
                    .report(url, "the UserInfo endpoint has not described this user");
                return None;
            };
            self.issuer.report(url, &reason);
            if wanted.lacks_required(&claims) {
                return None;
            }
            wanted.drop_unknown(&claims);
        }
        Some(wanted.select(&claims))
    }

    /// Adds the claims that the ID token lacks.
    async fn add_user_info(
        self,
        url: &str,
        access_token: &str,
        wanted: &WantedClaims<'_>,
        claims: &mut Value,
    ) -> Result<(), UserInfoFault> {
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
            true => self.verify(response.body().trim_ascii(), false).await?,
            false => json_of(&response)?,
        };
        let user = user
            .as_object()
            .filter(|user| user.get("sub") == claims.get("sub"));
        for (name, value) in user.ok_or(UserInfoFault::OtherUser)? {
            if claims.get(name).is_none() {
                claims[name] = value.clone();
            }
        }
        Ok(())
    }

    async fn verify(self, token: &[u8], needs_expiry: bool) -> Result<Value, String> {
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
            .map_err(|_| "the keys of the issuer are not available")?
            .map_err(reason)?;
        Ok(claims)
    }
}
