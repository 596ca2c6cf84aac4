//! The ShardPools of the input: which one is the main pool, and which ones would serve nothing.

use api::{Kind, ObjectKey, PoolKey, Problem, problem};
use api_pool::{DEFAULT_POOL, PARAMETERS_KEY, ParametersError, ShardPoolSpec};
use operator_index::Index;
use operator_objects::spec::ShardPool;
use operator_translate::Settings;

/// Returns the pool that serves the classes without parameters; `None` for an input without pools.
///
/// A repository can have only an additional pool. So a pool that a class names counts as the main
/// one only if it has the default name.
pub(super) fn main_pool(index: &Index) -> Option<PoolKey> {
    let pools = || index.pools().map(AsRef::<ShardPool>::as_ref);
    let main = pools()
        .filter(|pool| pool.meta.name == DEFAULT_POOL || !is_named(index, pool))
        .min_by_key(|pool| (pool.meta.name != DEFAULT_POOL, pool.meta.created_at));
    if let Some(main) = main {
        return Some(key_of(main));
    }
    let settings = Settings::default();
    let any = pools().min_by_key(|pool| pool.meta.namespace != settings.platform_namespace())?;
    Some(PoolKey::new(&any.meta.namespace, DEFAULT_POOL))
}

/// Returns the problems of all pools, each with whether it is an error.
pub(super) fn problems(index: &Index) -> Vec<(ObjectKey, Problem, bool)> {
    let (main, mut problems) = (main_pool(index), Vec::new());
    for pool in index.pools() {
        let key = Kind::ShardPool.object(&pool.meta.namespace, &pool.meta.name);
        if index.rejected(&key).is_some() {
            continue;
        }
        problems.extend(mistake(pool).map(|problem| (key.clone(), problem, true)));
        if is_named(index, pool) {
            continue;
        }
        if main != Some(key_of(pool)) {
            let message = "no GatewayClass of the input refers to it, so it gets no shards and no Gateways; name it in spec.parametersRef of a class";
            problems.push((key, Problem::invalid(message), false));
        } else if pool.meta.name != DEFAULT_POOL && looks_additional(pool) {
            let message = "no GatewayClass of the input refers to it, and there is no ShardPool default, so in a folder it becomes the main pool; name it in spec.parametersRef of a class";
            problems.push((key, Problem::invalid(message), false));
        }
    }
    problems
}

/// Returns the first entry of each `spec.allowedClients` that would lock all clients out.
pub(super) fn invalid_clients(index: &Index) -> impl Iterator<Item = (ObjectKey, Problem)> {
    index.pools().filter_map(|pool| {
        let position = operator::invalid_client(pool.spec["allowedClients"].as_array()?)?;
        let problem = problem!(
            "spec.allowedClients[{position}]",
            "it has an unknown field or a wrong type, so no client can connect; use ipBlock, namespaceSelector and podSelector as in a NetworkPolicy"
        );
        let key = Kind::ShardPool.object(&pool.meta.namespace, &pool.meta.name);
        Some((key, problem))
    })
}

/// The only pool of an installation can have any name. It rarely has its own image, or no shards.
fn looks_additional(pool: &ShardPool) -> bool {
    !pool.spec["image"].is_null() || pool.spec["shards"] == 0
}

fn mistake(pool: &ShardPool) -> Option<Problem> {
    let spec = Some(pool.spec.clone()).filter(|spec| !spec.is_null())?;
    let spec: ShardPoolSpec = match serde_json::from_value(spec) {
        Ok(spec) => spec,
        Err(error) => return Some(Problem::invalid(error.to_string()).at("spec")),
    };
    // A Gateway without overrides gets exactly the settings of the pool.
    let no_overrides = [(PARAMETERS_KEY.to_owned(), String::new())].into();
    let message = match spec.service.overridden(&no_overrides).err()? {
        ParametersError::Contradiction(message) => message.to_owned(),
        other => other.to_string(),
    };
    Some(Problem::invalid(message).at("spec.service"))
}

fn is_named(index: &Index, pool: &ShardPool) -> bool {
    let mut references = index
        .classes()
        .filter_map(|(_, class)| class.parameters_ref.as_ref());
    references.any(|reference| {
        reference.kind == Kind::ShardPool
            && reference.name == pool.meta.name
            && reference.namespace.as_deref() == Some(pool.meta.namespace.as_str())
    })
}

fn key_of(pool: &ShardPool) -> PoolKey {
    PoolKey::new(&pool.meta.namespace, &pool.meta.name)
}
