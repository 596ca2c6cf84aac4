//! The table of objects and the example requests that `up` prints.

mod request;

use std::net::SocketAddr;
use std::path::Path;

use anyhow::Context;
use api::Kind;
use operator_objects::Document;
use operator_objects::manifest::Provenance;
use operator_objects::spec::Object;
use operator_objects::{Decoded, decode};
use serde_json::Value;
use tokio::process::Command;

use self::request::{Request, quoted, requests, shared_host};
use crate::http::json;

/// Number of example requests.
const CURLS_MAX: usize = 12;
/// Number of requests that are checked with `shardway explain`, which takes some milliseconds for each.
const CHECKS_MAX: usize = 48;

/// Prints Gateways and routes in the format of kubectl.
#[allow(clippy::print_stdout)] // this program's output
pub(crate) async fn table(bin: &Path, data: &Path) -> anyhow::Result<()> {
    let output = Command::new(bin.join("shardway"))
        .args(["get", "gateway,httproute", "-o", "wide", "--data"])
        .arg(data)
        .output()
        .await
        .context("run shardway get")?;
    println!(
        "\n{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}

/// Prints and returns a `curl` command for each listener of each route. Only requests that match the route itself are printed.
#[allow(clippy::print_stdout)] // this program's output
pub(crate) async fn curls(
    bin: &Path,
    admin: SocketAddr,
    folder: &Path,
    data: &Path,
) -> anyhow::Result<Vec<String>> {
    let bindings = json(admin, "/api/v1/bindings").await?;
    let statuses = json(admin, "/api/v1/statuses").await?;
    let documents = operator_source::documents(folder)?;
    let (mut shown, mut checked) = (Vec::new(), 0);
    for target in targets(&documents, &statuses, &bindings) {
        for request in requests(&target.route.object) {
            if shown.len() == CURLS_MAX || checked == CHECKS_MAX {
                println!("up: there are more routes; shardway get httproute lists them");
                return Ok(shown);
            }
            checked += 1;
            if !is_matched(bin, admin, &target, &request).await {
                continue;
            }
            if let Some(command) = curl(&documents, &target, &request, data)? {
                println!("{command}");
                shown.push(command);
            }
            break;
        }
    }
    println!();
    Ok(shown)
}

/// A route on one listener of its parent.
struct Target<'d> {
    route: &'d Document,
    gateway: &'d Document,
    listener: &'d Value,
    host: String,
    address: String,
    port: u64,
}

impl Target<'_> {
    fn is_tls(&self) -> bool {
        self.listener["protocol"] == "HTTPS"
    }

    fn url(&self, host: &str, request: &Request) -> String {
        let scheme = if self.is_tls() { "https" } else { "http" };
        format!("{scheme}://{host}:{}{}", self.port, request.target)
    }
}

fn targets<'d>(
    documents: &'d [Document],
    statuses: &'d Value,
    bindings: &'d Value,
) -> impl Iterator<Item = Target<'d>> {
    let routes = documents
        .iter()
        .filter(|it| it.kind == Kind::HttpRoute.name());
    let routes = routes.filter(|route| accepted(statuses, route));
    let parents = routes.flat_map(|route| {
        list(&route.object["spec"]["parentRefs"]).map(move |parent| (route, parent))
    });
    let gateways = parents.filter_map(|(route, parent)| {
        let name = parent["name"].as_str().unwrap_or_default();
        let namespace = parent["namespace"].as_str().unwrap_or(&route.namespace);
        let gateway = documents.iter().find(|it| {
            it.kind == Kind::Gateway.name() && it.namespace == namespace && it.name == name
        })?;
        programmed(statuses, gateway).then_some((route, parent, gateway))
    });
    gateways.flat_map(move |(route, parent, gateway)| {
        let listeners = list(&gateway.object["spec"]["listeners"]);
        listeners.filter_map(move |listener| {
            let matches = |parent_field: &str, listener_field: &str| {
                let expected = &parent[parent_field];
                expected.is_null() || *expected == listener[listener_field]
            };
            let is_http = ["HTTP", "HTTPS"]
                .iter()
                .any(|of| listener["protocol"] == *of);
            if !is_http || !matches("sectionName", "name") || !matches("port", "port") {
                return None;
            }
            let binding = list(bindings).find(|binding| {
                binding["namespace"] == *gateway.namespace
                    && binding["name"] == *gateway.name
                    && binding["port"] == listener["port"]
            })?;
            Some(Target {
                route,
                gateway,
                listener,
                host: shared_host(&route.object, listener)?,
                address: binding["addresses"][0].as_str()?.to_owned(),
                port: binding["publicPort"].as_u64()?,
            })
        })
    })
}

