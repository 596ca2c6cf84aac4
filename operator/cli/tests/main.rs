//! Tests of the program `shardway` that need no operator.
//!
//! All files are modules of one program, because each further program costs seconds to compile and link.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod check;
mod check_input;
mod classes;
mod completion;
mod consent;
mod flags;
mod foreign;
mod kubeconfig;
mod migrate;
mod plan;
mod policies;
mod pools;
mod replay;
mod repository;
mod restrictions;
mod survey;
mod two_names;
mod workplace;
