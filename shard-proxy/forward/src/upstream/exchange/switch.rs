//! An endpoint that has switched to another protocol.

use std::future::poll_fn;

use bytes::BytesMut;
use shard_proxy_table::head::{request, response};

use super::SharedExchange;
use super::{Exchange, ExchangeBody, ExchangeError};
use crate::upgrade;
use crate::upstream::raw::RawConnection;

/// The connection to an endpoint after its response with status 101.
pub(crate) struct SwitchedEndpoint {
    pub(crate) connection: RawConnection,
    /// Bytes of the new protocol that arrived together with the response.
    pub(crate) first: BytesMut,
}

/// Checks a response with status 101 and sends the rest of the request: the client cannot use the new protocol before it has sent the whole
/// request (RFC 9110 section 7.8).
pub(in crate::upstream) async fn switch(
    exchange: SharedExchange,
    request: &request::Parts,
    head: response::Parts,
) -> Result<(response::Parts, ExchangeBody), ExchangeError> {
    if !upgrade::is_accepted(&request.headers, &head.headers) {
        return Err(ExchangeError::Protocol);
    }
    poll_fn(|cx| exchange.borrow_mut().poll_upload(cx))
        .await
        .map_err(ExchangeError::Upload)?;
    // The endpoint did not accept the rest, which would become a part of the new protocol.
    if !exchange.borrow().persistent {
        return Err(ExchangeError::Truncated(None));
    }
    exchange.borrow().in_flight.answered();
    let body = ExchangeBody::new(exchange, head.status);
    Ok((head, body))
}

impl ExchangeBody {
    /// The connection, if its endpoint has switched to another protocol.
    pub(in crate::upstream) fn into_switched(self) -> Option<SwitchedEndpoint> {
        let exchange = self.exchange.clone();
        drop(self);
        let Exchange {
            connection,
            in_flight,
            input,
            ..
        } = exchange.into_inner()?.into_inner();
        Some(SwitchedEndpoint {
            connection: RawConnection::new(connection, in_flight),
            first: input,
        })
    }
}
