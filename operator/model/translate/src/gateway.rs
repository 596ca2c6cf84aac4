//! Translates a Gateway and its ListenerSets: entries, statuses, and the information that routes need to attach.

mod admission;
mod client_certificate;
mod client_validation;
mod closed;
mod conditions;
mod extensions;
mod filters;
mod listener_set;
mod listeners;
mod telemetry;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::condition::{reasons, types};
use api::{
    BackendKey, CertificateKey, GatewayKey, Kind, ListenerKey, ListenerSetKey, ObjectKey,
    TrustBundleKey,
};
use api_snapshot::config::{GatewaySpec, ListenerSpec};
use api_snapshot::facts::Certificate;
use api_snapshot::tenancy::Sharing;
use operator_index::Index;
use operator_objects::spec::{AllowedNamespaces, Gateway, Rejected};

use self::admission::Admission;
pub(crate) use self::admission::{Admitted, Taken};
use self::client_certificate::client_certificate;
use self::conditions::{accepted, insecure_validation, resolved_refs};
use self::listener_set::ListenerSets;
use self::listeners::{Listeners, translate_listeners};
use crate::certificate::Certificates;
use crate::class::{is_ours, parameters_problem};
use crate::infrastructure::{GatewayInfrastructure, config_map, infrastructure, restrict};
use crate::problem::Problem;
use crate::status::{Condition, GatewayStatus, ListenerSetStatus, ListenerStatus, gateway_object};
use crate::{Settings, client_policy};

/// The result of translating a Gateway and its ListenerSets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct GatewayOutput {
    /// Its own entry; `None` if there is no valid version to serve.
    pub(crate) spec: Option<GatewaySpec>,
    /// What it takes of its tenant's quota and of a shared address.
    pub(crate) admitted: Admitted,
    /// Its XTelemetryPolicy.
    pub(crate) telemetry: Option<Box<telemetry::AppliedPolicy>>,
    /// Its collector, and the authorizers of its listeners.
    pub(crate) backends: BTreeSet<BackendKey>,
    /// What the ClientPolicies achieve on its listeners.
    pub(crate) policy_effects: client_policy::Effects,
    /// Its name on a shared address.
    pub(crate) generated_name: Option<String>,
    /// Served and closed listeners: its own in the order of the spec, then those of its ListenerSets.
    pub(crate) listeners: Vec<(ListenerKey, ListenerSpec)>,
    /// Listeners with a Secret that has not been read yet, or whose last valid version was read by another process. If they are
    /// committed, they stay as they are, although `listeners` can contain them as closed ones.
    pub(crate) waiting: BTreeSet<ListenerKey>,
    /// The input for its routes. They are translated again if this changes, and only then.
    pub(crate) attachable: Attachable,
    /// Certificates of the served listeners, and the one that it presents to backends.
    pub(crate) certificates: BTreeMap<CertificateKey, Arc<Certificate>>,
    /// Secrets to which its listeners may refer, including missing ones.
    pub(crate) secrets: BTreeSet<CertificateKey>,
    /// ConfigMaps and Secrets with certificate authorities that it trusts for clients, including missing ones.
    pub(crate) trust_bundles: BTreeSet<TrustBundleKey>,
    /// The desired properties of its Service; `None` if they are invalid.
    pub(crate) infrastructure: Option<GatewayInfrastructure>,
    /// The ConfigMap with its parameters, even if it does not exist.
    pub(crate) config_map: Option<ObjectKey>,
    /// Its status. `attached_routes` is 0, because [`crate::Translation`] counts the routes.
    pub(crate) status: GatewayStatus,
    /// The statuses of its ListenerSets, including those that it does not allow. `attached_routes` is 0 here, too.
    pub(crate) listener_sets: BTreeMap<ListenerSetKey, ListenerSetStatus>,
}

/// The properties of a Gateway and its ListenerSets that routes depend on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Attachable {
    /// All listeners, including invalid ones, but not those of ListenerSets that the Gateway does not allow.
    pub(crate) listeners: Vec<AttachableListener>,
    /// Whether the translation of the Gateway panicked.
    pub(crate) quarantined: bool,
    /// Whether it is a member of a shared address. Then the listeners decide alone about hostnames.
    pub(crate) is_member: bool,
    /// The certificate that it presents to backends.
    pub(crate) client_certificate: Option<CertificateKey>,
}

