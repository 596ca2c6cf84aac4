//! Each test of isolation runs in each layout of tenants. Shares of the CPU are times, so `bench tenants` measures them.

mod guests;
pub(crate) mod site;

use std::io::{Read, Write};

use perf_e2e::{TIMEOUT, wait_at_most, wait_for};

use self::site::{Layout, Site};
use crate::slo::{sum, wait_for_output};

/// A test, with the name and the budget of its tenant.
type Case = (fn(&Site, &str), &'static str, &'static str);

#[rustfmt::skip] // a table
const CASES: [Case; 10] = [
    (is_counted,             "counted",    ""),
    (is_refused_until_calm,  "rate",       "requestsPerSecond: 1"),
    (is_refused_until_calm,  "flight",     "requestsInFlight: 1"),
    (is_refused_until_calm,  "open",       "connections: 1"),
    (is_refused_until_calm,  "client",     "connectionsPerClient: 1"),
    (gets_no_handshake,      "handshakes", "connections: 1"),
    (connects_slowly,        "new",        "connectionsPerSecond: 1"),
    (downloads_slowly,       "bytes",      "bytesPerSecond: 100000"),
    (loses_a_stalled_upload, "stall",      "stallSeconds: 1"),
    (fills_only_its_buffers, "buffers",    ""),
];

macro_rules! layouts {
    ($($test:ident: $layout:ident,)*) => {$(
        #[test]
        fn $test() {
            run_cases(Layout::$layout);
        }
    )*};
}

layouts! {
    tenants_are_separate_on_own_gateways: OwnGateway,
    tenants_are_separate_on_a_shared_gateway: SharedGateway,
    tenants_are_separate_with_listener_sets: ListenerSet,
    tenants_are_separate_on_the_shared_address: SharedAddress,
    tenants_are_separate_with_ingresses: Ingress,
}

fn run_cases(layout: Layout) {
    let tenants = CASES.iter().map(|(_, name, budget)| (*name, *budget));
    let site = &Site::start(
        layout,
        &Vec::from_iter(tenants.chain([("neighbour", "")])),
        "",
    );
    std::thread::scope(|scope| {
        for (test, tenant, _) in CASES {
            scope.spawn(move || test(site, tenant));
        }
    });
}

fn assert_neighbour_is_served(site: &Site) {
    for port in [80, 443] {
        assert_eq!(site.statuses("neighbour", port), ["200"; 3]);
    }
}

fn is_counted(site: &Site, tenant: &str) {
    let mut bytes = [0; 2];
    for (scheme, port) in [("http", 80), ("https", 443)] {
        let arguments = format!(
            "-d {} '{scheme}://{tenant}.test/{{echo,status/503,status/404}}'",
            "x".repeat(5000)
        );
        let download = format!("{scheme}://{tenant}.test/bytes/2000000");
        for line in [arguments, download].iter().flat_map(|arguments| {
            site.curl(tenant, port, "%{size_upload} %{size_download}", arguments)
        }) {
            for (sum, number) in bytes.iter_mut().zip(line.split(' ')) {
                *sum += number.parse::<u64>().unwrap();
            }
        }
    }
    site.wait_for_usage(tenant, [8, bytes[0], bytes[1]]);
    wait_for("CPU time in the usage of a day", || {
        let days = site
            .up
            .shardway(&[
                "usage",
                tenant,
                "--from",
                "2026-01-01",
                "--daily",
                "-o",
                "json",
            ])
            .ok()?;
        let day = &serde_json::from_str::<serde_json::Value>(&days).unwrap()["rows"][0];
        assert_eq!(day["from"], day["to"]);
        (day["cpuSeconds"].as_f64()? > 0.0).then_some(())
    });
    let label = format!("tenant/{tenant}");
    wait_for_output(&site.up, "slo", &format!("{label} 8 75.000%"));
    wait_for_output(&site.up, "slo platform", "platform/web 0 -");
    wait_for_output(
        &site.up,
        "usage --from 2026-01-01 -o csv",
        &format!("\"{label}\",2026-01-01,"),
    );
    for (series, expected) in [
        ("proxy_requests_total", 8),
        ("tenant_requests_total", 8),
        ("request_faults_total", 2),
        ("client_errors_total", 2),
        ("tenant_traffic_bytes_total", bytes[0] + bytes[1]),
    ] {
        wait_for(series, || {
            sum(&site.up, &[series, &label]).filter(|sum| *sum == expected)
        });
    }
    site.logged(&[
        &label,
        "status=503",
        "bytes_received=5000",
        "protocol=\"HTTP/2\"",
        "user_agent=\"curl/",
    ]);
}

