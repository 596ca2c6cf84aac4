//! A fake API server. Each replica has its own; they share one store. Each request has its own connection and thread.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::store::{Store, merge, meta};

const CUSTOM_RESOURCES: [&str; 7] = [
    "gatewayclasses",
    "gateways",
    "httproutes",
    "grpcroutes",
    "referencegrants",
    "securitypolicies",
    "shardpools",
];

/// The server of one replica. It serves until its process ends.
pub struct ApiServer {
    /// Where it listens, without TLS.
    pub address: SocketAddr,
    store: Arc<Mutex<Store>>,
    /// While set, all reads get this old state, even quorum reads.
    frozen: Mutex<Option<Store>>,
    /// Watches that began earlier get no more events.
    silenced_at: Mutex<Option<Instant>>,
    /// The plural of a kind for which new requests get 403.
    pub forbidden: Mutex<Option<&'static str>>,
    /// How long each new request waits, as in a queue of API Priority and Fairness.
    pub delay: Mutex<Duration>,
    /// The `User-Agent` of each request; empty if it has none.
    pub user_agents: Mutex<BTreeSet<String>>,
    /// Method and path of each write.
    pub writes: Mutex<Vec<String>>,
}

#[derive(Default)]
struct Request {
    method: String,
    path: String,
    query: BTreeMap<String, String>,
    user_agent: String,
    is_apply: bool,
    body: Value,
}

impl ApiServer {
    /// Starts a server on a loopback address.
    pub fn start(store: Arc<Mutex<Store>>) -> Arc<Self> {
        Self::start_at(Ipv4Addr::LOCALHOST, store)
    }

    /// Starts a server on a free port of an address.
    pub fn start_at(ip: Ipv4Addr, store: Arc<Mutex<Store>>) -> Arc<Self> {
        let listener = TcpListener::bind((ip, 0)).unwrap();
        let server = Arc::new(Self {
            address: listener.local_addr().unwrap(),
            store,
            frozen: Mutex::default(),
            silenced_at: Mutex::default(),
            forbidden: Mutex::default(),
            delay: Mutex::default(),
            user_agents: Mutex::default(),
            writes: Mutex::default(),
        });
        let shared = Arc::clone(&server);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let server = Arc::clone(&shared);
                std::thread::spawn(move || server.serve(&stream));
            }
        });
        server
    }

    /// Answers all reads with the current state from now on, or follows the store again.
    pub fn freeze(&self, is_frozen: bool) {
        *self.frozen.lock() = is_frozen.then(|| self.store.lock().clone());
    }

    /// The open watches die without a reset.
    pub fn silence_watches(&self) {
        *self.silenced_at.lock() = Some(Instant::now());
    }

    fn read<T>(&self, read: impl FnOnce(&Store) -> T) -> T {
        match &*self.frozen.lock() {
            Some(old) => read(old),
            None => read(&self.store.lock()),
        }
    }

    fn serve(&self, mut stream: &TcpStream) -> io::Result<()> {
        let request = Request::read(stream)?;
        if !request.method.is_empty() {
            self.user_agents.lock().insert(request.user_agent.clone());
        }
        let delay = *self.delay.lock();
        std::thread::sleep(delay);
        let [namespace, plural, name] = request.target();
        let (code, body) = match (request.method.as_str(), plural, name) {
            _ if *self.forbidden.lock() == Some(plural) => status(403, "Forbidden"),
            (_, "", _) => (200, discovery()),
            ("GET", _, "") if request.query.contains_key("watch") => {
                return self.watch(&request, stream);
            }
            ("GET", _, "") => {
                let (version, items) = self.list(&request);
                (
                    200,
                    json!({"metadata": {"resourceVersion": version.to_string()}, "items": items}),
                )
            }
            ("GET", ..) => match self.read(|store| store.get(plural, namespace, name)) {
                Value::Null => status(404, "NotFound"),
                object => (200, object),
            },
            _ => self.write(&request),
        };
        stream.write_all(format!("{}{body}", head(code)).as_bytes())
    }

    fn list(&self, request: &Request) -> (usize, Vec<Value>) {
        let (version, mut items) =
            self.read(|store| (store.log.len(), store.list(request.target()[1])));
        items.retain(|object| request.selects(object));
        (version, items)
    }

    fn watch(&self, request: &Request, mut stream: &TcpStream) -> io::Result<()> {
        let began = Instant::now();
        let line =
            |type_: &str, object: &Value| format!("{}\n", json!({"type": type_, "object": object}));
        let mut lines = head(200);
        let mut version = request.query["resourceVersion"].parse().unwrap_or(0);
        if request.query.contains_key("sendInitialEvents") {
            let (listed, items) = self.list(request);
            version = listed;
            lines.extend(items.iter().map(|object| line("ADDED", object)));
            let metadata = json!({"resourceVersion": version.to_string(), "annotations": {"k8s.io/initial-events-end": "true"}});
            lines += &line(
                "BOOKMARK",
                &json!({"apiVersion": "v1", "kind": "Any", "metadata": metadata}),
            );
        }
        stream.set_read_timeout(Some(Duration::from_millis(30)))?;
        while began.elapsed().as_secs() < request.query["timeoutSeconds"].parse().unwrap() {
            if *self.silenced_at.lock() > Some(began) {
                stream.set_read_timeout(None)?;
            } else {
                stream.write_all(lines.as_bytes())?;
            }
            // Waits a moment, and detects the end of the client.
            if stream.read(&mut [0]).is_ok() {
                break;
            }
            lines = self.read(|store| {
                let events = store.log.iter().skip(version);
                version = version.max(store.log.len());
                events
                    .filter(|event| {
                        event.plural == request.target()[1] && request.selects(&event.object)
                    })
                    .map(|event| line(event.type_, &event.object))
                    .collect()
            });
        }
        Ok(())
    }

    fn write(&self, request: &Request) -> (u16, Value) {
        let [namespace, plural, name] = request.target();
        if plural == "events" {
            return (201, request.body.clone());
        }
        if plural == "tokenreviews" {
            return (201, review(&request.body));
        }
        self.writes
            .lock()
            .push(format!("{} {}", request.method, request.path));
        let name = if name.is_empty() {
            meta(&request.body, "name")
        } else {
            name
        };
        let mut store = self.store.lock();
        let mut object = store.get(plural, namespace, name);
        let is_conflict = !["", meta(&object, "resourceVersion")]
            .contains(&meta(&request.body, "resourceVersion"));
        match request.method.as_str() {
            "POST" if !object.is_null() => return status(409, "AlreadyExists"),
            _ if is_conflict => return status(409, "Conflict"),
            "POST" | "PUT" => object.clone_from(&request.body),
            "PATCH" if request.is_apply && !request.path.ends_with("/status") => {
                object.clone_from(&request.body);
            }
            _ if object.is_null() => return status(404, "NotFound"),
            "PATCH" => merge(&mut object, &request.body),
            _ => {
                store.delete(plural, namespace, name);
                return (200, object);
            }
        }
        object["metadata"]["namespace"] = json!(namespace);
        (200, store.put(plural, object))
    }
}

