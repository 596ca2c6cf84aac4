//! A Gateway with policies, a backend that echoes requests, and a client that parses responses.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use api::{Kind, ObjectKey, RouteKey, Timestamp};
use api_snapshot::config::{
    AddressRange, AuthProtocol, AuthorizerOptions, BackendTarget, ClientField, ClientIp,
    ClientSetting, ExternalAuth, GatewayEntry, GatewayEntryKey, ListenerSpec, Merging,
    PolicyAuthorizer, PolicyField, PolicySpec, PolicyTarget, RuleSpec,
};
use api_snapshot::facts::BackendProtocol::Http1;
use api_snapshot::policy_facts::{DataContent, GatewaySecret, PolicyData, PolicyDataKey};
use api_snapshot::{Fact, FactKey};
use api_telemetry::names;
use shard_proxy_forward::ForwardConfig;

use crate::support::{HOUR, Scripted, Shard, backend_key, entries, listener, read_head, rule};

/// The listener takes the client's address from `X-Forwarded-For`, and trusts `X-Forwarded-Proto`.
pub(crate) struct Site {
    pub(crate) shard: Shard,
    pub(crate) backend: Scripted,
}

impl Site {
    /// One rule for all paths, and one policy on the Gateway.
    pub(crate) fn new(fields: impl Into<Vec<PolicyField>>) -> Self {
        Self::configured(fields, |_| {})
    }

    pub(crate) fn configured(
        fields: impl Into<Vec<PolicyField>>,
        configure: impl FnOnce(&mut ForwardConfig),
    ) -> Self {
        let site = Self {
            shard: Shard::with(Vec::new(), configure),
            backend: server(|request| response(200, &[], &request.text())),
        };
        site.shard.backend("a", Http1, &[site.backend.address]);
        site.set_secret(Some(1));
        site.set_policies([on_gateway(fields)]);
        site
    }

    pub(crate) fn set_policies(&self, policies: impl Into<Vec<PolicySpec>>) {
        self.serve(vec![to_backend("/")], policies);
    }

    pub(crate) fn serve(&self, rules: Vec<RuleSpec>, policies: impl Into<Vec<PolicySpec>>) {
        let hops = ClientField::ClientIp(ClientIp::TrustedHops(1));
        self.serve_listener(listener_with([hops]), rules, policies);
    }

    pub(crate) fn serve_listener(
        &self,
        listener: ListenerSpec,
        rules: Vec<RuleSpec>,
        policies: impl Into<Vec<PolicySpec>>,
    ) {
        let policies = policies.into().into_iter().map(|spec| ("shop", spec));
        self.serve_namespaces(listener, rules, policies);
    }

    /// Takes each policy with its namespace.
    pub(crate) fn serve_namespaces(
        &self,
        listener: ListenerSpec,
        rules: Vec<RuleSpec>,
        policies: impl IntoIterator<Item = (&'static str, PolicySpec)>,
    ) {
        let mut all = entries(vec![("web", listener)], rules);
        for (number, (namespace, spec)) in policies.into_iter().enumerate() {
            let object = Kind::SecurityPolicy.object(namespace, &number.to_string());
            all.push((
                GatewayEntryKey::Policy(object, 0),
                GatewayEntry::Policy(spec),
            ));
        }
        self.shard.serve_entries(all);
    }

    pub(crate) fn set_secret(&self, byte: Option<u8>) {
        let key = FactKey::GatewaySecret(self.shard.gateway.clone());
        let fact = byte.map(|byte| Fact::GatewaySecret(GatewaySecret([byte; 32])));
        self.shard.plane.set_policy_fact(&key, fact);
    }

    pub(crate) fn set_data(&self, content: DataContent, data: Option<PolicyData>) {
        let key = FactKey::PolicyData(data_key(content));
        self.shard
            .plane
            .set_policy_fact(&key, data.map(Fact::PolicyData));
    }

    /// Starts a server as the only endpoint of a backend.
    pub(crate) fn start(
        &self,
        name: &str,
        answer: impl Fn(&Message) -> String + Send + Sync + 'static,
    ) -> Scripted {
        let server = server(answer);
        self.shard.backend(name, Http1, &[server.address]);
        server
    }

    pub(crate) fn get(&self, target: &str, headers: &[(&str, &str)]) -> Message {
        self.ask("GET", target, headers)
    }

    pub(crate) fn ask(&self, method: &str, target: &str, headers: &[(&str, &str)]) -> Message {
        Message::read(&mut self.send(method, target, headers, ""))
    }

    /// Sends a request on a new connection. `rest` follows its head.
    pub(crate) fn send(
        &self,
        method: &str,
        target: &str,
        headers: &[(&str, &str)],
        rest: &str,
    ) -> TcpStream {
        let has_host = headers.iter().any(|(name, _)| *name == "host");
        let host = if has_host { "" } else { "host: a.test\r\n" };
        let lines = lines(headers);
        let text =
            format!("{method} {target} HTTP/1.1\r\n{host}connection: close\r\n{lines}\r\n{rest}");
        let mut client = self.shard.connect();
        client.write(text.as_bytes());
        client.0
    }

    pub(crate) fn events(&self, name: &str) -> u64 {
        self.shard.counter(names::POLICY_EVENTS, name)
    }
}

/// A request or a response.
#[derive(Debug, Clone)]
pub(crate) struct Message {
    pub(crate) head: String,
    /// Without the framing of chunks.
    pub(crate) body: Vec<u8>,
    /// Whether the body has the end that its head announces.
    pub(crate) is_complete: bool,
    pub(crate) trailers: String,
}

impl Message {
    pub(crate) fn read(stream: &mut impl Read) -> Self {
        Self::next(stream).expect("no message has arrived")
    }

