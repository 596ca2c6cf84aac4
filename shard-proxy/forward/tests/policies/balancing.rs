//! The fields of a BackendPolicy.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, RwLock};

use api_snapshot::backend_settings::{
    BackendSettings, Ejection, HashKey, HealthCheck, Probe, RequestLimit,
};
use api_snapshot::config::{BackendTarget, BackendTls, Trust};
use api_snapshot::facts::BackendProtocol::{self, H2c, Http1};
use api_telemetry::names;
use bytes::Bytes;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::site::{
    Message, Site, addresses_of, ext_auth, from, response, server, silence, to_backend,
};
use crate::support::tls::Authority;
use crate::support::{
    HOUR, Scripted, Shard, backend_key, http2, read_head, refusing, rule, status, unreachable,
    wait_for,
};

const HOUR_MS: u32 = HOUR.as_millis() as u32;

fn set(site: &Site, endpoints: &[SocketAddr], change: impl FnOnce(&mut BackendSettings)) {
    set_with(site, Http1, endpoints, change);
}

fn set_with(
    site: &Site,
    protocol: BackendProtocol,
    endpoints: &[SocketAddr],
    change: impl FnOnce(&mut BackendSettings),
) {
    let mut settings = BackendSettings::default();
    change(&mut settings);
    site.shard
        .set_backend_with(&backend_key("a"), protocol, endpoints, Some(settings));
}

/// Each answers with its number.
fn numbered(count: usize) -> Vec<Scripted> {
    Vec::from_iter(
        (0..count).map(|number| server(move |_| response(200, &[], &number.to_string()))),
    )
}

fn number(response: Message) -> usize {
    response.body_text().parse().unwrap()
}

/// An endpoint that answers only while nobody has locked the gate.
fn gated() -> (Scripted, Arc<RwLock<()>>) {
    let gate = Arc::new(RwLock::new(()));
    let shared = Arc::clone(&gate);
    let endpoint = server(move |_| {
        drop(shared.read());
        response(200, &[], "")
    });
    (endpoint, gate)
}

fn ejected(site: &Site) -> u64 {
    site.shard.counter(names::UPSTREAM_ENDPOINTS_EJECTED, "")
}

fn check(probe: Probe) -> Option<HealthCheck> {
    Some(HealthCheck {
        probe,
        interval_ms: 1,
        timeout_ms: HOUR_MS,
        failures: 2,
    })
}

#[test]
fn shards_agree_on_a_hash_and_a_removed_endpoint_moves_only_its_keys() {
    let (endpoints, sites) = (addresses_of(&numbered(3)), [Site::new([]), Site::new([])]);
    for key in [
        HashKey::ClientIp,
        HashKey::Header("x-k".into()),
        HashKey::Cookie("k".into()),
        HashKey::Query("k".into()),
        HashKey::Path,
    ] {
        let chosen = |site: &Site, endpoints: &[SocketAddr]| {
            set(site, endpoints, |settings| {
                settings.hash_by = Some(key.clone());
            });
            Vec::from_iter((0..48).map(|value| {
                let text = format!("10.0.0.{value}");
                number(match key {
                    HashKey::ClientIp => site.get("/", &[from(&text)]),
                    HashKey::Header(_) => site.get("/", &[("x-k", &text)]),
                    HashKey::Cookie(_) => site.get("/", &[("cookie", &format!("a=b; k={text}"))]),
                    HashKey::Query(_) => site.get(&format!("/?a=b&k={text}"), &[]),
                    HashKey::Path => site.get(&format!("/{text}"), &[]),
                })
            }))
        };
        let (all, fewer) = (
            chosen(&sites[0], &endpoints),
            chosen(&sites[1], &endpoints[..2]),
        );
        assert!(
            (0..3).all(|number| all.contains(&number)),
            "{key:?}: {all:?}"
        );
        assert!(
            all.iter()
                .zip(&fewer)
                .all(|(before, after)| *before == 2 || before == after),
            "{key:?}"
        );
        assert_eq!(sites[0].get("/", &[]).status(), 200);
    }
}

#[test]
fn a_key_moves_on_while_its_endpoint_refuses() {
    let (site, live) = (Site::new([]), numbered(1));
    set(&site, &[refusing(), live[0].address], |settings| {
        settings.hash_by = Some(HashKey::Path);
    });
    assert!((0..20).all(|path| site.get(&format!("/{path}"), &[]).status() == 200));
}

