//! Ingresses, and their output of `shardway migrate`, are served on a shared address and get real requests.

mod annotations;
mod classes;
mod client_certificates;
mod nginx;
mod paths;
mod served;
mod snippets;

use std::fs;
use std::process::Command;

use perf_e2e::{Up, bin, example, wait_for};
use serde_json::{Value, json};
use tempfile::TempDir;

/// An Ingress for `NAME.apps.gateways.test`. A path is `TYPE PATH SERVICE`.
fn ingress(name: &str, host: &str, paths: &[&str], annotations: &Value) -> Value {
    let annotations = annotations.as_object().unwrap().iter();
    let annotations = annotations
        .map(|(name, value)| (format!("nginx.ingress.kubernetes.io/{name}"), value.clone()));
    let paths = paths.iter().map(|path| {
        let words = Vec::from_iter(path.split(' '));
        json!({"pathType": words[0], "path": words[1], "backend": {"service": {"name": words[2], "port": {"name": "web"}}}})
    });
    json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"namespace": "apps", "name": name, "annotations": Value::from_iter(annotations)},
        "spec": {"rules": [{"host": full_name(host), "http": {"paths": Value::from_iter(paths)}}]},
    })
}

/// On the shared address, the namespace `apps` owns these names.
fn full_name(host: &str) -> String {
    format!("{host}.apps.gateways.test")
}

fn service(name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"namespace": "apps", "name": name}, "spec": {"ports": [{"name": "web", "port": 80}]}})
}

fn secret(name: &str, type_: &str, data: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": "apps", "name": name}, "type": type_, "stringData": data})
}

fn config_map(name: &str, data: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "apps", "name": name}, "data": data})
}

/// Which objects the operator gets.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Original,
    Converted,
}

struct Migrated {
    up: Up,
    /// It has `ingresses.yaml`, `others.yaml` and `migrated.yaml`.
    folder: TempDir,
    /// The standard error of `migrate`.
    report: String,
    /// The flags with which curl reaches the shared address.
    connect_to: Vec<String>,
}

impl Migrated {
    fn start(ingresses: &[Value], others: &[Value]) -> Self {
        Self::serve(Form::Converted, ingresses, others)
    }

    fn serve(form: Form, ingresses: &[Value], others: &[Value]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str| folder.path().join(name);
        for (name, objects) in [("ingresses.yaml", ingresses), ("others.yaml", others)] {
            fs::write(
                file(name),
                String::from_iter(objects.iter().map(|object| format!("---\n{object}\n"))),
            )
            .unwrap();
        }
        let shardway = || Command::new(bin().join("shardway"));
        let output = shardway()
            .arg("migrate")
            .arg(folder.path())
            .output()
            .unwrap();
        let report = String::from_utf8(output.stderr).unwrap();
        assert!(!output.stdout.is_empty(), "{report}");
        fs::write(file("migrated.yaml"), output.stdout).unwrap();
        let mut files = [
            file("migrated.yaml"),
            file("others.yaml"),
            example("tenants").join("without-kubernetes.yaml"),
        ];
        let checked = shardway().arg("check").args(&files).output().unwrap();
        assert!(
            checked.status.success(),
            "{}",
            String::from_utf8_lossy(&checked.stdout)
        );
        if form == Form::Original {
            files[0] = file("ingresses.yaml");
        }
        let up = Up::start_with_files(&files);
        if form == Form::Converted {
            wait_for("all routes", || {
                up.shardway(&["wait", "httproute", "--all", "-n", "apps"])
                    .ok()
            });
        }
        let connect_to = [80, 443].map(|port| {
            let (address, public_port, _) = up.binding("shardway-system", "shared", port);
            [
                "--connect-to".to_owned(),
                format!(":{port}:{address}:{public_port}"),
            ]
        });
        Self {
            up,
            folder,
            report,
            connect_to: connect_to.concat(),
        }
    }

    fn curl(&self) -> Command {
        let mut command = curl();
        command.args(&self.connect_to).current_dir(&self.folder);
        command
    }
}

fn curl() -> Command {
    let mut command = Command::new("curl");
    command.args(["-skg", "--noproxy", "*", "--max-time", "60"]);
    command
}

fn output_of(command: &mut Command) -> String {
    String::from_utf8_lossy(&command.output().unwrap().stdout).into_owned()
}
