//! The causes of an earlier version other than holds.

use std::borrow::Cow;
use std::collections::BTreeSet;

use api::condition::types;
use api::{CertificateKey, GatewayKey, Kind, ObjectKey, RouteKey};
use api_admin::version::{Cause, VersionCause};
use api_snapshot::{FactKey, RoutingSnapshot, encode};
use operator_translate::status::condition;

use super::Records;

impl<'a> Records<'a> {
    /// Returns the objects whose committed rules stay. An object can come several times.
    pub(super) fn with_kept_rules(
        &self,
        committed: &RoutingSnapshot,
    ) -> impl Iterator<Item = ObjectKey> {
        let ingresses = self.waiting_ingresses().iter().copied();
        let ingresses = ingresses.filter(|key| self.keeps_rules(committed, key));
        let others = self.versions.kept().objects();
        let others = others.filter(|key| key.source_ingress().is_none());
        others.chain(ingresses.cloned())
    }

    /// Returns at least all objects that have another cause. An object can come several times.
    pub(super) fn other_candidates(&self) -> impl Iterator<Item = Cow<'a, ObjectKey>> {
        let index = self.versions.index();
        let fallbacks = index.fallbacks().map(|(route, _)| route.object().source());
        index
            .rejections()
            .map(|rejected| &rejected.key)
            .chain(index.policies_with_former_targets())
            .chain(index.unread_objects())
            .chain(self.in_broken_files)
            .map(Cow::Borrowed)
            .chain(fallbacks.map(Cow::Owned))
    }

    pub(super) fn applies(
        &self,
        cause: Cause,
        committed: &RoutingSnapshot,
        key: &ObjectKey,
    ) -> bool {
        let index = self.versions.index();
        let is_rejected = || index.rejected(key).is_some();
        match cause {
            Cause::Pinned | Cause::Reverted | Cause::Staged | Cause::BatchIncomplete => false,
            Cause::KeptRules => self.keeps_rules(committed, key),
            Cause::LastCertificate => {
                Kind::of(key) == Some(Kind::Secret)
                    && (is_rejected() || index.is_unread(key) || self.in_broken_files.contains(key))
                    && has_certificate(committed, key)
            }
            Cause::LastValid => is_rejected() && self.has_valid_version(key),
            Cause::Unread => self.is_unread(key) && self.has_valid_version(key),
            Cause::Fallback => self.route_with_fallback(key).is_some(),
            Cause::PreviousTargets => self.previous_targets(key).next().is_some(),
        }
    }

    /// Explains a cause that applies. `None` for a hold, which explains itself.
    pub(super) fn describe(&self, cause: Cause, key: &ObjectKey) -> Option<VersionCause> {
        let index = self.versions.index();
        let unusable = || match index.rejected(key) {
            Some(rejected) => rejected.message(),
            None if self.in_broken_files.contains(key) => {
                "its file cannot be read; see `shardway status`".into()
            }
            None if index.stands_in(key) || index.is_unread(key) => {
                "the operator has not read it since it started; see `shardway status`".into()
            }
            None => {
                "it depends on an object that is invalid or unread; see `shardway status`".into()
            }
        };
        let message = match cause {
            Cause::Pinned | Cause::Reverted | Cause::Staged | Cause::BatchIncomplete => {
                return None;
            }
            Cause::KeptRules => format!("its committed rules stay: {}", unusable()),
            Cause::LastCertificate => format!("its last certificate stays: {}", unusable()),
            Cause::LastValid | Cause::Unread => unusable(),
            Cause::Fallback => self.fallback_message(key)?,
            Cause::PreviousTargets => {
                let names: BTreeSet<_> = self.previous_targets(key).collect();
                format!(
                    "one of its targets does not exist, so it still applies to {}; correct or remove that target, or create it",
                    names.into_iter().collect::<Vec<_>>().join(", ")
                )
            }
        };
        Some(VersionCause {
            cause,
            message,
            is_problem: true,
            rollback: None,
        })
    }

    /// Whether the newest version of an object is not known.
    pub(super) fn is_unread(&self, key: &ObjectKey) -> bool {
        self.versions.index().stands_in(key) || self.in_broken_files.contains(key)
    }

    fn keeps_rules(&self, committed: &RoutingSnapshot, key: &ObjectKey) -> bool {
        match Kind::of(key) {
            Some(Kind::Gateway) => {
                let gateway = GatewayKey::new(&key.namespace, &key.name);
                self.versions.kept().keeps_gateway(&gateway)
            }
            Some(Kind::Ingress) => {
                self.waiting_ingresses().contains(key)
                    && committed.specs().value(&encode(key)).is_some()
            }
            Some(Kind::ListenerSet) => self.versions.kept().keeps_because_of(key),
            Some(_) | None => self.versions.kept().keeps_route(key),
        }
    }

    fn waiting_ingresses(&self) -> &BTreeSet<&'a ObjectKey> {
        self.waiting_ingresses.get_or_init(|| {
            let waiting = self.versions.ingresses().waiting();
            waiting.map(|host| host.ingress).collect()
        })
    }

    fn has_valid_version(&self, key: &ObjectKey) -> bool {
        let index = self.versions.index();
        if let Some(route) = RouteKey::of(key) {
            return index.has_route(&route);
        }
        // The index also has a policy that was never valid, with the targets that it closes.
        if let Some(policy) = index.request_policy(key) {
            return policy.own_target_count > 0;
        }
        // A policy does not use the last valid version of a Secret.
        Kind::of(key) != Some(Kind::Secret) && index.copy_of(key).is_some()
    }

    /// The route itself, or one that is derived from the Ingress.
    fn route_with_fallback(&self, key: &ObjectKey) -> Option<RouteKey> {
        let falls_back = |route: &RouteKey| self.versions.translation().falls_back(route);
        if Kind::of(key) == Some(Kind::Ingress) {
            let mut derived = self.versions.index().routes_of_ingress(key);
            return derived.find(|route| falls_back(route)).cloned();
        }
        RouteKey::of(key).filter(falls_back)
    }

    fn fallback_message(&self, key: &ObjectKey) -> Option<String> {
        let route = self.route_with_fallback(key)?;
        let status = self.versions.translation().route_status(&route);
        let partially_invalid = status
            .into_iter()
            .flat_map(|status| &status.parents)
            .find_map(|parent| condition(&parent.conditions, types::PARTIALLY_INVALID));
        Some(match partially_invalid {
            Some(condition) => condition.message.to_string(),
            None => "its newest version has rules that cannot be served".into(),
        })
    }

    fn previous_targets(&self, key: &ObjectKey) -> impl Iterator<Item = String> {
        let index = self.versions.index();
        index
            .request_policy(key)
            .into_iter()
            .flat_map(|policy| policy.former())
            .filter(move |target| index.has_target(&key.namespace, target))
            .map(|target| format!("{} {}", target.kind.kind(), target.label()))
    }
}

fn has_certificate(committed: &RoutingSnapshot, secret: &ObjectKey) -> bool {
    let fact = FactKey::Certificate(CertificateKey::new(&secret.namespace, &secret.name));
    committed.facts().value(&encode(&fact)).is_some()
}