#[test]
fn requests_above_the_limit_wait_in_a_bounded_queue() {
    let (site, (endpoint, gate)) = (Site::new([]), gated());
    let limit = |queue_timeout_ms| {
        set(&site, &[endpoint.address], |settings| {
            settings.requests = Some(RequestLimit {
                requests_max: 2,
                queue_max: 3,
                queue_timeout_ms,
            });
        });
    };
    let send = |count| Vec::from_iter((0..count).map(|_| site.send("GET", "/", &[], "")));
    limit(50);
    let closed = gate.write().unwrap();
    let mut streams = send(2);
    wait_for(|| (endpoint.seen().len() == 2).then_some(()));
    assert!(site.get("/", &[]).body_text().contains("limits.requests"));

    limit(HOUR_MS);
    streams.extend(send(4));
    let has_answer = |stream: &TcpStream| {
        stream.set_nonblocking(true).unwrap();
        let has_answer = stream.peek(&mut [0]).is_ok();
        stream.set_nonblocking(false).unwrap();
        has_answer
    };
    wait_for(|| streams.iter().any(has_answer).then_some(()));
    assert_eq!(endpoint.seen().len(), 2);
    drop(closed);
    let mut statuses = Vec::from_iter(
        streams
            .iter_mut()
            .map(|stream| Message::read(stream).status()),
    );
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 200, 200, 200, 200, 503]);
}

#[test]
fn connections_have_a_limit_and_an_idle_timeout() {
    let (site, (endpoint, gate)) = (Site::new([]), gated());
    set(&site, &[endpoint.address], |settings| {
        settings.connections_max = Some(1);
    });
    let closed = gate.write().unwrap();
    let mut first = site.send("GET", "/", &[], "");
    wait_for(|| (endpoint.seen().len() == 1).then_some(()));
    assert!(
        site.get("/", &[])
            .body_text()
            .contains("limits.connections")
    );
    drop(closed);
    assert_eq!(Message::read(&mut first).status(), 200);

    let endpoint = Scripted::new(|_, stream, seen| {
        read_head(stream);
        stream.write_all(response(200, &[], "").as_bytes()).unwrap();
        let _ = stream.read(&mut [0]);
        seen.lock().unwrap().push("closed".into());
    });
    let site = Site::configured([], |config| config.pool_idle_timeout = HOUR);
    set(&site, &[endpoint.address], |settings| {
        settings.idle_timeout_ms = Some(1);
    });
    assert_eq!(site.get("/", &[]).status(), 200);
    wait_for(|| endpoint.seen().pop());
}

#[test]
fn a_connect_has_the_timeout_of_the_policy() {
    let site = Site::new([]);
    set(&site, &[unreachable()], |settings| {
        settings.connect_timeout_ms = Some(50);
    });
    assert_eq!(site.get("/", &[]).status(), 503);
}

#[test]
fn a_new_endpoint_starts_slowly() {
    let (site, new) = (Site::new([]), Scripted::ok());
    // A tenth of its half is 15.
    for (ramp_ms, expected) in [(HOUR_MS, 1..60), (1, 90..210)] {
        set(&site, &[site.backend.address, new.address], |settings| {
            settings.slow_start_ms = Some(ramp_ms);
        });
        let of_new = (0..300).filter(|_| site.get("/", &[]).body == b"ok");
        let of_new = of_new.count();
        assert!(expected.contains(&of_new), "{of_new}");
    }
}

#[test]
fn ejection_follows_the_policy() {
    for (percent_max, is_ejected) in [(50, true), (0, false)] {
        let (site, endpoints) = (Site::new([]), [server(|_| String::new()), Scripted::ok()]);
        set(&site, &addresses_of(&endpoints), |settings| {
            settings.ejection = Some(Ejection {
                failures: 2,
                time_ms: HOUR_MS,
                time_ms_max: HOUR_MS,
                percent_max,
            });
        });
        let failed = (0..60)
            .filter(|_| site.ask("POST", "/", &[]).status() != 200)
            .count();
        assert!(
            if is_ejected { failed == 2 } else { failed > 5 },
            "{failed}"
        );
    }
}

