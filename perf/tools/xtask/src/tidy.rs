//! Rules about the structure of the checkout that no compiler checks.
#![cfg(test)]
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod cycles;
mod dockerfiles;
mod guides;
mod packages;
mod pages;
mod plot;
mod profiles;
mod purity;
mod rooms;
mod source;
mod threads;