    pub(crate) fn next(stream: &mut impl Read) -> Option<Self> {
        let mut message = Self::of_head(&read_head(stream)?);
        message.is_complete = message.read_body(stream).is_some();
        Some(message)
    }

    pub(crate) fn of_head(head: &str) -> Self {
        Self {
            head: head.to_owned(),
            body: Vec::new(),
            is_complete: true,
            trailers: String::new(),
        }
    }

    fn read_body(&mut self, stream: &mut impl Read) -> Option<()> {
        if self.header("transfer-encoding").is_none() {
            let length = self
                .header("content-length")
                .map_or(0, |text| text.parse().unwrap());
            let count = stream.take(length).read_to_end(&mut self.body).ok()?;
            return (count as u64 == length).then_some(());
        }
        while let chunk @ [_, ..] = &read_chunk(stream)?[..] {
            self.body.extend(chunk);
        }
        while let line @ [_, ..] = read_line(stream)?.as_bytes() {
            self.trailers += str::from_utf8(line).unwrap();
        }
        Some(())
    }

    pub(crate) fn status(&self) -> u16 {
        crate::support::status(&self.head)
    }

    /// The target of a request.
    pub(crate) fn target(&self) -> &str {
        self.head.split(' ').nth(1).unwrap()
    }

    pub(crate) fn headers(&self, name: &str) -> Vec<&str> {
        let pairs = self
            .head
            .lines()
            .skip(1)
            .filter_map(|line| line.split_once(':'));
        let own = pairs.filter(|(own, _)| own.eq_ignore_ascii_case(name));
        own.map(|(_, value)| value.trim()).collect()
    }

    /// The value of a header, which must not have several lines.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let values = self.headers(name);
        assert!(values.len() < 2, "{}", self.head);
        values.first().copied()
    }

    pub(crate) fn body_text(&self) -> &str {
        str::from_utf8(&self.body).unwrap()
    }

    pub(crate) fn text(&self) -> String {
        format!("{}{}{}", self.head, self.body_text(), self.trailers)
    }

    /// The request that the backend has echoed.
    #[track_caller]
    pub(crate) fn forwarded(&self) -> Self {
        assert_eq!(self.status(), 200, "{}", self.text());
        let (head, body) = self.body_text().split_once("\r\n\r\n").unwrap();
        Self {
            body: body.into(),
            ..Self::of_head(head)
        }
    }
}

/// The next chunk; the last one is empty.
pub(crate) fn read_chunk(stream: &mut impl Read) -> Option<Vec<u8>> {
    let mut chunk = vec![0; usize::from_str_radix(&read_line(stream)?, 16).unwrap()];
    if !chunk.is_empty() {
        stream.read_exact(&mut chunk).ok()?;
        read_line(stream)?;
    }
    Some(chunk)
}

fn read_line(stream: &mut impl Read) -> Option<String> {
    let (mut line, mut byte) = (String::new(), [0]);
    while !line.ends_with("\r\n") {
        stream.read_exact(&mut byte).ok()?;
        line.push(byte[0].into());
    }
    Some(line.trim_end().to_owned())
}

/// Answers each complete request, and stores it. An empty answer closes the connection.
pub(crate) fn server(answer: impl Fn(&Message) -> String + Send + Sync + 'static) -> Scripted {
    Scripted::new(move |_, stream, seen| {
        while let Some(request) = Message::next(stream).filter(|request| request.is_complete) {
            seen.lock().unwrap().push(request.text());
            let answer = answer(&request);
            if answer.is_empty() || stream.write_all(answer.as_bytes()).is_err() {
                return;
            }
        }
    })
}

