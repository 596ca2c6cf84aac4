//! Starts etcd, the API server, the controller manager and the scheduler.

use std::time::Duration;

use anyhow::Context;

use crate::Cluster;
use crate::address::{API_SERVER, ETCD, NODE, NODE_6, PODS, PODS_6, SERVICES, SERVICES_6};
use crate::api::Api;
use crate::process::{self, Namespaces};
use crate::run::wait;

/// Time for the API server to become ready. On a machine with two busy processors, it is slow.
const READY_TIMEOUT: Duration = Duration::from_secs(120);

/// Starts etcd.
pub(crate) fn etcd(cluster: &Cluster) -> anyhow::Result<()> {
    let data = cluster.state().join("etcd");
    start(
        cluster,
        "etcd",
        &[
            &format!("--data-dir={}", data.display()),
            &format!("--listen-client-urls={ETCD}"),
            &format!("--advertise-client-urls={ETCD}"),
            "--listen-peer-urls=http://127.0.0.1:2380",
            "--initial-advertise-peer-urls=http://127.0.0.1:2380",
            "--initial-cluster=default=http://127.0.0.1:2380",
            // The data is temporary, and fsync is slow on a shared disk.
            "--unsafe-no-fsync",
            "--log-level=warn",
        ],
    )
}

/// Starts the API server, which waits for etcd.
pub(crate) fn api_server(cluster: &Cluster) -> anyhow::Result<()> {
    let pki = |name: &str| cluster.pki().join(name).display().to_string();
    let family = cluster.layout().ip_family;
    start(
        cluster,
        "kube-apiserver",
        &[
            &format!("--etcd-servers={ETCD}"),
            &format!("--advertise-address={}", family.primary(NODE, NODE_6)),
            &format!("--secure-port={}", API_SERVER.port()),
            &format!(
                "--service-cluster-ip-range={}",
                family.select(SERVICES, SERVICES_6).join(",")
            ),
            &format!("--tls-cert-file={}", pki("kube-apiserver.crt")),
            &format!("--tls-private-key-file={}", pki("kube-apiserver.key")),
            &format!("--client-ca-file={}", pki("ca.crt")),
            &format!("--service-account-key-file={}", pki("service-account.pub")),
            &format!(
                "--service-account-signing-key-file={}",
                pki("service-account.key")
            ),
            "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
            "--authorization-mode=Node,RBAC",
            // OpenShift enables the second one.
            "--enable-admission-plugins=NodeRestriction,OwnerReferencesPermissionEnforcement",
            &format!("--kubelet-client-certificate={}", pki("admin.crt")),
            &format!("--kubelet-client-key={}", pki("admin.key")),
            &format!("--kubelet-certificate-authority={}", pki("ca.crt")),
            // By default, `kubectl logs` would resolve the node's name with DNS.
            "--kubelet-preferred-address-types=InternalIP",
            "--allow-privileged",
            "--feature-gates=ClusterTrustBundle=true",
            "--runtime-config=certificates.k8s.io/v1beta1/clustertrustbundles=true",
            "--max-requests-inflight=2000",
            "--max-mutating-requests-inflight=1000",
            "--profiling=false",
        ],
    )
}

/// Waits until the API server is ready.
pub(crate) fn wait_api_server_ready(cluster: &Cluster, api: &Api) -> anyhow::Result<()> {
    wait("start the API server", READY_TIMEOUT, || {
        process::must_run(cluster, "etcd")?;
        process::must_run(cluster, "kube-apiserver")?;
        Ok(api.is_ok("/readyz"))
    })
}

/// Starts the controller manager.
pub(crate) fn controller_manager(cluster: &Cluster) -> anyhow::Result<()> {
    let pki = |name: &str| cluster.pki().join(name).display().to_string();
    start(
        cluster,
        "kube-controller-manager",
        &[
            &format!("--kubeconfig={}", pki("kube-controller-manager.kubeconfig")),
            &format!(
                "--service-account-private-key-file={}",
                pki("service-account.key")
            ),
            &format!("--root-ca-file={}", pki("ca.crt")),
            // For CertificateSigningRequests.
            &format!("--cluster-signing-cert-file={}", pki("ca.crt")),
            &format!("--cluster-signing-key-file={}", pki("ca.key")),
            "--leader-elect=false",
            &format!(
                "--cluster-cidr={}",
                cluster.layout().ip_family.select(PODS, PODS_6).join(",")
            ),
            "--bind-address=127.0.0.1",
            &format!("--tls-cert-file={}", pki("kube-apiserver.crt")),
            &format!("--tls-private-key-file={}", pki("kube-apiserver.key")),
        ],
    )
}

/// Starts the scheduler.
pub(crate) fn scheduler(cluster: &Cluster) -> anyhow::Result<()> {
    let pki = |name: &str| cluster.pki().join(name).display().to_string();
    start(
        cluster,
        "kube-scheduler",
        &[
            &format!("--kubeconfig={}", pki("kube-scheduler.kubeconfig")),
            "--leader-elect=false",
            "--bind-address=127.0.0.1",
            &format!("--tls-cert-file={}", pki("kube-apiserver.crt")),
            &format!("--tls-private-key-file={}", pki("kube-apiserver.key")),
        ],
    )
}

fn start(cluster: &Cluster, name: &str, arguments: &[&str]) -> anyhow::Result<()> {
    let mut arguments: Vec<String> = arguments.iter().map(|&a| a.to_owned()).collect();
    if name == "kube-apiserver" {
        arguments.extend_from_slice(&cluster.api_server_flags);
    }
    process::start(
        cluster,
        name,
        Namespaces::Network,
        cluster.program(name),
        &arguments,
    )
    .with_context(|| format!("start {name}"))?;
    Ok(())
}
