//! Each annotation of ingress-nginx 1.15, with what the conversion does. The manual's table is generated from this one.

use std::fmt::Write;

/// How far an annotation is supported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Support {
    Equal,
    Changed,
    Unneeded,
    Missing,
}

/// What an annotation can protect. That part answers 500 if the annotation is lost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    #[default]
    Nothing,
    Paths,
    Host,
}

/// Names with spaces between them; their support; what they protect; what they become, or the difference.
type Row = (&'static str, Support, Scope, &'static str);

#[rustfmt::skip] // a table
const ROWS: &[Row] = {
    use Scope::{Host, Nothing, Paths};
    use Support::{Changed, Equal, Missing, Unneeded};
    &[
    ("ssl-redirect force-ssl-redirect", Equal, Paths, "a route that redirects port 80"),
    ("permanent-redirect temporal-redirect", Equal, Paths, "a redirect; the URL can have [variables](#snippets)"),
    ("permanent-redirect-code temporal-redirect-code", Equal, Nothing, "the status of the redirect"),
    ("relative-redirects", Changed, Nothing, "a redirect to a constant path has no host, also without this annotation, unless `ingress.exact` is set"),
    ("app-root", Changed, Nothing, "a redirect of `/`; its Location has no host"),
    ("from-to-www-redirect server-alias", Equal, Nothing, "further listeners of the Gateway; at most 15 aliases"),
    ("use-regex", Equal, Host, "all paths of the host become expressions that ignore case; no look-around or back-references"),
    ("rewrite-target", Equal, Paths, "a rewrite of the path and the query, or a redirect to a URL, with groups and variables. Unlike in nginx, a group keeps `//` and escapes"),
    ("x-forwarded-prefix", Equal, Nothing, "a header of rewritten requests"),
    ("upstream-vhost", Equal, Paths, "the hostname of a URLRewrite; with a port or variables, an action"),
    ("allowlist-source-range whitelist-source-range denylist-source-range", Equal, Paths, "`clientIPs` of a SecurityPolicy"),
    ("auth-type auth-secret auth-secret-type", Equal, Paths, "`basicAuth` of a SecurityPolicy; no digest authentication"),
    ("auth-realm", Equal, Nothing, "the realm of `basicAuth`"),
    ("auth-url", Changed, Paths, "`extAuth` of a SecurityPolicy; only the query can have variables. Clients get the authorizer's refusal, or 503 without an answer"),
    ("auth-snippet", Changed, Paths, "`proxy_set_header` becomes `extAuth.setHeaders`; other directives that change the call are refused"),
    ("auth-proxy-set-headers", Changed, Paths, "`extAuth.setHeaders`, from a ConfigMap in the namespace of the Ingress"),
    ("auth-cache-key auth-cache-duration", Changed, Nothing, "`extAuth.cache`, for at most 1 h. Only a success is reused, and only for equal credentials, client IP and URL"),
    ("custom-headers", Changed, Paths, "response headers from a ConfigMap in the namespace of the Ingress; `global-allowed-response-headers` must list them"),
    ("auth-request-redirect", Changed, Nothing, "the header `X-Auth-Request-Redirect` of the call. Without the annotation, shards do not set it"),
    ("auth-response-headers auth-method enable-global-auth satisfy", Equal, Paths, "settings of the SecurityPolicy; the method must be GET"),
    ("auth-signin auth-signin-redirect-param", Changed, Nothing, "only browsers are redirected, and with their whole URL; oauth2-proxy needs the host in `--whitelist-domain`"),
    ("auth-tls-secret auth-tls-verify-client auth-tls-verify-depth", Changed, Host, "`tls.frontend` of the Gateway. With `on` and without an error page, the handshake fails instead of the request. With `optional` and `optional_no_ca`, an invalid certificate counts as none. The depth of the chain and the expiry of `ca.crl` are not checked"),
    ("auth-tls-match-cn", Equal, Host, "an action that answers 403 for other subjects"),
    ("auth-tls-error-page", Equal, Nothing, "an action that redirects clients without a valid certificate to this URL, unless certificates are optional"),
    ("auth-tls-pass-certificate-to-upstream", Equal, Nothing, "backends get `ssl-client-cert`, and also `Client-Cert` (RFC 9440)"),
    ("enable-cors", Changed, Paths, "only real preflight requests are answered: with 200, or with 403 for other origins. The origin `*` gets no credentials"),
    ("cors-allow-origin cors-allow-methods cors-allow-headers cors-allow-credentials cors-expose-headers cors-max-age", Equal, Paths, "`cors` of a SecurityPolicy, with the defaults of ingress-nginx"),
    ("limit-rps limit-rpm", Changed, Paths, "the limit counts on all shards together, separately for each route, and answers 429 instead of 503"),
    ("limit-connections", Changed, Paths, "`concurrency` of a TrafficPolicy. It counts for each shard and route, without WebSockets, and answers 429 instead of 503"),
    ("custom-http-errors default-backend", Changed, Nothing, "`errorPages` of a TrafficPolicy. The Service gets `GET /`, also in place of a backend without endpoints. In place of a missing Service, it gets the request itself"),
    ("disable-proxy-intercept-errors", Equal, Nothing, "the pages of `custom-http-errors` replace only the errors of the shard"),
    ("limit-burst-multiplier limit-allowlist limit-whitelist", Equal, Paths, "settings of the rate limit"),
    ("proxy-body-size", Equal, Nothing, "`requestBody` of a TrafficPolicy"),
    ("proxy-read-timeout", Equal, Nothing, "`timeouts.idle` of a TrafficPolicy"),
    ("proxy-connect-timeout", Changed, Nothing, "a BackendPolicy, for all routes to the port; at most 60 s"),
    ("upstream-hash-by", Changed, Nothing, "a BackendPolicy, for all routes to the port. It hashes the address, the path without the query, or one header, cookie or parameter"),
    ("backend-protocol", Equal, Paths, "HTTP, also for an unknown value; HTTPS without verification, by a BackendPolicy; GRPC and GRPCS"),
    ("ssl-passthrough", Changed, Host, "a TLSRoute, as if the controller had `--enable-ssl-passthrough`. Without that flag, set `ingress.ignorePassthrough`"),
    ("affinity", Changed, Nothing, "`sessionCookie` of a RouteFilter; the cookie has the path `/` by default, and existing sessions choose their pod once more"),
    ("session-cookie-name session-cookie-path session-cookie-max-age session-cookie-expires session-cookie-domain session-cookie-samesite session-cookie-secure", Equal, Nothing, "settings of the cookie"),
    ("proxy-cookie-domain proxy-cookie-path proxy-redirect-from proxy-redirect-to", Equal, Nothing, "an action that edits Set-Cookie, Location or Refresh; no expressions"),
    ("affinity-canary-behavior", Changed, Nothing, "with `legacy`, a request that a header or a cookie sends to the canary has no session"),
    ("canary canary-by-header canary-by-header-value canary-by-header-pattern canary-by-cookie canary-weight canary-weight-total", Equal, Nothing, "rules and weights in the route of the main Ingress, and `failover` of a BackendPolicy"),
    ("configuration-snippet", Equal, Paths, "filters for its known directives"),
    ("server-snippet", Equal, Host, "rules and filters for its known directives"),
    ("client-body-buffer-size proxy-buffer-size proxy-buffering proxy-buffers-number proxy-busy-buffers-size proxy-max-temp-file-size proxy-request-buffering", Unneeded, Nothing, "shards stream bodies, and accept request headers of 64 KiB"),
    ("proxy-send-timeout", Unneeded, Nothing, "the idle time of `proxy-read-timeout` is the only one"),
    ("proxy-http-version connection-proxy-header auth-keepalive auth-keepalive-requests auth-keepalive-timeout auth-keepalive-share-vars", Unneeded, Nothing, "shards manage their connections, also for WebSockets"),
    ("load-balance affinity-mode session-cookie-change-on-failure", Unneeded, Nothing, "a request goes to an endpoint with few requests, and a session stays until its pod fails"),
    ("preserve-trailing-slash auth-always-set-cookie", Unneeded, Nothing, "shards always behave as with `true`"),
    ("enable-access-log enable-rewrite-log enable-opentelemetry opentelemetry-operation-name opentelemetry-trust-incoming-span", Unneeded, Nothing, "the pool and an XTelemetryPolicy control logs and traces"),
    ("http2-push-preload ssl-prefer-server-ciphers use-port-in-redirects modsecurity-transaction-id", Unneeded, Nothing, "it tunes a part of nginx that shards do not have"),
    ("proxy-next-upstream proxy-next-upstream-tries proxy-next-upstream-timeout", Missing, Nothing, "shards retry failed connections; for more, set `retry` of a TrafficPolicy"),
    ("session-cookie-conditional-samesite-none", Missing, Nothing, "browsers from before 2020 get SameSite=None too"),
    ("mirror-target mirror-host mirror-request-body", Missing, Nothing, "add the filter RequestMirror"),
    ("service-upstream upstream-hash-by-subset upstream-hash-by-subset-size", Missing, Nothing, "shards choose among all endpoints of the Service"),
    ("limit-rate limit-rate-after", Missing, Nothing, "a response has no limit for its speed"),
    ("ssl-ciphers proxy-ssl-ciphers proxy-ssl-protocols", Missing, Nothing, "shards offer TLS 1.2 and 1.3 with modern ciphers; for clients, see `tls` of a ClientPolicy"),
    ("proxy-ssl-name proxy-ssl-server-name proxy-ssl-verify-depth", Missing, Nothing, "backends get the name of their Service; set `tls.serverName` of the BackendPolicy"),
    ("fastcgi-index fastcgi-params-configmap stream-snippet", Missing, Nothing, "shards do not speak FastCGI; for TCP, write a TCPRoute"),
    ("proxy-ssl-secret proxy-ssl-verify", Missing, Paths, "with a `backend-protocol` that has TLS: write a BackendTLSPolicy, and set `tls.backend` of the Gateway"),
    ("enable-modsecurity enable-owasp-core-rules modsecurity-snippet", Missing, Paths, "it needs a firewall, which the platform sets with the Helm value `ingress.firewall`. Without one, it is omitted if it only detects, and ignored if it is off"),
    ]
};