/// The properties of a listener that routes depend on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AttachableListener {
    pub(crate) key: ListenerKey,
    pub(crate) port: u16,
    /// Whether its protocol is TLS.
    pub(crate) is_tls: bool,
    pub(crate) hostname: Option<String>,
    /// Kinds of routes that can attach.
    pub(crate) route_kinds: Vec<Kind>,
    /// Namespaces from which routes can attach.
    pub(crate) namespaces: AllowedNamespaces,
    /// Why the listener is not served. Routes can attach to it nevertheless (gateway-api v1 `ListenerStatus.attachedRoutes`).
    pub(crate) not_served: Option<String>,
}

/// Translates a Gateway. Returns `None` if it does not exist or its class belongs to another controller.
///
/// A rejected Gateway without a valid version has a status but no entries, because its class is unknown.
pub(crate) fn translate_gateway(
    view: &Index,
    key: &GatewayKey,
    settings: &Settings,
    certificates: &mut Certificates,
    taken: Taken<'_>,
) -> Option<GatewayOutput> {
    let rejected = view.rejected(&gateway_object(key));
    let Some(gateway) = view.gateway(key) else {
        let rejected = rejected?;
        let accepted = Condition::no(
            types::ACCEPTED,
            reasons::INVALID,
            rejected.message(),
            rejected.generation,
        );
        return Some(GatewayOutput::without_entries(accepted));
    };
    let class = view.class(&gateway.class_name)?;
    if !is_ours(class, settings) {
        return None;
    }
    let mut output = match Admission::new(view, key, gateway, settings, taken) {
        Ok(admission) => {
            let gateway = admission.with_generated_name(gateway);
            translate(view, key, &gateway, settings, certificates, &admission)
        }
        Err((problem, wanted)) => {
            let accepted = Condition::problem(types::ACCEPTED, &problem, gateway.meta.generation);
            let mut output = GatewayOutput::without_entries(accepted);
            output.admitted.wanted.extend(wanted);
            return Some(output);
        }
    };
    telemetry::apply(view, settings, key, &mut output);
    output.link_backends();
    output.apply_client_policies(view, settings, gateway);
    output.remove_needless_closed(&key.namespace);
    if let Some(rejected) = rejected {
        let status = &mut output.status;
        set_superseded(&mut status.conditions, &mut status.listeners, rejected);
    }
    Some(output)
}

/// Changes a status, which is that of the last valid version, to that of a rejected version.
fn set_superseded(
    conditions: &mut Vec<Condition>,
    listeners: &mut [ListenerStatus],
    rejected: &Rejected,
) {
    let of_listeners = listeners.iter_mut().flat_map(|of| &mut of.conditions);
    for condition in of_listeners.chain(&mut *conditions) {
        condition.observed_generation = rejected.generation;
    }
    let message = format!("{}; the last valid version is served", rejected.message());
    let (reason, generation) = (reasons::INVALID, rejected.generation);
    let accepted = Condition::no(types::ACCEPTED, reason, message, generation);
    conditions.retain(|condition| condition.type_ != types::ACCEPTED);
    conditions.insert(0, accepted);
}

impl GatewayOutput {
    fn without_entries(accepted: Condition) -> Self {
        Self {
            spec: None,
            admitted: Admitted::default(),
            generated_name: None,
            telemetry: None,
            backends: BTreeSet::new(),
            policy_effects: BTreeMap::new(),
            listeners: Vec::new(),
            waiting: BTreeSet::new(),
            attachable: Attachable::default(),
            certificates: BTreeMap::new(),
            secrets: BTreeSet::new(),
            trust_bundles: BTreeSet::new(),
            infrastructure: None,
            config_map: None,
            status: GatewayStatus {
                conditions: vec![accepted],
                ..GatewayStatus::default()
            },
            listener_sets: BTreeMap::new(),
        }
    }

    /// The output for a Gateway whose translation panicked: it exists, but has no listeners.
    pub(crate) fn quarantined(view: &Index, gateway: Option<&Gateway>, message: String) -> Self {
        let generation = gateway.map_or(0, |gateway| gateway.meta.generation);
        let mut output = Self::without_entries(Condition::no(
            types::ACCEPTED,
            reasons::QUARANTINED,
            message,
            generation,
        ));
        output.spec = gateway.map(|gateway| gateway_spec(view, gateway, None));
        output.attachable.quarantined = true;
        output
    }

