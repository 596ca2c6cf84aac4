//! Allocations of requests. The allocator counts the whole process, so this must be its only test.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod support;

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::io::Write;
use std::sync::atomic::{AtomicUsize, Ordering};

use support::{Scripted, Shard, read_message, status};

static ALLOCATIONS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// False for the threads of the client and the backend.
    static IS_COUNTED: Cell<bool> = const { Cell::new(true) };
}

struct Counting;

#[allow(unsafe_code)] // an allocator cannot be written without; it passes everything on
// SAFETY: every call goes to the system's allocator with the same arguments.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if IS_COUNTED.get() {
            ALLOCATIONS.fetch_add(1, Ordering::SeqCst);
        }
        // SAFETY: as above.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: as above.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

const GET: &str =
    "GET /a?b=c HTTP/1.1\r\nHost: a.test\r\nAccept: */*\r\nCookie: a=b\r\nX-Own: 1\r\n\r\n";
const POST: &str = "POST /a HTTP/1.1\r\nHost: a.test\r\nContent-Length: 2\r\n\r\nhi";
const RESPONSE: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nX-Own: 2\r\n\r\nok";

#[test]
fn a_plain_request_on_a_warm_connection_allocates_nothing() {
    IS_COUNTED.set(false);
    let backend = Scripted::new(|_, stream, _| {
        IS_COUNTED.set(false);
        while read_message(stream).is_some() {
            stream.write_all(RESPONSE.as_bytes()).unwrap();
        }
    });
    let shard = Shard::of(backend.address);
    let mut client = shard.connect();
    for request in [GET, POST] {
        let mut allocations_of_next = || {
            let before = ALLOCATIONS.load(Ordering::SeqCst);
            client.write(request.as_bytes());
            assert_eq!(status(&client.response()), 200);
            ALLOCATIONS.load(Ordering::SeqCst) - before
        };
        let mut counts: Vec<_> = (0..200).map(|_| allocations_of_next()).collect();
        // The first requests fill the pools, and the periodic work of the shard allocates too.
        counts.sort_unstable();
        assert_eq!(counts[counts.len() / 2], 0, "{request}{counts:?}");
    }
}
