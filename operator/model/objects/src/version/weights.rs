//! Separates the weights of backends from the rest of a version. Tools such as Argo Rollouts shift
//! weights and judge each step themselves, so a stage does not hold weights.

use serde_json::Value;

use super::{Version, items};

const CANARY_WEIGHT: &str = "/canary-weight";

impl Version {
    /// Whether they differ at most in the weights of backends.
    pub fn differs_only_in_weights(&self, other: &Self) -> bool {
        without_weights(self.content()) == without_weights(other.content())
    }

    /// Returns this version with the weights that have changed from `old` to `new`. These two must
    /// [differ only in weights](Self::differs_only_in_weights). A rule keeps its weights if `new`
    /// has no rule with all its backends.
    #[must_use]
    pub fn with_changed_weights(&self, old: &Self, new: &Self) -> Self {
        self.with_weights(new, Some(old))
    }

    /// Whether the backends that both versions have get equal weights.
    pub fn has_weights_of(&self, other: &Self) -> bool {
        self.with_weights(other, None).is_like(self)
    }

    fn with_weights(&self, source: &Self, earlier: Option<&Self>) -> Self {
        let mut result = self.clone();
        for (position, rule) in self.rules().iter().enumerate() {
            let Some((at, weights)) = counterpart(rule, position, source.rules()) else {
                continue;
            };
            if earlier.is_none_or(|earlier| earlier.rules().get(at) != source.rules().get(at)) {
                let backends = &mut result.0["object"]["spec"]["rules"][position]["backendRefs"];
                for (number, weight) in weights.into_iter().enumerate() {
                    backends[number]["weight"] = weight.into();
                }
            }
        }
        if self.dependencies("") == source.dependencies("") {
            let names = self.settings().chain(source.settings());
            for (name, _) in names.filter(|(name, _)| name.ends_with(CANARY_WEIGHT)) {
                let weight = source.annotation(name);
                if earlier.is_none_or(|earlier| earlier.annotation(name) != weight) {
                    result.set_annotation(name, weight);
                }
            }
        }
        result
    }

    fn set_annotation(&mut self, name: &str, value: Option<&str>) {
        let annotations = &mut self.0["object"]["metadata"]["annotations"];
        match (value, annotations.as_object_mut()) {
            (Some(value), _) => annotations[name] = value.into(),
            (None, Some(all)) => _ = all.remove(name),
            (None, None) => {}
        }
    }
}

/// Returns the position of the rule that stands for `rule` in another version, and the weights that
/// it gives to the backends of `rule`.
fn counterpart(rule: &Value, position: usize, others: &[Value]) -> Option<(usize, Vec<u64>)> {
    let similarity = |at: usize| {
        let other = &others[at];
        let has_same_name = !rule["name"].is_null() && rule["name"] == other["name"];
        (
            has_same_name,
            rule["matches"] == other["matches"],
            at == position,
        )
    };
    let candidates = others
        .iter()
        .enumerate()
        .filter_map(|(at, other)| Some((at, weights_in(other, rule)?)));
    candidates.max_by_key(|(at, _)| similarity(*at))
}

/// Returns the weights that `source` gives to the backends of `rule`. `None` if it lacks one of
/// them, or sends all requests to other backends.
fn weights_in(source: &Value, rule: &Value) -> Option<Vec<u64>> {
    let weight = |backend: &Value| backend["weight"].as_u64().unwrap_or(1);
    let mut unused: Vec<_> = items(&source["backendRefs"]).iter().collect();
    let mut weights = Vec::new();
    for backend in items(&rule["backendRefs"]) {
        let has_equal = |other: &Value, field: &str| other[field] == backend[field];
        let same = unused.iter().enumerate().filter(|(_, other)| {
            ["kind", "namespace", "name"]
                .into_iter()
                .all(|field| has_equal(other, field))
        });
        let (at, _) = same.min_by_key(|(_, other)| !has_equal(other, "port"))?;
        weights.push(weight(unused.remove(at)));
    }
    let has_left = weights.iter().all(|weight| *weight == 0)
        && unused.into_iter().any(|backend| weight(backend) > 0);
    (!weights.is_empty() && !has_left).then_some(weights)
}

fn without_weights(mut value: Value) -> Value {
    match &mut value {
        Value::Object(fields) => fields.retain(|name, field| {
            *field = without_weights(field.take());
            name != "weight" && !name.ends_with(CANARY_WEIGHT)
        }),
        Value::Array(all) => all
            .iter_mut()
            .for_each(|item| *item = without_weights(item.take())),
        _ => {}
    }
    value
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each rule is `PATH BACKEND=WEIGHT ...`.
    fn route(rules: &str) -> Version {
        let rules = rules.split("; ").map(|rule| {
            let (path, backends) = rule.split_once(' ').unwrap_or_default();
            let backends = backends.split(' ').filter_map(|backend| {
                let (name, weight) = backend.split_once('=')?;
                Some(json!({"name": name, "weight": weight.parse::<u64>().ok()?}))
            });
            json!({"matches": [{"path": {"value": path}}], "backendRefs": backends.collect::<Value>()})
        });
        Version(json!({"object": {"spec": {"rules": rules.collect::<Value>()}}}))
    }

    #[test]
    fn a_rule_gets_the_changed_weights_of_the_rule_with_its_backends() {
        for [served, old, new, expected] in [
            ["/ a=5 b=5", "/x a=5 b=5", "/x a=9 b=0", "/ a=9 b=0"],
            ["/ a=5 b=5", "/ b=5 a=5 c=1", "/ b=0 a=9 c=1", "/ a=9 b=0"],
            // A new rule with the same backends comes first.
            [
                "/ a=5 b=5",
                "/x a=1 b=1; / a=5 b=5",
                "/x a=0 b=1; / a=9 b=0",
                "/ a=9 b=0",
            ],
            // The held edit has changed the weights of the other rule.
            [
                "/ a=5 b=5; /x a=1 b=0",
                "/ a=5 b=5; /x a=0 b=1",
                "/ a=9 b=0; /x a=0 b=1",
                "/ a=9 b=0; /x a=1 b=0",
            ],
            ["/ a=5 b=5", "/ a=5 c=5", "/ a=0 c=9", "/ a=5 b=5"],
            ["/ a=5", "/ a=5 c=5", "/ a=0 c=9", "/ a=5"],
        ] {
            let result = route(served).with_changed_weights(&route(old), &route(new));
            assert_eq!(result.spec(), route(expected).spec(), "{old} to {new}");
        }
    }

    #[test]
    fn a_canary_ingress_gets_a_changed_weight_only_for_the_same_service() {
        const NAME: &str = "nginx.ingress.kubernetes.io/canary-weight";
        let ingress = |service: &str, weight| {
            let spec = json!({"defaultBackend": {"service": {"name": service}}});
            let mut version = Version(json!({"object": {"spec": spec}}));
            version.set_annotation(NAME, weight);
            version
        };
        let served = ingress("a", Some("50"));
        for (service, weight, expected) in [
            ("a", Some("0"), Some("0")),
            ("a", None, None),
            ("a", Some("20"), Some("50")),
            ("b", Some("100"), Some("50")),
        ] {
            let (old, new) = (ingress(service, Some("20")), ingress(service, weight));
            let result = served.with_changed_weights(&old, &new);
            assert_eq!(result.annotation(NAME), expected, "{service} {weight:?}");
        }
    }
}
