//! The backends that a SecurityPolicy calls. A Backend of Envoy Gateway becomes an XBackend.

use api::{GATEWAY_GROUP, Kind};
use operator_ingress::Verdict::{Changed, Refused};
use operator_ingress::{document, prune};
use operator_objects::Document;
use serde_json::{Value, json};

use super::Context;
use crate::spec::Spec;
use crate::targets::items;

/// Our form of `backendRef` or `backendRefs` below a path, which can be empty. Null without one.
pub(crate) fn backend(spec: &mut Spec, path: &str, context: Context<'_>) -> Value {
    let convert = |item: &mut Spec| {
        for name in ["group", "weight", "fallback"] {
            item.take(name);
        }
        let reference =
            Value::from_iter(["name", "namespace", "port"].map(|name| (name, item.take(name))));
        if item.text("kind").is_none_or(|kind| kind == "Service") {
            return reference;
        }
        external(item, &reference, context).unwrap_or_else(|| {
            let message = "the input needs a Backend with this name, with one fqdn, and with at most a CA and sni in its tls; or write an XBackend";
            item.remark("kind", Refused, message);
            reference
        })
    };
    let below = |name| format!("{path}.{name}").trim_start_matches('.').to_owned();
    let mut all = spec.each(&below("backendRef"), convert);
    all.extend(spec.each(&below("backendRefs"), convert));
    if all.len() > 1 {
        spec.remark(
            &below("backendRefs"),
            Changed,
            "only the first one gets calls",
        );
    }
    all.into_iter().next().unwrap_or_default()
}

/// Adds an XBackend to the namespace of the policy, and returns the reference to it.
fn external(
    item: &mut Spec,
    reference: &Value,
    Context { policy, documents }: Context<'_>,
) -> Option<Value> {
    let namespace = reference["namespace"].as_str().unwrap_or(&policy.namespace);
    let of_kind = |group: &'static str, kind: &'static str| {
        documents
            .iter()
            .filter(move |one| one.group == group && one.kind == kind && one.namespace == namespace)
    };
    let backend = of_kind(crate::GROUP, "Backend").find(|one| reference["name"] == one.name)?;
    let [endpoint] = &backend.object["spec"]["endpoints"].as_array()?[..] else {
        return None;
    };
    let address = endpoint.get("fqdn")?;
    let own_validation = match backend.object["spec"].get("tls") {
        Some(tls) => Some(validation_of(tls, address)?),
        None => None,
    };
    let is_for_backend = |policy: &&Document| {
        items(&policy.object["spec"]["targetRefs"])
            .any(|target| target["kind"] == "Backend" && target["name"] == backend.name)
    };
    let validation = of_kind(GATEWAY_GROUP, "BackendTLSPolicy")
        .find(is_for_backend)
        .map(|policy| &policy.object["spec"]["validation"])
        .or(own_validation.as_ref());
    let is_local = namespace == policy.namespace;
    // An XBackend must be in the namespace of the policy, and could not use the CA there.
    if let Some(validation) =
        validation.filter(|validation| !is_local && validation.get("caCertificateRefs").is_some())
    {
        return Some(external_service(item, backend, address, validation));
    }
    // Its BackendTLSPolicy can be missing from the input, and the calls have credentials.
    if validation.is_none() && address["port"] == 443 {
        item.remark("port", Refused, "the calls would be in clear text; add the BackendTLSPolicy of the Backend to the input");
    }
    item.remark(
        "kind",
        Changed,
        "an XBackend, which needs the experimental CRDs and the Helm value operator.externalNames",
    );
    let mut spec = json!({
        "type": "ExternalHostname",
        "externalHostname": {"hostname": address["hostname"]},
        "port": {"number": address["port"]},
        "tls": validation.map(|validation| json!({"mode": "ServerOnly", "validation": validation})),
    });
    prune(&mut spec);
    let name = if is_local {
        backend.name.clone()
    } else {
        format!("{}-in-{namespace}", backend.name)
    };
    let key = Kind::XBackend.object(&policy.namespace, &name);
    item.objects
        .push(document(&key, "v1alpha1", json!({"spec": spec})));
    Some(json!({"group": key.group, "kind": key.kind, "name": name}))
}

/// `validation` of a BackendTLSPolicy for `tls` of a Backend. `None` if that has no CA, or more
/// than a CA and a name.
fn validation_of(tls: &Value, address: &Value) -> Option<Value> {
    let mut validation = json!({"hostname": address["hostname"]});
    let mut has_authority = false;
    for (name, value) in tls.as_object()? {
        match name.as_str() {
            "caCertificateRefs" | "wellKnownCACertificates" => {
                validation[name] = value.clone();
                has_authority = true;
            }
            "sni" => validation["hostname"] = value.clone(),
            "autoSNIFromEndpointHostname" => {}
            // The API server adds this default.
            "insecureSkipVerify" if *value == false => {}
            _ => return None,
        }
    }
    has_authority.then_some(validation)
}

/// Adds an ExternalName Service and its BackendTLSPolicy to the namespace of a Backend, and returns the reference to it.
fn external_service(
    item: &mut Spec,
    backend: &Document,
    address: &Value,
    validation: &Value,
) -> Value {
    item.remark(
        "kind",
        Changed,
        "an ExternalName Service, which needs the Helm value operator.externalNames",
    );
    let (namespace, name) = (
        &backend.namespace,
        format!("backend-{}", backend.name.replace('.', "-")),
    );
    let service = json!({"type": "ExternalName", "externalName": address["hostname"], "ports": [{"name": "https", "port": address["port"]}]});
    let policy = json!({"targetRefs": [{"group": "", "kind": "Service", "name": name}], "validation": validation});
    for (kind, spec) in [(Kind::Service, service), (Kind::BackendTlsPolicy, policy)] {
        item.objects.push(document(
            &kind.object(namespace, &name),
            "v1",
            json!({"spec": spec}),
        ));
    }
    json!({"name": name, "namespace": namespace, "port": address["port"]})
}
