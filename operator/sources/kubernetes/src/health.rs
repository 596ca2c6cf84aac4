//! Whether the API server answers this process.

use std::sync::Arc;
use std::time::Duration;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Interval of the requests.
const INTERVAL: Duration = if cfg!(test) {
    Duration::from_millis(5)
} else {
    Duration::from_secs(3)
};
/// Timeout of a request. A watch on a connection that was cut off reports nothing for minutes.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Sends a quorum read to the API server every few seconds, as long as the process runs.
pub struct ApiServerHealth {
    /// The API server.
    pub server: crate::ApiServer,
    /// The first failure since the last success, and its error.
    failing: Mutex<Option<(Instant, String)>>,
}

impl ApiServerHealth {
    /// Starts the requests. If one gets no answer, all watches use new connections.
    pub fn start(api_server: crate::ApiServer) -> Arc<Self> {
        let health = Arc::new(Self {
            server: api_server.clone(),
            failing: Mutex::new(None),
        });
        let probed = Arc::clone(&health);
        api_telemetry::task::spawn("api server health", async move {
            loop {
                let client = api_server.client();
                let answer = tokio::time::timeout(TIMEOUT, quorum_read(&client)).await;
                if api_server.take_reconnect_request() || answer.is_err() {
                    api_server.reconnect();
                }
                probed.note(match answer {
                    Ok(Ok(())) => Ok(()),
                    Ok(Err(error)) => Err(error.to_string()),
                    Err(_) => Err("no answer".to_owned()),
                });
                tokio::time::sleep(INTERVAL).await;
            }
        });
        health
    }

    fn note(&self, result: Result<(), String>) {
        let mut failing = self.failing.lock();
        match result {
            Ok(()) => {
                if let Some((since, _)) = failing.take() {
                    let seconds = since.elapsed().as_secs();
                    tracing::info!(seconds, "the API server answers again");
                }
            }
            Err(error) => match &mut *failing {
                Some((_, last)) => *last = error,
                None => {
                    tracing::warn!(error, "the API server does not answer");
                    *failing = Some((Instant::now(), error));
                }
            },
        }
    }

    /// How long the API server has not answered, and the last error; `None` if it answers.
    pub fn failing(&self) -> Option<(Duration, String)> {
        let failing = self.failing.lock();
        let (since, error) = failing.as_ref()?;
        Some((since.elapsed(), error.clone()))
    }
}

/// Unlike `/version`, it fails if the server has lost etcd. The object need not exist.
async fn quorum_read(client: &kube::Client) -> kube::Result<()> {
    let classes =
        kube::api::Request::new(format!("/apis/{}/v1/gatewayclasses", api::GATEWAY_GROUP));
    let request = classes
        .get("shardway", &kube::api::GetParams::default())
        .map_err(kube::Error::BuildRequest)?;
    match client.request_text(request).await {
        Err(kube::Error::Api(status)) if [403, 404, 429].contains(&status.code) => Ok(()),
        answer => answer.map(drop),
    }
}

impl Source for ApiServerHealth {
    fn collect(&self, sink: &mut dyn Sink) {
        let seconds = self.failing().map_or(0.0, |(time, _)| time.as_secs_f64());
        sink.gauge(names::API_SERVER_FAILING, &[], seconds);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn failures_are_counted_from_the_first_one() {
        let answers = Arc::new(Mutex::new(false));
        let answering = Arc::clone(&answers);
        let client = crate::fake::client(move |_| {
            answering.lock().then(|| {
                let version = serde_json::json!({"major": "1", "minor": "36", "gitVersion": "v1", "gitCommit": "",
                    "gitTreeState": "", "buildDate": "", "goVersion": "", "compiler": "", "platform": ""});
                (200, version)
            })
        });
        let health = ApiServerHealth::start(crate::ApiServer::with_client(client));
        let until = async |is_failing: bool| {
            let change = async {
                while health.failing().is_some() != is_failing {
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }
            };
            let changed = tokio::time::timeout(Duration::from_secs(30), change).await;
            assert!(changed.is_ok(), "failing is not {is_failing}");
        };
        until(true).await;
        let (first, _) = health.failing().unwrap_or_default();
        tokio::time::sleep(INTERVAL * 3).await;
        let (later, _) = health.failing().unwrap_or_default();
        assert!(later > first, "the next failure does not start again");
        *answers.lock() = true;
        until(false).await;
    }
}
