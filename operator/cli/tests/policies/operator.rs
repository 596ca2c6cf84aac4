//! An admin endpoint that answers from the translation of a folder.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::process::Command;

use api::{ObjectKey, PortKey, Revision};
use api_snapshot::policy_facts::PolicyData;
use api_snapshot::view::ActiveGateway;
use api_snapshot::{EntrySet, Fact, diff_typed, encode};
use operator_index::Index;
use operator_source::{Manifests, spec_hash};
use operator_translate::Translation;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{BASE, SECRETS};

pub(super) struct Operator {
    folder: TempDir,
    address: SocketAddr,
}

impl Operator {
    /// Serves [`BASE`] and these manifests until the test ends.
    pub(super) fn start(manifests: &[String]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(
            folder.path().join("all.yaml"),
            format!("{BASE}{}", manifests.concat()),
        )
        .unwrap();
        let answers = answers(folder.path());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head = String::from_iter(lines.take_while(|line| !line.is_empty()));
                let (status, body) =
                    match answers.get(head.split([' ', '?']).nth(1).unwrap_or_default()) {
                        Some(body) => ("200 OK", &body[..]),
                        None => ("404 Not Found", &[][..]),
                    };
                let head = format!(
                    "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
                    body.len()
                );
                let _ = stream.write_all(&[head.as_bytes(), body].concat());
            }
        });
        Self { folder, address }
    }

    /// Whether a command succeeds, and all that it prints, with single spaces. `__` in an argument stands for a space.
    pub(super) fn run(&self, line: &str) -> (bool, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_shardway"));
        command
            .current_dir(&self.folder)
            .env("SHARDWAY_OPERATOR_ADMIN", self.address.to_string());
        let output = command
            .args(line.split(' ').map(|word| word.replacen("__", " ", 1)))
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(
            !SECRETS.iter().any(|secret| text.contains(secret)),
            "{line}: {text}"
        );
        let lines = text
            .lines()
            .map(|line| Vec::from_iter(line.split_whitespace()).join(" ") + "\n");
        (output.status.success(), lines.collect())
    }

    /// Each command must succeed and print each of its texts, except those after `!`.
    pub(super) fn assert(&self, cases: &[(&str, &[&str])]) {
        let failures = cases.iter().filter_map(|(line, expected)| {
            let (succeeds, text) = self.run(line);
            let wrong =
                Vec::from_iter(expected.iter().filter(|part| match part.strip_prefix('!') {
                    Some(absent) => text.contains(absent),
                    None => !text.contains(*part),
                }));
            (!succeeds || !wrong.is_empty()).then(|| format!("{line}: {wrong:#?} in\n{text}"))
        });
        let failures = Vec::from_iter(failures);
        assert!(failures.is_empty(), "{}", failures.join("\n"));
    }
}

fn answers(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut manifests = Manifests::default();
    manifests.add_path(folder).unwrap();
    let documents = Vec::from_iter(manifests.documents().map(|(_, document)| document));
    let mut index = Index::new();
    for event in manifests.load().events {
        index.apply(event);
    }
    let translation = Translation::full(&index);
    let statuses: BTreeMap<ObjectKey, Value> = translation
        .statuses()
        .map(|(key, status)| (key, json!(status)))
        .collect();
    let items = statuses.iter().map(|(key, status)| {
        json!({"group": key.group, "kind": key.kind, "namespace": key.namespace, "name": key.name, "status": status})
    });
    let failing = statuses.iter().filter_map(|(key, status)| {
        Some(json!({"object": key, "problems": [operator_status::defect(status)?]}))
    });
    let mut texts = vec![
        ("info".to_owned(), json!({"source": folder})),
        ("problems".into(), json!([])),
        ("shards".into(), json!([])),
        ("statuses".into(), items.collect()),
        ("failing".into(), failing.collect()),
    ];
    let mut objects = Vec::new();
    for document in &documents {
        let key = document.key();
        let seen = json!({"uid": "u", "generation": 1, "spec": spec_hash(&document.object)});
        objects.push(json!({"object": key, "seen": seen}));
        let path = format!(
            "objects/{}/{}/{}/{}",
            key.group, key.kind, key.namespace, key.name
        );
        texts.push((path, json!({"seen": seen, "status": statuses.get(&key)})));
    }
    texts.push(("objects".into(), objects.into()));

    let mut all = Vec::from_iter(
        texts
            .into_iter()
            .map(|(path, value)| (path, value.to_string().into_bytes())),
    );
    for gateway in translation.gateways() {
        let entries = diff_typed(&EntrySet::default(), translation.entries(gateway));
        let ports = [80, 81, 443, 5432, 8080]
            .map(PortKey::tcp)
            .into_iter()
            .chain([PortKey::udp(53)]);
        let active = ActiveGateway {
            revision: Revision(1),
            hash: EntrySet::from_iter(&entries).hash(),
            entries,
            public_ports: ports.map(|key| (key, key.port)).collect(),
            omitted_matches: 0,
            unusable_data: translation
                .policy_data()
                .filter(|(_, data)| **data == PolicyData::Unusable)
                .map(|(key, _)| key.clone())
                .collect(),
        };
        all.push((format!("entries/{gateway}"), encode(&active)));
    }
    for (key, backend) in translation.backends() {
        let suffix = if key.transport.is_tcp() { "" } else { "/UDP" };
        let path = format!(
            "backends/{}/{}/{}{suffix}",
            key.namespace, key.name, key.port
        );
        all.push((path, encode(&Fact::Backend(backend.clone()))));
    }
    all.into_iter()
        .map(|(path, body)| (format!("/api/v1/{path}"), body))
        .collect()
}
