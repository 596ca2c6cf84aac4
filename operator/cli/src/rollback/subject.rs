//! The flags that limit a rollback, and its release, to some objects.

use anyhow::{Context, bail, ensure};
use api::{Kind, ObjectKey, TenantId};
use api_admin::Scope;
use api_pool::rollback::RollbackTarget;
use operator_objects::manifest::is_dns_subdomain;
use operator_objects::version::referent;

use crate::client::{Client, with_query};
use crate::objects::list;
use crate::query::{Id, Objects, Query};
use crate::store::Store;
use crate::tenancy::tenants_of;

#[derive(Debug, clap::Args)]
#[group(multiple = false)]
pub(super) struct Subject {
    /// Only this tenant: NAME, tenant/NAME or namespace/NAME
    #[arg(long, value_name = "TENANT")]
    tenant: Option<String>,
    /// Only this namespace
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Only the routes of this Gateway, with their filters and policies
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = gateway)]
    gateway: Option<ObjectKey>,
    /// Only this HTTPRoute, with its filters and policies. For another route or an Ingress: KIND/NAMESPACE/NAME
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = route)]
    route: Option<ObjectKey>,
}

impl Subject {
    pub(super) fn plan_path(&self, revision: i64) -> String {
        let target = self.object().map(path);
        let parameters = [
            ("tenant", self.tenant()),
            (Scope::PARAMETER, self.namespace()),
            ("target", target.as_deref()),
        ];
        with_query(
            &format!("/api/v1/rollback-plan?revision={revision}"),
            parameters
                .into_iter()
                .filter_map(|(name, value)| Some((name, value?))),
        )
    }

    pub(super) fn is_everything(&self) -> bool {
        self.tenant.is_none() && self.namespace.is_none() && self.object().is_none()
    }

    pub(super) fn target(&self) -> Option<RollbackTarget> {
        self.object().map(|key| RollbackTarget {
            kind: key.kind.to_string(),
            namespace: self.gateway.as_ref().map(|key| key.namespace.to_string()),
            name: key.name.to_string(),
        })
    }

    /// The flag for another command line, after a space.
    pub(super) fn flags(&self) -> String {
        let flags = [
            self.tenant.as_ref().map(|name| format!(" --tenant {name}")),
            self.namespace.as_ref().map(|name| format!(" -n {name}")),
            self.gateway
                .as_ref()
                .map(|key| format!(" --gateway {}/{}", key.namespace, key.name)),
            self.route
                .as_ref()
                .map(|key| format!(" --route {}", path(key))),
        ];
        flags.into_iter().flatten().collect()
    }

    /// The Rollbacks in the selected namespaces. For a route or a Gateway, only those that have no other target.
    pub(super) async fn rollbacks(&self, client: &Client) -> anyhow::Result<Objects> {
        ensure!(
            self.namespace() != Some(""),
            "the name of the namespace is empty"
        );
        let query = Query::new(Kind::Rollback, self.namespace());
        let mut all = Store::new(client).find(vec![query]).await?.objects;
        if let Some(key) = self.object() {
            all.retain(|id, one| {
                let targets = list(&one["spec"]["targets"])
                    .map(|target| referent(target, Kind::Gateway, &id.namespace));
                targets.eq([Some(key.clone())])
            });
        }
        if let Some(name) = self.tenant() {
            let tenants =
                tenants_of(client, all.keys().map(|id| id.namespace.clone()).collect()).await?;
            // As in the plan, a Tenant takes precedence over a namespace of its name.
            let id = Id::new(Kind::Tenant.into(), "", name);
            let found = Store::new(client).find(vec![Query::one(&id)]).await?;
            let tenant = match found.objects.is_empty() {
                true => TenantId::Namespace(name.into()),
                false => TenantId::Tenant(name.into()),
            };
            all.retain(|id, _| tenants[&id.namespace] == tenant);
        }
        Ok(all)
    }

    fn object(&self) -> Option<&ObjectKey> {
        self.gateway.as_ref().or(self.route.as_ref())
    }

    fn tenant(&self) -> Option<&str> {
        let name = self
            .tenant
            .as_deref()
            .filter(|_| self.namespace().is_none())?;
        Some(name.strip_prefix("tenant/").unwrap_or(name))
    }

    fn namespace(&self) -> Option<&str> {
        let of_route = self.route.as_ref().map(|key| key.namespace.as_str());
        self.namespace
            .as_deref()
            .or(of_route)
            .or_else(|| self.tenant.as_ref()?.strip_prefix("namespace/"))
    }
}

fn path(key: &ObjectKey) -> String {
    format!("{}/{}/{}", key.kind, key.namespace, key.name)
}

fn gateway(text: &str) -> anyhow::Result<ObjectKey> {
    let (namespace, name) = text.split_once('/').context("use NAMESPACE/NAME")?;
    key(Kind::Gateway, namespace, name)
}

pub(crate) fn route(text: &str) -> anyhow::Result<ObjectKey> {
    match Vec::from_iter(text.split('/'))[..] {
        [namespace, name] => key(Kind::HttpRoute, namespace, name),
        [kind, namespace, name] => {
            let kind = Kind::by_any_name(kind)
                .filter(|kind| kind.route().is_some() || *kind == Kind::Ingress);
            key(
                kind.context("the kind must be a route or Ingress")?,
                namespace,
                name,
            )
        }
        _ => bail!("use NAMESPACE/NAME or KIND/NAMESPACE/NAME"),
    }
}

fn key(kind: Kind, namespace: &str, name: &str) -> anyhow::Result<ObjectKey> {
    ensure!(
        is_dns_subdomain(namespace) && is_dns_subdomain(name),
        "the namespace or the name is not valid"
    );
    Ok(kind.object(namespace, name))
}
