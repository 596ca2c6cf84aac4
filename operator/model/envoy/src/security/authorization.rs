//! `authorization`.

use api::Kind;
use operator_ingress::Verdict::{Changed, Refused};
use operator_ingress::prune;
use serde_json::{Value, json};

use super::Context;
use crate::spec::Spec;
use crate::targets::items;

pub(super) fn convert(spec: &mut Spec, context: Context<'_>) {
    if !spec.has("authorization") {
        return;
    }
    let own = spec.peek("jwt.providers").clone();
    // With `mergeType`, a rule can name a provider of the policy above.
    let others = context
        .documents
        .iter()
        .filter(|one| own.is_null() && crate::is_policy(one));
    let providers = Vec::from_iter(
        others
            .map(|one| &one.object["spec"]["jwt"]["providers"])
            .chain([&own])
            .flat_map(items),
    );
    let rules = spec.each("authorization.rules", |item| rule(item, &providers));
    let default = spec
        .text("authorization.defaultAction")
        .unwrap_or_else(|| "Deny".into());
    super::take_if_empty(spec, "authorization");
    // Only `clientIPs` also applies to TCP and TLS listeners, and before a login.
    if let Some(lists) = address_lists(&rules, &default) {
        spec.put("authorization", Kind::SecurityPolicy, "clientIPs", lists);
        return;
    }
    if rules.iter().any(|rule| rule.get("clientIPs").is_some()) {
        spec.remark(
            "authorization",
            Changed,
            "these rules apply only to HTTP and gRPC; for TCP and TLS listeners, add clientIPs",
        );
    }
    spec.put(
        "authorization",
        Kind::SecurityPolicy,
        "authorization",
        json!({"rules": rules, "default": default}),
    );
}

fn rule(item: &mut Spec, providers: &[&Value]) -> Value {
    item.take("name");
    let mut claims = item.each("principal.jwt.claims", |claim| {
        let message = if claim.take("valueType") == "StringArray" {
            "a single value or the key of an object also matches, not only the item of a list"
        } else {
            "a list or an object also matches, by its items or keys"
        };
        claim.remark("valueType", Changed, message);
        if claim
            .peek("name")
            .as_str()
            .is_some_and(|name| name.contains('.'))
        {
            let message =
                "a claim with dots in its name also matches, and wins over the nested claim";
            claim.remark("name", Changed, message);
        }
        json!({"name": claim.take("name"), "values": claim.take("values")})
    });
    // A token needs all scopes, but only one of the values of a claim.
    let scopes = item.texts("principal.jwt.scopes");
    if !scopes.is_empty() {
        let message = "the key of an object in the claim scope also matches";
        item.remark("principal.jwt.scopes", Changed, message);
    }
    claims.extend(
        scopes
            .iter()
            .map(|scope| json!({"name": "scope", "values": [scope]})),
    );
    if let Some(name) = item.text("principal.jwt.provider") {
        let mut issuers = Vec::from_iter(
            providers
                .iter()
                .filter(|provider| provider["name"] == name)
                .map(|provider| &provider["issuer"]),
        );
        issuers.dedup();
        let has_other_audiences = |issuer: &Value| {
            let mut same = providers.iter().filter(|other| other["issuer"] == *issuer);
            let first = same.next().map(|one| &one["audiences"]);
            same.any(|other| Some(&other["audiences"]) != first)
        };
        match issuers[..] {
            [issuer] if has_other_audiences(issuer) => item.remark(
                "principal.jwt.provider",
                Refused,
                "another provider has its issuer; merge the two, and add the claim aud to this rule",
            ),
            [issuer] => claims
                .extend((providers.len() > 1).then(|| json!({"name": "iss", "values": [issuer]}))),
            _ => item.remark(
                "principal.jwt.provider",
                Refused,
                "the input needs exactly one provider with this name",
            ),
        }
    }
    let path = item.has("operation.path").then(|| {
        json!({"type": item.take("operation.path.type"), "value": item.text("operation.path.value").unwrap_or_else(|| "/".into())})
    });
    let mut rule = json!({
        "action": item.take("action"),
        "methods": item.take("operation.methods"),
        "paths": [path],
        "claims": claims,
        "clientIPs": item.take("principal.clientCIDRs"),
    });
    let lists = |method: &str| items(&rule["methods"]).any(|listed| listed == method);
    if lists("GET") && !lists("HEAD") {
        item.remark("operation.methods", Changed, "GET also covers HEAD");
    }
    prune(&mut rule);
    rule
}

/// The field `clientIPs`, if it decides as the rules do. There, `deny` always wins.
fn address_lists(rules: &[Value], default: &str) -> Option<Value> {
    if rules.is_empty() && default == "Deny" {
        return Some(json!({"deny": ["0.0.0.0/0", "::/0"]}));
    }
    let has_only_addresses = |rule: &Value| {
        rule.as_object().is_some_and(|fields| fields.len() == 2) && rule["clientIPs"].is_array()
    };
    let (denying, allowing) = rules.split_at(
        rules
            .iter()
            .take_while(|rule| rule["action"] == "Deny")
            .count(),
    );
    let is_equal = !rules.is_empty()
        && rules.iter().all(has_only_addresses)
        && allowing.iter().all(|rule| rule["action"] == "Allow")
        && default == if allowing.is_empty() { "Allow" } else { "Deny" };
    let ranges = |rules: &[Value]| {
        Vec::from_iter(
            rules
                .iter()
                .flat_map(|rule| items(&rule["clientIPs"]).cloned()),
        )
    };
    is_equal.then(|| json!({"deny": ranges(denying), "allow": ranges(allowing)}))
}
