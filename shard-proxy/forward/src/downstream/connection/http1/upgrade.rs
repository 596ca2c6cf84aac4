//! A client's connection whose last request has switched it to another protocol; see [`crate::upgrade`].

use bytes::BytesMut;
use shard_proxy_table::head::Response;
use tokio::io::AsyncWriteExt;

use crate::base::buffers;
use crate::base::cause::ConnectionCause;
use crate::base::reuse::Reused;
use crate::downstream::tunnel;
use crate::protocol::http1::{Length, write_response};
use crate::protocol::http1_connection::Http1Connection;
use crate::request::record::RequestRecord;
use crate::request::response_body::ResponseBody;
use crate::upgrade::Destination;
use crate::upstream::RawConnection;

/// Sends the response with status 101 to the client. Then copies bytes between the client and the endpoint until both have ended.
///
/// The request ends here, and with it its time limits. The tunnel has `timeouts.idle` and the limits of other tunnels, and ends as they do when the Gateway is
/// removed, at the end of a drain, or when no rule of its route refers to its backend any more.
pub(super) async fn serve(mut http1: &Http1Connection, response: Box<Response<ResponseBody>>) {
    let Some((accepted, request, upstream, destination)) = accept(*response) else {
        return; // no other response has this status
    };
    let client = request.connection.client();
    let mut record = request.into_inner().into_tunnel(&client);
    let sent = async {
        http1.write_all(&accepted.bytes).await?;
        http1.flush().await
    };
    if sent.await.is_err() {
        record.cause = Some(ConnectionCause::TunnelBroken);
        return;
    }
    record.passed(0, accepted.tunnelled);
    buffers::release(accepted.bytes);
    let (stream, first) = http1.raw();
    let (port, idle_ms) = (client.socket.listener_port, destination.idle_ms);
    let host = client.state.upgrade_host.take();
    // Boxed, because the futures of `serve`, `forward` and `run` would each have room for it.
    let revoked = Box::pin(tunnel::revoked(&client, move |table| {
        let Destination { route, backend, .. } = &*destination;
        table.permits_upgrade(port, host.as_deref(), route, |of| of.key() == backend)
    }));
    tunnel::forward(&client, stream, upstream, first, record, idle_ms, revoked).await;
}

/// What the client gets first.
struct Accepted {
    /// The head of the response, and the bytes of the new protocol that came with it.
    bytes: BytesMut,
    /// Number of the latter.
    tunnelled: u64,
}

/// Not a part of [`serve`], whose future would otherwise have room for the whole response.
fn accept(
    response: Response<ResponseBody>,
) -> Option<(
    Accepted,
    Reused<RequestRecord>,
    RawConnection,
    Box<Destination>,
)> {
    let (mut head, body) = response.into_parts();
    let destination = Box::new(head.extensions.remove()?);
    let (request, endpoint) = body.into_switched()?;
    let mut bytes = buffers::take();
    write_response(&head, Length::Known(0), &mut bytes);
    bytes.extend_from_slice(&endpoint.first);
    let accepted = Accepted {
        bytes,
        tunnelled: endpoint.first.len() as u64,
    };
    buffers::release(endpoint.first);
    Some((accepted, request, endpoint.connection, destination))
}

#[cfg(test)]
mod tests {
    use std::future::Future;

    use super::*;

    type Serve<'a, F> = fn(&'a Http1Connection, Box<Response<ResponseBody>>) -> F;

    fn size_of_future<'a, F: Future>(_: Serve<'a, F>) -> usize {
        size_of::<F>()
    }

    /// There can be as many WebSockets as connections, and most of them are idle.
    #[test]
    fn an_idle_tunnel_needs_little_memory() {
        let bytes = size_of_future(serve);
        assert!(bytes <= 1350, "{bytes}, was 1312");
    }
}
