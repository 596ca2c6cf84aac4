//! The objects to which policies attach, from a GatewayClass down to a rule.

use api::condition::{reasons, types};
use api::{Kind, ObjectKey, TenantId};
use api_snapshot::Level;
use api_snapshot::config::TargetLevel;
use operator_index::{Index, POLICIES_MAX};
use operator_objects::spec::{Gateway, Route, RouteRules};

use crate::Settings;
use crate::problem::{Problem, join_by};
use crate::status::Condition;

/// The objects above a Gateway, with the keys that their policies refer to.
pub(crate) fn above(
    view: &Index,
    settings: &Settings,
    gateway: &Gateway,
) -> Vec<(ObjectKey, TargetLevel)> {
    let platform = settings.platform_namespace();
    let mut targets = vec![(
        Kind::GatewayClass.object(platform, &gateway.class_name),
        TargetLevel::Class,
    )];
    if let TenantId::Tenant(name) = view.tenant_of(&gateway.meta.namespace) {
        targets.push((Kind::Tenant.object(platform, &name), TargetLevel::Tenant));
    }
    targets
}

/// Whether a route has a rule with this name.
pub(crate) fn has_rule(route: &Route, name: &str) -> bool {
    let is_named = |own: &Option<String>| own.as_deref() == Some(name);
    match &route.rules {
        RouteRules::Http(rules) => rules.iter().any(|rule| is_named(&rule.name)),
        RouteRules::Grpc(rules) => rules.iter().any(|rule| is_named(&rule.name)),
        RouteRules::Tls(_) | RouteRules::Tcp(_) | RouteRules::Udp(_) => false,
    }
}

/// The conditions of an object that policies target (GEP-713). Objects below it get none, because each would need a write.
pub(crate) fn affected(view: &Index, target: &ObjectKey, generation: i64) -> Vec<Condition> {
    let kinds = [
        (Kind::ClientPolicy, types::CLIENT_POLICY_AFFECTED),
        (Kind::SecurityPolicy, types::SECURITY_POLICY_AFFECTED),
        (Kind::TrafficPolicy, types::TRAFFIC_POLICY_AFFECTED),
    ];
    let conditions = kinds.into_iter().filter_map(|(kind, type_)| {
        let keys = Vec::from_iter(view.policies_of(kind, target.clone()).take(POLICIES_MAX));
        let names = join_by(", ", keys.iter().map(|key| key.name.as_str()));
        (!keys.is_empty()).then(|| {
            Condition::yes(
                type_,
                reasons::AFFECTED,
                format!("targeted by {kind} {names}"),
                generation,
            )
        })
    });
    conditions.collect()
}

/// Why shards cannot get the kinds of [`Level::POLICIES`] yet.
pub(crate) fn level_problem(view: &Index) -> Option<Problem> {
    let (needed, level) = (Level::POLICIES, view.level());
    (level < needed).then(|| {
        let message = format!(
            "this kind needs format level {needed}, and the installation has {level}; ask the platform team to finish the upgrade"
        );
        Problem::new(reasons::INVALID, message)
    })
}
