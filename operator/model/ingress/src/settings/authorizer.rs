//! `auth-url` and the annotations around it.

use std::collections::BTreeSet;

use api::template::Variable;
use serde_json::{Value, json};

use super::Surroundings;
use crate::annotations::Annotations;
use crate::snippet::{Block, HeaderLine, Piece, Snippet, Source, Text, Variables};
use crate::values::{self, Parsed, Url, boolean, list, one_of, token};

const PROXY_HEADERS: &str = "auth-proxy-set-headers";

/// `auth-url`, before its host is resolved to a Service.
pub(crate) struct Authorizer {
    /// `None` for the host of the request.
    pub(crate) host: Option<String>,
    pub(crate) port: Option<u16>,
    pub(crate) is_clear_text: bool,
    /// With the query, as a template.
    pub(crate) path: String,
    /// The headers of its response that only the variables of the snippet need. The backend does not get them.
    pub(crate) borrowed_headers: Vec<String>,
    sign_in: Option<String>,
    response_headers: Vec<String>,
    call_headers: Vec<Value>,
    cache: Option<Value>,
    mimics_nginx: bool,
}

impl Authorizer {
    /// All settings are those of the Ingress, or all are those of `global-auth-url`. `snippet` is that of the location.
    pub(super) fn read(
        annotations: &mut Annotations<'_>,
        snippet: &Snippet,
        Surroundings {
            config,
            stores,
            options,
            ..
        }: Surroundings<'_>,
    ) -> Option<Self> {
        fn setting<T>(
            annotations: &mut Annotations<'_>,
            name: &str,
            parse: impl Fn(&str) -> Parsed<T>,
        ) -> Option<T> {
            match annotations.has("auth-url") {
                true => annotations.own_value(name, parse),
                false => annotations.default_value(name, parse),
            }
        }
        if annotations.value("enable-global-auth", boolean) == Some(false)
            && !annotations.has("auth-url")
        {
            return None;
        }
        let authorizer = setting(annotations, "auth-url", |text| {
            Self::parse(text, &snippet.variables)
        })?;
        if authorizer.path.contains('$') && !annotations.require_actions("auth-url") {
            return None;
        }
        setting(annotations, "auth-method", |text| one_of(text, &["GET"]));
        let mut call = Snippet::new(&snippet.variables);
        if annotations.has("auth-url") {
            call = super::snippet(
                annotations,
                "auth-snippet",
                Block::Authorizer,
                &snippet.variables,
            )
            .unwrap_or(call);
        }
        let redirect = setting(annotations, "auth-request-redirect", |text| {
            HeaderLine::parse(
                Source::Proxy,
                ["x-auth-request-redirect", text],
                &call.variables,
                None,
            )
        });
        let mut of_map = Vec::new();
        if annotations.has("auth-url") {
            for (name, value) in super::header_map(annotations, PROXY_HEADERS, stores) {
                let line = HeaderLine::parse(Source::Proxy, [&name, &value], &call.variables, None);
                of_map.extend(line.inspect_err(|error| {
                    annotations.lose(PROXY_HEADERS, &format!("{name}: {error}"));
                }));
            }
        }
        let cache_key = setting(annotations, "auth-cache-key", cache_places);
        let seconds = setting(annotations, "auth-cache-duration", cache_seconds);
        let lines = redirect
            .iter()
            .map(|line| ("auth-request-redirect", line))
            .chain(of_map.iter().map(|line| (PROXY_HEADERS, line)))
            .chain(call.request.iter().map(|line| ("auth-snippet", line)));
        let mut call_headers =
            Vec::from_iter(lines.filter_map(|(name, line)| call_header(annotations, name, line)));
        // A load balancer can pass on the X-Forwarded-Host of a client, which must not choose the host that the authorizer judges.
        if config.trusts_scheme && options.level >= api_snapshot::Level::ACTIONS {
            for (name, value) in [
                ("x-original-url", "${scheme}://${authority}${path}${search}"),
                ("x-forwarded-host", "${authority}"),
            ] {
                if call_headers.iter().all(|own| own["name"] != name) {
                    call_headers.push(json!({"name": name, "value": value}));
                }
            }
        }
        let parameter =
            setting(annotations, "auth-signin-redirect-param", token).unwrap_or("rd".into());
        let sign_in = setting(annotations, "auth-signin", |text| {
            sign_in_url(text, &parameter, &call.variables)
        });
        let response_headers = setting(annotations, "auth-response-headers", |text| {
            list(text, token)
        })
        .unwrap_or_default();
        let used = snippet.header_lines().flat_map(HeaderLine::of_authorizer);
        let borrowed = BTreeSet::from_iter(used.filter(|name| {
            !response_headers
                .iter()
                .any(|listed| listed.eq_ignore_ascii_case(name))
        }));
        Some(Self {
            sign_in: sign_in
                .filter(|url| !url.contains('$') || annotations.require_actions("auth-signin")),
            borrowed_headers: borrowed.into_iter().map(str::to_owned).collect(),
            response_headers,
            call_headers,
            cache: cache_key.map(|by| json!({"by": by, "ttl": values::duration(seconds.unwrap_or(300).min(3600))})).filter(|_| seconds != Some(0)),
            mimics_nginx: annotations.options.mimics_nginx(),
            ..authorizer
        })
    }

