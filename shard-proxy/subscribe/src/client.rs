//! Keeps a delta stream to an operator open.

mod addresses;
mod certificate;
mod certificates;
mod connect;
mod load;
mod operators;
mod probe;
mod tls;

use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use api::Backoff;
use api_telemetry::Chain;
use api_wire::MESSAGE_BYTES_MAX;
use api_wire::delivery::delivery_client::DeliveryClient;
use api_wire::delivery::{self, FromShard, ToShard, from_shard, to_shard};
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;

use crate::Plane;
use crate::disk::Writer;
use crate::shard::{Outcome, Shard, ShardStatus};
use addresses::Addresses;
use connect::{StreamError, TlsTo, connect};
use operators::Operators;

pub use certificates::{Certificates, TokenTls};
pub use load::resident_bytes;
pub use tls::FileTls;

/// Delay before the next operator is tried. It grows with each round of all operators.
const RECONNECT: Backoff = Backoff::new(Duration::from_millis(25), Duration::from_secs(1));
/// Minimum interval of the warning that no operator can be reached.
const WARN_EVERY: Duration = Duration::from_secs(30);
/// Interval of load reports, and of resync requests for the copy on disk.
const LOAD_EVERY: Duration = Duration::from_secs(1);
/// Minimum interval of the additional reports about backends at zero. Clients can cause them.
const WAKE_PAUSE: Duration = Duration::from_millis(20);
/// Maximum number of resync requests for the copy on disk in one interval.
const DISK_RESYNCS_MAX: usize = 100;
/// Messages to the operator that wait. If the queue is full, the shard waits.
const ANSWERS_MAX: usize = 1024;
/// Messages that are taken from the stream before they are processed, to report early that they will take longer.
const BACKLOG_MAX: usize = 64;
/// Messages that are processed before the shard reports its load again.
const PROCESSED_MAX: usize = 1024;
/// Number of messages before a delta above which the shard reports that it is busy.
const BACKLOG_BUSY: usize = 16;

/// DNS name in the operator's certificate.
const OPERATOR_NAME: &str = "operator.shardway.internal";
/// How long the shard waits for the next message of its initial state if there is another operator. This one can be a replica
/// without a connection to the others. The time grows with each round in which no operator sent the complete state. With a
/// single operator, the longest time limits opening the stream.
const STATE_TIMEOUT: Backoff = Backoff::new(Duration::from_secs(3), Duration::from_secs(60));

/// How the delta stream is secured.
#[derive(Debug, Clone)]
pub enum ClientTls {
    /// Certificate files that are managed outside the shard.
    Files(FileTls),
    /// A certificate that the shard requests from the operator and renews.
    Token(Arc<Certificates>),
}

/// Settings of the delta stream.
#[derive(Debug, Clone)]
pub struct ClientConfig {
    /// Number of this shard.
    pub shard: u32,
    /// `host:port` of the operators. The shard resolves the names for each round, and tries all addresses in turn. The first
    /// address depends on the shard.
    pub operators: Vec<String>,
    /// Admin endpoint of this shard, to report to the operator. For an unspecified address, the shard reports the local address
    /// of the connection.
    pub admin: SocketAddr,
    /// `None` for connections without TLS.
    pub tls: Option<ClientTls>,
    /// Replaces gRPC in a simulation.
    pub network: Option<Arc<dyn Network>>,
}

/// The two calls of the delta stream's service. `None` stands for any failure.
pub trait Network: std::fmt::Debug + Send + Sync {
    /// The state of a replica.
    fn probe(&self, operator: SocketAddr) -> BoxFuture<'_, Option<delivery::Heartbeat>>;
    /// Opens a stream. The first answer is the hello.
    fn subscribe(
        &self,
        operator: SocketAddr,
        answers: mpsc::Receiver<FromShard>,
    ) -> Option<mpsc::Receiver<ToShard>>;
}

type Messages = BoxStream<'static, Result<ToShard, tonic::Status>>;

