//! The paths of the views for the console. `operator-views` computes those that need the objects.

use api::{GatewayKey, Kind, ObjectKey, Revision, RouteKey, Timestamp};
use api_admin::rollout::LISTED_MAX;
use api_admin::{Health, Scope};
use api_telemetry::admin::Reply;
use http::StatusCode;
use operator_objects::manifest;
use operator_views::{Busy, Drafts};

use super::parameters::Parameters;
use super::{AdminApi, json};

/// Drafts in one preview.
const DRAFTS_MAX: usize = 16;
/// Written, deleted and Secret objects in one plan, each.
const PLANNED_MAX: usize = 2000;

impl AdminApi {
    /// `None` if the path, which is below `/api/v1/`, is not that of a view.
    pub(super) fn view(&self, path: &str, parameters: &Parameters) -> Result<Option<Reply>, Reply> {
        let (scope, inspector) = (&parameters.scope(), &self.inspector);
        let query = || parameters.list_query();
        // The console sends `installation=false` for a user who is not an administrator.
        let has_installation = || {
            let value = parameters.value("installation", "true or false");
            value.map(|value| value != Some(false))
        };
        let of_tenant = || {
            let narrowed = inspector.narrow_to_tenant(scope, query()?.tenant.as_deref());
            narrowed.map_err(busy)
        };
        Ok(Some(match Vec::from_iter(path.split('/'))[..] {
            ["gateways"] => json(&inspector.gateways(scope, &query()?).map_err(busy)?),
            ["gateways", namespace, name] => {
                found(inspector.gateway(scope, &GatewayKey::new(namespace, name), &query()?))?
            }
            ["routes"] => json(&inspector.routes(&of_tenant()?, &query()?).map_err(busy)?),
            ["routes", kind, namespace, name] => {
                let key = object(kind, namespace, name)?;
                let route = match Kind::of(&key) {
                    Some(Kind::Ingress) => RouteKey::of_ingress(&key),
                    _ => RouteKey::of(&key).ok_or_else(not_found)?,
                };
                found(inspector.route(scope, route, self.issuer_failures(), now()))?
            }
            ["policies"] => json(&inspector.policies(scope, &query()?).map_err(busy)?),
            ["services"] => json(&inspector.services(scope, &query()?).map_err(busy)?),
            ["certificates"] => json(
                &inspector
                    .certificates(scope, &query()?, now())
                    .map_err(busy)?,
            ),
            ["migration"] => json(&inspector.migration(scope, &query()?).map_err(busy)?),
            ["migration", namespace, name] => {
                let converted = inspector.converted(scope, Kind::Ingress.object(namespace, name));
                let converted = converted.map_err(busy)?.ok_or_else(not_found)?;
                json(&converted.map_err(|text| bad_request(&text))?)
            }
            ["held", kind, namespace, name] => {
                let diff = inspector.held_diff(scope, object(kind, namespace, name)?);
                json(&diff.map_err(busy)?)
            }
            ["health", kind, namespace, name] => {
                let receipt = parameters.all("receipt").next();
                self.health_of(scope, object(kind, namespace, name)?, receipt)?
            }
            ["changes"] => {
                let mut narrowed = of_tenant()?;
                if let (Scope::All, Scope::Namespaces(names)) = (scope, &mut narrowed) {
                    // The Tenant itself has no namespace.
                    names.insert(String::new());
                }
                json(&self.changes(&narrowed, has_installation()?, &query()?))
            }
            ["rollouts"] => json(&inspector.rollouts(scope, now()).map_err(busy)?),
            ["versions"] => {
                let objects: Vec<_> = keys(parameters, "object").collect::<Result<_, _>>()?;
                if objects.len() > LISTED_MAX {
                    return Err(bad_request(&format!("name at most {LISTED_MAX} objects")));
                }
                json(&inspector.version_records(scope, objects).map_err(busy)?)
            }
            ["diff"] => {
                let (snapshot, from) = (
                    self.state.snapshot_copy(),
                    Revision(parameters.required("from", "a revision")?),
                );
                let to = parameters
                    .value("to", "a revision")?
                    .map_or(snapshot.revision(), Revision);
                json(
                    &operator_views::revision_diff(&snapshot, scope, from, to)
                        .map_err(|text| bad_request(&text))?,
                )
            }
            ["manifests", kind, namespace, name] => {
                let (snapshot, key) = (self.state.snapshot_copy(), object(kind, namespace, name)?);
                let revision = parameters
                    .value("revision", "a revision")?
                    .map_or(snapshot.revision(), Revision);
                json(
                    &operator_views::manifest_at(&snapshot, scope, &key, revision)
                        .map_err(|text| bad_request(&text))?,
                )
            }
            ["rollback-plan"] => {
                let (revision, tenant) = (
                    Revision(parameters.required("revision", "a revision")?),
                    parameters.all("tenant").next().cloned(),
                );
                let plan = inspector.rollback_plan(
                    scope,
                    revision,
                    tenant,
                    keys(parameters, "target").collect::<Result<_, _>>()?,
                );
                let mut plan = plan.map_err(busy)?.map_err(|text| bad_request(&text))?;
                let history = self.state.history.read();
                let mut restored = history
                    .0
                    .iter()
                    .filter(|record| record.earlier_epoch.is_some());
                if restored.any(|record| record.revision == revision) {
                    let note = format!(
                        "revision {revision} is that of the current history; a revision that is marked as restored cannot return"
                    );
                    plan.notes.insert(0, note);
                }
                json(&plan)
            }
            ["specs"] => json(&self.specs(scope)),
            ["object-problems"] => {
                json(&self.object_problems(&of_tenant()?, has_installation()?, &query()?))
            }
            ["incidents"] => json(&self.incidents(&of_tenant()?, has_installation()?, &query()?)),
            ["choices", namespace] => found(inspector.choices(scope, namespace))?,
            ["namespaces"] => json(&inspector.namespaces().map_err(busy)?),
            ["tenants"] => {
                let pools = self.pools();
                let assignments: Vec<_> = pools.iter().map(|pool| &pool.assignments).collect();
                json(&inspector.tenants(&assignments, &query()?).map_err(busy)?)
            }
            ["tenants", kind, name] => {
                let is_admin = has_installation()? && *scope == Scope::All;
                found(inspector.tenant(scope, is_admin, &format!("{kind}/{name}"), now()))?
            }
            ["overview"] => {
                let is_admin = has_installation()? && *scope == Scope::All;
                let overview = inspector.overview(&query()?.narrow(scope), is_admin);
                json(&overview.map_err(busy)?)
            }
            ["pool"] => json(&self.pool()),
            ["plan"] => json(
                &inspector
                    .plan(scope, &self.drafts(parameters, PLANNED_MAX)?)
                    .map_err(busy)?,
            ),
            ["draft"] => {
                let draft = inspector
                    .draft(scope, &self.drafts(parameters, DRAFTS_MAX)?)
                    .map_err(busy)?;
                Reply::bytes(api_snapshot::encode(&draft))
            }
            _ => return Ok(None),
        }))
    }

