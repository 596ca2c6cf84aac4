//! Heap memory for each HTTPRoute of a folder, in the source and in the decoded objects.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::alloc::{GlobalAlloc, Layout, System};
use std::fmt::Write as _;
use std::sync::atomic::{AtomicUsize, Ordering};

use operator_objects::spec::Event;
use operator_source::DirSource;

static LIVE_BYTES: AtomicUsize = AtomicUsize::new(0);

struct Counting;

#[allow(unsafe_code)] // the trait is unsafe
// SAFETY: passes each call to the system's allocator with the same arguments.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        LIVE_BYTES.fetch_add(layout.size(), Ordering::Relaxed);
        // SAFETY: as above.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        LIVE_BYTES.fetch_sub(layout.size(), Ordering::Relaxed);
        // SAFETY: as above.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

const FILES: usize = 100;
const ROUTES_PER_FILE: usize = 10;

fn route(file: usize, number: usize) -> String {
    let mut text = format!(
        "---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{name: route-{number}, namespace: team-{file}}}\nspec:\n  parentRefs: [{{name: web}}]\n  hostnames: [app-{number}.team-{file}.example.com]\n  rules:\n"
    );
    for rule in 0..3 {
        writeln!(
            text,
            "  - matches: [{{path: {{type: PathPrefix, value: /part-{rule}}}}}]\n    backendRefs: [{{name: app-{rule}, port: 8080}}]"
        )
        .unwrap();
    }
    text
}

#[test]
fn memory_for_each_route_is_bounded() {
    let (root, data) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    // Initializes the schemas.
    std::fs::write(root.path().join("0.yaml"), route(0, 0)).unwrap();
    operator_source::load_folder(root.path()).unwrap();
    for file in 0..FILES {
        let routes = (0..ROUTES_PER_FILE).map(|number| route(file, number));
        let path = root.path().join(format!("{file}.yaml"));
        std::fs::write(path, routes.collect::<String>()).unwrap();
    }
    let live = || LIVE_BYTES.load(Ordering::Relaxed);
    let before = live();
    let mut source = DirSource::open(root.path(), data.path()).unwrap();
    let mut events = source.initial().events;
    // The planner takes the stored spec out of each object, so it has a bound of its own.
    let with_specs = live();
    for event in &mut events {
        if let Event::Apply(object) = event {
            object.meta_mut().stored.0 = None;
        }
    }
    let in_spec = (with_specs - live()) / (FILES * ROUTES_PER_FILE);
    assert!(in_spec < 900, "{in_spec} bytes in the stored spec");
    let all = live() - before;
    assert_eq!(events.len(), FILES * ROUTES_PER_FILE);
    drop(events);
    let in_source = (live() - before) / (FILES * ROUTES_PER_FILE);
    let in_objects = all / (FILES * ROUTES_PER_FILE) - in_source;
    eprintln!("bytes for each route: {in_source} in the source, {in_objects} in the object");
    assert!(in_source < 450, "{in_source} bytes in the source");
    assert!(in_objects < 2050, "{in_objects} bytes in the object");
}
