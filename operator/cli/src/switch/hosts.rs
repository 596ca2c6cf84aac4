//! Which Ingresses move with a host. [pure]
//!
//! A target applies to all names of its Ingress, and external-dns takes a name from any Ingress that
//! has it. So Ingresses that share a name can only move together.

use std::collections::BTreeSet;

use anyhow::{bail, ensure};
use api::ingress::EXTERNAL_DNS_PREFIXES;
use serde_json::Value;

use crate::objects::list;
use crate::query::Objects;

/// Parses an argument.
pub(super) fn parse(text: &str) -> Result<String, &'static str> {
    let host = normalized(text);
    operator_objects::manifest::is_dns_subdomain(host.strip_prefix("*.").unwrap_or(&host))
        .then_some(host)
        .ok_or("write a hostname without a scheme, a port or a path")
}

/// The names for which external-dns creates records.
///
/// A wildcard in `tls` does not count. It usually describes a certificate that many Ingresses
/// share, and each of their hosts has its own record.
pub(super) fn published_by(ingress: &Value) -> BTreeSet<String> {
    let spec = &ingress["spec"];
    let of_rules = list(&spec["rules"]).filter_map(|rule| rule["host"].as_str());
    let of_tls = tls_hosts(ingress).filter(|host| !host.starts_with('*'));
    let annotated = EXTERNAL_DNS_PREFIXES
        .iter()
        .filter_map(|prefix| {
            ingress["metadata"]["annotations"][format!("{prefix}hostname")].as_str()
        })
        .flat_map(|names| names.split(','));
    let hosts = of_rules.chain(of_tls).chain(annotated).map(normalized);
    hosts.filter(|host| !host.is_empty()).collect()
}

/// Fails for a host that none of the Ingresses has.
pub(super) fn ensure_known(ingresses: &Objects, hosts: &[String]) -> anyhow::Result<()> {
    let known = all_hosts(ingresses);
    match hosts.iter().find(|host| !known.contains(*host)) {
        Some(host) => bail!("no Ingress has the host {host}; see `shardway get ingress -A`"),
        None => Ok(()),
    }
}

/// Fails if the Ingresses would move a host that the user has not named.
pub(super) fn ensure_no_unnamed_hosts(ingresses: &Objects, hosts: &[String]) -> anyhow::Result<()> {
    for (id, ingress) in ingresses {
        let others: Vec<String> = published_by(ingress)
            .into_iter()
            .filter(|host| !hosts.contains(host))
            .collect();
        ensure!(
            others.is_empty(),
            "nothing was changed: {id} also has {}; name all its hosts, or split the Ingress",
            others.join(", ")
        );
    }
    Ok(())
}

/// Whether two Ingresses have a host in common, at one address.
pub(super) fn share_clients(first: &Value, second: &Value) -> bool {
    let address = |ingress: &Value| ingress["status"]["loadBalancer"]["ingress"][0].clone();
    address(first) == address(second) && !published_by(first).is_disjoint(&published_by(second))
}

/// Keeps the Ingresses that have one of the hosts. Here, a wildcard in `tls` counts.
pub(super) fn retain_named(ingresses: &mut Objects, hosts: &[String]) {
    ingresses.retain(|_, ingress| {
        let mut own = published_by(ingress)
            .into_iter()
            .chain(tls_hosts(ingress).map(normalized));
        own.any(|host| hosts.contains(&host))
    });
}

/// As [`retain_named`], and also keeps each Ingress that shares a host with a kept one.
pub(super) fn retain_linked(ingresses: &mut Objects, hosts: &[String]) {
    let mut hosts = hosts.to_vec();
    loop {
        let mut named = ingresses.clone();
        retain_named(&mut named, &hosts);
        let linked = all_hosts(&named);
        if linked.iter().all(|host| hosts.contains(host)) {
            *ingresses = named;
            return;
        }
        hosts = linked.into_iter().collect();
    }
}

fn tls_hosts(ingress: &Value) -> impl Iterator<Item = &str> {
    let entries = list(&ingress["spec"]["tls"]);
    entries
        .flat_map(|entry| list(&entry["hosts"]))
        .filter_map(Value::as_str)
}

fn all_hosts(ingresses: &Objects) -> BTreeSet<String> {
    ingresses.values().flat_map(published_by).collect()
}

fn normalized(host: &str) -> String {
    host.trim().trim_end_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use api::Kind;
    use serde_json::json;

    use super::*;
    use crate::query::Id;

    fn ingresses(all: &[(&str, &[&str])]) -> Objects {
        let ingress = |(name, hosts): &(&str, &[&str])| {
            let rules: Vec<Value> = hosts.iter().map(|host| json!({"host": host})).collect();
            let spec = json!({"rules": rules, "tls": [{"hosts": ["*.test"]}]});
            (
                Id::new(Kind::Ingress.into(), "shop", name),
                json!({"spec": spec}),
            )
        };
        all.iter().map(ingress).collect()
    }

    fn names(ingresses: &Objects) -> Vec<&str> {
        ingresses.keys().map(|id| id.name.as_str()).collect()
    }

    #[test]
    fn the_way_back_takes_all_ingresses_that_share_a_host() {
        let all = ingresses(&[
            ("ab", &["a.test", "b.test"]),
            ("bc", &["b.test", "c.test"]),
            ("c", &["c.test"]),
            ("d", &["d.test"]),
        ]);
        let (mut named, mut linked, hosts) = (all.clone(), all, ["a.test".to_owned()]);
        retain_named(&mut named, &hosts);
        retain_linked(&mut linked, &hosts);
        assert_eq!(
            (names(&named), names(&linked)),
            (vec!["ab"], vec!["ab", "bc", "c"])
        );
        let error = ensure_no_unnamed_hosts(&named, &hosts)
            .err()
            .map(|error| error.to_string());
        assert!(error.is_some_and(|message| message.contains("also has b.test;")));
    }

    #[test]
    fn a_wildcard_moves_with_each_ingress_that_has_it_in_tls() {
        let mut all = ingresses(&[("any", &["*.test"]), ("one", &["a.test"])]);
        retain_named(&mut all, &["*.test".to_owned()]);
        assert_eq!(names(&all), ["any", "one"]);
    }

    #[test]
    fn the_names_of_tls_and_of_the_annotation_move_too() {
        let ingress = json!({
            "metadata": {"annotations": {"external-dns.alpha.kubernetes.io/hostname": "A.test., b.test"}},
            "spec": {"rules": [{}, {"host": "*.c.test"}], "tls": [{"hosts": ["d.test", "*.test"]}]},
        });
        let hosts: Vec<String> = published_by(&ingress).into_iter().collect();
        assert_eq!(hosts, ["*.c.test", "a.test", "b.test", "d.test"]);
    }

    #[test]
    fn an_argument_is_a_hostname() {
        assert_eq!(parse("Shop.Test."), Ok("shop.test".into()));
        assert_eq!(parse("*.test"), Ok("*.test".into()));
        assert!(parse("https://shop.test").is_err());
    }
}
