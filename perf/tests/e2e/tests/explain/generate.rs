//! Random routes and requests. They use few names, so that most requests are close to several rules.

use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use super::wire::Request;

pub(crate) const NAMESPACE: &str = "random";
pub(crate) const PORT: u16 = 8080;
pub(crate) const SERVICES: [&str; 3] = ["one", "two", "three"];
pub(crate) const ROUTES: usize = 8;

const GATEWAY_API: &str = "gateway.networking.k8s.io";
const ROUTE_HOSTS: &[&str] = &[
    "www.example.com",
    "a.example.com",
    "*.example.com",
    "shop.test",
];
const ROUTE_PATHS: &[&str] = &["/", "/", "/a", "/a/", "/a/b", "/ab", "/~c"];
const HOSTS: &[&str] = &[
    "www.example.com",
    "a.example.com",
    "b.a.example.com",
    "example.com",
    "shop.test",
    "other.test",
];
const ODD_HOSTS: &[&str] = &[
    "www.example.com.",
    "A.EXAMPLE.com.",
    "Shop.Test:8080",
    "shop.test.:",
    "shop.test..",
    ".example.com",
    "[::1]:80",
    "a_b.example.com",
    "shop.test:99999",
    "me@shop.test",
    "shop test",
    "*.example.com",
];
const SEGMENTS: &[&str] = &["a", "a", "b", "ab", "~c", "x", ""];
const ODD_SEGMENTS: &[&str] = &[
    "A", ".", "..", "%2e%2E", "%61", "%7ec", "a%2Fb", "..%2f", "%5C", "a;v=1", "..;", "%C3%BC",
    "%00", "%zz", "%", "a\\b", "<", "{a}",
];
const QUERIES: &[&str] = &[
    "",
    "",
    "",
    "?",
    "?q=1",
    "?q=2&q=1",
    "?q=%31",
    "?Q=1&r=/../",
    "?q=ü",
];
const METHODS: &[&str] = &[
    "GET", "GET", "GET", "GET", "GET", "POST", "POST", "HEAD", "OPTIONS", "PURGE", "CONNECT",
];
/// Some of these hide or remove a header that rules match.
const HEADERS: &[&[&str]] = &[
    &["x-env: canary"],
    &["X-Env: canary"],
    &["x-env: Canary"],
    &["x-env: canary", "x-env: other"],
    &["x-env: canary", "Connection: x-env"],
    &["x-forwarded-proto: https"],
    &["Connection: upgrade", "Upgrade: websocket"],
    &["Upgrade: websocket"],
    &["Host: shop.test"],
    &["cdn-loop: shardway, shardway, shardway, shardway, shardway"],
];

pub(crate) struct Generator(pub(crate) StdRng);

impl Generator {
    /// A Gateway, its ClientPolicy and its routes. Each rule sets the response header `x-rule`.
    pub(crate) fn objects(&mut self, name: &str) -> Vec<Value> {
        let listeners = [
            ("exact", json!("www.example.com")),
            ("wildcard", json!("*.example.com")),
            (
                "last",
                self.one_of(&[Value::Null, Value::Null, json!("*.test")]),
            ),
        ];
        let listeners = listeners.map(|(name, hostname)| json!({"name": name, "hostname": hostname, "port": PORT, "protocol": "HTTP"}));
        let paths = json!({"encodedSlash": self.one_of(&["Safe", "Reject", "Keep", "Decode"]), "mergeSlashes": self.chance(0.5)});
        let target = json!({"group": GATEWAY_API, "kind": "Gateway", "name": name, "sectionName": "wildcard"});
        let mut objects = vec![
            object(
                "Gateway",
                name,
                json!({"gatewayClassName": "shardway", "listeners": listeners}),
            ),
            object(
                "ClientPolicy",
                name,
                json!({"targetRefs": [target], "paths": paths}),
            ),
        ];
        for number in 0..ROUTES {
            let route = format!("{name}-{number}");
            let hosts = self.some(2, |own| own.one_of(ROUTE_HOSTS));
            let rules = Vec::from_iter(
                (0..self.0.random_range(1..=3)).map(|index| self.rule(&format!("{route}/{index}"))),
            );
            objects.push(object(
                "HTTPRoute",
                &route,
                json!({"parentRefs": [{"name": name}], "hostnames": hosts, "rules": rules}),
            ));
        }
        objects
    }

