//! SecurityPolicy.

mod login;
mod processors;

use api::path::normalise;
use api::template::Template;
use api::{Kind, RouteKind};
use api::{Problem, problem};
use api_pool::policy::{self as common, SecretRef};
use api_pool::route_filter::LongHeader;
use api_pool::security_policy::{self as crd, SecurityPolicySpec};
use api_snapshot::config::{
    self, ApiKeyAuth, AuthProtocol, Authorization, AuthorizationRule, AuthorizerCache,
    AuthorizerOptions, BUFFERED_BYTES_MAX, BackendTarget, BasicAuth, ClaimHeader, ClientAddresses,
    CredentialPlace, ExternalAuth, JwtAuth, JwtProvider, KeySource, NameValue, PathMatch,
    PolicyAuthorizer, PolicyField,
};
use api_snapshot::policy_facts::{DataContent, PolicyDataKey};
use serde_json::Value;

use self::login::tenants;
use super::cors::DEFAULT_MAX_AGE_SECS;
use super::fields::spec;
use super::policy::{config_map_key, duplicate, duration, policy_backend, ranges, request_policy};
use crate::spec::{Cors, Meta, Object, PolicyBackend, origin};

type Result<T = PolicyField> = std::result::Result<T, Problem>;

/// Headers that carry the request or its credentials. Shards remove the headers of an identity from the requests of clients.
const RESERVED_HEADERS: [&str; 14] = [
    "authorization",
    "cdn-loop",
    "connection",
    "content-length",
    "cookie",
    "forwarded",
    "host",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "x-forwarded-for",
    "x-forwarded-host",
    "x-forwarded-proto",
];

/// Collects the backendRefs while the fields are decoded.
struct Decoder<'a> {
    namespace: &'a str,
    backends: Vec<PolicyBackend>,
}

pub(super) fn policy(object: &Value, meta: Meta) -> Result<Object> {
    let spec: SecurityPolicySpec = spec(object)?;
    let mut decoder = Decoder {
        namespace: &meta.namespace,
        backends: Vec::new(),
    };
    let fields = [
        spec.client_ips.map(client_ips),
        spec.cors.map(cors),
        spec.csrf.map(csrf),
        spec.basic_auth.map(|spec| decoder.basic_auth(spec)),
        spec.api_key.map(|spec| decoder.api_key(spec)),
        spec.jwt.map(|spec| decoder.jwt(spec)),
        spec.oidc.map(|spec| decoder.oidc(spec)),
        spec.authorization.map(authorization),
        spec.ext_auth.map(|spec| decoder.ext_auth(spec)),
        (!spec.remove_headers.is_empty()).then(|| removed_headers(&spec.remove_headers)),
        (!spec.processors.is_empty()).then(|| decoder.processors(spec.processors)),
    ];
    let fields = fields.into_iter().flatten().collect::<Result<_>>()?;
    let backends = decoder.backends;
    request_policy(object, meta, Kind::SecurityPolicy, fields, backends)
}

