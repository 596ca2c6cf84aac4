//! The addresses of the operator's replicas. The loss of a node often takes a replica and a DNS server together, so the last answer is kept.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::lookup_host;
use tokio::sync::{Semaphore, watch};

use super::connect::StreamError;

/// Time limit for the resolution of one name.
const RESOLVE_WITHIN: Duration = Duration::from_secs(5);
/// Time after which the last answer is used. The look-up continues.
const USE_KNOWN_AFTER: Duration = Duration::from_millis(300);

#[derive(Clone)]
pub(super) struct Addresses {
    names: Vec<String>,
    known: watch::Sender<Vec<SocketAddr>>,
    /// Only one look-up runs in the background.
    look_ups: Arc<Semaphore>,
}

impl Addresses {
    pub(super) fn new(names: Vec<String>) -> Self {
        Self {
            names,
            known: watch::Sender::default(),
            look_ups: Arc::new(Semaphore::new(1)),
        }
    }

    /// Resolves the names. Returns the last answer if that fails or takes long.
    ///
    /// # Errors
    /// [`StreamError::Resolve`] if no name has ever had an address.
    pub(super) async fn get(&self) -> Result<Vec<SocketAddr>, StreamError> {
        if self.known.borrow().is_empty() {
            self.refresh().await?;
        } else if let Ok(permit) = Arc::clone(&self.look_ups).try_acquire_owned() {
            let addresses = self.clone();
            let look_up = api_telemetry::task::spawn("operator addresses", async move {
                if let Err(error) = addresses.refresh().await {
                    tracing::debug!(error = %api_telemetry::Chain(&error), "using the known addresses of the operator");
                }
                drop(permit);
            });
            let _ = tokio::time::timeout(USE_KNOWN_AFTER, look_up).await;
        }
        Ok(self.known.borrow().clone())
    }

    async fn refresh(&self) -> Result<(), StreamError> {
        self.known.send_replace(resolve(&self.names).await?);
        Ok(())
    }
}

/// All addresses of all names. Names without an address are ignored if another name has one.
async fn resolve(names: &[String]) -> Result<Vec<SocketAddr>, StreamError> {
    let mut found = Vec::new();
    let mut failed = None;
    for name in names {
        let answer = tokio::time::timeout(RESOLVE_WITHIN, lookup_host(name)).await;
        match answer.unwrap_or_else(|elapsed| Err(elapsed.into())) {
            Ok(addresses) => found.extend(addresses),
            Err(source) => {
                failed = Some(StreamError::Resolve {
                    operator: name.clone(),
                    source,
                });
            }
        }
    }
    match failed {
        Some(failed) if found.is_empty() => Err(failed),
        _ => Ok(found),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[tokio::test]
    async fn the_last_answer_is_used_only_while_the_names_have_none() {
        let mut addresses = Addresses::new(Vec::new());
        for (name, port) in [("127.0.0.1:1", 1), ("no port", 1), ("127.0.0.1:2", 2)] {
            addresses.names = vec![name.into()];
            assert_eq!(
                addresses.get().await.unwrap(),
                [([127, 0, 0, 1], port).into()]
            );
        }
    }
}
