//! `jwt` and `oidc`.

use api::Kind;
use operator_ingress::Verdict::{Changed, Refused};
use operator_ingress::document;
use serde_json::{Value, json};

use super::{Context, backend, other_places, secret};
use crate::spec::Spec;
use crate::targets::items;

pub(super) fn convert(spec: &mut Spec, context: Context<'_>) {
    let [id_cookie, access_cookie] = ["idToken", "accessToken"]
        .map(|name| spec.peek(&format!("oidc.cookieNames.{name}")).clone());
    let are_alternatives = spec.flag("oidc.passThroughAuthHeader") == Some(true);
    let mut jwt = spec.has("jwt").then(|| jwt(spec, context));
    let mut login = spec.has("oidc").then(|| login(spec, context));
    if let (Some(tokens), Some(login)) = (&jwt, &mut login) {
        let providers = || items(&tokens["providers"]);
        login["claimHeaders"] = Value::from_iter(
            providers().flat_map(|provider| items(&provider["claimHeaders"]).cloned()),
        );
        let reads_id_token = items(&tokens["from"])
            .any(|place| place["type"] == "Cookie" && place["name"] == id_cookie);
        let rules = spec
            .fields
            .iter()
            .flat_map(|field| items(&field.value["rules"]));
        let denies_claims = rules
            .into_iter()
            .any(|rule| rule["action"] == "Deny" && rule.get("claims").is_some());
        let is_of_login = |place: &Value| match place["type"].as_str() {
            Some("Cookie") => [&id_cookie, &access_cookie].contains(&&place["name"]),
            _ => {
                login["forwardAccessToken"] == true
                    && place["name"]
                        .as_str()
                        .is_some_and(|name| name.eq_ignore_ascii_case("authorization"))
            }
        };
        let checks_login = providers().any(|provider| provider["issuer"] == login["issuer"])
            && items(&tokens["from"]).any(is_of_login);
        // After a login, Envoy checks no claims, so a rule that permits some would now admit more.
        let has_rules = spec
            .fields
            .iter()
            .any(|field| !field.value["rules"].is_null());
        let is_either_enough = are_alternatives && tokens["optional"] == true && !has_rules;
        // The ID token of a session is always for the client.
        let has_other_audience = |provider: &Value| {
            let client = &login["clientID"];
            client.is_string()
                && !items(&provider["audiences"]).any(|one| one == client || one == "*")
        };
        let (verdict, message) = match (checks_login, denies_claims && !reads_id_token) {
            // The requests with a session have no token, and those with a token skip the login.
            (false, false) if is_either_enough => (
                Changed,
                "a request needs a valid token or a session; headers also get the claims of a session",
            ),
            (false, _) => (
                Refused,
                "it checks another token than that of the login, but in one policy, each of the two is enough; move it to an Additive policy",
            ),
            (true, _) if providers().any(has_other_audience) => (
                Refused,
                "a session needs no token for these audiences, only a login at the client; restrict its users with authorization",
            ),
            (true, true) => (
                Refused,
                "a session has the claims of the ID token, which can lack those that a rule denies",
            ),
            (true, false) => (
                Changed,
                "after a login, headers and rules get the claims of the ID token, which usually has no scopes. Its audience is the client",
            ),
        };
        spec.remark("jwt", verdict, message);
        // Envoy needs the session too. With both fields, Shardway would accept a token alone.
        jwt = jwt.filter(|_| are_alternatives);
        // In Envoy, the login still refuses a request without a token.
        if let Some(tokens) = &mut jwt {
            tokens["optional"] = Value::Null;
        }
    }
    for (name, value) in [("jwt", jwt), ("oidc", login)] {
        if let Some(value) = value {
            spec.put_also_if_empty(name, Kind::SecurityPolicy, name, value);
        }
    }
}

fn jwt(spec: &mut Spec, context: Context<'_>) -> Value {
    let (mut from, mut number, mut fewest) = (Vec::new(), 0, usize::MAX);
    let providers = spec.each("jwt.providers", |item| {
        item.take("name");
        let own = places(item);
        fewest = fewest.min(own.len());
        for place in own {
            if !from.contains(&place) {
                from.push(place);
            }
        }
        if !item.has("issuer") {
            item.remark("issuer", Refused, "the claim iss selects the provider; add the issuer");
        }
        let audiences = Some(item.take("audiences")).filter(|list| !list.is_null() && *list != json!([]));
        number += 1;
        json!({
            "issuer": item.take("issuer"),
            "audiences": audiences.unwrap_or_else(|| json!(["*"])),
            "jwks": key_source(item, &format!("{}-jwks-{number}", context.policy.name), context),
            "claimHeaders": item.each("claimToHeaders", |pair| json!({"claim": pair.take("claim"), "header": pair.take("header")})),
        })
    });
    if fewest < from.len() {
        let message =
            "the token of each provider is also accepted in the extractFrom of the others";
        spec.remark("jwt.providers", Changed, message);
    }
    json!({"providers": providers, "from": from, "optional": spec.take("jwt.optional")})
}

