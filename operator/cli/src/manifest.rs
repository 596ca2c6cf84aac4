//! `manifest`: an object as it was served at a revision.

use anyhow::Context;
use api::Kind;
use serde_json::Value;

use crate::client::Client;
use crate::output::{Output, yaml};
use crate::terminal::print;

const NOTE: &str = "# It has the defaults of the schema. Except in an Ingress, it lacks the annotations of other controllers.\n";

#[derive(Debug, clap::Args)]
pub(crate) struct Manifest {
    /// The object, such as gateway/web
    #[arg(value_name = "KIND/NAME")]
    object: String,
    /// The revision [default: the newest]
    revision: Option<u64>,
    /// Namespace
    #[arg(short, long, value_name = "NAMESPACE", default_value = "default")]
    namespace: String,
    #[command(flatten)]
    output: Output,
}

impl Manifest {
    pub(crate) async fn run(&self, client: &Client) -> anyhow::Result<()> {
        let (kind, name) = self
            .object
            .split_once('/')
            .context("write the object as KIND/NAME, such as gateway/web")?;
        let kind = Kind::by_any_name(kind).with_context(|| format!("unknown kind {kind:?}"))?;
        let is_name = |text: &&str| {
            !text.is_empty()
                && text
                    .bytes()
                    .all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(&byte))
        };
        if let Some(invalid) = [name, &self.namespace]
            .into_iter()
            .find(|text| !is_name(text))
        {
            anyhow::bail!("{invalid:?} is not a valid name");
        }
        let revision = self
            .revision
            .map(|revision| format!("?revision={revision}"))
            .unwrap_or_default();
        let manifest: Value = client
            .view(&format!(
                "/api/v1/manifests/{kind}/{}/{name}{revision}",
                self.namespace
            ))
            .await?;
        let text = format!("{NOTE}{}", yaml(&manifest)?);
        print(&self.output.render(&manifest, || text)?);
        Ok(())
    }
}
