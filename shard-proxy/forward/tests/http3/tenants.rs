//! Budgets, and a shared address.

use std::collections::BTreeMap;
use std::time::Duration;

use api::{GatewayKey, ShardId, TenantId};
use api_snapshot::config::{GatewayEntry, ListenerSpec};
use api_snapshot::tenancy::{Budget, Sharing, TenantFact};
use api_telemetry::names;

use super::Site;
use super::handshakes::send_first_packets;
use crate::support::http3::{Client, http3_listener, rest, soon};
use crate::support::{block_on, entries, listener, rule, table_of, until};

fn set_budget(site: &Site, tenant: &str, budget: Budget) {
    let fact = TenantFact {
        weight: 1,
        budget,
        ..TenantFact::default()
    };
    site.shard
        .plane
        .set_tenant(&TenantId::Namespace(tenant.into()), Some(&fact), ShardId(0));
}

const ONE_CONNECTION: fn() -> Budget = || Budget {
    connections: Some(1),
    ..Budget::default()
};

#[test]
fn only_clients_that_prove_their_address_use_the_budget() {
    let site = Site::new();
    set_budget(&site, "shop", ONE_CONNECTION());
    block_on(async {
        send_first_packets(&site, 10).await;
        until(|| site.events("retry") == 10).await;
        let first = site.connect().await;
        assert_eq!(first.get("/2").await.unwrap().status(), 200);
        assert!(
            Client::connect(&site.endpoint(), site.shard.address, "a.test")
                .await
                .is_err()
        );
    });
    // Each of the two packets of a ClientHello can count.
    assert!((1..=2).contains(&site.shard.counter(names::CONNECTION_FAILURES, "budget")));
}

#[test]
fn the_byte_rate_holds_a_response_back_until_it_is_raised() {
    let site = Site::new();
    set_budget(
        &site,
        "shop",
        Budget {
            bytes_per_second: Some(1000),
            ..Budget::default()
        },
    );
    block_on(async {
        let client = site.connect().await;
        let mut stream = client.begin("GET", "/2000000").await.unwrap();
        stream.finish().await.unwrap();
        soon(stream.recv_response()).await.unwrap();
        assert!(
            tokio::time::timeout(Duration::from_secs(2), rest(&mut stream))
                .await
                .is_err()
        );
        assert!(client.quic.stats().udp_rx.bytes < 200_000);
        set_budget(&site, "shop", Budget::default());
        rest(&mut stream).await.unwrap();
        assert!(client.quic.stats().udp_rx.bytes > 2_000_000);
    });
}

/// The Gateway of the site becomes a front. `a.test` belongs to the tenant `a`, and `b.test` to `b`.
fn share_address(site: &Site) {
    let with_role = |listener: ListenerSpec, tenant: &str, sharing| {
        let mut entries = entries(
            vec![("web", listener)],
            vec![rule("/", &[("a", 1)], vec![])],
        );
        if let GatewayEntry::Gateway(spec) = &mut entries[0].1 {
            (spec.tenant, spec.sharing) = (TenantId::Namespace(tenant.into()), Some(sharing));
        }
        entries
    };
    let Site { shard, .. } = site;
    shard.serve_entries(with_role(
        http3_listener(Some("*.front.test"), &[]),
        "shop",
        Sharing::Front,
    ));
    for tenant in ["a", "b"] {
        let listener = listener(Some(&format!("{tenant}.test")), Some("server"));
        let entries = with_role(listener, tenant, Sharing::Member(shard.gateway.clone()));
        let table = table_of(&shard.plane, &GatewayKey::new(tenant, "edge"), 1, entries);
        block_on(
            shard
                .plane
                .activate(shard.plane.prepare(table, &BTreeMap::new()).unwrap()),
        );
    }
}

#[test]
fn a_connection_to_a_shared_address_belongs_to_the_member_of_its_server_name() {
    let site = Site::new();
    share_address(&site);
    set_budget(&site, "a", ONE_CONNECTION());
    assert!(site.head_over_tcp("b.test").contains("alt-svc: h3="));
    block_on(async {
        let connect =
            async |host| Client::connect(&site.endpoint(), site.shard.address, host).await;
        let of_a = connect("a.test").await.unwrap();
        assert_eq!(of_a.get("/2").await.unwrap().status(), 200);
        // The certificate has both hosts, so a browser would reuse the connection.
        assert_eq!(of_a.get("b.test/2").await.unwrap().status(), 421);
        assert!(connect("a.test").await.is_err());
        assert_eq!(
            connect("b.test")
                .await
                .unwrap()
                .get("/2")
                .await
                .unwrap()
                .status(),
            200
        );
    });
}
