//! Service account tokens, and the shards that they belong to.

use api::{PoolNumber, ShardId};

/// The subject of a service account token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenOwner {
    /// User name of the service account: `system:serviceaccount:NAMESPACE:NAME`.
    pub account: String,
    /// The pod that the token is bound to.
    pub pod: Option<String>,
}

/// A token was not accepted.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReviewError {
    /// The API server did not answer. The client can try again.
    #[error("send the TokenReview to the API server")]
    Unavailable(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The token is invalid, has expired, or has another audience.
    #[error("token rejected: {0}")]
    Rejected(String),
}

/// Verifies service account tokens.
#[tonic::async_trait]
pub trait TokenReviewer: Send + Sync + 'static {
    /// Verifies a token for the audience `shardway.dev` and returns its subject.
    ///
    /// # Errors
    /// [`ReviewError`].
    async fn review(&self, token: &str) -> Result<TokenOwner, ReviewError>;
}

/// Identifies the pods that are shards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShardPods {
    /// User name of their service account: `system:serviceaccount:NAMESPACE:NAME`.
    pub account: String,
    /// Name of the main pool: pod `POOL-shard-N` is shard N.
    pub pool: String,
}

impl ShardPods {
    /// Returns the shard that `owner` is. The pod decides, because all shards have the same service account.
    ///
    /// `number_of` returns the number of an additional pool. A pod cannot be a shard of another pool than that in its name.
    pub fn shard(
        &self,
        owner: &TokenOwner,
        number_of: impl Fn(&str) -> Option<PoolNumber>,
    ) -> Option<ShardId> {
        if owner.account != self.account {
            return None;
        }
        let (pool, digits) = owner.pod.as_deref()?.rsplit_once("-shard-")?;
        let number = if pool == self.pool {
            PoolNumber::MAIN
        } else {
            number_of(pool)?
        };
        let shard = ShardId(digits.parse().ok()?);
        // A StatefulSet writes ordinals without a sign and without leading zeros.
        (shard.0.to_string() == digits && shard.pool() == number).then_some(shard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_is_a_pod_of_the_pool_with_the_service_account_of_shards() {
        let account = "system:serviceaccount:shardway-system:shardway-shard";
        let pods = ShardPods {
            account: account.into(),
            pool: "default".into(),
        };
        let check = |account: &str, pod: Option<&str>, expected: Option<u32>| {
            let owner = TokenOwner {
                account: account.into(),
                pod: pod.map(str::to_owned),
            };
            let number_of = |pool: &str| (pool == "internal").then_some(PoolNumber(2));
            assert_eq!(
                pods.shard(&owner, number_of),
                expected.map(ShardId),
                "{owner:?}"
            );
        };
        check(account, Some("default-shard-0"), Some(0));
        check(account, Some("default-shard-12"), Some(12));
        check(account, Some("internal-shard-2001"), Some(2001));
        for pod in [
            "default-shard-2001",
            "internal-shard-1",
            "internal-shard-1001",
            "other-shard-2001",
            "default-shard-",
            "default-shard-+1",
            "default-shard-01",
            "default-shard-1-2",
            "other-shard-1",
            "default-2-shard-1",
            "shardway-operator-0",
        ] {
            check(account, Some(pod), None);
        }
        check(account, None, None);
        let other_namespace = "system:serviceaccount:team:shardway-shard";
        check(other_namespace, Some("default-shard-0"), None);
        let other_account = "system:serviceaccount:shardway-system:default";
        check(other_account, Some("default-shard-0"), None);
    }
}
