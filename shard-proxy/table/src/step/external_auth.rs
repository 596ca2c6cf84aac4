//! The filter ExternalAuth (GEP-1494), and the field `extAuth`.

use std::net::IpAddr;

use api::template::Template;
use api::{ObjectKey, RouteKind};
use api_snapshot::config::{
    AuthProtocol, AuthorizerCache, AuthorizerOptions, ExternalAuth, PolicyAuthorizer,
};
use http::{HeaderName, HeaderValue};

use super::credential::Places;
use super::variables::{Values, Work, header_templates, template};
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
    exact_target: Option<Template>,
    sign_in_url: Option<Template>,
    call_headers: Box<[(HeaderName, Template)]>,
}

/// The options of an authorizer that can have variables, for one request.
#[derive(Debug)]
pub struct CallValues {
    /// The path and the query of the call.
    pub exact_target: Option<String>,
    /// Headers of the call. An empty value removes the header.
    pub headers: Vec<(HeaderName, HeaderValue)>,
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
            exact_target: spec
                .options
                .exact_target
                .as_deref()
                .map(template)
                .transpose()?,
            sign_in_url: spec
                .options
                .sign_in_url
                .as_deref()
                .map(template)
                .transpose()?,
            call_headers: header_templates(spec.options.call_headers.clone().unwrap_or_default())?,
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
            exact_target: None,
            sign_in_url: None,
            call_headers: Box::default(),
        }
    }

    /// Expands the variables of the call.
    ///
    /// # Errors
    /// If a value is too long.
    pub fn call_values(&self, head: &RequestHead<'_>) -> Result<CallValues, Cause> {
        let (values, work) = (Values::of(head), &mut Work::new());
        let exact_target = self
            .exact_target
            .as_ref()
            .map(|text| values.target(text, work))
            .transpose()?;
        let headers = self
            .call_headers
            .iter()
            .map(|(name, text)| Ok((name.clone(), values.header_value(text, work)?)));
        Ok(CallValues {
            exact_target,
            headers: headers.collect::<Result<_, Cause>>()?,
        })
    }

    /// Where a browser signs in. `url` is that of its request.
    pub fn sign_in_url(&self, head: &RequestHead<'_>, url: &str) -> Option<HeaderValue> {
        let is_for_all = self.options.as_ref()?.signs_in_all == Some(true);
        let mut template = self
            .sign_in_url
            .as_ref()
            .filter(|_| is_for_all || head.is_navigation())?
            .clone();
        let escaped = String::from_iter(form_urlencoded::byte_serialize(url.as_bytes()));
        for part in &mut template.0 {
            if let api::template::Part::Text(text) = part {
                *text = text.replace("{url}", &escaped);
            }
        }
        Values::of(head).location(&template, &mut Work::new()).ok()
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
        let CallValues {
            exact_target,
            headers,
        } = self.call_values(head).ok()?;
        add(exact_target.unwrap_or_default().as_bytes());
        headers.iter().for_each(|(_, value)| add(value.as_bytes()));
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
