//! The shard, built without the other programs.

fn main() -> anyhow::Result<()> {
    shard_proxy::main()
}
