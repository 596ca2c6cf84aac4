//! The gRPC service: authorization of shards, and one task for each stream.

use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::ShardId;
use api_wire::MESSAGE_BYTES_MAX;
use api_wire::delivery::delivery_server::{Delivery, DeliveryServer};
use api_wire::delivery::{FromShard, Heartbeat, ProbeRequest, ToShard, from_shard};
use futures::{Stream, StreamExt};
use operator_identity::{ConnectionInfo, Credentials, Identity, Signer, incoming};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Server;
use tonic::{Request, Response, Status, Streaming};

use crate::distributor::{Distributor, Input};

/// Time limit for a shard's first message.
const HELLO_WITHIN: Duration = Duration::from_secs(10);
/// Message batches that wait for a shard. One more closes its stream, so that it connects again and receives the difference.
const BATCHES_MAX: usize = 1024;

/// Mutual TLS for the delta streams.
#[derive(Clone)]
pub struct StreamTls {
    /// The operator's certificate and the CAs that it trusts.
    pub credentials: Credentials,
    /// Signs certificates for shards; `None` if shards read theirs from files.
    pub signer: Option<Signer>,
}

/// Serves delta streams on a bound socket, and certificates for shards if `tls` has a signer. Runs until the process ends.
///
/// A client can connect without a certificate; each request checks the identity that it needs. Without `tls`, a client can
/// act as any shard: use this only on a loopback address.
///
/// # Errors
/// [`tonic::transport::Error`] if the server fails.
pub async fn serve(
    distributor: Distributor,
    listener: TcpListener,
    tls: Option<StreamTls>,
) -> Result<(), tonic::transport::Error> {
    let (credentials, signer) = tls.map_or((None, None), |tls| (Some(tls.credentials), tls.signer));
    let refusals = distributor.refusals();
    let service = Service { distributor };
    let service = DeliveryServer::new(service)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let mut server = Server::builder()
        .http2_keepalive_interval(Some(Duration::from_secs(10)))
        .http2_keepalive_timeout(Some(Duration::from_secs(10)))
        .initial_stream_window_size(4 * 1024 * 1024)
        .initial_connection_window_size(8 * 1024 * 1024);
    server
        .add_service(service)
        .add_optional_service(signer.map(|signer| signer.service()))
        .serve_with_incoming(incoming(listener, credentials, refusals))
        .await
}

struct Service {
    distributor: Distributor,
}

#[tonic::async_trait]
impl Delivery for Service {
    type SubscribeStream = Pin<Box<dyn Stream<Item = Result<ToShard, Status>> + Send>>;

    async fn probe(&self, request: Request<ProbeRequest>) -> Result<Response<Heartbeat>, Status> {
        let shard = ShardId(request.get_ref().shard);
        match ConnectionInfo::of(&request)
            .remote
            .may_act_as(Identity::Shard(shard))
        {
            true => Ok(Response::new(self.distributor.probe())),
            false => Err(permission_denied(shard)),
        }
    }

    async fn subscribe(
        &self,
        request: Request<Streaming<FromShard>>,
    ) -> Result<Response<Self::SubscribeStream>, Status> {
        let remote = ConnectionInfo::of(&request).remote;
        let mut messages = request.into_inner();
        let first = tokio::time::timeout(HELLO_WITHIN, messages.message())
            .await
            .map_err(|_| Status::deadline_exceeded("no hello message within 10 seconds"))??;
        let Some(from_shard::Message::Hello(hello)) = first.and_then(|first| first.message) else {
            return Err(Status::invalid_argument(
                "the first message must be a hello",
            ));
        };
        let shard = ShardId(hello.shard);
        if !remote.may_act_as(Identity::Shard(shard)) {
            tracing::warn!(%shard, ?remote, "stream rejected: the client certificate is not valid for this shard");
            return Err(permission_denied(shard));
        }
        // A transport error ends the stream too.
        let messages = tokio_stream::StreamExt::map_while(messages, Result::ok);
        let out = self.distributor.open_stream(hello, messages).await;
        let out = out
            .ok_or_else(|| Status::unavailable("the operator is stopping"))?
            .map(Ok);
        Ok(Response::new(Box::pin(out)))
    }
}

impl Distributor {
    /// Opens the stream of a shard whose identity the caller has checked. `None` if the distributor has ended.
    pub async fn open_stream<M: Stream<Item = FromShard> + Send + Unpin + 'static>(
        &self,
        hello: api_wire::delivery::Hello,
        mut messages: M,
    ) -> Option<impl Stream<Item = ToShard> + use<M>> {
        static SESSIONS: AtomicU64 = AtomicU64::new(0);
        let (shard, session) = (
            ShardId(hello.shard),
            SESSIONS.fetch_add(1, Ordering::Relaxed),
        );
        let (out, batches) = mpsc::channel(BATCHES_MAX);
        if !self
            .input(Input::Connected {
                shard,
                session,
                hello,
                out,
            })
            .await
        {
            return None;
        }
        let distributor = self.clone();
        api_telemetry::task::spawn("shard stream", async move {
            while let Some(message) = messages.next().await {
                if !distributor
                    .input(Input::Message {
                        shard,
                        session,
                        message,
                    })
                    .await
                {
                    return;
                }
            }
            distributor
                .input(Input::Disconnected { shard, session })
                .await;
        });
        Some(ReceiverStream::new(batches).flat_map(futures::stream::iter))
    }
}

fn permission_denied(shard: ShardId) -> Status {
    Status::permission_denied(format!("the client certificate is not valid for {shard}"))
}

#[cfg(test)]
mod tests;