impl Decoder<'_> {
    fn basic_auth(&self, spec: crd::BasicAuth) -> Result {
        Ok(PolicyField::BasicAuth(BasicAuth {
            users: PolicyDataKey {
                object: Kind::Secret.object(
                    spec.secret_ref
                        .namespace
                        .as_deref()
                        .unwrap_or(self.namespace),
                    &spec.secret_ref.name,
                ),
                content: DataContent::Passwords,
            },
            realm: spec.realm.unwrap_or_else(|| "Restricted".into()),
            user_header: spec
                .user_header
                .map(|name| identity_header("basicAuth.userHeader", &name))
                .transpose()?,
        }))
    }

    fn api_key(&self, spec: crd::ApiKey) -> Result {
        Ok(PolicyField::ApiKey(ApiKeyAuth {
            keys: self.secret(&spec.secret_ref, DataContent::ApiKeys),
            from: places(spec.from, "x-api-key", ""),
            user_header: spec
                .user_header
                .map(|name| identity_header("apiKey.userHeader", &name))
                .transpose()?,
        }))
    }

    fn jwt(&mut self, spec: crd::Jwt) -> Result {
        if let Some(issuer) = duplicate(spec.providers.iter().map(|provider| &provider.issuer)) {
            return Err(problem!(
                "spec.jwt.providers",
                "two have the issuer {issuer}; merge their audiences"
            ));
        }
        let providers = spec.providers.into_iter().enumerate();
        let providers = providers
            .map(|(at, provider)| self.provider(&format!("jwt.providers[{at}]"), provider));
        let skew = spec.clock_skew.as_deref().unwrap_or("60s");
        Ok(PolicyField::Jwt(JwtAuth {
            providers: providers.collect::<Result<_>>()?,
            from: places(spec.from, "authorization", "Bearer "),
            clock_skew_secs: duration("jwt.clockSkew", skew, ["0s", "10m"])? / 1000,
            is_optional: spec.optional.unwrap_or_default(),
        }))
    }

    fn provider(&mut self, at: &str, spec: crd::JwtProvider) -> Result<JwtProvider> {
        let has_keys = spec
            .jwks
            .as_ref()
            .is_some_and(|jwks| jwks.config_map_ref.is_some() || jwks.uri.is_some());
        let tenants = tenants(
            at,
            &spec.issuer,
            spec.tenants,
            (!has_keys).then_some("jwks.uri"),
        )?;
        let jwks = spec
            .jwks
            .map(|jwks| (jwks.config_map_ref, jwks.uri, jwks.backend_ref));
        let keys = match jwks.unwrap_or_default() {
            (Some(reference), ..) => KeySource::Data(config_map_key(
                self.namespace,
                reference,
                DataContent::KeySet,
            )),
            (None, url, backend) => {
                match &url {
                    Some(url) => check_url(&format!("{at}.jwks.uri"), url, backend.is_some())?,
                    None => check_url(&format!("{at}.issuer"), &spec.issuer, backend.is_some())?,
                }
                let backend = backend.map(|backend| {
                    self.backend(&format!("{at}.jwks"), backend, RouteKind::HttpRoute)
                });
                KeySource::Remote { url, backend }
            }
        };
        let audiences = match spec.audiences.iter().any(|audience| audience == "*") {
            true if spec.audiences.len() > 1 => {
                return Err(problem!(
                    "spec.{at}.audiences",
                    "* must be the only value; remove it or the others"
                ));
            }
            true => Vec::new(),
            false => spec.audiences,
        };
        Ok(JwtProvider {
            issuer: spec.issuer,
            audiences,
            keys,
            tenants,
            algorithms: spec.algorithms,
            claim_headers: claim_headers(at, spec.claim_headers)?,
        })
    }

    fn ext_auth(&mut self, spec: crd::ExtAuth) -> Result {
        let lower =
            |names: Vec<String>| Vec::from_iter(names.iter().map(|name| name.to_ascii_lowercase()));
        let (kind, protocol) = match spec.protocol.as_deref() {
            Some("GRPC") => (RouteKind::GrpcRoute, AuthProtocol::Grpc),
            _ => {
                let text = spec.path_prefix.as_deref().unwrap_or("/");
                let (prefix, query) = text.split_at(text.find('?').unwrap_or(text.len()));
                let prefix = path("extAuth.pathPrefix", prefix)? + query;
                let protocol = AuthProtocol::Http {
                    path_prefix: prefix.trim_end_matches('/').into(),
                    response_headers: lower(spec.allowed_response_headers),
                };
                (RouteKind::HttpRoute, protocol)
            }
        };
        let body_bytes = spec.forward_body.map_or(0, |body| body.max_size.bytes());
        let body_bytes_max = u32::try_from(body_bytes)
            .ok()
            .filter(|size| *size <= BUFFERED_BYTES_MAX);
        for (field, text, fix) in [
            (
                "signInURL",
                &spec.sign_in_url,
                "use {url} for the URL of the request, as in /oauth2/start?rd={url}",
            ),
            (
                "path",
                &spec.path,
                "the authorizer gets the URL in the header X-Original-URL",
            ),
        ] {
            if let Err(mistake) = Template::parse(text.as_deref().unwrap_or_default(), 0) {
                return Err(problem!(
                    "spec.extAuth.{field}",
                    "variables of nginx are not supported; {fix}. Otherwise, {mistake}"
                ));
            }
        }
        // With a variable in the path, a client could choose an endpoint that allows each request.
        let target = spec.path.as_deref().unwrap_or_default();
        if target
            .split('?')
            .next()
            .is_some_and(|path| path.contains(['$', '{', '}']))
        {
            return Err(problem!(
                "spec.extAuth.path",
                "only its query can have variables; write a literal $ as %24"
            ));
        }
        let call_headers = call_headers(spec.set_headers)?;
        let is_like_nginx = spec.path.is_some();
        let options = AuthorizerOptions {
            exact_target: spec.path,
            host: spec.host,
            call_headers,
            signs_in_all: (spec.sign_in_for.as_deref() == Some("All")).then_some(true),
            failure_status: spec
                .failure_status
                .map(|status| status as u16)
                .filter(|status| *status != 503),
            allows_any_success: spec
                .allow_statuses
                .map_or(is_like_nginx, |statuses| statuses == "Any2xx"),
            sign_in_url: spec.sign_in_url,
            client_headers: match spec.client_headers.is_empty() && is_like_nginx {
                true => vec!["set-cookie".into()],
                false => lower(spec.client_headers),
            },
            timeout_ms: duration(
                "extAuth.timeout",
                spec.timeout.as_deref().unwrap_or("10s"),
                ["10ms", "1m"],
            )?,
            allows_on_failure: spec.on_failure.as_deref() == Some("Allow"),
            cache: spec.cache.map(authorizer_cache).transpose()?,
        };
        let filter = ExternalAuth {
            target: self.backend("extAuth", spec.backend_ref, kind),
            protocol,
            request_headers: lower(spec.allowed_headers),
            body_bytes_max: body_bytes_max
                .ok_or_else(|| problem!("spec.extAuth.forwardBody.maxSize", "use at most 1Mi"))?,
            copies_only_listed: false,
        };
        Ok(PolicyField::ExtAuth(Box::new(PolicyAuthorizer {
            filter,
            options,
        })))
    }

    fn secret(&self, reference: &SecretRef, content: DataContent) -> PolicyDataKey {
        let object = Kind::Secret.object(self.namespace, &reference.name);
        PolicyDataKey { object, content }
    }

    /// Records a reference, and returns the target that translate replaces.
    fn backend(
        &mut self,
        at: &str,
        spec: common::BackendRef,
        protocol: RouteKind,
    ) -> BackendTarget {
        self.backends.push(policy_backend(at, spec, protocol));
        BackendTarget::Invalid
    }
}

