#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::sync::Arc;

use api_snapshot::EntrySet;
use api_wire::delivery::delivery_server::{Delivery, DeliveryServer};
use api_wire::delivery::{ToShard, from_shard, to_shard};
use tokio::net::TcpListener;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status};

use super::*;
use crate::shard::tests::{FakePlane, delta, rule, text, web};

const SHORT: Duration = Duration::from_millis(200);
const HOUR: Duration = Duration::from_secs(3600);

/// An operator that sends fixed messages and forwards all answers.
struct FakeOperator {
    messages: Vec<to_shard::Message>,
    received: mpsc::Sender<FromShard>,
}

#[tonic::async_trait]
impl Delivery for FakeOperator {
    type SubscribeStream = ReceiverStream<Result<ToShard, Status>>;

    async fn probe(
        &self,
        _: Request<api_wire::delivery::ProbeRequest>,
    ) -> Result<Response<api_wire::delivery::Heartbeat>, Status> {
        Err(Status::unimplemented("as in older versions"))
    }

    async fn subscribe(
        &self,
        request: Request<tonic::Streaming<FromShard>>,
    ) -> Result<Response<Self::SubscribeStream>, Status> {
        let (out, messages) = mpsc::channel(1024);
        for message in self.messages.clone() {
            let message = ToShard {
                message: Some(message),
                traceparent: String::new(),
            };
            out.send(Ok(message)).await.unwrap();
        }
        let (mut answers, received) = (request.into_inner(), self.received.clone());
        api_telemetry::task::spawn("fake operator", async move {
            let _open = out;
            while let Ok(Some(answer)) = answers.message().await {
                received.send(answer).await.unwrap();
            }
        });
        Ok(Response::new(ReceiverStream::new(messages)))
    }
}

/// Serves an operator on a free port.
async fn serve(operator: FakeOperator) -> (SocketAddr, tokio::task::JoinHandle<impl Send + use<>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let server = tonic::transport::Server::builder().add_service(DeliveryServer::new(operator));
    let incoming = TcpListenerStream::new(listener);
    let server = api_telemetry::task::spawn("server", server.serve_with_incoming(incoming));
    (address, server)
}

/// Starts shard 0 with these operators. The first one has `sync_within` to send its complete state.
fn start(
    operators: Vec<SocketAddr>,
    sync_within: Duration,
) -> (
    tokio::task::JoinHandle<Option<()>>,
    watch::Receiver<ShardStatus>,
) {
    let plane = Arc::new(FakePlane::default());
    let shard = Shard::new(Arc::clone(&plane));
    let (status, seen) = watch::channel(ShardStatus::default());
    let (connected, _open) = watch::channel(false);
    let config = ClientConfig {
        network: None,
        shard: 0,
        operators: operators.iter().map(ToString::to_string).collect(),
        admin: "[::]:7002".parse().unwrap(),
        tls: None,
    };
    let client = Client {
        answers: watch::Sender::default(),
        shard,
        writer: None,
        plane,
        status,
        lost: VecDeque::new(),
        synced: false,
        heartbeat: watch::Sender::default(),
        current_at: None,
    };
    let timeout = Backoff::new(sync_within, HOUR);
    let client = reconnect(config, client, connected, timeout);
    (api_telemetry::task::spawn("client", client), seen)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_shard_reports_that_it_is_busy_before_it_prepares_a_large_delta() {
    let ops: Vec<_> = (0..1500).map(|n| rule(&format!("r{n}"))).collect();
    let large = delta(&mut EntrySet::default(), (0, 2), &ops, false);
    let activate = delivery::Activate {
        gateway: Some((&web()).into()),
        revision: 2,
    };
    let (received, mut answers) = mpsc::channel(1024);
    let operator = FakeOperator {
        messages: vec![
            to_shard::Message::Welcome(delivery::Welcome { epoch: 7 }),
            to_shard::Message::Prepare(large),
            to_shard::Message::Activate(activate),
            to_shard::Message::Synced(delivery::Synced { revision: 2 }),
        ],
        received,
    };
    let (address, server) = serve(operator).await;
    let (client, mut seen) = start(vec![address], HOUR);
    let mut texts = Vec::new();
    while texts.len() < 4 {
        let answer = tokio::time::timeout(Duration::from_secs(20), answers.recv());
        let text = text(&answer.await.unwrap().unwrap());
        if text != "load" {
            texts.push(text);
        }
    }
    let expected = ["hello", "busy 2 600 ms", "prepared 2", "acknowledged 2"];
    assert_eq!(texts, expected);
    let ready = tokio::time::timeout(Duration::from_secs(20), seen.wait_for(|s| s.ready));
    ready.await.unwrap().unwrap();
    client.abort();
    server.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_shard_leaves_an_operator_that_does_not_send_its_complete_state() {
    let (received, mut answers) = mpsc::channel(1024);
    let operator = |messages| FakeOperator {
        messages,
        received: received.clone(),
    };
    let welcome = to_shard::Message::Welcome(delivery::Welcome { epoch: 7 });
    let synced = to_shard::Message::Synced(delivery::Synced { revision: 2 });
    let (one, first) = serve(operator(vec![welcome.clone()])).await;
    let (two, second) = serve(operator(vec![welcome.clone()])).await;
    // Neither sends its complete state: the shard alternates between them and is not ready.
    let (client, seen) = start(vec![one, two], SHORT);
    let mut hellos = Vec::new();
    while hellos.len() < 3 {
        let answer = tokio::time::timeout(Duration::from_secs(20), answers.recv());
        let answer = answer.await.unwrap().unwrap();
        if let Some(from_shard::Message::Hello(hello)) = answer.message {
            hellos.push(hello.admin);
        }
    }
    // The admin endpoint has the local address of the connection.
    assert_eq!(hellos, ["127.0.0.1:7002"; 3]);
    assert!(!seen.borrow().ready);
    client.abort();

    let (three, third) = serve(operator(vec![welcome, synced])).await;
    let (client, mut seen) = start(vec![one, two, three], SHORT);
    let ready = tokio::time::timeout(Duration::from_secs(20), seen.wait_for(|s| s.ready));
    ready.await.unwrap().unwrap();
    client.abort();
    for server in [first, second, third] {
        server.abort();
    }
}

#[tokio::test(start_paused = true)]
async fn the_load_is_reported_while_a_change_waits_for_a_worker() {
    let (answers, mut sent) = mpsc::channel(16);
    let work = tokio::time::sleep(Duration::from_millis(6500));
    let plane = FakePlane::default();
    reporting_load(work, &plane, None, &answers).await;
    let reports = std::iter::from_fn(|| sent.try_recv().ok());
    let texts: Vec<_> = reports.map(|report| text(&report)).collect();
    assert_eq!(texts, ["load"; 6]);
}
