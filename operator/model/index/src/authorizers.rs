//! The rule for the headers of HTTP authorizers, and the objects that it affects.

use std::collections::BTreeSet;

use api::ObjectKey;
use api_pool::ExternalAuthHeaders;
use operator_objects::spec::HttpFilter;

use crate::{Dirty, Index};

/// How the rule affects an object. Of several filters, the last variant counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AuthorizerUse {
    /// It has no ExternalAuth filter with the protocol HTTP.
    #[default]
    None,
    /// Both rules copy the same headers.
    Listed,
    /// A filter has no list, or one that Gateway API v1.7.1 refuses.
    ReliesOnOldRule,
}

impl AuthorizerUse {
    pub(crate) fn of<'a>(filters: impl Iterator<Item = &'a HttpFilter>) -> Self {
        let uses = filters.filter_map(HttpFilter::http_authorizer).map(|auth| {
            if auth.response_headers.is_empty() || auth.refused_response_header().is_some() {
                Self::ReliesOnOldRule
            } else {
                Self::Listed
            }
        });
        uses.max().unwrap_or_default()
    }
}

/// The routes, Gateways and ListenerSets with an HTTP authorizer.
#[derive(Debug, Default)]
pub(crate) struct AuthorizerUsers {
    all: BTreeSet<ObjectKey>,
    on_old_rule: BTreeSet<ObjectKey>,
}

impl AuthorizerUsers {
    pub(crate) fn set(&mut self, object: ObjectKey, usage: AuthorizerUse) {
        self.all.remove(&object);
        self.on_old_rule.remove(&object);
        if usage == AuthorizerUse::ReliesOnOldRule {
            self.on_old_rule.insert(object.clone());
        }
        if usage != AuthorizerUse::None {
            self.all.insert(object);
        }
    }
}

impl Index {
    /// The rule in effect: that of the ShardPool, or else the default of the installation.
    pub fn external_auth_headers(&self) -> ExternalAuthHeaders {
        self.external_auth_headers_of_pool()
            .or(self.default_auth_headers)
            .unwrap_or(ExternalAuthHeaders::Listed)
    }

    /// `externalAuthHeaders` of the main pool, if it is set. In a folder, any ShardPool can set it.
    pub fn external_auth_headers_of_pool(&self) -> Option<ExternalAuthHeaders> {
        match &self.main_pool {
            Some(main) => self.pool(main)?.external_auth_headers(),
            None => self.pools().find_map(|pool| pool.external_auth_headers()),
        }
    }

    /// Sets the default of the installation, which is Listed until then. Returns what must be
    /// translated again.
    pub fn set_default_auth_headers(&mut self, default: ExternalAuthHeaders) -> Dirty {
        let (before, mut dirty) = (self.external_auth_headers(), Dirty::default());
        self.default_auth_headers = Some(default);
        self.mark_if_auth_headers_changed(before, &mut dirty);
        dirty
    }

    /// The objects of any class that have an ExternalAuth filter with the protocol HTTP.
    pub fn with_http_authorizer(&self) -> impl Iterator<Item = &ObjectKey> {
        self.links.authorizer_users.all.iter()
    }

    /// Those of them with a filter that has no `allowedResponseHeaders`, or lists a refused header.
    pub fn relying_on_old_auth_headers(&self) -> impl Iterator<Item = &ObjectKey> {
        self.links.authorizer_users.on_old_rule.iter()
    }

    pub(crate) fn mark_if_auth_headers_changed(
        &self,
        before: ExternalAuthHeaders,
        dirty: &mut Dirty,
    ) {
        if before != self.external_auth_headers() {
            self.with_http_authorizer().for_each(|key| dirty.mark(key));
            // Their supported features depend on the rule.
            dirty.classes.extend(self.classes.keys().cloned());
        }
    }
}
