//! The pool of a GatewayClass and of a Gateway.
//!
//! A reference to a missing or refused pool never falls back to another pool, because that could
//! publish an internal Gateway. A new Gateway is then not served, and a served one stays where it is.

use api::condition::Reason;
use api::{GatewayKey, Kind, POOL_GROUP, PoolKey, PoolName};
use api_pool::DEFAULT_POOL;
use api_snapshot::Level;
use api_snapshot::config::GatewaySpec;
use api_snapshot::tenancy::Sharing;
use operator_index::Index;
use operator_objects::spec::{Gateway, GatewayClass, ShardPool};

use crate::Settings;
use crate::problem::{Problem, join_by};
use crate::shared_address::Front;
use crate::status::class_object;
use crate::tenant::TenantSettings;

/// How a Gateway has been served so far.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServedAs {
    /// A Gateway that is created again is a new one.
    uid: String,
    front: Option<GatewayKey>,
    /// `None` if it is not known, because the state is lost.
    generation: Option<i64>,
    /// `None` if it is not known, because the committed entry lacks it.
    class: Option<String>,
    /// `None` if it is not known. Its placement then decides.
    pub(crate) pool: Option<PoolName>,
}

impl ServedAs {
    /// Reads the committed entry of a Gateway. `pool` is that of its committed placement.
    pub fn committed(spec: &GatewaySpec, pool: Option<PoolName>) -> Self {
        Self::of(spec, None, pool)
    }

    /// Describes a Gateway that shards of `pool` serve from a lost state. Its former class is
    /// unknown. It counts as a member of a shared address only if its tenant may join that address.
    pub fn adopted(view: &Index, gateway: &Gateway, pool: PoolName, has_ports: bool) -> Self {
        let class = view.class(&gateway.class_name);
        let is_member = !has_ports && check_tenant(view, gateway).is_ok();
        Self {
            uid: gateway.meta.uid.clone(),
            front: class.and_then(|class| class.front()).filter(|_| is_member),
            generation: None,
            class: None,
            pool: Some(pool),
        }
    }

    pub(crate) fn of(spec: &GatewaySpec, class: Option<String>, pool: Option<PoolName>) -> Self {
        Self {
            uid: spec.uid.clone(),
            front: spec.sharing.as_ref().and_then(Sharing::front).cloned(),
            generation: Some(spec.generation),
            class,
            pool,
        }
    }

    /// Assumes that a Gateway is served as it is now.
    pub fn unchanged(view: &Index, gateway: &Gateway) -> Self {
        Self {
            uid: gateway.meta.uid.clone(),
            front: view
                .class(&gateway.class_name)
                .and_then(|class| class.front()),
            generation: Some(gateway.meta.generation),
            class: Some(gateway.class_name.clone()),
            pool: None,
        }
    }

    pub(crate) fn is_of(&self, gateway: &Gateway) -> bool {
        gateway.meta.uid == self.uid
    }

    /// Whether the Gateway can stay where it is although its class is refused. With another class, it
    /// must neither get another kind of address, nor lose the policies of its former class.
    pub(crate) fn can_stay(&self, view: &Index, gateway: &Gateway) -> bool {
        let front = view
            .class(&gateway.class_name)
            .and_then(|class| class.front());
        let is_other_class_with_policies = |class: &str| {
            class != gateway.class_name
                && !view.inherited_policies_of(&class_object(class)).is_empty()
        };
        let loses_policies = match &self.class {
            Some(class) => is_other_class_with_policies(class),
            // The former class is unknown. With the same generation, it is the present one.
            // Otherwise, it can be any class.
            None if self.generation == Some(gateway.meta.generation) => false,
            None => view
                .classes()
                .any(|(class, _)| is_other_class_with_policies(class)),
        };
        self.is_of(gateway) && front == self.front && !loses_policies
    }
}

/// Whether a class names this controller.
pub(crate) fn is_ours(class: &GatewayClass, settings: &Settings) -> bool {
    class.controller_name == settings.controller_name
}

