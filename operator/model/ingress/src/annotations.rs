//! Reads the annotations of an Ingress, and decides what the loss of one means.

use std::collections::BTreeMap;

use api::ingress::ANNOTATION_PREFIX as PREFIX;
use api_snapshot::Level;
use serde_json::Value;

use crate::Options;
use crate::catalogue::{self, Scope, Support};
use crate::config::{Config, Defaults};
use crate::finding::{Findings, Verdict, finding_for_loss};
use crate::firewall;
use crate::ingress::Ingress;
use crate::other_gateways::{is_for_other_gateway, names_restriction};
use crate::values::{self, Parsed};

pub(crate) const NEEDS_LEVEL: &str =
    "needs format level 4; ask the platform team to finish the upgrade";

pub(crate) struct Annotations<'a> {
    ingress: &'a Ingress<'a>,
    own: BTreeMap<&'a str, &'a str>,
    defaults: &'a Defaults,
    findings: &'a mut Findings,
    pub(crate) options: &'a Options,
    /// The status of its paths if they are refused.
    pub(crate) refusal_status: u32,
    /// What must answer 500 because of the losses so far.
    pub(crate) refused: Scope,
}

impl<'a> Annotations<'a> {
    /// Gives each annotation the finding that the catalogue has for it.
    pub(crate) fn new(
        ingress: &'a Ingress<'a>,
        config: &'a Config,
        options: &'a Options,
        findings: &'a mut Findings,
    ) -> Self {
        let mut annotations = Self {
            ingress,
            own: BTreeMap::new(),
            defaults: &config.defaults,
            findings,
            options,
            refusal_status: if options.mimics_nginx() { 503 } else { 500 },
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
        let all = all.as_object().into_iter().flatten();
        let own = all
            .clone()
            .filter_map(|(key, value)| Some((key.strip_prefix(PREFIX)?, value.as_str()?)));
        // The platform has forbidden it, so the owner of the Ingress cannot accept the loss.
        if let Some((name, cause)) = own
            .clone()
            .find_map(|(name, text)| Some((name, forbidden(name, text, config, options)?)))
        {
            annotations.refusal_status = if options.mimics_nginx() { 404 } else { 500 };
            let message = format!(
                "{cause}; remove it. No annotation has an effect, and the paths answer {}",
                annotations.refusal_status
            );
            annotations.report(name, Verdict::Refused, &message);
            // A canary must not take the paths of its main Ingress.
            annotations
                .own
                .extend(own.filter(|(name, _)| *name == "canary"));
            annotations.refused = annotations.refused.max(Scope::Paths);
            return annotations;
        }
        for (key, value) in all {
            match key.strip_prefix(PREFIX) {
                Some(name)
                    if name.ends_with("-snippet")
                        && config.forbids_snippets
                        && options.mimics_nginx() =>
                {
                    annotations.report(name, Verdict::Omitted, "it has no effect, as in ingress-nginx: the ConfigMap has allow-snippet-annotations: false");
                }
                Some(name) => annotations.classify(name, value),
                None => annotations.note_other_tool(key),
            }
        }
        annotations
    }

    fn classify(&mut self, name: &'a str, value: &'a Value) {
        let Some((support, _, note)) = catalogue::find(name) else {
            // A key of the ConfigMap is in the wrong place, not misspelt.
            let meant = catalogue::similar_restriction(name).filter(|_| !Config::reads(name));
            if let Some(meant) = meant {
                return self.report(
                    name,
                    Verdict::Omitted,
                    &format!("it has no effect, as in ingress-nginx; did you mean {meant}?"),
                );
            }
            if names_restriction(name) {
                return self.omit(name, "ingress-nginx 1.15 does not know it, but an earlier version may restrict requests with it");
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
            Support::Missing if is_off(text) => {
                self.report(name, Verdict::Ignored, "it is switched off");
            }
            Support::Missing if name.starts_with("proxy-ssl-") && !self.encrypts() => {
                self.report(
                    name,
                    Verdict::Ignored,
                    "as in ingress-nginx, it needs a backend-protocol with TLS",
                );
            }
            Support::Missing if is_proxy_ssl_detail(name) && !self.has_proxy_ssl_secret() => {
                self.report(
                    name,
                    Verdict::Ignored,
                    "as in ingress-nginx, it needs proxy-ssl-secret",
                );
            }
            Support::Missing if firewall::ANNOTATIONS.contains(&name) => {
                // Without a firewall, their verdict depends on their effect together.
                if self.options.firewall.is_some() {
                    self.report(name, Verdict::Changed, firewall::NOTE);
                }
            }
            Support::Missing => self.lose(name, note),
            Support::Unneeded => self.report(name, Verdict::Ignored, note),
            Support::Changed => {
                let exact = catalogue::exact_note(name).filter(|_| self.options.mimics_nginx());
                self.report(name, Verdict::Changed, exact.unwrap_or(note));
            }
            Support::Equal => self.report(name, Verdict::Equal, note),
        }
        self.own.insert(name, text);
    }

    fn encrypts(&self) -> bool {
        let protocol =
            self.ingress.metadata["annotations"][format!("{PREFIX}backend-protocol")].as_str();
        !matches!(
            &*protocol.unwrap_or_default().trim().to_ascii_uppercase(),
            "" | "HTTP" | "GRPC"
        )
    }

    fn has_proxy_ssl_secret(&self) -> bool {
        !self.ingress.metadata["annotations"][format!("{PREFIX}proxy-ssl-secret")].is_null()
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
                "`shardway migrate` copies it; let external-dns read routes before you delete the Ingress"
            }
            Some("ingress.kubernetes.io")
                if !names_restriction(key)
                    || self.ingress.metadata["annotations"].get(&proper).is_some() =>
            {
                let message = "it is not converted; if the controller has this --annotations-prefix, begin the key with `nginx.`";
                return self.report(key, Verdict::Ignored, message);
            }
            _ if is_for_other_gateway(key) => {
                return self.omit(key, "it is for another controller, and has no effect; replace what it does, above all a restriction");
            }
            _ => return,
        };
        self.report(key, Verdict::Changed, message);
    }

