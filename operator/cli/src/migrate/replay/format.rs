//! Reads a line of an access log by the format that has written it. [pure]

use std::net::IpAddr;

use anyhow::ensure;
use http::{HeaderName, HeaderValue};
use percent_encoding::{AsciiSet, CONTROLS, percent_encode};
use serde_json::Value;

/// The default of `log-format-upstream`.
const DEFAULT: &str = r#"$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent "$http_referer" "$http_user_agent" $request_length $request_time [$proxy_upstream_name] [$proxy_alternative_upstream_name] $upstream_addr $upstream_response_length $upstream_response_time $upstream_status $req_id"#;

/// Usual keys of JSON logs, and their variables. Without a format, any other key is the name of its variable.
const KEYS: [(&str, &str); 8] = [
    ("vhost", "host"),
    ("method", "request_method"),
    ("request_query", "args"),
    ("request_proto", "server_protocol"),
    ("protocol", "server_protocol"),
    ("http_referrer", "http_referer"),
    ("user_agent", "http_user_agent"),
    ("client_ip", "remote_addr"),
];
/// The keys in which container runtimes and collectors wrap a line.
const WRAPPERS: [&str; 2] = ["log", "message"];
/// The characters that nginx has decoded in `$uri`, and that mean something else in a target.
const DECODED: &AsciiSet = &CONTROLS.add(b' ').add(b'%').add(b'?').add(b'#');

pub(super) struct Format {
    /// The configured format first.
    texts: Vec<Template>,
    /// If the configured format is JSON: the pointer and the template of each value.
    json: Vec<(String, Template)>,
}

pub(super) enum Parsed {
    Request(Box<Line>),
    /// The controller and nginx write their own messages into the log of the pod.
    Message,
    Unreadable,
}

/// What a line says about a request. `None` is a value that the format lacks.
#[derive(Debug, Default)]
pub(super) struct Line {
    pub(super) method: String,
    /// The path and the query. Empty for a malformed request.
    pub(super) target: Vec<u8>,
    /// Whether the target is from `$uri`, which has the path after a rewrite.
    pub(super) may_be_rewritten: bool,
    /// `$uri`, if the log has the path of the client too.
    pub(super) final_path: Option<Vec<u8>>,
    pub(super) host: Option<String>,
    pub(super) is_tls: Option<bool>,
    pub(super) client: Option<IpAddr>,
    pub(super) has_user: Option<bool>,
    pub(super) headers: Vec<(HeaderName, HeaderValue)>,
    pub(super) status: u16,
    /// Empty for a location that no path of an Ingress has made.
    pub(super) upstream: Option<String>,
    pub(super) canary: Option<String>,
    pub(super) is_forwarded: Option<bool>,
    /// Whether a second location has forwarded it, as for an error page.
    pub(super) is_redirected: bool,
}

/// A text, and then each variable with the text after it.
struct Template {
    start: String,
    variables: Vec<(String, String)>,
}

/// Names and values. An empty value is one that nginx logs as `-`.
#[derive(Default)]
struct Variables<'a>(Vec<(&'a str, &'a str)>);

impl Format {
    pub(super) fn new(configured: Option<&str>) -> anyhow::Result<Self> {
        let mut format = Self {
            texts: vec![Template::new(DEFAULT)],
            json: Vec::new(),
        };
        let Some(text) = configured.map(str::trim).filter(|text| !text.is_empty()) else {
            return Ok(format);
        };
        let template = Template::new(text);
        let has = |names: &[&str]| {
            template
                .variables
                .iter()
                .any(|(name, _)| names.contains(&name.as_str()))
        };
        ensure!(
            has(&["status"])
                && (has(&["request"]) || has(&["request_method"]) && has(&["request_uri", "uri"])),
            "the format of the log needs $status, and $request or both $request_method and $request_uri; if the log has another format, pass it with --log-format"
        );
        if let Ok(object @ Value::Object(_)) = serde_json::from_str(&with_quoted_variables(text)) {
            add_leaves("", &object, &mut format.json);
        }
        // Also for JSON: `"code": $upstream_status` gives no valid JSON for a request that nginx
        // has refused or retried.
        format.texts.insert(0, template);
        Ok(format)
    }

    pub(super) fn read(&self, text: &str) -> Parsed {
        self.read_within(text, true)
    }

    fn read_within(&self, text: &str, can_be_wrapped: bool) -> Parsed {
        // `kubectl logs --prefix` and container runtimes put words before the line.
        let json = text.find('{').filter(|at| !text[..*at].contains('"'));
        let line = match json.and_then(|at| serde_json::from_str::<Value>(&text[at..]).ok()) {
            Some(object) => {
                let line = self.read_json(&object);
                let inner = WRAPPERS.iter().find_map(|key| object[key].as_str());
                if let (None, Some(inner), true) = (&line, inner, can_be_wrapped) {
                    return self.read_within(inner.trim_end(), false);
                }
                line
            }
            None => self.texts.iter().find_map(|template| {
                let mut variables = Variables::default();
                template.read(text, &mut variables)?;
                variables.line()
            }),
        };
        match line {
            Some(line) => Parsed::Request(Box::new(line)),
            None if is_message(text) => Parsed::Message,
            None => Parsed::Unreadable,
        }
    }

