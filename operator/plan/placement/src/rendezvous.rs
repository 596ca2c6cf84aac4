//! Selects the shards of a tenant by rendezvous hashing (highest random weight).
//!
//! All Gateways of a tenant are on the same shards. If each Gateway were hashed separately, a tenant with ten Gateways would
//! share shards with nearly every other tenant of a small pool.

use api::{GatewayKey, PortKey, ShardId, TenantId, Transport};

/// Shards in descending order of their weight for a tenant.
pub(crate) fn by_weight(tenant: &TenantId, shards: impl Iterator<Item = ShardId>) -> Vec<ShardId> {
    let mut shards = Vec::from_iter(shards);
    shards.sort_by_cached_key(|shard| std::cmp::Reverse(weight(tenant, *shard)));
    shards
}

/// How much a tenant prefers a shard.
pub(crate) fn weight(tenant: &TenantId, shard: ShardId) -> u64 {
    let parts: [&str; 2] = match tenant {
        TenantId::Namespace(name) => ["namespace", name],
        TenantId::Tenant(name) => ["tenant", name],
    };
    hash(b"shard", &parts, shard.0)
}

/// Start of the search for a target port. Different Gateways start at different ports, which keeps the search short.
pub(crate) fn port_seed(gateway: &GatewayKey, port: PortKey) -> u64 {
    let purpose: &[u8] = match port.transport {
        Transport::Tcp => b"tcp",
        Transport::Udp => b"udp",
    };
    hash(
        purpose,
        &[&gateway.namespace, &gateway.name],
        u32::from(port.port),
    )
}

/// Includes the length of each part, so that (`ab`, `c`) and (`a`, `bc`) have different hashes.
fn hash(purpose: &[u8], parts: &[&str], number: u32) -> u64 {
    let mut hasher = blake3::Hasher::new();
    hasher.update(purpose);
    for part in parts {
        hasher.update(&(part.len() as u64).to_le_bytes());
        hasher.update(part.as_bytes());
    }
    hasher.update(&number.to_le_bytes());
    let digest = hasher.finalize();
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&digest.as_bytes()[..8]);
    u64::from_le_bytes(bytes)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The `k` shards that a tenant prefers, in ascending order.
    fn shards_of(tenant: &TenantId, pool: u32, k: usize) -> Vec<ShardId> {
        let mut shards = by_weight(tenant, (0..pool).map(ShardId));
        shards.truncate(k);
        shards.sort_unstable();
        shards
    }

    fn tenants() -> impl Iterator<Item = TenantId> {
        (0..1000).map(|n| TenantId::Namespace(format!("team-{n}")))
    }

    #[test]
    fn an_added_shard_moves_tenants_only_to_itself() {
        let mut moved = 0;
        for tenant in tenants() {
            let before = shards_of(&tenant, 8, 2);
            let after = shards_of(&tenant, 9, 2);
            assert_eq!(before.len(), 2);
            for shard in &after {
                assert!(before.contains(shard) || *shard == ShardId(8));
            }
            moved += usize::from(before != after);
        }
        // Expected: 1000 * 2/9 = 222.
        assert!((150..300).contains(&moved), "{moved} of 1000 moved");
    }

    #[test]
    fn tenants_are_distributed_evenly() {
        let mut load = [0_u32; 8];
        for tenant in tenants() {
            for shard in shards_of(&tenant, 8, 2) {
                load[shard.0 as usize] += 1;
            }
        }
        assert!(load.iter().all(|n| (180..320).contains(n)), "{load:?}");
    }

    /// A tenant that breaks both its shards affects only the tenants with the same pair, 1 of 28.
    #[test]
    fn few_tenants_have_the_same_pair_of_shards() {
        let pairs: Vec<Vec<ShardId>> = tenants().map(|tenant| shards_of(&tenant, 8, 2)).collect();
        let same = pairs.iter().filter(|pair| **pair == pairs[0]).count();
        assert!(
            (15..65).contains(&same),
            "{same} of 1000 have the same pair"
        );
        let distinct: BTreeSet<_> = pairs.iter().collect();
        assert_eq!(distinct.len(), 28);
    }

    #[test]
    fn a_tenant_and_a_namespace_with_the_same_name_have_different_weights() {
        let differs = |n: u32| {
            let name = format!("a{n}");
            let tenant = by_weight(&TenantId::Tenant(name.clone()), (0..8).map(ShardId));
            tenant != by_weight(&TenantId::Namespace(name), (0..8).map(ShardId))
        };
        assert!((0..8).all(differs));
    }

    #[test]
    fn the_hash_separates_namespace_and_name() {
        let seeds = |gateway: &GatewayKey| -> Vec<u64> {
            (0..64)
                .map(|port| port_seed(gateway, PortKey::tcp(port)))
                .collect()
        };
        assert_ne!(
            seeds(&GatewayKey::new("a-b", "c")),
            seeds(&GatewayKey::new("a", "b-c"))
        );
    }
}