/// Whether a request matches the route itself. Another route may be more specific, or the listener may not allow this one.
async fn is_matched(bin: &Path, admin: SocketAddr, target: &Target<'_>, request: &Request) -> bool {
    let gateway = format!("{}/{}", target.gateway.namespace, target.gateway.name);
    let mut command = Command::new(bin.join("shardway"));
    command
        .args(["--operator", &admin.to_string()])
        .args([
            "explain",
            &request.method,
            &target.url(&target.host, request),
        ])
        .args(["--gateway", &gateway]);
    for header in &request.headers {
        command.args(["-H", header]);
    }
    let route = format!(" {}/{} ", target.route.namespace, target.route.name);
    command.output().await.is_ok_and(|output| {
        let text = String::from_utf8_lossy(&output.stdout);
        let matched = text.lines().find(|line| line.starts_with("route "));
        // A port with the PROXY protocol expects a load balancer.
        matched.is_some_and(|line| line.contains(&route)) && !text.contains(" proxyProtocol from ")
    })
}

/// The `curl` command for a request, or `None` if the listener's certificate is not in the manifests.
fn curl(
    documents: &[Document],
    target: &Target<'_>,
    request: &Request,
    data: &Path,
) -> anyhow::Result<Option<String>> {
    let mut words = vec!["curl -s".to_owned()];
    match request.method.as_str() {
        "GET" => {}
        // With `-X HEAD`, curl would wait for a body.
        "HEAD" => words.push("--head".into()),
        method => words.push(format!("-X {}", quoted(method))),
    }
    for header in &request.headers {
        words.push(format!("-H {}", quoted(header)));
    }
    if target.is_tls() {
        let Some(certificate) = certificate(documents, target, data)? else {
            return Ok(None);
        };
        let resolve = format!("{}:{}:{}", target.host, target.port, target.address);
        words.push(format!("--cacert {}", quoted(&certificate)));
        words.push(format!("--resolve {}", quoted(&resolve)));
        words.push(quoted(&target.url(&target.host, request)));
    } else {
        words.push(format!("-H {}", quoted(&format!("Host: {}", target.host))));
        words.push(quoted(&target.url(&target.address, request)));
    }
    Ok(Some(words.join(" ")))
}

fn programmed(statuses: &Value, gateway: &Document) -> bool {
    list(statuses).any(|status| {
        status["kind"] == Kind::Gateway.name()
            && status["namespace"] == *gateway.namespace
            && status["name"] == *gateway.name
            && list(&status["status"]["conditions"])
                .any(|c| c["type"] == "Programmed" && c["status"] == "True")
    })
}

/// Whether all parents accept a route.
fn accepted(statuses: &Value, route: &Document) -> bool {
    let status = list(statuses).find(|status| {
        status["kind"] == Kind::HttpRoute.name()
            && status["namespace"] == *route.namespace
            && status["name"] == *route.name
    });
    let Some(status) = status else { return false };
    list(&status["status"]["parents"])
        .flat_map(|parent| list(&parent["conditions"]))
        .filter(|condition| condition["type"] == "Accepted")
        .all(|condition| condition["status"] == "True")
}

/// Writes the listener's first certificate to a file for `curl --cacert`, and returns the path.
fn certificate(
    documents: &[Document],
    target: &Target<'_>,
    data: &Path,
) -> anyhow::Result<Option<String>> {
    let reference = &target.listener["tls"]["certificateRefs"][0];
    let namespace = reference["namespace"]
        .as_str()
        .unwrap_or(&target.gateway.namespace);
    let name = reference["name"].as_str().unwrap_or_default();
    let secret = documents
        .iter()
        .find(|d| d.kind == Kind::Secret.name() && d.namespace == namespace && d.name == name);
    let Some(pem) = secret.and_then(pem) else {
        return Ok(None);
    };
    let folder = data.join("certificates");
    std::fs::create_dir_all(&folder)?;
    let file = folder.join(format!("{namespace}.{name}.pem"));
    std::fs::write(&file, pem)?;
    Ok(Some(file.display().to_string()))
}

/// `tls.crt` of a Secret, from `data` or `stringData`.
fn pem(secret: &Document) -> Option<Vec<u8>> {
    match decode(secret, &Provenance::default()) {
        Decoded::Object(Object::Secret(secret)) => secret.data.get("tls.crt").cloned(),
        _ => None,
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests;
