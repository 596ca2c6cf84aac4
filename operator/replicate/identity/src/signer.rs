//! The gRPC service that signs certificates for shards.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use api::{PoolNumber, ShardId, TokenBucket};
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::{Chain, names};
use api_wire::identity::certificates_server::{Certificates, CertificatesServer};
use api_wire::identity::{SignRequest, SignResponse};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use crate::{
    Authority, ConnectionInfo, Identity, IdentityError, Remote, ReviewError, ShardPods, TokenOwner,
    TokenReviewer,
};

/// Largest request in bytes: a token of a few KiB and a certificate signing request.
const REQUEST_BYTES_MAX: usize = 64 * 1024;
/// Concurrent token reviews.
const REVIEWS_MAX: usize = 16;
/// Timeout of one token review. It can wait 15 s in a queue of the API server, and must end before
/// the connection of a client without a certificate is closed after 30 s.
const REVIEW_TIMEOUT: Duration = Duration::from_secs(25);

/// Signs certificates for shards. Clones share their state.
#[derive(Clone)]
pub struct Signer(Arc<Inner>);

struct Inner {
    authority: Arc<Authority>,
    reviewer: Arc<dyn TokenReviewer>,
    pods: ShardPods,
    /// Without it, only the shards of the main pool get certificates.
    pool_numbers: OnceLock<PoolNumbers>,
    reviews: Semaphore,
    /// Limits requests with a token. Each of them is a request to the API server.
    token_limit: Mutex<TokenBucket>,
    /// Limits requests with a certificate. This limit is separate, so that clients without a certificate cannot block
    /// renewals.
    renewal_limit: Mutex<TokenBucket>,
    /// The times of both limits are relative to this instant.
    started: Instant,
    counts: Counts,
}

#[derive(Default)]
struct Counts {
    token: AtomicU64,
    certificate: AtomicU64,
    refused: AtomicU64,
    limited: AtomicU64,
    failed: AtomicU64,
}

impl Signer {
    /// Creates a signer that accepts tokens of the pods in `pods`, and certificates of `authority`.
    pub fn new(
        authority: Arc<Authority>,
        reviewer: Arc<dyn TokenReviewer>,
        pods: ShardPods,
    ) -> Self {
        Self(Arc::new(Inner {
            authority,
            reviewer,
            pods,
            pool_numbers: OnceLock::new(),
            reviews: Semaphore::new(REVIEWS_MAX),
            token_limit: Mutex::new(TokenBucket::new(20.0, 200.0, Duration::ZERO)),
            renewal_limit: Mutex::new(TokenBucket::new(100.0, 1000.0, Duration::ZERO)),
            started: Instant::now(),
            counts: Counts::default(),
        }))
    }

    /// Lets the shards of additional pools get certificates. `number_of` returns the committed number
    /// of such a pool. Only the first call has an effect.
    pub fn set_pool_numbers(
        &self,
        number_of: impl Fn(&str) -> Option<PoolNumber> + Send + Sync + 'static,
    ) {
        let _ = self.0.pool_numbers.set(Box::new(number_of));
    }

    /// The gRPC service. Serve it on the connections of [`incoming`](crate::incoming).
    pub fn service(&self) -> CertificatesServer<Self> {
        CertificatesServer::new(self.clone()).max_decoding_message_size(REQUEST_BYTES_MAX)
    }

    /// Counts of requests by result.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.0) as Arc<dyn Source>
    }
}

#[tonic::async_trait]
impl Certificates for Signer {
    async fn sign(&self, request: Request<SignRequest>) -> Result<Response<SignResponse>, Status> {
        let remote = ConnectionInfo::of(&request).remote;
        let request = request.into_inner();
        let shard = ShardId(request.shard);
        let signed = self.0.sign(remote, request).await;
        let counts = &self.0.counts;
        let (count, result) = match &signed {
            Ok((_, Proof::Certificate)) => (&counts.certificate, "certificate"),
            Ok((_, Proof::Token)) => (&counts.token, "token"),
            Err(SignError::Denied(_)) => (&counts.refused, "refused"),
            Err(SignError::RateLimited) => (&counts.limited, "limited"),
            Err(SignError::Review(_) | SignError::Issue(_)) => (&counts.failed, "failed"),
        };
        let before = count.fetch_add(1, Ordering::Relaxed);
        match signed {
            Ok((response, _)) => {
                tracing::info!(%shard, proof = result, "certificate signed");
                Ok(Response::new(response))
            }
            Err(error) => {
                // Limits the log: a client can repeat the request without end.
                if before < 10 || before.is_power_of_two() {
                    tracing::warn!(%shard, result, error = %Chain(&error), "certificate not signed");
                }
                Err(error.into())
            }
        }
    }
}