/// Receives deltas from the operators. Never returns. Updates `status` after each message, and `connected` when a stream opens
/// or ends. When a thread is stuck, it reports that, and then neither answers nor connects again.
pub async fn run<P: Plane>(
    config: ClientConfig,
    shard: Shard<P>,
    writer: Option<Writer>,
    plane: Arc<P>,
    status: watch::Sender<ShardStatus>,
    connected: watch::Sender<bool>,
) {
    let (answers, open_stream) = watch::channel(None);
    let client = Client {
        shard,
        writer,
        plane: Arc::clone(&plane),
        answers,
        status,
        lost: VecDeque::new(),
        synced: false,
        heartbeat: watch::Sender::default(),
        current_at: None,
    };
    if let Some(ClientTls::Token(certificates)) = &config.tls {
        let renewals = Arc::clone(certificates).run(config.operators.clone(), config.shard);
        api_telemetry::task::spawn_loop("certificate", renewals);
    }
    // It can wait for the stuck thread. It is not dropped, because that would close the stream.
    let mut streams = Box::pin(reconnect(config, client, connected, STATE_TIMEOUT));
    let thread = tokio::select! {
        biased;
        thread = plane.stuck() => thread,
        () = &mut streams => return,
    };
    let answers = open_stream
        .borrow()
        .as_ref()
        .and_then(mpsc::WeakSender::upgrade);
    if let Some(answers) = answers {
        let message = Some(from_shard::Message::Stuck(delivery::Stuck { thread }));
        // Without this report, the operator notices the silence.
        let _ = answers.send(FromShard { message }).await;
    }
    std::future::pending::<()>().await;
}

/// Opens one stream after another, forever.
async fn reconnect<P: Plane>(
    config: ClientConfig,
    mut client: Client<P>,
    connected: watch::Sender<bool>,
    state_timeout: Backoff,
) {
    let mut operators = Operators::new(config.operators.clone(), config.shard);
    // Rounds of all operators: without a stream that lasted, and without a complete state.
    let (mut failed_rounds, mut incomplete_rounds) = (0_u32, 0_u32);
    let mut warned: Option<Instant> = None;
    let mut better = None;
    loop {
        client.shard.release_retained_facts();
        client.publish();
        let began = Instant::now();
        client.synced = false;
        let (operator, error) = match operators.next().await {
            Ok(next) => {
                let operator = match better.take() {
                    Some(better) => better,
                    None if operators.has_others() => {
                        probe::choose(&config, &operators.addresses, next).await
                    }
                    None => next,
                };
                let timeout = state_timeout.delay(incomplete_rounds);
                let timeout = operators.has_others().then_some(timeout);
                let stream =
                    client.stream(&config, &operators.addresses, operator, timeout, &connected);
                let error = stream.await.err().unwrap_or(StreamError::Ended);
                (Some(operator), error)
            }
            Err(error) => (None, error),
        };
        if let (Some(ClientTls::Token(certificates)), StreamError::Status(status)) =
            (&config.tls, &error)
            && status.code() == tonic::Code::PermissionDenied
        {
            certificates.renew_now();
        }
        if let StreamError::Stale(other) = error {
            better = Some(other);
        }
        let was_connected = connected.send_replace(false);
        let operator_shown = operator.map(tracing::field::display);
        if was_connected && !matches!(error, StreamError::Incomplete(_)) {
            tracing::warn!(operator = operator_shown, error = %Chain(&error), "delta stream ended; the shard keeps serving");
            warned = Some(began);
        } else if warned.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            tracing::warn!(operator = operator_shown, error = %Chain(&error), "no delta stream; the shard keeps serving and tries again");
            warned = Some(Instant::now());
        } else {
            tracing::debug!(operator = operator_shown, error = %Chain(&error), "no delta stream");
        }
        if began.elapsed() > RECONNECT.max * 2 {
            failed_rounds = 0;
        }
        if let Some(operator) = operator
            && client.synced
        {
            operators.lost(operator);
            incomplete_rounds = 0;
        } else if operators.is_round_complete() {
            incomplete_rounds = incomplete_rounds.saturating_add(1);
        }
        let random = RandomState::new().hash_one(failed_rounds);
        tokio::time::sleep(RECONNECT.delay_with_jitter(failed_rounds, random)).await;
        // Within a round the delay stays the same: the next operator can work although this one failed.
        if operators.is_round_complete() {
            failed_rounds = failed_rounds.saturating_add(1);
        }
    }
}

struct Client<P: Plane> {
    shard: Shard<P>,
    writer: Option<Writer>,
    plane: Arc<P>,
    /// The queue of the newest stream.
    answers: watch::Sender<Option<mpsc::WeakSender<FromShard>>>,
    status: watch::Sender<ShardStatus>,
    /// Gateways, and (`None`) the facts, that the copy on disk lacks and that were not requested yet.
    lost: VecDeque<Option<api::GatewayKey>>,
    /// Whether the operator has sent the complete state on this stream.
    synced: bool,
    /// The last heartbeat on this stream.
    heartbeat: watch::Sender<Option<delivery::Heartbeat>>,
    /// See [`ShardStatus::current_at`].
    current_at: Option<std::time::Instant>,
}