    fn parse(text: &str, variables: &Variables) -> Parsed<Self> {
        let url = Url::parse(text).ok_or_else(|| {
            values::invalid(text, "a URL such as http://NAME.NAMESPACE.svc:4180/auth")
        })?;
        let (path, query) = url
            .rest
            .split_at(url.rest.find('?').unwrap_or(url.rest.len()));
        let path = values::literal(if path.is_empty() { "/" } else { path })?;
        Ok(Self {
            host: (!values::is_own_host(url.host)).then(|| url.host.to_owned()),
            port: url.port,
            is_clear_text: url.scheme == "http",
            path: path + &template(&variables.expand_to_one(query)?)?,
            borrowed_headers: Vec::new(),
            sign_in: None,
            response_headers: Vec::new(),
            call_headers: Vec::new(),
            cache: None,
            mimics_nginx: false,
        })
    }

    /// `extAuth` of a SecurityPolicy.
    pub(super) fn spec(&self, backend_ref: &Value) -> Value {
        json!({
            "backendRef": backend_ref,
            "host": self.host,
            "path": self.path,
            "signInURL": self.sign_in,
            "signInFor": self.sign_in.as_ref().filter(|_| self.mimics_nginx).map(|_| "All"),
            "failureStatus": self.mimics_nginx.then_some(500),
            "cache": self.cache,
            "setHeaders": self.call_headers,
            "allowedResponseHeaders": Vec::from_iter(self.response_headers.iter().chain(&self.borrowed_headers)),
        })
    }
}

/// `cache.by`. It always has the usual places of credentials, so that users never share a decision.
fn cache_places(key: &str) -> Parsed<Vec<Value>> {
    let mut places = BTreeSet::from([
        ("Header", "authorization".to_owned()),
        ("Header", "cookie".to_owned()),
    ]);
    for piece in Variables::default()
        .expand_to_one(&key.replace("$remote_user", ""))?
        .0
    {
        match piece {
            Piece::Request(Variable::Header(name)) => _ = places.insert(("Header", name)),
            Piece::Request(Variable::Parameter(name)) => _ = places.insert(("Query", name)),
            Piece::Request(variable) if variable.is_of_certificate() => {
                return Err("a decision cannot be reused for a certificate".into());
            }
            _ => {}
        }
    }
    values::checked(key, places.len() <= 8, "at most six headers and parameters")?;
    Ok(places
        .into_iter()
        .map(|(type_, name)| json!({"type": type_, "name": name}))
        .collect())
}

/// The time for the status 200, from lists such as `200 202 5m, 401 30s`. 0 if no list has that status.
fn cache_seconds(text: &str) -> Parsed<u32> {
    for entry in text.split(',') {
        let words = Vec::from_iter(entry.split_whitespace());
        if let [statuses @ .., time] = &words[..]
            && (statuses.is_empty()
                || statuses
                    .iter()
                    .any(|status| ["200", "any"].contains(status)))
        {
            return Ok(values::seconds(time)?.try_into().unwrap_or(u32::MAX));
        }
    }
    Ok(0)
}

fn call_header(annotations: &mut Annotations<'_>, name: &str, line: &HeaderLine) -> Option<Value> {
    let value = line
        .value
        .only()
        .ok_or_else(|| "its value must need no condition".to_owned())
        .and_then(template);
    let value = value.and_then(|value| {
        values::checked(
            &value,
            !value.trim().is_empty(),
            "a value; a header cannot be removed from the call",
        )
    });
    let value = value
        .inspect_err(|error| annotations.lose(name, &format!("{}: {error}", line.name)))
        .ok()?;
    annotations
        .require_actions(name)
        .then(|| json!({"name": line.name, "value": value.trim()}))
}

/// One policy serves all paths of an Ingress, so only the variables of the request have a value.
fn template(text: &Text) -> Parsed<String> {
    let of_piece = |piece: &Piece| match piece {
        Piece::Literal(text) => values::literal(text),
        Piece::Request(variable) => Ok(variable.to_string()),
        _ => Err("only the variables of the request are supported".into()),
    };
    text.0.iter().map(of_piece).collect()
}

/// Replaces the variables for the client's page by `{url}`, or adds `parameter` with that value.
fn sign_in_url(text: &str, parameter: &str, variables: &Variables) -> Parsed<String> {
    let own = Url::parse(text).filter(|url| values::is_own_host(url.host) && url.port.is_none());
    let target = own.map_or(text, |url| url.rest);
    let (page, query) = target.split_once('?').unwrap_or((target, ""));
    let is_own_url = |value: &str| {
        let value = value.trim_end_matches("$is_args$args");
        value.ends_with("$request_uri") || value.ends_with("$escaped_request_uri")
    };
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    let mut pairs = Vec::from_iter(pairs.map(|pair| match pair.split_once('=') {
        Some((name, value)) if is_own_url(value) => format!("{name}={{url}}"),
        // Only a browser that loads a page is redirected.
        _ => pair.replace("$request_method", "GET"),
    }));
    if !pairs
        .iter()
        .any(|pair| pair.starts_with(&format!("{parameter}=")))
    {
        pairs.push(format!("{parameter}={{url}}"));
    }
    let mut url = variables.expand_to_one(&format!("{page}?{}", pairs.join("&")))?;
    // A refusal has no headers that shards keep.
    url.0
        .retain(|piece| !matches!(piece, Piece::OfAuthorizer(_)));
    let url = template(&url)?;
    let is_url = ["/", "http://", "https://"]
        .iter()
        .any(|start| url.starts_with(start));
    values::checked(&url, is_url && !url.contains(' '), "a URL without spaces")
}
