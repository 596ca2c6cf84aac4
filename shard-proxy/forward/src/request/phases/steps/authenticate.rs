//! Verifies API keys, passwords and tokens. A worker remembers the valid ones.

use std::rc::Rc;
use std::sync::Arc;

use api_snapshot::config::KeySource;
use api_snapshot::policy_facts::{PolicyData, api_key_digest};
use base64::Engine;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use http::HeaderValue;
use http::header::WWW_AUTHENTICATE;
use serde_json::Value;
use shard_proxy_table::step::{ApiKey, Identity, Password, Token, names_issuer};

use super::issuer::Issuer;
use super::{Passage, Stop};
use crate::base::cause::Cause;
use crate::base::policy_events::Event;
use crate::request::phases::call::CALL_BYTES;
use crate::state::context::Connection;
use crate::state::policy::{
    Data, Expected, KeySet, TokenError, Verified, unix_time, unverified_claims,
};
use crate::tenancy::quota::QuotaPart;
use crate::upstream::BackendHandle;

/// A token is verified again after this time, seconds. That also keeps its key set current.
const TOKEN_SECS_MAX: u64 = 60;

/// Some clients omit the padding of a password.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// The claims of a token, with the Unix time of its end and the keys that have verified it.
pub(super) type VerifiedToken = (Value, u64, Arc<KeySet>);

