//! The filter ExternalAuth (GEP-1494), and the field `extAuth`.

use std::net::IpAddr;

use api::{ObjectKey, RouteKind};
use api_snapshot::config::{
    AuthProtocol, AuthorizerCache, AuthorizerOptions, ExternalAuth, PolicyAuthorizer,
};

use super::credential::Places;
use super::{Flow, Identity, MakeBackend, Need, RequestHead, refuse, stable_id};
use crate::invalid::InvalidValue;
use crate::message::Cause;

/// A service that must allow each request.
#[derive(Debug)]
pub struct Authorizer<B> {
    /// `None` answers 500.
    pub backend: Option<B>,
    /// What a filter and a policy can set.
    pub spec: ExternalAuth,
    /// `None` for a filter.
    pub options: Option<AuthorizerOptions>,
    cache: Option<CacheKeySpec>,
}

#[derive(Debug)]
struct CacheKeySpec {
    /// Changes with the policy and its settings.
    id: [u8; 32],
    by: Places,
}

impl<B> Authorizer<B> {
    pub(crate) fn of_policy(
        spec: PolicyAuthorizer,
        policy: &ObjectKey,
        make_backend: &mut MakeBackend<'_, B>,
    ) -> Result<Self, InvalidValue> {
        let places = spec
            .options
            .cache
            .as_ref()
            .map(|cache| Places::compile(&cache.by));
        Ok(Self {
            cache: places.transpose()?.map(|by| CacheKeySpec {
                id: stable_id(&(policy, &spec)),
                by,
            }),
            options: Some(spec.options),
            ..Self::of_filter(spec.filter, make_backend)
        })
    }

    pub(crate) fn of_filter(spec: ExternalAuth, make_backend: &mut MakeBackend<'_, B>) -> Self {
        // The kind selects the protocol of the connections.
        let kind = match spec.protocol {
            AuthProtocol::Http { .. } => RouteKind::HttpRoute,
            AuthProtocol::Grpc => RouteKind::GrpcRoute,
        };
        let target = &spec.target;
        Self {
            backend: target
                .key()
                .map(|key| make_backend(key, kind, target.tls())),
            spec,
            options: None,
            cache: None,
        }
    }

    /// The settings of its cache.
    pub fn cache(&self) -> Option<&AuthorizerCache> {
        self.options.as_ref()?.cache.as_ref()
    }

    /// Requests with the same key share a decision. `None` without a cache, and for a request without unambiguous credentials.
    ///
    /// A policy of a class serves many tenants, so the key has the Gateway and the namespace of the route.
    pub fn cache_key(
        &self,
        head: &RequestHead<'_>,
        gateway: &str,
        namespace: &str,
        identity: Option<&Identity>,
    ) -> Option<blake3::Hash> {
        let CacheKeySpec { id, by } = self.cache.as_ref()?;
        by.find(head)?;
        let mut hasher = blake3::Hasher::new_keyed(id);
        let mut add = |bytes: &[u8]| {
            hasher.update(&bytes.len().to_le_bytes()).update(bytes);
        };
        for value in by.values(head) {
            if value.as_ref().is_some_and(|value| value.is_empty()) {
                return None;
            }
            add(&value.unwrap_or_default());
        }
        match head.client {
            IpAddr::V4(address) => add(&address.octets()),
            IpAddr::V6(address) => add(&address.octets()),
        }
        add(&[head.is_https().into()]);
        // The authorizer sees the headers of an earlier authentication.
        let user = identity.and_then(|identity| identity.user.as_deref());
        let host = [
            gateway,
            namespace,
            head.authority(),
            user.unwrap_or_default(),
        ];
        host.iter().for_each(|part| add(part.as_bytes()));
        for (name, value) in identity.iter().flat_map(|identity| &identity.headers) {
            add(name.as_ref());
            add(value.as_bytes());
        }
        if !self.cache()?.covers_host {
            let url = [
                head.method().as_str(),
                head.path(),
                head.query().unwrap_or_default(),
            ];
            url.iter().for_each(|part| add(part.as_bytes()));
        }
        Some(hasher.finalize())
    }

    /// The headers in which it tells the backend who the client is. It must still see the client's own credentials.
    pub(crate) fn identity_headers(&self) -> impl Iterator<Item = &String> {
        let names = match &self.spec.protocol {
            AuthProtocol::Http {
                response_headers, ..
            } => response_headers.as_slice(),
            AuthProtocol::Grpc => &[],
        };
        let names = names.iter();
        names.filter(|name| !matches!(name.as_str(), "authorization" | "cookie"))
    }

    pub(super) fn on_request(&self) -> Flow<'_, B> {
        match self.backend {
            Some(_) => Flow::Need(Need::Call(self)),
            None => refuse(Cause::FilterFailed),
        }
    }
}
