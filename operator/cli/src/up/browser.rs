//! Lets a browser open routes. Browsers resolve all names below `localhost` to 127.0.0.1 (RFC 6761, section 6.3), but each Gateway has
//! its own address. So a small proxy on 127.0.0.1 selects the Gateway by the name, see [`sites`].

mod sites;

use std::convert::Infallible;
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use futures::future::BoxFuture;
use http::header::{ACCEPT, CONNECTION, HOST, LOCATION, UPGRADE};
use http::{Request, Response, StatusCode};
use http_body_util::Either;
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use operator_client::http1::{self, Body, Stream};
use tokio::net::TcpStream;
use tokio::sync::Mutex;

use self::sites::Sites;
use super::targets::FolderState;
use crate::client::Client;
use crate::loopback::listen_on_loopback;

/// The first port that is tried.
const PORT: u16 = 7080;
/// The file in the data folder that contains the port, for other commands.
const PORT_FILE: &str = "browser-port";
/// How long the list of sites is used before the folder is parsed again.
const SITES_AGE_MAX: Duration = Duration::from_secs(1);
/// Pause after `accept` has failed.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Listens on `port`, or on the first free one from [`PORT`].
pub(super) fn listen(port: Option<u16>) -> anyhow::Result<Vec<TcpListener>> {
    listen_on_loopback(port, PORT).context("listen for browsers; choose another --browser-port")
}

pub(super) struct Browser {
    client: Client,
    port: u16,
    /// The URL of the console.
    console: Option<String>,
    /// With the time at which the folder was read.
    sites: Mutex<(Instant, Arc<Sites>)>,
}

impl Browser {
    /// Serves the sockets of [`listen`].
    pub(super) fn start(
        client: Client,
        listeners: Vec<TcpListener>,
        data: &Path,
        console: Option<String>,
    ) -> anyhow::Result<Arc<Self>> {
        let port = listeners[0].local_addr()?.port();
        // On a full disk, `up` still serves. Only `explain` then does not know the URLs for browsers.
        let _ = std::fs::write(data.join(PORT_FILE), port.to_string());
        let browser = Arc::new(Self {
            client,
            port,
            console,
            sites: Mutex::new((Instant::now(), Arc::new(Sites::empty(port)))),
        });
        for listener in listeners {
            listener.set_nonblocking(true)?;
            tokio::spawn(Arc::clone(&browser).accept(listener.try_into()?));
        }
        Ok(browser)
    }

    /// The URL of one site, and that of the list of all.
    pub(super) async fn describe(&self) -> String {
        let list = format!("http://localhost:{}/", self.port);
        match self.sites.lock().await.1.urls().first() {
            Some(url) => format!("{url}; {list} lists all"),
            None => format!("{list} lists the sites"),
        }
    }

    async fn accept(self: Arc<Self>, listener: tokio::net::TcpListener) {
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            };
            let browser = Arc::clone(&self);
            let service = hyper::service::service_fn(move |request| {
                let browser = Arc::clone(&browser);
                Box::pin(async move {
                    let response = browser.forward(request).await;
                    Ok::<_, Infallible>(response.unwrap_or_else(|error| {
                        text(StatusCode::BAD_GATEWAY, format!("{error:#}\n"))
                    }))
                })
            });
            tokio::spawn(
                hyper::server::conn::http1::Builder::new()
                    .serve_connection(TokioIo::new(stream), service)
                    .with_upgrades(),
            );
        }
    }

    async fn forward(&self, mut request: Request<Incoming>) -> anyhow::Result<Response<Body>> {
        let host = request
            .headers()
            .get(HOST)
            .and_then(|host| host.to_str().ok())
            .unwrap_or_default();
        let name = host
            .split(':')
            .next()
            .unwrap_or_default()
            .to_ascii_lowercase();
        // A web page must not reach the Gateways through a name of its own that resolves to 127.0.0.1.
        if name != "localhost" && !name.ends_with(".localhost") {
            return Ok(text(
                StatusCode::MISDIRECTED_REQUEST,
                format!("open http://localhost:{}/\n", self.port),
            ));
        }
        let sites = self.sites().await?;
        let Some((site, host)) = sites.find(&name) else {
            let status = if name == "localhost" {
                StatusCode::OK
            } else {
                StatusCode::NOT_FOUND
            };
            let list = format!(
                "HTTPRoutes are served at these URLs:\n\n{}\n",
                sites.urls().join("\n")
            );
            // Programs read this list, so only a browser gets the address of the console.
            let accept = request
                .headers()
                .get(ACCEPT)
                .and_then(|value| value.to_str().ok());
            let console = self
                .console
                .as_ref()
                .filter(|_| accept.is_some_and(|of| of.contains("text/html")));
            let console = console.map(|url| format!("\nThe console is at {url}\n"));
            return Ok(text(status, list + &console.unwrap_or_default()));
        };
        request.headers_mut().insert(HOST, host.parse()?);
        let stream = TcpStream::connect(site.address)
            .await
            .with_context(|| format!("connect to the Gateway at {}", site.address))?;
        let stream: Box<dyn Stream> = if site.is_tls {
            Box::new(crate::unverified_tls::connect(stream, &host).await?)
        } else {
            Box::new(stream)
        };
        let mut response = exchange(stream, request).await?;
        let location = response
            .headers()
            .get(LOCATION)
            .and_then(|location| sites.local_url(location.to_str().ok()?));
        if let Some(location) = location {
            response.headers_mut().insert(LOCATION, location.parse()?);
        }
        Ok(response.map(Either::Left))
    }

    /// Updates the sites from a state of the folder that was just read.
    pub(super) async fn update(&self, state: &FolderState) {
        let mut sites = self.sites.lock().await;
        *sites = (Instant::now(), Arc::new(sites.1.updated(state)));
    }

    async fn sites(&self) -> anyhow::Result<Arc<Sites>> {
        let mut sites = self.sites.lock().await;
        if sites.0.elapsed() > SITES_AGE_MAX {
            let state = FolderState::read(&self.client).await?;
            *sites = (Instant::now(), Arc::new(sites.1.updated(&state)));
        }
        Ok(Arc::clone(&sites.1))
    }
}

