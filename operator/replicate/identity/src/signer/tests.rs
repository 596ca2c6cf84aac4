#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::time::SystemTime;

use rcgen::{CertificateParams, KeyPair};

use super::*;

const SHARD: ShardId = ShardId(5);

/// Accepts every token as the token of shard 5.
struct AcceptAll;

#[tonic::async_trait]
impl TokenReviewer for AcceptAll {
    async fn review(&self, _: &str) -> Result<TokenOwner, ReviewError> {
        Ok(TokenOwner {
            account: "shards".into(),
            pod: Some("p-shard-5".into()),
        })
    }
}

fn signer() -> Signer {
    let pods = ShardPods {
        account: "shards".into(),
        pool: "p".into(),
    };
    let authority = Arc::new(Authority::generate().unwrap());
    Signer::new(authority, Arc::new(AcceptAll), pods)
}

/// Requests a certificate for shard 5.
async fn sign(signer: &Signer, remote: Remote, token: &str) -> Result<(), tonic::Code> {
    let key = KeyPair::generate().unwrap();
    let csr = CertificateParams::default().serialize_request(&key);
    let mut request = Request::new(SignRequest {
        shard: SHARD.0,
        request: csr.unwrap().der().to_vec(),
        token: token.into(),
    });
    request.extensions_mut().insert(ConnectionInfo {
        remote,
        address: None,
    });
    let signed = signer.sign(request).await;
    signed.map(|_| ()).map_err(|status| status.code())
}

fn with_certificate(not_after: SystemTime) -> Remote {
    Remote::Authenticated {
        identity: Identity::Shard(SHARD),
        not_after,
    }
}

#[tokio::test]
async fn the_limit_for_tokens_does_not_block_renewals() {
    let signer = signer();
    let in_an_hour = Duration::from_secs(3600);
    while signer.0.token_limit.lock().try_take(in_an_hour) {}
    let limited = Err(tonic::Code::ResourceExhausted);
    assert_eq!(sign(&signer, Remote::Anonymous, "t").await, limited);
    let valid = with_certificate(SystemTime::now() + Duration::from_secs(60));
    assert_eq!(sign(&signer, valid, "").await, Ok(()));
    assert_eq!(signer.0.counts.limited.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn an_expired_certificate_or_a_plaintext_connection_is_not_a_proof() {
    let signer = signer();
    let denied = Err(tonic::Code::PermissionDenied);
    let expired = with_certificate(SystemTime::now() - Duration::from_secs(1));
    assert_eq!(sign(&signer, expired, "").await, denied);
    assert_eq!(sign(&signer, expired, "t").await, Ok(()));
    assert_eq!(sign(&signer, Remote::Plaintext, "").await, denied);
}