    /// The status of a listener of the Gateway or of a ListenerSet.
    pub(crate) fn listener_status(&mut self, key: &ListenerKey) -> Option<&mut ListenerStatus> {
        let listeners = match &key.owner {
            api::ListenerOwner::Gateway => &mut self.status.listeners,
            api::ListenerOwner::ListenerSet(set) => &mut self.listener_sets.get_mut(set)?.listeners,
        };
        listeners.iter_mut().find(|status| status.name == key.name)
    }
}

fn gateway_spec(view: &Index, gateway: &Gateway, sharing: Option<Sharing>) -> GatewaySpec {
    GatewaySpec {
        host_owners: None,
        tracing: None,
        tenant: view.tenant_of(&gateway.meta.namespace),
        sharing,
        uid: gateway.meta.uid.clone(),
        generation: gateway.meta.generation,
    }
}

fn translate(
    view: &Index,
    key: &GatewayKey,
    gateway: &Gateway,
    settings: &Settings,
    cache: &mut Certificates,
    admission: &Admission<'_>,
) -> GatewayOutput {
    let config_map = config_map(gateway);
    let requested = admission
        .address_problem(gateway)
        .map_or_else(|| infrastructure(view, gateway, settings), Err);
    let (mut infrastructure, refused) = match requested {
        Ok(infrastructure) => (Some(infrastructure), None),
        // The Service stays as it is until the ConfigMap is read.
        Err(_) if config_map.as_ref().is_some_and(|key| view.is_unread(key)) => (None, None),
        Err(problem) => (None, Some(problem)),
    };
    // In a cluster, invalid infrastructure affects only the Service: if there is one, its listeners continue to be served.
    let refuses_listeners = infrastructure.is_some() || settings.pool.is_none();
    let all_refused = refused.as_ref().filter(|_| refuses_listeners);
    let sets = ListenerSets::of(view, key, gateway);
    let sources = sets.sources(gateway);
    let mut translated = translate_listeners(
        view,
        settings,
        cache,
        gateway,
        &sources,
        all_refused,
        admission,
    );
    let listener_sets = sets.statuses(&mut translated, refused.as_ref());
    let Listeners {
        entries,
        waiting,
        mut attachable,
        mut certificates,
        mut secrets,
        trust_bundles,
        mut by_owner,
        admitted,
    } = translated;
    attachable.is_member = admission.generated_name().is_some();
    let client_certificate = client_certificate(view, gateway, cache);
    if let Ok(Some((key, certificate))) = &client_certificate {
        secrets.insert(key.clone());
        attachable.client_certificate = Some(key.clone());
        certificates.extend(certificate.clone().map(|of| (key.clone(), of)));
    }
    let own = by_owner.remove(&api::ListenerOwner::Gateway);
    let own = own.unwrap_or_default();
    let class = view.class(&gateway.class_name);
    let has_default_parameters =
        class.is_some_and(|class| parameters_problem(view, class, settings).is_some());
    let generation = gateway.meta.generation;
    let attached = listener_sets.values().filter(|status| status.is_accepted());
    let attached_listener_sets = u32::try_from(attached.clone().count()).unwrap_or(u32::MAX);
    let of_sets = attached.flat_map(|status| &status.listeners);
    let accepted = match &refused {
        Some(problem) => Condition::problem(types::ACCEPTED, problem, generation),
        None => accepted(
            gateway,
            &own,
            attached_listener_sets,
            has_default_parameters,
        ),
    };
    let mut conditions = vec![
        accepted,
        resolved_refs(client_certificate.err(), &own.statuses, generation),
    ];
    conditions.extend(insecure_validation(gateway));
    conditions.extend(
        infrastructure
            .as_mut()
            .and_then(|requested| restrict(view, gateway, settings, requested)),
    );
    GatewayOutput {
        spec: Some(gateway_spec(view, gateway, admission.sharing.clone())),
        admitted,
        generated_name: admission.generated_name(),
        listeners: entries,
        telemetry: None,
        backends: BTreeSet::new(),
        policy_effects: BTreeMap::new(),
        waiting,
        attachable,
        certificates,
        secrets,
        trust_bundles,
        infrastructure,
        config_map,
        status: GatewayStatus {
            conditions,
            attached_listener_sets,
            servable_in_sets: of_sets.filter(|listener| listener.servable).count(),
            listeners: own.statuses,
        },
        listener_sets,
    }
}

/// The listeners of one object.
#[derive(Debug, Default)]
struct OwnListeners {
    statuses: Vec<ListenerStatus>,
    /// Names of the listeners that are not accepted, and why.
    invalid: Vec<(String, Problem)>,
}
