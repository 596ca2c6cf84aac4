//! Lets an attempt to connect outlive its request. Otherwise, short deadlines would hide that an endpoint cannot be reached, and no request
//! would ever get a connection over a slow link.

use std::sync::Arc;

use tokio::sync::oneshot;

use super::connect_error::{ConnectError, OpenError};
use super::endpoint::InFlight;

/// Runs `opening` in a task. If the caller is dropped meanwhile, `keep` gets the connection, and a failure ejects the endpoint.
///
/// Bound: each attempt counts as a connection to the endpoint, and ends with the connect timeout.
pub(super) async fn outliving<C: 'static>(
    in_flight: &InFlight,
    opening: impl Future<Output = Result<C, OpenError>> + 'static,
    keep: fn(C),
) -> Result<C, OpenError> {
    let (endpoint, probe) = (Arc::clone(&in_flight.endpoint), in_flight.probe);
    let (sender, receiver) = oneshot::channel();
    crate::tenancy::scheduler::spawn(async move {
        match sender.send(opening.await) {
            Err(Ok(connection)) => keep(connection),
            Err(Err(OpenError::Connect(error))) if endpoint.connect_failed(probe) => {
                tracing::info!(endpoint = &*endpoint.label, cause = "connect", %error, "endpoint ejected");
            }
            _ => {}
        }
    });
    receiver.await.unwrap_or(Err(ConnectError::Waited.into()))
}