fn is_refused_until_calm(site: &Site, tenant: &str) {
    // On its own address, a connection above a budget is closed before its request.
    let is_closed = site.layout == Layout::OwnGateway && ["open", "client"].contains(&tenant);
    let refusal = if is_closed { "000 " } else { "429 1" };
    let mut in_progress = Vec::new();
    wait_for(&format!("a reported refusal for {tenant}"), || {
        in_progress.push(site.send(tenant, "/delay/60000", 0));
        let responses = site.curl(
            tenant,
            80,
            "%{http_code} %header{retry-after}",
            &format!("'{tenant}.test/[1-3]'"),
        );
        responses.contains(&refusal.into()).then_some(())?;
        // A busy operator reads only the newest report of a shard, so the refusals continue until it has seen one.
        let status = site.up.shardway(&["get", "tenant", tenant, "-o", "json"]);
        status.ok()?.contains("BudgetExceeded").then_some(())
    });
    assert_neighbour_is_served(site);
    drop(in_progress);
    // A longer wait would also pass when the delayed requests end by themselves.
    wait_at_most(TIMEOUT, "the release of the budget", || {
        (site.statuses(tenant, 443)[0] == "200").then_some(())
    });
}

fn gets_no_handshake(site: &Site, tenant: &str) {
    // There, the listener and its handshakes belong to the platform.
    let expected = if site.layout == Layout::SharedGateway {
        "429"
    } else {
        "000"
    };
    let mut more = Vec::new();
    wait_for("a refused connection", || {
        more.push(site.send(tenant, "/delay/600000", 0));
        (site.statuses(tenant, 443) == [expected; 3]).then_some(())
    });
    assert_neighbour_is_served(site);
}

fn connects_slowly(site: &Site, tenant: &str) {
    wait_for("the limit for new connections", || {
        site.curl(
            tenant,
            80,
            "",
            &format!("-H 'connection: close' '{tenant}.test/[1-3]'"),
        );
        sum(
            &site.up,
            &[
                "tenant_limited",
                &format!("tenant/{tenant}"),
                "connectionsPerSecond",
            ],
        )
    });
    assert_neighbour_is_served(site);
}

fn downloads_slowly(site: &Site, tenant: &str) {
    let sizes = site.curl(
        tenant,
        443,
        "%{size_download}",
        &format!("https://{tenant}.test/bytes/250000"),
    );
    assert_eq!(sizes, ["250000"]);
    wait_for_output(
        &site.up,
        &format!("get tenant {tenant} -o json"),
        "spec.budget.bytesPerSecond has limited",
    );
}

fn loses_a_stalled_upload(site: &Site, tenant: &str) {
    let mut start = [0; 12];
    site.send(tenant, "/", 100).read_exact(&mut start).unwrap();
    assert_eq!(&start, b"HTTP/1.1 408");
}

fn fills_only_its_buffers(site: &Site, tenant: &str) {
    // No setting of an Ingress buffers a body.
    if site.layout == Layout::Ingress {
        return;
    }
    let body = "x".repeat(1_000_000);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, &body).unwrap();
    let upload = |tenant: &str| {
        let body = format!(
            "-H 'content-type: text/plain' -H expect: --data-binary @{}",
            file.path().display()
        );
        site.curl(
            tenant,
            80,
            "%{http_code}",
            &format!("{body} {tenant}.test/status/200?buffered=1"),
        )
    };
    let mut unfinished = Vec::new();
    wait_for("full buffers", || {
        for _ in 0..8 {
            let mut stream = site.send(tenant, "/?buffered=1", body.len());
            // The shard can have refused it.
            let _ = stream.write_all(&body.as_bytes()[1..]);
            unfinished.push(stream);
        }
        (0..4).all(|_| upload(tenant) == ["503"]).then_some(())
    });
    for _ in 0..4 {
        assert_eq!(upload("neighbour"), ["200"]);
    }
}
