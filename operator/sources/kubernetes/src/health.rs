//! Whether the API server answers this process, and how fast.
//!
//! No time limit can tell a slow server from a dead one, or from a connection that was lost without
//! a reset. So a check that is late stays open, and a second one uses a new connection:
//!
//! | what happens first | conclusion |
//! |---|---|
//! | the late check is answered | the server is slow; all connections stay |
//! | the second one gets 429 | the server is overloaded; all connections stay |
//! | the second one is answered, and the late one does not follow | the connections are dead |
//! | one of them fails, for example to connect | the server fails |

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::{Chain, names};
use kube::Client;
use kube::client::Body;
use kube::core::Status;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::ApiServer;
use crate::client::{retry_after, send};

/// Pause between two checks.
const INTERVAL: Duration = Duration::from_secs(3);
/// A check is late after this time, or after twice the time of the last one if that is longer.
const PATIENCE_MIN: Duration = Duration::from_secs(1);
/// Shortest time between two replacements of all connections, because each renews all watches.
const RECONNECT_INTERVAL_MIN: Duration = Duration::from_secs(30);
/// Time for a check from which the API server is reported as slow.
const SLOW_FROM: Duration = Duration::from_secs(3);

/// Sends a quorum read to the API server every few seconds, as long as the process runs.
pub struct ApiServerHealth {
    /// The API server.
    pub server: ApiServer,
    /// The first failure since the last success, and its error.
    failing: Mutex<Option<(Instant, String)>>,
    /// How the last answer has shown an overload.
    overload: Mutex<Option<String>>,
}

/// The result of a check, which can have needed several quorum reads.
struct Check {
    /// The pause for which the server has asked.
    retry_after: Duration,
    are_connections_dead: bool,
}

/// The result of one quorum read.
enum Probe {
    /// The server works. It has asked for a pause if it is overloaded.
    Answered { pause: Option<Duration> },
    /// The server has answered with an error.
    ErrorResponse(String),
    /// No response has arrived.
    Unanswered(String),
}

impl ApiServerHealth {
    /// Starts the checks. If they find the connections dead, all watches get new ones.
    pub fn start(api_server: ApiServer) -> Arc<Self> {
        let health = Arc::new(Self {
            server: api_server,
            failing: Mutex::new(None),
            overload: Mutex::new(None),
        });
        api_telemetry::task::spawn_loop("api server health", Arc::clone(&health).run());
        health
    }

    /// How long the API server has not answered, and the last error; `None` if it answers.
    pub fn failing(&self) -> Option<(Duration, String)> {
        let failing = self.failing.lock();
        let (since, error) = failing.as_ref()?;
        Some((since.elapsed(), error.clone()))
    }

    /// Returns a note for the user if the API server answers, but is slow or overloaded.
    pub fn overload(&self) -> Option<String> {
        let symptom = self.overload.lock().clone()?;
        Some(format!(
            "the API server {symptom}, so statuses, new Gateways and new certificates are late; check its load, and the priority level of the operator's service account"
        ))
    }

    async fn run(self: Arc<Self>) {
        let (mut must_reconnect, mut may_reconnect_at) = (false, Instant::now());
        // Its one connection is as old as those of the watches. In a shared pool, other requests
        // would take the dead connections, and the check would open a new one.
        let mut client = self.server.new_client();
        loop {
            let check = self.check(&client).await;
            must_reconnect |= check.are_connections_dead | self.server.take_reconnect_request();
            if check.are_connections_dead {
                client = self.server.new_client();
            }
            // New connections to a server that fails would be lost too.
            if must_reconnect && self.failing().is_none() && Instant::now() >= may_reconnect_at {
                tracing::info!("replacing the connections to the API server");
                self.server.reconnect();
                must_reconnect = false;
                may_reconnect_at = Instant::now() + RECONNECT_INTERVAL_MIN;
            }
            sleep(check.retry_after.max(INTERVAL)).await;
        }
    }

    async fn check(&self, client: &Client) -> Check {
        let patience = PATIENCE_MIN.max(2 * self.server.latency());
        let began = Instant::now();
        if self.failing().is_none() {
            self.server.begin_check();
        }
        let mut on_open_connection = pin!(quorum_read(client.clone()));
        let on_new_connection = async {
            sleep(patience).await;
            loop {
                let asked = Instant::now();
                let probe = quorum_read(self.server.trial_connection()).await;
                let pause = self.note(&probe, asked.elapsed());
                // A 429 comes at once from a full queue, in which the late check may still wait.
                if matches!(probe, Probe::Answered { pause: None }) {
                    return asked.elapsed();
                }
                sleep(pause.max(INTERVAL)).await;
            }
        };
        let probe = tokio::select! {
            biased;
            probe = &mut on_open_connection => probe,
            // A queue in the server can reorder the two.
            took = on_new_connection => match timeout(2 * took, on_open_connection).await {
                Ok(Probe::Unanswered(_)) | Err(_) => {
                    return Check { retry_after: Duration::ZERO, are_connections_dead: true };
                }
                Ok(probe) => probe,
            },
        };
        let is_unanswered = matches!(probe, Probe::Unanswered(_));
        Check {
            are_connections_dead: is_unanswered && began.elapsed() >= patience,
            retry_after: self.note(&probe, began.elapsed()),
        }
    }

