//! `shardway explain` predicts what a real shard does with a request.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod cases;
mod generate;
mod property;
mod wire;
