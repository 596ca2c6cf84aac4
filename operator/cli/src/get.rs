//! `get`: objects with their statuses.

mod jsonpath;
mod tables;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context;
use serde_json::{Value, json};

use crate::client::Client;
use crate::objects::Id;
use crate::selection::Selection;
use crate::terminal::print;

/// Time between two lists for `--watch`. The admin API has no watches.
const WATCH_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(crate) struct Get {
    #[command(flatten)]
    selection: Selection,
    /// Output format: wide, name, yaml, json or jsonpath=TEMPLATE
    #[arg(short, long, value_name = "FORMAT", value_parser = Output::parse)]
    output: Option<Output>,
    /// Then print the objects that change; checks each second
    #[arg(short, long)]
    watch: bool,
}

#[derive(Debug, Clone)]
enum Output {
    Wide,
    Name,
    Yaml,
    Json,
    JsonPath(String),
}

impl Output {
    fn parse(text: &str) -> anyhow::Result<Self> {
        Ok(match text {
            "wide" => Self::Wide,
            "name" => Self::Name,
            "yaml" => Self::Yaml,
            "json" => Self::Json,
            _ => Self::JsonPath(
                text.strip_prefix("jsonpath=")
                    .context("use wide, name, yaml, json or jsonpath=TEMPLATE")?
                    .into(),
            ),
        })
    }
}

impl Get {
    pub(crate) async fn run(&self, client: &Client) -> anyhow::Result<()> {
        let with_metadata = matches!(
            self.output,
            Some(Output::Yaml | Output::Json | Output::JsonPath(_))
        );
        let mut current = self.selection.find(client, with_metadata).await?;
        let mut text = self.render(&current)?;
        while print(&text) && self.watch {
            tokio::time::sleep(WATCH_PAUSE).await;
            let mut before = BTreeMap::from_iter(current);
            current = self.selection.existing(client, with_metadata).await?;
            let changed = Vec::from_iter(
                current
                    .iter()
                    .filter(|(id, object)| before.remove(id).as_ref() != Some(object))
                    .cloned(),
            );
            for (kind, namespace, name) in before.keys() {
                eprintln!("{} was removed", kind.object(namespace, name));
            }
            text = match self.output {
                _ if changed.is_empty() => String::new(),
                Some(Output::Yaml) => format!("---\n{}", self.render(&changed)?),
                _ => self.render(&changed)?,
            };
        }
        Ok(())
    }

    fn render(&self, found: &[(Id, Value)]) -> anyhow::Result<String> {
        Ok(match &self.output {
            Some(Output::Json) => format!("{:#}\n", self.document(found)?),
            Some(Output::Yaml) => serde_saphyr::to_string(&self.document(found)?)?,
            Some(Output::JsonPath(template)) => jsonpath::render(template, &self.document(found)?)?,
            Some(Output::Name) => found
                .iter()
                .map(|((kind, _, name), _)| format!("{}/{name}\n", kind.name().to_lowercase()))
                .collect(),
            Some(Output::Wide) | None => {
                let tables = found
                    .chunk_by(|((a, ..), _), ((b, ..), _)| a == b)
                    .map(|of_kind| {
                        let ((kind, ..), _) = of_kind[0];
                        (
                            kind,
                            tables::table(kind, &values(of_kind), self.output.is_some()),
                        )
                    });
                match &Vec::from_iter(tables)[..] {
                    [(_, only)] if self.selection.targets()?.len() == 1 => only.clone(),
                    several => Vec::from_iter(
                        several
                            .iter()
                            .map(|(kind, table)| format!("{kind}\n{table}")),
                    )
                    .join("\n"),
                }
            }
        })
    }

    /// As in kubectl, the result is a List unless the user has named one object.
    fn document(&self, found: &[(Id, Value)]) -> anyhow::Result<Value> {
        Ok(match (&self.selection.targets()?[..], found) {
            ([(_, Some(_))], [(_, object)]) => object.clone(),
            _ => json!({"apiVersion": "v1", "kind": "List", "items": values(found)}),
        })
    }
}

fn values(found: &[(Id, Value)]) -> Vec<&Value> {
    found.iter().map(|(_, object)| object).collect()
}
