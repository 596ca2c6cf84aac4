//! What a Gateway or a ListenerSet can have as a part of its tenant: hostnames, listeners and certificates.

use std::borrow::Cow;
use std::collections::BTreeSet;

use api::condition::Reason;
use api::{GatewayKey, ListenerOwner};
use api_snapshot::tenancy::Sharing;
use operator_index::Index;
use operator_objects::spec::{AllowedNamespaces, Gateway};

use crate::Settings;
use crate::lent_names::{Borrower, ForeignOwner, not_lent};
use crate::listener::ValidatedListener;
use crate::platform_certificate::{self, Offer};
use crate::problem::Problem;
use crate::quota::{AdmittedListeners, ListenerQuota, QuotaKind, QuotaObject, Quotas};
use crate::shared_address::{ANY_HOST, Claim, Claimant, Claims, Front, sharing};
use crate::tenant::HostnameUser;
use crate::unowned_names::{RESERVED_DAYS, UnownedNames};

/// What the Gateways of all tenants have taken so far.
#[derive(Clone, Copy)]
pub(crate) struct Taken<'a> {
    pub(crate) quotas: &'a Quotas,
    pub(crate) claims: &'a Claims,
    pub(crate) unowned_names: &'a UnownedNames,
    /// Whether this Gateway counts for its quota already. Always true for the Gateway of a ListenerSet.
    pub(crate) is_admitted: bool,
}

/// What one object takes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Admitted {
    pub(crate) listeners: AdmittedListeners,
    /// The hostnames of these listeners on a shared address.
    pub(crate) hostnames: BTreeSet<String>,
    pub(crate) claims: BTreeSet<Claim>,
    /// What it lacks because of a quota.
    pub(crate) wanted: BTreeSet<QuotaKind>,
}

/// Decides about the listeners of one object.
pub(super) struct Admission<'a> {
    view: &'a Index,
    settings: &'a Settings,
    taken: Taken<'a>,
    claimant: Claimant,
    pub(super) sharing: Option<Sharing>,
    front: Option<Front<'a>>,
    /// The platform's certificates with their name, if the Gateway asks for them.
    offer: Option<(Offer<'a>, String)>,
    /// Whether it asks for them.
    wants_certificate: bool,
    is_ingress_host: bool,
    is_of_platform: bool,
}

impl<'a> Admission<'a> {
    /// # Errors
    /// If the Gateway cannot be served at all, with what it then waits for.
    pub(super) fn new(
        view: &'a Index,
        key: &GatewayKey,
        owner: ListenerOwner,
        gateway: &Gateway,
        settings: &'a Settings,
        taken: Taken<'a>,
    ) -> Result<Self, (Problem, Option<QuotaKind>)> {
        if !taken.is_admitted {
            let kind = QuotaObject::Gateway(key.clone()).kind(view);
            let room = taken
                .quotas
                .check(view, &view.tenant_of(&key.namespace), kind);
            room.map_err(|problem| (problem, Some(kind)))?;
        }
        let sharing = sharing(view, gateway, settings);
        let front = sharing
            .as_ref()
            .and_then(Sharing::front)
            .map(|front| Front::of(view, front, settings));
        let front = front.transpose().map_err(|problem| (problem, None))?;
        let is_ingress_host = view.gateway_with_host_rights(key).is_some();
        if is_ingress_host
            && front.is_none()
            && gateway.meta.uid == api::ingress::DERIVED_GATEWAY_UID
        {
            let message = format!(
                "Ingresses need a shared address, and GatewayClass {} has none; ask the platform team",
                gateway.class_name
            );
            return Err((Problem::new(Reason::InvalidParameters, message), None));
        }
        let wants_certificate = owner == ListenerOwner::Gateway
            && !is_ingress_host
            && gateway.listeners.iter().any(|listener| {
                listener.hostname.is_none() && platform_certificate::is_wanted_by(listener)
            });
        let offer = front
            .filter(|_| wants_certificate)
            .and_then(|front| front.offer_to(key));
        let claimant = Claimant {
            created_at: gateway.meta.created_at,
            gateway: key.clone(),
            owner,
        };
        Ok(Self {
            view,
            settings,
            taken,
            claimant,
            sharing,
            front,
            offer,
            wants_certificate: wants_certificate && front.is_some(),
            is_ingress_host,
            is_of_platform: key.namespace == settings.platform_namespace(),
        })
    }

