#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use api::ShardId;
use rustls::time_provider::TimeProvider;
use rustls_pki_types::UnixTime;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

/// Performs a handshake, sends a byte to the client, and returns the identity of the client and of the server.
async fn handshake(
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
) -> io::Result<(Option<Identity>, Option<Identity>)> {
    let (near, far) = tokio::io::duplex(64 * 1024);
    let server = async {
        let mut stream = TlsAcceptor::from(server).accept(far).await?;
        stream.write_all(b"!").await?;
        stream.flush().await?;
        let certificates = stream.get_ref().1.peer_certificates();
        io::Result::Ok(certificates.and_then(|chain| Identity::of(&chain[0])))
    };
    let client = async {
        let name = OPERATOR_NAME.try_into().unwrap();
        let mut stream = TlsConnector::from(client).connect(name, near).await?;
        // With TLS 1.3, only the first byte shows that the server accepted the client's certificate.
        stream.read_u8().await?;
        let certificates = stream.get_ref().1.peer_certificates();
        io::Result::Ok(certificates.and_then(|chain| Identity::of(&chain[0])))
    };
    let (client, server) = tokio::join!(server, client);
    Ok((client?, server?))
}

async fn connect(
    server: &Credentials,
    client: &Credentials,
) -> io::Result<(Option<Identity>, Option<Identity>)> {
    let server = Arc::clone(&server.current().server_for_replicas);
    handshake(server, client.client_config()).await
}

#[tokio::test]
async fn replicas_accept_only_replicas_of_the_same_ca() {
    let authority = Arc::new(Authority::generate().unwrap());
    let credentials = |identity| Credentials::renewing(Arc::clone(&authority), identity).unwrap();
    let (zero, one) = (Identity::Operator(0), Identity::Operator(1));
    let (server, client) = (credentials(zero), credentials(one));
    let identities = connect(&server, &client).await.unwrap();
    assert_eq!(identities, (Some(one), Some(zero)));

    let shard = credentials(Identity::Shard(ShardId(0)));
    assert!(connect(&server, &shard).await.is_err());
    assert!(connect(&shard, &client).await.is_err());
    let other = Arc::new(Authority::generate().unwrap());
    let other = Credentials::renewing(other, one).unwrap();
    assert!(connect(&server, &other).await.is_err());
    assert!(connect(&other, &client).await.is_err());
}

/// A clock that always shows the same time.
#[derive(Debug)]
struct FixedClock(SystemTime);

impl TimeProvider for FixedClock {
    fn current_time(&self) -> Option<UnixTime> {
        let since_epoch = self.0.duration_since(UNIX_EPOCH).ok()?;
        Some(UnixTime::since_unix_epoch(since_epoch))
    }
}

