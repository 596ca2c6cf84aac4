//! Service account tokens, and the shards that they belong to.

use api::ShardId;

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
    /// Name of the pool: pod `POOL-shard-N` is shard N.
    pub pool: String,
}

impl ShardPods {
    /// Returns the shard that `owner` is. The pod decides, because all shards have the same service account.
    pub fn shard(&self, owner: &TokenOwner) -> Option<ShardId> {
        if owner.account != self.account {
            return None;
        }
        let rest = owner.pod.as_deref()?.strip_prefix(self.pool.as_str())?;
        let digits = rest.strip_prefix("-shard-")?;
        let ordinal: u32 = digits.parse().ok()?;
        // A StatefulSet writes ordinals without a sign and without leading zeros.
        (ordinal.to_string() == digits).then_some(ShardId(ordinal))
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
            assert_eq!(pods.shard(&owner), expected.map(ShardId), "{owner:?}");
        };
        check(account, Some("default-shard-0"), Some(0));
        check(account, Some("default-shard-12"), Some(12));
        for pod in [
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
