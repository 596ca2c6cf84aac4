//! The clients of all sites. The loop is open: a slow response delays no other request.

use std::cell::RefCell;
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use perf_load::client::is_unprocessed;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::sync::mpsc;
use tokio::task::{JoinSet, LocalSet};
use tokio_rustls::TlsConnector;

use super::{BODY_BYTES, Block, HTTP_PORT, HTTPS_PORT, ROUTES, Site, TCP_PORT, draws};
use crate::authority::Authority;

const RESPONSE_WITHIN: Duration = Duration::from_secs(30);
/// Requests that are due and not begun. The clock waits beyond that.
const DUE_MAX: usize = 4096;
/// Failures whose text is kept.
const ERRORS_MAX: usize = 10;
/// A request that the proxy has certainly not processed is sent again, as each client does.
const ATTEMPTS_MAX: usize = 4;

/// What a client speaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protocol {
    Http1,
    /// With TLS.
    Http2,
    /// HTTP/1.1 through a TCPRoute.
    Tunnel,
}

impl Protocol {
    /// The port of its listener.
    pub(crate) fn port(self) -> u16 {
        match self {
            Self::Http1 => HTTP_PORT,
            Self::Http2 => HTTPS_PORT,
            Self::Tunnel => TCP_PORT,
        }
    }
}

/// The requests of one round.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Load {
    pub(crate) per_sec: u32,
    pub(crate) duration: Duration,
    /// The part of the requests that first replaces the connection to its site.
    pub(crate) new_connections: f64,
    pub(crate) seed: u64,
}

/// What the requests of a round have got.
#[derive(Debug, Default)]
pub(crate) struct Results {
    pub(crate) successes: Vec<Success>,
    pub(crate) failed: usize,
    /// The first failures.
    pub(crate) errors: Vec<String>,
}

/// A request that got its response.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Success {
    /// When it was due, from the start of its round.
    pub(crate) at: Duration,
    /// From the time at which it was due.
    pub(crate) latency: Duration,
    pub(crate) has_connected: bool,
}

/// Connections to the first sites of one proxy. They stay open between rounds.
pub(crate) struct Clients {
    shared: Rc<Shared>,
    runtime: Runtime,
}

struct Shared {
    address_of: Box<dyn Fn(Site) -> SocketAddr>,
    protocol: Protocol,
    tls: TlsConnector,
    /// The connections of each site that can take a request.
    idle: RefCell<Vec<Vec<Sender>>>,
}

enum Sender {
    Http1(http1::SendRequest<Empty<Bytes>>),
    Http2(http2::SendRequest<Empty<Bytes>>),
}

struct DueRequest {
    site: Site,
    route: usize,
    is_new_connection: bool,
    round_began: Instant,
    at: Duration,
}

impl Clients {
    pub(crate) fn new(
        proxy: Block,
        protocol: Protocol,
        sites: usize,
        authority: &Authority,
    ) -> anyhow::Result<Self> {
        let address_of = move |site: Site| (site.address(proxy), protocol.port()).into();
        Self::with_addresses(address_of, protocol, sites, authority)
    }

    /// For sites that have no address of their own.
    pub(crate) fn with_addresses(
        address_of: impl Fn(Site) -> SocketAddr + 'static,
        protocol: Protocol,
        sites: usize,
        authority: &Authority,
    ) -> anyhow::Result<Self> {
        let shared = Shared {
            address_of: Box::new(address_of),
            protocol,
            tls: authority.http2_client().into(),
            idle: RefCell::new(Site::first(sites).map(|_| Vec::new()).collect()),
        };
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        Ok(Self {
            shared: Rc::new(shared),
            runtime: runtime.enable_all().build()?,
        })
    }

    /// Sends one request to each site, so that both sides of the proxy have a connection.
    pub(crate) fn warm_up(&self) -> anyhow::Result<()> {
        let sites = self.shared.idle.borrow().len();
        for site in Site::first(sites) {
            self.runtime.block_on(self.shared.get(site, 0))?;
        }
        Ok(())
    }

    /// Sends one request to any site, on a connection that then ends. Returns whether the site is served; a wrong response is an error.
    pub(crate) fn get_once(&self, site: Site) -> anyhow::Result<bool> {
        let get = async {
            let Ok(mut sender) = self.shared.connect(site).await else {
                return Ok(false);
            };
            match sender.send(site, 0).await {
                Ok(Some(response)) if response.status() == 200 => {
                    check(site, response).await.map(|()| true)
                }
                _ => Ok(false),
            }
        };
        self.runtime
            .block_on(async { tokio::time::timeout(RESPONSE_WITHIN, get).await? })
    }

    /// Sends the requests of a round, and waits for their responses.
    pub(crate) fn run(&self, load: Load) -> Results {
        let sites = self.shared.idle.borrow().len();
        let (due, requests) = mpsc::channel(DUE_MAX);
        std::thread::scope(|scope| {
            // On a thread, because the runtime's timers would send the requests of each millisecond together.
            scope.spawn(move || {
                let rng = &mut StdRng::seed_from_u64(load.seed);
                let (began, mut at) = (Instant::now(), Duration::ZERO);
                while at < load.duration {
                    std::thread::sleep(at.saturating_sub(began.elapsed()));
                    let _ = due.blocking_send(DueRequest {
                        site: Site::nth(draws::site(rng, sites)),
                        route: rng.random_range(0..ROUTES),
                        is_new_connection: rng.random_bool(load.new_connections),
                        round_began: began,
                        at,
                    });
                    at += draws::pause(rng, load.per_sec);
                }
            });
            LocalSet::new().block_on(&self.runtime, self.send_all(requests))
        })
    }

