//! The cases as filters of Envoy.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::ensure;
use serde_json::{Value, json};

use super::case::{self, BURST, Case, HOST, SECOND_CLIENT};
use super::issuer::{AUDIENCE, Issuer};
use crate::peers::{self, EnvoyConfig, Peer};

/// The port of the first case.
const FIRST_PORT: u16 = 19130;

/// Starts Envoy with a listener for each case. Also returns [`Case::credential`] of each case.
pub(super) fn start(
    folder: &Path,
    program: Option<&Path>,
    issuer: &Issuer,
) -> anyhow::Result<Option<(Peer, Vec<Option<String>>)>> {
    let config = EnvoyConfig {
        filtered: &Case::ALL.map(|case| (address(case), filters(case, issuer))),
        issuer: Some(issuer.address),
        secrets: &[
            json!({"name": "secret", "generic_secret": {"secret": {"inline_string": "s".repeat(32)}}}),
        ],
        ..EnvoyConfig::default()
    };
    let Some(peer) = peers::envoy(folder, program, &config)? else {
        return Ok(None);
    };
    let mut credentials = Vec::new();
    for case in Case::ALL {
        let header = case.credential(address(case), issuer)?;
        if case.has(Case::RateLimit) {
            let status = || case::status(address(case), SECOND_CLIENT, header.as_deref());
            ensure!(
                [status()?, status()?] == [200, 429],
                "{}: Envoy does not limit by address",
                case.title()
            );
        }
        credentials.push(header);
    }
    Ok(Some((peer, credentials)))
}

pub(super) fn address(case: Case) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], FIRST_PORT + case as u16))
}

fn filters(case: Case, issuer: &Issuer) -> Vec<Value> {
    let all = [
        (Case::Addresses, addresses()),
        (Case::RateLimit, rate_limit()),
        (Case::Jwt, jwt(issuer)),
        (Case::Oidc, oidc(issuer)),
    ];
    all.into_iter()
        .filter_map(|(part, filter)| case.has(part).then_some(filter))
        .collect()
}

/// This matcher uses a trie. Envoy would search a list of principals one by one.
fn addresses() -> Value {
    let ranges = case::ranges()
        .map(|(address, bits)| json!({"address_prefix": address, "prefix_len": bits}));
    let ranges = json!({"stat_prefix": "ip", "cidr_ranges": Vec::from_iter(ranges)});
    let matcher = json!({
        "predicate": {"single_predicate": {
            "input": typed("extensions.matching.common_inputs.network.v3.SourceIPInput", json!({})),
            "custom_match": typed("extensions.matching.input_matchers.ip.v3.Ip", ranges),
        }},
        "on_match": {"action": typed("config.rbac.v3.Action", json!({"name": "allow", "action": "ALLOW"}))},
    });
    typed(
        "extensions.filters.http.rbac.v3.RBAC",
        json!({"matcher": {"matcher_list": {"matchers": [matcher]}}}),
    )
}

/// A bucket for each address. The small bucket of [`SECOND_CLIENT`] shows that the filter works.
fn rate_limit() -> Value {
    let bucket =
        |size: u32| json!({"max_tokens": size, "tokens_per_fill": 1, "fill_interval": "60s"});
    let always = json!({"runtime_key": "limit", "default_value": {"numerator": 100}});
    let config = json!({
        "stat_prefix": "limit", "filter_enabled": always, "filter_enforced": always,
        "token_bucket": bucket(1), "always_consume_default_token_bucket": false,
        "rate_limits": [{"actions": [{"remote_address": {}}]}],
        "descriptors": [
            {"entries": [{"key": "remote_address", "value": SECOND_CLIENT}], "token_bucket": bucket(1)},
            {"entries": [{"key": "remote_address"}], "token_bucket": bucket(BURST)},
        ],
    });
    typed(
        "extensions.filters.http.local_ratelimit.v3.LocalRateLimit",
        config,
    )
}

fn jwt(issuer: &Issuer) -> Value {
    let config = json!({
        "providers": {"p": {
            "issuer": issuer.url(), "audiences": [AUDIENCE], "forward": true,
            "local_jwks": {"inline_string": issuer.key_set().to_string()},
            "jwt_cache_config": {"jwt_cache_size": 100},
            "claim_to_headers": [{"claim_name": "sub", "header_name": "x-user"}],
        }},
        "rules": [{"match": {"prefix": "/"}, "requires": {"provider_name": "p"}}],
    });
    typed(
        "extensions.filters.http.jwt_authn.v3.JwtAuthentication",
        config,
    )
}

fn oidc(issuer: &Issuer) -> Value {
    let url = issuer.url();
    let config = json!({"config": {
        "authorization_endpoint": format!("{url}/login"),
        "token_endpoint": {"cluster": "issuer", "uri": format!("{url}/token"), "timeout": "5s"},
        "redirect_uri": format!("http://{HOST}/oauth2/callback"),
        "redirect_path_matcher": {"path": {"exact": "/oauth2/callback"}},
        "signout_path": {"path": {"exact": "/oauth2/logout"}},
        "credentials": {"client_id": AUDIENCE, "token_secret": {"name": "secret"}, "hmac_secret": {"name": "secret"}},
    }});
    typed("extensions.filters.http.oauth2.v3.OAuth2", config)
}

fn typed(name: &str, mut config: Value) -> Value {
    config["@type"] = json!(format!("type.googleapis.com/envoy.{name}"));
    json!({"name": name, "typed_config": config})
}