    /// A receipt is the generation that an API server has assigned, or in a folder the hash of the spec.
    fn health_of(
        &self,
        scope: &Scope,
        key: ObjectKey,
        receipt: Option<&String>,
    ) -> Result<Reply, Reply> {
        let generation = match receipt {
            None => None,
            Some(receipt) if self.health.is_some() => Some(receipt.parse().map_err(|_| {
                Reply::text(
                    StatusCode::BAD_REQUEST,
                    "the parameter receipt must be one that a save has returned\n",
                )
            })?),
            Some(receipt) => match self
                .records
                .get(&key)
                .filter(|record| record.spec == *receipt)
            {
                Some(record) => Some(record.generation),
                None => return Ok(json(&Health::unread())),
            },
        };
        found(self.inspector.health(scope, key, generation))
    }

    /// The served version of each object that has a history, as the text of its stored spec.
    fn specs(&self, scope: &Scope) -> Vec<(api_admin::ObjectRef, String)> {
        let (snapshot, none) = (self.state.snapshot_copy(), api_snapshot::SpecSet::default());
        let specs = snapshot
            .specs()
            .keys_that_differ(&none)
            .filter_map(|encoded| {
                let key = api_snapshot::decode("object key", encoded).ok().filter(
                    |key: &ObjectKey| {
                        scope.contains(&key.namespace)
                            && api_snapshot::spec_history::SpecHistory::records(key)
                    },
                )?;
                Some((
                    (&key).into(),
                    String::from_utf8(snapshot.specs().value(encoded)?).ok()?,
                ))
            });
        specs.collect()
    }

    fn drafts(&self, parameters: &Parameters, count_max: usize) -> Result<Drafts, Reply> {
        let invalid = |text: String| Reply::text(StatusCode::BAD_REQUEST, text);
        // The answer for a part of the objects would look like that for all.
        if ["object", "delete", "secret"]
            .iter()
            .any(|name| parameters.all(name).count() > count_max)
        {
            return Err(bad_request(&format!(
                "at most {count_max} objects can be compared at once; pass fewer"
            )));
        }
        let keys = |name| keys(parameters, name).collect::<Result<_, _>>();
        let documents = parameters
            .all("object")
            .flat_map(|text| manifest::parse(text));
        let documents: Result<Vec<_>, _> = documents.take(count_max).collect();
        Ok(Drafts {
            documents: documents.map_err(|error| invalid(format!("{error}\n")))?,
            are_admitted: self.health.is_some(),
            deleted: keys("delete")?,
            secrets: keys("secret")?,
            hosts: parameters.all("host").take(DRAFTS_MAX).cloned().collect(),
            // A route that was created in this second is older than the draft.
            now: Timestamp(now().0 + 1),
        })
    }
}

fn keys(parameters: &Parameters, name: &str) -> impl Iterator<Item = Result<ObjectKey, Reply>> {
    parameters
        .all(name)
        .map(move |path| match Vec::from_iter(path.split('/'))[..] {
            [kind, namespace, name] => object(kind, namespace, name),
            _ => Err(bad_request(&format!(
                "the parameter {name} must be KIND/NAMESPACE/NAME"
            ))),
        })
}

pub(super) fn now() -> Timestamp {
    let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    Timestamp(now.as_secs().cast_signed())
}

fn bad_request(text: &str) -> Reply {
    Reply::text(StatusCode::BAD_REQUEST, format!("{text}\n"))
}

/// `-` is the namespace of a cluster-scoped object.
pub(super) fn object(kind: &str, namespace: &str, name: &str) -> Result<ObjectKey, Reply> {
    let kind = Kind::by_any_name(kind).ok_or_else(not_found)?;
    Ok(kind.object(if namespace == "-" { "" } else { namespace }, name))
}

pub(super) fn busy(busy: Busy) -> Reply {
    Reply::text(StatusCode::SERVICE_UNAVAILABLE, format!("{busy}\n"))
}

fn found<T: serde::Serialize>(view: Result<Option<T>, Busy>) -> Result<Reply, Reply> {
    Ok(json(&view.map_err(busy)?.ok_or_else(not_found)?))
}

fn not_found() -> Reply {
    Reply::text(StatusCode::NOT_FOUND, "the object does not exist\n")
}
