//! `policy-instructions`: the instructions that policies add to a request, with the method of [`crate::instructions`].

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use super::case::{self, Case, PLAIN};
use super::issuer::Issuer;
use crate::backend;
use crate::http::Client;
use crate::instructions::callgrind::{Shard, count, wait_until_idle};

pub(crate) fn instructions(profiles: Option<&Path>) -> anyhow::Result<()> {
    let temporary = tempfile::tempdir()?;
    let profiles = profiles.unwrap_or(temporary.path());
    std::fs::create_dir_all(profiles)?;
    let pid = Arc::new(AtomicU32::new(0));
    let counted = Arc::clone(&pid);
    let endpoint = backend::start(1024, move || {
        wait_until_idle(counted.load(Ordering::Relaxed));
    })?;
    let issuer = Issuer::start()?;
    let (mut system, _) = case::start_shard(&endpoint, &issuer)?;
    let plain = system.shards_of(PLAIN)?[0];
    let addresses = Case::ALL.map(|case| system.shards_of(case.gateway()));
    system.stop_all()?;
    let program = std::env::current_exe()?.with_file_name("shard-proxy");
    let mut shard = Shard::start(&program, &system.data(), plain, profiles)?;
    pid.store(shard.pid(), Ordering::Relaxed);
    wait_until_idle(shard.pid());
    println!("| instructions for each request | without the policy | added |\n|---|---|---|");
    for (case, addresses) in Case::ALL.into_iter().zip(addresses) {
        let (name, address) = (case.gateway(), addresses?[0]);
        let request = case::request(case.credential(address, &issuer)?.as_deref());
        let without = count(
            &mut shard,
            Client::open(plain)?,
            &request,
            &format!("{name}-without"),
        )?;
        let with = count(
            &mut shard,
            Client::open(address)?,
            &request,
            &format!("{name}-with"),
        )?;
        println!(
            "| {} | {without:.0} | {:.0} |",
            case.title(),
            with - without
        );
    }
    Ok(())
}
