//! Compares the versions of an object, in the JSON of their stored specs.

mod difference;
mod weights;

use api::rollout::{BATCH_ANNOTATION, BATCH_SIZE_ANNOTATION, ROLLOUT_ANNOTATION};
use api::{Kind, ObjectKey};
use serde_json::{Value, json};

pub use self::difference::difference;

/// One version of an object. The default stands for an object that does not exist.
#[derive(Debug, Clone, Default)]
pub struct Version(Value);

impl Version {
    /// Parses a stored spec.
    pub fn of(stored: Option<&[u8]>) -> Self {
        Self(
            stored
                .and_then(|bytes| serde_json::from_slice(bytes).ok())
                .unwrap_or_default(),
        )
    }

    /// Returns the stored spec; `None` if the object does not exist.
    pub fn encode(&self) -> Option<std::sync::Arc<[u8]>> {
        self.exists()
            .then(|| self.0.to_string().into_bytes().into())
    }

    /// Whether the object exists.
    pub fn exists(&self) -> bool {
        !self.0.is_null()
    }

    /// `metadata.generation`.
    pub fn generation(&self) -> i64 {
        self.0["generation"].as_i64().unwrap_or_default()
    }

    /// The manifest without its kind and its name.
    pub fn object(&self) -> &Value {
        &self.0["object"]
    }

    /// `spec`.
    pub fn spec(&self) -> &Value {
        &self.object()["spec"]
    }

    /// The value of an annotation.
    pub fn annotation(&self, key: &str) -> Option<&str> {
        self.object()["metadata"]["annotations"][key].as_str()
    }

    /// Whether Flagger owns the object. Flagger judges each step itself, and scales the backends of earlier steps to zero.
    pub fn is_owned_by_flagger(&self) -> bool {
        crate::stored::flagger_owner(&self.object()["metadata"]).is_some()
    }

    /// Whether its owner has exempted it from stages, and from the check of its batch.
    pub fn is_direct(&self) -> bool {
        self.annotation(ROLLOUT_ANNOTATION)
            .is_some_and(|mode| mode.trim().eq_ignore_ascii_case("Direct"))
    }

    /// The annotations that can affect requests.
    fn settings(&self) -> impl Iterator<Item = (&String, &Value)> {
        let all = self.object()["metadata"]["annotations"]
            .as_object()
            .into_iter()
            .flatten();
        all.filter(|(key, _)| {
            (key.contains("ingress") || key.contains(api::POOL_GROUP))
                && ![BATCH_ANNOTATION, BATCH_SIZE_ANNOTATION].contains(&key.as_str())
        })
    }

    /// The parts that can affect requests.
    fn content(&self) -> Value {
        json!({"spec": self.spec(), "annotations": Value::from_iter(self.settings().map(|(key, value)| (key, value.clone())))})
    }

    /// Whether both have the same effect.
    pub fn is_like(&self, other: &Self) -> bool {
        self.spec() == other.spec() && self.settings().eq(other.settings())
    }

    /// Whether both have the same effect, whichever labels the policies select.
    pub fn is_like_with_labels(&self, other: &Self) -> bool {
        self.is_like(other) && self.labels() == other.labels()
    }

    /// Equal for versions with the same effect.
    pub fn digest(&self) -> u64 {
        api_snapshot::hold::digest(self.content().to_string())
    }

    /// The objects in a list of references of the spec, such as `parentRefs`. `own` is the namespace of this object.
    pub fn references(&self, field: &str, own: &str) -> Vec<ObjectKey> {
        items(&self.spec()[field])
            .iter()
            .filter_map(|one| referent(one, Kind::Gateway, own))
            .collect()
    }

    /// `spec.targetSelectors` of a policy.
    pub fn selectors(&self) -> Vec<crate::spec::PolicyTargetRef> {
        crate::decode::target_selectors(self.spec())
    }

    /// `metadata.labels`.
    pub fn labels(&self) -> &Value {
        &self.object()["metadata"]["labels"]
    }

    /// The backends and the RouteFilters of a route, or the Services of an Ingress.
    pub fn dependencies(&self, own: &str) -> Vec<ObjectKey> {
        let mut all = vec![&self.spec()["defaultBackend"]["service"]];
        for rule in self.rules() {
            all.extend(items(&rule["backendRefs"]));
            all.extend(
                items(&rule["http"]["paths"])
                    .iter()
                    .map(|path| &path["backend"]["service"]),
            );
            all.extend(filters(rule).flat_map(|one| {
                [
                    &one["extensionRef"],
                    &one["requestMirror"]["backendRef"],
                    &one["externalAuth"]["backendRef"],
                ]
            }));
        }
        all.into_iter()
            .filter_map(|one| referent(one, Kind::Service, own))
            .collect()
    }

    /// Whether both exist, and have equal parents, hosts and matches.
    pub fn has_same_requests(&self, other: &Self) -> bool {
        fn selection(version: &Version) -> impl PartialEq {
            let rules = version.rules().iter().map(|rule| {
                let paths = items(&rule["http"]["paths"])
                    .iter()
                    .map(|path| (&path["path"], &path["pathType"]));
                (&rule["matches"], &rule["host"], Vec::from_iter(paths))
            });
            (
                version.exists(),
                &version.spec()["parentRefs"],
                &version.spec()["hostnames"],
                Vec::from_iter(rules),
            )
        }
        selection(self) == selection(other)
    }

    /// Whether a rule or a backendRef has a filter.
    pub fn has_filters(&self) -> bool {
        self.rules().iter().flat_map(filters).next().is_some()
    }

    /// `spec.rules`.
    pub fn rules(&self) -> &[Value] {
        items(&self.spec()["rules"])
    }
}

/// The object that a reference names.
pub fn referent(reference: &Value, default: Kind, own: &str) -> Option<ObjectKey> {
    let kind = reference["kind"]
        .as_str()
        .map_or(Some(default), Kind::by_any_name)?;
    Some(kind.object(
        reference["namespace"].as_str().unwrap_or(own),
        reference["name"].as_str()?,
    ))
}

fn filters(rule: &Value) -> impl Iterator<Item = &Value> {
    [rule]
        .into_iter()
        .chain(items(&rule["backendRefs"]))
        .flat_map(|owner| items(&owner["filters"]))
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// A string without quotes, nothing for null, and any other value as JSON.
fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// A match of a route in few words: `GET Exact /cart with x-canary=1`.
fn match_text(one: &Value) -> String {
    let path = &one["path"];
    let mut words = vec![
        plain(&one["method"]),
        plain(&path["type"]).replace("PathPrefix", ""),
        plain(&path["value"]),
    ];
    for (field, word) in [("headers", "with"), ("queryParams", "with the parameter")] {
        for condition in items(&one[field]) {
            let sign = if condition["type"] == "RegularExpression" {
                '~'
            } else {
                '='
            };
            words.push(format!(
                "{word} {}{sign}{}",
                plain(&condition["name"]),
                plain(&condition["value"])
            ));
        }
    }
    words.retain(|word| !word.is_empty());
    if words.is_empty() {
        "all requests".into()
    } else {
        words.join(" ")
    }
}

/// A list whose absence means "any" gets one item.
fn items_or_any(list: &Value) -> &[Value] {
    Some(items(list))
        .filter(|all| !all.is_empty())
        .unwrap_or(std::slice::from_ref(&Value::Null))
}
