//! Reads a kubeconfig as kubectl does, where the library `kube` differs from it.
//!
//! ```text
//!   --kubeconfig, KUBECONFIG or ~/.kube/config -> load -> kube::Config -> client -> kube::Client
//! ```
//!
//! **Invariants**
//! - A file of `KUBECONFIG` that does not exist is skipped, unless all are missing.
//! - `proxy-url` always applies. `HTTPS_PROXY` does not apply to loopback, or to a server in `NO_PROXY`.
//!
//! This crate deliberately does not know which requests its callers send.

use std::env;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use http::header::USER_AGENT;
use http::{HeaderValue, Uri};
use hyper_util::client::proxy::matcher::Matcher;
use kube::config::{KubeConfigOptions, Kubeconfig, KubeconfigError};
use kube::{Client, Config};

/// Time limit for a request to the API server. The server ends a request after 60 s, of which each
/// webhook can take 30 s; the rest lets its answer arrive.
///
/// Source: `--request-timeout` of kube-apiserver, and `timeoutSeconds` of a webhook.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(65);

/// There is no client.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A file is missing or invalid.
    #[error("read the kubeconfig: {0}; set KUBECONFIG")]
    Read(Box<KubeconfigError>),
    /// The context cannot be used.
    #[error("use the kubeconfig: {0}")]
    Use(Box<KubeconfigError>),
    /// A variable names a proxy in an invalid way. The message omits the value, which can contain a password.
    #[error("the variable {0} is not the URL of a proxy")]
    Proxy(&'static str),
    /// rustls refuses the certificate of the user.
    #[error(
        "the client certificate of the kubeconfig has X.509 version 1, which is not supported; use a token, or a certificate with extensions"
    )]
    CertificateVersion,
    /// The credentials or the authorities cannot be used.
    #[error("create a client for the API server: {0}")]
    Client(Box<kube::Error>),
}

/// The settings of a context, by default of the current one. `file` replaces `KUBECONFIG` and `~/.kube/config`.
///
/// # Errors
/// If a file cannot be read, or the context cannot be used.
pub async fn load(file: Option<&Path>, context: Option<&str>) -> Result<Config, Error> {
    let kubeconfig = read(file).map_err(|error| Error::Read(error.into()))?;
    let options = KubeConfigOptions {
        context: context.map(str::to_owned),
        ..KubeConfigOptions::default()
    };
    let own_proxy = proxy_url(&kubeconfig, context);
    let loaded = Config::from_custom_kubeconfig(kubeconfig, &options).await;
    let mut config = loaded.map_err(|error| Error::Use(error.into()))?;
    config.proxy_url = match own_proxy {
        Some(proxy) => Some(proxy),
        None => proxy_of_variables(&config.cluster_url)?,
    };
    trim_token(&mut config);
    Ok(config)
}

/// Creates a client whose `User-Agent` has the name of the program and our version. Audit logs show
/// it, and the API server uses the name as the field manager of a write that sets none.
///
/// # Errors
/// If the credentials or the authorities cannot be used.
pub fn client(mut config: Config, program: &'static str) -> Result<Client, Error> {
    let (version, os, arch) = (
        env!("CARGO_PKG_VERSION"),
        env::consts::OS,
        env::consts::ARCH,
    );
    let agent = HeaderValue::try_from(format!("{program}/{version} ({os}/{arch})"));
    config
        .headers
        .extend(agent.map(|agent| (USER_AGENT, agent)));
    // `kube` does not export the type of this error.
    Client::try_from(config).map_err(|error| {
        match error.to_string().contains("UnsupportedCertVersion") {
            true => Error::CertificateVersion,
            false => Error::Client(error.into()),
        }
    })
}