impl Passage<'_> {
    pub(super) fn check_api_key(
        &mut self,
        step: &ApiKey,
        namespace: &str,
    ) -> Result<Arc<Identity>, Stop> {
        let connection = self.connection;
        let mut head = self.head();
        // A request with several keys has an empty one, which a Secret must not make valid.
        let key = step.find(&head).filter(|key| !key.is_empty());
        let Some(key) = key else {
            return Err(self.refuse_key("the request has an empty API key, or several"));
        };
        let digest = blake3::keyed_hash(&step.id, &key);
        let identity = match connection.worker.identities.find(&digest) {
            Some(identity) => identity,
            None => {
                let data = connection.worker.policies.data(&step.keys);
                let Some((data, Data::Credentials(PolicyData::ApiKeys(keys)))) =
                    data.as_ref().map(|data| (data, &**data))
                else {
                    return Err(Cause::PolicyFailed.into());
                };
                // The time of the search reveals only something about a digest.
                let found = keys.binary_search_by_key(&api_key_digest(&key), |(digest, _)| *digest);
                let Ok(found) = found else {
                    return Err(
                        self.refuse_key("the request has an API key that the Secret does not have")
                    );
                };
                let (_, client) = &keys[found];
                let verified = of_user(data, Identity::of_user(client, step.user_header.as_ref()));
                remember(connection, namespace, digest, verified)
            }
        };
        step.remove(&mut head);
        Ok(identity)
    }

    /// Only the owner of the route gets the reason.
    #[cold]
    fn refuse_key(&mut self, reason: &str) -> Stop {
        self.record.error = Some(reason.into());
        Cause::Unauthenticated.into()
    }

    /// The reason of an earlier alternative stays, because the client has tried to pass that one.
    #[cold]
    pub(super) fn note_missing_credentials(&mut self) {
        let reason = "the request has no credentials in the place where the policy expects them";
        self.record.error.get_or_insert_with(|| reason.into());
    }

    /// The client does not learn whether the user exists.
    #[cold]
    fn refuse_password(&mut self, step: &Password, reason: &str) -> Stop {
        self.record.error = Some(reason.into());
        let challenge = step.challenge.clone();
        Stop::with_header(Cause::Unauthenticated, WWW_AUTHENTICATE, challenge)
    }

    /// Source: RFC 6750 section 3.
    #[cold]
    fn refuse_token(&mut self, reason: &'static str) -> Stop {
        self.record.error = Some(reason.into());
        let challenge = format!("Bearer error=\"invalid_token\", error_description=\"{reason}\"");
        let challenge =
            HeaderValue::try_from(challenge).unwrap_or(HeaderValue::from_static("Bearer"));
        Stop::with_header(Cause::Unauthenticated, WWW_AUTHENTICATE, challenge)
    }

    pub(super) fn known_password(&mut self, step: &Password) -> Option<Arc<Identity>> {
        let digest = blake3::keyed_hash(&step.id, Password::find(&self.head())?);
        self.connection.worker.identities.find(&digest)
    }

    pub(super) async fn check_password(
        &mut self,
        step: &Password,
        namespace: &str,
    ) -> Result<Arc<Identity>, Stop> {
        let connection = self.connection;
        let data = connection
            .worker
            .policies
            .data(&step.users)
            .ok_or(Cause::PolicyFailed)?;
        let Data::Credentials(PolicyData::Passwords(users)) = &*data else {
            return Err(Cause::PolicyFailed.into());
        };
        let encoded = Password::find(&self.head()).unwrap_or_default().to_vec();
        let decoded = BASE64.decode(&encoded).unwrap_or_default();
        let Some(colon) = decoded.iter().position(|byte| *byte == b':') else {
            return Err(self.refuse_password(step, "the Authorization header is malformed"));
        };
        let (name, password) = (&decoded[..colon], &decoded[colon + 1..]);
        let found = users.binary_search_by(|(user, _)| user.as_bytes().cmp(name));
        // An unknown user costs a check too, so that the time does not reveal the names.
        let (user, hash) = users
            .get(found.unwrap_or_default())
            .ok_or(Cause::PolicyFailed)?;
        let _waiting = self.reserve_wait_memory(namespace)?;
        let tenant = Arc::clone(&connection.queue.tenant);
        let is_right = connection
            .worker
            .policies
            .passwords(hash)
            .check(tenant, password, hash)
            .await;
        if !is_right.ok_or(Cause::PasswordsBusy)? || found.is_err() {
            let reason = if found.is_ok() {
                "the Secret has another password for this user"
            } else {
                "the Secret does not have this user"
            };
            return Err(self.refuse_password(step, reason));
        }
        let verified = of_user(&data, Identity::of_user(user, step.user_header.as_ref()));
        let digest = blake3::keyed_hash(&step.id, &encoded);
        Ok(remember(connection, namespace, digest, verified))
    }

    pub(super) fn known_token(&mut self, step: &Token<BackendHandle>) -> Option<Arc<Identity>> {
        let digest = blake3::keyed_hash(&step.id, &step.find(&self.head())?);
        self.connection.worker.identities.find(&digest)
    }

    pub(super) async fn check_token(
        &mut self,
        step: &Token<BackendHandle>,
        namespace: &str,
    ) -> Result<Arc<Identity>, Stop> {
        let connection = self.connection;
        let token = step.find(&self.head()).unwrap_or_default().into_owned();
        let unverified = unverified_claims(&token)
            .ok_or_else(|| self.refuse_token("the token is malformed, or has no iss"))?;
        let mut providers = step.spec.providers.iter().zip(&step.providers);
        let found = providers.find(|(provider, _)| {
            names_issuer(&unverified, &provider.issuer, provider.tenants.as_deref())
        });
        let (provider, (backend, headers)) =
            found.ok_or_else(|| self.refuse_token("the issuer is unknown"))?;
        let expected = Expected {
            issuer: &provider.issuer,
            tenants: provider.tenants.as_deref(),
            needs_expiry: true,
            audiences: &provider.audiences,
            algorithms: &provider.algorithms,
            skew_secs: step.spec.clock_skew_secs.into(),
        };
        let verified = match &provider.keys {
            KeySource::Data(key) => match connection.worker.policies.data(key).as_deref() {
                Some(Data::Keys(keys)) => verify(keys, &token, &expected),
                _ => return Err(Cause::PolicyFailed.into()),
            },
            // The host in the URL must not replace an invalid backendRef: the platform may forbid calls to it.
            KeySource::Remote {
                backend: Some(_), ..
            } if backend.is_none() => {
                return Err(Cause::PolicyFailed.into());
            }
            KeySource::Remote { url, .. } => {
                let _waiting = self.reserve_wait_memory(namespace)?;
                let issuer = self.issuer(&step.namespace, backend.as_ref());
                let url = match url {
                    Some(url) => url.clone(),
                    None => issuer
                        .discovery(&provider.issuer, None)
                        .await
                        .ok_or(Cause::IssuerFailed)?
                        .keys_url
                        .clone(),
                };
                verify_remotely(&issuer, &url, &token, &expected).await?
            }
        };
        let (claims, until, keys) = verified.map_err(|error| self.refuse_token(reason(error)))?;
        let verified = Verified {
            value: Arc::new(Identity::of_claims(claims, headers)),
            by: Some(Arc::downgrade(&keys) as _),
            until: until.min(unix_time() + TOKEN_SECS_MAX),
            bytes: token.len(),
        };
        let digest = blake3::keyed_hash(&step.id, &token);
        Ok(remember(connection, namespace, digest, verified))
    }

    pub(super) fn issuer(&self, namespace: &str, backend: Option<&BackendHandle>) -> Issuer {
        Issuer {
            worker: Rc::clone(&self.connection.worker),
            namespace: namespace.to_owned(),
            backend: backend.cloned(),
        }
    }

    /// Counts a request that may wait for a check or an issuer.
    pub(super) fn reserve_wait_memory(&self, namespace: &str) -> Result<QuotaPart, Cause> {
        let mut part = self
            .connection
            .part_of(&self.connection.worker.authorizer_bytes, namespace);
        part.grow(CALL_BYTES / 2)
            .then_some(part)
            .ok_or(Cause::BuffersFull)
    }
}

