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
            let Some(at) = counterpart(position, self.rules(), source.rules()) else {
                continue;
            };
            let Some(new) = Split::of(&source.rules()[at], rule) else {
                continue;
            };
            let old = earlier.and_then(|earlier| Split::of(earlier.rules().get(at)?, rule));
            // The backends of `rule` must not get the share that a further backend has gained.
            if old.is_none_or(|old| old.shared != new.shared && new.further <= old.further)
                && new.has_requests()
            {
                let backends = &mut result.0["object"]["spec"]["rules"][position]["backendRefs"];
                for (number, weight) in new.shared.into_iter().enumerate() {
                    backends[number]["weight"] = weight.into();
                }
            }
        }
        let services = source.dependencies("");
        if self
            .dependencies("")
            .iter()
            .all(|own| services.contains(own))
        {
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

/// The weights that one rule gives to the backends of another one.
struct Split {
    /// In the order of the other rule.
    shared: Vec<u64>,
    /// The sum for the backends that the other rule lacks.
    further: u64,
}

impl Split {
    /// `None` if `source` lacks a backend of `rule`.
    fn of(source: &Value, rule: &Value) -> Option<Self> {
        let weight = |backend: &Value| backend["weight"].as_u64().unwrap_or(1);
        let mut further: Vec<_> = items(&source["backendRefs"]).iter().collect();
        let mut shared = Vec::new();
        for backend in items(&rule["backendRefs"]) {
            let has_equal = |other: &Value, field: &str| other[field] == backend[field];
            let same = further.iter().enumerate().filter(|(_, other)| {
                ["kind", "namespace", "name"]
                    .into_iter()
                    .all(|field| has_equal(other, field))
            });
            let (at, _) = same.min_by_key(|(_, other)| !has_equal(other, "port"))?;
            shared.push(weight(further.remove(at)));
        }
        let further = further.into_iter().map(weight).sum();
        (!shared.is_empty()).then_some(Self { shared, further })
    }

    /// False if all requests go to the further backends.
    fn has_requests(&self) -> bool {
        self.further == 0 || self.shared.iter().any(|weight| *weight > 0)
    }
}

/// Returns the position among `others` of the rule that has replaced one of `rules`. It has all the
/// backends of that rule, and the two resemble each other more than any other rule.
fn counterpart(position: usize, rules: &[Value], others: &[Value]) -> Option<usize> {
    let resemblance = |position: usize, at: usize| {
        let (rule, other) = (&rules[position], &others[at]);
        Split::of(other, rule)?;
        let has_same_name = !rule["name"].is_null() && rule["name"] == other["name"];
        Some((
            has_same_name,
            rule["matches"] == other["matches"],
            at == position,
        ))
    };
    let at = (0..others.len()).max_by_key(|at| resemblance(position, *at))?;
    let best = (0..rules.len())
        .map(|rival| resemblance(rival, at))
        .max()??;
    (resemblance(position, at) == Some(best)).then_some(at)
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
            // The held edit has replaced the backends of the other rule.
            [
                "/ a=9 b=1; /x a=1 b=0",
                "/ a=9 b=1; /x c=1",
                "/ a=0 b=9; /x c=1",
                "/ a=0 b=9; /x a=1 b=0",
            ],
            ["/ a=9 b=1", "/ a=8 b=1 c=1", "/ a=0 b=1 c=9", "/ a=9 b=1"],
            ["/ a=9 b=1", "/ a=8 b=1 c=1", "/ a=9 b=0 c=0", "/ a=9 b=0"],
            ["/ a=5", "/ a=5 c=5", "/ a=0 c=9", "/ a=5"],
        ] {
            let result = route(served).with_changed_weights(&route(old), &route(new));
            assert_eq!(result.spec(), route(expected).spec(), "{old} to {new}");
        }
    }

    #[test]
    fn a_canary_ingress_gets_a_changed_weight_only_for_the_same_service() {
        const NAME: &str = "nginx.ingress.kubernetes.io/canary-weight";
        let ingress = |services: &str, weight| {
            let paths = services
                .split(' ')
                .map(|name| json!({"backend": {"service": {"name": name}}}));
            let spec = json!({"rules": [{"http": {"paths": paths.collect::<Value>()}}]});
            let mut version = Version(json!({"object": {"spec": spec}}));
            version.set_annotation(NAME, weight);
            version
        };
        let served = ingress("a", Some("50"));
        for (service, weight, expected) in [
            ("a", Some("0"), Some("0")),
            ("a", None, None),
            ("a a", Some("0"), Some("0")),
            ("a", Some("20"), Some("50")),
            ("b", Some("100"), Some("50")),
        ] {
            let (old, new) = (ingress(service, Some("20")), ingress(service, weight));
            let result = served.with_changed_weights(&old, &new);
            assert_eq!(result.annotation(NAME), expected, "{service} {weight:?}");
        }
    }
}