fn removed_headers(names: &[String]) -> Result {
    let names = names
        .iter()
        .map(|name| identity_header("removeHeaders", name));
    names
        .collect::<Result<_>>()
        .map(PolicyField::RemovedHeaders)
}

fn client_ips(spec: crd::ClientIps) -> Result {
    Ok(PolicyField::ClientAddresses(ClientAddresses {
        allow: ranges("clientIPs.allow", &spec.allow)?,
        deny: ranges("clientIPs.deny", &spec.deny)?,
    }))
}

fn cors(spec: crd::Cors) -> Result {
    let cors = Cors {
        allow_origins: spec.allow_origins,
        allow_credentials: spec.allow_credentials.unwrap_or_default(),
        allow_methods: spec.allow_methods,
        allow_headers: spec.allow_headers,
        expose_headers: spec.expose_headers,
        max_age_secs: spec.max_age.map_or(DEFAULT_MAX_AGE_SECS, i32::unsigned_abs),
    };
    let matches_one_label = (spec.wildcard_labels.as_deref() == Some("One")).then_some(true);
    cors.validated()
        .map(|cors| {
            PolicyField::Cors(config::Cors {
                matches_one_label,
                ..cors
            })
        })
        .map_err(|problem| problem.below("spec"))
}

fn csrf(spec: crd::Csrf) -> Result {
    let origins = spec.trusted_origins.iter().map(|text| {
        origin(text).filter(|origin| !origin.contains('*')).ok_or_else(|| {
            problem!("spec.csrf.trustedOrigins", "{text:?} is not an origin without wildcards; use for example https://example.com")
        })
    });
    origins.collect::<Result<_>>().map(PolicyField::Csrf)
}