/// The answer of a server that never answers.
pub(crate) fn silence() -> String {
    std::thread::sleep(HOUR);
    String::new()
}

pub(crate) fn response(status: u16, headers: &[(&str, &str)], body: &str) -> String {
    let (lines, length) = (lines(headers), body.len());
    format!("HTTP/1.1 {status} X\r\ncontent-length: {length}\r\n{lines}\r\n{body}")
}

fn lines(headers: &[(&str, &str)]) -> String {
    String::from_iter(
        headers
            .iter()
            .map(|(name, value)| format!("{name}: {value}\r\n")),
    )
}

pub(crate) fn to_backend(prefix: &str) -> RuleSpec {
    rule(prefix, &[("a", 1)], vec![])
}

pub(crate) fn listener_with(fields: impl IntoIterator<Item = ClientField>) -> ListenerSpec {
    let settings = fields.into_iter().map(|field| ClientSetting {
        policy: Kind::ClientPolicy.object("shop", "p"),
        field,
    });
    ListenerSpec {
        client_settings: settings.collect(),
        ..listener(None, None)
    }
}

pub(crate) fn on_gateway(fields: impl Into<Vec<PolicyField>>) -> PolicySpec {
    PolicySpec {
        target: PolicyTarget::Gateway,
        created_at: Timestamp(0),
        fields: fields.into(),
        merging: Merging::default(),
    }
}

pub(crate) fn on_rule(index: u16, fields: impl Into<Vec<PolicyField>>) -> PolicySpec {
    let target = PolicyTarget::Rule(RouteKey::http("shop", "route"), index);
    PolicySpec {
        target,
        ..on_gateway(fields)
    }
}

/// With `satisfy: Any`.
pub(crate) fn any(mut policy: PolicySpec) -> PolicySpec {
    policy.merging.needs_only_one = true;
    policy
}

/// With `strategy: Overrides`.
pub(crate) fn enforced(mut policy: PolicySpec) -> PolicySpec {
    policy.merging.overrides = true;
    policy
}

/// With `strategy: Additive`.
pub(crate) fn added(mut policy: PolicySpec) -> PolicySpec {
    policy.merging.is_additive = true;
    policy
}

pub(crate) fn data_key(content: DataContent) -> PolicyDataKey {
    PolicyDataKey {
        object: ObjectKey::new("", "Secret", "shop", "data"),
        content,
    }
}

pub(crate) fn strings(texts: &[&str]) -> Vec<String> {
    texts.iter().map(ToString::to_string).collect()
}

pub(crate) fn ranges(texts: &[&str]) -> Vec<AddressRange> {
    let pairs = texts.iter().map(|text| text.split_once('/').unwrap());
    let ranges = pairs.map(|(address, bits)| AddressRange {
        address: address.parse().unwrap(),
        prefix_bits: bits.parse().unwrap(),
    });
    ranges.collect()
}

/// The header that states the address of the client.
pub(crate) fn from(address: &str) -> (&str, &str) {
    ("x-forwarded-for", address)
}

/// The header with which a browser loads a page.
pub(crate) const PAGE: (&str, &str) = ("sec-fetch-mode", "navigate");

/// The backend `auth`, which can set `X-User`.
pub(crate) fn authorizer_filter() -> ExternalAuth {
    ExternalAuth {
        target: BackendTarget::Backend(backend_key("auth")),
        protocol: AuthProtocol::Http {
            path_prefix: String::new(),
            response_headers: strings(&["x-user"]),
        },
        request_headers: Vec::new(),
        body_bytes_max: 0,
        copies_only_listed: false,
    }
}

/// `extAuth` with the settings of ingress-nginx.
pub(crate) fn ext_auth(change: impl FnOnce(&mut PolicyAuthorizer)) -> PolicyField {
    let mut authorizer = PolicyAuthorizer {
        filter: authorizer_filter(),
        options: AuthorizerOptions {
            exact_target: Some("/auth?x=1".into()),
            allows_any_success: true,
            timeout_ms: HOUR.as_millis() as u32,
            ..AuthorizerOptions::default()
        },
    };
    change(&mut authorizer);
    PolicyField::ExtAuth(Box::new(authorizer))
}

/// The addresses of servers.
pub(crate) fn addresses_of(servers: &[Scripted]) -> Vec<SocketAddr> {
    servers.iter().map(|server| server.address).collect()
}
