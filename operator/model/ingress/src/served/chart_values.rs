//! Reads the settings in their spelling in the chart, which the operator and all commands accept.

use std::collections::BTreeSet;

use api::{Kind, ObjectKey};
use operator_objects::manifest::is_dns_subdomain;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::settings::{ClassSettings, Settings};

/// Entries of `ingress.classes`. Each has a load balancer.
const CLASSES_MAX: usize = 32;
/// The name is a part of the names of Gateways.
const CLASS_BYTES_MAX: usize = 32;

/// An entry of `ingress.classes`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Class {
    name: String,
    /// It has no default, because a forgotten ConfigMap would lose its restrictions.
    config_map: String,
    #[serde(default)]
    aliases: Vec<String>,
    #[serde(default)]
    without_class: bool,
    #[serde(default)]
    write_status: bool,
    #[serde(default)]
    default_certificate: String,
    #[serde(default)]
    ignore_passthrough: bool,
    // Only the chart reads the remaining fields.
    #[serde(rename = "pool")]
    _pool: Option<IgnoredAny>,
    #[serde(rename = "service")]
    _service: Option<IgnoredAny>,
    #[serde(rename = "proxyProtocol")]
    _proxy_protocol: Option<IgnoredAny>,
}

impl Settings {
    /// Applies the fields of the chart's value `ingress`. Other settings stay as they are.
    ///
    /// # Errors
    /// The first invalid field, with the fix.
    pub fn apply_values(&mut self, values: &Value) -> Result<(), String> {
        let fields = values.as_object().ok_or("ingress: write a map")?;
        for (name, value) in fields.iter().filter(|(_, value)| !value.is_null()) {
            self.set(name, value)
                .map_err(|error| format!("ingress.{name}: {error}"))?;
        }
        self.is_local &= !self.chooses_classes();
        Ok(())
    }

    fn set(&mut self, name: &str, value: &Value) -> Result<(), String> {
        match name {
            // Only the chart reads it.
            "enabled" => {}
            "className" => self.own_class = Some(read(value)?),
            "adopt" => self.adopted_classes = read(value)?,
            "withoutClass" => self.adopts_classless = read(value)?,
            "writeStatus" => self.writes_status = read(value)?,
            "sharedHosts" => self.shared_hosts = read(value)?,
            "oneAddress" => self.wants_one_address = read(value)?,
            "ignorePassthrough" => self.ignores_passthrough = read(value)?,
            "exact" => self.is_exact = read(value)?,
            "configMap" => self.config_map = optional(Kind::ConfigMap, read(value)?)?,
            "defaultCertificate" => {
                self.default_certificate = optional(Kind::Secret, read(value)?)?;
            }
            "authorizers" => self.authorizers = objects(Kind::Service, value)?,
            "clientAuthorities" => self.client_authorities = objects(Kind::Secret, value)?,
            "passwordSecrets" => self.password_secrets = objects(Kind::Secret, value)?,
            "firewall" => {
                let text = Some(read::<&str>(value)?).filter(|text| !text.is_empty());
                self.firewall = text.map(str::parse).transpose()?;
            }
            "classes" => self.classes = classes(read(value)?)?,
            _ => return Err("the chart has no such value; see its README".into()),
        }
        Ok(())
    }
}

/// A valid `name` of an entry of `ingress.classes`, for an IngressClass with any name.
pub fn class_name_for(class: &str) -> String {
    let label = class
        .to_ascii_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    operator_index::host_names::shortened(label.trim_matches('-'), CLASS_BYTES_MAX)
}

fn classes(entries: Vec<Class>) -> Result<Vec<ClassSettings>, String> {
    if entries.len() > CLASSES_MAX {
        return Err(format!("write at most {CLASSES_MAX} entries"));
    }
    let all: Vec<_> = entries.into_iter().map(class).collect::<Result<_, _>>()?;
    let mut seen = BTreeSet::new();
    for name in all.iter().flat_map(ClassSettings::names) {
        if !seen.insert(name) {
            return Err(format!("the class {name:?} is listed twice; keep one"));
        }
    }
    if all.iter().filter(|class| class.adopts_classless).count() > 1 {
        return Err("several entries have withoutClass; keep one".into());
    }
    Ok(all)
}

