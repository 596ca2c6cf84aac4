//! `jwt`. Source of the challenges: RFC 6750 section 3.

use std::borrow::Cow;

use api_snapshot::config::{JwtAuth, KeySource, TENANT_ID};
use http::HeaderValue;

use super::credential::Places;
use super::head::RequestHead;
use super::identity::ClaimHeaders;
use super::{Flow, MakeBackend, Need, Reply, called_backend, stable_id};
use crate::invalid::InvalidValue;
use crate::message::Cause;

static CHALLENGE: HeaderValue = HeaderValue::from_static("Bearer");

/// The field.
#[derive(Debug)]
pub struct Token<B> {
    /// Names the field in caches.
    pub id: [u8; 32],
    /// The namespace of the policy, for which the key sets count.
    pub namespace: String,
    /// Its settings.
    pub spec: JwtAuth,
    /// For each of the providers: the backend that serves its keys, if it has one, and its headers.
    pub providers: Vec<(Option<B>, ClaimHeaders)>,
    pub(super) places: Places,
}

impl<B> Token<B> {
    pub(crate) fn compile(
        spec: JwtAuth,
        namespace: &str,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Self, InvalidValue> {
        let providers = spec.providers.iter().map(|provider| {
            let target = match &provider.keys {
                KeySource::Remote { backend, .. } => backend.as_ref(),
                KeySource::Data(_) => None,
            };
            let backend = called_backend(target, make_backend);
            Ok((backend, ClaimHeaders::compile(&provider.claim_headers)?))
        });
        Ok(Self {
            id: stable_id(&(namespace, &spec)),
            namespace: namespace.to_owned(),
            providers: providers.collect::<Result<_, InvalidValue>>()?,
            places: Places::compile(&spec.from)?,
            spec,
        })
    }

    /// The token of a request.
    pub fn find<'h>(&self, head: &'h RequestHead<'_>) -> Option<Cow<'h, [u8]>> {
        self.places.find(head)
    }

    pub(super) fn on_request(&self, head: &RequestHead<'_>, is_optional: bool) -> Flow<'_, B> {
        match self.find(head) {
            Some(_) => Flow::Need(Need::Token(self)),
            None if is_optional => Flow::Next,
            None => Flow::Respond(Reply::Refuse(Cause::Unauthenticated, Some(&CHALLENGE))),
        }
    }
}

/// Whether the claim `iss` names an issuer. With `tenants`, the claim `tid` must be one of them, and completes the name.
pub fn names_issuer(claims: &serde_json::Value, issuer: &str, tenants: Option<&[String]>) -> bool {
    let claim = &claims["iss"];
    let Some(tenants) = tenants else {
        // Google also writes its name without the scheme.
        return claim == issuer
            || issuer == "https://accounts.google.com" && claim == "accounts.google.com";
    };
    claims["tid"].as_str().is_some_and(|id| {
        tenants
            .iter()
            .any(|tenant| tenant == "*" || tenant.eq_ignore_ascii_case(id))
            && *claim == issuer.replace(TENANT_ID, id)
    })
}
