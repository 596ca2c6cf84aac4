//! The fields of policies that are in effect, each with its source. The shard's own table has merged them. [pure]

mod backend;

use api::ObjectKey;
use api_snapshot::config::{AddressRange, ClientField, ClientIp, EarlyHints};
use api_snapshot::units::Units;
use serde::{Serialize, Serializer};
use shard_proxy_table::step::Step;
use shard_proxy_table::{Listener, Policies, Rule};
use ts_rs::TS;

pub use self::backend::of_backend;

/// A field of a policy that is in effect. Its value can name a Secret, but never has the content of one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
pub struct Field {
    /// Its name in the spec.
    #[serde(rename = "field")]
    pub name: &'static str,
    /// A summary; empty if the reader may not see the policy.
    pub value: String,
    /// The summary with the units that users write, if it differs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub text: Option<String>,
    /// `KIND NAMESPACE/NAME`; only the kind if the reader may not see the policy.
    #[serde(serialize_with = "as_text")]
    #[ts(as = "String")]
    pub from: ObjectKey,
    /// Whether the policy has the strategy Overrides. Only the entries of SecurityPolicies and TrafficPolicies say so.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub overrides: Option<bool>,
}

impl Field {
    /// The summary for a person.
    pub fn written(&self) -> &str {
        self.text.as_ref().unwrap_or(&self.value)
    }

    /// What sets such a field for an Ingress.
    pub fn annotations(&self) -> &'static str {
        match self.name {
            "failover" | "failoverTo" => "canary",
            name => api::ingress::annotations_of(name).unwrap_or("the ConfigMap of ingress-nginx"),
        }
    }

    /// `SecurityPolicy a/b (overrides)`.
    pub fn source(&self) -> String {
        let annotations = self.annotations();
        match self.overrides {
            _ if self.from.source_ingress().is_some() => {
                let has_default = ["requestBody", "timeouts"].contains(&self.name);
                format!(
                    "{} ({annotations}{})",
                    self.from,
                    if has_default { ", or its default" } else { "" }
                )
            }
            _ if api::ingress::is_derived_name(&self.from.name) => {
                format!("Ingresses ({annotations})")
            }
            Some(true) => format!("{} (overrides)", self.from),
            _ => self.from.to_string(),
        }
    }
}

/// The fields of ClientPolicies for a listener.
pub fn of_clients(listener: &Listener) -> Vec<Field> {
    let settings = listener.spec.client_settings.iter();
    let fields = settings.map(|setting| {
        let (value, text) = Units::both(|units| value(&setting.field, units));
        Field {
            name: setting.field.name(),
            value,
            text,
            from: setting.policy.clone(),
            overrides: None,
        }
    });
    fields.collect()
}

/// The fields of SecurityPolicies and TrafficPolicies for requests, without those that the rule's own settings replace.
///
/// Fields with the same name are in the order in which they run.
pub fn of_requests<B>(policies: &Policies<B>, rule: Option<&Rule<B>>) -> Vec<Field> {
    let mut fields = Vec::from_iter(&policies.fields);
    fields.sort_by_cached_key(|field| {
        let mut steps = policies.steps.iter().map(Step::without_group);
        let first_step = steps.position(|step| field.is_source_of(step));
        (field.name, first_step)
    });
    let fields = fields.into_iter().filter_map(|field| {
        let (mut value, mut text) = (field.summary.clone(), field.written_summary.clone());
        let mut suffix = String::new();
        match (field.name, rule) {
            ("timeouts", Some(rule)) => {
                let (timeouts, idle_ms) = policies.timeouts(rule.timeouts());
                if std::ptr::eq(timeouts, rule.timeouts()) {
                    let idle_ms = idle_ms?;
                    (value, text) =
                        Units::both(|units| format!("idle {}", units.duration(idle_ms)));
                }
            }
            _ if field.needs_only_one && field.is_subject_to_satisfy() => {
                suffix += " (satisfy: Any)";
            }
            ("retry", Some(rule)) if rule.retry().is_some() && !field.overrides() => return None,
            _ => {}
        }
        if field.strategy == api_snapshot::config::Strategy::Additive {
            suffix += " (strategy: Additive)";
        }
        Some(Field {
            name: field.name,
            value: value + &suffix,
            text: text.map(|text| text + &suffix),
            from: field.policy.clone(),
            overrides: Some(field.overrides()),
        })
    });
    fields.collect()
}

/// The fields of SecurityPolicies for connections that do not carry HTTP: those that [`Policies::admits_connection`] reads.
pub fn of_connections<B>(policies: &Policies<B>) -> Vec<Field> {
    let mut fields = of_requests(policies, None);
    let applying = policies
        .fields
        .iter()
        .filter(|field| field.applies_to_connections);
    let names: Vec<_> = applying.map(|field| field.name).collect();
    fields.retain(|field| names.contains(&field.name));
    fields
}

