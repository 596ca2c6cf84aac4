//! Opens an HTTP/2 connection to an endpoint, and runs it until no request uses it.

use std::future::poll_fn;
use std::io::ErrorKind;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use api::TenantId;
use bytes::BytesMut;

use crate::base::config::ForwardConfig;
use crate::protocol::http2::{Driver, Error, Link, Role, Settings};
use crate::protocol::tcp_state::{TcpProbe, keep_alive};
use crate::protocol::transport::Transport;
use crate::upstream::connect_error::{ConnectError, OpenError};
use crate::upstream::endpoint::Endpoint;
use crate::upstream::pool::Pools;
use crate::upstream::shared::{STREAMS_MAX, SharedConnection, Streams};
use crate::upstream::tls::ApplicationProtocol;

/// Time for the socket to accept the last frame.
const CLOSE_MAX: Duration = Duration::from_secs(1);

/// Time for the last piece of an upload after the pool and all requests have left its connection.
const UNUSED_MAX: Duration = Duration::from_secs(60);

impl Pools {
    pub(super) async fn open_http2(
        self: &Rc<Self>,
        endpoint: &Arc<Endpoint>,
    ) -> Result<SharedConnection, OpenError> {
        let mut open = self.acquire_permit(endpoint)?;
        let (stream, tls) = self
            .connect(endpoint, Some(ApplicationProtocol::Http2), None)
            .await?;
        let (probe, silence_max) = (
            TcpProbe::of(stream.socket()),
            self.config().endpoint_peer_timeout,
        );
        // By default, three probes follow 20 s of silence, 5 s apart.
        keep_alive(stream.socket(), silence_max * 4 / 7, silence_max);
        let peer = stream.socket().peer_addr().ok().map(|peer| peer.ip());
        let settings = Settings {
            role: Role::Client,
            streams_max: STREAMS_MAX as u32,
            head_bytes_max: self.config().head_bytes_max,
            scheme: if tls.is_some() { "https" } else { "http" },
        };
        let (TenantId::Namespace(namespace) | TenantId::Tenant(namespace)) =
            endpoint.share.tenant();
        let link = Link::new(settings, self.window_bytes.part(namespace));
        let mut driver = Driver::new(Rc::clone(&link), stream, BytesMut::new());
        open.established();
        let settings = poll_fn(|cx| poll_settings(cx, &mut driver, &link));
        tokio::time::timeout(self.connect_timeout(endpoint), settings)
            .await
            .map_err(|_| ConnectError::TimedOut)?
            .map_err(ConnectError::Http)?;
        let streams = Streams::new(Rc::clone(&link), peer);
        let (pools, label) = (Rc::clone(self), Arc::clone(&endpoint.label));
        // In the turns of the current tenant: a tenant's backend can send frames without any request.
        crate::tenancy::scheduler::spawn(async move {
            match run(driver, &link, probe, pools.config()).await {
                Ok(()) => {}
                Err(Error::Limit(limit)) if pools.may_warn() => {
                    tracing::warn!(
                        endpoint = &*label,
                        error = limit,
                        "connection to an endpoint closed because of a limit"
                    );
                }
                Err(error) => tracing::debug!(endpoint = &*label, %error, "connection ended"),
            }
            drop(open);
        });
        Ok(SharedConnection { tls, streams })
    }
}

/// Ready when the endpoint has stated its limit of streams. Otherwise, requests above it would wait for streams that can last for hours.
fn poll_settings(
    cx: &mut Context<'_>,
    driver: &mut Driver<Transport>,
    link: &Link,
) -> Poll<Result<(), Error>> {
    match driver.poll(cx) {
        Poll::Ready(ended) => {
            Poll::Ready(ended.and(Err(Error::Closed(ErrorKind::ConnectionRefused))))
        }
        Poll::Pending if link.has_settings() => Poll::Ready(Ok(())),
        Poll::Pending => Poll::Pending,
    }
}

async fn run(
    mut driver: Driver<Transport>,
    link: &Link,
    probe: TcpProbe,
    config: &ForwardConfig,
) -> Result<(), Error> {
    let is_used = || link.open_streams() > 0;
    let unused = async {
        // It needs no waker, because the start of a shutdown wakes this task for the driver.
        poll_fn(|_| match link.is_shutting_down() {
            true => Poll::Ready(()),
            false => Poll::Pending,
        })
        .await;
        tokio::time::sleep(UNUSED_MAX).await;
    };
    let ended = tokio::select! {
        biased;
        ended = poll_fn(|cx| driver.poll(cx)) => ended,
        () = link.peer_disappears(probe, config.endpoint_ping_interval, config.endpoint_ping_timeout, is_used) => return Ok(()),
        () = probe.acknowledgements_stop(config.endpoint_peer_timeout) => return Err(Error::Closed(ErrorKind::TimedOut)),
        () = unused => return Ok(()),
    };
    driver.shut_down(CLOSE_MAX).await;
    // The endpoint can still read the end of an upload, and return its window meanwhile.
    let discarding = async { while let Ok(1..) = poll_fn(|cx| driver.poll_discard(cx)).await {} };
    if ended.is_ok() && probe.state().pending_bytes() > 0 {
        let _ = tokio::time::timeout(UNUSED_MAX, discarding).await;
    }
    ended
}
