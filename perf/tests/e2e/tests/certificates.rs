//! Certificates that OpenSSL serves and verifies work, or a message names the real cause. The program `openssl` makes each file, and its
//! verdict is compared with that of Shardway.

mod listeners;
mod moves;
mod peers;

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use perf_e2e::Up;
use serde_json::{Value, json};
use tempfile::TempDir;

/// Functions for the scripts of the cases. `$n` is the name of the case; its files are `$n.crt` and `$n.key`.
const FUNCTIONS: &str = r#"
key() { openssl genpkey -algorithm "$1" ${2:+-pkeyopt "$2"} ${3:+-pkeyopt "$3"} -out $n.key; }
san() { echo "subjectAltName=DNS:${1:-$n.test}"; }
request() { [ -f $n.key ] || key EC ec_paramgen_curve:P-256; openssl req -new -key $n.key -subj "/O=$n/CN=${cn:-$n.test}"; }
# issue EXTENSION...: by $by, for $days. A copy of the leaf alone is in $n.leaf.
issue() {
  request | openssl x509 -req -CA ${by:-middle}.crt -CAkey ${by:-middle}.key -set_serial $RANDOM -days ${days:-2} $flags \
    -extfile <(printf '%s\n' "$@") -out $n.crt
  cp $n.crt $n.leaf
}
# From 3.2 on, OpenSSL needs a flag for version 1.
version_1() {
  request | openssl x509 -req -CA middle.crt -CAkey middle.key -set_serial 0 -days 2 -out $n.crt
  is_version_1() { openssl x509 -in $n.crt -noout -text | grep -q 'Version: 1 '; }
  is_version_1 || openssl req -x509v1 -config /dev/null -key $n.key -subj "/O=$n/CN=$n.test" -CA middle.crt -CAkey middle.key -days 2 -out $n.crt
  is_version_1; cp $n.crt $n.leaf
}
self_signed() {
  [ -f $n.key ] || key EC ec_paramgen_curve:P-256
  openssl req -x509 -key $n.key -days 2 -subj "/O=$n/CN=$n.test" -addext "$(san)" "$@" -out $n.crt; cp $n.crt $n.leaf
}
chain() { issue "$(san)" "$@"; cat middle.crt >> $n.crt; }
change() { "${@:2}" < $n.$1 > $n.new; mv $n.new $n.$1; }
"#;

/// No case needs the CAs of the system, and reading them is most of the work of an `openssl` command.
const NO_SYSTEM_CAS: [(&str, &str); 1] = [("SSL_CERT_FILE", "/dev/null")];

/// A folder with the authority `root`, and `middle`, which `root` has issued.
struct Files(TempDir);

impl Files {
    /// `None` without the program `openssl`.
    fn new() -> Option<Self> {
        if Command::new("openssl").arg("version").output().is_err() {
            perf_testing::skip("openssl is not installed");
            return None;
        }
        let files = Self(tempfile::tempdir().unwrap());
        files.make("root", "self_signed");
        files.make("middle", "by=root issue basicConstraints=critical,CA:TRUE");
        Some(files)
    }

    /// Whether the script succeeds, and all its output.
    fn run(&self, name: &str, script: &str) -> (bool, String) {
        let mut bash = Command::new("bash");
        bash.args(["-ec", &format!("exec 2>&1\n{FUNCTIONS}\n{script}")]);
        let output = bash
            .env("n", name)
            .envs(NO_SYSTEM_CAS)
            .current_dir(self.0.path())
            .stdin(Stdio::null())
            .output()
            .unwrap();
        (
            output.status.success(),
            String::from_utf8_lossy(&output.stdout).into(),
        )
    }

    fn make(&self, name: &str, script: &str) -> String {
        let (is_made, output) = self.run(name, script);
        assert!(is_made, "{name}: {output}");
        output
    }

