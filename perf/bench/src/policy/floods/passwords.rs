//! Wrong passwords for the most expensive hash that a policy accepts.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use anyhow::{bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::site::Site;
use crate::http::Client;
use crate::manifests::{policy, secret, service};
use crate::tenancy::joined;
use crate::{backend, proc};

const PER_SEC: u32 = 1000;
const REQUESTS: u32 = 14 * PER_SEC;
const COST: u32 = 12;
const PASSWORD: &str = "right";
/// More than can wait for a check, so that the others keep the rate.
const CONNECTIONS: usize = 48;

pub(super) fn flood() -> anyhow::Result<()> {
    let users = format!("{{auth: 'ann:{}'}}", bcrypt::hash(PASSWORD, COST)?);
    let site = Site::start(
        service("noisy", "b", &backend::start(2, || {})?)
            + &secret("noisy", "users", &users)
            + &policy(
                "SecurityPolicy",
                "noisy",
                "noisy",
                "basicAuth: {secretRef: {name: users}}",
            ),
    )?;
    let mut user = Client::open(site.noisy)?;
    ensure!(
        [status(&mut user, PASSWORD)?, status(&mut user, "wrong")?] == [200, 401],
        "the policy is not in effect"
    );
    let next = AtomicU32::new(0);
    // The scope is outside the measurement, because the last checks end long after the flood.
    std::thread::scope(|scope| {
        let mut threads = Vec::new();
        site.measure(|| {
            let (site, next) = (&site, &next);
            let checks = || site.system.policy_events(0, "password_checked");
            let (checked, cpu, began) = (checks()?, proc::cpu(&site.system.shards()), Instant::now());
            threads.extend((0..CONNECTIONS).map(|_| scope.spawn(move || guess(Client::open(site.noisy)?, next, began))));
            while !threads.iter().any(|thread| thread.is_finished()) {
                ensure!(status(&mut user, PASSWORD)? == 200, "the flood locks out a user who has logged in");
                std::thread::sleep(Duration::from_millis(50));
            }
            let seconds = began.elapsed().as_secs_f64();
            let cores = proc::cpu(&site.system.shards()).saturating_sub(cpu).as_secs_f64() / seconds;
            Ok(format!("{REQUESTS} wrong passwords in {seconds:.1} s, bcrypt with cost {COST}: {} checked, with {cores:.2} CPUs", checks()? - checked))
        })?;
        threads
            .into_iter()
            .try_for_each(|thread| joined(thread.join()))
    })
}

/// Sends the requests that are due and that no other connection has taken. Each has another password.
fn guess(mut client: Client, next: &AtomicU32, began: Instant) -> anyhow::Result<()> {
    while let number @ ..REQUESTS = next.fetch_add(1, Relaxed) {
        std::thread::sleep(
            (Duration::from_secs(1) * number / PER_SEC).saturating_sub(began.elapsed()),
        );
        match status(&mut client, &number.to_string())? {
            401 | 429 => {}
            status => bail!("a wrong password got {status}"),
        }
    }
    Ok(())
}

fn status(client: &mut Client, password: &str) -> anyhow::Result<u16> {
    let credentials = STANDARD.encode(format!("ann:{password}"));
    let request =
        format!("GET / HTTP/1.1\r\nhost: a.test\r\nauthorization: Basic {credentials}\r\n\r\n");
    Ok(client.send(request.as_bytes())?.0)
}