/// The notes that `ingress.exact` replaces.
#[rustfmt::skip] // a table
const EXACT_NOTES: [(&str, &str); 6] = [
    ("limit-rps limit-rpm", "the limit counts on all shards together, and separately for each route"),
    ("limit-connections", "`concurrency` of a TrafficPolicy. It counts for each shard and route, without WebSockets"),
    ("auth-url", "`extAuth` of a SecurityPolicy; only the query can have variables. Clients get the authorizer's refusal"),
    ("auth-signin auth-signin-redirect-param", "clients are redirected with their whole URL; oauth2-proxy needs the host in `--whitelist-domain`"),
    ("auth-tls-secret auth-tls-verify-client auth-tls-verify-depth", "`tls.frontend` of the Gateway. An invalid certificate counts as none. The depth of the chain and the expiry of `ca.crl` are not checked"),
    ("affinity", "`sessionCookie` of a RouteFilter; existing sessions choose their pod once more"),
];

/// The note of an annotation with `ingress.exact`, if it differs.
pub(crate) fn exact_note(name: &str) -> Option<&'static str> {
    let mut rows = EXACT_NOTES.iter();
    let row = rows.find(|(names, _)| names.split(' ').any(|known| known == name));
    row.map(|(_, note)| *note)
}

/// The support of an annotation, what it protects, and its note. `None` if ingress-nginx does not know the name.
pub(crate) fn find(name: &str) -> Option<(Support, Scope, &'static str)> {
    let mut rows = ROWS.iter();
    let row = rows.find(|(names, ..)| names.split(' ').any(|known| known == name));
    row.map(|(_, support, scope, note)| (*support, *scope, *note))
}

