//! The shard, as a program of this package, so that `cargo install` needs only one build.

fn main() -> anyhow::Result<()> {
    shard_proxy::main()
}
