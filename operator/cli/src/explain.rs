//! `explain`: predicts what a shard does with a request, without sending it.
//!
//! ```text
//!   URL, headers -> Question -> Gateways for its address -> the shard's own table, checks and steps -> Answer -> text or JSON
//! ```
//!
//! `perf/e2e/tests/explain` compares the answers with real requests.

mod answer;
mod connection;
mod credentials;
mod data;
mod gateways;
mod problems;
mod question;
mod render;
mod request;
mod target;
mod text;

use std::net::IpAddr;

use api::{GatewayKey, ObjectKey};
use serde_json::json;

use self::answer::Answer;
use self::data::Data;
use self::question::Question;
use crate::client::Client;
use crate::output::Output;
use crate::terminal::{line, report};

#[derive(Debug, clap::Args)]
pub(crate) struct Explain {
    /// Method and URL. Host and port select the Gateway. Schemes: http (default), https, tcp, tls, udp
    #[arg(required = true, num_args = 1..=2, value_name = "[METHOD] URL")]
    request: Vec<String>,
    /// Method, as in curl [default: GET, or POST with -d and --json]
    #[arg(short = 'X', long = "request", value_name = "METHOD")]
    method: Option<String>,
    /// Header, NAME: VALUE. Can be repeated
    #[arg(short = 'H', long = "header", value_name = "HEADER")]
    headers: Vec<String>,
    #[command(flatten)]
    data: Data,
    #[command(flatten)]
    credentials: credentials::Credentials,
    /// Gateway, NAMESPACE/NAME, if the URL's host and port do not select one
    #[arg(short, long, value_name = "GATEWAY")]
    gateway: Option<String>,
    /// Address from which the client connects, for policies with lists of addresses [default: 127.0.0.1]
    #[arg(long, value_name = "ADDRESS")]
    from: Option<IpAddr>,
    #[command(flatten)]
    output: Output,
}

/// Where the proxy of `up` sends the requests of browsers for a name.
#[derive(Debug)]
pub(crate) struct BrowserSite {
    pub(crate) gateway: GatewayKey,
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) is_tls: bool,
}

impl Explain {
    /// `site` gets the name and the port of a URL that can be one for browsers.
    pub(crate) async fn run(
        &self,
        client: &Client,
        site: impl AsyncFnOnce(&str, u16) -> anyhow::Result<Option<BrowserSite>>,
    ) -> anyhow::Result<String> {
        let (method, url) = match &self.request[..] {
            [method, url] => (method.as_str(), url),
            [url] => (self.method.as_deref().unwrap_or(self.data.method()), url),
            _ => anyhow::bail!("name one URL"),
        };
        let headers = Vec::from_iter(
            self.headers
                .iter()
                .cloned()
                .chain(self.credentials.header()),
        );
        let mut question = Question::read(method, url, &headers)?;
        question.set_body(self.data.read()?, self.data.default_headers());
        question.from = self.from;
        let mut gateway = self.gateway.clone();
        let is_plain_http = question.transport.is_tcp() && !question.is_tls;
        if is_plain_http
            && question.name().ends_with(".localhost")
            && let Some(site) = site(&question.name(), question.port).await?
        {
            question.send_to(&site.host, site.port, site.is_tls)?;
            gateway.get_or_insert(site.gateway.to_string());
            let scheme = if site.is_tls { "https" } else { "http" };
            report(&line(
                "note:",
                &format!(
                    "`up` passes this request of a browser to {scheme}://{}:{}",
                    site.host, site.port
                ),
            ));
        }
        let (mut answers, omitted) = answers(client, &question, gateway.as_deref()).await?;
        for answer in &mut answers {
            answer.problems = problems::find(client, answer).await?;
        }
        self.output.render(&json!({"gateways": answers, "omittedGateways": omitted}), || {
            let more = format!("{omitted} more Gateways take this request too; select one with --gateway, or use its address in the URL\n");
            let texts = answers.iter().map(render::text).chain((omitted > 0).then_some(more));
            Vec::from_iter(texts).join("\n")
        })
    }
}

/// The route that a request matches. `None` also if the port requires the PROXY protocol, which ordinary clients do not send.
pub(crate) async fn matched_route(
    client: &Client,
    method: &str,
    url: &str,
    headers: &[String],
    gateway: Option<&str>,
) -> anyhow::Result<Option<ObjectKey>> {
    let question = Question::read(method, url, headers)?;
    let answers = answers(client, &question, gateway).await?.0.into_iter();
    let mut direct = answers.filter(|answer| !answer.requires_proxy_protocol);
    Ok(direct.find_map(|answer| Some(answer.rule?.route)))
}

/// One answer for each Gateway that the request can reach, at least one, and the number of further Gateways without an answer.
async fn answers(
    client: &Client,
    question: &Question,
    gateway: Option<&str>,
) -> anyhow::Result<(Vec<Answer>, usize)> {
    let mut answers = Vec::new();
    let (ports, omitted) = gateways::ports(client, question, gateway).await?;
    for port in ports {
        let mut answer = Answer::new(&port);
        if !connection::explain(client, &port, question, &mut answer).await? {
            request::explain(client, &port, question, &mut answer).await?;
        }
        answers.push(answer);
    }
    Ok((answers, omitted))
}

#[cfg(test)]
mod tests;