impl<P: Plane> Client<P> {
    /// Runs one stream until it ends. With `state_timeout`, returns an error if the operator sends nothing for that time before
    /// the state is complete.
    async fn stream(
        &mut self,
        config: &ClientConfig,
        addresses: &Addresses,
        operator: SocketAddr,
        state_timeout: Option<Duration>,
        connected: &watch::Sender<bool>,
    ) -> Result<(), StreamError> {
        let (answers, receiver) = mpsc::channel(ANSWERS_MAX);
        let mut hello = |local| {
            self.shard.reset_stream();
            [self
                .shard
                .hello(config.shard, &advertised(config.admin, local).to_string())]
        };
        let mut messages: Messages = if let Some(network) = &config.network {
            send(&answers, hello(config.admin.ip())).await?;
            ReceiverStream::new(
                network
                    .subscribe(operator, receiver)
                    .ok_or(StreamError::Ended)?,
            )
            .map(Ok)
            .boxed()
        } else {
            let connection = connect(operator, tls_to(config).await?).await?;
            let mut client = DeliveryClient::new(connection.channel)
                .max_decoding_message_size(MESSAGE_BYTES_MAX)
                .max_encoding_message_size(MESSAGE_BYTES_MAX);
            send(&answers, hello(connection.local)).await?;
            let open_within = state_timeout.unwrap_or(STATE_TIMEOUT.max);
            let opened =
                tokio::time::timeout(open_within, client.subscribe(ReceiverStream::new(receiver)))
                    .await;
            let messages = opened
                .map_err(|_| StreamError::Incomplete(open_within))??
                .into_inner();
            // The client owns the connection.
            messages.inspect(move |_| _ = &client).boxed()
        };
        self.answers.send_replace(Some(answers.downgrade()));
        connected.send_replace(true);
        tracing::info!(%operator, "delta stream open");
        let mut load = tokio::time::interval(LOAD_EVERY);
        let mut next_wake = Instant::now();
        let mut backlog = VecDeque::new();
        let mut last_message = Instant::now();
        self.heartbeat.send_replace(None);
        let mut better = Box::pin(probe::wait_for_better(
            config,
            addresses,
            operator,
            self.heartbeat.subscribe(),
        ));
        loop {
            let plane = Arc::clone(&self.plane);
            let waking = async move {
                tokio::time::sleep_until(next_wake).await;
                plane.waking().await;
            };
            let timeout = state_timeout.filter(|_| !self.synced);
            tokio::select! {
                message = messages.try_next() => {
                    let Some(message) = message? else { return Err(StreamError::Ended) };
                    backlog.push_back(message);
                    self.process(&mut backlog, &mut messages, &answers).await?;
                    last_message = Instant::now();
                }
                other = &mut better, if self.synced => return Err(StreamError::Stale(other)),
                () = waking => {
                    next_wake = Instant::now() + WAKE_PAUSE;
                    send(&answers, [self.load_report()]).await?;
                }
                _ = load.tick() => {
                    send(&answers, [self.load_report()]).await?;
                    let outcome = self.resync_for_disk();
                    self.complete(outcome, &answers).await?;
                    self.shard.release_retained_facts();
                    let (plane, heartbeat) = (&*self.plane, *self.heartbeat.borrow());
                    let work = self.shard.bind_again();
                    let outcome = reporting_load(work, plane, heartbeat, &answers).await;
                    self.complete(outcome, &answers).await?;
                }
                () = tokio::time::sleep_until(last_message + timeout.unwrap_or_default()), if timeout.is_some() => {
                    return Err(StreamError::Incomplete(timeout.unwrap_or_default()));
                }
            }
        }
    }

    /// Processes messages until none is available or [`PROCESSED_MAX`] is reached. Before a message that takes long, or that waits
    /// behind many others, it reports that the shard is busy.
    async fn process(
        &mut self,
        backlog: &mut VecDeque<ToShard>,
        messages: &mut Messages,
        answers: &mpsc::Sender<FromShard>,
    ) -> Result<(), StreamError> {
        let mut processed = 0;
        while !backlog.is_empty() || self.shard.is_building() {
            api_progress::beat();
            if let Some(message) = self.shard.take_next(backlog) {
                processed += 1;
                self.process_message(message, answers).await?;
            } else {
                let mut outcome = Outcome::default();
                self.shard.continue_build(&mut outcome);
                self.complete(outcome, answers).await?;
                let_stream_run().await;
            }
            while processed < PROCESSED_MAX
                && backlog.len() < BACKLOG_MAX
                && let Some(message) = available(messages).await?
            {
                if backlog.len() >= BACKLOG_BUSY
                    && let Some(busy) = Shard::<P>::busy(&message, true)
                {
                    send(answers, [busy]).await?;
                }
                backlog.push_back(message);
            }
        }
        Ok(())
    }