/// What an annotation protects.
pub(crate) fn scope(name: &str) -> Scope {
    find(name).map_or(Scope::Paths, |(_, scope, _)| scope)
}

/// The annotation that an unknown name resembles, if it can restrict access.
pub(crate) fn similar_restriction(name: &str) -> Option<&'static str> {
    let similar =
        operator_objects::hint(name, ROWS.iter().flat_map(|(names, ..)| names.split(' ')))?;
    (find(similar)?.1 != Scope::Nothing).then_some(similar)
}

/// All annotations as a table in Markdown.
pub fn table() -> String {
    let mut text =
        "| annotation | verdict | 500 if it is lost | result |\n|---|---|---|---|\n".to_owned();
    for (names, support, scope, note) in ROWS {
        let verdict = match (support, scope) {
            (Support::Equal, _) => "equal",
            (Support::Changed, _) => "changed",
            (Support::Unneeded, _) => "ignored",
            (Support::Missing, Scope::Nothing) => "omitted",
            (Support::Missing, _) => "**refused**",
        };
        let scope = match scope {
            Scope::Nothing => "no",
            Scope::Paths => "its paths",
            Scope::Host => "its hosts",
        };
        let names = names.replace(' ', "`, `");
        let _ = writeln!(text, "| `{names}` | {verdict} | {scope} | {note} |");
    }
    text
}
