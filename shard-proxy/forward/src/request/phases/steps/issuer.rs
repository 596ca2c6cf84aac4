//! Calls to an issuer. A request that first needs a document fetches it; `state/policy/issuer.rs` keeps it.

use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api_snapshot::config::{OidcLogin, TENANT_ID};
use bytes::Bytes;
use http::header::{ACCEPT, HOST, USER_AGENT};
use http::{Request, Uri};
use shard_proxy_table::head::Response;

use crate::base::policy_events::Event;
use crate::headers::X_FORWARDED_PROTO;
use crate::request::phases::call::{CALL_BYTES, Call};
use crate::state::context::Worker;
use crate::state::policy::{Content, DOCUMENT_BYTES_MAX, Discovery, Document, DocumentKey, KeySet};
use crate::upstream::BackendHandle;

/// Time for one call.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Time between two warnings of a worker.
const LOG_PAUSE: Duration = Duration::from_secs(1);

/// An issuer, as the policies of one namespace reach it.
#[derive(Clone)]
pub(super) struct Issuer {
    pub(super) worker: Rc<Worker>,
    pub(super) namespace: String,
    /// Gets all calls. Without it, the host of each URL does.
    pub(super) backend: Option<BackendHandle>,
}

impl Issuer {
    /// The URLs for a login.
    pub(super) async fn endpoints(&self, login: &OidcLogin) -> Option<Arc<Discovery>> {
        let Some(urls) = login.options.endpoints.clone() else {
            return self
                .discovery(&login.issuer, login.options.discovery_url.as_deref())
                .await;
        };
        Some(Arc::new(Discovery {
            issuer: login.issuer.clone(),
            keys_url: urls.keys,
            authorization_url: Some(urls.authorization),
            token_url: Some(urls.token),
            userinfo_url: urls.user_info,
            logout_url: urls.logout,
            needs_secret_in_body: false,
        }))
    }

    /// The discovery document, if it belongs to this issuer. Without a `url`, it is below the issuer.
    pub(super) async fn discovery(&self, name: &str, url: Option<&str>) -> Option<Arc<Discovery>> {
        let well_known = || {
            format!(
                "{}/.well-known/openid-configuration",
                name.trim_end_matches('/')
            )
        };
        let url = url.map_or_else(well_known, str::to_owned);
        let Content::Discovery(found) = self.document(&url, true, false).await? else {
            return None;
        };
        if found.issuer != name {
            let fix = match found.issuer.contains(TENANT_ID) {
                true => "in the policy, and set discoveryURL and tenants",
                false => "in the policy",
            };
            self.report(
                &url,
                &format!(
                    "the document names the issuer {:.200?}; use exactly this value {fix}",
                    found.issuer
                ),
            );
            return None;
        }
        Some(found)
    }

    /// A key set. With `wants_newer`, it is fetched again if the pause permits that.
    pub(super) async fn keys(&self, url: &str, wants_newer: bool) -> Option<Arc<KeySet>> {
        match self.document(url, false, wants_newer).await? {
            Content::Keys(keys) => Some(keys),
            Content::Discovery(_) => None,
        }
    }

