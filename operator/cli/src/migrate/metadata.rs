//! Gives the output what a repository needs besides the routing: labels, the annotations of external-dns, and Certificates. [pure]

use std::collections::{BTreeMap, BTreeSet};

use api::ObjectKey;
use api::ingress::{EXTERNAL_DNS_PREFIXES, SWITCHED_ANNOTATION};
use operator_ingress::{Conversion, Generated, is_ingress, prune};
use operator_objects::Document;
use serde_json::{Value, json};

use crate::objects::{lacks_namespace, list, text};

/// The starts of the labels by which Helm, Argo CD, Flux and kubectl find their objects. They would delete a copy that they have not applied.
const LABELS_OF_TOOLS: [&str; 7] = [
    "app.kubernetes.io/instance",
    "app.kubernetes.io/managed-by",
    "applyset.kubernetes.io/",
    "argocd.argoproj.io/",
    "helm.sh/",
    "helm.toolkit.fluxcd.io/",
    "kustomize.toolkit.fluxcd.io/",
];

/// Copies the metadata of each source to its objects.
pub(super) fn copy(conversion: &mut Conversion, documents: &[Document]) {
    let sources = BTreeMap::from_iter(documents.iter().map(|document| (document.key(), document)));
    for Generated { ingress, document } in &mut conversion.objects {
        let Some(source) = sources.get(ingress) else {
            continue;
        };
        let entries = |name: &str| {
            source.object["metadata"][name]
                .as_object()
                .into_iter()
                .flatten()
        };
        let metadata = &mut document.object["metadata"];
        for (name, value) in entries("labels")
            .filter(|(name, _)| !LABELS_OF_TOOLS.iter().any(|start| name.starts_with(start)))
        {
            if metadata["labels"][name].is_null() {
                metadata["labels"][name] = value.clone();
            }
        }
        for (name, value) in entries("annotations") {
            // external-dns reads the target from the Gateway, and all else from routes.
            let is_read = match EXTERNAL_DNS_PREFIXES
                .iter()
                .find_map(|start| name.strip_prefix(start))
            {
                // The Gateway has that address itself, also after it changes.
                Some("target")
                    if source.object["metadata"]["annotations"][SWITCHED_ANNOTATION] == *value =>
                {
                    false
                }
                Some("target") => document.kind == "Gateway",
                Some(_) => document.kind.ends_with("Route"),
                None => false,
            };
            if is_read {
                // Under its old name, it would not keep the hosts of a route out of DNS.
                let name = name.replace("/ingress-hostname-source", "/gateway-hostname-source");
                metadata["annotations"][name] = value.clone();
            }
        }
        if lacks_namespace(source) && document.namespace == source.namespace {
            metadata["namespace"] = Value::Null;
            prune(metadata);
        }
    }
}

/// The Certificates that cert-manager would create for the Ingresses. On a Gateway, its annotations would miss the other hosts of a Secret.
pub(super) fn certificates(documents: &[Document]) -> Vec<Generated> {
    let written = documents
        .iter()
        .filter(|one| one.group == "cert-manager.io" && one.kind == "Certificate");
    let mut secrets = BTreeSet::from_iter(
        written.map(|one| (&one.namespace, text(&one.object["spec"]["secretName"]))),
    );
    let mut certificates = Vec::new();
    for ingress in documents.iter().filter(|one| is_ingress(one)) {
        let annotation = |name: &str| {
            ingress.object["metadata"]["annotations"][format!("cert-manager.io/{name}")].as_str()
        };
        let issuer = match (annotation("cluster-issuer"), annotation("issuer")) {
            (Some(name), _) => json!({"kind": "ClusterIssuer", "name": name}),
            (None, Some(name)) => {
                json!({"group": annotation("issuer-group"), "kind": annotation("issuer-kind").unwrap_or("Issuer"), "name": name})
            }
            (None, None) => continue,
        };
        for entry in list(&ingress.object["spec"]["tls"]) {
            let name = text(&entry["secretName"]);
            if name.is_empty()
                || list(&entry["hosts"]).next().is_none()
                || !secrets.insert((&ingress.namespace, name.clone()))
            {
                continue;
            }
            let mut spec = json!({
                "secretName": name,
                "dnsNames": entry["hosts"],
                "issuerRef": issuer,
                "commonName": annotation("common-name"),
                "duration": annotation("duration"),
                "renewBefore": annotation("renew-before"),
                "usages": annotation("usages").map(|names| Vec::from_iter(names.split(',').map(str::trim))),
                "privateKey": {
                    "algorithm": annotation("private-key-algorithm"),
                    "encoding": annotation("private-key-encoding"),
                    "rotationPolicy": annotation("private-key-rotation-policy"),
                    "size": annotation("private-key-size").and_then(|size| size.parse::<u16>().ok()),
                },
            });
            prune(&mut spec);
            let key = ObjectKey::new("cert-manager.io", "Certificate", &ingress.namespace, &name);
            let document = operator_ingress::document(&key, "v1", json!({"spec": spec}));
            certificates.push(Generated {
                ingress: ingress.key(),
                document,
            });
        }
    }
    certificates
}