type PoolNumbers = Box<dyn Fn(&str) -> Option<PoolNumber> + Send + Sync>;

/// How a shard proved its identity.
enum Proof {
    Certificate,
    Token,
}

#[derive(Debug, thiserror::Error)]
enum SignError {
    #[error("{0}")]
    Denied(String),
    #[error("too many requests for certificates")]
    RateLimited,
    #[error("review the token")]
    Review(#[source] ReviewError),
    #[error("sign the certificate")]
    Issue(#[source] IdentityError),
}

impl From<SignError> for Status {
    fn from(error: SignError) -> Self {
        let text = Chain(&error).to_string();
        match error {
            SignError::Denied(_) => Self::permission_denied(text),
            SignError::RateLimited => Self::resource_exhausted(text),
            SignError::Review(_) => Self::unavailable(text),
            SignError::Issue(IdentityError::Request(_)) => Self::invalid_argument(text),
            SignError::Issue(_) => Self::internal(text),
        }
    }
}

impl Inner {
    async fn sign(
        &self,
        remote: Remote,
        request: SignRequest,
    ) -> Result<(SignResponse, Proof), SignError> {
        let shard = ShardId(request.shard);
        let proof = self.authenticate(remote, shard, &request.token).await?;
        let signed = self
            .authority
            .sign_request(&request.request, Identity::Shard(shard))
            .map_err(SignError::Issue)?;
        let trust_bundle = self.authority.trust_bundle();
        let response = SignResponse {
            chain: vec![signed.to_vec()],
            trust: trust_bundle.iter().map(|ca| ca.to_vec()).collect(),
        };
        Ok((response, proof))
    }

    /// Checks that the client is `shard`. A plaintext connection is not a proof: a certificate would outlive it.
    async fn authenticate(
        &self,
        remote: Remote,
        shard: ShardId,
        token: &str,
    ) -> Result<Proof, SignError> {
        let admit = |limit: &Mutex<TokenBucket>| {
            let admitted = limit.lock().try_take(self.started.elapsed());
            admitted.then_some(()).ok_or(SignError::RateLimited)
        };
        if remote.identity() == Some(Identity::Shard(shard)) {
            admit(&self.renewal_limit)?;
            return Ok(Proof::Certificate);
        }
        if token.is_empty() {
            return Err(SignError::Denied(format!(
                "the request has neither a token nor a valid client certificate of {shard}"
            )));
        }
        admit(&self.token_limit)?;
        let owner = tokio::time::timeout(REVIEW_TIMEOUT, self.review(token))
            .await
            .unwrap_or_else(|elapsed| Err(ReviewError::Unavailable(elapsed.into())))
            .map_err(|error| match error {
                ReviewError::Rejected(_) => SignError::Denied(error.to_string()),
                ReviewError::Unavailable(_) => SignError::Review(error),
            })?;
        let number_of = |pool: &str| self.pool_numbers.get()?(pool);
        if self.pods.shard(&owner, number_of) == Some(shard) {
            return Ok(Proof::Token);
        }
        let pod = owner.pod.as_deref().unwrap_or("no pod");
        Err(SignError::Denied(format!(
            "the token belongs to {pod} with service account {}, not to {shard}",
            owner.account
        )))
    }

    async fn review(&self, token: &str) -> Result<TokenOwner, ReviewError> {
        let permit = self.reviews.acquire().await;
        let _permit = permit.map_err(|closed| ReviewError::Unavailable(closed.into()))?;
        self.reviewer.review(token).await
    }
}

impl Source for Inner {
    fn collect(&self, sink: &mut dyn Sink) {
        let counts = &self.counts;
        for (result, count) in [
            ("token", &counts.token),
            ("certificate", &counts.certificate),
            ("refused", &counts.refused),
            ("limited", &counts.limited),
            ("failed", &counts.failed),
        ] {
            let count = count.load(Ordering::Relaxed);
            sink.counter(names::CERTIFICATES_SIGNED, &[("result", result)], count);
        }
    }
}

#[cfg(test)]
mod tests;