#[tokio::test]
async fn a_certificate_is_renewed_before_it_expires() {
    let authority = Authority::generate().unwrap();
    let authority = Arc::new(authority.with_lifetime(Duration::from_secs(4)));
    let start = std::time::Instant::now();
    let credentials = Credentials::renewing(authority, Identity::Operator(0)).unwrap();
    let first = credentials.current();
    while Arc::ptr_eq(&first, &credentials.current()) {
        assert!(start.elapsed() < Duration::from_secs(20), "not renewed");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(start.elapsed() >= Duration::from_millis(1500), "too early");
    assert!(credentials.not_after() > first.not_after);

    // On the real clock, the certificate can expire before the handshake ends.
    let renewed = credentials.current();
    let clock = Arc::new(FixedClock(renewed.not_after - Duration::from_secs(1)));
    let mut server = ServerConfig::clone(&renewed.server_for_replicas);
    let mut client = ClientConfig::clone(&renewed.client);
    server.time_provider = Arc::<FixedClock>::clone(&clock);
    client.time_provider = clock;
    let (client, _) = handshake(Arc::new(server), Arc::new(client)).await.unwrap();
    assert_eq!(client, Some(Identity::Operator(0)));
}

#[tokio::test(start_paused = true)]
async fn a_certificate_is_renewed_soon_after_the_clock_steps_back() {
    let (authority, identity) = (
        Arc::new(Authority::generate().unwrap()),
        Identity::Operator(0),
    );
    let credentials = Credentials::renewing(Arc::clone(&authority), identity).unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    let mut ahead = Current::issue(&authority, identity).unwrap();
    ahead.issued_at += Duration::from_hours(2);
    *credentials.0.current.write() = Arc::new(ahead);
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!(credentials.0.renewals.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn a_ca_is_rotated_without_an_interruption() {
    let (old, new) = (
        Authority::generate().unwrap(),
        Authority::generate().unwrap(),
    );
    let trust_both = |signer: &Authority| {
        let trust_bundle = old.trust_bundle_pem() + &new.trust_bundle_pem();
        Authority::from_pem(&trust_bundle, &signer.key_pem()).unwrap()
    };
    let trust_one =
        |ca: &Authority| Authority::from_pem(&ca.trust_bundle_pem(), &ca.key_pem()).unwrap();
    let (one, two) = (Arc::new(trust_one(&old)), Arc::new(trust_one(&old)));
    let credentials = |authority: &Arc<Authority>| {
        Credentials::renewing(Arc::clone(authority), Identity::Operator(0)).unwrap()
    };
    let (first, second) = (credentials(&one), credentials(&two));
    let replace = async |authority: &Authority, credentials: &Credentials, next: Authority| {
        let before = credentials.current();
        authority.replace(&next);
        tokio::time::timeout(Duration::from_secs(60), async {
            while Arc::ptr_eq(&before, &credentials.current()) {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        })
        .await
        .unwrap();
        connect(&first, &second).await.unwrap();
        connect(&second, &first).await.unwrap();
    };
    replace(&one, &first, trust_both(&old)).await;
    replace(&two, &second, trust_both(&old)).await;
    replace(&one, &first, trust_both(&new)).await;
    replace(&two, &second, trust_both(&new)).await;
    replace(&one, &first, trust_one(&new)).await;
    replace(&two, &second, trust_one(&new)).await;

    let before = first.current();
    one.replace(&trust_one(&new));
    tokio::task::yield_now().await;
    let after = first.current();
    assert!(Arc::ptr_eq(&before, &after), "the CA did not change");
}

fn issue(authority: &Authority, identity: Identity) -> CertificateDer<'static> {
    authority.issue(identity).unwrap().cert.der().clone()
}

#[tokio::test]
async fn a_shard_with_an_expired_certificate_can_connect_but_is_not_authenticated() {
    let authority = Authority::generate().unwrap();
    let expired = Authority::from_pem(&authority.trust_bundle_pem(), &authority.key_pem()).unwrap();
    let expired = Arc::new(expired.with_lifetime(Duration::ZERO));
    let shard = Identity::Shard(ShardId(3));
    let server = Credentials::renewing(Arc::new(authority), Identity::Operator(0)).unwrap();
    let current = server.current();
    let client = Current::issue(&expired, shard).unwrap();
    let identities = handshake(Arc::clone(&current.server_for_shards), client.client).await;
    assert_eq!(identities.unwrap().0, Some(shard), "not verified");
    assert!(connect(&server, &server).await.is_ok());

    let chain = [issue(&expired, shard)];
    // The times in a certificate have a resolution of one second.
    let start = std::time::Instant::now();
    let error = loop {
        match current.shard_verifier.authenticate(&chain) {
            Err(error) => break error.to_string(),
            Ok(_) => assert!(start.elapsed() < Duration::from_secs(60), "not expired"),
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    assert!(error.contains("xpired"), "{error}");
    let other_ca = [issue(&Authority::generate().unwrap(), shard)];
    assert!(current.shard_verifier.authenticate(&other_ca).is_err());
    assert!(current.shard_verifier.authenticate(&[]).is_err());
}
