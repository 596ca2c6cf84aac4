//! `get`: objects with their statuses.

mod context;
mod jsonpath;
mod tables;

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value, json};

pub(crate) use self::context::Context;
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
    /// After listing, print the objects that change; checks each second
    #[arg(short, long)]
    watch: bool,
    /// Omit the headings of tables
    #[arg(long)]
    no_headers: bool,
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
        let mut text = self.render(client, &current, self.no_headers).await?;
        let mut no_headers = self.no_headers;
        while print(&text) && self.watch {
            no_headers |= !text.is_empty();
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
                Some(Output::Yaml) => {
                    format!("---\n{}", self.render(client, &changed, no_headers).await?)
                }
                _ => self.render(client, &changed, no_headers).await?,
            };
        }
        Ok(())
    }

    async fn render(
        &self,
        client: &Client,
        found: &[(Id, Value)],
        no_headers: bool,
    ) -> anyhow::Result<String> {
        Ok(match &self.output {
            Some(Output::Json) => format!("{:#}\n", self.document(found)?),
            Some(Output::Yaml) => serde_saphyr::to_string(&self.document(found)?)?,
            Some(Output::JsonPath(template)) => jsonpath::render(template, &self.document(found)?)?,
            Some(Output::Name) => found
                .iter()
                .map(|((kind, _, name), _)| format!("{}/{name}\n", kind.name().to_lowercase()))
                .collect(),
            Some(Output::Wide) | None => {
                let context = Context::read(client, found).await?;
                let targets = self.selection.targets()?;
                let is_one_kind = targets.iter().all(|(kind, _)| *kind == targets[0].0);
                let tables = found
                    .chunk_by(|((a, ..), _), ((b, ..), _)| a == b)
                    .map(|of_kind| {
                        let ((kind, ..), _) = of_kind[0];
                        let table =
                            tables::table(kind, &values(of_kind), &context, self.output.is_some());
                        let rows: String = table
                            .split_inclusive('\n')
                            .skip(no_headers.into())
                            .collect();
                        if is_one_kind {
                            rows
                        } else {
                            format!("{kind}\n{rows}")
                        }
                    });
                Vec::from_iter(tables).join("\n")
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