    /// Calls a URL. Redirects are not followed, and the rules for the addresses of backends apply.
    ///
    /// # Errors
    /// The reason, for the log.
    pub(super) async fn call(
        &self,
        url: &str,
        request: http::request::Builder,
        body: Bytes,
    ) -> Result<Response<Bytes>, String> {
        let url: Uri = url.parse().map_err(|_| "the URL is malformed")?;
        let (scheme, authority) = url
            .scheme_str()
            .zip(url.authority())
            .ok_or("the URL has no host")?;
        let backend = match &self.backend {
            Some(backend) => backend.clone(),
            None => self
                .worker
                .policies
                .backends
                .external(&self.namespace, &url)
                .ok_or("the URL does not use https")?,
        };
        let request = request
            .uri(url.path_and_query().map_or("/", |target| target.as_str()))
            .header(HOST, authority.as_str())
            // An issuer behind a backendRef builds its URLs with it.
            .header(&X_FORWARDED_PROTO, scheme)
            // The API server of Kubernetes offers its keys only as the second type.
            .header(ACCEPT, "application/json, application/jwk-set+json")
            .header(USER_AGENT, "shardway")
            .body(body);
        let mut memory = self.worker.authorizer_bytes.part(&self.namespace);
        if !memory.grow(CALL_BYTES) {
            return Err("too many calls of this namespace are in progress".into());
        }
        let call = Call {
            worker: &self.worker,
            backend: &backend,
            namespace: &self.namespace,
            timeout: TIMEOUT,
            may_queue: true,
            hash: &|_| None,
        };
        let response = call
            .run(
                request.map_err(|error| error.to_string())?,
                memory,
                DOCUMENT_BYTES_MAX,
            )
            .await;
        let (response, _) =
            response.map_err(|cause| format!("{}: {}", cause.flag(), cause.text().trim_end()))?;
        Ok(response)
    }

    /// As [`Issuer::log`], and `shardway status` shows the reason.
    pub(super) fn report(&self, url: &str, reason: &str) {
        self.report_refusal(url, reason, false);
    }

    /// As [`Issuer::report`], for a response that can be about the credentials of the client.
    pub(super) fn report_refusal(&self, url: &str, reason: &str, is_client_refused: bool) {
        const TEXT_CHARS_MAX: usize = 400;
        let failure = api_snapshot::usage::IssuerFailure {
            namespace: self.namespace.clone(),
            url: url.chars().take(TEXT_CHARS_MAX).collect(),
            reason: reason.chars().take(TEXT_CHARS_MAX).collect(),
            is_client_refused,
        };
        let failures = &self.worker.policies.issuer_failures;
        failures.record((self.namespace.as_str().into(), 0), failure, Instant::now());
        self.log(url, reason);
    }

    /// Counts a failure, and logs it unless another one was logged shortly before.
    pub(super) fn log(&self, url: &str, reason: &str) {
        self.worker.policies.events.count(Event::IssuerFailed);
        if self.worker.issuer_logged.permits(LOG_PAUSE) {
            tracing::warn!(
                namespace = self.namespace,
                url,
                reason,
                "a call to an issuer failed"
            );
        }
    }

    async fn document(&self, url: &str, is_discovery: bool, wants_newer: bool) -> Option<Content> {
        let key = DocumentKey {
            namespace: self.namespace.clone(),
            backend: self.backend.as_ref().map(|backend| backend.key().clone()),
            url: url.to_owned(),
            is_discovery,
        };
        let policies = &self.worker.policies;
        let document = policies.issuers.find_or_add(&key, &policies.events)?;
        // Before the state is read, so that the end of a fetch is not missed.
        let fetched = pin!(document.fetched.notified());
        let (must_fetch, must_wait) = document.request(wants_newer);
        if must_fetch {
            // In a task of its own: a client that leaves must not cancel what others wait for.
            crate::tenancy::scheduler::spawn(self.clone().fetch(
                key,
                Arc::clone(&document),
                wants_newer,
            ));
        }
        if must_wait {
            let _ = tokio::time::timeout(TIMEOUT, fetched).await;
        }
        document.content()
    }

    async fn fetch(self, key: DocumentKey, document: Arc<Document>, is_extra: bool) {
        let response = self.call(&key.url, Request::builder(), Bytes::new()).await;
        let text = response.and_then(|response| match response.status().as_u16() {
            200 => Ok(response.into_parts().1),
            status => Err(format!("the response has status {status}")),
        });
        match document.end_fetch(text, key.is_discovery, is_extra) {
            Ok(()) => self.worker.policies.events.count(Event::IssuerFetched),
            Err(reason) => self.report(&key.url, &reason),
        }
        document.fetched.notify_waiters();
    }
}
