//! `console`: response times, memory and first load of the web console, with many Gateways and routes.

mod requests;

use std::io::{BufRead, BufReader};
use std::net::{Ipv4Addr, SocketAddr};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, ensure};

use self::requests::{Request, fetch};
use crate::http::Client;
use crate::manifests::Workload;
use crate::system::{Expected, Program, Size, System};
use crate::{backend, proc, verdict};

const RESPONSE_MS_MAX: f64 = 200.0;
const MEMORY_MIB_MAX: f64 = 50.0;
const FIRST_LOAD_KB_MAX: f64 = 200.0;

/// What `console` runs.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Options {
    /// Gateways; each has ten HTTPRoutes, and ten of them have one tenant
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
    gateways: u32,
    /// Shards; two of them serve each Gateway
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u8).range(1..=50))]
    shards: u8,
    /// Times that each client sends each request
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..))]
    samples: u16,
    /// Clients that send requests without a pause, in the second part. They queue behind each other, so their times have no limit
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u8).range(1..))]
    clients: u8,
}

/// Prints the times of each request as a row of a table. Fails if a figure is above its limit.
pub(crate) fn console(options: Options) -> anyhow::Result<()> {
    let workload = Workload::of_routes(options.gateways as usize * 10);
    println!(
        "`cargo xtask bench console`: {} Gateways, {} HTTPRoutes with 3 rules each, {} tenants, {} processors\n",
        workload.gateways,
        workload.routes,
        workload.tenants,
        std::thread::available_parallelism()?
    );
    let size = Size {
        operators: 1,
        shards: usize::from(options.shards),
        cpu: None,
    };
    let system = System::start(&workload.files(&backend::start(2, || {})?), size)?;
    system.wait_until_served(Expected::of(workload))?;
    system.wait_until_idle()?;
    let (console, address) = start(&system)?;
    let first_load_kb = first_load_bytes(address)? as f64 / 1000.0;

    let requests = requests::all(workload, address)?;
    let alone = measure(address, &requests, options.samples, 1)?;
    let together = measure(address, &requests, options.samples, options.clients)?;
    let clients = options.clients;
    println!("| request | median, ms | maximum | with {clients} clients: median | maximum |");
    println!("|---|---|---|---|---|");
    for ((request, alone), together) in requests.iter().zip(&alone).zip(&together) {
        let [alone, together] = [alone, together].map(|ms| {
            let [median, maximum] = [0.5, 1.0].map(|part| proc::quantile(ms, part));
            format!("{median:.1} | {maximum:.1}")
        });
        println!("| {} | {alone} | {together} |", request.name);
    }

    let slowest = |times: &[Vec<f64>]| times.iter().flatten().copied().fold(0.0, f64::max);
    let memory_mib = proc::peak_mib(console.0.id());
    ensure!(memory_mib > 0.0, "the console has ended");
    let figures = [
        ("slowest response, ms", slowest(&alone), RESPONSE_MS_MAX),
        ("peak RSS of the console, MiB", memory_mib, MEMORY_MIB_MAX),
        ("first load, KB", first_load_kb, FIRST_LOAD_KB_MAX),
    ];
    println!();
    for (name, figure, limit) in figures {
        verdict(name, figure, limit);
    }
    let is_met = figures.iter().all(|(_, figure, limit)| figure <= limit);
    ensure!(is_met, "a figure is above its limit");
    Ok(())
}

/// Starts the console on the system's folder, and returns it with its address.
fn start(system: &System) -> anyhow::Result<(Program, SocketAddr)> {
    let mut command = Command::new(std::env::current_exe()?.with_file_name("shardway"));
    command
        .arg(format!("--operator={}", system.operator_admin(0)?))
        .args(["console", "--listen=127.0.0.1:0"])
        .stdin(Stdio::null())
        .stdout(Stdio::piped());
    let mut console = Program(command.spawn().context("start shardway console")?);
    let output = console.0.stdout.as_mut().context("open its output")?;
    let mut lines = BufReader::new(output).lines().map_while(Result::ok);
    let port: Option<u16> = lines.find_map(|line| {
        let rest = line.strip_prefix("console: http://localhost:")?;
        rest.split('/').next()?.parse().ok()
    });
    let port = port.context("shardway console has ended without an address")?;
    Ok((console, (Ipv4Addr::LOCALHOST, port).into()))
}

/// The size of the page and of the files that it names, as a browser gets them.
fn first_load_bytes(address: SocketAddr) -> anyhow::Result<usize> {
    let page = String::from_utf8(fetch(address, "/", "identity")?)?;
    let assets = Vec::from_iter(page.split('"').filter(|word| word.starts_with("/assets/")));
    ensure!(
        !assets.is_empty(),
        "shardway was built without the page; run `cargo xtask bench console` with Node.js"
    );
    let paths = assets.into_iter().chain(["/"]);
    paths
        .map(|path| Ok(fetch(address, path, "gzip, br")?.len()))
        .sum()
}

/// The sorted times of each request, in milliseconds. The first response counts too, because a user also waits for it.
fn measure(
    address: SocketAddr,
    requests: &[Request],
    samples: u16,
    clients: u8,
) -> anyhow::Result<Vec<Vec<f64>>> {
    let client = |number: usize| -> anyhow::Result<Vec<(usize, f64)>> {
        let mut connection = Client::open(address)?;
        // Users do not open the same view at the same moment.
        let first = number * requests.len() / usize::from(clients);
        let turns = requests.iter().enumerate().cycle().skip(first);
        let timed = turns
            .take(requests.len() * usize::from(samples))
            .map(|(at, request)| {
                let began = Instant::now();
                request.send(&mut connection)?;
                Ok((at, began.elapsed().as_secs_f64() * 1000.0))
            });
        timed.collect()
    };
    let mut times = vec![Vec::new(); requests.len()];
    std::thread::scope(|scope| {
        let start = |number| scope.spawn(move || client(number));
        for thread in Vec::from_iter((0..usize::from(clients)).map(start)) {
            for (at, ms) in thread.join().ok().context("a client has panicked")?? {
                times[at].push(ms);
            }
        }
        anyhow::Ok(())
    })?;
    times.iter_mut().for_each(|ms| ms.sort_by(f64::total_cmp));
    Ok(times)
}