#[test]
fn an_endpoint_is_out_while_it_fails_its_checks() {
    let (site, is_healthy) = (Site::new([]), Arc::new(AtomicBool::new(false)));
    let shared = Arc::clone(&is_healthy);
    let mut endpoints = numbered(1);
    endpoints.push(server(move |request| {
        let is_check = request.target() == "/health?x" && request.header("host") == Some("a.shop");
        response(
            if is_check && !shared.load(Ordering::SeqCst) {
                500
            } else {
                200
            },
            &[],
            "1",
        )
    }));
    let (addresses, probe) = (
        addresses_of(&endpoints),
        Probe::Http {
            target: "/health?x".into(),
            host: None,
        },
    );
    set(&site, &addresses, |settings| {
        settings.health_check = check(probe.clone());
    });
    // Checks begin with the first request.
    site.get("/", &[]);
    wait_for(|| (ejected(&site) == 1).then_some(()));
    assert!((0..30).all(|_| number(site.get("/", &[])) == 0));
    is_healthy.store(true, Ordering::SeqCst);
    wait_for(|| (number(site.get("/", &[])) == 1).then_some(()));

    is_healthy.store(false, Ordering::SeqCst);
    wait_for(|| (ejected(&site) == 1).then_some(()));
    // If all endpoints fail, all are used.
    set(&site, &addresses[1..], |settings| {
        settings.health_check = check(probe);
    });
    assert_eq!(number(site.get("/", &[])), 1);
    set(&site, &addresses, |_| {});
    wait_for(|| (ejected(&site) == 0).then_some(()));
}

#[test]
fn a_check_that_fails_after_its_removal_ejects_nothing() {
    let site = Site::new([]);
    let endpoint = server(|request| {
        if request.target() == "/health" {
            silence()
        } else {
            response(200, &[], "")
        }
    });
    let probe = Probe::Http {
        target: "/health".into(),
        host: None,
    };
    let check = HealthCheck {
        probe,
        interval_ms: HOUR_MS,
        timeout_ms: 2000,
        failures: 1,
    };
    set(&site, &[endpoint.address], |settings| {
        settings.health_check = Some(check);
    });
    site.get("/", &[]);
    wait_for(|| (endpoint.seen().len() > 1 || ejected(&site) > 0).then_some(()));
    set(&site, &[endpoint.address], |_| {});
    wait_for(|| (site.shard.counter(names::UPSTREAM_EJECTIONS, "check") == 1).then_some(()));
    wait_for(|| (ejected(&site) == 0).then_some(()));
}

#[test]
fn checks_can_use_tcp_and_grpc() {
    let site = Site::new([]);
    set(&site, &[refusing(), site.backend.address], |settings| {
        settings.health_check = check(Probe::Tcp);
    });
    // The endpoint with the state SERVING, and the one with NOT_SERVING.
    let endpoints = [1, 2].map(|state| {
        http2::Backend::start(
            h2::server::Builder::new(),
            move |request, mut respond| async move {
                let asked = http2::read_to_end(request.into_body()).await?;
                let state = if asked.ends_with(b"\n\x04cart") {
                    state
                } else {
                    3
                };
                let mut stream = respond.send_response(http::Response::new(()), false)?;
                stream.send_data(Bytes::from(vec![0, 0, 0, 0, 2, 8, state]), true)
            },
        )
    });
    let grpc = Site::new([]);
    set_with(
        &grpc,
        H2c,
        &endpoints.each_ref().map(|of| of.address),
        |settings| {
            settings.health_check = check(Probe::Grpc("cart".into()));
        },
    );
    for site in [site, grpc] {
        site.get("/", &[]);
        wait_for(|| (site.events("health_check_failed") > 3).then_some(()));
        assert_eq!(site.shard.counter(names::UPSTREAM_EJECTIONS, "check"), 1);
    }
}

