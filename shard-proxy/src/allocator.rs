//! The allocator of the shard: jemalloc. `operator/design/0034-quiet-tenants.md` compares it with others.

use std::ffi::{CStr, c_int};
use std::ptr;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Moves the free blocks in the cache of the calling thread back to their pages.
const FLUSH_THREAD_CACHE: &CStr = c"thread.tcache.flush";

/// Returns all free pages to the system. The index 4096 means all arenas (`MALLCTL_ARENAS_ALL`).
const PURGE_ALL_ARENAS: &CStr = c"arena.4096.purge";

/// With transparent huge pages, each thread's arena would take at least 2 MiB. Call this before any thread starts.
pub(crate) fn turn_huge_pages_off() {
    // A sandbox can refuse it. That only costs memory.
    let _ = rustix::thread::disable_transparent_huge_pages(true);
}

/// Returns the free memory of all threads to the system, apart from the caches of other threads. Cost: O(free pages).
pub(crate) fn release() {
    // The flush fails if `_RJEM_MALLOC_CONF` has turned the caches off, and then there is nothing to flush.
    let _ = run(FLUSH_THREAD_CACHE);
    let _ = run(PURGE_ALL_ARENAS);
}

/// Runs a command of jemalloc that has no argument and no result. Returns 0, or an error number.
#[allow(unsafe_code)] // jemalloc's crates have no safe function for these commands
fn run(command: &CStr) -> c_int {
    let none = ptr::null_mut();
    // SAFETY: the name is a C string, and jemalloc neither reads nor writes through null pointers.
    unsafe { tikv_jemalloc_sys::mallctl(command.as_ptr(), none, ptr::null_mut(), none, 0) }
}

#[cfg(test)]
mod tests {
    use rustix::thread::transparent_huge_pages_are_disabled;
    use shard_proxy_subscribe::resident_bytes;

    use super::*;

    #[test]
    fn huge_pages_are_off() {
        turn_huge_pages_off();
        assert_eq!(transparent_huge_pages_are_disabled(), Ok(true));
    }

    #[test]
    fn jemalloc_knows_the_commands() {
        assert_eq!(run(FLUSH_THREAD_CACHE), 0);
        assert_eq!(run(PURGE_ALL_ARENAS), 0);
    }

    #[test]
    fn a_release_returns_the_memory_of_small_blocks() {
        const MIB: u64 = 1024 * 1024;
        let blocks: Vec<_> = (0..65_536).map(|_| vec![1_u8; 1024]).collect();
        let full = resident_bytes();
        drop(std::hint::black_box(blocks));
        release();
        assert!(resident_bytes() + 48 * MIB < full);
    }
}
