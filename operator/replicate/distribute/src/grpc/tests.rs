#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::sync::Arc;

use std::net::SocketAddr;

use api_wire::delivery::Hello;
use api_wire::delivery::delivery_client::DeliveryClient;
use api_wire::identity::SignRequest;
use api_wire::identity::certificates_client::CertificatesClient;
use hyper_util::rt::TokioIo;
use operator_identity::{Authority, Connection, ReviewError, ShardPods, TokenOwner, TokenReviewer};
use tokio::net::TcpStream;
use tonic::Code;
use tonic::transport::{Channel, Endpoint};

use super::*;

struct Refuses;

#[tonic::async_trait]
impl TokenReviewer for Refuses {
    async fn review(&self, _: &str) -> Result<TokenOwner, ReviewError> {
        Err(ReviewError::Rejected("test".into()))
    }
}

/// Serves streams on a free port.
async fn served(tls: Option<StreamTls>) -> SocketAddr {
    let config = crate::Config {
        prepare_deadline: Duration::from_millis(500),
    };
    let (activate, activations) = mpsc::channel(1);
    let (reports, reported) = mpsc::channel(1);
    let distributor = crate::start(config, Arc::default(), activate, reports);
    api_telemetry::task::spawn("receivers", async move {
        let _open = (activations, reported);
        std::future::pending::<()>().await;
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    api_telemetry::task::spawn("streams", serve(distributor, listener, tls));
    address
}

async fn channel(address: SocketAddr, tls: Option<Credentials>) -> Channel {
    let connector = tower::service_fn(move |_| {
        let tls = tls.clone();
        async move {
            let stream = TcpStream::connect(address).await?;
            let connection = match tls {
                Some(credentials) => credentials.connect(stream).await?,
                None => Connection::plaintext(stream),
            };
            Ok::<_, std::io::Error>(TokioIo::new(connection))
        }
    });
    let endpoint = Endpoint::from_static("http://operator");
    endpoint.connect_with_connector(connector).await.unwrap()
}

/// Opens a stream as a shard.
async fn subscribe(channel: Channel, shard: u32) -> Result<(), Code> {
    let (out, messages) = mpsc::channel(1);
    let hello = from_shard::Message::Hello(Hello {
        shard,
        ..Hello::default()
    });
    let hello = FromShard {
        message: Some(hello),
    };
    out.send(hello).await.unwrap();
    let mut client = DeliveryClient::new(channel);
    let opened = client.subscribe(ReceiverStream::new(messages));
    let opened = tokio::time::timeout(Duration::from_secs(20), opened).await;
    opened.unwrap().map(|_| ()).map_err(|status| status.code())
}

async fn sign(channel: Channel) -> Code {
    let request = SignRequest {
        shard: 2,
        ..SignRequest::default()
    };
    let answer = CertificatesClient::new(channel).sign(request).await;
    answer.unwrap_err().code()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_needs_the_certificate_of_its_shard() {
    let authority = Arc::new(Authority::generate().unwrap());
    let of = |identity| Credentials::renewing(Arc::clone(&authority), identity).unwrap();
    let shard = |number| of(Identity::Shard(ShardId(number)));
    let pods = ShardPods {
        account: "shards".into(),
        pool: "default".into(),
    };
    let operator = Identity::Operator(0);
    let signer = Signer::new(Arc::clone(&authority), Arc::new(Refuses), pods);
    let tls = StreamTls {
        credentials: of(operator),
        signer: Some(signer),
    };
    let address = served(Some(tls)).await;
    let refused = Err(Code::PermissionDenied);
    let open = async |tls, number| subscribe(channel(address, Some(tls)).await, number).await;
    assert_eq!(open(shard(2), 2).await, Ok(()));
    assert_eq!(open(shard(3), 2).await, refused);
    assert_eq!(open(of(operator), 2).await, refused);
    let code = sign(channel(address, Some(shard(3))).await).await;
    assert_eq!(code, Code::PermissionDenied);
    // The shard is authorized, but its request is not valid.
    let code = sign(channel(address, Some(shard(2))).await).await;
    assert_eq!(code, Code::InvalidArgument);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_signer_no_certificate_is_signed() {
    let authority = Arc::new(Authority::generate().unwrap());
    let of = |identity| Credentials::renewing(Arc::clone(&authority), identity).unwrap();
    let tls = StreamTls {
        credentials: of(Identity::Operator(0)),
        signer: None,
    };
    let address = served(Some(tls)).await;
    let one = of(Identity::Shard(ShardId(1)));
    let open = async |number| subscribe(channel(address, Some(one.clone())).await, number).await;
    assert_eq!(open(1).await, Ok(()));
    assert_eq!(open(0).await, Err(Code::PermissionDenied));
    let code = sign(channel(address, Some(one.clone())).await).await;
    assert_eq!(code, Code::Unimplemented);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_tls_every_caller_is_accepted() {
    let address = served(None).await;
    assert_eq!(subscribe(channel(address, None).await, 7).await, Ok(()));
    assert_eq!(
        sign(channel(address, None).await).await,
        Code::Unimplemented
    );
}
