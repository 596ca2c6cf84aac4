//! The console as the chart installs it: two replicas behind a Gateway of Shardway, with a login at an issuer that the API server trusts.
//!
//! The cases are in `operator/user/console/web/tests/cluster`, in TypeScript, because the issuer and the driver of the browser are libraries
//! for Node.js.

use std::fs;
use std::path::{Path, PathBuf};

use perf_cluster::Cluster;
use perf_cluster::address::NODE;
use perf_cluster::install::{self, NAMESPACE, Package};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use serde_json::json;

use super::programmed_address;

const HOST: &str = "console.test";
const CLIENT_ID: &str = "shardway-console";
/// It has characters that the header Authorization must encode.
const CLIENT_SECRET: &str = "secret: 100% a+b/c";

/// The files of the console and of its issuer.
pub(super) struct Site {
    folder: tempfile::TempDir,
    /// The script runs the issuer, at an address that pods and the API server reach.
    issuer: String,
}

impl Site {
    /// Writes an authority, and one certificate for the console's Gateway and the issuer.
    pub(super) fn new() -> Self {
        let site = Self {
            folder: tempfile::tempdir().unwrap(),
            issuer: format!("https://{NODE}:5556"),
        };
        let mut authority = CertificateParams::default();
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let name = &mut authority.distinguished_name;
        name.push(DnType::CommonName, "authority of the test");
        let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate().unwrap());
        let (authority, key) = (authority.unwrap(), KeyPair::generate().unwrap());
        let server = CertificateParams::new([HOST.to_owned(), NODE.to_owned()]).unwrap();
        for (name, text) in [
            ("ca.crt", authority.pem()),
            ("tls.crt", server.signed_by(&key, &authority).unwrap().pem()),
            ("tls.key", key.serialize_pem()),
        ] {
            fs::write(site.file(name), text).unwrap();
        }
        site
    }

    /// The flags with which the API server accepts the issuer's ID tokens.
    pub(super) fn api_server_flags(&self) -> Vec<String> {
        vec![
            format!("--oidc-issuer-url={}", self.issuer),
            format!("--oidc-client-id={CLIENT_ID}"),
            format!("--oidc-ca-file={}", self.file("ca.crt").display()),
            "--oidc-username-claim=email".into(),
            "--oidc-groups-claim=groups".into(),
        ]
    }

    /// Adds the console to an installation, with the Gateway that publishes it.
    pub(super) fn install(&self, cluster: &Cluster, package: &Package) {
        let read = |name| fs::read_to_string(self.file(name)).unwrap();
        let secret = |name: &str, kind: &str, data| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "type": kind, "stringData": data});
        let listener = json!({
            "name": "https", "protocol": "HTTPS", "port": 443, "tls": {"certificateRefs": [{"name": "edge"}]},
        });
        let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
            secret("cookie", "Opaque", json!({"key": "k".repeat(32)})),
            secret("client", "Opaque", json!({"client-secret": CLIENT_SECRET})),
            secret("edge", "kubernetes.io/tls", json!({"tls.crt": read("tls.crt"), "tls.key": read("tls.key")})),
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "issuer"}, "data": {"ca.crt": read("ca.crt")}},
            {
                "apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway", "metadata": {"name": "edge"},
                "spec": {"gatewayClassName": "shardway", "listeners": [listener]},
            },
        ]});
        let file = self.file("objects.json");
        fs::write(&file, objects.to_string()).unwrap();
        let apply = ["apply", "-n", NAMESPACE, "-f", &file.to_string_lossy()];
        cluster.kubectl(&apply).unwrap();
        let values = [
            "enabled=true",
            &format!("url=https://{HOST}"),
            "replicas=2",
            "cookieSecret=cookie",
            &format!("oidc.issuer={}", self.issuer),
            &format!("oidc.clientId={CLIENT_ID}"),
            "oidc.clientSecret=client",
            "oidc.caConfigMap=issuer",
            "oidc.parameters.prompt=consent",
            "route.parentRefs[0].name=edge",
        ];
        let values = values.map(|value| format!("console.{value}"));
        install::upgrade(cluster, package, &values).unwrap();
    }

    /// Runs the cases in the cluster's network. `page` is the folder of the page's sources, with its packages.
    pub(super) fn run_cases(&self, cluster: &Cluster, page: &Path) {
        let site = json!({
            "url": format!("https://{HOST}"),
            "address": programmed_address(cluster, NAMESPACE, "edge"),
            "certificates": self.folder.path(),
            "issuer": self.issuer,
            "clientId": CLIENT_ID,
            "clientSecret": CLIENT_SECRET,
        });
        let status = cluster
            .command(node())
            .args(["--import", "tsx", "--test-reporter=spec"])
            .arg("tests/cluster/main.ts")
            .current_dir(page)
            .env("SITE", site.to_string())
            .status();
        if !status.unwrap().success() {
            let pods = "--selector=app.kubernetes.io/name=shardway-console";
            let logs = cluster.kubectl(&["logs", "-n", NAMESPACE, pods, "--tail=50", "--prefix"]);
            panic!("a case has failed; the console printed:\n{}", logs.unwrap());
        }
    }

    fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }
}

/// The user's Node.js. Commands in the cluster have another `PATH`.
fn node() -> PathBuf {
    let path = std::env::var_os("PATH").unwrap();
    let mut programs = std::env::split_paths(&path).map(|folder| folder.join("node"));
    programs.find(|program| program.is_file()).unwrap()
}
