//! Creates the certificate authority, keys, certificates and kubeconfigs of a cluster.

use std::fs;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

use anyhow::Context;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose,
};
use serde_json::json;

use crate::address::{API_SERVER, KUBERNETES_SERVICE, KUBERNETES_SERVICE_6, NODE, NODE_6};
use crate::layout::Layout;

/// The content of a certificate.
struct Identity {
    /// File name without extension.
    file: String,
    /// Common name: the user name in Kubernetes.
    name: String,
    /// Organisation: the group in Kubernetes.
    organisation: Option<&'static str>,
    /// Subject alternative names.
    names: Vec<String>,
}

/// The identities of all clients and servers. Members of the group `system:masters` have all rights.
fn identities(layout: Layout) -> Vec<Identity> {
    let client = |file: &str, name: &str, organisation| Identity {
        file: file.to_owned(),
        name: name.to_owned(),
        organisation,
        names: Vec::new(),
    };
    let kubelets = layout.all_nodes().map(|node| Identity {
        file: node.process("kubelet"),
        name: format!("system:node:{}", node.name()),
        organisation: Some("system:nodes"),
        names: node.addresses().into_iter().chain([node.name()]).collect(),
    });
    let others = [
        client("admin", "admin", Some("system:masters")),
        // In production, each controller has its own service account and role.
        client(
            "kube-controller-manager",
            "system:kube-controller-manager",
            Some("system:masters"),
        ),
        client("kube-scheduler", "system:kube-scheduler", None),
        client("kube-proxy", "system:kube-proxy", None),
        // The roles of these two are in addons/accounts.yaml.
        client("load-balancer", "load-balancer", None),
        client("volumes", "volumes", None),
        Identity {
            file: "kube-apiserver".into(),
            name: "kube-apiserver".into(),
            organisation: None,
            names: [
                "kubernetes",
                "kubernetes.default",
                "kubernetes.default.svc",
                "kubernetes.default.svc.cluster.local",
                "localhost",
                "127.0.0.1",
                KUBERNETES_SERVICE,
                KUBERNETES_SERVICE_6,
                NODE,
                NODE_6,
            ]
            .map(str::to_owned)
            .to_vec(),
        },
    ];
    kubelets.chain(others).collect()
}

/// Writes all files to `folder`.
///
/// # Errors
/// Returns an error if a file cannot be written.
pub(crate) fn write(folder: &Path, layout: Layout) -> anyhow::Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("create {}", folder.display()))?;
    fs::set_permissions(folder, fs::Permissions::from_mode(0o700))?;
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name = named("shardway-cluster", None);
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let authority = CertifiedIssuer::self_signed(parameters, KeyPair::generate()?)
        .context("create the certificate authority")?;
    fs::write(folder.join("ca.crt"), authority.pem())?;
    secret(&folder.join("ca.key"), &authority.key().serialize_pem())?;

    // The key for service account tokens. The API server cannot read the private key in this format, so it gets the public key.
    let accounts = KeyPair::generate()?;
    secret(
        &folder.join("service-account.key"),
        &accounts.serialize_pem(),
    )?;
    fs::write(
        folder.join("service-account.pub"),
        accounts.public_key_pem(),
    )?;

    for identity in identities(layout) {
        let mut parameters = CertificateParams::new(identity.names)?;
        parameters.distinguished_name = named(&identity.name, identity.organisation);
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ClientAuth,
            ExtendedKeyUsagePurpose::ServerAuth,
        ];
        let key = KeyPair::generate()?;
        let certificate = parameters
            .signed_by(&key, &authority)
            .with_context(|| format!("sign the certificate of {}", identity.name))?;
        let file = &identity.file;
        fs::write(folder.join(format!("{file}.crt")), certificate.pem())?;
        secret(&folder.join(format!("{file}.key")), &key.serialize_pem())?;
        secret(
            &folder.join(format!("{file}.kubeconfig")),
            &kubeconfig(folder, file),
        )?;
    }
    Ok(())
}

/// A kubeconfig as JSON, which is valid YAML.
fn kubeconfig(folder: &Path, user: &str) -> String {
    let config = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "cluster", "cluster": {
            "server": format!("https://{API_SERVER}"),
            "certificate-authority": folder.join("ca.crt"),
        }}],
        "users": [{"name": user, "user": {
            "client-certificate": folder.join(format!("{user}.crt")),
            "client-key": folder.join(format!("{user}.key")),
        }}],
        "contexts": [{"name": "cluster", "context": {"cluster": "cluster", "user": user}}],
        "current-context": "cluster",
    });
    format!("{config:#}\n")
}

fn named(name: &str, organisation: Option<&str>) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    if let Some(organisation) = organisation {
        distinguished.push(DnType::OrganizationName, organisation);
    }
    distinguished
}

fn secret(path: &Path, text: &str) -> anyhow::Result<()> {
    let mut options = fs::OpenOptions::new();
    options.write(true).create_new(true).mode(0o600);
    let mut file = options
        .open(path)
        .with_context(|| format!("write {}", path.display()))?;
    std::io::Write::write_all(&mut file, text.as_bytes())?;
    Ok(())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn only_the_owner_can_read_keys() {
        let folder = tempfile::tempdir().unwrap();
        let pki = folder.path().join("pki");
        write(&pki, Layout::ONE_NODE).unwrap();
        for file in ["admin.key", "service-account.key", "volumes.kubeconfig"] {
            let mode = fs::metadata(pki.join(file)).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o600, "{file}");
        }
        let config = fs::read_to_string(pki.join("admin.kubeconfig")).unwrap();
        let config: serde_json::Value = serde_json::from_str(&config).unwrap();
        assert_eq!(
            config["clusters"][0]["cluster"]["server"],
            "https://10.99.0.1:6443"
        );
    }
}