#[test]
fn unverified_tls_accepts_any_certificate_but_only_with_its_key() {
    let site = Site::new([]);
    let through = |prefix, trust| {
        let tls = BackendTls {
            server_name: "app.test".into(),
            names: Vec::new(),
            trust,
            client_certificate: None,
        };
        let mut rule = to_backend(prefix);
        rule.backends[0].target = BackendTarget::Tls(backend_key("a"), Box::new(tls));
        rule
    };
    site.serve(
        vec![
            through("/any", Trust::Unverified),
            through("/verified", Trust::System),
        ],
        [],
    );
    let authority = Authority::new("unknown");
    for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
        for has_key in [true, false] {
            let [own, other] = [(); 2].map(|()| authority.issue(&["other.test"]));
            let key = rustls::crypto::aws_lc_rs::sign::any_supported_type(if has_key {
                &own.key
            } else {
                &other.key
            });
            let resolver = SingleCertAndKey::from(CertifiedKey::new(own.chain, key.unwrap()));
            let config =
                ServerConfig::builder_with_protocol_versions(&[version]).with_no_client_auth();
            let config = Arc::new(config.with_cert_resolver(Arc::new(resolver)));
            let endpoint = Scripted::new(move |_, stream, _| {
                let mut stream =
                    StreamOwned::new(ServerConnection::new(Arc::clone(&config)).unwrap(), stream);
                while read_head(&mut stream).is_some() {
                    let _ = stream.write_all(response(200, &[], "").as_bytes());
                }
            });
            set(&site, &[endpoint.address], |_| {});
            assert_eq!(
                site.get("/any", &[]).status() == 200,
                has_key,
                "{version:?}"
            );
            // It gets neither the idle connection nor the session of the other rule.
            assert_ne!(site.get("/verified", &[]).status(), 200);
        }
    }
}

#[test]
fn a_busy_authorizer_is_not_skipped() {
    let requests = |queue_timeout_ms| {
        Some(RequestLimit {
            requests_max: 1,
            queue_max: 1,
            queue_timeout_ms,
        })
    };
    for (requests, connections_max, status) in [
        (requests(50), None, 503),
        (None, Some(1), 503),
        (requests(3_600_000), None, 200),
    ] {
        let site = Site::new([ext_auth(|auth| {
            auth.filter.target = BackendTarget::Backend(backend_key("a"));
            auth.options.allows_on_failure = true;
        })]);
        let (authorizer, gate) = gated();
        set(&site, &[authorizer.address], |settings| {
            (settings.requests, settings.connections_max) = (requests, connections_max);
        });
        let closed = gate.write().unwrap();
        let _first = site.send("GET", "/", &[], "");
        wait_for(|| (authorizer.seen().len() == 1).then_some(()));
        let mut second = site.send("GET", "/", &[], "");
        let _closed = (status == 503).then_some(closed);
        assert_eq!(
            (
                Message::read(&mut second).status(),
                site.events("authorizer_skipped")
            ),
            (status, 0)
        );
    }
}

#[test]
fn the_hash_of_a_request_also_selects_its_authorizer() {
    let site = Site::new([ext_auth(|auth| {
        auth.filter.target = BackendTarget::Backend(backend_key("a"));
    })]);
    let endpoints = numbered(3);
    set(&site, &addresses_of(&endpoints), |settings| {
        settings.hash_by = Some(HashKey::Path);
    });
    let chosen = [(); 12].map(|()| number(site.get("/p", &[])));
    assert_eq!(endpoints[chosen[0]].seen().len(), 24);
}

#[test]
fn a_call_that_has_lost_time_in_the_queue_is_not_skipped() {
    let site = Site::new([ext_auth(|auth| {
        auth.filter.target = BackendTarget::Backend(backend_key("a"));
        (auth.options.allows_on_failure, auth.options.timeout_ms) = (true, 3000);
    })]);
    let authorizer = server(|_| {
        std::thread::sleep(std::time::Duration::from_millis(400));
        response(403, &[], "")
    });
    set(&site, &[authorizer.address], |settings| {
        settings.requests = Some(RequestLimit {
            requests_max: 1,
            queue_max: 50,
            queue_timeout_ms: 60_000,
        });
    });
    let clients = [(); 20].map(|()| site.send("GET", "/", &[], ""));
    assert!(
        clients
            .map(|mut client| Message::read(&mut client).status())
            .contains(&503)
    );
    assert_eq!(site.events("authorizer_skipped"), 0);
}

fn checked(settings: &mut BackendSettings) {
    settings.health_check = Some(HealthCheck {
        probe: Probe::Http {
            target: "/health".into(),
            host: None,
        },
        interval_ms: 100,
        timeout_ms: HOUR_MS,
        failures: 100_000,
    });
}

