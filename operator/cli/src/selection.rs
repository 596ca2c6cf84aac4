//! Selects objects with the arguments of kubectl.

use anyhow::{Context, ensure};
use api::Kind;
use api::kind::StatusShape;
use serde_json::Value;

use crate::client::Client;
use crate::objects::{Id, kind, objects};

#[derive(Debug, clap::Args)]
pub(crate) struct Selection {
    /// KIND[,KIND] and names, or KIND/NAME for each object. The kind `all` means each kind with a status
    #[arg(required = true, value_name = "KIND [NAME]")]
    words: Vec<String>,
    /// Namespace [default: all; for `wait`: default]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// All namespaces
    #[arg(short = 'A', long)]
    all_namespaces: bool,
    /// Labels, separated by commas: KEY=VALUE, KEY!=VALUE, KEY or !KEY
    #[arg(short = 'l', long = "selector", value_name = "LABELS", value_delimiter = ',', value_parser = Requirement::parse)]
    pub(crate) labels: Vec<Requirement>,
}

/// A condition on one label.
#[derive(Debug, Clone)]
pub(crate) struct Requirement {
    key: String,
    value: Option<String>,
    is_negated: bool,
}

impl Selection {
    /// `None` for all namespaces. As in kubectl, `-A` overrides `-n`.
    pub(crate) fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref().filter(|_| !self.all_namespaces)
    }

    /// Selects the namespace `default`, unless the user has selected another one or all.
    pub(crate) fn or_default_namespace(&mut self) {
        self.namespace.get_or_insert("default".into());
    }

    /// Each kind with a name, or without one for all its objects.
    pub(crate) fn targets(&self) -> anyhow::Result<Vec<(Kind, Option<&str>)>> {
        let (first, names) = self.words.split_first().context("name a kind")?;
        if self.words.iter().any(|word| word.contains('/')) {
            return self
                .words
                .iter()
                .map(|word| {
                    let (kind_name, name) = word.split_once('/').context(
                        "write all objects as KIND/NAME, or none; use -n for the namespace",
                    )?;
                    Ok((kind(kind_name)?, Some(name)))
                })
                .collect();
        }
        let kinds: Vec<Kind> = match first.as_str() {
            "all" => Kind::ALL
                .iter()
                .copied()
                .filter(|kind| kind.is_read() && kind.info().status != StatusShape::None)
                .collect(),
            _ => first.split(',').map(kind).collect::<Result<_, _>>()?,
        };
        let names: Vec<Option<&str>> = match names {
            [] => vec![None],
            _ => names.iter().map(|name| Some(name.as_str())).collect(),
        };
        Ok(kinds
            .into_iter()
            .flat_map(|kind| names.iter().map(move |name| (kind, *name)))
            .collect())
    }

    /// The selected objects that exist, by kind.
    pub(crate) async fn existing(
        &self,
        client: &Client,
        with_metadata: bool,
    ) -> anyhow::Result<Vec<(Id, Value)>> {
        let targets = self.targets()?;
        let mut kinds = Vec::from_iter(targets.iter().map(|(kind, _)| *kind));
        kinds.sort();
        kinds.dedup();
        if let Some(cluster) = client.cluster().filter(|_| self.words[0] == "all") {
            kinds = cluster.installed(kinds).await?;
        }
        let all = objects(client, &kinds, with_metadata).await?.into_iter();
        Ok(all
            .filter(|((kind, namespace, name), object)| {
                (targets.contains(&(*kind, None)) || targets.contains(&(*kind, Some(name))))
                    && (namespace.is_empty()
                        || self.namespace().is_none_or(|wanted| wanted == namespace))
                    && self
                        .labels
                        .iter()
                        .all(|label| label.is_met(&object["metadata"]["labels"]))
            })
            .collect())
    }

    /// As [`Selection::existing`], but each name must exist.
    pub(crate) async fn find(
        &self,
        client: &Client,
        with_metadata: bool,
    ) -> anyhow::Result<Vec<(Id, Value)>> {
        let found = self.existing(client, with_metadata).await?;
        let place = self
            .namespace()
            .map(|name| format!(" in {name} namespace"))
            .unwrap_or_default();
        for (kind, name) in self.targets()? {
            let Some(name) = name else { continue };
            ensure!(
                found
                    .iter()
                    .any(|((of, _, other), _)| *of == kind && other == name),
                "{kind} {name} not found{place}"
            );
        }
        if found.is_empty() {
            eprintln!("No resources found{place}.");
        }
        Ok(found)
    }
}

impl Requirement {
    fn parse(text: &str) -> Result<Self, &'static str> {
        let (key, value) = text
            .split_once("==")
            .or(text.split_once('='))
            .map_or((text, None), |(key, value)| (key, Some(value)));
        let name = key.trim_matches(['!', ' ']);
        if name.is_empty() || name.contains([' ', '(', ')']) {
            return Err("use KEY=VALUE, KEY!=VALUE, KEY or !KEY");
        }
        Ok(Self {
            key: name.into(),
            value: value.map(|value| value.trim().into()),
            is_negated: key.contains('!'),
        })
    }

    fn is_met(&self, labels: &Value) -> bool {
        self.is_negated
            != labels
                .get(&self.key)
                .is_some_and(|found| self.value.as_ref().is_none_or(|value| found == value))
    }
}
