//! Connections to endpoints that carry a tunnel.

use std::rc::Rc;

use super::connect_error::OpenError;
use super::endpoint::InFlight;
use super::pool::{ConnectionPermit, EndpointConnection, Pools};
use super::proxy_header::Addresses;
use super::tls::ApplicationProtocol;
use crate::protocol::transport::Transport;

/// A connection to an endpoint that is never reused. It counts against the endpoint's limit, and for load balancing it is
/// one request.
pub(crate) struct RawConnection {
    pub(crate) stream: Transport,
    _in_flight: InFlight,
    _open: ConnectionPermit,
}

impl RawConnection {
    pub(super) fn new(connection: EndpointConnection, in_flight: InFlight) -> Self {
        Self {
            stream: connection.stream,
            _in_flight: in_flight,
            _open: connection.open,
        }
    }
}

impl Pools {
    /// Connects to an endpoint. The caller reports a failure to the backend. `is_passthrough`: the caller sends TLS, so the shard does not.
    pub(crate) async fn open_raw(
        self: &Rc<Self>,
        in_flight: InFlight,
        is_passthrough: bool,
        client: Option<Addresses>,
    ) -> Result<RawConnection, OpenError> {
        let protocol = (!is_passthrough).then_some(ApplicationProtocol::Tunnel);
        let connection = self.open(&in_flight.endpoint, protocol, client).await?;
        Ok(RawConnection::new(connection, in_flight))
    }
}
