//! The client of a leader. It checks the lease for each request, so that no writer can omit the check.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use tokio::time::sleep;
use tower::BoxError;

use crate::ApiServer;

/// Interval at which a request checks the lease while it waits.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, thiserror::Error)]
#[error("the lease of this replica has ended")]
struct LeaseEnded;

impl ApiServer {
    /// A client for one term of a leader. `remaining` returns the rest of its lease, or `None` when the term is over.
    ///
    /// A request waits while the lease is zero, and fails after the term, also if this replica leads again. It is cancelled when the
    /// lease ends; the API server may still execute what it has received by then.
    pub fn leased(
        &self,
        remaining: impl Fn() -> Option<Duration> + Send + Sync + 'static,
    ) -> Client {
        let (client, remaining) = (self.client(), Arc::new(remaining));
        let service = tower::service_fn(move |request| {
            let (client, remaining) = (client.clone(), Arc::clone(&remaining));
            async move {
                while remaining() == Some(Duration::ZERO) {
                    sleep(CHECK_INTERVAL).await;
                }
                let lease_ends = async {
                    while let Some(rest) = remaining().filter(|rest| !rest.is_zero()) {
                        sleep(rest.min(CHECK_INTERVAL)).await;
                    }
                };
                tokio::select! {
                    biased;
                    () = lease_ends => Err(BoxError::from(LeaseEnded)),
                    response = client.send(request) => Ok(response?),
                }
            }
        });
        Client::new(service, self.client().default_namespace())
    }
}

/// Whether a request failed because of the lease.
pub(crate) fn has_ended(error: &kube::Error) -> bool {
    error.source().is_some_and(<dyn Error>::is::<LeaseEnded>)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use parking_lot::Mutex;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn requests_are_sent_only_within_the_lease() {
        let (request, requests) = std::sync::mpsc::sync_channel(8);
        let api_server = ApiServer::with_client(crate::fake::client(move |_| {
            request.send(()).unwrap();
            crate::fake::error(500, "Failed")
        }));
        let lease = Arc::new(Mutex::new(Some(Duration::ZERO)));
        let remaining = Arc::clone(&lease);
        let client = api_server.leased(move || *remaining.lock());

        let mut waiting = Box::pin(client.apiserver_version());
        assert!(
            timeout(Duration::from_secs(60), &mut waiting)
                .await
                .is_err()
        );
        assert_eq!(requests.try_iter().count(), 0);

        *lease.lock() = Some(Duration::from_secs(1));
        assert!(!has_ended(&waiting.await.unwrap_err()));
        assert_eq!(requests.try_iter().count(), 1);

        *lease.lock() = None;
        assert!(has_ended(&client.apiserver_version().await.unwrap_err()));
        assert_eq!(requests.try_iter().count(), 0);
    }
}
