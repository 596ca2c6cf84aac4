//! Shards request, renew and replace certificates over real connections.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod common;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime};

use api::ShardId;
use common::{Follower, Operator, pod, wait_for};
use operator_identity::{Authority, Credentials, Identity, LIFETIME};
use rustls_pki_types::CertificateDer;
use tonic::Code;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shard_gets_only_its_own_certificate() {
    let operator = Operator::start(LIFETIME).await;
    let as_shard = |shard| {
        let authority = Arc::clone(&operator.authority);
        let shard = Identity::Shard(ShardId(shard));
        let credentials = Credentials::renewing(authority, shard);
        credentials.unwrap().client_config()
    };
    let anonymous = operator.anonymous();
    let signed = operator
        .sign(Arc::clone(&anonymous), 3, "default-shard-3")
        .await;
    let signed = signed.unwrap();
    let certificate = CertificateDer::from(signed.chain[0].clone());
    assert_eq!(
        Identity::of(&certificate),
        Some(Identity::Shard(ShardId(3)))
    );
    assert_eq!(
        signed.trust,
        [operator.authority.trust_bundle()[0].to_vec()]
    );
    // The certificate is sufficient: the token is not reviewed.
    let reviews = operator.reviewer.reviews.load(Ordering::Relaxed);
    operator.sign(as_shard(3), 3, "").await.unwrap();
    operator.sign(as_shard(3), 3, "forged").await.unwrap();
    assert_eq!(operator.reviewer.reviews.load(Ordering::Relaxed), reviews);

    let denied = async |config: &Arc<_>, token: &str| {
        let signed = operator.sign(Arc::clone(config), 3, token).await;
        let status = signed.unwrap_err();
        assert_eq!(status.code(), Code::PermissionDenied, "{status}");
    };
    denied(&anonymous, "").await;
    denied(&anonymous, "forged").await;
    denied(&anonymous, "default-shard-4").await;
    denied(&anonymous, "shardway-operator-0").await;
    denied(&as_shard(4), "").await;
    denied(&as_shard(4), "default-shard-4").await;
    let replica = operator.credentials.client_config();
    denied(&replica, "").await;
    let other = Authority::generate().unwrap();
    let trust_both = operator.authority.trust_bundle_pem() + &other.trust_bundle_pem();
    let other = Authority::from_pem(&trust_both, &other.key_pem()).unwrap();
    let other_ca = Credentials::renewing(Arc::new(other), Identity::Shard(ShardId(3))).unwrap();
    denied(&other_ca.client_config(), "").await;

    operator.reviewer.down.store(true, Ordering::Relaxed);
    let signed = operator.sign(anonymous, 3, "default-shard-3").await;
    assert_eq!(signed.unwrap_err().code(), Code::Unavailable);
    assert_eq!(operator.signed("token"), 1);
    assert_eq!(operator.signed("certificate"), 2);
    assert_eq!(operator.signed("refused"), 8);
    assert_eq!(operator.signed("failed"), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn renewals_need_no_api_server_and_do_not_interrupt_the_stream() {
    // Half of this lifetime is enough for a renewal on a busy machine.
    let operator = Operator::start(Duration::from_secs(8)).await;
    let folder = pod(3, &operator.authority);
    let shard = Follower::start(3, folder.path(), &[operator.address]);
    wait_for("a ready shard", || {
        shard.status.borrow().ready.then_some(())
    })
    .await;
    operator.reviewer.down.store(true, Ordering::Relaxed);
    let expired = SystemTime::now() + Duration::from_secs(9);
    let first = operator.credentials.not_after();
    let streams = wait_for("renewals after the first certificates expired", || {
        let renewed = operator.signed("certificate") >= 2 && shard.renewed() >= 3;
        let after_expiry = SystemTime::now() > expired && operator.credentials.not_after() > first;
        (renewed && after_expiry).then(|| operator.streams.lock().clone())
    })
    .await;
    assert_eq!(streams.len(), 1, "the stream was not interrupted");
    let expected: Vec<u64> = (1..=streams[0].len() as u64).collect();
    assert_eq!(streams[0], expected, "no message was lost or repeated");
    let more = streams[0].len() + 10;
    wait_for("more messages on the same stream", || {
        (operator.streams.lock()[0].len() > more).then_some(())
    })
    .await;
    assert!(*shard.connected.borrow());
    assert_eq!(operator.signed("token"), 1);
    shard.stop();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shard_with_an_expired_certificate_reconnects_with_its_token() {
    let operator = Operator::start(Duration::from_secs(2)).await;
    let folder = pod(0, &operator.authority);
    let shard = Follower::start(0, folder.path(), &[operator.address]);
    wait_for("a ready shard", || {
        shard.status.borrow().ready.then_some(())
    })
    .await;
    let (authority, address) = operator.stop();
    wait_for("a closed stream", || {
        (!*shard.connected.borrow()).then_some(())
    })
    .await;
    let expired = std::fs::read(folder.path().join("own/certificate.pem")).unwrap();
    let expiry = SystemTime::now() + Duration::from_secs(3);
    wait_for("the expiry of the certificate", || {
        (SystemTime::now() > expiry).then_some(())
    })
    .await;
    assert!(shard.status.borrow().ready, "continues to serve");

    // The API server does not answer at first: the shard tries again.
    let operator = Operator::start_with(authority, address).await;
    operator.reviewer.down.store(true, Ordering::Relaxed);
    wait_for("a failed attempt", || {
        (operator.signed("failed") > 0).then_some(())
    })
    .await;
    assert_eq!(operator.signed("token") + operator.signed("certificate"), 0);
    operator.reviewer.down.store(false, Ordering::Relaxed);
    wait_for("a stream", || shard.connected.borrow().then_some(())).await;
    assert!(operator.signed("token") >= 1);
    let renewed = std::fs::read(folder.path().join("own/certificate.pem")).unwrap();
    assert_ne!(expired, renewed);
    shard.stop();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_shard_uses_the_certificate_on_its_disk() {
    use std::os::unix::fs::PermissionsExt;
    let operator = Operator::start(LIFETIME).await;
    let folder = pod(1, &operator.authority);
    let shard = Follower::start(1, folder.path(), &[operator.address]);
    wait_for("a ready shard", || {
        shard.status.borrow().ready.then_some(())
    })
    .await;
    shard.stop();
    let certificate = folder.path().join("own/certificate.pem");
    let mode = std::fs::metadata(&certificate)
        .unwrap()
        .permissions()
        .mode();
    assert_eq!(mode & 0o777, 0o600);

    // Without a token, a trust bundle and a token review.
    operator.reviewer.down.store(true, Ordering::Relaxed);
    std::fs::remove_file(folder.path().join("token")).unwrap();
    std::fs::remove_file(folder.path().join("ca.pem")).unwrap();
    let shard = Follower::start(1, folder.path(), &[operator.address]);
    wait_for("a ready shard", || {
        shard.status.borrow().ready.then_some(())
    })
    .await;
    assert_eq!((shard.renewed(), operator.signed("certificate")), (0, 0));
    shard.stop();

    // A truncated certificate is replaced.
    let truncated = &std::fs::read(&certificate).unwrap()[..300];
    std::fs::write(&certificate, truncated).unwrap();
    std::fs::write(folder.path().join("token"), "default-shard-1").unwrap();
    operator.reviewer.down.store(false, Ordering::Relaxed);
    let shard = Follower::start(1, folder.path(), &[operator.address]);
    wait_for("a ready shard", || {
        shard.status.borrow().ready.then_some(())
    })
    .await;
    assert_eq!(operator.signed("token"), 2);
    shard.stop();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shard_accepts_a_new_ca_with_its_token() {
    let operator = Operator::start(LIFETIME).await;
    let folder = pod(2, &operator.authority);
    let shard = Follower::start(2, folder.path(), &[operator.address]);
    wait_for("a ready shard", || {
        shard.status.borrow().ready.then_some(())
    })
    .await;
    let (_, address) = operator.stop();
    let other = Arc::new(Authority::generate().unwrap());
    let operator = Operator::start_with(Arc::clone(&other), address).await;
    // The kubelet updates the mounted ConfigMap with a delay.
    std::fs::write(folder.path().join("ca.pem"), other.trust_bundle_pem()).unwrap();
    wait_for("a stream", || {
        let streams = operator.streams.lock();
        let any = streams.iter().any(|revisions| !revisions.is_empty());
        any.then_some(())
    })
    .await;
    assert_eq!(operator.signed("token"), 1);
    shard.stop();
}