    /// The name of a member of a shared address.
    pub(super) fn generated_name(&self) -> Option<String> {
        match &self.offer {
            Some((_, name)) => Some(name.clone()),
            None => self
                .front
                .map(|front| front.name_of(&self.claimant.gateway)),
        }
    }

    /// The platform's certificates, if a listener has their name.
    fn offer_for(&self, listener: &ValidatedListener<'_>) -> Option<Offer<'a>> {
        let (offer, name) = self.offer.as_ref()?;
        (listener.spec.hostname.as_ref() == Some(name)).then_some(*offer)
    }

    /// Why a member cannot have the addresses that it requests.
    pub(super) fn address_problem(&self, gateway: &Gateway) -> Option<Problem> {
        let message = "the Gateways of this class share one address; remove the field";
        (self.front.is_some() && !gateway.addresses.is_empty())
            .then(|| Problem::new(Reason::UnsupportedAddress, message).at("spec.addresses"))
    }

    /// The Gateway, with the generated name in each listener without a hostname.
    pub(super) fn with_generated_name<'g>(&self, gateway: &'g Gateway) -> Cow<'g, Gateway> {
        let mut gateway = Cow::Borrowed(gateway);
        if let Some(name) = self.generated_name().filter(|_| !self.is_ingress_host) {
            for listener in &mut gateway.to_mut().listeners {
                listener.hostname.get_or_insert_with(|| name.clone());
            }
        }
        gateway
    }

    /// Refuses the listeners that the tenant cannot have. A listener that is refused for another reason than its hostname keeps its claim.
    pub(super) fn admit<'l>(&self, listeners: &mut [ValidatedListener<'l>]) -> Admitted
    where
        'a: 'l,
    {
        let certificates = |listener: &ValidatedListener<'_>| {
            listener
                .spec
                .tls
                .as_ref()
                .map_or(0, |tls| tls.certificate_refs.len() as i32)
        };
        let requested = listeners
            .iter()
            .map(|listener| (listener.key(), certificates(listener)));
        let mut quota = ListenerQuota::new(
            self.view,
            self.taken.quotas,
            &self.claimant.parent().into(),
            &requested.collect(),
        );
        let (mut claims, mut hostnames) = (BTreeSet::new(), BTreeSet::new());
        for listener in listeners {
            listener.offer = self
                .offer_for(listener)
                .filter(|_| platform_certificate::is_wanted_by(listener.spec));
            listener.wants_offer = self.wants_certificate && self.offer.is_none();
            let hostname = listener.spec.hostname.as_deref();
            let owner = hostname.and_then(|name| self.view.hostname_owner(name));
            listener.has_owned_name = owner.is_some();
            listener.foreign_owner = owner.and_then(|owner| self.foreign_owner(listener, owner));
            let claim = match self.claim(listener) {
                Ok(claim) => claim,
                Err(problem) => {
                    listener.is_unentitled = true;
                    // The owner has nothing on this Gateway, or the name would be lent. So a closed
                    // listener takes no request from it.
                    listener.closes_foreign_name = self.front.is_none() && !self.is_guest(listener);
                    listener.refused.get_or_insert(problem);
                    continue;
                }
            };
            let check = |claim| self.taken.claims.check(claim, &self.claimant).err();
            let lost = claim.as_ref().and_then(check);
            listener.is_unentitled = lost.is_some();
            if listener.refused.is_none() {
                listener.refused = lost;
                match quota.admit(&listener.key(), certificates(listener)) {
                    Err((problem, 0)) => listener.refused = Some(problem),
                    room => {
                        (listener.is_admitted, listener.certificates_limit) = (true, room.err());
                    }
                }
            }
            if quota.admitted.contains_key(&listener.key()) {
                hostnames.extend(claim.as_ref().and(listener.spec.hostname.clone()));
            } else if self.would_take_name(listener) {
                listener.is_unentitled = true;
                continue;
            }
            claims.extend(claim);
        }
        Admitted {
            hostnames,
            listeners: quota.admitted,
            claims,
            wanted: quota.wanted,
        }
    }

    /// Whether the hostname of a listener becomes its tenant's only through that listener.
    fn would_take_name(&self, listener: &ValidatedListener<'_>) -> bool {
        let names = self.taken.unowned_names;
        listener.spec.hostname.as_ref().is_some_and(|name| {
            !self.is_ingress_host
                && names.is_wanted_by(&self.claimant.parent(), name)
                && !names.is_reserved_for(self.view, name, listener.source.namespace)
        })
    }

    /// Whether a listener is in a ListenerSet of another tenant.
    fn is_guest(&self, listener: &ValidatedListener<'_>) -> bool {
        self.view.tenant_of(listener.source.namespace)
            != self.view.tenant_of(&self.claimant.gateway.namespace)
    }

    /// Whether the Gateway is a front, and a hostname is in its domain.
    fn is_in_own_domain(&self, hostname: &str) -> bool {
        self.sharing == Some(Sharing::Front)
            && Front::of(self.view, &self.claimant.gateway, self.settings)
                .is_ok_and(|front| front.is_in_domain(hostname))
    }

    fn user<'u>(&'u self, listener: &ValidatedListener<'u>) -> HostnameUser<'u> {
        HostnameUser {
            namespace: listener.source.namespace,
            parent_namespace: &self.claimant.gateway.namespace,
        }
    }

    /// Returns the `owner` of a listener's hostname, if the listener belongs to the Gateway's tenant
    /// and can have the name of this other Tenant.
    fn foreign_owner(
        &self,
        listener: &ValidatedListener<'_>,
        owner: &str,
    ) -> Option<Box<ForeignOwner>> {
        let (view, user) = (self.view, self.user(listener));
        let name = listener.spec.hostname.as_deref()?;
        if self.is_ingress_host || self.is_guest(listener) || user.check(view, name).is_ok() {
            return None;
        }
        let parent = self.claimant.parent();
        let borrower = Borrower::new(self.settings, &self.claimant.gateway, &parent);
        // The administrator has chosen a front, in whichever namespace it is.
        let is_lent = self.sharing == Some(Sharing::Front) || borrower.may_borrow_from(view, owner);
        let is_permitted = match self.front {
            Some(front) => {
                borrower.can_claim(view, owner, name)
                    && !front.is_in_domain(name)
                    && front.can_enforce_owners(view, name)
            }
            // The listener and its certificate can be ready before the owner's first route.
            None => is_lent || listener.spec.allowed_namespaces != AllowedNamespaces::Same,
        };
        is_permitted.then(|| {
            Box::new(ForeignOwner {
                tenant: owner.to_owned(),
                is_lent,
            })
        })
    }

    /// Checks a name that no Tenant owns. The message does not reveal its holder.
    fn check_unowned(&self, user: HostnameUser<'_>, name: &str) -> Result<(), Problem> {
        let can_catch_all = self
            .view
            .host_rights()
            .is_some_and(|rights| rights.can_catch_all);
        let names = self.taken.unowned_names;
        let text = match name == ANY_HOST && !can_catch_all {
            true if self.is_of_platform => return Ok(()),
            true => "only the platform can take the requests for all hosts; name a host".to_owned(),
            false
                if names.is_held_by(self.view, name, user.namespace)
                    || names.is_shared_across_addresses(
                        self.view,
                        name,
                        &self.claimant.gateway,
                    ) =>
            {
                return Ok(());
            }
            false => format!(
                "hostname {name} overlaps the names of other tenants; use another name (sharing it needs an entry in a Tenant, or ingress.sharedHosts)"
            ),
        };
        Err(user.refusal(self.view, &text))
    }

    /// Replaces the refusal of a member's listener that is meant for the routes of the Tenant which
    /// owns its hostname. Another name would be the wrong advice.
    fn for_other_tenant(
        &self,
        front: Front<'_>,
        listener: &ValidatedListener<'_>,
        problem: Problem,
    ) -> Problem {
        let (view, user) = (self.view, self.user(listener));
        let name = listener.spec.hostname.as_deref().filter(|name| {
            problem.reason == Reason::HostnameNotOwned
                && listener.spec.allowed_namespaces != AllowedNamespaces::Same
                && !self.is_ingress_host
                && view.hostname_owner(name).is_some()
                && user.owns(view, name) == Some(false)
                && !front.is_in_domain(name)
                && front.can_enforce_owners(view, name)
        });
        let Some(name) = name else { return problem };
        let parent = self.claimant.parent();
        let borrower = Borrower::new(self.settings, &self.claimant.gateway, &parent);
        user.refusal(view, &borrower.claim_refusal(view, self.settings, name))
    }

    /// Checks the hostname of a listener. Only a member has a claim.
    fn claim(&self, listener: &ValidatedListener<'_>) -> Result<Option<Claim>, Problem> {
        let user = self.user(listener);
        let part = self.claimant.part();
        let is_served = listener
            .spec
            .hostname
            .as_ref()
            .is_some_and(|hostname| self.taken.claims.is_served(&part, hostname));
        match (self.front, &listener.spec.hostname) {
            (front, Some(name)) if listener.foreign_owner.is_some() => front
                .map(|front| front.claim_of(listener.spec, name))
                .transpose(),
            (Some(front), name)
                if self.is_ingress_host
                    && name
                        .as_ref()
                        .is_none_or(|name| front.is_unowned(self.view, user, name)) =>
            {
                let name = name.as_deref().unwrap_or(ANY_HOST);
                self.check_unowned(user, name)?;
                front.claim_of(listener.spec, name).map(Some)
            }
            (Some(front), Some(name)) if self.offer_for(listener).is_some() => {
                front.claim_of(listener.spec, name).map(Some)
            }
            (Some(front), Some(name))
                if !self.is_ingress_host
                    && self
                        .taken
                        .unowned_names
                        .is_wanted_by(&self.claimant.parent(), name) =>
            {
                if !self
                    .taken
                    .unowned_names
                    .is_held_by(self.view, name, user.namespace)
                {
                    let text = format!(
                        "another tenant uses hostname {name}, or has used it in the last {RESERVED_DAYS} days, and only an entry in spec.hostnames of a Tenant moves it; use another name"
                    );
                    return Err(user.refusal(self.view, &text));
                }
                front.claim_of(listener.spec, name).map(Some)
            }
            // With the names of its parent, a guest could take the requests of the parent's other Gateways.
            (Some(front), _) if self.is_guest(listener) => {
                let user = HostnameUser {
                    parent_namespace: user.namespace,
                    ..user
                };
                front
                    .claim(self.view, user, listener.spec, is_served)
                    .map(Some)
            }
            (Some(front), _) => front
                .claim(self.view, user, listener.spec, is_served)
                .map(Some)
                .map_err(|problem| self.for_other_tenant(front, listener, problem)),
            // The administrator has chosen the domain of a front.
            (None, Some(hostname)) if self.is_in_own_domain(hostname) => Ok(None),
            (None, Some(hostname)) => match user.check(self.view, hostname) {
                Ok(()) => Ok(None),
                Err(problem) if self.is_guest(listener) => Err(problem),
                Err(_) => Err(not_lent(self.view, user, hostname)),
            },
            (None, None) => Ok(None),
        }
    }
}