/// Stores an identity in the cache of the worker, and returns it.
pub(super) fn remember(
    connection: &Connection,
    namespace: &str,
    digest: blake3::Hash,
    verified: Verified<Identity>,
) -> Arc<Identity> {
    let (worker, tenant) = (&connection.worker, connection.queue.tenant.id.clone());
    let identity = Arc::clone(&verified.value);
    if !worker
        .identities
        .insert(tenant, namespace, digest, verified)
    {
        worker.policies.events.count(Event::IdentitiesFull);
    }
    identity
}

/// Verifies a token with the keys at a URL, and with newer ones if none of them has signed it.
///
/// # Errors
/// If the shard has no keys at all.
pub(super) async fn verify_remotely(
    issuer: &Issuer,
    url: &str,
    token: &[u8],
    expected: &Expected<'_>,
) -> Result<Result<VerifiedToken, TokenError>, Cause> {
    let known = issuer.keys(url, false).await.ok_or(Cause::IssuerFailed)?;
    let verified = verify(&known, token, expected);
    if !matches!(
        verified,
        Err(TokenError::UnknownKey | TokenError::WrongSignature)
    ) {
        return Ok(verified);
    }
    let newer = issuer
        .keys(url, true)
        .await
        .filter(|newer| !Arc::ptr_eq(newer, &known));
    Ok(newer.map_or(verified, |newer| verify(&newer, token, expected)))
}

pub(super) fn reason(error: TokenError) -> &'static str {
    match error {
        TokenError::UnknownKey => "no key of the issuer has signed the token",
        TokenError::WrongSignature => "the signature is wrong",
        TokenError::Invalid(reason) => reason,
    }
}

fn verify(
    keys: &Arc<KeySet>,
    token: &[u8],
    expected: &Expected<'_>,
) -> Result<VerifiedToken, TokenError> {
    let (claims, until) = keys.verify(token, expected)?;
    Ok((claims, until, Arc::clone(keys)))
}

/// It is valid until its Secret changes.
fn of_user(data: &Arc<Data>, identity: Identity) -> Verified<Identity> {
    Verified {
        value: Arc::new(identity),
        by: Some(Arc::downgrade(data) as _),
        until: u64::MAX,
        bytes: 0,
    }
}
