//! ClientPolicy.

use api::{Problem, problem};
use api_snapshot::config::{ClientField, ClientFieldKind};
use api_snapshot::{Level, NeedsLevel};

use super::meta::Meta;
use super::tls::PolicyTargetRef;

/// ClientPolicy.
#[derive(Debug, Clone, PartialEq)]
pub struct ClientPolicy {
    /// Metadata.
    pub meta: Meta,
    /// `spec.targetRefs`, without duplicates.
    pub targets: Vec<PolicyTargetRef>,
    /// Whether `spec.strategy` is Overrides.
    pub overrides: bool,
    /// `spec.disable`.
    pub disabled: Vec<ClientFieldKind>,
    /// The valid fields.
    pub fields: Vec<ClientField>,
    /// Why the other fields are omitted.
    pub mistakes: Vec<Problem>,
}

impl ClientPolicy {
    /// The value of a field, if the policy sets it.
    pub fn field(&self, kind: ClientFieldKind) -> Option<&ClientField> {
        self.fields.iter().find(|field| field.kind() == kind)
    }

    pub(super) fn level(&self) -> Level {
        self.fields.level()
    }

    /// Without these fields, requests get the stricter default.
    #[deny(
        clippy::wildcard_enum_match_arm,
        clippy::match_wildcard_for_single_variants
    )]
    pub(super) fn limit_to(&mut self, level: Level) {
        let mistakes = &mut self.mistakes;
        self.fields.retain_mut(|field| {
            let needed = field.level();
            if needed <= level {
                return true;
            }
            let (name, is_kept) = match field {
                ClientField::Paths(paths) => {
                    paths.dot_segments = None;
                    ("paths.dotSegments", true)
                }
                ClientField::IngressNginx(headers) if level >= Level::NGINX_HEADERS => {
                    headers.has_full_forwarded_for = None;
                    ("ingressNginx.fullForwardedFor", true)
                }
                // These fields are dropped. Do not list a new field here if dropping it would admit
                // more clients.
                ClientField::ClientIp(_)
                | ClientField::ProxyProtocol(_)
                | ClientField::Tls(_)
                | ClientField::ClientCertificate(_)
                | ClientField::Timeouts(_)
                | ClientField::Limits(_)
                | ClientField::HeaderCase(_)
                | ClientField::Headers(_)
                | ClientField::Alpn(_)
                | ClientField::EarlyHints(_)
                | ClientField::IngressNginx(_)
                | ClientField::Http3(_) => (field.name(), false),
            };
            mistakes.push(problem!(
                "spec.{name}",
                "needs format level {needed}, and the installation has {level}; \
                 ask the platform team to finish the upgrade"
            ));
            is_kept
        });
    }
}
