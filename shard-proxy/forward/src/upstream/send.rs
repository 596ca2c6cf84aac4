//! Sends a request to an endpoint: on its own connection for HTTP/1.1, on a shared one for HTTP/2.

use std::future::poll_fn;
use std::rc::Rc;
use std::sync::Arc;

use api_snapshot::facts::BackendProtocol;
use http::header::UPGRADE;
use http::{StatusCode, Version};
use shard_proxy_table::head::{request, response};

use super::connect_error::OpenError;
use super::endpoint::InFlight;
use super::exchange::{Exchange, ExchangeBody, Head, switch};
use super::opening::outliving;
use super::outcome::{EndpointBody, EndpointResponse, SendError};
use super::pool::login::{Logins, logs_in, offers_login};
use super::pool::{EndpointConnection, Pools, Reuse};
use super::tls::ApplicationProtocol;
use crate::base::config::RESPONSE_LINES_MAX;
use crate::protocol::http1::{HeadLimits, Spelling};
use crate::protocol::request_body::RequestBody;

impl Pools {
    /// Sends a request to an endpoint, on an idle connection if `reuse` permits one. A connection
    /// that carries a login goes to `logins`; without them, it closes after the response.
    /// Takes `body` when it begins to send. Calls `on_interim` for each interim response (1xx).
    ///
    /// Cancel safety: dropping the future closes the connection that it uses.
    pub(crate) async fn send(
        self: &Rc<Self>,
        in_flight: InFlight,
        request: &request::Parts,
        body: &mut Option<RequestBody>,
        reuse: Reuse,
        logins: Option<&Logins>,
        on_interim: impl Fn(response::Parts),
    ) -> Result<EndpointResponse, SendError> {
        // Rare and large futures are boxed, because the future of each request would contain them.
        if in_flight.endpoint.protocol == BackendProtocol::H2c && !is_upgrade(request) {
            return Box::pin(self.send_http2(in_flight, request, body, reuse, on_interim)).await;
        }
        let own = logins.and_then(|logins| logins.take(&in_flight.endpoint));
        let idle = own.or_else(|| self.take_idle(&in_flight.endpoint, reuse));
        let reused = idle.is_some();
        let connection = match idle {
            Some(connection) => connection,
            None => Box::pin(self.open_http1(&in_flight)).await?,
        };
        let Some(body) = body.take() else {
            return Err(SendError::Unsent {
                error: None,
                reused,
            }); // the caller always passes a body
        };
        let limits = HeadLimits {
            keeps_spelling: request.extensions.get::<Spelling>().is_some(),
            lines_max: RESPONSE_LINES_MAX,
            ..HeadLimits::of(self.config())
        };
        let exchange = Exchange::new(connection, in_flight, request, body);
        // Awaited after the loop, because the future would otherwise have room for another head.
        let switching = loop {
            let head = poll_fn(|cx| exchange.borrow_mut().poll_head(cx, limits)).await;
            match head.map_err(|error| SendError::http1(error, reused))? {
                Head::Interim(head) => on_interim(head),
                Head::Final(head) => {
                    let is_refused = head.status == StatusCode::UNAUTHORIZED;
                    if logs_in(&request.headers) || is_refused && offers_login(&head.headers) {
                        exchange.borrow_mut().carry_login(logins);
                    }
                    let body = ExchangeBody::new(exchange, head.status);
                    let body = EndpointBody::Http1(body);
                    return Ok(EndpointResponse { head, body });
                }
                Head::Switched(head) => break Box::pin(switch(exchange, request, head)),
            }
        };
        let switched = switching.await;
        let (head, body) = switched.map_err(|error| SendError::http1(error, reused))?;
        let body = EndpointBody::Http1(body);
        Ok(EndpointResponse { head, body })
    }

    async fn open_http1(
        self: &Rc<Self>,
        in_flight: &InFlight,
    ) -> Result<EndpointConnection, OpenError> {
        let (pools, endpoint) = (Rc::clone(self), Arc::clone(&in_flight.endpoint));
        let opening = async move {
            pools
                .open(&endpoint, Some(ApplicationProtocol::Http1), None)
                .await
        };
        outliving(in_flight, opening, EndpointConnection::keep).await
    }
}

/// Whether a request needs HTTP/1.1, because it asks for another protocol. Many HTTP/2 servers accept both versions on one port.
pub(crate) fn is_upgrade(request: &request::Parts) -> bool {
    request.version != Version::HTTP_2 && request.headers.contains_key(UPGRADE)
}
