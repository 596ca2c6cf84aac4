//! Reads the annotations of an Ingress, and decides what the loss of one means.

use std::collections::BTreeMap;

use api::ObjectKey;
use api::ingress::{ANNOTATION_PREFIX as PREFIX, IGNORE_ANNOTATION as IGNORE};
use serde_json::Value;

use crate::catalogue::{self, Scope, Support};
use crate::finding::{Finding, Findings, Verdict};
use crate::ingress::Ingress;
use crate::values::{self, Parsed};

/// For the name of an annotation: the key of the ConfigMap that has its default, and the value.
pub(crate) type Defaults = BTreeMap<&'static str, (&'static str, String)>;

pub(crate) struct Annotations<'a> {
    ingress: &'a Ingress<'a>,
    own: BTreeMap<&'a str, &'a str>,
    defaults: &'a Defaults,
    findings: &'a mut Findings,
    /// What must answer 500 because of the losses so far.
    pub(crate) refused: Scope,
}

impl<'a> Annotations<'a> {
    /// Gives each annotation the finding that the catalogue has for it.
    pub(crate) fn new(
        ingress: &'a Ingress<'a>,
        defaults: &'a Defaults,
        findings: &'a mut Findings,
    ) -> Self {
        let mut annotations = Self {
            ingress,
            own: BTreeMap::new(),
            defaults,
            findings,
            refused: Scope::Nothing,
        };
        let all = &ingress.metadata["annotations"];
        let mut fields = ingress.metadata.as_object().into_iter().flatten();
        let is_misplaced = fields.any(|(name, value)| {
            let mut keys = value.as_object().into_iter().flat_map(|map| map.keys());
            name.starts_with(PREFIX)
                || (!["annotations", "labels"].contains(&name.as_str())
                    && keys.any(|key| key.starts_with(PREFIX)))
        });
        if is_misplaced || !(all.is_object() || all.is_null()) {
            let message = "write all annotations as a map below this field. The hosts answer 500";
            annotations.report("metadata.annotations", Verdict::Refused, message);
            annotations.refused = Scope::Host;
        }
        for (key, value) in all.as_object().into_iter().flatten() {
            match key.strip_prefix(PREFIX) {
                Some(name) => annotations.classify(name, value),
                None => annotations.note_other_tool(key),
            }
        }
        annotations
    }

    fn classify(&mut self, name: &'a str, value: &'a Value) {
        let Some((support, _, note)) = catalogue::find(name) else {
            if let Some(meant) = catalogue::similar_restriction(name) {
                return self.report(
                    name,
                    Verdict::Omitted,
                    &format!("it has no effect, as in ingress-nginx; did you mean {meant}?"),
                );
            }
            return self.report(
                name,
                Verdict::Ignored,
                "ingress-nginx 1.15 does not know it either",
            );
        };
        let text = match value {
            Value::Null => "",
            Value::String(text) => text.trim(),
            _ => return self.lose(name, "the value must be a string; put it in quotes"),
        };
        match support {
            _ if catalogue::is_behaviour_of_shards(name, text) => {
                self.report(name, Verdict::Equal, "shards do this by themselves");
            }
            Support::Missing
                if ["", "off"].contains(&text) || values::boolean(text) == Ok(false) =>
            {
                self.report(name, Verdict::Ignored, "it is switched off");
            }
            Support::Missing => self.lose(name, note),
            Support::Unneeded => self.report(name, Verdict::Ignored, note),
            Support::Changed => self.report(name, Verdict::Changed, note),
            Support::Equal => self.report(name, Verdict::Equal, note),
        }
        self.own.insert(name, text);
    }

