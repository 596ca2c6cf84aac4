//! Kinds that Shardway does not read from manifests, and whether their user must know that.

use api::{EXPERIMENTAL_GROUP, GATEWAY_GROUP, Kind};

/// Earlier kinds of the Gateway API, with their successors.
#[rustfmt::skip] // a table
const RENAMED: [(&str, &str, Kind); 3] = [
    (EXPERIMENTAL_GROUP, "XListenerSet",    Kind::ListenerSet),
    (GATEWAY_GROUP,      "BackendLBPolicy", Kind::BackendTrafficPolicy),
    (GATEWAY_GROUP,      "ReferencePolicy", Kind::ReferenceGrant),
];

/// A kind that Shardway does not read from manifests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unused {
    /// A kind of Kubernetes that has nothing to do with routing, such as Deployment.
    Unrelated,
    /// A kind of another project.
    Foreign,
    /// A kind that the user probably expects a gateway to serve, because it is a part of the Gateway API.
    Routing,
}

impl Unused {
    /// `None` for a kind that Shardway reads.
    pub fn of(group: &str, kind: &str) -> Option<Self> {
        let known = Kind::named(group, kind);
        let is_built_in = !group.contains('.')
            || ["rbac.authorization.k8s.io", "apiextensions.k8s.io"].contains(&group);
        if known.is_some_and(|kind| kind != Kind::CustomResourceDefinition)
            || (group, kind) == ("", "Endpoints")
        {
            None
        } else if [GATEWAY_GROUP, EXPERIMENTAL_GROUP].contains(&group) {
            Some(Self::Routing)
        } else if is_built_in || kind == "NetworkPolicy" {
            Some(Self::Unrelated)
        } else {
            Some(Self::Foreign)
        }
    }
}

/// For an earlier kind of the Gateway API, a message that names its successor.
pub fn renamed_kind(group: &str, kind: &str) -> Option<String> {
    let mut all = RENAMED.iter();
    let (.., new) = all.find(|(of, name, _)| (*of, *name) == (group, kind))?;
    let (name, info) = (new.name(), new.info());
    let (group, version) = (info.group, info.versions.first()?);
    Some(format!(
        "{kind} is now {name} in {group}/{version}; change the group and the kind"
    ))
}
