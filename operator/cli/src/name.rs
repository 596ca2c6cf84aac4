//! The name under which this process was started selects the program and its allocator.
//!
//! The operator needs mimalloc, which returns freed memory to the system. The command line keeps
//! the C library's allocator, which grows a large input in place and reserves no address space,
//! so that `check` works under `ulimit -v`.

#![allow(unsafe_code)] // an allocator, which must read the name before `main` and without allocating

use std::alloc::{GlobalAlloc, Layout, System};
use std::ffi::{CStr, c_char};
use std::sync::OnceLock;

use mimalloc::MiMalloc;

unsafe extern "C" {
    /// `argv[0]` without its folder. glibc and musl set it before any Rust code runs.
    static program_invocation_short_name: *const c_char;
}

/// Whether this process is the operator. The result never changes.
pub(crate) fn is_operator() -> bool {
    static IS_OPERATOR: OnceLock<bool> = OnceLock::new();
    *IS_OPERATOR.get_or_init(|| {
        // SAFETY: nothing writes this variable after the start of the process.
        let name = unsafe { program_invocation_short_name };
        if name.is_null() {
            return false;
        }
        // SAFETY: it points into the arguments of the process, which end with a zero and stay.
        let name = unsafe { CStr::from_ptr(name) };
        // Users give their copies names such as `shardway-operator`.
        name.to_str().is_ok_and(|name| name.contains("operator"))
    })
}

struct AllocatorByName;

#[global_allocator]
static ALLOCATOR: AllocatorByName = AllocatorByName;

// SAFETY: each call passes its arguments on unchanged, and all calls of a process go to the same
// allocator, because `is_operator` never changes.
unsafe impl GlobalAlloc for AllocatorByName {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if is_operator() {
            unsafe { MiMalloc.alloc(layout) }
        } else {
            unsafe { System.alloc(layout) }
        }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        if is_operator() {
            unsafe { MiMalloc.alloc_zeroed(layout) }
        } else {
            unsafe { System.alloc_zeroed(layout) }
        }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        if is_operator() {
            unsafe { MiMalloc.realloc(block, layout, new_size) }
        } else {
            unsafe { System.realloc(block, layout, new_size) }
        }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if is_operator() {
            unsafe { MiMalloc.dealloc(block, layout) }
        } else {
            unsafe { System.dealloc(block, layout) }
        }
    }
}
