//! The procedures of gateway-api-bench for the control plane: propagation, attached routes, scale, churn and ListenerSets.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use anyhow::ensure;
use serde_json::{Value, json};

use crate::objects::{self, BACKEND_PORT};
use crate::probe::{self, quantile_ms};
use crate::table::Table;
use crate::testbed::{Testbed, WAIT_MAX, joined};
use crate::traffic::{self, FRONT};

const ROUTES_PER_NAMESPACE: usize = 100;
/// A route changes at this interval, and an endpoint at twice the interval.
const CHURN_EVERY: Duration = Duration::from_secs(1);
/// The limit for the ratio to Envoy Gateway.
const CHURN_RATIO_MAX: f64 = 0.1;
/// Without a pause, a fast product would serve all new routes between two changes of the churn.
const SAMPLE_PAUSE: Duration = Duration::from_millis(170);
const LISTENER_SETS: usize = 100;

pub(crate) fn measure(
    testbed: &Testbed<'_>,
    routes: usize,
    samples: usize,
    table: &mut Table,
) -> anyhow::Result<()> {
    traffic::prepare(testbed)?;
    traffic::measure(testbed, table)?;
    if !testbed.product.has_current_control_plane() {
        return Ok(());
    }
    propagation(testbed, "a new route", samples, table)?;
    // From here on, the Gateway has only the routes that are counted.
    testbed.delete_all_like(&traffic::route("any", Value::Null))?;
    ensure!(
        until_attached(testbed, 0).is_some(),
        "the deleted routes stay attached"
    );
    create(testbed, routes, table)?;
    churn(testbed, routes, samples, table)?;
    testbed.delete_all_like(&traffic::route("any", Value::Null))?;
    for number in (0..routes).step_by(ROUTES_PER_NAMESPACE) {
        testbed.delete_all_like(&route(number, 0))?;
    }
    let name = "from the last deletion to attachedRoutes, ms";
    table.set(name, testbed.product, until_attached(testbed, 0));
    listener_sets(testbed, table)
}

fn namespace(route: usize) -> String {
    format!("routes-{}", route / ROUTES_PER_NAMESPACE)
}

fn host(route: usize) -> String {
    format!("r{route}.test")
}

/// One of the many routes. Each has the Service with its name.
fn route(number: usize, version: usize) -> Value {
    let name = format!("r{number}");
    let rules = [
        objects::rule("/", &name),
        objects::rule(&format!("/v{version}"), &name),
    ];
    objects::route(
        &namespace(number),
        &name,
        &objects::gateway_of(FRONT),
        &host(number),
        &rules,
    )
}

/// Creates routes one by one, each with a second rule whose backend is missing. Returns the name of the row with the median.
fn propagation(
    testbed: &Testbed<'_>,
    title: &str,
    samples: usize,
    table: &mut Table,
) -> anyhow::Result<String> {
    let (mut times, mut errors) = (Vec::new(), 0);
    for number in 0..samples {
        let name = format!("{}-{number}", title.replace(' ', "-"));
        let (host, rules) = (
            format!("{name}.test"),
            [
                objects::rule("/", "a"),
                objects::rule("/missing", "missing"),
            ],
        );
        std::thread::sleep(SAMPLE_PAUSE);
        testbed.put(&objects::route(
            FRONT,
            &name,
            &objects::gateway_of(FRONT),
            &host,
            &rules,
        ))?;
        let written = Instant::now();
        let arrival = testbed.until_served(FRONT, &host, written + WAIT_MAX);
        errors += arrival.errors.len();
        if let Some(status) = arrival.errors.first() {
            println!("  {host} has answered {status:?}");
        }
        let Some(at) = arrival.at else {
            times.clear();
            break;
        };
        times.push(at - written);
    }
    let median = format!("{title}: p50, ms");
    table.set(&median, testbed.product, quantile_ms(&times, 0.5));
    table.set(
        &format!("{title}: maximum, ms"),
        testbed.product,
        quantile_ms(&times, 1.0),
    );
    let failed = format!("{title}: responses other than 200 and 404");
    table.set(&failed, testbed.product, Some(errors as f64));
    table.require_zero(&failed);
    Ok(median)
}