/// Where the `up` of an operator sends a browser's requests for a name and port. `None` if the port is not the one for browsers.
pub(crate) async fn browser_site(
    client: &Client,
    name: &str,
    port: u16,
) -> anyhow::Result<Option<operator_console::Site>> {
    if client.cluster().is_some() {
        return Ok(None);
    }
    let info: serde_json::Value = client.json("/api/v1/info").await?;
    let file = Path::new(info["data"].as_str().unwrap_or_default()).join(PORT_FILE);
    if !std::fs::read_to_string(file).is_ok_and(|own| own == port.to_string()) {
        return Ok(None);
    }
    let sites = Sites::empty(port).updated(&FolderState::read(client).await?);
    site(&sites, name, port).map(Some)
}

impl operator_console::Browser for Browser {
    fn port(&self) -> u16 {
        self.port
    }

    fn site<'a>(
        &'a self,
        name: &'a str,
    ) -> BoxFuture<'a, anyhow::Result<Option<operator_console::Site>>> {
        Box::pin(async { site(&*self.sites().await?, name, self.port).map(Some) })
    }
}

fn site(sites: &Sites, name: &str, port: u16) -> anyhow::Result<operator_console::Site> {
    let (site, host) = sites
        .find(name)
        .with_context(|| format!("no HTTPRoute has the name {name} for browsers; http://localhost:{port}/ lists the names"))?;
    Ok(operator_console::Site {
        gateway: site.gateway.clone(),
        host,
        port: site.address.port(),
        is_tls: site.is_tls,
    })
}

/// Sends one request on a new connection. After a switch of protocols, for example to WebSocket, it copies bytes in both directions.
async fn exchange(
    stream: Box<dyn Stream>,
    mut request: Request<Incoming>,
) -> anyhow::Result<Response<Incoming>> {
    let client = request
        .headers()
        .contains_key(UPGRADE)
        .then(|| hyper::upgrade::on(&mut request));
    let mut response = http1::send_once(stream, request.map(Either::Left)).await?;
    match client.filter(|_| response.status() == StatusCode::SWITCHING_PROTOCOLS) {
        Some(client) => {
            let gateway = hyper::upgrade::on(&mut response);
            tokio::spawn(async move {
                if let (Ok(client), Ok(gateway)) = (client.await, gateway.await) {
                    let _ = tokio::io::copy_bidirectional(
                        &mut TokioIo::new(client),
                        &mut TokioIo::new(gateway),
                    )
                    .await;
                }
            });
        }
        None => drop(response.headers_mut().remove(CONNECTION)),
    }
    Ok(response)
}

fn text(status: StatusCode, text: String) -> Response<Body> {
    let mut response = Response::new(http1::full(text.into()));
    *response.status_mut() = status;
    let plain = http::HeaderValue::from_static("text/plain; charset=utf-8");
    response
        .headers_mut()
        .insert(http::header::CONTENT_TYPE, plain);
    response
}
