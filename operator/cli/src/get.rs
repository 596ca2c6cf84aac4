//! `get`: objects with their statuses.

mod columns;
mod context;
mod dot;
mod order;
mod tables;

use anyhow::bail;
use api::Kind;
use api::kind::StatusShape;
use serde_json::Value;

use self::columns::Columns;
pub(crate) use self::context::Context;
use crate::client::Client;
use crate::jsonpath::{self, Path};
use crate::links::Related;
use crate::output;
use crate::query::{Detail, Id, Objects, Resource};
use crate::selection::{Selection, Targets};
use crate::store::{Follower, Store, try_add_ingress_statuses};
use crate::terminal::{line, one_line, print, report};

#[derive(Debug, clap::Args)]
pub(crate) struct Get {
    #[command(flatten)]
    selection: Selection,
    /// Output format: wide, name, yaml, json, graph (DOT), jsonpath=TEMPLATE or custom-columns=HEADING:PATH,...
    #[arg(short, long, value_name = "FORMAT", value_parser = Output::parse)]
    output: Option<Output>,
    /// After listing, print the objects that change
    #[arg(short, long)]
    pub(crate) watch: bool,
    /// Omit the headings of tables
    #[arg(long)]
    no_headers: bool,
    /// Add a column with all labels
    #[arg(long)]
    show_labels: bool,
    /// Add a column for each of these labels, separated by commas
    #[arg(short = 'L', long, value_name = "KEYS", value_delimiter = ',')]
    label_columns: Vec<String>,
    /// Sort by a field, for example .metadata.creationTimestamp
    #[arg(long, value_name = "PATH", value_parser = Path::parse)]
    sort_by: Option<Path>,
}

#[derive(Debug, Clone)]
enum Output {
    Wide,
    Name,
    Yaml,
    Json,
    Graph,
    JsonPath(String),
    Columns(Columns),
}

impl Output {
    fn parse(text: &str) -> anyhow::Result<Self> {
        Ok(match (text, text.split_once('=')) {
            ("wide", _) => Self::Wide,
            ("name", _) => Self::Name,
            ("yaml", _) => Self::Yaml,
            ("json", _) => Self::Json,
            ("graph", _) => Self::Graph,
            (_, Some(("jsonpath", template))) => Self::JsonPath(template.into()),
            (_, Some(("custom-columns", columns))) => Self::Columns(Columns::parse(columns)?),
            _ => bail!(
                "use wide, name, yaml, json, graph, jsonpath=TEMPLATE or custom-columns=HEADING:PATH,..."
            ),
        })
    }
}

impl Get {
    pub(crate) async fn run(&self, client: &Client) -> anyhow::Result<()> {
        let (targets, store) = (self.selection.targets()?, Store::new(client));
        let mut found = targets
            .find(&store, |resource| self.detail(resource))
            .await?;
        try_add_ingress_statuses(client, &mut found.objects).await;
        let mut text = self
            .render(&store, &targets, &found.objects, self.no_headers)
            .await?;
        if !print(&text) || !self.watch {
            return Ok(());
        }
        let (mut follower, mut no_headers) = (Follower::new(client, found), self.no_headers);
        loop {
            no_headers |= !text.is_empty();
            let mut changed = Objects::new();
            for id in follower
                .next()
                .await?
                .into_iter()
                .filter(|id| targets.includes(id))
            {
                match follower.objects.get(&id) {
                    Some(object) => drop(changed.insert(id, object.clone())),
                    None => report(&format!("{} was removed\n", one_line(&id.to_string()))),
                }
            }
            if changed.is_empty() {
                continue;
            }
            try_add_ingress_statuses(client, &mut changed).await;
            text = self
                .render(&Store::new(client), &targets, &changed, no_headers)
                .await?;
            let separator = if matches!(self.output, Some(Output::Yaml)) {
                "---\n"
            } else {
                ""
            };
            if !print(&format!("{separator}{text}")) {
                return Ok(());
            }
        }
    }

    fn detail(&self, resource: Resource) -> Detail {
        let has_columns = resource.info().status != StatusShape::None
            || [
                Kind::Service.into(),
                Kind::ShardPool.into(),
                Resource::Event,
            ]
            .contains(&resource);
        match self.output {
            _ if self.sort_by.is_some() => Detail::Everything,
            Some(Output::Yaml | Output::Json | Output::JsonPath(_) | Output::Columns(_)) => {
                Detail::Everything
            }
            // With `--watch`, a change of the spec or the status prints the object again.
            _ if self.watch => Detail::Status,
            Some(Output::Wide | Output::Graph) | None if has_columns => Detail::Status,
            Some(Output::Name | Output::Wide | Output::Graph) | None => Detail::Metadata,
        }
    }

    async fn render(
        &self,
        store: &Store<'_>,
        targets: &Targets,
        objects: &Objects,
        no_headers: bool,
    ) -> anyhow::Result<String> {
        let mut rows = order::sorted(objects, self.sort_by.as_ref())?;
        let document = || targets.document(rows.iter().map(|(_, object)| *object).collect());
        Ok(match &self.output {
            Some(Output::Json) => format!("{:#}\n", document()),
            Some(Output::Yaml) => output::yaml(&document())?,
            Some(Output::JsonPath(template)) => jsonpath::render(template, &document())?,
            Some(Output::Name) => rows
                .iter()
                .map(|(id, _)| format!("{}\n", one_line(&tables::short_name(id))))
                .collect(),
            Some(Output::Columns(columns)) => {
                columns.table(&rows).text(no_headers || rows.is_empty())
            }
            Some(Output::Graph) => {
                let mut related = Box::pin(Related::read(store, objects)).await?;
                related.add_gateways(store, objects).await?;
                related
                    .notes
                    .iter()
                    .for_each(|note| report(&line("note:", note)));
                dot::graph(objects.keys().map(Id::key), &related.graph)
            }
            Some(Output::Wide) | None => {
                let mut context = Box::pin(Context::read(store, objects)).await?;
                context.count_routes(store.client, objects).await;
                context.read_versions(store.client, objects).await;
                context.read_findings(store.client, objects).await;
                rows.sort_by_key(|(id, _)| id.resource);
                if store.client.cluster().is_none()
                    && rows.iter().any(|(id, _)| id.is(Kind::ShardPool))
                {
                    report(&line(
                        "note:",
                        "a ShardPool in a folder has no status; `shardway placement` shows its shards and its load",
                    ));
                }
                let tables = rows
                    .chunk_by(|(a, _), (b, _)| a.resource == b.resource)
                    .map(|of_kind| {
                        let text = self.table(of_kind, &context).text(no_headers);
                        match targets.are_of_one_kind() {
                            true => text,
                            false => format!("{}\n{text}", of_kind[0].0.resource),
                        }
                    });
                Vec::from_iter(tables).join("\n")
            }
        })
    }

    fn table(&self, of_kind: &[(&Id, &Value)], context: &Context) -> crate::table::Table {
        let mut table = tables::table(of_kind, context, self.output.is_some());
        for key in &self.label_columns {
            columns::add_label(&mut table, of_kind, key);
        }
        if self.show_labels {
            columns::add_labels(&mut table, of_kind);
        }
        table
    }
}