    async fn process_message(
        &mut self,
        message: ToShard,
        answers: &mpsc::Sender<FromShard>,
    ) -> Result<(), StreamError> {
        if let Some(busy) = Shard::<P>::busy(&message, false) {
            send(answers, [busy]).await?;
            let_stream_run().await;
        }
        self.note_progress(&message);
        let (plane, heartbeat) = (&*self.plane, *self.heartbeat.borrow());
        let work = self.shard.message(message);
        let outcome = reporting_load(work, plane, heartbeat, answers).await;
        self.complete(outcome, answers).await
    }

    fn note_progress(&mut self, message: &ToShard) {
        self.synced |= matches!(message.message, Some(to_shard::Message::Synced(_)));
        let Some(to_shard::Message::Heartbeat(heartbeat)) = message.message else {
            // Heartbeats can wait behind many other messages. The operator is not silent then.
            return self.heartbeat.send_modify(|_| {});
        };
        self.heartbeat.send_replace(Some(heartbeat));
        let current_at = heartbeat
            .age_ms
            .and_then(|age| std::time::Instant::now().checked_sub(Duration::from_millis(age)));
        self.current_at = self.current_at.max(current_at);
    }

    fn load_report(&self) -> FromShard {
        load::report(&*self.plane, *self.heartbeat.borrow())
    }

    /// Stores the changes on disk, updates the status, and sends the answers.
    async fn complete(
        &mut self,
        outcome: Outcome,
        answers: &mpsc::Sender<FromShard>,
    ) -> Result<(), StreamError> {
        if let Some(writer) = &self.writer {
            for change in outcome.changes {
                writer.write(change);
            }
        }
        self.publish();
        send(answers, outcome.answers).await
    }

    fn publish(&self) {
        let now = ShardStatus {
            current_at: self.current_at,
            ..self.shard.status()
        };
        self.status.send_if_modified(|status| {
            let changed = *status != now;
            *status = now;
            changed
        });
    }

    /// Requests a part of what the copy on disk lacks.
    fn resync_for_disk(&mut self) -> Outcome {
        if let Some(writer) = &self.writer {
            let (lost, all) = writer.take_lost();
            self.lost.extend(lost);
            if all {
                self.lost = self.shard.all_stored().into();
            }
        }
        let mut outcome = Outcome::default();
        let count = self.lost.len().min(DISK_RESYNCS_MAX);
        for lost in self.lost.drain(..count) {
            let requested = self.shard.resync_for_disk(lost.as_ref());
            outcome.answers.extend(requested.answers);
        }
        outcome
    }
}

/// TLS settings for the next connection; `None` for connections without TLS.
async fn tls_to(config: &ClientConfig) -> Result<Option<TlsTo>, StreamError> {
    let tls = match &config.tls {
        None => return Ok(None),
        Some(ClientTls::Files(files)) => files.load()?,
        Some(ClientTls::Token(certificates)) => certificates.tls().await?,
    };
    Ok(Some(TlsTo {
        config: tls,
        server_name: OPERATOR_NAME.into(),
    }))
}

/// The admin endpoint as the operator can reach it.
fn advertised(admin: SocketAddr, local: IpAddr) -> SocketAddr {
    if admin.ip().is_unspecified() {
        SocketAddr::new(local.to_canonical(), admin.port())
    } else {
        admin
    }
}

async fn send(
    answers: &mpsc::Sender<FromShard>,
    messages: impl IntoIterator<Item = FromShard>,
) -> Result<(), StreamError> {
    for message in messages {
        let sent = answers.send(message).await;
        sent.map_err(|_| StreamError::Ended)?;
    }
    Ok(())
}

/// Runs `work`, and meanwhile reports the load. The work can wait for a slow worker, and the
/// operator withdraws a shard whose reports end.
async fn reporting_load<T>(
    work: impl Future<Output = T>,
    plane: &impl Plane,
    heartbeat: Option<delivery::Heartbeat>,
    answers: &mpsc::Sender<FromShard>,
) -> T {
    let mut work = std::pin::pin!(work);
    loop {
        if let Ok(result) = tokio::time::timeout(LOAD_EVERY, &mut work).await {
            return result;
        }
        // The work must be completed also after the end of the stream, which its answer notices.
        let _ = answers.send(load::report(plane, heartbeat)).await;
    }
}

/// The tasks of the stream share this thread, and must run to send and receive messages.
async fn let_stream_run() {
    for _ in 0..4 {
        tokio::task::yield_now().await;
    }
}

/// The next message if it has arrived already. Returns `None` at the end of the stream too.
async fn available(messages: &mut Messages) -> Result<Option<ToShard>, StreamError> {
    let polled = std::future::poll_fn(|context| {
        Poll::Ready(match Pin::new(&mut *messages).poll_next(context) {
            Poll::Ready(message) => message,
            Poll::Pending => None,
        })
    });
    Ok(polled.await.transpose()?)
}

#[cfg(test)]
mod tests;
