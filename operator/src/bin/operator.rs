//! The operator without the command line, as its image has it.

/// Returns freed memory to the system. glibc keeps it: after startup, two fifths of the operator's
/// memory were holes between long-lived allocations.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> anyhow::Result<()> {
    operator::main()
}
