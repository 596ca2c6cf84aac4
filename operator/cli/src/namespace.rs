//! The flag `-n` of commands that show all namespaces by default.

mod existence;

use operator_objects::manifest::is_dns_subdomain;

pub(crate) use self::existence::{ensure_exists, named_in};
use crate::client::Client;
use crate::store::Store;
use crate::tenancy::tenants_in;

#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Namespace {
    /// Only this namespace; for figures of tenants, the tenant that it belongs to [default: all]
    #[arg(short, long, value_name = "NAMESPACE", value_parser = parse)]
    namespace: Option<String>,
    /// All namespaces
    #[arg(short = 'A', long)]
    all_namespaces: bool,
}

pub(crate) fn parse(text: &str) -> Result<String, &'static str> {
    let is_label = is_dns_subdomain(text) && text.len() <= 63 && !text.contains('.');
    is_label
        .then(|| text.to_owned())
        .ok_or("use at most 63 lowercase letters, digits and -")
}

impl Namespace {
    /// As in kubectl, `-A` overrides `-n`.
    pub(crate) fn name(&self) -> Option<&str> {
        self.namespace.as_deref().filter(|_| !self.all_namespaces)
    }

    /// `tenant/NAME` or `namespace/NAME`.
    pub(crate) async fn tenant(&self, client: &Client) -> anyhow::Result<Option<String>> {
        let Some(name) = self.name() else {
            return Ok(None);
        };
        let tenants = Box::pin(tenants_in(&Store::new(client), [name.to_owned()].into())).await?;
        Ok(tenants.get(name).map(ToString::to_string))
    }

    /// The argument `TENANT|GATEWAY` with the flag applied. Beside `-n`, a name is that of a Gateway.
    pub(crate) async fn select(
        &self,
        client: &Client,
        name: Option<String>,
    ) -> anyhow::Result<Option<String>> {
        match (self.name(), name) {
            (None, name) => Ok(name),
            (Some(_), None) => self.tenant(client).await,
            (Some(namespace), Some(name)) => {
                anyhow::ensure!(
                    !name.contains('/'),
                    "with -n, write only the name of a Gateway, not {name}"
                );
                Ok(Some(format!("{namespace}/{name}")))
            }
        }
    }
}