    async fn send_all(&self, mut requests: mpsc::Receiver<DueRequest>) -> Results {
        let (mut results, mut running) = (Results::default(), JoinSet::new());
        loop {
            tokio::select! {
                Some(request) = requests.recv() => {
                    running.spawn_local(Rc::clone(&self.shared).send_due(request));
                }
                Some(ended) = running.join_next() => results.add(ended.unwrap_or_else(|panic| Err(panic.into()))),
                else => return results,
            }
        }
    }
}

impl Results {
    fn add(&mut self, result: anyhow::Result<Success>) {
        match result {
            Ok(success) => self.successes.push(success),
            Err(error) => {
                self.failed += 1;
                if self.errors.len() < ERRORS_MAX {
                    self.errors.push(format!("{error:#}"));
                }
            }
        }
    }
}

impl Shared {
    async fn send_due(self: Rc<Self>, request: DueRequest) -> anyhow::Result<Success> {
        if request.is_new_connection {
            self.idle.borrow_mut()[request.site.number].pop();
        }
        let has_connected = self.get(request.site, request.route).await?;
        Ok(Success {
            at: request.at,
            latency: (request.round_began + request.at).elapsed(),
            has_connected,
        })
    }

    /// Returns whether the request has opened a connection.
    async fn get(&self, site: Site, route: usize) -> anyhow::Result<bool> {
        let attempts = async {
            let mut has_connected = false;
            for _ in 0..ATTEMPTS_MAX {
                let mut sender = match self.take(site) {
                    Some(sender) => sender,
                    None => {
                        has_connected = true;
                        self.connect(site).await?
                    }
                };
                if let Some(response) = sender.send(site, route).await? {
                    check(site, response).await?;
                    self.keep(site, sender);
                    return Ok(has_connected);
                }
                self.idle.borrow_mut()[site.number].clear();
            }
            bail!("{ATTEMPTS_MAX} connections have ended before the request")
        };
        let ended = tokio::time::timeout(RESPONSE_WITHIN, attempts).await;
        let ended = ended.unwrap_or_else(|late| Err(late.into()));
        ended.with_context(|| format!("{:?} to {}", self.protocol, site.host()))
    }

    fn take(&self, site: Site) -> Option<Sender> {
        let idle = &mut self.idle.borrow_mut()[site.number];
        match idle.last()? {
            Sender::Http1(_) => idle.pop(),
            Sender::Http2(shared) => Some(Sender::Http2(shared.clone())),
        }
    }

    fn keep(&self, site: Site, sender: Sender) {
        let idle = &mut self.idle.borrow_mut()[site.number];
        if idle.is_empty() || matches!(sender, Sender::Http1(_)) {
            idle.push(sender);
        }
    }

    async fn connect(&self, site: Site) -> anyhow::Result<Sender> {
        let stream = TcpStream::connect((self.address_of)(site)).await?;
        stream.set_nodelay(true)?;
        if self.protocol != Protocol::Http2 {
            let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
            tokio::spawn(connection);
            return Ok(Sender::Http1(sender));
        }
        let stream = self.tls.connect(site.host().try_into()?, stream).await?;
        let (sender, connection) =
            http2::handshake(TokioExecutor::new(), TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        Ok(Sender::Http2(sender))
    }
}

impl Sender {
    /// `None` if the proxy has ended the connection, and has certainly not processed the request.
    async fn send(
        &mut self,
        site: Site,
        route: usize,
    ) -> anyhow::Result<Option<Response<Incoming>>> {
        let host = site.host();
        let response = match self {
            Self::Http1(sender) => {
                if sender.ready().await.is_err() {
                    return Ok(None);
                }
                let request = Request::get(format!("/r{route}/page")).header("host", host);
                sender.try_send_request(request.body(Empty::new())?).await
            }
            Self::Http2(sender) => {
                let request = Request::get(format!("https://{host}/r{route}/page"));
                sender.try_send_request(request.body(Empty::new())?).await
            }
        };
        match response {
            Ok(response) => Ok(Some(response)),
            Err(error) if is_unprocessed(&error) => Ok(None),
            Err(error) => Err(error.into_error().into()),
        }
    }
}

/// Fails unless the response is whole, and from an endpoint of the site.
async fn check(site: Site, response: Response<Incoming>) -> anyhow::Result<()> {
    ensure!(response.status() == 200, "status {}", response.status());
    let endpoint = response.headers().get("x-endpoint");
    let endpoint: Ipv4Addr = endpoint
        .context("not from the backend")?
        .to_str()?
        .parse()?;
    let expected = Block(endpoint.octets()[1]).address(site.slot);
    ensure!(endpoint == expected, "{endpoint} is of another tenant");
    let body = response.into_body().collect().await?.to_bytes();
    ensure!(body.len() == BODY_BYTES, "{} bytes", body.len());
    Ok(())
}
