//! Addresses that routes must not reach.

use std::sync::Arc;

use crate::support::{Scripted, Shard, backend_key, rule, status};
use api_snapshot::facts::{Backend, BackendProtocol, Endpoint, EndpointAddress};
use api_telemetry::names;
use shard_proxy_forward::Destinations;

fn shard(destinations: &Arc<Destinations>) -> Shard {
    Shard::with(vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.destinations = Arc::clone(destinations);
    })
}

#[test]
fn in_a_cluster_no_connection_is_opened_to_a_loopback_address_or_to_a_name_of_one() {
    perf_testing::in_own_network(|| {
        let inside = Scripted::ok();
        let shard = shard(&Arc::new(Destinations::new(false)));
        let addresses = [
            EndpointAddress::Ip(inside.address.ip()),
            EndpointAddress::Ip("::ffff:127.0.0.1".parse().unwrap()),
            EndpointAddress::Ip("0.0.0.0".parse().unwrap()),
            EndpointAddress::Host("localhost".into()),
        ];
        for (address, count) in addresses.into_iter().zip(1..) {
            for protocol in [BackendProtocol::Http1, BackendProtocol::H2c] {
                let backend = Backend {
                    retry_constraint: None,
                    protocol,
                    endpoints: vec![Endpoint::new(address.clone(), inside.address.port())],
                    wake_timeout_ms: None,
                    keep_alive_ms: None,
                    shard_zones: None,
                    settings: None,
                };
                shard.plane.set_backend(&backend_key("a"), &backend);
                let response = shard.connect().get("/dump");
                assert_eq!(status(&response), 502, "{address:?}: {response}");
                assert!(response.contains("address of this backend is not allowed"));
            }
            assert_eq!(shard.counter(names::REQUEST_FAILURES, "UAR"), 2 * count);
        }
        assert_eq!(inside.connections(), 0);
    });
}

#[test]
fn on_one_machine_backends_are_reached_and_the_ports_of_the_installation_are_not() {
    perf_testing::in_own_network(|| {
        let (admin, backend) = (Scripted::ok(), Scripted::ok());
        let destinations = Arc::new(Destinations::new(true));
        destinations.protect(vec![admin.address.to_string().parse().unwrap()]);
        let shard = shard(&destinations);
        shard.backend("a", BackendProtocol::Http1, &[admin.address]);
        assert_eq!(status(&shard.connect().get("/")), 502);
        shard.backend("a", BackendProtocol::Http1, &[backend.address]);
        assert_eq!(status(&shard.connect().get("/")), 200);
        assert_eq!((admin.connections(), backend.connections()), (0, 1));
    });
}
