//! `rateLimits`. No bucket refills while a test runs, unless the test says so.

use std::net::SocketAddr;

use api::ShardId;
use api_snapshot::config::{LimitKey, PolicyField, RateLimit};
use api_snapshot::facts::Placement;
use api_snapshot::policy_facts::Peers;
use api_snapshot::{Fact, FactKey};
use api_telemetry::names;
use serde_json::json;

use crate::site::{Site, from, on_gateway, ranges};
use crate::support::wait_for;
use crate::tokens::{claims, get_with, jwt, trusted_key};

pub(crate) fn limit(burst: u32, by: &[LimitKey]) -> RateLimit {
    RateLimit {
        name: format!("{by:?}"),
        count: 1,
        interval_ms: 3_600_000,
        burst,
        by: by.to_vec(),
        except: Vec::new(),
        only_observes: false,
    }
}

fn field(limit: RateLimit) -> PolicyField {
    PolicyField::RateLimits(vec![limit])
}

/// How many of 5 requests pass.
fn admitted(site: &Site, headers: &[(&str, &str)]) -> usize {
    let statuses = Vec::from_iter((0..5).map(|_| site.get("/", headers).status()));
    assert!(
        statuses.iter().all(|status| matches!(status, 200 | 429)),
        "{statuses:?}"
    );
    statuses.iter().filter(|status| **status == 200).count()
}

#[test]
fn a_refusal_states_the_wait_and_a_new_rate_keeps_the_bucket() {
    let site = Site::new([field(limit(3, &[]))]);
    assert_eq!(admitted(&site, &[]), 3);
    let wait = || {
        site.get("/", &[])
            .header("retry-after")
            .unwrap()
            .parse::<u32>()
            .unwrap()
    };
    assert!((3500..=3600).contains(&wait()));
    assert_eq!(site.shard.counter(names::RATE_LIMIT_EXCEEDED, "enforce"), 3);
    let refusal = site.get("/", &[]);
    assert_eq!(
        ["limit", "remaining", "reset"].map(|name| refusal.header(&format!("ratelimit-{name}"))),
        [Some("1"), Some("0"), refusal.header("retry-after")]
    );
    site.set_policies([on_gateway([field(RateLimit {
        count: 2,
        ..limit(3, &[])
    })])]);
    assert!((1700..=1800).contains(&wait()));
    // At this rate, it refills.
    site.set_policies([on_gateway([field(RateLimit {
        interval_ms: 50,
        ..limit(3, &[])
    })])]);
    wait_for(|| (site.get("/", &[]).status() == 200).then_some(()));
}

#[test]
fn each_address_has_a_bucket_and_ipv6_one_for_each_subscriber() {
    let except = ranges(&["10.9.0.0/16"]);
    let site = Site::new([field(RateLimit {
        except,
        ..limit(2, &[LimitKey::ClientIp])
    })]);
    let clients = [
        "10.0.0.1",
        "10.0.0.2",
        "::ffff:10.0.0.2",
        "fd00::1",
        "fd00::2",
        "fd00:0:0:1::1",
        "10.9.0.1",
    ];
    assert_eq!(
        clients.map(|client| admitted(&site, &[from(client)])),
        [2, 2, 0, 2, 0, 2, 5]
    );
}

#[test]
fn omitting_a_header_does_not_lift_its_limit() {
    let site = Site::new([field(limit(
        2,
        &[LimitKey::Header("x-team".into()), LimitKey::Route],
    ))]);
    let requests = [
        &[("x-team", "a")][..],
        &[("x-team", "b")],
        &[],
        &[("x-team", "")],
    ];
    assert_eq!(
        requests.map(|headers| admitted(&site, headers)),
        [2, 2, 2, 0]
    );
}

#[test]
fn refused_requests_do_not_use_up_the_limits_of_others() {
    let limits = vec![
        limit(4, &[]),
        limit(1, &[LimitKey::User]),
        limit(2, &[LimitKey::Claim("team".into())]),
    ];
    let site = Site::new([jwt(|_| {}), PolicyField::RateLimits(limits)]);
    let key = trusted_key(&site);
    for _ in 0..5 {
        assert_eq!(get_with(&site, "wrong").status(), 401);
    }
    let users = [
        ("a", 1),
        ("a", 1),
        ("b", 1),
        ("c", 1),
        ("d", 2),
        ("e", 3),
        ("f", 4),
    ];
    let status = |(user, team)| {
        get_with(
            &site,
            &key.sign(&claims(json!({"sub": user, "team": team}))),
        )
        .status()
    };
    assert_eq!(users.map(status), [200, 429, 200, 429, 200, 200, 429]);
}

