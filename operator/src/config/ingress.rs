//! The flags for Ingresses.

use api::{Kind, ObjectKey};
use operator_ingress::{Firewall, Settings};
use operator_objects::manifest::is_dns_subdomain;
use serde_json::Value;

#[derive(Debug, clap::Args)]
#[allow(clippy::struct_excessive_bools)] // each is a flag
pub(crate) struct IngressFlags {
    /// Serve the Ingresses whose IngressClass has the controller name of this installation
    #[arg(long, env = "SHARDWAY_INGRESS", default_value_t = false)]
    ingress: bool,

    /// Also serve the Ingresses of these classes of other controllers, comma-separated. Implies --ingress
    #[arg(
        long,
        env = "SHARDWAY_INGRESS_ADOPT",
        value_name = "NAMES",
        value_delimiter = ','
    )]
    ingress_adopt: Vec<String>,

    /// Also adopt the Ingresses without a class. Implies --ingress
    #[arg(long, env = "SHARDWAY_INGRESS_WITHOUT_CLASS", default_value_t = false)]
    ingress_without_class: bool,

    /// Write the address into the status of adopted Ingresses. Their own controller must no longer do that
    #[arg(long, env = "SHARDWAY_INGRESS_WRITE_STATUS", default_value_t = false)]
    ingress_write_status: bool,

    /// Let each namespace add paths to the hosts that no Tenant owns, and have rules without a host, as ingress-nginx does
    #[arg(long, env = "SHARDWAY_INGRESS_SHARED_HOSTS", default_value_t = false)]
    ingress_shared_hosts: bool,

    /// The GatewayClass whose shared address serves the Ingresses
    #[arg(
        long,
        env = "SHARDWAY_INGRESS_GATEWAY_CLASS",
        value_name = "NAME",
        default_value = api::ingress::GATEWAY_CLASS
    )]
    ingress_gateway_class: String,

    /// The ConfigMap of ingress-nginx. No Ingress is served until it is read [default: the defaults of ingress-nginx]
    #[arg(long, env = "SHARDWAY_INGRESS_CONFIG_MAP", value_name = "NAMESPACE/NAME", value_parser = |text: &str| object(Kind::ConfigMap, text))]
    ingress_config_map: Option<ObjectKey>,

    /// The Secret for the hosts of Ingresses that have no certificate
    #[arg(long, env = "SHARDWAY_INGRESS_DEFAULT_CERTIFICATE", value_name = "NAMESPACE/NAME", value_parser = |text: &str| object(Kind::Secret, text))]
    ingress_default_certificate: Option<ObjectKey>,

    /// Services that the Ingresses of all namespaces can use in auth-url, NAMESPACE/NAME, comma-separated
    #[arg(long, env = "SHARDWAY_INGRESS_AUTHORIZERS", value_name = "LIST", value_delimiter = ',', value_parser = |text: &str| object(Kind::Service, text))]
    ingress_authorizers: Vec<ObjectKey>,

    /// Secrets that the Ingresses of all namespaces can use in auth-tls-secret, NAMESPACE/NAME, comma-separated
    #[arg(long, env = "SHARDWAY_INGRESS_CLIENT_AUTHORITIES", value_name = "LIST", value_delimiter = ',', value_parser = |text: &str| object(Kind::Secret, text))]
    ingress_client_authorities: Vec<ObjectKey>,

    /// Secrets that the Ingresses of all namespaces can use in auth-secret, NAMESPACE/NAME, comma-separated
    #[arg(long, env = "SHARDWAY_INGRESS_PASSWORD_SECRETS", value_name = "LIST", value_delimiter = ',', value_parser = |text: &str| object(Kind::Secret, text))]
    ingress_password_secrets: Vec<ObjectKey>,

    /// The Service of an external processor that replaces ModSecurity for Ingresses without rules of their own
    #[arg(
        long,
        env = "SHARDWAY_INGRESS_FIREWALL",
        value_name = "NAMESPACE/NAME:PORT"
    )]
    ingress_firewall: Option<Firewall>,

    /// Ignore the annotation ssl-passthrough, as ingress-nginx does without --enable-ssl-passthrough
    #[arg(
        long,
        env = "SHARDWAY_INGRESS_IGNORE_PASSTHROUGH",
        default_value_t = false
    )]
    ingress_ignore_passthrough: bool,

    /// Answer exactly as ingress-nginx also where the defaults of Shardway differ, for example with 503 instead of 429
    #[arg(long, env = "SHARDWAY_INGRESS_EXACT", default_value_t = false)]
    ingress_exact: bool,

    /// Fields of the chart's value `ingress`, such as `classes`. They replace the flags with the same meaning
    #[arg(long, env = "SHARDWAY_INGRESS_VALUES", value_name = "JSON", value_parser = chart_values)]
    ingress_values: Option<Value>,
}

impl IngressFlags {
    pub(crate) fn is_enabled(&self) -> bool {
        self.ingress || self.as_given().chooses_classes()
    }

    /// `None` if no Ingress is served. The operator of `shardway up` serves all, unless the user has chosen classes.
    pub(crate) fn settings(&self, is_of_up: bool) -> Option<Settings> {
        let is_enabled = self.is_enabled();
        (is_enabled || is_of_up).then(|| Settings {
            is_local: !is_enabled,
            ..self.as_given()
        })
    }

    /// The IngressClasses with their own addresses.
    pub(crate) fn separate_classes(&self) -> Vec<String> {
        let classes = self.as_given().classes.into_iter();
        classes.map(|class| class.name).collect()
    }

    /// The default certificates of the shared address and of each class.
    pub(crate) fn default_certificates(&self) -> Vec<ObjectKey> {
        let settings = self.as_given();
        let classes = settings.classes.into_iter();
        classes
            .filter_map(|class| class.default_certificate)
            .chain(settings.default_certificate)
            .collect()
    }

    pub(crate) fn as_given(&self) -> Settings {
        let mut settings = Settings {
            gateway_class: self.ingress_gateway_class.clone(),
            adopted_classes: self.ingress_adopt.clone(),
            adopts_classless: self.ingress_without_class,
            writes_status: self.ingress_write_status,
            shared_hosts: self.ingress_shared_hosts,
            config_map: self.ingress_config_map.clone(),
            default_certificate: self.ingress_default_certificate.clone(),
            authorizers: self.ingress_authorizers.clone(),
            client_authorities: self.ingress_client_authorities.clone(),
            password_secrets: self.ingress_password_secrets.clone(),
            ignores_passthrough: self.ingress_ignore_passthrough,
            firewall: self.ingress_firewall.clone(),
            is_exact: self.ingress_exact,
            ..Settings::default()
        };
        if let Some(values) = &self.ingress_values {
            // The parser of the flag has applied them without an error.
            let _ = settings.apply_values(values);
        }
        settings
    }
}

fn chart_values(text: &str) -> Result<Value, String> {
    let values = serde_json::from_str(text).map_err(|error| error.to_string())?;
    Settings::default().apply_values(&values)?;
    Ok(values)
}

fn object(kind: Kind, text: &str) -> Result<ObjectKey, &'static str> {
    let parts = text
        .split_once('/')
        .filter(|(namespace, name)| is_dns_subdomain(namespace) && is_dns_subdomain(name));
    parts
        .map(|(namespace, name)| kind.object(namespace, name))
        .ok_or("write NAMESPACE/NAME")
}