fn class(entry: Class) -> Result<ClassSettings, String> {
    let name = entry.name;
    if name.is_empty() || class_name_for(&name) != name {
        return Err(format!(
            "the name {name:?} must have at most {CLASS_BYTES_MAX} lower-case letters, digits and dashes; list other spellings in aliases"
        ));
    }
    if entry.config_map.is_empty() {
        return Err(format!("{name}: configMap: write NAMESPACE/NAME, or none"));
    }
    let field = |field: &str, kind, text: &str| {
        optional(kind, text).map_err(|error| format!("{name}: {field}: {error}"))
    };
    Ok(ClassSettings {
        config_map: field("configMap", Kind::ConfigMap, &entry.config_map)?,
        default_certificate: field(
            "defaultCertificate",
            Kind::Secret,
            &entry.default_certificate,
        )?,
        aliases: entry.aliases,
        adopts_classless: entry.without_class,
        writes_status: entry.write_status,
        ignores_passthrough: entry.ignore_passthrough,
        name,
    })
}

fn read<'v, T: Deserialize<'v>>(value: &'v Value) -> Result<T, String> {
    T::deserialize(value).map_err(|error| error.to_string())
}

fn optional(kind: Kind, text: &str) -> Result<Option<ObjectKey>, String> {
    let is_set = !matches!(text, "" | "none");
    is_set.then(|| object(kind, text)).transpose()
}

fn objects(kind: Kind, value: &Value) -> Result<Vec<ObjectKey>, String> {
    let texts: Vec<&str> = read(value)?;
    texts.into_iter().map(|text| object(kind, text)).collect()
}

fn object(kind: Kind, text: &str) -> Result<ObjectKey, String> {
    match text.split_once('/') {
        Some((namespace, name)) if is_dns_subdomain(namespace) && is_dns_subdomain(name) => {
            Ok(kind.object(namespace, name))
        }
        _ => Err(format!("write NAMESPACE/NAME instead of {text:?}")),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use serde_json::json;

    use super::*;

    fn settings(values: &Value) -> Result<Settings, String> {
        let mut settings = Settings::local();
        settings.apply_values(values).map(|()| settings)
    }

    #[test]
    fn a_class_has_only_its_own_config_map_and_certificate() {
        let class = json!({"name": "internal", "configMap": "none", "pool": "private"});
        let values = json!({"configMap": "a/b", "defaultCertificate": "a/c", "classes": [class]});
        let all = settings(&values).unwrap();
        let own = all.of_class(all.separate_class(Some("internal")).unwrap());
        assert_eq!(own.gateway_class, "shardway-shared-internal");
        assert_eq!((own.config_map, own.default_certificate), (None, None));
        assert!(!all.is_local && all.separate_class(None).is_none());
    }

    #[test]
    fn a_mistake_names_its_field() {
        let class = |name: &str| json!({"name": name, "configMap": "none", "withoutClass": true});
        for (values, expected) in [
            (json!({"exat": true}), "ingress.exat: the chart has no such"),
            (json!({"exact": "yes"}), "ingress.exact: invalid type"),
            (json!({"authorizers": ["auth"]}), "NAMESPACE/NAME"),
            (json!({"classes": [{"name": "a"}]}), "configMap"),
            (json!({"classes": [class("a.b")]}), "aliases"),
            (json!({"classes": [class("a"), class("a")]}), "listed twice"),
            (json!({"classes": [class("a"), class("b")]}), "withoutClass"),
        ] {
            let error = settings(&values).unwrap_err();
            assert!(error.contains(expected), "{values}: {error}");
        }
    }

    #[test]
    fn only_adopted_classes_on_the_shared_address_count_as_merged() {
        let merged = |values: Value| settings(&values).unwrap().merged_classes().join(" ");
        assert_eq!(merged(json!({"adopt": ["b", "a"]})), "a b");
        assert_eq!(merged(json!({"adopt": ["a", "b"], "oneAddress": true})), "");
        let classes = json!([{"name": "b", "configMap": "none"}]);
        assert_eq!(merged(json!({"adopt": ["a", "b"], "classes": classes})), "");
    }
}