fn is_of_ingresses(gateway: &Gateway) -> bool {
    gateway.meta.uid == api::ingress::DERIVED_GATEWAY_UID
}

/// Adds to the problem of a refused class that the Gateway is still served.
pub(crate) fn while_staying(gateway: &Gateway, mut problem: Problem) -> Problem {
    problem.text += if is_of_ingresses(gateway) {
        "; until then, the Ingress stays where it is served"
    } else {
        "; until then, the Gateway stays where it is served"
    };
    problem
}

/// Returns the pool of a Gateway.
///
/// # Errors
/// If its tenant may not use its class, or the class has no usable pool.
pub(crate) fn pool_of_gateway(
    view: &Index,
    gateway: &Gateway,
    class: &GatewayClass,
    settings: &Settings,
) -> Result<PoolName, Problem> {
    check_tenant(view, gateway)?;
    pool_of_class(view, class, settings).map_err(|problem| {
        let message = format!(
            "GatewayClass {} is not accepted: {problem}",
            gateway.class_name
        );
        Problem::new(Reason::InvalidParameters, message)
    })
}

/// Checks that the tenant of a Gateway may use its class.
fn check_tenant(view: &Index, gateway: &Gateway) -> Result<(), Problem> {
    let name = &gateway.class_name;
    let tenant = TenantSettings::of(view, &view.tenant_of(&gateway.meta.namespace));
    if let Some(allowed) = tenant
        .gateway_classes()
        .filter(|allowed| !allowed.contains(name))
    {
        // An Ingress cannot choose the class of its Gateway.
        let alternatives = if is_of_ingresses(gateway) {
            ", which serves all Ingresses;".to_owned()
        } else if allowed.is_empty() {
            " or any other class;".to_owned()
        } else {
            let list = join_by(", ", allowed.iter().map(String::as_str));
            format!("; use one of [{list}], or")
        };
        let message = format!(
            "the tenant may not use GatewayClass {name}{alternatives} ask {} to add it to spec.gatewayClasses of the Tenant",
            tenant.contact()
        );
        return Err(Problem::new(Reason::NotAllowed, message).at("spec.gatewayClassName"));
    }
    Ok(())
}

/// Returns the pool of a class. A class with a shared address has the pool of its front.
///
/// Source: gateway-api v1 `GatewayClassSpec.parametersRef`, `GatewayClassReasonInvalidParameters`.
///
/// # Errors
/// Why its parameters are invalid.
pub(crate) fn pool_of_class(
    view: &Index,
    class: &GatewayClass,
    settings: &Settings,
) -> Result<PoolName, Problem> {
    let at_field = |problem: Problem| problem.at("spec.parametersRef");
    let invalid = |text: String| at_field(Problem::new(Reason::InvalidParameters, text));
    let class = match class.front() {
        Some(front) => Front::of(view, &front, settings).map_err(at_field)?.class,
        None => class,
    };
    let check_service = |pool: &ShardPool| match pool.service_problem() {
        Some(problem) => Err(invalid(format!(
            "spec.service of ShardPool {}/{} is invalid: {problem}",
            pool.meta.namespace, pool.meta.name
        ))),
        None => Ok(()),
    };
    // Earlier releases served a main pool with any settings, but none of them had source ranges.
    let main = || {
        let pool = settings.pool.as_ref().and_then(|key| view.pool(key));
        pool.filter(|pool| pool.spec["service"]["loadBalancerSourceRanges"].is_array())
            .map_or(Ok(()), |pool| check_service(pool))
            .map(|()| PoolName::Main)
    };
    let Some(reference) = &class.parameters_ref else {
        return main();
    };
    let given = match &reference.namespace {
        Some(namespace) => format!("{} {namespace}/{}", reference.kind, reference.name),
        None => format!("{} {}", reference.kind, reference.name),
    };
    let namespace = settings.platform_namespace();
    let fix = format!(
        "refer to a ShardPool of group {POOL_GROUP} in namespace {namespace}, or remove it"
    );
    if reference.kind != Kind::ShardPool {
        let group = reference.kind.group();
        return Err(invalid(format!(
            "{given} of group {group:?} is not supported; {fix}"
        )));
    }
    let key = PoolKey::new(
        reference.namespace.as_deref().unwrap_or_default(),
        &reference.name,
    );
    let is_main = settings.is_main_pool(&key);
    if !is_main && key.namespace != namespace {
        return Err(invalid(format!(
            "{given} does not belong to this installation; {fix}"
        )));
    }
    let object = Kind::ShardPool.object(&key.namespace, &key.name);
    match view.pool(&key) {
        None if view.rejected(&object).is_some() => {
            Err(invalid(format!("{given} is invalid; correct it")))
        }
        None => Err(invalid(format!(
            "{given} does not exist; create it or correct the reference"
        ))),
        Some(pool) if pool.is_terminating => Err(invalid(format!(
            "{given} is being deleted; refer to another pool"
        ))),
        Some(_) if is_main => main(),
        Some(_) if view.level() < Level::POOLS => Err(invalid(format!(
            "{given} needs format level {}; `shardway status` says why the level is not raised",
            Level::POOLS
        ))),
        Some(pool) => check_service(pool).map(|()| PoolName::Additional(key.name)),
    }
}