#[test]
fn a_new_endpoint_gets_no_request_before_its_first_good_check() {
    let (site, is_ready) = (Site::new([]), Arc::new(AtomicBool::new(false)));
    let ready = Arc::clone(&is_ready);
    let new = server(move |_| {
        response(
            if ready.load(Ordering::SeqCst) {
                200
            } else {
                503
            },
            &[],
            "1",
        )
    });
    let old = numbered(1)[0].address;
    set(&site, &[old], checked);
    site.get("/", &[]);
    set(&site, &[old, new.address], checked);
    assert!((0..40).all(|_| number(site.get("/", &[])) == 0));
    is_ready.store(true, Ordering::SeqCst);
    wait_for(|| (number(site.get("/", &[])) == 1).then_some(()));
}

/// Two Services of equal weight, whose endpoints answer with 0 and 1.
fn two_services(first: Option<SocketAddr>, settings: BackendSettings) -> Shard {
    let (shard, servers) = (
        Shard::with(vec![rule("/", &[("a", 1), ("b", 1)], vec![])], |_| {}),
        numbered(2),
    );
    shard.set_backend_with(
        &backend_key("a"),
        Http1,
        &[first.unwrap_or(servers[0].address)],
        Some(settings),
    );
    shard.backend("b", Http1, &[servers[1].address]);
    shard
}

#[test]
fn a_hash_can_select_the_backend() {
    let settings = BackendSettings {
        hash_by: Some(HashKey::Path),
        hashes_backends: Some(true),
        ..Default::default()
    };
    let shard = two_services(None, settings);
    let mut client = shard.connect();
    let mut chosen =
        || Vec::from_iter((0..40).map(|key| client.get(&format!("/{key}")).ends_with('1')));
    let first = chosen();
    assert!(first.contains(&true) && first.contains(&false));
    assert_eq!(chosen(), first);
}

#[test]
fn with_failover_the_other_backend_gets_the_requests_of_a_dead_one() {
    for (fails_over, fails) in [(Some(true), false), (None, true)] {
        let shard = two_services(
            Some(refusing()),
            BackendSettings {
                fails_over,
                ..Default::default()
            },
        );
        let mut client = shard.connect();
        assert_eq!((0..40).any(|_| status(&client.get("/")) != 200), fails);
    }
}

#[test]
fn the_failover_of_an_ingress_leaves_other_routes_alone() {
    let settings = BackendSettings {
        policy: "ingresses:a:web".into(),
        fails_over: Some(true),
        uses_standby: Some(true),
        ..Default::default()
    };
    let shard = two_services(Some(refusing()), settings);
    let mut client = shard.connect();
    assert!((0..40).any(|_| status(&client.get("/")) != 200));
}

#[test]
fn with_failover_a_connection_gets_the_other_backend_after_a_failed_connect() {
    use crate::support::streams::{stream_listener, stream_rule_of};
    let shard = two_services(
        Some(refusing()),
        BackendSettings {
            fails_over: Some(true),
            ..Default::default()
        },
    );
    let listener = stream_listener(api_snapshot::config::ListenerProtocol::Tcp, None);
    let mut entries = crate::support::entries(vec![("tcp", listener)], vec![]);
    let route = api::RouteKey::new(api::RouteKind::TcpRoute, "shop", "tcp");
    entries.push(stream_rule_of(route, "tcp", &["a", "b"].map(backend_key)));
    shard.serve_entries(entries);
    assert!((0..40).all(|_| status(&shard.connect().get("/")) == 200));
}

#[test]
fn an_endpoint_that_awaits_its_first_check_is_better_than_one_that_has_failed() {
    let site = Site::new([]);
    let (good, bad) = (
        numbered(1)[0].address,
        server(|_| response(503, &[], "9")).address,
    );
    let slow_to_check = Scripted::new(|_, stream, _| {
        while let Some(head) = read_head(stream) {
            if head.starts_with("GET /page ") {
                let _ = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n1");
            }
        }
    });
    let checked = |settings: &mut BackendSettings| {
        checked(settings);
        settings.health_check.as_mut().unwrap().failures = 1;
    };
    set(&site, &[good, bad], checked);
    wait_for(|| {
        (0..40)
            .all(|_| number(site.get("/page", &[])) == 0)
            .then_some(())
    });
    set(&site, &[slow_to_check.address, bad], checked);
    assert!((0..40).all(|_| number(site.get("/page", &[])) == 1));
}
