//! The class that `migrate` converts, and what its Ingresses get from their controller. [pure]

use std::collections::BTreeSet;

use anyhow::anyhow;
use api::{Kind, ObjectKey};
use operator_ingress::{Options, is_ingress};
use operator_objects::Document;
use operator_objects::spec::Ingress;

use crate::chart_flags::ChartValues;
use crate::nginx::{Controller, Release, address_limits};

/// A namespace and a name.
pub(super) type NamespacedName = (String, String);

/// The class that is converted without `--ingress-class`.
pub(super) const DEFAULT_CLASS: &str = "nginx";

/// The default certificate that the chart creates for `ingress.exact`, in the usual installation.
const SELF_SIGNED: (&str, &str) = ("shardway-system", "shardway-self-signed");

/// What the flags and the values of the chart say about one class.
pub(super) struct Choice {
    /// The class, and the other ones on its own address.
    pub(super) classes: Vec<String>,
    pub(super) takes_classless: bool,
    /// The value of `--ingress-class` that selects the Ingresses without a class.
    pub(super) class_of_classless: String,
    /// The classes to which the values give their own addresses.
    separate_classes: Vec<String>,
    pub(super) config_map: Option<NamespacedName>,
    /// Whether the user has said that there is none.
    pub(super) needs_no_config_map: bool,
    pub(super) options: Options,
}

impl Choice {
    pub(super) fn new(values: &ChartValues, class: &str) -> Self {
        let mut all = values.settings.clone();
        if let Some(name) = &values.gateway_class {
            all.gateway_class.clone_from(name);
        }
        let separate = all.separate_class(Some(class));
        let own = separate.map_or_else(|| all.clone(), |class| all.of_class(class));
        let names = |key: &ObjectKey| (key.namespace.to_string(), key.name.to_string());
        let has_self_signed = values
            .ingress
            .as_ref()
            .is_some_and(|all| all["exact"] == true);
        let self_signed =
            has_self_signed.then(|| (SELF_SIGNED.0.to_owned(), SELF_SIGNED.1.to_owned()));
        Self {
            classes: match separate {
                Some(separate) => separate.names().map(str::to_owned).collect(),
                None => vec![class.to_owned()],
            },
            takes_classless: all.separate_class(None) == separate,
            class_of_classless: all
                .separate_class(None)
                .map_or(DEFAULT_CLASS, |class| &class.name)
                .to_owned(),
            separate_classes: all.classes.iter().map(|class| class.name.clone()).collect(),
            config_map: own.config_map.as_ref().map(names),
            needs_no_config_map: separate.is_some() && own.config_map.is_none(),
            options: Options {
                separate_class: separate.map(|class| class.name.clone()),
                default_certificate: own.default_certificate.as_ref().map(names).or(self_signed),
                gateway_class: own.gateway_class,
                shared_hosts: own.shared_hosts,
                ignores_passthrough: own.ignores_passthrough,
                is_exact: own.is_exact,
                // Only `up` and `check` read the variable for the firewall.
                firewall: own.firewall.filter(|_| {
                    values
                        .ingress
                        .as_ref()
                        .is_some_and(|all| !all["firewall"].is_null())
                }),
                ..Options::default()
            },
        }
    }

    /// Whether an Ingress is converted.
    pub(super) fn has(&self, ingress: &Document) -> bool {
        let class = Ingress::class_of(&ingress.object);
        class.map_or(self.takes_classless, |name| {
            self.classes.iter().any(|own| own == name)
        })
    }

    /// Adds the objects that the Helm values of the class's controller stand for, and finds its
    /// ConfigMap. Returns notes about the clients of its address.
    ///
    /// # Errors
    /// If the values of a release are not known, unless the user has chosen the ConfigMap.
    pub(super) fn complete(
        &mut self,
        releases: &[Release],
        documents: &mut Vec<Document>,
    ) -> anyhow::Result<Vec<String>> {
        let is_chosen = self.config_map.is_some() || self.needs_no_config_map;
        let written: BTreeSet<ObjectKey> = documents.iter().map(Document::key).collect();
        for release in releases {
            let made = match release.documents() {
                Ok(made) => made,
                Err(_) if is_chosen => continue,
                Err(error) => {
                    return Err(anyhow!(
                        "{error}; its settings can contain restrictions, so add the missing part, or pass --config-map or --no-config-map"
                    ));
                }
            };
            let has_chosen = made.iter().any(|map| self.is_config_map(map));
            let is_own = releases.len() == 1 || self.controller_in(&made).is_some();
            if has_chosen || is_own && !self.needs_no_config_map {
                documents.extend(made.into_iter().filter(|own| !written.contains(&own.key())));
            }
        }
        if !is_chosen {
            let named = self
                .controller_in(documents)
                .and_then(|own| own.config_map());
            let found = named.filter(|key| documents.iter().any(|map| map.key() == *key));
            self.config_map = found.map(|key| (key.namespace.to_string(), key.name.to_string()));
        }
        Ok(self.address_notes(documents))
    }

    fn is_config_map(&self, map: &Document) -> bool {
        let wanted = self.config_map.as_ref();
        wanted.is_some_and(|(namespace, name)| map.key() == Kind::ConfigMap.object(namespace, name))
    }

    /// The only controller of the class. The flag `--ingress-class` often keeps its default, so it
    /// counts only for a controller without an IngressClass.
    fn controller_in<'a>(&self, documents: &'a [Document]) -> Option<Controller<'a>> {
        let is_wanted = |name: &str| self.classes.iter().any(|own| own == name);
        let mut all = Controller::all_in(documents);
        all.retain(|controller| {
            let mut classes = documents
                .iter()
                .filter(|class| controller.serves(class))
                .peekable();
            match classes.peek() {
                Some(_) => classes.any(|class| is_wanted(&class.name)),
                None => is_wanted(controller.annotation_class()),
            }
        });
        all.pop().filter(|_| all.is_empty())
    }

    fn address_notes(&self, documents: &[Document]) -> Vec<String> {
        if self.options.separate_class.is_some() {
            return Vec::new();
        }
        let fix = if self.separate_classes.is_empty() {
            "pass the values of `shardway survey` with --settings".to_owned()
        } else {
            format!(
                "add the class to ingress.classes, or pass --ingress-class with one of: {}",
                self.separate_classes.join(", ")
            )
        };
        let gateway_class = &self.options.gateway_class;
        let mut notes: Vec<String> = documents
            .iter()
            .map(|service| (service.key(), address_limits(service).join(", ")))
            .filter(|(_, limits)| !limits.is_empty())
            .map(|(key, limits)| {
                format!(
                    "{key} has {limits}, which the address of {gateway_class} must have too; {fix}"
                )
            })
            .collect();
        // The input can lack the other classes, as with -n.
        let has_others = self.classes != [DEFAULT_CLASS]
            || documents
                .iter()
                .any(|own| is_ingress(own) && !self.has(own));
        if has_others && gateway_class == api::ingress::GATEWAY_CLASS {
            notes.push(format!(
                "all Gateways of {gateway_class} have one address; if the class {} has other clients than the remaining ones, {fix}",
                self.classes.join(", ")
            ));
        }
        notes
    }
}
