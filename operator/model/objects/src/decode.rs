//! Validates documents and converts them to our own types.

mod backend;
mod backend_policy;
mod client_policy;
mod cluster;
mod core;
mod cors;
mod duration;
mod external_auth;
mod fields;
mod gateway;
mod grpc_route;
mod http_route;
mod ingress;
mod keep_alive;
mod metadata;
mod mirror;
mod policy;
mod route;
mod route_filter;
mod security_policy;
mod session;
mod size;
mod stream_route;
mod telemetry;
mod tls;
mod traffic_policy;
mod wake;

use api::{GATEWAY_GROUP, Kind};
use api::{Problem, problem};
use serde_json::Value;

use self::metadata::metadata;
pub use self::metadata::timestamp;
pub(crate) use self::policy::target_selectors;
use crate::abridge::abridge;
use crate::manifest::{Document, Provenance, similar_kind};
use crate::schema;
use crate::spec::{Meta, Object, PolicyIntent, Rejected};
use crate::stored::StoredSpec;
use crate::typed::UnknownFields;
use crate::unused::renamed_kind;

/// Largest size of an object as JSON without escapes and base64, bytes.
pub const OBJECT_BYTES_MAX: usize = 1024 * 1024;
/// Largest length of a problem, bytes. Its field and its text quote manifests.
const PROBLEM_BYTES_MAX: usize = 1024;

/// The result of decoding a document.
#[derive(Debug, Clone, PartialEq)]
#[allow(clippy::large_enum_variant)] // moved once, into the index
pub enum Decoded {
    /// A valid object.
    Object(Object),
    /// An invalid object of a supported kind.
    Rejected(Rejected),
    /// An object of a kind that Shardway does not read.
    Ignored {
        /// The reason.
        message: String,
        /// Whether the user probably expects Shardway to read it: the kind is in the Gateway API's group.
        is_error: bool,
    },
}

/// How documents of a kind are decoded.
enum Decoder {
    /// From a custom resource, after validation and defaulting by the CRD's schema.
    Custom(fn(&Value, Meta) -> Result<Object, Problem>),
    /// From a type of the Kubernetes API.
    Core(fn(&Document, Meta, UnknownFields) -> Result<Object, Problem>),
    /// A kind that is read only from a cluster, not from a folder.
    Cluster(fn(&Document, Meta) -> Result<Object, Problem>),
}

fn decoder(kind: Kind) -> Decoder {
    use Decoder::{Cluster, Core, Custom};
    match kind {
        Kind::GatewayClass => Custom(gateway::class),
        Kind::Gateway => Custom(gateway::gateway),
        Kind::ListenerSet => Custom(gateway::listener_set),
        Kind::HttpRoute => Custom(http_route::http_route),
        Kind::GrpcRoute => Custom(grpc_route::grpc_route),
        Kind::TlsRoute => Custom(stream_route::tls_route),
        Kind::TcpRoute => Custom(stream_route::tcp_route),
        Kind::UdpRoute => Custom(stream_route::udp_route),
        Kind::BackendTlsPolicy => Custom(tls::backend_tls_policy),
        Kind::TelemetryPolicy => Custom(telemetry::policy),
        Kind::XBackend => Custom(backend::xbackend),
        Kind::BackendTrafficPolicy => Custom(backend::traffic_policy),
        Kind::ClientPolicy => Custom(client_policy::policy),
        Kind::SecurityPolicy => Custom(security_policy::policy),
        Kind::TrafficPolicy => Custom(traffic_policy::policy),
        Kind::BackendPolicy => Custom(backend_policy::policy),
        Kind::RouteFilter => Custom(route_filter::route_filter),
        Kind::ClusterTrustBundle => Core(core::cluster_trust_bundle),
        Kind::ReferenceGrant => Custom(gateway::grant),
        Kind::Ingress => Core(ingress::ingress),
        Kind::IngressClass => Core(ingress::class),
        Kind::Namespace => Core(core::namespace),
        Kind::Service => Core(core::service),
        Kind::EndpointSlice => Core(core::slice),
        Kind::Secret => Core(core::secret),
        Kind::ConfigMap => Core(core::config_map),
        Kind::Rollback => Custom(cluster::rollback),
        Kind::ShardPool => Custom(cluster::pool),
        Kind::Tenant => Custom(cluster::tenant),
        Kind::CustomResourceDefinition => Cluster(cluster::crd),
    }
}

/// Validates, defaults and decodes a document of a manifest.
pub fn decode(document: &Document, provenance: &Provenance) -> Decoded {
    let decoder = Kind::named(&document.group, &document.kind).map(decoder);
    if matches!(decoder, Some(Decoder::Cluster(_)) | None) {
        return ignored(document);
    }
    let decoded = check(document)
        .map_err(|problem| vec![problem])
        .and_then(|()| {
            let mut meta = metadata(document, provenance);
            let decoded = match decoder {
                Some(Decoder::Custom(decode)) => {
                    let object = admitted(document)?;
                    meta.stored = StoredSpec::of(document, &object, provenance, true);
                    decode(&object, meta)
                }
                Some(Decoder::Core(decode)) => {
                    // Only in a folder can such objects be invalid. Backups contain the specs, and must contain no key.
                    if document.kind != Kind::Secret.name() {
                        meta.stored = StoredSpec::of(document, &document.object, provenance, false);
                    }
                    decode(document, meta, UnknownFields::Reject)
                }
                Some(Decoder::Cluster(_)) | None => Err(problem!("kind", "is not supported")),
            };
            decoded.map_err(|problem| vec![problem])
        });
    finish(document, provenance, decoded)
}

