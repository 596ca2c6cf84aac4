//! Cost of a table: bytes per route, nanoseconds per match, microseconds per change of one rule.
//!
//! `cargo run --release -p shard-proxy-table --example cost`
#![allow(clippy::print_stdout)] // its output is what it is for
#![allow(clippy::unwrap_used)] // it ends at the first surprise
#![allow(missing_docs)]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::hint::black_box;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use api::{BackendKey, GatewayKey, ObjectKey, Revision, RouteKey, RouteKind, Timestamp};
use api_snapshot::config::{
    AttachedHost, Attachment, BackendTarget, ListenerProtocol, ListenerSpec, PathMatch, PolicySpec,
    PolicyTarget, RouteMatch, RuleSpec, Timeouts, ValueMatch, WeightedBackend,
};
use api_snapshot::{GatewayEntry, GatewayEntryKey, Op, SetHash};
use http::Method;
use shard_proxy_table::head::Headers;
use shard_proxy_table::{Outcome, RequestView, SubTable};

static LIVE_BYTES: AtomicI64 = AtomicI64::new(0);

thread_local! {
    /// Only for this thread, because the test harness has other threads.
    static ALLOCATIONS: Cell<u64> = const { Cell::new(0) };
    static ALLOCATED_BYTES: Cell<usize> = const { Cell::new(0) };
}

/// Counts the requested bytes, without the overhead of the system's allocator.
struct Counting;

#[allow(unsafe_code)] // an allocator cannot be written without; it passes everything on
// SAFETY: every call goes to the system's allocator with the same arguments.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        LIVE_BYTES.fetch_add(layout.size() as i64, Ordering::Relaxed);
        ALLOCATIONS.set(ALLOCATIONS.get() + 1);
        ALLOCATED_BYTES.set(ALLOCATED_BYTES.get() + layout.size());
        // SAFETY: as above.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        LIVE_BYTES.fetch_sub(layout.size() as i64, Ordering::Relaxed);
        // SAFETY: as above.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// As in the proxy, `B` has the size of a pointer.
type Handle = std::sync::Arc<()>;

fn rule(name: &str, host: Option<&str>, condition: RouteMatch) -> Op {
    let spec = RuleSpec {
        name: None,
        created_at: Timestamp(1),
        attachments: vec![Attachment {
            listeners: vec!["http".into()],
            hosts: vec![AttachedHost {
                host: host.map(str::to_owned),
                route_host: host.map(str::to_owned),
            }],
        }],
        matches: vec![condition],
        filters: Vec::new(),
        backends: vec![WeightedBackend {
            target: BackendTarget::Backend(BackendKey {
                kind: api::BackendKind::Service,
                namespace: "tenant".into(),
                name: "web".into(),
                port: 80,
                transport: api::Transport::Tcp,
            }),
            weight: 1,
            filters: Vec::new(),
        }],
        timeouts: Timeouts::default(),
        retry: None,
        grpc: Vec::new(),
        widened: Vec::new(),
        stand_in: Vec::new(),
    };
    Op::put(
        &GatewayEntryKey::Rule(RouteKey::http("tenant", name), 0),
        &GatewayEntry::Rule(spec),
    )
}

fn condition(path: &str, value: Option<String>) -> RouteMatch {
    RouteMatch {
        path: PathMatch::Prefix(path.into()),
        method: None,
        headers: value
            .map(|value| ValueMatch::exact("x-version", &value))
            .into_iter()
            .collect(),
        query: Vec::new(),
    }
}

fn hash(op: &Op) -> SetHash {
    SetHash::of(&op.key, op.value.as_deref().unwrap())
}

/// Cost of one table.
pub(crate) struct Cost {
    pub(crate) route_bytes: i64,
    pub(crate) built: Duration,
    pub(crate) change: Duration,
    /// Allocated for one change.
    pub(crate) change_bytes: usize,
    pub(crate) match_nanos: u128,
    pub(crate) match_allocations: u64,
}

fn measure(
    count: usize,
    make: impl Fn(usize, &str) -> Op,
    request: impl Fn(usize) -> (String, String),
) -> Cost {
    let listener = Op::put(
        &GatewayEntryKey::Listener("http".into()),
        &GatewayEntry::Listener(ListenerSpec {
            client_settings: Vec::new(),
            is_closed: false,
            filters: Vec::new(),
            port: 80,
            protocol: ListenerProtocol::Http,
            hostname: None,
            certificates: Vec::new(),
            client_validation: None,
        }),
    );
    let mut ops: Vec<Op> = (0..count).map(|at| make(at, "")).collect();
    ops.push(listener);
    let mut entries = ops.iter().map(hash).fold(SetHash::default(), SetHash::plus);
    let handle = Handle::default();
    let mut backends = |_: &BackendKey, _: RouteKind, _: Option<&_>| Handle::clone(&handle);
    let before = LIVE_BYTES.load(Ordering::Relaxed);
    let start = Instant::now();
    let mut table: SubTable<Handle> = SubTable::empty(GatewayKey {
        namespace: "tenant".into(),
        name: "gateway".into(),
    })
    .apply(Revision(0), Revision(1), true, &ops, entries, &mut backends)
    .unwrap();
    let built = start.elapsed();
    let bytes = LIVE_BYTES.load(Ordering::Relaxed) - before;

    // Changes one rule and restores it, for rules in the whole table. As in the proxy, the previous table is still in use.
    let rounds = 2_000;
    let changes: Vec<(Op, SetHash)> = (0..rounds)
        .map(|round| {
            let at = (round / 2 * 7_919) % count;
            let (one, other) = (&ops[at], make(at, "changed"));
            let difference = hash(&other).minus(hash(one));
            if round % 2 == 0 {
                entries = entries.plus(difference);
                (other, entries)
            } else {
                entries = entries.minus(difference);
                (one.clone(), entries)
            }
        })
        .collect();
    let (start, allocated) = (Instant::now(), ALLOCATED_BYTES.get());
    for (op, hash) in &changes {
        let base = table.revision();
        let next = Revision(base.0 + 1);
        let ops = std::slice::from_ref(op);
        table = table
            .apply(base, next, false, ops, *hash, &mut backends)
            .unwrap();
    }
    let change = start.elapsed() / rounds as u32;
    let change_bytes = (ALLOCATED_BYTES.get() - allocated) / rounds;

    let requests: Vec<(String, String)> = (0..1_024).map(|at| request(at * 31 % count)).collect();
    let headers = Headers::new();
    let allocations = ALLOCATIONS.get();
    let passes = 20;
    let start = Instant::now();
    for _ in 0..passes {
        for (host, path) in &requests {
            let view = RequestView {
                body: None,
                host,
                path,
                query: None,
                method: &Method::GET,
                headers: &headers,
            };
            let matched = matches!(black_box(table.route(80, &view)), Outcome::Matched(_));
            assert!(matched, "{host}{path}");
        }
    }
    let per_match = start.elapsed().as_nanos() / (passes * requests.len() as u128);
    let allocations = ALLOCATIONS.get() - allocations;
    Cost {
        route_bytes: bytes / count as i64,
        built,
        change,
        change_bytes,
        match_nanos: per_match,
        match_allocations: allocations,
    }
}