fn as_text<S: Serializer>(key: &ObjectKey, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(key.to_string().trim_end())
}

fn value(field: &ClientField, units: Units) -> String {
    match field {
        ClientField::ClientIp(ClientIp::Connection) => "the peer of the connection".into(),
        ClientField::ClientIp(ClientIp::TrustedHops(hops)) => {
            format!("entry {hops} from the right of X-Forwarded-For")
        }
        ClientField::ClientIp(ClientIp::TrustedProxies(trusted)) => {
            format!("X-Forwarded-For, trusts {}", ranges(trusted))
        }
        ClientField::ClientIp(ClientIp::Header(name, trusted)) => {
            format!("header {name}, trusts {}", ranges(trusted))
        }
        ClientField::ProxyProtocol(None) => "disabled".into(),
        ClientField::ProxyProtocol(Some(protocol)) => {
            let mode = if protocol.is_required {
                "required"
            } else {
                "optional"
            };
            format!("{mode}, trusts {}", ranges(&protocol.trusted))
        }
        ClientField::Tls(tls) => {
            let versions = [(tls.allows_tls12, "TLS 1.2"), (tls.allows_tls13, "TLS 1.3")];
            let versions = versions.into_iter().filter(|(is_allowed, _)| *is_allowed);
            let suites = tls
                .cipher_suites
                .iter()
                .map(|id| format!("{:?}", rustls::CipherSuite::from(*id)));
            let groups = tls
                .groups
                .iter()
                .map(|id| format!("{:?}", rustls::NamedGroup::from(*id)));
            let all = versions
                .map(|(_, name)| name.to_owned())
                .chain(suites)
                .chain(groups);
            Vec::from_iter(all).join(", ")
        }
        ClientField::ClientCertificate(forwarded) => format!("forward {forwarded:?}"),
        ClientField::Timeouts(timeouts) => numbers(
            [
                ("handshake", timeouts.handshake_ms),
                ("header", timeouts.header_ms),
                ("idle", timeouts.idle_ms),
                ("connection", timeouts.connection_ms),
            ],
            |_, ms| units.duration(ms),
        ),
        ClientField::Limits(limits) => numbers(
            [
                ("headerSize", limits.head_bytes),
                ("headers", limits.headers),
                ("streams", limits.streams),
                ("connectionsPerClient", limits.connections_per_client),
            ],
            |name, number| match (name, units) {
                ("headerSize", Units::Written) => units.size(number),
                _ => number.to_string(),
            },
        ),
        ClientField::Paths(paths) => {
            let dots = paths
                .dot_segments
                .map(|mode| format!(", dotSegments {mode:?}"));
            format!(
                "encodedSlash {:?}, mergeSlashes {}{}",
                paths.encoded_slash,
                paths.merges_slashes,
                dots.unwrap_or_default()
            )
        }
        ClientField::IngressNginx(headers) => {
            let options = [
                (
                    !headers.allows_underscores,
                    ", drops names with an underscore",
                ),
                (
                    headers.trusts_only_address,
                    ", trusts a proxy only for the client IP",
                ),
                (
                    headers.has_full_forwarded_for.is_some(),
                    ", appends to X-Forwarded-For",
                ),
                (headers.certificate.is_some(), ", sets ssl-client-*"),
            ];
            let set = options
                .into_iter()
                .filter_map(|(is_set, text)| is_set.then_some(text));
            format!(
                "adds the headers of ingress-nginx{}",
                String::from_iter(set)
            )
        }
        ClientField::Alpn(names) => names.join(", "),
        ClientField::Http3(http3) => match http3.advertised_port {
            Some(port) => format!("on; Alt-Svc names port {port}"),
            None => "on".into(),
        },
        ClientField::EarlyHints(EarlyHints::All) => "All".into(),
        ClientField::EarlyHints(EarlyHints::Http2) => "HTTP2".into(),
        ClientField::HeaderCase(mode) => format!("{mode:?}"),
        ClientField::Headers(added) => match (added.real_ip, added.request_id) {
            (true, true) => "adds X-Real-IP and X-Request-ID",
            (true, false) => "adds X-Real-IP",
            (false, true) => "adds X-Request-ID",
            (false, false) => "adds none",
        }
        .into(),
    }
}

fn ranges(ranges: &[AddressRange]) -> String {
    let texts = ranges
        .iter()
        .map(|range| format!("{}/{}", range.address, range.prefix_bits));
    Vec::from_iter(texts).join(" ")
}

fn numbers<T>(fields: [(&str, Option<T>); 4], text: impl Fn(&str, T) -> String) -> String {
    let set = fields
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{name} {}", text(name, value?))));
    Vec::from_iter(set).join(", ")
}
