//! `shardway explain` predicts what a real shard does with a request.

mod cases;
mod generate;
mod property;
pub(crate) mod wire;