/// Decodes a document that an API server has validated and defaulted. The server's schemas can be older or newer than ours, so
/// unknown fields are ignored.
pub fn decode_admitted(document: &Document, provenance: &Provenance) -> Decoded {
    let mut meta = metadata(document, provenance);
    let decoded = match Kind::named(&document.group, &document.kind).map(decoder) {
        Some(Decoder::Custom(decode)) => {
            meta.stored = StoredSpec::of(document, &document.object, provenance, true);
            decode(&document.object, meta)
        }
        Some(Decoder::Core(decode)) => {
            // A new leader that cannot read an Ingress must still know its hosts.
            if document.group == api::ingress::GROUP {
                meta.stored = StoredSpec::of(document, &document.object, provenance, false);
            }
            decode(document, meta, UnknownFields::Ignore)
        }
        Some(Decoder::Cluster(decode)) => decode(document, meta),
        None => return ignored(document),
    };
    finish(
        document,
        provenance,
        decoded.map_err(|problem| vec![problem]),
    )
}

/// Checks that do not depend on the kind.
fn check(document: &Document) -> Result<(), Problem> {
    let kind = written_kind(document);
    if kind != document.kind {
        return Err(problem!(
            "kind",
            "unknown kind {kind}; did you mean {}?",
            document.kind
        ));
    }
    let size = size::of(document);
    if size > OBJECT_BYTES_MAX {
        return Err(Problem::invalid(format!(
            "has {size} bytes; the maximum is {OBJECT_BYTES_MAX}: split it"
        )));
    }
    metadata::check(&document.object)
}

/// The object with defaults, validated by its CRD's schema.
fn admitted(document: &Document) -> Result<Value, Vec<Problem>> {
    let versions = schema::versions(&document.kind);
    if !versions.contains(&document.version.as_str()) {
        return Err(vec![problem!(
            "apiVersion",
            "version {} is not supported; use {}",
            document.version,
            versions.join(" or ")
        )]);
    }
    let mut object = document.object.clone();
    session::upgrade_all(&mut object);
    schema::admit(&document.kind, &document.version, &mut object)?;
    Ok(object)
}

/// The kind as the manifest spells it.
fn written_kind(document: &Document) -> &str {
    let kind = document.object.get("kind").and_then(Value::as_str);
    kind.unwrap_or(&document.kind)
}

fn ignored(document: &Document) -> Decoded {
    let (group, kind) = (document.group.as_str(), written_kind(document));
    let is_supported =
        |kind: &Kind| matches!(decoder(*kind), Decoder::Custom(_) | Decoder::Core(_));
    let supported: Vec<&str> = Kind::ALL
        .iter()
        .filter(|kind| is_supported(kind))
        .map(|kind| kind.name())
        .collect();
    let supported = supported.join(", ");
    let renamed = renamed_kind(group, kind);
    let message = if let Some(renamed) = &renamed {
        format!("ignored: {renamed}")
    } else if group == "kustomize.config.k8s.io" {
        "ignored: Shardway does not run Kustomize; give it the output of `kubectl kustomize`"
            .to_owned()
    } else if group != GATEWAY_GROUP {
        let group = if group.is_empty() { "core" } else { group };
        format!("ignored: Shardway does not use kind {kind} ({group})")
    } else if let Some(similar) = similar_kind(group, kind) {
        format!("ignored: unknown kind {kind}; did you mean {similar}?")
    } else {
        format!("ignored: unknown kind {kind}; supported are {supported}")
    };
    Decoded::Ignored {
        message,
        is_error: group == GATEWAY_GROUP && renamed.is_none(),
    }
}

fn finish(
    document: &Document,
    provenance: &Provenance,
    decoded: Result<Object, Vec<Problem>>,
) -> Decoded {
    match decoded {
        Ok(object) => Decoded::Object(object),
        Err(problems) => Decoded::Rejected(Rejected {
            key: document.key(),
            uid: document.object["metadata"]["uid"]
                .as_str()
                .map(str::to_owned),
            generation: provenance.generation,
            problems: Vec::from_iter(problems.into_iter().map(abridged)),
            parents: route::parent_refs(&document.object),
            policy: match Kind::named(&document.group, &document.kind) {
                Some(Kind::SecurityPolicy | Kind::TrafficPolicy | Kind::BackendPolicy) => {
                    policy::intent(&document.object)
                }
                _ => PolicyIntent::default(),
            },
            ingress: Kind::Ingress
                .is(&document.group, &document.kind)
                .then(|| ingress::readable_parts(document, metadata(document, provenance)).into()),
        }),
    }
}

fn abridged(problem: Problem) -> Problem {
    let (field, text) = problem.split();
    let field = abridge(field, PROBLEM_BYTES_MAX / 2);
    Problem::invalid(abridge(&text, PROBLEM_BYTES_MAX - field.len())).at(field)
}

#[cfg(test)]
mod tests;