/// Returns a class of this controller that names a ShardPool other than the main one, even a missing one.
pub fn class_of_other_pool<'v>(view: &'v Index, settings: &Settings) -> Option<&'v str> {
    let mut ours = view.classes().filter(|(_, class)| is_ours(class, settings));
    let (name, _) = ours.find(|(_, class)| {
        class.parameters_ref.as_ref().is_some_and(|reference| {
            let namespace = reference.namespace.as_deref().unwrap_or_default();
            reference.kind == Kind::ShardPool
                && !settings.is_main_pool(&PoolKey::new(namespace, &reference.name))
        })
    })?;
    Some(name)
}

/// Returns the existing ShardPools other than the main one to which a class of this controller
/// refers. Another ShardPool in the namespace can belong to another installation.
pub fn additional_pools<'v>(
    view: &'v Index,
    settings: &'v Settings,
) -> impl Iterator<Item = &'v ShardPool> {
    let is_named = move |key: &PoolKey| {
        let classes = view.classes().filter(|(_, class)| is_ours(class, settings));
        let mut references = classes.filter_map(|(_, class)| class.parameters_ref.as_ref());
        references.any(|reference| {
            reference.kind == Kind::ShardPool
                && reference.name == key.name
                && reference.namespace.as_deref() == Some(key.namespace.as_str())
        })
    };
    view.pools().map(AsRef::as_ref).filter(move |pool| {
        let key = PoolKey::new(&pool.meta.namespace, &pool.meta.name);
        key.namespace == settings.platform_namespace()
            && !settings.is_main_pool(&key)
            && is_named(&key)
    })
}

/// Returns the key of the main pool. A folder need not have its ShardPool.
pub fn main_pool(view: &Index, settings: &Settings) -> PoolKey {
    if let Some(main) = &settings.pool {
        return main.clone();
    }
    let key_of = |pool: &ShardPool| PoolKey::new(&pool.meta.namespace, &pool.meta.name);
    let additional: Vec<PoolKey> = additional_pools(view, settings).map(key_of).collect();
    let candidates = view
        .pools()
        .filter(|pool| !additional.contains(&key_of(pool)));
    candidates
        .min_by_key(|pool| (pool.meta.name != DEFAULT_POOL, pool.meta.created_at))
        .map_or_else(
            || PoolKey::new(settings.platform_namespace(), DEFAULT_POOL),
            |pool| key_of(pool),
        )
}

/// Returns the ShardPool of a pool in a cluster, also while it is being deleted.
pub(crate) fn pool_object<'v>(
    view: &'v Index,
    pool: &PoolName,
    settings: &Settings,
) -> Option<&'v ShardPool> {
    let main = settings.pool.as_ref()?;
    let object = match pool {
        PoolName::Main => view.pool(main),
        PoolName::Additional(name) => view.pool(&PoolKey::new(&main.namespace, name)),
    };
    object.map(AsRef::as_ref)
}