fn authorization(spec: crd::Authorization) -> Result {
    let rules = spec.rules.into_iter().enumerate().map(|(at, rule)| {
        let paths = rule.paths.iter().map(|spec| {
            // A Deny rule with a wildcard would deny nothing.
            if spec.value.contains('*') {
                return Err(problem!("spec.authorization.rules[{at}].paths", "{} has a *, which is not a wildcard; remove it, because a PathPrefix covers all paths below", spec.value));
            }
            let value = path(&format!("authorization.rules[{at}].paths"), &spec.value)?;
            Ok(match spec.type_.as_deref() {
                Some("Exact") => PathMatch::Exact(value),
                _ => PathMatch::Prefix(format!("/{}", value[1..].trim_end_matches('/'))),
            })
        });
        let clients = ranges(&format!("authorization.rules[{at}].clientIPs"), &rule.client_ips)?;
        let claims_with = |has_wildcards: bool| {
            let claims = rule.claims.iter().filter(|claim| (claim.type_.as_deref() == Some("Wildcard")) == has_wildcards);
            Vec::from_iter(claims.map(|claim| (claim.name.clone(), claim.values.clone())))
        };
        Ok(AuthorizationRule {
            claims: claims_with(false),
            wildcard_claims: Some(claims_with(true)).filter(|all| !all.is_empty()),
            clients: Some(clients).filter(|all| !all.is_empty()),
            allows: rule.action == "Allow",
            paths: paths.collect::<Result<_>>()?,
            methods: rule.methods,
            users: rule.users,
        })
    });
    Ok(PolicyField::Authorization(Authorization {
        rules: rules.collect::<Result<_>>()?,
        allows_others: spec.default.as_deref() == Some("Allow"),
    }))
}

fn call_headers(specs: Vec<LongHeader>) -> Result<Option<Vec<NameValue>>> {
    let headers = specs.into_iter().map(|LongHeader { name, value }| {
        Template::parse(&value, 0)
            .map_err(|mistake| problem!("spec.extAuth.setHeaders", "{name}: {mistake}"))?;
        Ok(NameValue {
            name: name.to_ascii_lowercase(),
            value,
        })
    });
    Ok(Some(headers.collect::<Result<Vec<_>>>()?).filter(|all| !all.is_empty()))
}

fn authorizer_cache(spec: crd::AuthorizerCache) -> Result<AuthorizerCache> {
    Ok(AuthorizerCache {
        by: places(spec.by, "authorization", ""),
        ttl_secs: duration("extAuth.cache.ttl", &spec.ttl, ["1s", "1h"])? / 1000,
        covers_host: spec.scope.as_deref() == Some("Host"),
    })
}

/// The places of a credential; without any, the header with this name and prefix.
fn places(specs: Vec<crd::Place>, name: &str, prefix: &str) -> Vec<CredentialPlace> {
    let header = |name: &str, prefix: &str| CredentialPlace::Header {
        name: name.to_ascii_lowercase(),
        prefix: prefix.into(),
    };
    if specs.is_empty() {
        return vec![header(name, prefix)];
    }
    let places = specs.into_iter().map(|spec| match spec.type_.as_str() {
        "Query" => CredentialPlace::Query(spec.name),
        "Cookie" => CredentialPlace::Cookie(spec.name),
        _ => header(&spec.name, spec.prefix.as_deref().unwrap_or_default()),
    });
    places.collect()
}

fn claim_headers(at: &str, specs: Vec<crd::ClaimHeader>) -> Result<Vec<ClaimHeader>> {
    let headers = specs.into_iter().map(|spec| {
        let header = identity_header(&format!("{at}.claimHeaders"), &spec.header)?;
        Ok(ClaimHeader {
            claim: spec.claim,
            header,
        })
    });
    headers.collect()
}

fn identity_header(field: &str, name: &str) -> Result<String> {
    let lower = name.to_ascii_lowercase();
    match RESERVED_HEADERS.contains(&lower.replace('_', "-").as_str()) {
        true => Err(problem!(
            "spec.{field}",
            "{name} is reserved; use for example X-User"
        )),
        false => Ok(lower),
    }
}

fn path(field: &str, text: &str) -> Result<String> {
    let normal = normalise(text).filter(|path| path.starts_with('/'));
    normal.map(Into::into).ok_or_else(|| {
        problem!(
            "spec.{field}",
            "{text} is not a valid path; remove encoded slashes"
        )
    })
}

/// Keys from a URL without TLS could be forged on their way. Loopback is for an issuer beside `shardway up`; shards in a cluster refuse it.
fn check_url(field: &str, text: &str, has_backend: bool) -> Result<()> {
    let url = text
        .parse::<http::Uri>()
        .ok()
        .filter(|_| !text.contains('@'));
    match url.as_ref().map(|url| (url.scheme_str(), url.host())) {
        Some(
            (Some("https"), Some(_)) | (Some("http"), Some("localhost" | "127.0.0.1" | "[::1]")),
        ) => Ok(()),
        Some((Some("http"), Some(_))) if has_backend => Ok(()),
        _ => Err(problem!(
            "spec.{field}",
            "shards cannot fetch keys from {text}; use a URL with https, or add a backendRef for an issuer in the cluster"
        )),
    }
}