    fn read_json(&self, object: &Value) -> Option<Line> {
        fn as_text(value: &Value) -> std::borrow::Cow<'_, str> {
            value
                .as_str()
                .map_or_else(|| value.to_string().into(), Into::into)
        }
        let leaves = self.json.iter();
        let values: Vec<_> = leaves
            .filter_map(|(pointer, template)| Some((template, as_text(object.pointer(pointer)?))))
            .collect();
        let mut variables = Variables::default();
        for (template, text) in &values {
            template.read(text, &mut variables);
        }
        variables.line().or_else(|| {
            let fields = object
                .as_object()?
                .iter()
                .filter(|(_, value)| !value.is_null());
            let values: Vec<_> = fields
                .map(|(key, value)| (key.as_str(), as_text(value)))
                .collect();
            let mut variables = Variables::default();
            for (key, text) in &values {
                let has_target = || {
                    ["request", "request_uri"]
                        .iter()
                        .any(|key| object.get(key).is_some())
                };
                let name = match KEYS.iter().find(|(known, _)| known == key) {
                    Some((_, name)) => name,
                    // Either can be the path before or after a rewrite.
                    None if ["path", "uri"].contains(key) && has_target() => continue,
                    None if ["path", "uri"].contains(key) => {
                        if text.contains(['?', '%']) {
                            "request_uri"
                        } else {
                            "uri"
                        }
                    }
                    None => key,
                };
                variables.add(name, text);
            }
            variables.line()
        })
    }
}

impl Template {
    fn new(format: &str) -> Self {
        let mut parts = format.split('$');
        let start = parts.next().unwrap_or_default().to_owned();
        let variables = parts.map(|part| {
            let braced = part.strip_prefix('{').and_then(|rest| rest.split_once('}'));
            let (name, after) = braced.unwrap_or_else(|| part.split_at(name_length(part)));
            (name.to_owned(), after.to_owned())
        });
        Self {
            start,
            variables: variables.collect(),
        }
    }

    fn read<'a>(&'a self, text: &'a str, found: &mut Variables<'a>) -> Option<()> {
        let mut rest = text.split_once(&self.start)?.1;
        for (at, (name, after)) in self.variables.iter().enumerate() {
            let length = match self.variables.get(at + 1) {
                _ if name.starts_with("upstream_") && !after.is_empty() => {
                    list_length(rest, after)?
                }
                _ if !after.is_empty() => rest.find(after.as_str())?,
                None => rest.len(),
                // As in `$host$request_uri` and `$uri$is_args$args`.
                Some((next, _)) if next.ends_with("uri") => rest.find('/')?,
                Some((next, _)) if next == "is_args" => {
                    rest.find(['?', ' ', '"']).unwrap_or(rest.len())
                }
                Some(_) => usize::from(name == "is_args" && rest.starts_with('?')),
            };
            found.add(name, &rest[..length]);
            rest = &rest[length + after.len()..];
        }
        Some(())
    }
}

impl<'a> Variables<'a> {
    fn add(&mut self, name: &'a str, value: &'a str) {
        self.0.push((name, if value == "-" { "" } else { value }));
    }

