//! `explain`: predicts what a shard does with a request, without sending it.
//!
//! ```text
//!   URL, headers -> Question -> Gateways for its address -> the shard's own table, checks and filters -> Answer -> text or JSON
//! ```
//!
//! `perf/e2e/tests/explain` compares the answers with real requests.

mod answer;
mod connection;
mod gateways;
mod policies;
mod question;
mod render;
mod request;
mod target;
mod text;

use api::{BackendKey, ObjectKey};
use api_snapshot::Fact;
use api_snapshot::facts::Backend;
use serde_json::json;

use self::answer::Answer;
use self::question::Question;
use crate::client::Client;
use crate::output::Output;

#[derive(Debug, clap::Args)]
pub(crate) struct Explain {
    /// Method (default: GET) and URL. Host and port select the Gateway. Schemes: http (default), https, tcp, tls, udp
    #[arg(required = true, num_args = 1..=2, value_name = "[METHOD] URL")]
    request: Vec<String>,
    /// Method, as in curl
    #[arg(
        short = 'X',
        long = "request",
        value_name = "METHOD",
        default_value = "GET"
    )]
    method: String,
    /// Header, NAME: VALUE. Can be repeated
    #[arg(short = 'H', long = "header", value_name = "HEADER")]
    headers: Vec<String>,
    /// Body of the request, for rules with a bodyMatch. Also set the header Content-Type
    #[arg(long, value_name = "TEXT")]
    body: Option<String>,
    /// Gateway, NAMESPACE/NAME, if the URL's host and port do not select one
    #[arg(short, long, value_name = "GATEWAY")]
    gateway: Option<String>,
    #[command(flatten)]
    output: Output,
}

impl Explain {
    pub(crate) async fn run(&self, client: &Client) -> anyhow::Result<String> {
        let (method, url) = match &self.request[..] {
            [method, url] => (method, url),
            [url] => (&self.method, url),
            _ => anyhow::bail!("name one URL"),
        };
        let mut question = Question::read(method, url, &self.headers)?;
        question.body = self.body.clone().unwrap_or_default();
        let answers = answers(client, &question, self.gateway.as_deref()).await?;
        self.output.render(&json!({"gateways": answers}), || {
            Vec::from_iter(answers.iter().map(render::text)).join("\n")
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
    let answers = answers(client, &question, gateway).await?.into_iter();
    let mut direct = answers.filter(|answer| !answer.requires_proxy_protocol);
    Ok(direct.find_map(|answer| Some(answer.rule?.route)))
}

/// One answer for each Gateway that the request can reach; at least one.
async fn answers(
    client: &Client,
    question: &Question,
    gateway: Option<&str>,
) -> anyhow::Result<Vec<Answer>> {
    let mut answers = Vec::new();
    for port in gateways::ports(client, question, gateway).await? {
        let mut answer = Answer::new(&port);
        if !connection::explain(client, &port, question, &mut answer).await? {
            request::explain(client, &port, question, &mut answer).await?;
        }
        answers.push(answer);
    }
    Ok(answers)
}

async fn backend_fact(client: &Client, key: &BackendKey) -> anyhow::Result<Option<Backend>> {
    let suffix = match (key.kind.is_service(), key.transport.is_tcp()) {
        (false, _) => "/XBackend",
        (true, true) => "",
        (true, false) => "/UDP",
    };
    let BackendKey {
        namespace,
        name,
        port,
        ..
    } = key;
    let path = format!("/api/v1/backends/{namespace}/{name}/{port}{suffix}");
    let Some(bytes) = client.bytes_if_any(&path).await? else {
        return Ok(None);
    };
    Ok(match api_snapshot::decode("fact", &bytes)? {
        Fact::Backend(backend) => Some(backend),
        _ => None,
    })
}

#[cfg(test)]
mod tests;