    /// Reports a loss for which no path is refused. Its owner can accept it.
    pub(crate) fn omit(&mut self, name: &str, cause: &str) {
        let Ingress { key, metadata, .. } = self.ingress;
        let (finding, _) = finding_for_loss(key, metadata, name, (Scope::Nothing, 500), cause);
        self.findings.insert(finding);
    }

    pub(crate) fn namespace(&self) -> &'a str {
        &self.ingress.key.namespace
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.own.get(name).is_some_and(|text| !text.is_empty())
    }

    pub(crate) fn is_switched_on(&self, name: &str) -> bool {
        self.own.get(name).is_some_and(|text| !is_off(text))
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

    /// As [`Annotations::value`], for an annotation that only format level 4 can express.
    pub(crate) fn value_with_actions<T>(
        &mut self,
        name: &str,
        parse: impl Fn(&str) -> Parsed<T>,
    ) -> Option<T> {
        let value = self.value(name, parse)?;
        self.require_actions(name).then_some(value)
    }

    /// Loses the annotation below format level 4. Returns whether it applies.
    pub(crate) fn require_actions(&mut self, name: &str) -> bool {
        if self.options.level < Level::ACTIONS {
            self.lose(name, &format!("it {NEEDS_LEVEL}"));
        }
        self.options.level >= Level::ACTIONS
    }

    pub(crate) fn is_true(&mut self, name: &str) -> bool {
        self.value(name, values::boolean).unwrap_or(false)
    }

    /// Reports that an annotation, or a part of it, has no effect.
    pub(crate) fn lose(&mut self, name: &str, cause: &str) {
        let scope = catalogue::scope(name);
        let status = if scope == Scope::Paths {
            self.refusal_status
        } else {
            500
        };
        let (finding, refused) = finding_for_loss(
            &self.ingress.key,
            self.ingress.metadata,
            name,
            (scope, status),
            cause,
        );
        self.findings.insert(finding);
        self.refused = self.refused.max(refused);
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
    let scope = (catalogue::scope(name), 500);
    let (finding, refused) = finding_for_loss(&ingress.key, ingress.metadata, name, scope, cause);
    findings.insert(finding);
    refused
}

/// Whether an annotation tunes TLS to backends, and does not ask for its verification.
fn is_proxy_ssl_detail(name: &str) -> bool {
    name.starts_with("proxy-ssl-") && catalogue::scope(name) == Scope::Nothing
}

fn is_off(text: &str) -> bool {
    ["", "off"].contains(&text) || values::boolean(text) == Ok(false)
}

/// Why ingress-nginx skips the whole Ingress that has this annotation.
fn forbidden(name: &str, text: &str, config: &Config, options: &Options) -> Option<String> {
    if let Some(word) = config
        .forbidden_words
        .iter()
        .find(|word| text.contains(*word))
    {
        return Some(format!(
            "annotation-value-word-blocklist of the ConfigMap forbids {word:?}"
        ));
    }
    let is_too_risky = config.forbids_snippets && !config.accepts_critical_risk;
    (name.ends_with("-snippet") && is_too_risky && options.mimics_nginx()).then(|| {
        "allow-snippet-annotations and annotations-risk-level of the ConfigMap forbid snippets"
            .into()
    })
}
