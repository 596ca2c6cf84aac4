//! A fake API server for the command line. It has a copy of the objects of an `up`, forwards ports to its programs, and records each
//! request with the size of its response.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use perf_e2e::Up;
use serde_json::{Value, json};
use tungstenite::protocol::Role;
use tungstenite::{Message, WebSocket};

/// The kinds that the server has, with their plurals. It lacks all others, as a cluster without their CRDs does.
const KINDS: [(&str, &str); 13] = [
    ("GatewayClass", "gatewayclasses"),
    ("Gateway", "gateways"),
    ("ListenerSet", "listenersets"),
    ("HTTPRoute", "httproutes"),
    ("TCPRoute", "tcproutes"),
    ("ClientPolicy", "clientpolicies"),
    ("ShardPool", "shardpools"),
    ("Namespace", "namespaces"),
    ("Service", "services"),
    ("Secret", "secrets"),
    ("EndpointSlice", "endpointslices"),
    ("Event", "events"),
    ("Pod", "pods"),
];
/// The paths that the first release of the operator does not have.
const NEWER_PATHS: [&str; 3] = ["/api/v1/reach", "/api/v1/links", "/api/v1/attached"];

pub(super) struct ApiServer {
    kubeconfig: PathBuf,
    pub(super) state: Arc<Mutex<State>>,
}

#[derive(Default)]
pub(super) struct State {
    /// By kind, namespace and name.
    objects: BTreeMap<[String; 3], Value>,
    /// The events of all watches. A resource version is a position in it.
    changes: Vec<(&'static str, Value)>,
    /// The admin address in each pod.
    pods: BTreeMap<String, String>,
    /// Target and size of the response. Those to pods begin with `pod `.
    pub(super) requests: Vec<(String, usize)>,
    /// Whether the operator ignores queries and lacks the [`NEWER_PATHS`].
    pub(super) is_operator_old: bool,
    /// The only namespace that the user may read.
    pub(super) own_namespace: Option<&'static str>,
}

/// What the path and the query of a request select.
struct Selection {
    kind: &'static str,
    namespace: Option<String>,
    name: Option<String>,
    parameters: BTreeMap<String, String>,
}

impl ApiServer {
    pub(super) fn start(up: &Up) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let config = json!({
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test"}}],
            "clusters": [{"name": "test", "cluster": {"server": format!("http://{}", listener.local_addr().unwrap())}}],
        });
        let server = Self {
            kubeconfig: up.data.join("kubeconfig"),
            state: Arc::default(),
        };
        std::fs::write(&server.kubeconfig, config.to_string()).unwrap();
        // A shard reports its address a moment after it has connected.
        let shard = perf_e2e::wait_for("the admin address of the first shard", || {
            let shards: Value =
                serde_json::from_str(&super::run(up, "shards -o json").ok()?).ok()?;
            Some(text(&shards[0]["admin"])).filter(|admin| !admin.is_empty())
        });
        let pods = [("operator-0", super::admin(up)), ("default-shard-0", shard)];
        server.state.lock().pods = pods.map(|(name, admin)| (name.to_owned(), admin)).into();
        server.put(json!({
            "apiVersion": "v1", "kind": "Pod", "status": {"phase": "Running"},
            "metadata": {"name": "operator-0", "namespace": "system", "labels": {"app.kubernetes.io/name": "shardway", "app.kubernetes.io/component": "operator"}},
            "spec": {"containers": [{"name": "operator", "env": [{"name": "SHARDWAY_POOL", "value": "default"}]}]},
        }));
        server.copy(up);
        let state = Arc::clone(&server.state);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let state = Arc::clone(&state);
                std::thread::spawn(move || serve(&state, &stream));
            }
        });
        server
    }

    /// Takes the objects of the folder, with their statuses.
    pub(super) fn copy(&self, up: &Up) {
        let list = super::run(up, "get all,ns,svc,secret -o json").unwrap();
        let mut list: Value = serde_json::from_str(&list).unwrap();
        for object in list["items"].as_array_mut().unwrap().drain(..) {
            self.put(object);
        }
    }

    pub(super) fn object(&self, key: [&str; 3]) -> Value {
        self.state.lock().objects[&key.map(str::to_owned)].clone()
    }

    pub(super) fn put(&self, mut object: Value) {
        let mut state = self.state.lock();
        object["metadata"]["resourceVersion"] = json!((state.changes.len() + 1).to_string());
        let key = [
            &object["kind"],
            &object["metadata"]["namespace"],
            &object["metadata"]["name"],
        ]
        .map(text);
        let is_new = state.objects.insert(key, object.clone()).is_none();
        state
            .changes
            .push((if is_new { "ADDED" } else { "MODIFIED" }, object));
    }

    pub(super) fn delete(&self, key: [&str; 3]) {
        let mut state = self.state.lock();
        let mut object = state.objects.remove(&key.map(str::to_owned)).unwrap();
        object["metadata"]["resourceVersion"] = json!((state.changes.len() + 1).to_string());
        state.changes.push(("DELETED", object));
    }

    /// Forgets the earlier requests, and starts the command line.
    pub(super) fn spawn(&self, line: &str) -> Child {
        self.state.lock().requests.clear();
        let mut command = Command::new(perf_e2e::bin().join("shardway"));
        command
            .arg("--kubeconfig")
            .arg(&self.kubeconfig)
            .args(line.split(' '));
        command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap()
    }

    /// Standard output and then standard error, as an error if the command fails.
    pub(super) fn run(&self, line: &str) -> Result<String, String> {
        finish(self.spawn(line))
    }

    /// The targets of the last command's requests.
    pub(super) fn targets(&self) -> Vec<String> {
        let state = self.state.lock();
        state
            .requests
            .iter()
            .map(|(target, _)| target.clone())
            .collect()
    }
}

