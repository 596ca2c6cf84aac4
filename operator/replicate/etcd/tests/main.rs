//! One suite for both stores, and the faults that only etcd has. The tests start a real etcd.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod both;
mod etcd;
mod group;
mod raft;
mod server;