    fn get(&self, name: &str) -> Option<&'a str> {
        let found = self.0.iter().find(|(own, _)| *own == name);
        found.map(|(_, value)| *value)
    }

    /// The first of these variables that has a value.
    fn first(&self, names: &[&str]) -> Option<&'a str> {
        let mut values = names.iter().filter_map(|name| self.get(name));
        values.find(|value| !value.is_empty())
    }

    fn line(&self) -> Option<Line> {
        let mut line = Line {
            status: self.get("status")?.parse().ok()?,
            ..Line::default()
        };
        let mut protocol = self.get("server_protocol");
        let mut host = self.first(&["host", "best_http_host", "http_host"]);
        let mut target = self.get("request_uri");
        if let Some(request) = self.get("request").filter(|text| !text.starts_with('/')) {
            let mut words = request.split(' ');
            line.method = words.next().unwrap_or_default().to_owned();
            target = words.next().or(Some(""));
            protocol = words.next();
        } else {
            line.method = self.get("request_method")?.to_owned();
            target = target.or(self.get("request"));
        }
        if let Some((_, rest)) = target
            .filter(|text| !text.starts_with('/'))
            .and_then(|url| url.split_once("://"))
        {
            let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            (host, target) = (Some(authority), Some(path));
        }
        let final_path = self.get("uri").map(unescaped);
        if let Some(target) = target {
            (line.target, line.final_path) = (unescaped(target), final_path);
        } else {
            line.target = percent_encode(&final_path?, DECODED).to_string().into();
            let query = self.first(&["args", "query_string"]);
            line.target.extend(
                query
                    .into_iter()
                    .flat_map(|query| unescaped(&format!("?{query}"))),
            );
            line.may_be_rewritten = true;
        }
        line.host = host.map(str::to_owned);
        // ingress-nginx has HTTP/2 only with TLS.
        let needs_tls = protocol.is_some_and(|name| {
            ["HTTP/2", "HTTP/3"]
                .iter()
                .any(|start| name.starts_with(start))
        });
        line.is_tls = (self.first(&["scheme"]).map(|scheme| scheme == "https"))
            .or(self.get("ssl_protocol").map(|name| !name.is_empty()))
            .or(needs_tls.then_some(true));
        let client = self.first(&["remote_addr", "proxy_protocol_addr"]);
        line.client = client.and_then(|words| words.rsplit(' ').next()?.parse().ok());
        line.has_user = self.get("remote_user").map(|name| !name.is_empty());
        line.headers = self
            .0
            .iter()
            .filter_map(|(name, value)| header(name, value))
            .collect();
        line.upstream = self
            .get("proxy_upstream_name")
            .map(str::to_owned)
            .or_else(|| {
                let parts = [
                    self.get("namespace")?,
                    self.get("service_name")?,
                    self.get("service_port")?,
                ];
                Some(if parts[1].is_empty() {
                    String::new()
                } else {
                    parts.join("-")
                })
            });
        line.canary = self
            .first(&["proxy_alternative_upstream_name"])
            .map(str::to_owned);
        let attempts = self.get("upstream_addr").or(self.get("upstream_status"));
        line.is_forwarded = attempts.map(|text| !text.is_empty());
        line.is_redirected = attempts.is_some_and(|text| text.contains(" : "));
        Some(line)
    }
}

fn header(variable: &str, value: &str) -> Option<(HeaderName, HeaderValue)> {
    let name = variable
        .strip_prefix("http_")
        .filter(|_| !value.is_empty())?;
    let value = HeaderValue::from_bytes(&unescaped(value)).ok()?;
    Some((name.replace('_', "-").parse().ok()?, value))
}

fn name_length(text: &str) -> usize {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    end.unwrap_or(text.len())
}

/// The variables of upstreams have a value for each attempt, with `, ` or ` : ` between them.
fn list_length(text: &str, after: &str) -> Option<usize> {
    let is_separator = |at: usize| {
        let (before, rest) = text.split_at(at);
        rest.starts_with(" : ") || before.ends_with(',') || before.ends_with(" :")
    };
    let mut ends = text.match_indices(after).map(|(at, _)| at);
    ends.find(|at| after != " " || !is_separator(*at))
}

/// nginx writes quotes, backslashes and bytes outside ASCII as `\xHH`.
fn unescaped(text: &str) -> Vec<u8> {
    let mut parts = text.split("\\x");
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        match part
            .get(..2)
            .and_then(|digits| u8::from_str_radix(digits, 16).ok())
        {
            Some(byte) => bytes.extend([byte].iter().chain(&part.as_bytes()[2..])),
            None => bytes.extend(b"\\x".iter().chain(part.as_bytes())),
        }
    }
    bytes
}

/// Turns a format such as `{"status": $status}` into JSON.
fn with_quoted_variables(format: &str) -> String {
    let mut parts = format.split('$');
    let mut json = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_in_string = (json.matches('"').count() - json.matches("\\\"").count()) % 2 == 1;
        let (name, after) = part.split_at(name_length(part));
        let quote = if is_in_string { "" } else { "\"" };
        json += &format!("{quote}${name}{quote}{after}");
    }
    json
}

fn add_leaves(pointer: &str, value: &Value, leaves: &mut Vec<(String, Template)>) {
    leaves.extend(
        value
            .as_str()
            .map(|text| (pointer.to_owned(), Template::new(text))),
    );
    for (key, value) in value.as_object().into_iter().flatten() {
        let key = key.replace('~', "~0").replace('/', "~1");
        add_leaves(&format!("{pointer}/{key}"), value, leaves);
    }
}

/// A line of klog, as `I0105 10:00:00.000000`, or of the error log, as `2027/01/05 10:00:00 [warn]`.
fn is_message(text: &str) -> bool {
    let has_shape = |word: &str, shape: &str| {
        word.len() == shape.len()
            && word
                .bytes()
                .zip(shape.bytes())
                .all(|(own, wanted)| match wanted {
                    b'0' => own.is_ascii_digit(),
                    b'L' => b"IWEF".contains(&own),
                    _ => own == wanted,
                })
    };
    let mut words = text.split(' ').take(5);
    words.any(|word| has_shape(word, "L0000") || has_shape(word, "0000/00/00"))
}