impl Request {
    fn read(stream: &TcpStream) -> io::Result<Self> {
        let (mut reader, mut head) = (BufReader::new(stream), String::new());
        while reader.read_line(&mut head)? > 2 {}
        let [method, url, ..] = head.split(' ').collect::<Vec<_>>()[..] else {
            return Ok(Self::default());
        };
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        reader.read_exact(&mut body)?;
        let (path, query) = url.split_once('?').unwrap_or((url, ""));
        let query = query.split('&').filter_map(|pair| pair.split_once('='));
        Ok(Self {
            method: method.to_owned(),
            path: path.to_owned(),
            query: query
                .map(|(name, value)| (name.to_owned(), value.replace("%2F", "/")))
                .collect(),
            user_agent: head
                .lines()
                .find_map(|line| line.strip_prefix("user-agent: "))
                .unwrap_or_default()
                .to_owned(),
            is_apply: head.contains("apply-patch"),
            body: serde_json::from_slice(&body).unwrap_or_default(),
        })
    }

    /// Namespace, plural and name; each can be empty.
    fn target(&self) -> [&str; 3] {
        let parts: Vec<&str> = self
            .path
            .split('/')
            .skip(if self.path.starts_with("/apis") { 4 } else { 3 })
            .collect();
        let part = |at: usize| parts.get(at).copied().unwrap_or_default();
        match parts[..] {
            ["namespaces", namespace, plural, ..] => [namespace, plural, part(3)],
            _ => ["", part(0), part(1)],
        }
    }

    fn selects(&self, object: &Value) -> bool {
        let terms = |name: &str| {
            self.query
                .get(name)
                .into_iter()
                .flat_map(|all| all.split("%2C"))
                .filter_map(|term| term.split_once("%3D"))
        };
        ["", meta(object, "namespace")].contains(&self.target()[0])
            && terms("labelSelector")
                .all(|(label, value)| object["metadata"]["labels"][label] == value)
            && terms("fieldSelector")
                .all(|(field, value)| field.split('.').fold(object, |of, name| &of[name]) == value)
    }
}

/// Accepts each token of the form `ACCOUNT POD`.
fn review(request: &Value) -> Value {
    let spec = &request["spec"];
    let owner = spec["token"]
        .as_str()
        .and_then(|token| token.split_once(' '));
    let status = owner.map(|(account, pod)| {
        let extra = json!({"authentication.kubernetes.io/pod-name": [pod]});
        let user = json!({"username": account, "extra": extra});
        json!({"authenticated": true, "audiences": spec["audiences"], "user": user})
    });
    json!({"metadata": {}, "spec": spec, "status": status})
}

fn head(code: u16) -> String {
    format!("HTTP/1.1 {code} \r\nconnection: close\r\n\r\n")
}

fn status(code: u16, reason: &str) -> (u16, Value) {
    (
        code,
        json!({"kind": "Status", "status": "Failure", "code": code, "reason": reason, "message": reason}),
    )
}

/// The response for each API group.
fn discovery() -> Value {
    json!({"resources": CUSTOM_RESOURCES.map(|name| json!({"name": name}))})
}