fn read(file: Option<&Path>) -> Result<Kubeconfig, KubeconfigError> {
    if let Some(file) = file {
        return Kubeconfig::read_from(file);
    }
    let listed = env::var_os("KUBECONFIG").unwrap_or_default();
    let files: Vec<PathBuf> = env::split_paths(&listed)
        .filter(|file| file.exists())
        .collect();
    if files.is_empty() {
        return Kubeconfig::read();
    }
    files.iter().try_fold(Kubeconfig::default(), |all, file| {
        all.merge(Kubeconfig::read_from(file)?)
    })
}

/// The `proxy-url` of a context's cluster. `kube` drops it if `NO_PROXY` lists the proxy itself.
fn proxy_url(kubeconfig: &Kubeconfig, context: Option<&str>) -> Option<Uri> {
    let name = context.or(kubeconfig.current_context.as_deref())?;
    let context = kubeconfig
        .contexts
        .iter()
        .find(|of| of.name == name)?
        .context
        .as_ref()?;
    let cluster = kubeconfig
        .clusters
        .iter()
        .find(|of| of.name == context.cluster)?;
    cluster.cluster.as_ref()?.proxy_url.as_ref()?.parse().ok()
}

/// Source: `ProxyFromEnvironment` in the package net/http of Go.
fn proxy_of_variables(server: &Uri) -> Result<Option<Uri>, Error> {
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_loopback = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    let names = match server.scheme_str() {
        Some("http") => ["HTTP_PROXY", "http_proxy"],
        _ => ["HTTPS_PROXY", "https_proxy"],
    };
    let Some((name, proxy)) = variable(names).filter(|_| !is_loopback) else {
        return Ok(None);
    };
    let exceptions = variable(["NO_PROXY", "no_proxy"]).unwrap_or_default().1;
    if is_excepted(server, &exceptions) {
        return Ok(None);
    }
    let scheme = if proxy.contains("://") { "" } else { "http://" };
    format!("{scheme}{proxy}")
        .parse()
        .map(Some)
        .map_err(|_| Error::Proxy(name))
}

fn is_excepted(server: &Uri, exceptions: &str) -> bool {
    // The matcher knows neither ports nor `*.`, and its `*` covers no address.
    let own_port = server
        .port()
        .map(|port| format!(":{port}"))
        .unwrap_or_default();
    let entries = exceptions.split(',').map(str::trim);
    let entries = Vec::from_iter(entries.map(|entry| {
        let entry = entry.strip_suffix(&own_port).unwrap_or(entry);
        entry.strip_prefix("*.").unwrap_or(entry)
    }));
    let matcher = Matcher::builder()
        .all("http://proxy.invalid")
        .no(entries.join(","));
    entries.contains(&"*") || matcher.build().intercept(server).is_none()
}

/// The first of the variables that is not empty, with its value.
fn variable(names: [&'static str; 2]) -> Option<(&'static str, String)> {
    let mut values = names
        .into_iter()
        .filter_map(|name| Some((name, env::var(name).ok()?)));
    values.find(|(_, value)| !value.is_empty())
}

/// `kube` would put the line break at the end of a `tokenFile` into the header. Such a file is then read only once.
fn trim_token(config: &mut Config) {
    let user = &mut config.auth_info;
    let text = user
        .token_file
        .as_ref()
        .and_then(|file| std::fs::read_to_string(file).ok());
    if let Some(text) = text.filter(|text| text.trim() != text) {
        user.token.get_or_insert_with(|| text.trim().into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exceptions_name_domains_addresses_and_ports() {
        for (server, exceptions, expected) in [
            ("https://api.a.test:6443", "b.test, .a.test", true),
            ("https://api.a.test:6443", "*.a.test", true),
            ("https://api.a.test:6443", "api.a.test:6443", true),
            ("https://api.a.test:6443", "api.a.test:443", false),
            ("https://api.a.test", "pi.a.test", false),
            ("https://api.a.test", "", false),
            ("https://192.0.2.1", "192.0.2.0/24", true),
            ("https://192.0.2.1", "*", true),
        ] {
            let server = Uri::from_static(server);
            assert_eq!(
                is_excepted(&server, exceptions),
                expected,
                "{server} {exceptions}"
            );
        }
    }
}