pub(super) fn finish(command: Child) -> Result<String, String> {
    let output = command.wait_with_output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    if output.status.success() {
        Ok(text)
    } else {
        Err(text)
    }
}

fn serve(state: &Mutex<State>, mut stream: &TcpStream) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
        let Some(target) = head.first().and_then(|line| line.split(' ').nth(1)) else {
            return Ok(());
        };
        let header = |name: &str| {
            head.iter()
                .find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
        };
        let selection = Selection::parse(target);
        let own = state.lock().own_namespace;
        let is_forbidden = |of: &Selection| own.is_some() && of.namespace.as_deref() != own;
        let (status, body) = match selection {
            None => (
                404,
                json!({"kind": "Status", "code": 404, "message": "the server could not find the requested resource"}),
            ),
            Some(of) if is_forbidden(&of) => (
                403,
                json!({"kind": "Status", "code": 403, "message": format!("{} is forbidden", of.kind)}),
            ),
            Some(of) if target.contains("/portforward") => {
                state.lock().requests.push((target.to_owned(), 0));
                let key = header("sec-websocket-key").unwrap_or_default();
                return forward(state, stream, key, &of.name.unwrap_or_default());
            }
            Some(of) if of.parameters.contains_key("watch") => {
                state.lock().requests.push((target.to_owned(), 0));
                return watch(state, stream, &of);
            }
            Some(of) => state.lock().read(
                &of,
                header("accept").is_some_and(|of| of.contains("PartialObjectMetadata")),
            ),
        };
        let body = body.to_string();
        state.lock().requests.push((target.to_owned(), body.len()));
        stream.write_all(&response(&format!("{status} X"), body.as_bytes()))?;
    }
}

fn response(status: &str, body: &[u8]) -> Vec<u8> {
    [
        format!(
            "HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n",
            body.len()
        )
        .as_bytes(),
        body,
    ]
    .concat()
}

impl State {
    fn read(&self, of: &Selection, only_metadata: bool) -> (u16, Value) {
        let selected = self.objects.values().filter(|object| of.selects(object));
        let mut items = Vec::from_iter(selected.map(|object| match only_metadata {
            true => json!({"kind": "PartialObjectMetadata", "metadata": object["metadata"]}),
            false => object.clone(),
        }));
        if let Some(name) = &of.name {
            let missing = json!({"kind": "Status", "code": 404, "message": "not found", "details": {"name": name}});
            return items.pop().map_or((404, missing), |object| (200, object));
        }
        // The items of the built-in kinds have no kind.
        for item in items.iter_mut().filter(|item| item["apiVersion"] == "v1") {
            item.as_object_mut()
                .unwrap()
                .retain(|field, _| field != "kind" && field != "apiVersion");
        }
        // The pages are short, so that the tests have several.
        let start = of
            .parameters
            .get("continue")
            .map_or(0, |at| at.parse().unwrap());
        let end = if of.parameters.contains_key("limit") {
            items.len().min(start + 50)
        } else {
            items.len()
        };
        let next = if end < items.len() {
            end.to_string()
        } else {
            String::new()
        };
        (
            200,
            json!({"metadata": {"resourceVersion": self.changes.len().to_string(), "continue": next}, "items": items[start..end]}),
        )
    }
}

