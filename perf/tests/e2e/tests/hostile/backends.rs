//! Routes to addresses that a tenant must not reach, to the tenant's own Gateway, and to faulty backends.

use std::fs;

use perf_e2e::{Neighbour, Up, wait_for};

use super::tenant::{Backend, Rule, at, external, get, send, serve};

#[test]
fn routes_do_not_lead_to_the_installation_or_to_metadata_services() {
    perf_testing::in_own_network(|| {
        let up = Up::start("quickstart");
        let neighbour = Neighbour::start(&up);
        let operator = up.operator().unwrap();
        let address = |name: &str| operator[name].as_str().unwrap().to_owned();
        let shard = fs::read_to_string(up.data.join("shard-1/admin.addr")).unwrap();
        let admin = address("admin");
        let port = admin.rsplit_once(':').unwrap().1;
        let refused = [
            at(&admin),
            at(address("stream")),
            at(shard),
            at(format!("0.0.0.0:{port}")),
            at(format!("[::ffff:127.0.0.1]:{port}")),
            at("169.254.169.254:80"),
            at("[fe80::1]:80"),
            external("localhost", port.parse().unwrap()),
        ];
        let paths: Vec<String> = (0..=refused.len()).map(|n| format!("/{n}")).collect();
        let backend = Backend::start("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        let services = refused.iter().cloned().chain([at(backend.address)]);
        let rules = paths.iter().zip(services);
        let rules: Vec<Rule<'_>> = rules
            .map(|(path, service)| Rule { path, service })
            .collect();
        let gateway = serve(&up, None, &rules);
        for (path, service) in paths.iter().zip(&refused) {
            let response = get(gateway, path);
            assert!(response.starts_with("HTTP/1.1 502 "), "{service}{response}");
            assert!(response.contains("is not allowed"), "{service}{response}");
        }
        // Other loopback addresses are the backends of this machine.
        let response = get(gateway, paths.last().unwrap());
        assert!(response.ends_with("\r\n\r\nok"), "{response}");
        neighbour.expect_no_errors();
    });
}

#[test]
fn a_route_to_its_own_gateway_ends_after_a_few_hops() {
    let up = Up::start("quickstart");
    let neighbour = Neighbour::start(&up);
    let address = up.address(201);
    let service = at(format!("{address}:{}", super::tenant::PORT));
    let gateway = serve(&up, Some(&address), &[Rule { path: "/", service }]);
    for _ in 0..20 {
        let response = get(gateway, "/");
        assert!(response.starts_with("HTTP/1.1 508 "), "{response}");
    }
    neighbour.expect_no_errors();
}

#[test]
fn uploads_to_a_backend_with_http_1_0_keep_their_bodies() {
    let up = Up::start("quickstart");
    let neighbour = Neighbour::start(&up);
    let backend =
        Backend::start("HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\nok");
    let service = at(backend.address);
    let gateway = serve(&up, None, &[Rule { path: "/", service }]);
    for number in 0..10 {
        assert!(get(gateway, "/").starts_with("HTTP/1.1 200 "));
        let request = format!(
            "POST / HTTP/1.1\r\nHost: evil.test\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n\
             7\r\nupload{number}\r\n0\r\n\r\n"
        );
        assert!(send(gateway, &request).starts_with("HTTP/1.1 200 "));
        // It answers before it has read the body.
        wait_for("the body", || {
            backend
                .seen()
                .contains(&format!("upload{number}"))
                .then_some(())
        });
    }
    neighbour.expect_no_errors();
}
