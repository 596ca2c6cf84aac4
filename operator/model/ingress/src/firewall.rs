//! The settings of ModSecurity, which become a call of the platform's firewall. Source: `buildModSecurityForLocation` of ingress-nginx.

use std::str::FromStr;

use api::{Kind, ObjectKey};
use operator_objects::manifest::is_dns_subdomain;
use serde_json::{Value, json};

pub(crate) const ENABLE: &str = "enable-modsecurity";
pub(crate) const CORE_RULES: &str = "enable-owasp-core-rules";
pub(crate) const SNIPPET: &str = "modsecurity-snippet";
pub(crate) const ANNOTATIONS: [&str; 3] = [ENABLE, CORE_RULES, SNIPPET];

/// The findings for these settings if the platform has no firewall.
pub(crate) const NEEDS_FIREWALL: &str = "ModSecurity can refuse requests, so it needs a firewall, which the platform sets with the Helm value `ingress.firewall`";
pub(crate) const ONLY_DETECTS: &str = "without `SecRuleEngine On`, ModSecurity refuses nothing, so only its log is lost. If you have replaced \
    the file modsecurity.conf, set `ingress.firewall`";
pub(crate) const IS_OFF: &str = "it has no effect, because ModSecurity is not enabled";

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
    /// Whether nginx runs it, whatever the platform has.
    is_enabled: bool,
    /// Whether a rule or an included file can switch the engine on.
    may_switch_engine: bool,
}

/// What ModSecurity does in ingress-nginx.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    None,
    Detects,
    MayRefuse,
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
    pub(crate) fn new(firewall: Option<&Firewall>, has_core_rules: bool) -> Self {
        Self {
            firewall: firewall.cloned(),
            has_core_rules,
            ..Self::default()
        }
    }

    pub(crate) fn enabled_if(self, is_enabled: bool) -> Self {
        Self {
            firewall: self.firewall.filter(|_| is_enabled),
            is_enabled,
            ..self
        }
    }

    pub(crate) fn effect(&self) -> Effect {
        match self.engine {
            _ if !self.is_enabled => Effect::None,
            _ if self.may_switch_engine => Effect::MayRefuse,
            Engine::On => Effect::MayRefuse,
            Engine::DetectionOnly | Engine::Off => Effect::Detects,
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
                _ => {
                    // A quote can end the snippet, and a backslash can continue a word in the next line.
                    self.may_switch_engine |= [
                        "ruleengine",
                        "include",
                        "secremoterules",
                        "secrulescript",
                        "exec:",
                        "';",
                    ]
                    .iter()
                    .any(|word| lower.contains(word))
                        || lower
                            .strip_suffix('\\')
                            .is_some_and(|rest| rest.ends_with(char::is_alphanumeric));
                    unknown = unknown.or(line.split_whitespace().next());
                }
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