impl Selection {
    /// `None` for a kind that the server lacks.
    fn parse(target: &str) -> Option<Self> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let parts =
            Vec::from_iter(
                path.split('/')
                    .skip(if path.starts_with("/api/") { 3 } else { 4 }),
            );
        let (namespace, rest) = match &parts[..] {
            ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (Some(*namespace), rest),
            rest => (None, rest),
        };
        Some(Self {
            kind: KINDS
                .iter()
                .find(|(_, plural)| Some(plural) == rest.first())?
                .0,
            namespace: namespace.map(str::to_owned),
            name: rest.get(1).map(|name| (*name).to_owned()),
            parameters: form_urlencoded::parse(query.as_bytes())
                .into_owned()
                .collect(),
        })
    }

    /// Selectors can have the forms `KEY`, `KEY=VALUE` and `KEY in (A,B)`.
    fn selects(&self, object: &Value) -> bool {
        let meets =
            |selector: &str, value: &dyn Fn(&str) -> Value| match self.parameters.get(selector) {
                None => true,
                Some(all) => match all.split_once(" in (") {
                    Some((key, values)) => values.split([',', ')']).any(|own| value(key) == own),
                    None => all.split(',').all(|one| {
                        one.split_once('=')
                            .map_or(!value(one).is_null(), |(key, own)| value(key) == own)
                    }),
                },
            };
        let has = |field: &str, own: &Option<String>| {
            own.as_ref()
                .is_none_or(|own| object["metadata"][field] == **own)
        };
        object["kind"] == self.kind
            && has("namespace", &self.namespace)
            && has("name", &self.name)
            && meets("labelSelector", &|key| {
                object["metadata"]["labels"][key].clone()
            })
            && meets("fieldSelector", &|path| {
                path.split('.')
                    .fold(object, |value, name| &value[name])
                    .clone()
            })
    }
}

/// Ends when the client closes the connection.
fn watch(state: &Mutex<State>, mut stream: &TcpStream, of: &Selection) -> io::Result<()> {
    stream.write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n")?;
    stream.set_read_timeout(Some(Duration::from_millis(10)))?;
    let mut position: usize = of.parameters["resourceVersion"].parse().unwrap();
    while !matches!(stream.read(&mut [0]), Ok(0)) {
        let changes = state.lock().changes[position..].to_vec();
        position += changes.len();
        for (type_, object) in changes.iter().filter(|(_, object)| of.selects(object)) {
            stream
                .write_all(format!("{}\n", json!({"type": type_, "object": object})).as_bytes())?;
        }
    }
    Ok(())
}

/// Passes requests to the admin endpoint in a pod. The first byte of a message is its channel: 0 for data, 1 for errors.
fn forward(state: &Mutex<State>, mut stream: &TcpStream, key: &str, pod: &str) -> io::Result<()> {
    let accept = tungstenite::handshake::derive_accept_key(key.as_bytes());
    let head = format!(
        "HTTP/1.1 101 Switching Protocols\r\nupgrade: websocket\r\nconnection: Upgrade\r\nsec-websocket-accept: {accept}\r\nsec-websocket-protocol: v4.channel.k8s.io\r\n\r\n"
    );
    stream.write_all(head.as_bytes())?;
    let mut socket = WebSocket::from_raw_socket(stream, Role::Server, None);
    let message = |channel: u8, data: &[u8]| Message::binary([&[channel], data].concat());
    for channel in [0, 1] {
        socket
            .send(message(channel, &7002_u16.to_le_bytes()))
            .map_err(io::Error::other)?;
    }
    let mut head = String::new();
    while let Ok(Message::Binary(data)) = socket.read() {
        head += &String::from_utf8_lossy(&data[1..]);
        if !head.ends_with("\r\n\r\n") {
            continue;
        }
        let target = std::mem::take(&mut head)
            .split(' ')
            .nth(1)
            .unwrap()
            .to_owned();
        let (address, is_old) = {
            let state = state.lock();
            (state.pods[pod].clone(), state.is_operator_old)
        };
        let sent = match target.split('?').next().unwrap() {
            path if is_old && NEWER_PATHS.contains(&path) => "/unknown",
            path if is_old => path,
            _ => &target,
        };
        let (mut admin, mut answer) = (TcpStream::connect(address)?, Vec::new());
        admin.write_all(format!("GET {sent} HTTP/1.0\r\n\r\n").as_bytes())?;
        admin.read_to_end(&mut answer)?;
        let body = &answer[answer
            .windows(4)
            .position(|end| end == b"\r\n\r\n")
            .unwrap()
            + 4..];
        state
            .lock()
            .requests
            .push((format!("pod {target}"), body.len()));
        let status = format!("{} X", String::from_utf8_lossy(&answer[9..12]));
        socket
            .send(message(0, &response(&status, body)))
            .map_err(io::Error::other)?;
    }
    Ok(())
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