#[test]
fn a_limit_that_observes_only_counts() {
    let site = Site::new([field(RateLimit {
        only_observes: true,
        ..limit(2, &[])
    })]);
    assert_eq!(admitted(&site, &[]), 5);
    assert_eq!(
        ["observe", "enforce"].map(|mode| site.shard.counter(names::RATE_LIMIT_EXCEEDED, mode)),
        [3, 0]
    );
}

/// A shard with 4 requests for each address.
fn shard(id: u32) -> Site {
    Site::configured([field(limit(4, &[LimitKey::ClientIp]))], |config| {
        config.shard = ShardId(id);
    })
}

/// Shards that know each other.
fn shards(count: u32) -> Vec<Site> {
    let sites = Vec::from_iter((0..count).map(shard));
    introduce(&sites);
    sites
}

fn peer_address(site: &Site) -> SocketAddr {
    site.shard.plane.peer_address().unwrap()
}

fn introduce(sites: &[Site]) {
    let addresses = Vec::from_iter(sites.iter().map(peer_address));
    sites.iter().for_each(|site| set_peers(site, &addresses));
}

fn set_peers(site: &Site, addresses: &[SocketAddr]) {
    let ids = (0..).map(ShardId).take(addresses.len());
    let (plane, key) = (
        &site.shard.plane,
        FactKey::Placement(site.shard.gateway.clone()),
    );
    plane.set_policy_fact(
        &key,
        Some(Fact::Placement(Placement::new(ids.clone().collect(), None))),
    );
    plane.set_policy_fact(
        &FactKey::Peers,
        Some(Fact::Peers(Peers(
            ids.zip(addresses.iter().copied()).collect(),
        ))),
    );
}

/// Waits until all shards have charged what `sender` has admitted. It uses two new buckets: a shard that has the second one has
/// finished the datagram with the first one.
fn wait_for_counts(sites: &[Site], sender: &Site) {
    let keys = |site: &Site| site.shard.counter(names::RATE_LIMIT_KEYS, "");
    for _ in 0..2 {
        sender.get("/", &[from(&format!("10.1.0.{}", keys(sender)))]);
        wait_for(|| {
            sites
                .iter()
                .all(|site| keys(site) == keys(sender))
                .then_some(())
        });
    }
}

#[test]
fn shards_share_one_bucket() {
    for count in [2, 4] {
        let sites = shards(count);
        let is_exact = |client: &str| {
            let passed = sites.iter().cycle().take(6).filter(|site| {
                let status = site.get("/", &[from(client)]).status();
                wait_for_counts(&sites, site);
                status == 200
            });
            let passed = passed.count();
            assert!(passed <= 4, "{count} shards have admitted {passed}");
            passed == 4
        };
        // A shard that stalls for a second makes the others stricter for a moment.
        assert!(
            ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
                .into_iter()
                .any(is_exact)
        );
    }
}

#[test]
fn a_shard_keeps_to_its_part_while_its_peer_is_silent() {
    let sites = shards(2);
    // With another secret, its datagrams are not authentic.
    sites[1].set_secret(Some(2));
    wait_for(|| (sites[0].events("counts_refused") > 0).then_some(()));
    wait_for(|| (sites[0].shard.counter(names::RATE_LIMIT_PEERS_SILENT, "") == 1).then_some(()));
    assert_eq!(admitted(&sites[0], &[]), 2);
}

#[test]
fn a_shard_that_joins_shares_the_buckets_and_one_that_leaves_returns_its_part() {
    let mut sites = shards(2);
    sites.push(shard(2));
    introduce(&sites);
    for (user, other, client) in [(2, 0, "10.0.0.1"), (1, 2, "10.0.0.2")] {
        assert!(admitted(&sites[user], &[from(client)]) > 0);
        wait_for_counts(&sites, &sites[user]);
        assert!(admitted(&sites[other], &[from(client)]) < 4);
    }
    let silent = || sites[0].shard.counter(names::RATE_LIMIT_PEERS_SILENT, "");
    sites[1..].iter().for_each(|site| site.set_secret(None));
    wait_for(|| (silent() == 2).then_some(()));
    introduce(&sites[..1]);
    wait_for(|| (silent() == 0).then_some(()));
    assert_eq!(admitted(&sites[0], &[from("10.0.0.3")]), 4);
}

#[test]
fn requests_that_a_route_refuses_do_not_use_up_the_limit_of_its_gateway() {
    let site = Site::new([]);
    let of_gateway = crate::site::added(on_gateway([field(limit(5, &[]))]));
    site.set_policies([
        of_gateway.clone(),
        crate::site::on_rule(0, [field(limit(2, &[]))]),
    ]);
    assert_eq!(admitted(&site, &[]), 2);
    site.set_policies([of_gateway]);
    assert_eq!(admitted(&site, &[]), 3);
}