    /// The Secret with the name of a case. `fields` are pairs of a field and a file.
    fn secret(&self, name: &str, kind: &str, fields: &[(&str, &str)]) -> Value {
        let encoded = |file: &str| self.make(name, &format!("openssl base64 -A -in {file}"));
        let data = fields
            .iter()
            .map(|(field, file)| ((*field).to_owned(), json!(encoded(file).trim())));
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "type": kind, "data": Value::from_iter(data)})
    }

    fn tls_secret(&self, name: &str) -> Value {
        self.secret(
            name,
            "kubernetes.io/tls",
            &[("tls.crt", "$n.crt"), ("tls.key", "$n.key")],
        )
    }

    /// Starts `up` with these objects, and returns the address of port 8443 of the Gateway `edge`.
    fn up(&self, objects: &[Value]) -> (Up, String) {
        self.up_with(objects, &[])
    }

    /// As [`Files::up`], with further flags.
    fn up_with(&self, objects: &[Value], flags: &'static [&'static str]) -> (Up, String) {
        let class = object(
            "GatewayClass",
            "shardway",
            json!({"controllerName": "shardway.dev/gateway-controller"}),
        );
        let file = self.0.path().join("objects.yaml");
        fs::write(&file, manifest(&[&[class], objects].concat())).unwrap();
        let up = Up::start_with_flags(&[file], flags);
        let (address, port, _) = up.binding("default", "edge", 8443);
        (up, format!("{address}:{port}"))
    }

    /// Starts `openssl s_server` with the files of a case, with any key, and with the flags in `$n.flags`. `None` if it refuses them.
    fn server(&self, name: &str) -> Option<Server> {
        let (chain, key) = (format!("{name}.crt"), format!("{name}.key"));
        let mut openssl = Command::new("openssl");
        openssl.args([
            "s_server",
            "-www",
            "-accept",
            "127.0.0.1:0",
            "-cipher",
            "DEFAULT:@SECLEVEL=0",
            "-pass",
            "pass:",
        ]);
        openssl.args(["-cert", &chain, "-cert_chain", &chain, "-key", &key]);
        let flags = fs::read_to_string(self.0.path().join(format!("{name}.flags")));
        openssl.args(flags.unwrap_or_default().split_whitespace());
        openssl
            .envs(NO_SYSTEM_CAS)
            .current_dir(self.0.path())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        let mut server = Server {
            process: openssl.spawn().unwrap(),
            address: String::new(),
        };
        let mut lines = BufReader::new(server.process.stdout.as_mut().unwrap()).lines();
        server.address =
            lines.find_map(|line| Some(line.ok()?.strip_prefix("ACCEPT ")?.to_owned()))?;
        Some(server)
    }

    /// The organisation of the certificate that `openssl s_client` gets, which is the name of its case, and whether it is verified.
    fn handshake(&self, address: &str, flags: &str) -> Option<(String, bool)> {
        let (_, output) = self.run(
            "",
            &format!(
                "openssl s_client -connect {address} -CAfile root.crt -nameopt compat {flags}"
            ),
        );
        let subject = output
            .lines()
            .find_map(|line| line.strip_prefix("subject=/O="))?;
        let is_verified = output.contains("Verify return code: 0 ");
        (!output.contains("Cipher is (NONE)"))
            .then(|| (subject.split('/').next().unwrap().into(), is_verified))
    }
}

struct Server {
    process: Child,
    address: String,
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// An object of the Gateway API.
fn object(kind: &str, name: &str, spec: Value) -> Value {
    json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn manifest(objects: &[Value]) -> String {
    objects
        .iter()
        .map(|object| format!("---\n{object}\n"))
        .collect()
}

/// An HTTPS listener with the hostname `NAME.test`.
fn listener(name: &str, secrets: &[&str]) -> Value {
    let refs = Vec::from_iter(secrets.iter().map(|name| json!({"name": name})));
    json!({"name": name, "port": 8443, "protocol": "HTTPS", "hostname": format!("{name}.test"), "tls": {"certificateRefs": refs}})
}

fn gateway(listeners: Vec<Value>) -> Value {
    object(
        "Gateway",
        "edge",
        json!({"gatewayClassName": "shardway", "listeners": listeners}),
    )
}

/// The output of `shardway status`.
fn status(up: &Up) -> String {
    up.shell(&format!(
        "{} --data {} status 2>&1 || true",
        perf_e2e::bin().join("shardway").display(),
        up.data.display()
    ))
}

/// The lines of a [`status`] about a Secret.
fn problem(status: &str, secret: &str) -> Option<String> {
    let name = format!("Secret default/{secret}");
    let is_about = |line: &&str| {
        line.starts_with("problem:")
            && [":", " "]
                .iter()
                .any(|end| line.contains(&format!("{name}{end}")))
    };
    Some(Vec::from_iter(status.lines().filter(is_about)).join("\n"))
        .filter(|lines| !lines.is_empty())
}
