//! The calls to an OpenID Connect issuer: discovery, and the token endpoint.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use api_telemetry::Chain;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use http::{Request, StatusCode, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioIo;
use operator_client::http1;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::Deserialize;
use tower::ServiceExt;

use crate::config::OidcConfig;
use crate::failure::{Failure, Result};
use crate::hosts;

const TIMEOUT: Duration = Duration::from_secs(10);
const BODY_BYTES_MAX: usize = 256 * 1024;
const DISCOVERY_AGE_MAX: Duration = Duration::from_secs(600);

pub(super) struct Issuer {
    pub(super) config: OidcConfig,
    connector: HttpsConnector<HttpConnector>,
    discovered: tokio::sync::Mutex<Option<(Instant, Arc<Discovery>)>>,
}

/// Source: OpenID Connect Discovery 1.0, section 3.
#[derive(Deserialize)]
pub(super) struct Discovery {
    pub(super) issuer: String,
    pub(super) authorization_endpoint: String,
    token_endpoint: String,
    pub(super) scopes_supported: Option<Vec<String>>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

/// The API server accepts the ID token, not the access token.
#[derive(Deserialize)]
pub(super) struct Tokens {
    pub(super) id_token: String,
    pub(super) refresh_token: Option<String>,
}

impl Issuer {
    pub(super) fn new(config: OidcConfig) -> anyhow::Result<Self> {
        ensure!(
            config.issuer.parse().is_ok_and(|url| is_protected(&url)),
            "--oidc-issuer {}: write a URL with https",
            config.issuer
        );
        let mut roots = rustls::RootCertStore::empty();
        match &config.authorities {
            Some(pem) => {
                roots.add_parsable_certificates(CertificateDer::pem_slice_iter(pem).flatten());
                ensure!(
                    !roots.is_empty(),
                    "--oidc-ca-file has no certificate in PEM"
                );
            }
            None => drop(
                roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs),
            ),
        }
        let tls = rustls::ClientConfig::builder_with_provider(
            rustls::crypto::aws_lc_rs::default_provider().into(),
        );
        let tls = tls
            .with_safe_default_protocol_versions()
            .context("set up TLS")?;
        let tls = tls.with_root_certificates(roots).with_no_client_auth();
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls)
            .https_or_http()
            .enable_http1()
            .build();
        Ok(Self {
            config,
            connector,
            discovered: tokio::sync::Mutex::default(),
        })
    }

    pub(super) async fn discovery(&self) -> Result<Arc<Discovery>> {
        let mut discovered = self.discovered.lock().await;
        if let Some((_, discovery)) = discovered
            .as_ref()
            .filter(|(at, _)| at.elapsed() < DISCOVERY_AGE_MAX)
        {
            return Ok(Arc::clone(discovery));
        }
        let issuer = self.config.issuer.trim_end_matches('/');
        let (status, body) = self
            .send(
                Request::get(format!("{issuer}/.well-known/openid-configuration")),
                String::new(),
            )
            .await?;
        let discovery: Discovery = serde_json::from_slice(&body).map_err(|_| {
            failed(format!(
                "its discovery document is invalid (status {status})"
            ))
        })?;
        if discovery.issuer.trim_end_matches('/') != issuer {
            return Err(failed(format!(
                "it calls itself {:?}; use that URL",
                discovery.issuer
            )));
        }
        let endpoints = [&discovery.authorization_endpoint, &discovery.token_endpoint];
        if !endpoints
            .iter()
            .all(|url| url.parse().is_ok_and(|url| is_protected(&url)))
        {
            return Err(failed("its endpoints do not use https".into()));
        }
        Ok(Arc::clone(
            &discovered.insert((Instant::now(), Arc::new(discovery))).1,
        ))
    }

    /// Exchanges a grant. A refusal is `Unauthenticated`.
    pub(super) async fn tokens(&self, grant: &[(&str, &str)]) -> Result<Tokens> {
        let (discovery, id) = (self.discovery().await?, self.config.client_id.as_str());
        let mut request = Request::post(&discovery.token_endpoint)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let methods = discovery.token_endpoint_auth_methods_supported.as_ref();
        let has_basic = methods
            .is_none_or(|methods| methods.iter().any(|method| method == "client_secret_basic"));
        let mut form = grant.to_vec();
        match &self.config.client_secret {
            // Source: RFC 6749, section 2.3.1.
            Some(secret) if has_basic => {
                let [id, secret] = [id, secret].map(|text| {
                    String::from_iter(form_urlencoded::byte_serialize(text.as_bytes()))
                });
                request = request.header(
                    AUTHORIZATION,
                    format!("Basic {}", STANDARD.encode(format!("{id}:{secret}"))),
                );
            }
            Some(secret) => form.extend([("client_id", id), ("client_secret", secret)]),
            None => form.push(("client_id", id)),
        }
        let form = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(form)
            .finish();
        let (status, body) = self.send(request, form).await?;
        if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
            return Err(failed(format!("status {status}")));
        }
        serde_json::from_slice(&body).map_err(|_| {
            // Only the code of the error: a description can quote the grant.
            let error = serde_json::from_slice::<serde_json::Value>(&body).unwrap_or_default();
            let code = error["error"].as_str().unwrap_or("no ID token");
            Failure::unauthenticated(format!(
                "the issuer has ended the session ({code}); log in again"
            ))
        })
    }

    /// Sends a request on a new connection. A code and a rotating token can be sent only once, so
    /// a request must not meet a connection that the issuer has just closed.
    async fn send(
        &self,
        request: http::request::Builder,
        body: String,
    ) -> Result<(StatusCode, Bytes)> {
        let request = request
            .header(ACCEPT, "application/json")
            .body(http1::full(body.into()));
        let mut request = request.map_err(|error| failed(error.to_string()))?;
        let connect = self.connector.clone().oneshot(request.uri().clone());
        http1::to_origin_form(&mut request).map_err(|error| failed(error.to_string()))?;
        let exchange = async {
            let stream = connect
                .await
                .map_err(|error| failed(format!("connect: {}", Chain(&*error))))?;
            let response = http1::send_once(Box::new(TokioIo::new(stream)), request).await;
            let (head, body) = response
                .map_err(|error| failed(format!("send the request: {}", Chain(&error))))?
                .into_parts();
            let body = http1::read_body(body, BODY_BYTES_MAX).await;
            Ok((
                head.status,
                body.map_err(|error| failed(error.to_string()))?,
            ))
        };
        tokio::time::timeout(TIMEOUT, exchange)
            .await
            .map_err(|_| failed("timeout".into()))?
    }
}

/// Whether no network sees what is sent to a URL.
pub(super) fn is_protected(url: &Uri) -> bool {
    url.scheme_str() == Some("https")
        || url.scheme_str() == Some("http") && url.host().is_some_and(hosts::is_loopback)
}

fn failed(cause: String) -> Failure {
    Failure::unavailable(format!("the issuer cannot be used: {cause}"))
}
