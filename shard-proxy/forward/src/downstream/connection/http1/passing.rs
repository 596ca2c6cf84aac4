//! A request for a member of a sharded front, on its entry shard and its serving shard.
//!
//! The serving shard can send one byte before its response, which begins with `H`. So a request
//! that it has not read can go to another shard, whatever its method and the size of its body.

mod exchange;

use std::rc::Rc;

use http::Method;
use shard_proxy_table::head::request::Parts;
use tokio::io::AsyncWriteExt;

use self::exchange::{ACCEPTED, Exchange, NOT_READ, Outcome};
use super::{End, serve_request};
use crate::base::buffers;
use crate::base::cause::Cause;
use crate::base::hop_events::HopEvent;
use crate::downstream::hop::{self, SENDS_MAX};
use crate::protocol::http1::{Framing, Length, write_request_unchanged};
use crate::protocol::http1_connection::Http1Connection;
use crate::state::context::{Connection, Hop};

/// Serves a request for which [`Connection::for_request`] has no view. Returns whether another
/// one can follow.
pub(super) async fn serve(
    connection: &Rc<Connection>,
    client: &Rc<Http1Connection>,
    mut parts: Parts,
) -> Result<bool, End> {
    let view = if connection.is_hop_with_requests() {
        let accepted = hop::accept(connection, &mut parts);
        let signal: &[u8] = match accepted {
            Some((_, true)) => &[ACCEPTED],
            Some((_, false)) => &[],
            None => &[NOT_READ],
        };
        let mut stream = &**client;
        stream.write_all(signal).await.map_err(|_| End::Aborted)?;
        stream.flush().await.map_err(|_| End::Aborted)?;
        match accepted {
            Some((view, _)) => view,
            None => return Ok(false),
        }
    } else {
        match pass_on(&connection.front_view(), client, &mut parts).await {
            Ok(ended) => return ended,
            Err(view) => view,
        }
    };
    serve_request(view, Rc::clone(client), parts).await
}

/// Tells the entry shard that a request which is on its way over a closing hop can be repeated.
pub(super) fn end_idle_hop(client: &Http1Connection) {
    client.send_now(&[NOT_READ]);
}

/// Copies the bytes of a connection that the serving shard has switched to another protocol.
pub(super) async fn relay(connection: &Rc<Connection>, client: &Http1Connection, hop: Box<Hop>) {
    // No further request can need the other hops.
    let connection = connection.front_view();
    connection.passing().http1.retain(|_, _| false);
    let (stream, first) = client.raw();
    hop::relay(&connection.client(), stream, *hop, first).await;
}

/// The error is the view that must answer the request here. Its body is then still unread.
async fn pass_on(
    connection: &Rc<Connection>,
    client: &Rc<Http1Connection>,
    parts: &mut Parts,
) -> Result<Result<bool, End>, Rc<Connection>> {
    let request = connection.begin_passed_request();
    let (worker, hops) = (&connection.worker, &connection.passing().http1);
    // Without a clear end, only the head is passed on. The serving shard refuses it.
    let framing = Framing::of_request(&mut parts.headers, parts.version);
    if !framing.is_ok_and(|framing| framing.persistent) || parts.method == Method::CONNECT {
        connection.retire();
    }
    let length = framing.map_or(Length::Known(0), |framing| framing.length);
    hops.retain(|shard, hop| !hop.stream.is_stale() && !worker.shard_health.is_avoided(shard));
    for _ in 0..SENDS_MAX {
        let own_ip = || client.local_ip();
        let (mut kept, member) =
            hop::find_hop(connection, parts, request.started, hops, own_ip, |hop| hop).await?;
        let arrived = client.take_arrived_body(length);
        let mut message = buffers::take();
        hop::mark(parts, &member, arrived.is_none());
        write_request_unchanged(parts, &mut message);
        hop::unmark(parts);
        message.extend_from_slice(arrived.as_deref().unwrap_or_default());
        let withheld = arrived.is_none().then_some(length);
        let exchange = Exchange::new(connection, client, &mut kept.hop.stream, withheld);
        let outcome = exchange.run(message, parts).await;
        if !matches!(outcome, Ok(Outcome::NotRead)) {
            worker.stats.hop_event(HopEvent::RequestPassed);
        }
        return Ok(match outcome {
            Ok(Outcome::NotRead) => {
                worker.stats.hop_event(HopEvent::NotHere);
                client.unread(arrived.unwrap_or_default());
                // The next attempt must begin with a handshake, which finds the right shard.
                hops.retain(|_, _| false);
                continue;
            }
            Ok(Outcome::Answered { is_reusable }) => {
                if is_reusable {
                    hops.keep(kept);
                }
                Ok(true)
            }
            Ok(Outcome::Last) => Ok(false),
            Ok(Outcome::Switched) => Err(End::Passed(Box::new(Hop {
                is_tunnel: true,
                ..kept.hop
            }))),
            Ok(Outcome::Malformed) => Err(End::Refused(Cause::BadRequest)),
            Err(end) => Err(end),
        });
    }
    Err(hop::give_up(connection, parts, request.started))
}
