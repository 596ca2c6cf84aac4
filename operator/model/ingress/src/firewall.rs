//! The settings of ModSecurity, which become a call of the platform's firewall. Source: `buildModSecurityForLocation` of ingress-nginx.

use std::str::FromStr;

use api::{Kind, ObjectKey};
use operator_objects::manifest::is_dns_subdomain;
use serde_json::{Value, json};

pub(crate) const ENABLE: &str = "enable-modsecurity";
pub(crate) const CORE_RULES: &str = "enable-owasp-core-rules";
pub(crate) const SNIPPET: &str = "modsecurity-snippet";

/// The finding for each of these settings.
pub(crate) const NOTE: &str = "the platform's firewall gets the requests, and uses its own rules. It only observes, unless the core rules and \
    `SecRuleEngine On` are set. When the firewall blocks, bodies above 1 MiB get 413";

/// The external processor that replaces ModSecurity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Firewall {
    pub(crate) service: ObjectKey,
    port: u16,
}

impl FromStr for Firewall {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse = || {
            let (service, port) = text.split_once(':')?;
            let (namespace, name) = service.split_once('/')?;
            (is_dns_subdomain(namespace) && is_dns_subdomain(name)).then_some(Self {
                service: Kind::Service.object(namespace, name),
                port: port.parse().ok().filter(|port| *port > 0)?,
            })
        };
        parse().ok_or("write NAMESPACE/NAME:PORT")
    }
}

/// What the ConfigMap sets for all Ingresses, or what applies to one Ingress.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ModSecurity {
    /// `None` unless ModSecurity is enabled.
    pub(crate) firewall: Option<Firewall>,
    pub(crate) has_core_rules: bool,
    engine: Engine,
}

/// `SecRuleEngine`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Engine {
    Off,
    /// The default of ingress-nginx.
    #[default]
    DetectionOnly,
    On,
}

impl ModSecurity {
    pub(crate) fn new(firewall: Firewall, has_core_rules: bool) -> Self {
        Self {
            firewall: Some(firewall),
            has_core_rules,
            engine: Engine::default(),
        }
    }

    pub(crate) fn enabled_if(self, is_enabled: bool) -> Self {
        Self {
            firewall: self.firewall.filter(|_| is_enabled),
            ..self
        }
    }

    /// Applies the directives that the firewall can follow.
    ///
    /// # Errors
    /// If there are others, and ModSecurity is enabled.
    pub(crate) fn apply_snippet(&mut self, text: &str) -> Result<(), String> {
        let mut unknown = None;
        for line in text.lines().map(str::trim) {
            let lower = line.to_ascii_lowercase().replace('"', "");
            match Vec::from_iter(lower.split_whitespace())[..] {
                [] | ["secrequestbodyaccess", "on"] => {}
                ["secruleengine", "on"] => self.engine = Engine::On,
                ["secruleengine", "off"] => self.engine = Engine::Off,
                ["secruleengine", "detectiononly"]
                | ["include", "/etc/nginx/modsecurity/modsecurity.conf"] => {
                    self.engine = Engine::DetectionOnly;
                }
                [
                    "include",
                    "/etc/nginx/owasp-modsecurity-crs/nginx-modsecurity.conf",
                ] => self.has_core_rules = true,
                [first, ..]
                    if ["#", "secaudit", "secdebuglog", "secstatusengine"]
                        .iter()
                        .any(|start| first.starts_with(start)) => {}
                _ => unknown = unknown.or(line.split_whitespace().next()),
            }
        }
        match unknown.filter(|_| self.firewall.is_some()) {
            Some(directive) => Err(format!(
                "the platform's firewall cannot follow {directive:?}; move the rules to a processor of your own"
            )),
            None => Ok(()),
        }
    }

    /// Whether it refuses requests.
    pub(crate) fn blocks(&self) -> bool {
        self.firewall.is_some() && self.has_core_rules && self.engine == Engine::On
    }

    /// The field `processors`; null for none. `refer` returns the field `namespace` of a reference to a Service.
    pub(crate) fn processors(&self, refer: impl FnOnce(ObjectKey) -> Option<String>) -> Value {
        let Some(Firewall { service, port }) = self
            .firewall
            .as_ref()
            .filter(|_| self.engine != Engine::Off)
        else {
            return Value::Null;
        };
        json!([{
            "name": "firewall",
            "backendRef": {"name": service.name, "namespace": refer(service.clone()), "port": port},
            "body": {"maxSize": "1Mi"},
            // The core rules can need more than 10 s for that much text, and ingress-nginx has no time limit for them.
            "timeout": "30s",
            "mode": (!self.blocks()).then_some("Observe"),
        }])
    }
}