    fn note_other_tool(&mut self, key: &str) {
        let proper = format!("{PREFIX}{}", key.rsplit('/').next().unwrap_or_default());
        if operator_objects::spec::Ingress::restricts_access(key)
            && self.ingress.metadata["annotations"].get(&proper).is_none()
        {
            return self.report(
                key,
                Verdict::Omitted,
                &format!("it has no effect, as in ingress-nginx; did you mean {proper}?"),
            );
        }
        let message = match key.split('/').next() {
            _ if [
                "cert-manager.io/issuer",
                "cert-manager.io/cluster-issuer",
                "kubernetes.io/tls-acme",
            ]
            .contains(&key) =>
            {
                "the Certificate is deleted with the Ingress; use --cascade=orphan, or move the annotation to the Gateway"
            }
            Some("external-dns.alpha.kubernetes.io") => {
                "it is not copied; let external-dns read routes, and move the annotation"
            }
            Some("ingress.kubernetes.io") => {
                let message = "it is not converted; if the controller has this --annotations-prefix, begin the key with `nginx.`";
                return self.report(key, Verdict::Ignored, message);
            }
            _ => return,
        };
        self.report(key, Verdict::Changed, message);
    }

    pub(crate) fn namespace(&self) -> &'a str {
        &self.ingress.key.namespace
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.own.get(name).is_some_and(|text| !text.is_empty())
    }

    /// The value of the annotation, or else its default. An invalid value is lost.
    pub(crate) fn value<T>(&mut self, name: &str, parse: impl Fn(&str) -> Parsed<T>) -> Option<T> {
        self.own_value(name, &parse)
            .or_else(|| self.default_value(name, &parse))
    }

    pub(crate) fn own_value<T>(
        &mut self,
        name: &str,
        parse: impl Fn(&str) -> Parsed<T>,
    ) -> Option<T> {
        debug_assert!(catalogue::find(name).is_some(), "{name}");
        let text = *self.own.get(name)?;
        // Charts render unset values as empty ones. But ingress-nginx denies all requests for an empty list of addresses.
        let has_alias = name == "allowlist-source-range" && self.has("whitelist-source-range");
        if text.is_empty() && (has_alias || !name.ends_with("-source-range")) {
            return None;
        }
        parse(text).inspect_err(|error| self.lose(name, error)).ok()
    }

    pub(crate) fn default_value<T>(
        &mut self,
        name: &str,
        parse: impl Fn(&str) -> Parsed<T>,
    ) -> Option<T> {
        let (key, text) = self.defaults.get(name)?;
        let lose = |error: &String| self.lose(name, &format!("{key} of the ConfigMap: {error}"));
        parse(text).inspect_err(lose).ok()
    }

    pub(crate) fn is_true(&mut self, name: &str) -> bool {
        self.value(name, values::boolean).unwrap_or(false)
    }

    /// Reports that an annotation, or a part of it, has no effect.
    pub(crate) fn lose(&mut self, name: &str, cause: &str) {
        self.refused = self
            .refused
            .max(lose(self.ingress, name, cause, self.findings));
    }

    pub(crate) fn report(&mut self, field: &str, verdict: Verdict, message: &str) {
        self.findings
            .insert(self.ingress.finding(field, verdict, message));
    }
}

/// Reports the loss of an annotation, and returns what must answer 500.
pub(crate) fn lose(
    ingress: &Ingress<'_>,
    name: &str,
    cause: &str,
    findings: &mut Findings,
) -> Scope {
    let scope = catalogue::find(name).map_or(Scope::Paths, |(_, scope, _)| scope);
    let (finding, refused) = finding_for_loss(&ingress.key, ingress.metadata, name, scope, cause);
    findings.insert(finding);
    refused
}

/// The finding for the loss of a setting that protects `scope`, and what must answer 500.
pub(crate) fn finding_for_loss(
    object: &ObjectKey,
    metadata: &Value,
    name: &str,
    scope: Scope,
    cause: &str,
) -> (Finding, Scope) {
    let finding = |verdict, message: &str| Finding::new(object, name, verdict, message);
    let mut accepted = metadata["annotations"][IGNORE]
        .as_str()
        .unwrap_or_default()
        .split(',');
    if accepted.any(|one| one.trim().trim_start_matches(PREFIX) == name) {
        return (
            finding(Verdict::Ignored, &format!("the loss is accepted: {cause}")),
            Scope::Nothing,
        );
    }
    let part = match scope {
        Scope::Nothing => return (finding(Verdict::Omitted, cause), scope),
        Scope::Paths => "paths",
        Scope::Host => "hosts",
    };
    let message = format!(
        "{cause}. The {part} answer 500; to accept the loss, add {name} to the annotation {IGNORE}"
    );
    (finding(Verdict::Refused, &message), scope)
}
