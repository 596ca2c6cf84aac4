//! `explain`: the flags of curl, and the answer of `operator-explain` as text or JSON.

mod credentials;
mod data;
mod render;

use std::net::IpAddr;

use api::{Kind, ObjectKey};
use operator_console::Site;
use operator_explain::{Lookup, Question};
use serde_json::json;

use self::data::Data;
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
    /// Client IP, for policies with an IP allowlist or denylist [default: 127.0.0.1]
    #[arg(long, value_name = "ADDRESS")]
    from: Option<IpAddr>,
    /// Has no effect, because no connection is made; accepted as in curl
    #[arg(short = 'k', long)]
    insecure: bool,
    #[command(flatten)]
    output: Output,
}

impl Explain {
    /// `kubectl explain httproute.spec` describes fields. Here, the path would be taken for a host without a route.
    pub(crate) fn refuse_field_path(&self) -> anyhow::Result<()> {
        let [word] = &self.request[..] else {
            return Ok(());
        };
        let mut labels = word.split('.');
        if word.contains(['/', ':']) || labels.next().and_then(Kind::by_any_name).is_none() {
            return Ok(());
        }
        let advice = format!(
            "this command explains a request; for the fields of a kind, use `kubectl explain {word}`, and for a host of this name, write http://{word}"
        );
        match labels.next() {
            Some("spec" | "status" | "metadata") => anyhow::bail!("{advice}"),
            Some(_) => {}
            // A host can have the name `gateway`.
            None => report(&line("note:", &advice)),
        }
        Ok(())
    }

    /// `site` gets the name and the port of a URL that can be one for browsers.
    pub(crate) async fn run(
        &self,
        client: &Client,
        site: impl AsyncFnOnce(&str, u16) -> anyhow::Result<Option<Site>>,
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
        if question.is_plain_tcp()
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
        let lookup = Lookup::all(client);
        let explanation = operator_explain::explain(lookup, &question, gateway.as_deref()).await?;
        let (answers, omitted) = (&explanation.gateways, explanation.omitted_gateways);
        // The answer is that of the configuration, so it can be right while all such requests fail.
        let routes = answers
            .iter()
            .filter_map(|answer| Some(answer.rule.as_ref()?.route.source()));
        for route in routes.collect::<std::collections::BTreeSet<_>>() {
            for finding in crate::health::findings(client, &route).await {
                report(&line("warning:", &format!("{route}: {finding}")));
            }
        }
        self.output.render(&json!(explanation), || {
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
    let explanation = operator_explain::answers(Lookup::all(client), &question, gateway).await?;
    let answers = explanation.gateways.into_iter();
    let mut direct = answers.filter(|answer| !answer.requires_proxy_protocol);
    Ok(direct.find_map(|answer| Some(answer.rule?.route)))
}

#[cfg(test)]
mod tests;