    fn rule(&mut self, id: &str) -> Value {
        let mut matches = self.some(1, Self::route_match);
        matches.push(self.route_match());
        let has_one_prefix = matches.len() == 1 && matches[0]["path"]["type"] == "PathPrefix";
        let path = match self.0.random_range(0..3) {
            0 => Value::Null,
            _ if has_one_prefix => {
                json!({"type": "ReplacePrefixMatch", "replacePrefixMatch": self.one_of(&["/", "/new", "/new/"])})
            }
            _ => json!({"type": "ReplaceFullPath", "replaceFullPath": "/full"}),
        };
        let hostname = self.one_of(&[None, Some("shop.test")]);
        let mut filters = vec![
            json!({"type": "ResponseHeaderModifier", "responseHeaderModifier": {"set": [{"name": "x-rule", "value": id}]}}),
        ];
        let mut backends = self.some(1, Self::backend);
        backends.push(self.backend());
        match self.0.random_range(0..8) {
            0 | 1 => {
                let to = json!({"scheme": self.one_of(&[None, Some("https")]), "hostname": hostname, "port": self.one_of(&[None, Some(80), Some(PORT)]), "path": path, "statusCode": self.one_of(&[301, 302, 308])});
                filters.push(json!({"type": "RequestRedirect", "requestRedirect": to}));
                backends.clear();
            }
            2 | 3 => filters.push(
                json!({"type": "URLRewrite", "urlRewrite": {"hostname": hostname, "path": path}}),
            ),
            4 | 5 => filters
                .push(json!({"type": "CORS", "cors": {"allowOrigins": ["https://good.test"]}})),
            _ => {}
        }
        json!({"matches": matches, "filters": filters, "backendRefs": backends})
    }

    fn route_match(&mut self) -> Value {
        let path = match self.0.random_range(0..8) {
            0 => json!({"type": "Exact", "value": self.one_of(ROUTE_PATHS)}),
            1 => json!({"type": "RegularExpression", "value": "/a[bc]?(/.*)?"}),
            _ => json!({"type": "PathPrefix", "value": self.one_of(ROUTE_PATHS)}),
        };
        let (name, value) = self.one_of(&[
            ("x-env", "canary"),
            ("x-env", "canary"),
            ("x-forwarded-proto", "https"),
            ("upgrade", "websocket"),
        ]);
        json!({
            "path": path,
            "method": self.chance(0.2).then(|| self.one_of(&["GET", "POST"])),
            "headers": self.chance(0.3).then(|| json!([{"name": name, "value": value}])),
            "queryParams": self.chance(0.15).then(|| json!([{"name": "q", "value": "1"}])),
        })
    }

    /// The Services have no port 81.
    fn backend(&mut self) -> Value {
        json!({"name": self.one_of(&SERVICES), "port": self.one_of(&[80, 80, 80, 80, 80, 81]), "weight": self.one_of(&[0, 1, 1, 3])})
    }

    pub(crate) fn request(&mut self) -> Request {
        let mut headers = vec![format!("Host: {}", self.mostly(HOSTS, ODD_HOSTS))];
        if self.chance(0.5) {
            headers.extend(self.one_of(HEADERS).iter().map(|line| (*line).to_owned()));
        }
        let method = self.one_of(METHODS);
        if method == "OPTIONS" {
            headers.push(format!(
                "Origin: https://{}.test",
                self.one_of(&["good", "bad"])
            ));
            headers.push("Access-Control-Request-Method: POST".into());
        }
        let path = self
            .some(3, |own| own.mostly(SEGMENTS, ODD_SEGMENTS))
            .join("/");
        Request {
            method,
            target: format!("/{path}{}", self.one_of(QUERIES)),
            headers,
        }
    }

    fn mostly(&mut self, usual: &[&'static str], odd: &[&'static str]) -> &'static str {
        let all = if self.chance(0.25) { odd } else { usual };
        self.one_of(all)
    }

    fn some<T>(&mut self, count_max: usize, mut make: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.0.random_range(0..=count_max))
            .map(|_| make(self))
            .collect()
    }

    fn one_of<T: Clone>(&mut self, all: &[T]) -> T {
        all.choose(&mut self.0).unwrap().clone()
    }

    fn chance(&mut self, probability: f64) -> bool {
        self.0.random_bool(probability)
    }
}

pub(crate) fn object(kind: &str, name: &str, spec: Value) -> Value {
    let version = match kind {
        "Service" => "v1".into(),
        "ClientPolicy" => "shardway.dev/v1alpha1".into(),
        _ => format!("{GATEWAY_API}/v1"),
    };
    let mut object = json!({"apiVersion": version, "kind": kind, "metadata": {"namespace": NAMESPACE, "name": name}});
    object["spec"] = spec;
    object
}