/// Creates the many routes at once.
fn create(testbed: &Testbed<'_>, routes: usize, table: &mut Table) -> anyhow::Result<()> {
    for number in (0..routes).step_by(ROUTES_PER_NAMESPACE) {
        testbed.put(&objects::namespace(&namespace(number)))?;
    }
    let services = (0..routes)
        .flat_map(|number| testbed.service(&namespace(number), &format!("r{number}"), 0));
    testbed.put_all(&Vec::from_iter(services))?;
    let before = testbed.statuses.of(FRONT);
    let (cpu, (attached, served)) = testbed.cpu_during(|| {
        testbed.put_all(&Vec::from_iter((0..routes).map(|number| route(number, 0))))?;
        let attached = until_attached(testbed, routes as u64);
        Ok((attached, all_answer(testbed, (0..routes).map(host))))
    })?;
    let mut set = |figure: &str, value| {
        table.set(
            &format!("{routes} routes: {figure}"),
            testbed.product,
            value,
        );
    };
    set("from the last write to attachedRoutes, ms", attached);
    let writes = testbed.statuses.of(FRONT).writes - before.writes;
    set("writes of the Gateway's status", Some(writes as f64));
    set(
        "CPU until all have answered, s",
        served.then_some(cpu.as_secs_f64()),
    );
    set("memory, MiB", Some(testbed.at_rest()?.0));
    Ok(())
}

fn churn(
    testbed: &Testbed<'_>,
    routes: usize,
    samples: usize,
    table: &mut Table,
) -> anyhow::Result<()> {
    let is_over = AtomicBool::new(false);
    let change = |step: usize| {
        std::thread::sleep(CHURN_EVERY);
        let number = step * 7 % routes;
        if step.is_multiple_of(2) {
            let endpoint = (testbed.backends[1 + step / 2 % 2], BACKEND_PORT);
            testbed.put(&objects::slice(
                &namespace(number),
                &format!("r{number}"),
                0,
                endpoint,
            ))?;
        }
        testbed.put(&route(number, step))
    };
    std::thread::scope(|scope| {
        let changing = scope.spawn(|| {
            (1..)
                .take_while(|_| !is_over.load(Relaxed))
                .try_for_each(change)
        });
        let median = propagation(testbed, "a new route under churn", samples, table);
        is_over.store(true, Relaxed);
        table.limit(&median?, "churn", CHURN_RATIO_MAX);
        joined(changing.join())
    })
}

/// Each ListenerSet has one hostname and one route.
fn listener_sets(testbed: &Testbed<'_>, table: &mut Table) -> anyhow::Result<()> {
    let host = |number| format!("set{number}.example");
    let sets = (0..LISTENER_SETS).flat_map(|number| {
        let name = format!("set{number}");
        let parent =
            json!({"group": "gateway.networking.k8s.io", "kind": "ListenerSet", "name": name});
        [
            objects::listener_set(FRONT, &name, &objects::gateway_of(FRONT), &host(number)),
            objects::route(
                FRONT,
                &name,
                &parent,
                &host(number),
                &[objects::rule("/", "a")],
            ),
        ]
    });
    let began = Instant::now();
    testbed.put_all(&Vec::from_iter(sets))?;
    let are_served = all_answer(testbed, (0..LISTENER_SETS).map(host));
    let name =
        format!("{LISTENER_SETS} ListenerSets: from the first write until all have answered, s");
    table.set(
        &name,
        testbed.product,
        are_served.then(|| began.elapsed().as_secs_f64()),
    );
    Ok(())
}

fn all_answer(testbed: &Testbed<'_>, mut hosts: impl Iterator<Item = String>) -> bool {
    let deadline = Instant::now() + WAIT_MAX;
    hosts.all(|host| testbed.until_served(FRONT, &host, deadline).at.is_some())
}

/// The milliseconds until the status of the Gateway counts this many routes.
fn until_attached(testbed: &Testbed<'_>, routes: u64) -> Option<f64> {
    let began = Instant::now();
    while testbed.statuses.of(FRONT).attached_routes != routes {
        if began.elapsed() > WAIT_MAX {
            return None;
        }
        std::thread::sleep(probe::PAUSE);
    }
    Some(began.elapsed().as_secs_f64() * 1000.0)
}
