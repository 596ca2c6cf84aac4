//! The flags with which `check`, `migrate` and `up` take the chart's settings for Ingresses.

use std::path::PathBuf;

use anyhow::{Context, anyhow, bail, ensure};
use operator_ingress::Settings;
use serde_json::{Value, json};

use crate::helm_values::{merge, parameter, set, split};
use crate::input::parse_settings;
use crate::input::variables::{self, StandIns};
use crate::objects::list;
use crate::offline::ingress_settings;

#[derive(Debug, clap::Args)]
pub(crate) struct ChartFlags {
    /// Take the settings for Ingresses from a file with the values of Shardway's chart, such as the output of `survey`. Can be repeated
    #[arg(long, value_name = "FILE")]
    settings: Vec<PathBuf>,
    /// A setting for Ingresses, as for helm: ingress.exact=true. Can be repeated
    #[arg(long, value_name = "ingress.NAME=VALUE")]
    set: Vec<String>,
}

/// The values that these flags give.
pub(crate) struct ChartValues {
    /// `ingress`, which is valid. `None` without the flags.
    pub(crate) ingress: Option<Value>,
    /// The settings of `up`, with `ingress`.
    pub(crate) settings: Settings,
    /// `sharedAddress.className`.
    pub(crate) gateway_class: Option<String>,
}

impl ChartFlags {
    pub(crate) fn read(&self) -> anyhow::Result<ChartValues> {
        let values = self.values()?;
        if let Some(name) = variables::names(&values["ingress"]).first() {
            bail!("the settings for Ingresses have the variable ${{{name}}}; replace it");
        }
        ChartValues::new(&values)
    }

    /// Assumes a name for each variable, so the result must not reach a manifest.
    pub(crate) fn read_with_stand_ins(&self) -> anyhow::Result<ChartValues> {
        let mut values = self.values()?;
        StandIns::default().fill_names(&mut values);
        ChartValues::new(&values)
    }

    fn values(&self) -> anyhow::Result<Value> {
        let mut values = json!({});
        for path in &self.settings {
            let text = std::fs::File::open(path).and_then(api_yaml::read);
            let text = text.with_context(|| format!("read {}", path.display()))?;
            refuse_mistakes(&text).with_context(|| format!("read {}", path.display()))?;
            let own = parse_settings(&text);
            ensure!(
                own["ingress"].is_object(),
                "{} is not YAML with the field `ingress`; pass the values of Shardway's chart",
                path.display()
            );
            merge(&mut values, &own);
        }
        for entry in self.set.iter().flat_map(|text| split(text, ',')) {
            let parts = entry.split_once('=');
            let (path, text) = parts
                .filter(|(path, _)| path.starts_with("ingress."))
                .with_context(|| format!("--set {entry}: write ingress.NAME=VALUE"))?;
            set(&mut values, path, parameter(text)).map_err(|error| anyhow!(error))?;
        }
        Ok(values)
    }
}

impl ChartValues {
    fn new(values: &Value) -> anyhow::Result<Self> {
        let ingress = values.get("ingress").map(with_defaults);
        let mut settings = ingress_settings();
        if let Some(ingress) = &ingress {
            settings
                .apply_values(ingress)
                .map_err(|error| anyhow!(error))?;
        }
        let gateway_class = values["sharedAddress"]["className"].as_str();
        Ok(Self {
            ingress,
            settings,
            gateway_class: gateway_class.map(str::to_owned),
        })
    }
}

/// Fails for the first mistake in the YAML, with its line.
fn refuse_mistakes(text: &str) -> anyhow::Result<()> {
    let mut budget = api_yaml::Budget::default();
    for part in api_yaml::split(text) {
        let tree = api_yaml::Tree::parse(&part, api_yaml::Scalars::Typed, &mut budget)?;
        let (_, remarks) = tree.value()?;
        if let Some(remark) = remarks.first() {
            let field = Some(remark.field.as_str()).filter(|field| !field.is_empty());
            let field = field.map_or_else(String::new, |field| format!("{field}: "));
            bail!("line {}: {field}{}", remark.line, remark.message);
        }
        if let Some(error) = tree.rest {
            return Err(error.into());
        }
    }
    Ok(())
}

/// Adds what the templates of the chart add to `ingress`.
fn with_defaults(ingress: &Value) -> Value {
    let mut all = json!({"className": "shardway"});
    merge(&mut all, ingress);
    let adopts = list(&all["adopt"]).next().is_some() || all["withoutClass"] == true;
    if adopts && all["configMap"].as_str().is_none_or(str::is_empty) {
        all["configMap"] = "ingress-nginx/ingress-nginx-controller".into();
    }
    if !adopts && all["enabled"] != true {
        all["className"] = Value::Null;
    }
    all
}