/// Where the tokens of a provider are.
fn places(provider: &mut Spec) -> Vec<Value> {
    let mut places = provider.each("extractFrom.headers", |header| {
        json!({"type": "Header", "name": header.take("name"), "prefix": header.text("valuePrefix").filter(|prefix| !prefix.is_empty())})
    });
    places.extend(other_places(provider, "extractFrom."));
    if places.is_empty() {
        // The defaults of Envoy.
        places.push(json!({"type": "Header", "name": "Authorization", "prefix": "Bearer "}));
        places.push(json!({"type": "Query", "name": "access_token"}));
    }
    places
}

/// `jwks` of a provider. Keys in the policy move into a ConfigMap with the name `new_map`.
fn key_source(provider: &mut Spec, new_map: &str, context: Context<'_>) -> Value {
    for name in ["type", "valueRef.group", "valueRef.kind"] {
        provider.take(&format!("localJWKS.{name}"));
    }
    let inline = provider.text("localJWKS.inline").map(|keys| {
        let key = Kind::ConfigMap.object(&context.policy.namespace, new_map);
        provider
            .objects
            .push(document(&key, "v1", json!({"data": {"jwks": keys}})));
        new_map.to_owned()
    });
    match inline.or_else(|| provider.text("localJWKS.valueRef.name")) {
        Some(name) => json!({"configMapRef": {"name": name, "key": "jwks"}}),
        None => {
            let (uri, backend) = (
                provider.take("remoteJWKS.uri"),
                backend(provider, "remoteJWKS", context),
            );
            json!({"backendRef": if backend.is_null() { json!(service_in(&uri)) } else { backend }, "uri": uri})
        }
    }
}

/// The reference for `http://NAME.NAMESPACE.svc`. Shards fetch keys in clear text only from a backend.
fn service_in(uri: &Value) -> Option<Value> {
    let authority = uri.as_str()?.strip_prefix("http://")?.split('/').next()?;
    let (host, port) = authority.split_once(':').unwrap_or((authority, "80"));
    let (name, namespace) = host
        .trim_end_matches(".cluster.local")
        .strip_suffix(".svc")?
        .split_once('.')?;
    Some(json!({"name": name, "namespace": namespace, "port": port.parse::<u16>().ok()?}))
}

fn login(spec: &mut Spec, context: Context<'_>) -> Value {
    let namespace = &context.policy.namespace;
    let client = secret(spec, "oidc.clientSecret", namespace);
    if spec.has("oidc.clientIDRef") && secret(spec, "oidc.clientIDRef", namespace) != client {
        spec.remark(
            "oidc.clientIDRef",
            Refused,
            "move client-id into the Secret of clientSecret",
        );
    }
    let callback = spec.text("oidc.redirectURL").map(|url| {
        let after_scheme = url.split_once("://").map_or("", |(_, rest)| rest);
        let (host, path) = after_scheme.split_at(after_scheme.find('/').unwrap_or_default());
        if !host.starts_with('%') {
            spec.remark("oidc.redirectURL", Changed, "the callback has the host of each request, so the issuer must permit all hosts of the targets");
        }
        path.to_owned()
    });
    let mut scopes = spec.texts("oidc.scopes");
    if scopes.is_empty() {
        scopes.push("openid".into());
    }
    if spec.flag("oidc.refreshToken") == Some(false) {
        spec.remark(
            "oidc.refreshToken",
            Changed,
            "shards use a refresh token if the issuer sends one",
        );
    }
    let resources = spec.texts("oidc.resources");
    let forwards = spec.flag("oidc.forwardAccessToken") == Some(true);
    json!({
        "issuer": spec.take("oidc.provider.issuer"),
        "backendRef": backend(spec, "oidc.provider", context),
        "clientID": spec.take("oidc.clientID"),
        "secretRef": client,
        "scopes": scopes,
        "parameters": Vec::from_iter(resources.iter().map(|value| json!({"name": "resource", "value": value}))),
        "callbackPath": callback,
        "logoutPath": spec.text("oidc.logoutPath").unwrap_or_else(|| "/logout".into()),
        "logoutURL": spec.take("oidc.provider.endSessionEndpoint"),
        "logoutWithIDToken": true,
        "forwardAccessToken": forwards.then_some(true),
        // In Envoy, a session ends with its tokens.
        "refreshClaims": (!forwards).then_some(true),
    })
}