/// `count` hosts with one route each.
pub(crate) fn hosts(count: usize) -> Cost {
    measure(
        count,
        |at, suffix| {
            let host = format!("host-{at}.example.com");
            rule(
                &format!("route-{at}"),
                Some(&host),
                condition(&format!("/{suffix}"), None),
            )
        },
        |at| (format!("host-{at}.example.com"), "/some/path".into()),
    )
}

/// `count` routes of one host, each with its own path.
pub(crate) fn paths(count: usize) -> Cost {
    measure(
        count,
        |at, suffix| {
            let path = format!("/api/service-{at}{suffix}");
            rule(
                &format!("route-{at}"),
                Some("www.example.com"),
                condition(&path, None),
            )
        },
        |at| ("www.example.com".into(), format!("/api/service-{at}/item")),
    )
}

/// `count` hosts with one route each, whose path is a regular expression that no other route has.
pub(crate) fn expressions(count: usize) -> Cost {
    measure(
        count,
        |at, suffix| {
            let host = format!("host-{at}.example.com");
            let path = format!("/api/v[0-9]+/users-{at}{suffix}/[^/]+");
            let path = PathMatch::Regex(path);
            let condition = RouteMatch {
                path,
                ..condition("", None)
            };
            rule(&format!("route-{at}"), Some(&host), condition)
        },
        |at| {
            let host = format!("host-{at}.example.com");
            (host, format!("/api/v1/users-{at}/name"))
        },
    )
}

/// Allocations for each policy when a table with `count` policies of the same target is loaded.
pub(crate) fn policies(count: usize) -> u64 {
    let ops: Vec<Op> = (0..count)
        .map(|at| {
            let object =
                ObjectKey::new("shardway.dev", "SecurityPolicy", "tenant", &at.to_string());
            let spec = PolicySpec {
                merging: api_snapshot::config::Merging::default(),
                target: PolicyTarget::Gateway,
                created_at: Timestamp(at as i64 % 7),
                fields: Vec::new(),
            };
            Op::put(
                &GatewayEntryKey::Policy(object, 0),
                &GatewayEntry::Policy(spec),
            )
        })
        .collect();
    let entries = ops.iter().map(hash).fold(SetHash::default(), SetHash::plus);
    let empty: SubTable<Handle> = SubTable::empty(GatewayKey::new("tenant", "gateway"));
    let allocations = ALLOCATIONS.get();
    let table = empty.apply(
        Revision(0),
        Revision(1),
        true,
        &ops,
        entries,
        &mut |_, _, _| Handle::default(),
    );
    assert!(table.is_ok());
    (ALLOCATIONS.get() - allocations) / count as u64
}

/// The worst case: all routes share host and path, so they are tried in turn. The one without a header is the last.
pub(crate) fn headers(count: usize) -> Cost {
    measure(
        count,
        |at, suffix| {
            let value = (at != 0).then(|| format!("v{at}{suffix}"));
            rule(
                &format!("route-{at}"),
                Some("www.example.com"),
                condition("/", value),
            )
        },
        |_| ("www.example.com".into(), "/".into()),
    )
}

fn main() {
    for (title, cost) in [
        ("10,000 hosts, one route each", hosts(10_000)),
        ("100,000 hosts, one route each", hosts(100_000)),
        (
            "10,000 hosts, one route with a regular expression each",
            expressions(10_000),
        ),
        ("5,000 routes of one host, a path each", paths(5_000)),
        (
            "5,000 routes of one host and path, a header each",
            headers(5_000),
        ),
    ] {
        println!(
            "{title}: {} bytes per route, built in {} ms; {:.1} us and {} bytes per change of one rule; {} ns and {} allocations per match",
            cost.route_bytes,
            cost.built.as_millis(),
            cost.change.as_nanos() as f64 / 1_000.0,
            cost.change_bytes,
            cost.match_nanos,
            cost.match_allocations,
        );
    }
    println!(
        "10,000 policies of one Gateway: {} allocations per policy",
        policies(10_000)
    );
}