    /// Records a result, and returns the pause for which the server has asked.
    fn note(&self, probe: &Probe, took: Duration) -> Duration {
        let (mut failing, mut overload) = (self.failing.lock(), self.overload.lock());
        match probe {
            Probe::Answered { pause } => {
                self.server.end_check(took);
                if let Some((since, _)) = failing.take() {
                    let seconds = since.elapsed().as_secs();
                    tracing::info!(seconds, "the API server answers again");
                }
                let symptom = if pause.is_some() {
                    Some("rejects requests with 429".to_owned())
                } else {
                    (took >= SLOW_FROM).then(|| format!("needs {} s for a request", took.as_secs()))
                };
                if let (None, Some(symptom)) = (&*overload, &symptom) {
                    tracing::warn!(
                        symptom,
                        "the API server is overloaded; open watches continue"
                    );
                }
                *overload = symptom;
                pause.unwrap_or_default()
            }
            Probe::ErrorResponse(error) | Probe::Unanswered(error) => {
                // A server that fails gets no extra time.
                self.server.end_check(Duration::ZERO);
                *overload = None;
                if failing.is_none() {
                    tracing::warn!(error, "the API server does not answer");
                }
                let since = failing.take().map_or_else(Instant::now, |(since, _)| since);
                *failing = Some((since, error.clone()));
                Duration::ZERO
            }
        }
    }
}

/// Unlike `/version`, it fails if the server has lost etcd. The object need not exist.
async fn quorum_read(client: Client) -> Probe {
    let path = format!("/apis/{}/v1/gatewayclasses/shardway", api::GATEWAY_GROUP);
    let exchange = async {
        let request = http::Request::get(path).body(Body::empty())?;
        let (head, body) = send(&client, request).await?.into_parts();
        Ok::<_, tower::BoxError>((head.status, body.collect_bytes().await?))
    };
    let (code, body) = match exchange.await {
        Ok(response) => response,
        Err(error) => return Probe::Unanswered(Chain(&*error).to_string()),
    };
    let status = || serde_json::from_slice::<Status>(&body).unwrap_or_default();
    match code.as_u16() {
        200..300 | 403 | 404 => Probe::Answered { pause: None },
        429 => Probe::Answered {
            pause: Some(retry_after(&status())),
        },
        _ => Probe::ErrorResponse(format!("{code} {}", status().message).trim().to_owned()),
    }
}

impl Source for ApiServerHealth {
    fn collect(&self, sink: &mut dyn Sink) {
        let seconds = self.failing().map_or(0.0, |(time, _)| time.as_secs_f64());
        sink.gauge(names::API_SERVER_FAILING, &[], seconds);
        let latency = self.server.latency().as_secs_f64();
        sink.gauge(names::API_SERVER_LATENCY, &[], latency);
        let watches = self.server.connected_watches() as f64;
        sink.gauge(names::API_SERVER_WATCHES, &[], watches);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    /// Starts the checks of a server that answers the request with a number after some seconds, or
    /// fails then. Also returns the number of requests.
    fn start(answer: fn(u64) -> Result<u64, u64>) -> (Arc<ApiServerHealth>, Arc<AtomicU64>) {
        let requests = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&requests);
        let client = crate::fake::slow_client(move |_| {
            let (seconds, reply) = match answer(counter.fetch_add(1, Ordering::Relaxed)) {
                Ok(seconds) => (seconds, crate::fake::error(404, "NotFound")),
                Err(seconds) => (seconds, None),
            };
            (Duration::from_secs(seconds), reply)
        });
        (
            ApiServerHealth::start(ApiServer::with_client(client)),
            requests,
        )
    }

    async fn pass(seconds: u64) {
        sleep(Duration::from_secs(seconds)).await;
    }

    fn reconnects(health: &ApiServerHealth) -> u64 {
        health.server.register(String::new()).0.borrow().reconnects
    }

    #[tokio::test(start_paused = true)]
    async fn failures_are_counted_from_the_first_one() {
        let (health, _) = start(|number| if number < 4 { Err(0) } else { Ok(0) });
        pass(10).await;
        assert_eq!(health.failing().map(|(time, _)| time.as_secs()), Some(10));
        pass(3).await;
        assert_eq!((health.failing(), reconnects(&health)), (None, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_server_keeps_its_connections_and_gets_fewer_checks() {
        for answer in [|_| Ok(7), |_| Ok(55)] {
            let (health, requests) = start(answer);
            for _ in 0..300 {
                pass(1).await;
                assert_eq!(health.failing(), None);
            }
            assert_eq!(reconnects(&health), 0);
            assert!(requests.load(Ordering::Relaxed) <= 32);
            assert!(health.overload().is_some_and(|note| note.contains("needs")));
            assert!(health.server.allowance(Duration::ZERO) >= Duration::from_secs(28));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_queue_that_rejects_the_second_check_replaces_no_connection() {
        let mut is_first = true;
        let client = crate::fake::slow_client(move |_| {
            if std::mem::take(&mut is_first) {
                (Duration::from_secs(7), crate::fake::error(404, "NotFound"))
            } else {
                (Duration::ZERO, crate::fake::error(429, "TooManyRequests"))
            }
        });
        let health = ApiServerHealth::start(ApiServer::with_client(client));
        pass(60).await;
        assert_eq!((health.failing(), reconnects(&health)), (None, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn silent_connections_are_replaced_at_once_but_not_often() {
        let (health, _) = start(|number| Ok(if number % 2 == 0 { 1000 } else { 0 }));
        pass(2).await;
        assert_eq!((health.failing(), reconnects(&health)), (None, 1));
        pass(50).await;
        assert_eq!(reconnects(&health), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_server_that_is_cut_off_fails_within_seconds_and_gets_new_connections_later() {
        let (health, _) = start(|number| match number {
            0 => Ok(1000),
            1..4 => Err(5),
            _ => Ok(0),
        });
        pass(7).await;
        assert!(health.failing().is_some());
        assert_eq!(health.server.allowance(Duration::ZERO), Duration::ZERO);
        assert_eq!(reconnects(&health), 0);
        pass(20).await;
        assert_eq!((health.failing(), reconnects(&health)), (None, 1));
    }
}
