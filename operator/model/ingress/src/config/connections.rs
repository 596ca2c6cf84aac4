//! The keys of the ConfigMap that become a ClientPolicy.

use serde_json::{Value, json};

use super::Keys;
use crate::catalogue::Scope;
use crate::finding::Verdict;
use crate::values;

impl Keys<'_> {
    pub(super) fn client_policy(
        &mut self,
        trusts_scheme: bool,
        has_real_ip: bool,
        has_proxy_protocol: bool,
    ) -> Value {
        let mut policy = json!({"headers": {"realIP": true, "requestID": true}});
        let proxies = self.restriction("proxy-real-ip-cidr", values::ranges);
        let has_proxies = proxies.is_some();
        let proxies = proxies.unwrap_or_else(|| vec!["0.0.0.0/0".into()]);
        let header = self.restriction("forwarded-for-header", values::token);
        if has_proxy_protocol {
            policy["proxyProtocol"] = json!({"mode": "Required", "trustedCIDRs": proxies});
            let message = "on a shared address, move proxyProtocol to a ClientPolicy for the Gateway `shared`, or to the entry of ingress.classes";
            self.report("use-proxy-protocol", Verdict::Changed, message);
        }
        if trusts_scheme || (has_real_ip && !has_proxy_protocol) {
            policy["clientIP"] =
                match header.filter(|name| !name.eq_ignore_ascii_case("x-forwarded-for")) {
                    Some(name) => json!({"from": "Header", "name": name, "trustedCIDRs": proxies}),
                    None => json!({"from": "XForwardedFor", "trustedCIDRs": proxies}),
                };
            if !has_proxies {
                let message = "it is not set, so each client can choose its address, as with ingress-nginx; list your load balancers";
                self.report("proxy-real-ip-cidr", Verdict::Changed, message);
            }
        }
        let versions = self.setting("ssl-protocols", values::literal);
        let has = |version| {
            versions
                .as_ref()
                .is_none_or(|all| all.split(' ').any(|one| one == version))
        };
        match (has("TLSv1.2"), has("TLSv1.3")) {
            (false, true) => policy["tls"] = json!({"minVersion": "1.3"}),
            (true, false) => policy["tls"] = json!({"maxVersion": "1.2"}),
            _ => {}
        }
        if versions.is_some() && (has("TLSv1") || has("TLSv1.1")) {
            self.report(
                "ssl-protocols",
                Verdict::Changed,
                "shards have no version below TLS 1.2",
            );
        }
        policy["tls"]["cipherSuites"] = json!(self.cipher_suites());
        policy
    }

    /// Those of `ssl-ciphers` that shards have. It does not restrict TLS 1.3.
    fn cipher_suites(&mut self) -> Vec<String> {
        const KEY: &str = "ssl-ciphers";
        let Some(text) = self.setting(KEY, values::literal) else {
            return Vec::new();
        };
        let names = text
            .split([':', ',', ' '])
            .filter(|name| !name.is_empty() && !name.starts_with("TLS_"));
        // A class such as HIGH or EECDH+AESGCM could stand for any of them.
        let is_list = names
            .clone()
            .all(|name| name.contains('-') && !name.contains('+'));
        let removed = |name: &str| {
            names
                .clone()
                .any(|other| other.strip_prefix(['!', '-']) == Some(name))
        };
        let suites = std::collections::BTreeSet::from_iter(
            names
                .clone()
                .filter(|name| !removed(name))
                .filter_map(cipher_suite),
        );
        if !is_list || suites.is_empty() {
            self.lose(KEY, Scope::Nothing, "shards have only ECDHE with AES-GCM or ChaCha20, and offer all of these; list some by their names");
            return Vec::new();
        }
        self.report(
            KEY,
            Verdict::Changed,
            "shards offer those with ECDHE and AES-GCM or ChaCha20",
        );
        Vec::from_iter(suites)
    }
}

/// The name at IANA for one of OpenSSL, if shards have the cipher suite.
pub fn cipher_suite(name: &str) -> Option<String> {
    let (key, cipher) = name.strip_prefix("ECDHE-")?.split_once('-')?;
    let cipher = match cipher {
        "AES128-GCM-SHA256" => "AES_128_GCM_SHA256",
        "AES256-GCM-SHA384" => "AES_256_GCM_SHA384",
        "CHACHA20-POLY1305" => "CHACHA20_POLY1305_SHA256",
        _ => return None,
    };
    ["RSA", "ECDSA"]
        .contains(&key)
        .then(|| format!("TLS_ECDHE_{key}_WITH_{cipher}"))
}
